#include "tools/judge/judged_run.h"

#include <fmt/format.h>

#include <optional>
#include <utility>

#include "common/os/clock.h"
#include "common/os/process/interrupts.h"
#include "common/wire/logfmt.h"
#include "tools/cluster/faults/fault_player.h"
#include "tools/judge/diagnosis/scenario_words.h"
#include "tools/judge/excerpt.h"
#include "tools/judge/grade/test_player.h"
#include "tools/judge/names.h"
#include "tools/judge/raft/findings.h"
#include "tools/judge/round_player.h"
#include "tools/judge/router.h"
#include "tools/judge/services.h"
#include "tools/judge/start_gate.h"
#include "tools/judge/verdict.h"

namespace kv::judge {
namespace {

constexpr Duration tick_length = std::chrono::milliseconds{4};
constexpr std::size_t type_bytes_max = 32;
constexpr std::size_t gist_bytes_max = 80;
/// A gap of this length between two ticks counts as a stall of the machine.
constexpr Duration machine_stall_min = std::chrono::milliseconds{250};

std::string gist_of(const maelstrom::Message& message) {
  std::string gist;
  for (const auto& field : message.body) {
    const std::string_view name{field.key().data(), field.key().size()};
    if ((field.value().is_number() || field.value().is_bool()) && name != "msg_id" &&
        name != "in_reply_to" && gist.size() < gist_bytes_max) {
      gist += fmt::format(" {}={}", name, boost::json::serialize(field.value()));
    }
  }
  return excerpt_of(gist, gist_bytes_max);
}

bool is_a_success(const maelstrom::Message& answer) {
  return answer.type() == "read_ok" || answer.type() == "write_ok" || answer.type() == "cas_ok";
}

class JudgedRun {
 public:
  JudgedRun(host::EventLoop& loop, host::ProcessGuard& guard, host::Log& log,
            const RunOptions& options)
      : loop_(loop),
        options_(options),
        random_(options.seed),
        router_(loop, random_.fork(), std::bind_front(&JudgedRun::arrive, this)),
        programs_(loop, guard, log, router_, options.programs,
                  {.printed = std::bind_front(&JudgedRun::on_printed, this),
                   .failed = std::bind_front(&JudgedRun::fail, this),
                   .started = std::bind_front(&JudgedRun::on_started, this),
                   .wiped = [this] { trace_.end(); }}),
        player_(loop, programs_, std::bind_front(&JudgedRun::find_role, this), random_.next()),
        services_(random_.fork()),
        clients_(programs_.size(), options.rate, random_.fork(), options.value_block),
        rounds_(options.test != nullptr
                    ? Rounds{programs_.size(), options.test->plan(), random_.fork()}
                    : Rounds{programs_.size(), options.kills, random_.fork()},
                programs_.size(), router_, clients_, record_, actions()),
        tick_(loop, [this] { tick(); }) {
    if (options.test != nullptr) {
      test_.emplace(*options.test, programs_.members(), options.progress_within, router_, rounds_,
                    clients_, record_, actions());
    }
  }

  Record play();

 private:
  enum class Part : std::uint8_t { start, warm_up, faults, read_back };

  RoundPlayer::Actions actions() {
    return {.strike = std::bind_front(&JudgedRun::strike, this),
            .send = std::bind_front(&JudgedRun::send, this)};
  }

  void tick();
  void play_test(Instant now, Duration passed);
  bool has_all_answers() const;
  void send(const std::vector<Request*>& requests);
  void advance_part(Instant now);
  void begin_faults(Instant now);
  void play_rounds(Instant now);
  void strike(const Stage& stage);
  void begin_read_back(Instant now);
  void mark(const std::string& words);
  void find_role(const std::string& role, const std::function<void(NodeId)>& found);
  void fail(const Error& error);

  void on_started(NodeId node);
  Result<> on_printed(NodeId from, const maelstrom::Message& message, std::string_view line);
  Result<> route(NodeId from, const maelstrom::Message& message, std::string_view line);
  Result<> take_answer(NodeId from, const maelstrom::Message& answer, std::uint64_t number);
  void record_old_data(NodeId from, const maelstrom::Message& answer);
  std::uint64_t log(NodeId from, NodeId to, const maelstrom::Message& message,
                    std::string_view line);
  std::uint64_t give(NodeId to, const maelstrom::Message& message);
  void arrive(const Router::Letter& letter);

