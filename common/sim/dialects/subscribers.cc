#include "common/sim/dialects/subscribers.h"

#include <algorithm>
#include <array>
#include <utility>

#include "common/core/number_text.h"
#include "common/dialects/events/listener.h"

namespace kv::dialects_sim {
namespace {

constexpr int subscriber_count = 4;
constexpr int publisher_count = 2;
constexpr int subscriber_steps = 24;
constexpr std::array channel_names{"a", "b1", "b2"};
constexpr std::array pattern_names{"b*", "*2"};
// Two values of this size overflow a short history of changes. That tests whether a slow subscriber
// still gets its messages.
constexpr std::size_t long_value_bytes = 3000;
/// Subscriber counts may be wrong for `counts_settle` after a fault, and for `close_settles` after
/// a connection ends.
constexpr Duration counts_settle = std::chrono::seconds{4};
constexpr Duration close_settles = std::chrono::seconds{1};

/// Whether a message and its answer nearly always get through within one or two retries.
bool is_reliable(const sim::NetworkConfig& network) {
  const Duration late = network.late == sim::Share{} ? Duration{} : network.late_by;
  return network.loss.ppm + network.flip.ppm <= sim::percent(5).ppm &&
         network.delay.high + late <= std::chrono::milliseconds{200};
}

}  // namespace

/// A connection whose client can stop reading.
class Subscribers::Socket final : private dialects::Owner {
 public:
  Socket(Doors& doors, Process& process, std::uint64_t id,
         std::function<void(const Answer&)> on_answer)
      : doors_(doors),
        runner_(doors.runner_of(process.node)),
        conversation_(std::in_place, process.server, dialects::Client{.id = id}),
        on_answer_(std::move(on_answer)) {}

  void send(const std::vector<Words>& commands) {
    doors_.after({}, [this, requests = requests_of(commands)] { feed(requests); });
  }
  void stall(Duration time) {
    ++stalls_;
    doors_.after(time, [this] {
      --stalls_;
      feed({});
    });
  }
  /// Must not be called while a write is under way.
  void close() { conversation_.reset(); }

  std::function<void()> on_close = [] {};  // called when the server closes the connection

 private:
  void feed(ByteView bytes) {
    if (!conversation_) {
      return;
    }
    const auto state = conversation_->feed(bytes, output_, *this);
    const Bytes output = std::exchange(output_, {});
    for (ByteView rest = output; !rest.empty() && conversation_;) {
      on_answer_(read_answer(rest));
    }
    if (state == dialects::Conversation::State::finished && conversation_) {
      on_close();
    }
  }

  dialects::Runner& runner() override { return runner_; }
  Service::Done later() override {
    return [this](const Reply& reply) {
      doors_.after({}, [this, reply] {
        check(conversation_.has_value());
        conversation_->answer(reply, output_, *this);
        feed({});
      });
    };
  }
  bool may_continue() override { return true; }
  bool has_output_space() override { return stalls_ == 0; }
  void malformed(std::size_t) override { check(false); }
  std::function<void()> waker() override {
    return [this] { doors_.after({}, [this] { feed({}); }); };
  }
  void wake_at(Instant at) override {
    if (std::exchange(wakes_at_, at) != at && at != never) {
      doors_.after(at - runner_.loop().now(), [this] { feed({}); });
    }
  }

