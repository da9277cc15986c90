#include "common/sim/dialects/doors.h"

#include <utility>

#include "common/core/check.h"
#include "common/replica/loop/main_loop.h"
#include "common/store/changes/change_feed.h"
#include "common/store/views/store_view.h"
#include "common/wire/text/resp_reader.h"

namespace kv::dialects_sim {
namespace {

constexpr std::uint64_t short_history_bytes = 4096;

}  // namespace

Answer read_answer(ByteView& bytes) {
  const wire::RespPart part = wire::read_resp_part(bytes);
  check(part.is_whole());
  bytes.remove_prefix(part.bytes);
  if (part.length < 0) {
    return {};
  }
  Answer answer{.kind = part.mark, .text = std::string{part.text}, .elements = {}};
  while (answer.kind == '*' && std::ssize(answer.elements) < part.length) {
    answer.elements.push_back(read_answer(bytes));
  }
  return answer;
}

Bytes requests_of(const std::vector<Words>& commands) {
  Bytes requests;
  wire::RespWriter writer{requests};
  for (const Words& words : commands) {
    writer.array(words.size());
    for (const std::string& word : words) {
      writer.bulk(word);
    }
  }
  return requests;
}

class Doors::Door final : public Service {
 public:
  Door(Doors& all_doors, NodeId node, Observer observer = {})
      : runner(*this,
               {.post = [&all_doors](
                            std::function<void()> task) { all_doors.after({}, std::move(task)); },
                .now = [&all_doors] { return all_doors.world_.now(); },
                .seed = all_doors.random_.next(),
                .replay_above_bytes = all_doors.random_.chance(0.5) ? 0 : program_bytes_max}),
        all_doors_(all_doors),
        node_(node),
        observer_(std::move(observer)) {}

  void submit(const Command& command, Done done) override {
    if (observer_) {
      done = [this, command, then = std::move(done)](const Reply& reply) {
        observer_(command, reply);
        then(reply);
      };
    }
    all_doors_.submit(node_, command, std::move(done));
  }
  bool gives_views() const override { return true; }
  FeatureLevel store_level() const override {
    const host::MainLoop* const host = all_doors_.process_of(node_).host;
    return host != nullptr ? host->feature_level() : first_feature_level;
  }
  bool healthy() const override { return true; }
  ChangeFeed* feed() override { return &feeds_.back(); }

  /// A new process begins with an empty history of changes. The clients of the previous process
  /// lose their connections.
  void restart() {
    if (!feeds_.empty()) {
      feeds_.back().suspend("the process has ended");
    }
    feeds_.emplace_back(all_doors_.random_.chance(0.3) ? short_history_bytes
                                                       : history_bytes_default);
  }

  dialects::Runner runner;

 private:
  Doors& all_doors_;
  const NodeId node_;
  const Observer observer_;
  std::deque<ChangeFeed> feeds_;
};

class Doors::Connection final : private dialects::Owner {
 public:
  Connection(Doors& all_doors, Door& door)
      : all_doors_(all_doors),
        door_(door),
        conversation_(all_doors.server_, {.id = all_doors.connections_.size()}) {}

  void ask(const std::vector<Words>& commands, Then then) {
    wanted_ = commands.size();
    then_ = std::move(then);
    feed(requests_of(commands));
  }

 private:
  void feed(ByteView bytes) {
    conversation_.feed(bytes, output_, *this);
    for (ByteView rest = output_; !rest.empty();) {
      answers_.push_back(read_answer(rest));
    }
    output_.clear();
    if (answers_.size() == wanted_) {
      std::exchange(then_, {})(std::exchange(answers_, {}));
    }
  }

  dialects::Runner& runner() override { return door_.runner; }
  Service::Done later() override {
    return [this](const Reply& reply) {
      all_doors_.after({}, [this, reply] {
        conversation_.answer(reply, output_, *this);
        feed({});
      });
    };
  }
  bool may_continue() override { return true; }
  bool has_output_space() override { return true; }
  void malformed(std::size_t) override { check(false); }
  std::function<void()> waker() override {
    return [this] { all_doors_.after({}, [this] { feed({}); }); };
  }
  void wake_at(Instant at) override {
    if (std::exchange(wakes_at_, at) != at && at != never) {
      all_doors_.after(at - all_doors_.world_.now(), [this] { feed({}); });
    }
  }

