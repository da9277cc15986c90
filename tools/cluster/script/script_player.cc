#include "tools/cluster/script/script_player.h"

#include <fmt/format.h>
#include <sys/mman.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <map>
#include <memory>
#include <utility>

#include "common/core/hash.h"
#include "common/os/process/standard_output.h"
#include "common/wire/logfmt.h"
#include "tools/cluster/own_folder.h"
#include "tools/cluster/run_files.h"

namespace kv::cluster {
namespace {

using Kind = ScriptLine::Kind;
using std::chrono::milliseconds;
using std::chrono::seconds;

/// The steps of an operation include replies that are up to 250 ms late (SceneReader::delay). After
/// this pause they include no part of the next line.
constexpr Duration full_pause = milliseconds{300};
/// Between the operations of a long script, the pauses are shorter, and add up to about this.
constexpr Duration pauses_total = seconds{10};
/// In phase 3, two writes share a sync if they come within 5 ms.
constexpr Duration shortest_pause = milliseconds{10};
/// After this time the replicas know that they are too few. Until then, chance decides whether they
/// try a write or refuse it.
constexpr Duration time_to_miss_replicas = seconds{2};
constexpr Duration catch_up_timeout = seconds{10};

/// Takes the answer to a command of `quintet ctl`: its confirmation, or its error.
class Confirmation final : public ControlCall {
 public:
  using Done = std::function<void(const Result<std::string>&)>;

  explicit Confirmation(Done done) : done_(std::move(done)) {}

  void say(std::string_view line) override {
    if (constexpr std::string_view mark = "done "; line.starts_with(mark)) {
      text_ = line.substr(mark.size());
    }
  }
  void end(const Result<>& result) override {
    if (const Done done = std::exchange(done_, {})) {
      done(result ? Result<std::string>{text_} : result.error());
    }
  }