  Doors& doors_;
  dialects::Runner& runner_;
  std::optional<dialects::RespConversation> conversation_;
  const std::function<void(const Answer&)> on_answer_;
  Bytes output_;
  int stalls_ = 0;
  Instant wakes_at_ = never;
};

Subscribers::Subscribers(sim::World& world, Doors& doors, const sim::Scenario& scenario,
                         Duration duration)
    : world_(world),
      doors_(doors),
      scenario_(scenario),
      random_(world.random_for("subscribers", 0)),
      step_(duration / subscriber_steps),
      until_(world.now() + duration),
      running_(scenario.nodes) {
  world.on_process = [this](NodeId node, std::shared_ptr<SubscriberCounts> counts) {
    handle_process(node, std::move(counts));
  };
  world.publish = [this, pass_on = world.publish](NodeId node, bool is_first,
                                                  std::vector<ChangeBatch>& changes) {
    const auto begins = [](const ChangeBatch& batch) { return batch.begins_after != 0; };
    const auto process = node.value <= running_.size() ? running_[node.value - 1] : std::nullopt;
    if (process && std::ranges::any_of(changes, begins)) {
      processes_[*process].gap_at = tick();
    }
    pass_on(node, is_first, changes);
  };
  // The clients take their first steps early, so that they have subscribed before the faults begin.
  for (int i = 0; i < subscriber_count; ++i) {
    doors.after(random_.between(Duration{}, step_ / 4),
                [this, &client = clients_.emplace_back()] { take_step(client); });
  }
  for (int i = 0; i < publisher_count; ++i) {
    doors.after(random_.between(Duration{}, step_), [this] { publish(); });
  }
}

Subscribers::~Subscribers() = default;

bool Subscribers::wind_down() {
  winds_down_ = true;
  return std::ranges::all_of(clients_, [](const Client& client) { return client.command.empty(); });
}

/// Called when a process of the node begins or ends. Nodes that an operator adds later are ignored,
/// because the simulated Redis clients can't connect to them.
void Subscribers::handle_process(NodeId node, std::shared_ptr<SubscriberCounts> counts) {
  if (node.value > running_.size()) {
    return;
  }
  const std::optional<std::size_t> ended = std::exchange(running_[node.value - 1], std::nullopt);
  for (Client& client : clients_) {
    if (client.socket != nullptr && client.process == ended) {
      disconnect(client);
    }
  }
  if (counts) {
    running_[node.value - 1] = processes_.size();
    Process& process = processes_.emplace_back();
    process.node = node;
    process.server.channels.share(counts.get());
    process.counts = std::move(counts);
  }
}

std::optional<std::size_t> Subscribers::any_process() {
  return running_[random_.below(running_.size())];
}

Subscribers::Socket& Subscribers::connect(std::size_t process,
                                          std::function<void(const Answer&)> on_answer) {
  return *sockets_.emplace_back(
      std::make_unique<Socket>(doors_, processes_[process], sockets_.size(), std::move(on_answer)));
}

// --- subscribers ---------------------------------------------------------------------------------

void Subscribers::take_step(Client& client) {
  if (is_over()) {
    return;
  }
  doors_.after(random_.between(Duration{}, 2 * step_), [this, &client] { take_step(client); });
  if (!client.command.empty()) {
    return;
  }
  const std::uint64_t choice = client.subscriptions.empty() ? 0 : random_.below(12);
  if (choice < 4) {
    subscribe(client);
  } else if (choice < 7) {
    client.socket->stall(random_.between(Duration{}, 4 * step_));
  } else if (choice < 9) {
    leave(client, *client.subscriptions[random_.below(client.subscriptions.size())]);
  } else if (choice < 11) {
    ask(client, {choice == 9 ? "RESET" : "QUIT"}, client.subscriptions);
  } else {
    disconnect(client);
  }
}

void Subscribers::subscribe(Client& client) {
  if (client.socket == nullptr) {
    const std::optional<std::size_t> process = any_process();
    if (!process) {
      return;
    }
    client = {.socket = &connect(*process,
                                 [this, &client](const Answer& is) { handle_answer(client, is); }),
              .process = *process,
              .connected = tick()};
    client.socket->on_close = [this, &client] { handle_close(client); };
  }
  const bool is_pattern = random_.chance(0.3);
  const std::string name = is_pattern ? pattern_names[random_.below(pattern_names.size())]
                                      : channel_names[random_.below(channel_names.size())];
  const auto has_name = [&name](const Subscribed* each) { return each->name == name; };
  if (std::ranges::none_of(client.subscriptions, has_name)) {
    Subscribed& fresh =
        history_.subscriptions.emplace_back(Subscribed{name, is_pattern, client.process, tick()});
    client.subscriptions.push_back(&fresh);
    ask(client, {is_pattern ? "PSUBSCRIBE" : "SUBSCRIBE", name}, {&fresh});
  }
}

void Subscribers::leave(Client& client, Subscribed& subscribed) {
  ask(client, {subscribed.is_pattern ? "PUNSUBSCRIBE" : "UNSUBSCRIBE", subscribed.name},
      {&subscribed});
}

void Subscribers::ask(Client& client, const Words& words, std::vector<Subscribed*> concerned) {
  for (Subscribed* each : concerned) {
    each->left = each->confirmed == no_tick ? no_tick : tick();
  }
  client.command = words.front();
  client.concerned = std::move(concerned);
  client.asked_at = world_.now();
  client.socket->send({words});
  const Duration limit = 2 * dialects::Listener::step_time_max + 2 * Doors::timeout + 4 * step_;
  doors_.after(limit, [this, &client, asked_at = world_.now()] {
    if (!client.command.empty() && client.asked_at == asked_at) {
      world_.fail("every_request_ends", "the command " + client.command +
                                            " got no answer within its time limit; every command "
                                            "must get a result or an error, even during faults");
    }
  });
}

void Subscribers::handle_answer(Client& client, const Answer& answer) {
  if (answer.kind == '*' && answer.elements.at(0).text.ends_with("message")) {
    return handle_message(client, answer);
  }
  const std::string command = std::exchange(client.command, {});
  const bool subscribes = command == "SUBSCRIBE" || command == "PSUBSCRIBE";
  if (command.empty() || answer.kind == '-') {
    return world_.fail(
        "no_command_is_called_bad",
        (command.empty() ? "a subscriber got an answer although it had no open command: "
                         : "the valid command " + command + " got an unexpected error: ") +
            answer.text);
  }
  for (Subscribed* each : std::exchange(client.concerned, {})) {
    if (subscribes) {
      each->confirmed = tick();
    } else {
      each->uncounted = tick();
      each->left_confirmed = each->uncounted;
      std::erase(client.subscriptions, each);
    }
    if (!each->is_pattern) {
      count(each->name);
    }
  }
  if (command == "QUIT" || (client.subscriptions.empty() && random_.chance(0.5))) {
    disconnect(client);
  }
}

void Subscribers::handle_message(Client& client, const Answer& answer) {
  const std::string& name = answer.elements.at(1).text;
  const std::string& text = answer.elements.back().text;
  world_.witness(text);
  const auto found = std::ranges::find_if(client.subscriptions, [&name](const Subscribed* each) {
    return each->name == name && each->confirmed != no_tick;
  });
  if (found == client.subscriptions.end()) {
    return world_.fail("subscribers_get_their_messages",
                       "a client got message " + text + " while it was not subscribed to " + name);
  }
  (*found)->got.push_back(wire::integer_of<std::size_t>(text).value_or(SIZE_MAX));
  if ((*found)->left != no_tick) {
    world_.marks.emplace("a message came before an UNSUBSCRIBE's answer;");
  }
}

void Subscribers::handle_close(Client& client) {
  const bool has_gap = processes_[client.process].gap_at > client.connected;
  const bool subscribes = client.command == "SUBSCRIBE" || client.command == "PSUBSCRIBE";
  const Duration tries_for =
      subscribes ? dialects::Listener::read_retry_interval : dialects::Listener::step_time_max;
  const bool is_out = !client.command.empty() && world_.now() >= client.asked_at + tries_for;
  if (!has_gap && !is_out) {
    world_.fail("a_subscriber_is_closed_for_a_reason",
                "node " + std::to_string(processes_[client.process].node.value) +
                    " closed a subscriber's connection, although its history of changes had no gap "
                    "and no command had timed out");
  }
  disconnect(client);
}

void Subscribers::disconnect(Client& client) {
  for (Subscribed* each : client.subscriptions) {
    each->left = std::min(each->left, tick());
    doors_.after(close_settles, [this, each] { each->uncounted = tick(); });
  }
  client.socket->close();
  client = {};
}

// --- publishers ----------------------------------------------------------------------------------

void Subscribers::publish() {
  if (is_over()) {
    return;
  }
  const std::optional<std::size_t> process = any_process();
  if (!process) {
    return doors_.after(step_, [this] { publish(); });
  }
  const std::size_t number = history_.messages.size();
  const Published& message = history_.messages.emplace_back(
      Published{channel_names[random_.below(channel_names.size())], random_.chance(0.7), tick()});
  std::vector<Words> commands{{"PUBLISH", message.channel, std::to_string(number)}};
  if (!message.is_ordered) {
    const Words write{"SET", "filler" + std::to_string(number % 2),
                      std::string(long_value_bytes, 'v')};
    commands = {{"SELECT", "9"}, {"MULTI"}, write, commands.front(), {"EXEC"}};
  }
  const auto on_answer = [=, this, left = commands.size(), since = world_.now(),
                          socket = sockets_.size()](const Answer& answer) mutable {
    if (--left == 0) {
      sockets_[socket]->close();
      const Published& own = history_.messages[number];
      end_publish(number, {own.channel, true, *process, own.began, are_counts_certain(since)},
                  answer.kind == '*' ? answer.elements.back() : answer);
    }
  };
  connect(*process, on_answer).send(commands);
}

void Subscribers::end_publish(std::size_t number, const SubscriberHistory::Count& count,
                              const Answer& answer) {
  doors_.after(random_.between(Duration{}, step_), [this] { publish(); });
  Published& message = history_.messages[number];
  message.is_refused =
      answer.text.starts_with("CLUSTERDOWN") || answer.text.starts_with("TRYAGAIN");
  if (answer.kind != ':') {
    if (!message.is_refused && !answer.text.starts_with("UNKNOWN")) {
      world_.fail("no_command_is_called_bad",
                  "a valid PUBLISH got an unexpected answer: " + answer.text);
    }
    return;
  }
  message.done = tick();
  judge_count(count, answer);
  // Unsubscribe right after the publish, when the subscriber's replica is most likely to lag. The
  // subscriber must still get the message.
  Client& client = clients_[random_.below(clients_.size())];
  for (Subscribed* each : client.subscriptions) {
    if (!is_over() && client.command.empty() && each->fits(message.channel) &&
        random_.chance(0.5)) {
      leave(client, *each);
    }
  }
}

// --- subscriber counts ---------------------------------------------------------------------------

void Subscribers::count(const std::string& channel) {
  const std::optional<std::size_t> process = any_process();
  if (!process) {
    return;
  }
  const auto on_answer = [=, this, began = tick(), socket = sockets_.size()](const Answer& answer) {
    sockets_[socket]->close();
    judge_count({channel, false, *process, began, are_counts_certain(world_.now())},
                answer.elements.at(1));
  };
  connect(*process, on_answer).send({{"PUBSUB", "NUMSUB", channel}});
}

void Subscribers::judge_count(const SubscriberHistory::Count& count, const Answer& answer) {
  world_.witness(answer.text);
  const std::size_t reported = wire::integer_of<std::size_t>(answer.text).value_or(SIZE_MAX);
  const SubscriberHistory::Bounds bounds = history_.bounds_of(count);
  if (reported < bounds.least || reported > bounds.most) {
    world_.fail("subscribers_are_counted",
                "node " + std::to_string(processes_[count.process].node.value) + " counts " +
                    answer.text + " subscribers of " + count.channel +
                    ", but the count must be from " + std::to_string(bounds.least) + " to " +
                    std::to_string(bounds.most));
  }
  if (bounds.least > bounds.own) {
    world_.marks.emplace("a count had to include another replica;");
  }
}

/// Whether all replicas could reach each other the whole time, from before `since` until now.
bool Subscribers::are_counts_certain(Instant since) const {
  if (!doors_.has_run_script() || doors_.has_met_first_level()) {
    return false;  // each replica may count only its own subscribers
  }
  if (world_.has_operator || sim::has_triggers(scenario_) || !is_reliable(scenario_.weather) ||
      scenario_.host.input_bytes < sim::HostSpec{}.input_bytes) {
    return false;
  }
  std::uint32_t cuts = 0;
  for (const sim::Fault& fault : scenario_.faults) {
    const bool is_for_ever = !fault.lasts || fault.damage != sim::DiskDamage::none;
    const Instant over =
        is_for_ever ? never : Instant{} + fault.at + *fault.lasts + fault.healing + counts_settle;
    const bool is_harmless = fault.kind == sim::FaultKind::disk ||
                             fault.kind == sim::FaultKind::kill ||
                             (fault.kind == sim::FaultKind::storm && is_reliable(fault.weather));
    if (is_harmless || world_.now() < Instant{} + fault.at || since > over) {
      continue;
    }
    if (fault.kind != sim::FaultKind::cut || ++cuts + 2 > scenario_.nodes) {
      return false;
    }
  }
  return true;
}

std::optional<std::string> Subscribers::judge() const {
  return history_.find_wrong_message(world_.marks.contains("a message is in doubt;"));
}

}  // namespace kv::dialects_sim