  Doors& all_doors_;
  Door& door_;
  dialects::RespConversation conversation_;
  Bytes output_;
  std::vector<Answer> answers_;
  std::size_t wanted_ = 0;
  Then then_;
  Instant wakes_at_ = never;
};

Doors::Doors(sim::World& world, std::uint32_t nodes, Instant faults_end)
    : world_(world),
      random_(world.random_for("doors", 0)),
      nodes_(nodes),
      clocks_(world, nodes, faults_end) {
  for (std::uint32_t node = 1; node <= nodes; ++node) {
    doors_.push_back(std::make_unique<Door>(*this, NodeId{node}));
    doors_.back()->restart();
  }
  world.stamp = std::bind_front(&Clocks::stamp, &clocks_);
  world.on_host = [this](NodeId node, const host::MainLoop* host) {
    processes_[node] = {host, processes_[node].number + 1};
    clocks_.set_running(node, host != nullptr);
  };
  // Only the scenario's first nodes have a Door (simulated client ports). The changes of nodes that
  // an operator adds later are not published.
  world.publish = [this](NodeId node, bool is_first, std::vector<ChangeBatch>& changes) {
    if (node.value <= nodes_) {
      Door& door = *doors_[node.value - 1];
      if (is_first) {
        door.restart();
      }
      door.feed()->add(changes);
    }
  };
  world.is_watched = [this](NodeId node) {
    return node.value <= nodes_ && doors_[node.value - 1]->feed()->take_interest();
  };
}

Doors::~Doors() = default;

Doors::Connection& Doors::connect(NodeId node) {
  return *connections_.emplace_back(
      std::make_unique<Connection>(*this, *doors_.at(node.value - 1)));
}

Doors::Connection& Doors::connect_alone(NodeId node, Observer observer) {
  doors_.push_back(std::make_unique<Door>(*this, node, std::move(observer)));
  doors_.back()->restart();
  return *connections_.emplace_back(std::make_unique<Connection>(*this, *doors_.back()));
}

dialects::Runner& Doors::runner_of(NodeId node) {
  return doors_.at(node.value - 1)->runner;
}

void Doors::ask(Connection& connection, const std::vector<Words>& commands, Then then) {
  if (winds_down_) {
    return;
  }
  ++asks_open_;
  const auto has_ended = std::make_shared<bool>(false);
  after({}, [=, this, &connection, then = std::move(then)] {
    connection.ask(commands, [=, this](const std::vector<Answer>& answers) {
      --asks_open_;
      *has_ended = true;
      then(answers);
    });
  });
  const Duration limit = dialects::Runner::job_time_max + 2 * timeout;
  after(static_cast<int>(commands.size()) * limit, [=, this, name = commands.back().front()] {
    if (!*has_ended) {
      world_.fail("every_request_ends", "the command " + name +
                                            " got no answer within its time limit; every command "
                                            "must get a result or an error, even during faults");
    }
  });
}

bool Doors::wind_down() {
  winds_down_ = true;
  return asks_open_ == 0;
}

void Doors::after(Duration delay, std::function<void()> task) {
  tasks_.emplace(++last_task_, std::move(task));
  world_.after(delay,
               {.kind = sim::EventKind::issue, .target = sim::guest_client, .item = last_task_});
}

void Doors::handle(const sim::Event& event) {
  if (event.kind == sim::EventKind::issue) {
    return tasks_.extract(event.item).mapped()();
  }
  const sim::Told told = std::move(world_.tells[event.item]);
  world_.tells.give(event.item);
  finish(told.id.value, told.reply);
}

void Doors::submit(NodeId node, const Command& command, Service::Done done, std::uint64_t id_bits) {
  const RequestId id{std::uint64_t{sim::guest_client} << sim::request_client_shift | id_bits |
                     ++last_request_};
  open_.emplace(id.value, std::move(done));
  world_.ask(node, id, command);
  after(timeout, [this, id] { finish(id.value, {.status = Status::unknown, .why = "no reply"}); });
  const Program program =
      command.verb == Verb::update ? program_of(command.value).value_or(Program{}) : Program{};
  if (program.is_guarded && !program.requests.empty()) {
    world_.marks.emplace("a script's commands are replayed;");
  }
  if (const Attempt& attempt = program.attempt; attempt.id != 0) {
    world_.marks.emplace(attempt.wants_all_keys            ? "a reservation for all keys;"
                         : attempt.keys_to_reserve.empty() ? "a conflict;"
                                                           : "a reservation;");
  }
}

void Doors::finish(std::uint64_t request, const Reply& reply) {
  has_run_script_ = has_run_script_ || reply.view != nullptr;
  if (reply.view && reply.view->facts().basis.feature_level == first_feature_level) {
    has_met_first_level_ = true;
  }
  if (const auto done = open_.extract(request)) {
    done.mapped()(reply);
  }
}

}  // namespace kv::dialects_sim