  host::EventLoop& loop_;
  const RunOptions& options_;
  const sim::Interrupts interrupts_;
  Random random_;
  Record record_;
  Router router_;
  StartGate gate_;
  RaftTrace trace_;
  Programs programs_;
  cluster::FaultPlayer player_;
  Services services_;
  Clients clients_;
  RoundPlayer rounds_;
  std::optional<TestPlayer> test_;
  host::Alarm tick_;
  std::uint64_t peer_messages_ = 0;
  std::uint64_t peer_bytes_ = 0;

  Part part_ = Part::start;
  Instant part_began_{};
  Instant last_tick_{};
  std::uint32_t first_writes_ = 0;
  // Set if an answer had the wrong type for its request, such as read_ok for a write.
  std::optional<Error> mix_up_;
  Successes tested_;  // the operations that have succeeded since the first fault
};

Record JudgedRun::play() {
  record_.began = last_tick_ = host::run_now();
  record_.began_at = host::wall_now();
  programs_.log_event(Level::info, wire::LogFields{}
                                       .add(wire::Event::cluster_started)
                                       .add("replicas", programs_.size())
                                       .add("engine", "maelstrom")
                                       .add("seed", options_.seed)
                                       .text());
  for (const NodeId node : programs_.members()) {
    programs_.restart(node, {});
  }
  tick_.arm(tick_length);
  if (!record_.failure) {
    loop_.run();
  }
  programs_.log_event(Level::info, wire::LogFields{}
                                       .add(wire::Event::cluster_stopped)
                                       .add("messages_sent", peer_messages_)
                                       .add("bytes_sent", peer_bytes_)
                                       .text());
  record_.remarks = programs_.remarks();
  record_.findings = findings_text(trace_);
  record_.leaders = leaders_text(trace_);
  record_.unchecked_rules = unchecked_rules_text(trace_);
  record_.is_aborted |= programs_.has_failed_to_launch();
  record_.failure = mix_up_ ? mix_up_ : record_.failure;
  record_.requests.assign(clients_.requests().begin(), clients_.requests().end());
  return std::move(record_);
}

void JudgedRun::fail(const Error& error) {
  record_.failure = record_.failure.value_or(error);
  loop_.stop();
}

// --- time ----------------------------------------------------------------------------------------

void JudgedRun::tick() {
  tick_.arm(tick_length);
  if (interrupts_.came()) {
    record_.is_aborted = true;
    return fail({"the run was interrupted"});
  }
  const Instant now = host::run_now();
  const Duration passed = now - std::exchange(last_tick_, now);
  if (test_) {
    return play_test(now, passed);
  }
  if (rounds_.is_quiet()) {
    programs_.excuse_silence(passed);
  }
  programs_.watch(now);
  advance_part(now);
  if (part_ != Part::start && !has_all_answers() && !rounds_.is_quiet()) {
    send(clients_.begin_due(host::run_now() - record_.began));
  }
}

void JudgedRun::play_test(Instant now, Duration passed) {
  // On an overloaded machine, each tick is a little late, and an interpreter starts slowly. So the
  // delay is added to the nodes' timeouts.
  programs_.excuse_stall(std::max(passed - 2 * tick_length, Duration{}));
  programs_.watch(now);
  if (!programs_.are_ready()) {
    return;
  }
  if (!test_->tick(now, passed >= machine_stall_min ? passed : Duration{})) {
    tick_.disarm();
    return loop_.stop();
  }
  if (!test_->is_quiet(now - record_.began) && !rounds_.is_quiet()) {
    send(clients_.begin_due(host::run_now() - record_.began));
  }
}

/// Whether the final reads are done, and enough operations have succeeded for a verdict. If too few
/// have succeeded, the usual load continues after those reads.
bool JudgedRun::has_all_answers() const {
  return part_ == Part::read_back && !clients_.is_reviewing() && tested_.are_enough();
}

void JudgedRun::send(const std::vector<Request*>& requests) {
  for (Request* const request : requests) {
    request->request_message = give(request->node, request->message());
  }
}

void JudgedRun::advance_part(Instant now) {
  switch (part_) {
    case Part::start:
      part_ = programs_.are_ready() ? Part::warm_up : Part::start;
      part_began_ = now;
      return;
    case Part::warm_up:
      if (first_writes_ >= Stage::writes_enough) {
        return begin_faults(now);
      }
      return now - part_began_ > warm_up_max ? loop_.stop() : void();
    case Part::faults:
      return options_.scenario ? void() : play_rounds(now);
    case Part::read_back:
      if ((has_all_answers() && programs_.are_ready()) || now - part_began_ > read_back_max) {
        loop_.stop();
      }
  }
}

void JudgedRun::begin_faults(Instant now) {
  part_ = Part::faults;
  if (!options_.scenario) {
    return play_rounds(now);
  }
  player_.play(
      *options_.scenario, [this](const std::string& words) { mark(scenario_words(words)); },
      [this](const Result<>& played) {
        if (!played) {
          return fail({played.error().message + ", so the run has tested nothing."});
        }
        loop_.post([this] { begin_read_back(host::run_now()); });
      });
}

void JudgedRun::play_rounds(Instant now) {
  const Duration played = now - record_.began;
  if (options_.plays_all_rounds ? rounds_.stands_still(now)
                                : played > options_.length && rounds_.may_stop(now)) {
    record_.has_stood_still = options_.plays_all_rounds;
    return begin_read_back(now);
  }
  rounds_.tick(now, programs_.are_ready());
  if (rounds_.is_in_round()) {
    return;
  }
  if (is_refuted(clients_)) {
    return loop_.stop();
  }
  if (mix_up_ || (options_.plays_all_rounds && rounds_.has_played_enough(now))) {
    return begin_read_back(now);
  }
  rounds_.begin_round(host::run_now());
}

void JudgedRun::strike(const Stage& stage) {
  if (!stage.keeps_faults) {
    player_.end_all();
  }
  for (const sim::Fault& fault : stage.faults) {
    player_.begin(fault, cluster::Cut::silent, {}, {});
  }
  for (const NodeId node : stage.resumed) {
    // A failure means that the node has crashed, which ends the run anyway.
    static_cast<void>(player_.resume(node));
  }
  if (!stage.words.empty()) {
    mark(stage.words);
  }
}

void JudgedRun::begin_read_back(Instant now) {
  part_ = Part::read_back;
  record_.kinds_left_out = options_.scenario ? 0 : rounds_.left_out();
  rounds_.record_open_stall(now);
  rounds_.stop();
  player_.end_all();
  clients_.begin_review(UINT64_MAX);
  mark("all faults end, and the clients read every key");
  record_.calm_since = part_began_ = now;
}

void JudgedRun::mark(const std::string& words) {
  record_.faults.push_back({host::run_now(), words});
  const std::chrono::duration<double> time = host::run_now() - record_.began;
  if (options_.print_line) {
    options_.print_line(fmt::format("{:5.1f} s  {}", time.count(), words));
  }
}

void JudgedRun::find_role(const std::string& role, const std::function<void(NodeId)>& found) {
  const NodeId leader = router_.busiest();
  found(role == "leader"     ? leader
        : role == "follower" ? NodeId{leader.value % programs_.size() + 1}
                             : NodeId{});
}

// --- messages ------------------------------------------------------------------------------------

void JudgedRun::on_started(NodeId node) {
  gate_.close(node);
  trace_.on_started(node);
}

/// Messages to a starting node are held back until the node prints its first message. This function
/// routes that first message before it delivers the held ones. So a node that asks a service during
/// its `init` gets the service's answer first.
Result<> JudgedRun::on_printed(NodeId from, const maelstrom::Message& message,
                               std::string_view line) {
  const std::vector<Router::Letter> waited = gate_.open(from);
  Result<> routed = route(from, message, line);
  for (const Router::Letter& letter : waited) {
    arrive(letter);
  }
  return routed;
}

/// The sender is the node that printed the line, and not the message's `src`. A node may forward a
/// request with the client's `src`.
Result<> JudgedRun::route(NodeId from, const maelstrom::Message& message, std::string_view line) {
  if (const auto peer = number_after('n', message.dest); peer && *peer < programs_.size()) {
    const NodeId to{static_cast<std::uint32_t>(*peer) + 1};
    const std::uint64_t number = log(from, to, message, line);
    const LoggedMessage& logged = record_.messages.all().back();
    trace_.on_printed(logged, logged.sent - record_.began, message);
    ++peer_messages_;
    peer_bytes_ += line.size() + 1;
    router_.send({number,
                  {from, to},
                  message.has_id ? std::string{line}
                                 : fmt::format(R"({{"id":{},{})", number, line.substr(1))});
    rounds_.on_sent(host::run_now(), {from, to}, line);
    return {};
  }
  const bool is_answer = number_after('c', message.dest).has_value();
  if (!is_answer && !Services::has(message.dest)) {
    return Error{R"(has a "dest" that is not a node, client or service: )"
                 "use a name from node_ids, or the src of a request"};
  }
  if (!is_answer && test_) {
    return Error{
        "goes to the service " + message.dest +
        ", which --grade does not allow, because your nodes must keep the data themselves"};
  }
  const std::uint64_t number = log(from, {}, message, line);
  record_.messages.arrived(number, host::run_now());
  if (is_answer) {
    return take_answer(from, message, number);
  }
  const maelstrom::Message answer =
      maelstrom::reply_to(message, message.dest, services_.answer(from, message));
  // A service answers the request's `src`. If `src` is a client, the node has forwarded the
  // client's request, and the service's answer counts as the node's answer to that client.
  if (number_after('c', answer.dest)) {
    return route(from, answer, maelstrom::format_message(answer));
  }
  give(from, answer);
  return {};
}

Result<> JudgedRun::take_answer(NodeId from, const maelstrom::Message& answer,
                                std::uint64_t number) {
  if (!answer.number("in_reply_to")) {
    return Error{R"(goes to a client, and needs a number as "in_reply_to")"};
  }
  record_old_data(from, answer);
  const Instant now = host::run_now();
  const Result<Request*> taken = clients_.take_answer(now - record_.began, from, answer);
  // The answer has the wrong type, such as read_ok for a write. A buggy leader does that when
  // another entry has replaced the client's entry in its log. Remember the error, but finish the
  // round, because other answers may prove that writes are lost.
  if (!taken && part_ == Part::faults && !options_.scenario && is_a_success(answer)) {
    mix_up_ = mix_up_.value_or(
        Error{fmt::format("a line of {}'s output {}: {}", node_name(from), taken.error().message,
                          excerpt_of(maelstrom::format_message(answer)))});
    return {};
  }
  if (!taken || *taken == nullptr) {
    return taken ? Result<>{} : taken.error();
  }
  Request& request = **taken;
  request.answer_message = number;
  if (request.operation.result <= Status::conflict) {
    router_.record_served(from);
  }
  const Instant called = record_.instant_of(request.operation.call);
  if (!record_.faults.empty() && called >= record_.faults.front().at) {
    tested_.add(request.operation);
  }
  if (part_ == Part::warm_up && request.has_written() && ++first_writes_ == 1) {
    rounds_.time_first_election(now - part_began_);
  }
  rounds_.on_answer(now, request);
  if (test_) {
    test_->on_answer(now, request);
  }
  return {};
}

/// Notes in the record if the answer has a value that was written in an earlier run. Every answer
/// is checked, even if it matches no open request, because a node that replays an old log may
/// answer its old requests again.
void JudgedRun::record_old_data(NodeId from, const maelstrom::Message& answer) {
  const std::int64_t value = answer.number("value").value_or(0);
  if (record_.old_data.empty() && Clients::is_of_another_run(value, options_.value_block)) {
    record_.old_data = fmt::format(
        "{} returned {}, which is a value of an earlier test or run. The nodes have found old "
        "data. "
        "Keep all files in the folder that QUINTET_DATA names, and none in the working folder.",
        node_name(from), value);
  }
}

std::uint64_t JudgedRun::log(NodeId from, NodeId to, const maelstrom::Message& message,
                             std::string_view line) {
  const bool is_of_peers = from.value != 0 && to.value != 0;
  return record_.messages.add(
      {.sent = host::run_now(),
       .from = from,
       .to = to,
       .sender = from.value == 0 ? message.src : node_name(from),
       .receiver = to.value == 0 ? message.dest : node_name(to),
       .type = excerpt_of(message.type(), type_bytes_max),
       .gist = gist_of(message),
       .text = excerpt_of(line, MessageLog::text_bytes_max),
       .carried = is_of_peers ? record_.carried.find_in(message, line) : RequestSet{}});
}

/// Delivers a message of a client or a service at once. Faults affect only the links between nodes.
std::uint64_t JudgedRun::give(NodeId to, const maelstrom::Message& message) {
  record_.carried.add(message);
  programs_.record_request(message);
  const std::string line = maelstrom::format_message(message);
  const std::uint64_t number = log({}, to, message, line);
  arrive({number, {{}, to}, fmt::format(R"({{"id":{},{})", number, line.substr(1))});
  return number;
}

void JudgedRun::arrive(const Router::Letter& letter) {
  if (gate_.is_closed(letter.link.to)) {
    gate_.keep(letter);
  } else if (programs_.give(letter.link.to, letter.line)) {
    record_.messages.arrived(letter.number, host::run_now());
    trace_.on_delivered(letter.number);
  }
}

}  // namespace

Record run_judged(host::EventLoop& loop, host::ProcessGuard& guard, host::Log& log,
                  const RunOptions& options) {
  return JudgedRun{loop, guard, log, options}.play();
}

}  // namespace kv::judge