 private:
  Done done_;
  std::string text_;
};

/// A file in memory, to be read from its start. A pipe would not hold a long line.
Result<host::Descriptor> input_with(const std::string& text) {
  host::Descriptor file{::memfd_create("script", MFD_CLOEXEC)};
  if (!file.open() || ::pwrite(file.number(), text.data(), text.size(), 0) != std::ssize(text)) {
    return Error{fmt::format("cannot pass it to a client: {}", std::strerror(errno))};
  }
  return file;
}

}  // namespace

ScriptPlayer::ScriptPlayer(Script script, Cluster& cluster, host::ProcessGuard& guard,
                           FaultPlayer& faults, ControlCommands& commands, Cluster::Done done)
    : script_(std::move(script)),
      cluster_(cluster),
      faults_(faults),
      commands_(commands),
      done_(std::move(done)),
      client_(cluster.loop(), guard,
              {.ready = {},
               .ended = [this](const ReplicaProcess::End& end) { on_client_end(end); },
               .output = [this](std::string_view bytes) { client_output_ += bytes; }}),
      roll_call_(cluster.loop(), std::bind_front(&Cluster::replica, &cluster)),
      pause_(cluster.loop(), [this] { play_next(); }),
      transport_(default_transport()) {}

void ScriptPlayer::start() {
  pause_.arm(full_pause);
}

void ScriptPlayer::play_next() {
  if (!done_ || played_ == script_.size()) {
    return end({});
  }
  ++played_;
  if (line().kind == Kind::operation) {
    last_key_ = line().key;
  }
  const Plan& plan = cluster_.plan();
  if (plan.phase >= host::Phase::paxos && can_write() &&
      server_flag_of(plan, "--leader") != "none") {
    return faults_.await_role("leader", [this](NodeId leader) { play(running_or_other(leader)); });
  }
  play(running_or_other(plan.phase == host::Phase::two_phase ? coordinator_of(last_key_)
                                                             : NodeId{}));
}

void ScriptPlayer::play(NodeId leader) {
  if (!done_) {
    return;
  }
  switch (line().kind) {
    case Kind::operation:
      return ask(leader);
    case Kind::tcp:
    case Kind::udp:
    case Kind::default_transport:
      transport_ = line().kind == Kind::tcp   ? "tcp"
                   : line().kind == Kind::udp ? "udp"
                                              : default_transport();
      log_line("transport", running().size());
      report("");
      return pause_.arm(Duration{});
    case Kind::kill:
      return kill({.node = follower_of(leader)});
    case Kind::kill_leader:
      return kill({.node = cluster_.is_down(leader) ? NodeId{} : leader});
    case Kind::kill_acceptor:
      return kill(
          {.node = cluster_.plan().phase == host::Phase::paxos ? follower_of(leader) : NodeId{},
           .is_of_acceptor = true});
    case Kind::restart:
      return restart();
  }
}

// --- operations ----------------------------------------------------------------------------------

void ScriptPlayer::ask(NodeId node) {
  const Result<host::Descriptor> input = input_with(line().text + "\n");
  if (!input) {
    return end(input.error());
  }
  const Plan& plan = cluster_.plan();
  const Door door = transport_ == "tcp" ? Door::tcp : transport_ == "udp" ? Door::udp : Door::rpc;
  // A replica may wait for an election. A client that repeats its request to a dead server waits
  // for the whole timeout.
  const char* const timeout = cluster_.is_down(node) ? "1s" : "10s";
  client_output_.clear();
  const Result<> started =
      client_.start({.program = tools::beside_us(transport_ + "_client"),
                     .arguments = {"127.0.0.1", std::to_string(port_of(plan, door, node)),
                                   "--no-demo", "--name", "script", "--timeout", timeout, "--log",
                                   fmt::format("{}/{}", plan.dir, client_log_name)},
                     .error_file = plan.dir + "/logs/client.err",
                     .input = input->number()});
  if (!started) {
    end(started);
  }
}

/// A client prints a greeting, the operation with its result, and its totals.
void ScriptPlayer::on_client_end(const ReplicaProcess::End& end_of_client) {
  const std::size_t begin = client_output_.find("\n  ");
  if (begin == std::string::npos) {
    return end(Error{fmt::format("the client has ended with {}: {}", end_of_client.how,
                                 end_of_client.last_words)});
  }
  log_line("operation", running().size(), missing_quorum());
  const std::string result =
      client_output_.substr(begin + 1, client_output_.find('\n', begin + 1) - begin);
  if (const Result<> printed = host::print_now(host::fitted_for(STDOUT_FILENO, result)); !printed) {
    return end(printed);
  }
  // A kill loses the last lines of a server's log, unless a pause comes first.
  const bool operation_follows =
      played_ < script_.size() && script_[played_].kind == Kind::operation;
  pause_.arm(operation_follows
                 ? std::clamp(pauses_total / std::ssize(script_), shortest_pause, full_pause)
                 : full_pause);
}

// --- faults --------------------------------------------------------------------------------------

void ScriptPlayer::kill(Kill victim) {
  for (Kill& earlier : kills_) {  // a replica's restart also starts its acceptor
    earlier.node = earlier.node == victim.node ? NodeId{} : earlier.node;
  }
  kills_.push_back(victim);
  control("kill", victim);
}

void ScriptPlayer::restart() {
  const Kill latest = kills_.back();
  kills_.pop_back();
  control("restart", latest);
}

void ScriptPlayer::control(std::string verb, Kill target) {
  if (target.node == NodeId{}) {
    log_fault(target);
    const bool lacks_role = target.is_of_acceptor && cluster_.plan().phase != host::Phase::paxos;
    report(lacks_role ? "nothing to do: only Paxos has acceptors" : "nothing to do");
    return pause_.arm(Duration{});
  }
  ControlRequest request{.words = {std::move(verb), std::to_string(target.node.value)}, .text = {}};
  if (target.is_of_acceptor) {
    request.words.emplace_back("acceptor");
  }
  const auto confirm = [this, target](const Result<std::string>& confirmed) {
    if (!confirmed) {
      return end(confirmed.error());
    }
    log_fault(target);
    report(*confirmed);
    settle();
  };
  commands_.handle(std::make_shared<Confirmation>(confirm), request);
}

/// Waits until the next line can't overtake the effects of a fault or restart.
void ScriptPlayer::settle() {
  if (!has_peers(cluster_.plan().phase)) {
    return pause_.arm(full_pause);
  }
  if (!can_write()) {
    return pause_.arm(time_to_miss_replicas);
  }
  roll_call_.begin(unharmed(), catch_up_timeout, [this](const std::vector<NodeId>& silent) {
    silent.empty() ? pause_.arm(2 * full_pause)
                   : end(Error{text_of(silent.front()) + " cannot serve, although it should"});
  });
}

void ScriptPlayer::report(const std::string& result) {
  const std::string text = line().text + (result.empty() ? "" : " -> ") + result;
  if (const Result<> printed = host::print_now(host::fitted_for(STDOUT_FILENO, "  " + text + "\n"));
      !printed) {
    end(printed);
  }
}

void ScriptPlayer::log_line(std::string_view kind, std::size_t up, std::string_view note) {
  wire::LogFields fields;
  fields.add(wire::Event::script_line)
      .add("line", line().number)
      .add("lines", script_.size())
      .add("kind", kind)
      .add("text", line().kind == Kind::operation ? line().verb : line().text)
      .add("transport", transport_)
      .add("up", up)
      .add("replicas", cluster_.size());
  cluster_.log_event(Level::info, (note.empty() ? fields : fields.add("note", note)).text());
}

/// A line about an acceptor counts the acceptors that run, and the other lines the replicas.
void ScriptPlayer::log_fault(Kill target) {
  const bool lacks_role = target.is_of_acceptor && cluster_.plan().phase != host::Phase::paxos;
  log_line("fault", (target.is_of_acceptor ? unharmed() : running()).size(),
           lacks_role ? "only Paxos has acceptors, which can fail while their replica runs" : "");
}

void ScriptPlayer::end(const Result<>& result) {
  if (const Cluster::Done done = std::exchange(done_, {})) {
    done(result ? result
                : Error{fmt::format("line {}: {}", line().number, result.error().message)});
  }
}

// --- who is asked, and who is killed -------------------------------------------------------------

bool ScriptPlayer::can_write() const {
  const std::size_t all = cluster_.size();
  return unharmed().size() >= (cluster_.elects() ? all / 2 + 1 : all);
}

/// Says why too few replicas run for this line's operation. Empty if they may suffice.
std::string ScriptPlayer::missing_quorum() const {
  const std::size_t all = cluster_.size();
  if (!has_peers(cluster_.plan().phase) || can_write()) {
    return "";
  }
  if (cluster_.elects()) {
    return fmt::format("Paxos and Raft need a majority: {} of {} replicas", all / 2 + 1, all);
  }
  return line().writes ? fmt::format("a write of two-phase commit needs all {} replicas", all) : "";
}

std::string ScriptPlayer::default_transport() const {
  return cluster_.plan().phase == host::Phase::rpc ? "rpc" : "tcp";
}

std::vector<NodeId> ScriptPlayer::running() const {
  std::vector<NodeId> nodes = cluster_.members();
  std::erase_if(nodes, [this](NodeId node) { return cluster_.is_down(node); });
  return nodes;
}

std::vector<NodeId> ScriptPlayer::unharmed() const {
  std::vector<NodeId> nodes = cluster_.members();
  for (const Kill& each : kills_) {
    std::erase(nodes, each.node);
  }
  return nodes;
}

/// Returns `wanted` if it runs, or else the first node that runs. If all are down, returns node 1.
NodeId ScriptPlayer::running_or_other(NodeId wanted) const {
  const std::vector<NodeId> nodes = running();
  if (std::ranges::contains(nodes, wanted)) {
    return wanted;
  }
  return nodes.empty() ? NodeId{1} : nodes.front();
}

/// As TwoPhaseReplica::home_of() says for a cluster whose members have not changed.
NodeId ScriptPlayer::coordinator_of(const std::string& key) const {
  return {static_cast<std::uint32_t>(hash_of(key) % cluster_.size()) + 1};
}

/// Returns the unharmed node that the script needs least: the last one that does not lead, or that
/// coordinates the fewest operations. Returns 0 if no node is unharmed.
NodeId ScriptPlayer::follower_of(NodeId leader) const {
  std::map<NodeId, std::size_t> operations;
  for (const ScriptLine& each : script_) {
    if (each.kind == Kind::operation) {
      ++operations[cluster_.elects() ? leader : coordinator_of(each.key)];
    }
  }
  const std::vector<NodeId> nodes = unharmed();
  const auto least = std::ranges::min_element(
      nodes.rbegin(), nodes.rend(), {}, [&operations](NodeId node) { return operations[node]; });
  return least == nodes.rend() ? NodeId{} : *least;
}

}  // namespace kv::cluster
