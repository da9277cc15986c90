#include "tools/cluster/cluster_command.h"

#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <csignal>
#include <filesystem>
#include <functional>
#include <utility>

#include "common/os/flags.h"
#include "common/os/log.h"
#include "common/os/process/limits/processors.h"
#include "common/os/process/server_process.h"
#include "common/os/process/signal_watch.h"
#include "common/os/process/standard_output.h"
#include "tools/cluster/by_hand.h"
#include "tools/cluster/cluster.h"
#include "tools/cluster/control/acceptor_failures.h"
#include "tools/cluster/control/control_commands.h"
#include "tools/cluster/control/control_server.h"
#include "tools/cluster/control/member_commands.h"
#include "tools/cluster/control/role_calls.h"
#include "tools/cluster/faults/fault_player.h"
#include "tools/cluster/narrator.h"
#include "tools/cluster/own_folder.h"
#include "tools/cluster/role_finder.h"
#include "tools/cluster/run_advice.h"
#include "tools/cluster/script/script_player.h"

namespace kv::tools {
namespace {

using cluster::Cluster;
using cluster::ClusterOptions;

constexpr int exit_failed = 1;
constexpr Duration role_timeout = std::chrono::milliseconds{500};
constexpr Duration warning_timeout = std::chrono::milliseconds{50};
constexpr std::array own_switches{"--help", "--version", "-h", "--fresh", "--dry-run"};
constexpr std::array own_values{"--phase",  "--replicas", "--dir",   "--base-port",
                                "--seed",   "--server",   "--links", "--ready-within",
                                "--engine", "--script"};

/// The command line in two parts: our flags and the server's.
struct Arguments {
  std::vector<std::string> own;
  std::vector<std::string> server;
};

Arguments divide(int argc, const char* const* argv) {
  Arguments arguments;
  for (int i = 1; i < argc; ++i) {
    const std::string word = argv[i];
    const std::string name = word.substr(0, word.find('='));
    const bool takes_value = std::ranges::contains(own_values, name);
    if (!takes_value && !std::ranges::contains(own_switches, name)) {
      arguments.server.push_back(word);
      continue;
    }
    arguments.own.push_back(word);
    if (takes_value && name == word && i + 1 < argc) {
      arguments.own.emplace_back(argv[++i]);
    }
  }
  return arguments;
}

struct Settings {
  ClusterOptions options;
  std::uint32_t phase = 0;
  std::optional<std::uint64_t> seed;
  bool by_hand = false;  // `quintet run`
  bool fresh = false;
  std::string engine = "quintet";
  std::string script_file;
  cluster::Script script;  // empty without a script_file
  bool dry_run = false;

  std::string command() const { return by_hand ? "quintet run" : "quintet cluster"; }
};

/// Phase 2's lesson needs the pool, and more than one thread even on one core.
void use_thread_pool(cluster::Plan& plan) {
  if (cluster::server_flag_of(plan, "--handlers").empty()) {
    plan.server_flags.insert(plan.server_flags.begin(), {"--handlers", "pool"});
  }
  if (cluster::server_flag_of(plan, "--threads").empty() && host::usable_processors() < 2) {
    plan.server_flags.insert(plan.server_flags.begin(), {"--threads", "2"});
  }
}

/// Another server than ours may not know --log-steps.
void complete_by_hand(cluster::Plan& plan, bool is_our_server) {
  plan.dir = cluster::by_hand_folder(plan.phase);
  if (is_our_server && cluster::server_flag_of(plan, "--log-level").empty()) {
    plan.server_flags.insert(plan.server_flags.begin(), "--log-steps");
  }
  const bool has_failures = std::ranges::any_of(plan.server_flags, [](const std::string& word) {
    return word.substr(0, word.find('=')) == "--fail";
  });
  if (plan.phase == host::Phase::paxos && !has_failures &&
      !cluster::is_diskless_without_fail(plan)) {
    plan.server_flags.emplace_back("--fail");
    plan.server_flags.emplace_back(cluster::acceptor_failures);
  }
  if (plan.phase == host::Phase::rpc) {
    use_thread_pool(plan);
  }
}

/// Reads the script, and makes the servers log each of its steps.
Result<> complete_for_script(Settings& settings) {
  Result<cluster::Script> script = cluster::read_script(settings.script_file);
  if (!script) {
    return script.error();
  }
  settings.script = std::move(*script);
  cluster::Plan& plan = settings.options.plan;
  if (cluster::server_flag_of(plan, "--log-level").empty()) {
    constexpr std::size_t lines_within_budget = 100;  // of --log-steps
    plan.server_flags.emplace_back(
        settings.script.size() <= lines_within_budget ? "--log-steps" : "--log-level=debug");
  }
  if (plan.phase == host::Phase::rpc) {
    use_thread_pool(plan);
  }
  return {};
}

Result<> complete_for_etcd(Settings& settings) {
  cluster::Plan& plan = settings.options.plan;
  constexpr std::uint16_t base_port_max = cluster::base_port_max - 200;
  if (settings.phase != 0 || !settings.options.through_proxy) {
    return Error{
        fmt::format("--engine etcd takes no {}", settings.phase != 0 ? "--phase" : "--links")};
  }
  if (cluster::guards_keys(plan)) {
    return Error{
        "--engine etcd takes no password or TLS, because etcd's own ports would stay open. "
        "Guard etcd yourself, and connect `quintet gateway` to it"};
  }
  if (plan.base_port > base_port_max) {
    return Error{fmt::format("--base-port may be at most {} with --engine etcd", base_port_max)};
  }
  plan.is_etcd = true;
  plan.program = plan.program.empty() ? beside_us("etcd_gateway") : plan.program;
  settings.phase = std::to_underlying(host::Phase::raft);
  return {};
}

Result<> complete_settings(Settings& settings) {
  cluster::Plan& plan = settings.options.plan;
  if (auto done = settings.engine == "etcd" ? complete_for_etcd(settings) : Result<>{}; !done) {
    return done;
  }
  if (settings.phase == 0) {
    return Error{"--phase is missing: give a number from 1 to 5"};
  }
  if (settings.script_file.empty() ? settings.dry_run : plan.is_etcd) {
    return settings.dry_run ? Error{"--dry-run needs --script and --phase"}
                            : Error{"--script needs --phase"};
  }
  plan.phase = static_cast<host::Phase>(settings.phase);
  if (!cluster::has_peers(plan.phase)) {
    plan.replicas = 1;
  }
  const bool is_our_server = plan.program.empty();
  if (is_our_server) {
    plan.program = beside_us("phase" + std::to_string(settings.phase) + "_server");
  }
  if (settings.by_hand) {
    complete_by_hand(plan, is_our_server);
  }
  plan.seed = settings.seed;
  settings.options.seed = host::seed_or_drawn(settings.seed);
  return cluster::check_server_flags(plan.server_flags);
}

void declare(host::Flags& flags, Settings& settings) {
  cluster::Plan& plan = settings.options.plan;
  flags.add_value(
      "--phase", "1..5", "",
      [&settings](std::string_view text) {
        return host::assign(settings.phase, host::read_number(text, {.least = 1, .most = 5}));
      },
      "the phase whose server runs");
  flags.add("--replicas", plan.replicas, {.least = 1, .most = cluster::replicas_max},
            "how many; phases 1 and 2 are one process");
  flags.topic("Starting");
  if (settings.by_hand) {
    flags.add_switch("--fresh", settings.fresh,
                     "the replicas start empty, and not with the data of the last run");
  } else {
    flags.add("--dir", plan.dir, "holds logs/, data/ and the socket for `quintet ctl`", "DIR");
    flags.add_choice("--engine", settings.engine, {"quintet", "etcd"},
                     "etcd, instead of --phase: each replica is a member of etcd with a gateway");
    flags.add("--script", settings.script_file,
              "plays this file as `make compare SCRIPT=FILE` does, and then stops", "FILE");
    flags.add_switch("--dry-run", settings.dry_run, "only checks and counts the lines of --script");
  }
  flags.add_value(
      "--base-port", "PORT", plan.usual_ports ? "" : std::to_string(plan.base_port),
      [&plan](std::string_view text) {
        plan.usual_ports = false;
        return host::assign(plan.base_port, host::read_number(text, {0, cluster::base_port_max}));
      },
      "node i has tcp PORT+i, udp PORT+100+i, rpc PORT+200+i, resp PORT+300+i, memcache "
      "PORT+400+i, http PORT+500+i; 0 finds free ones");
  flags.topic("Faults");
  flags.add("--seed", settings.seed, "for the links' random faults; node i gets the seed SEED+i");
  flags.topic("Starting");
  flags.add("--server", plan.program, "the server to run, if not the phase's own", "PROGRAM");
  flags.add("--ready-within", settings.options.serve_timeout,
            "after this time it prints the ready line, even if some replicas can't serve yet");
  flags.topic("Faults");
  bool* const through_proxy = &settings.options.through_proxy;
  flags.add_value(
      "--links", "proxy|direct", "proxy",
      [through_proxy](std::string_view text) -> Result<> {
        if (text != "proxy" && text != "direct") {
          return Error{"'" + std::string{text} + "' is neither proxy nor direct"};
        }
        *through_proxy = text == "proxy";
        return {};
      },
      "direct: replicas connect without the fault proxy, and links can't be cut");
  flags.show_first(
      {"--phase", "--replicas", settings.by_hand ? "--fresh" : "--dir", "--base-port"});
  flags.finally([&settings] { return complete_settings(settings); });
}

/// The links run on the caller's thread, so a line waits for its reader only briefly.
void warn(const Settings& settings, const std::string& text) {
  host::print_error({settings.command(), ": ", text}, warning_timeout);
}

int fail(const Settings& settings, const std::string& why) {
  host::print_fitted_error({settings.command(), ": ", why});
  return exit_failed;
}

/// The loop, the cluster and its control socket, from start to end.
class Run {
 public:
  Run(const Settings& settings, cluster::FolderState folder, host::EventLoop& loop,
      host::ProcessGuard& guard, host::Log& log)
      : settings_(settings), folder_(std::move(folder)), loop_(loop), guard_(guard), log_(log) {}

  int play(host::SignalWatch& signals);

 private:
  Result<> open(const ClusterOptions& options);
  int fail_to_start(const std::string& why) const;
  void on_ready(const std::vector<NodeId>& silent);
  void play_script();
  void on_failed(const Cluster::Failure& failure);
  void on_lost(NodeId node, const cluster::ReplicaProcess::End& end);
  void on_signal(host::SignalWatch::Request request);
  void stop(std::function<void()> stopped);

  const Settings& settings_;
  const cluster::FolderState folder_;  // of a run by hand
  host::EventLoop& loop_;
  host::ProcessGuard& guard_;
  host::Log& log_;
  std::unique_ptr<Cluster> cluster_;
  std::unique_ptr<cluster::RoleCalls> roles_;
  std::unique_ptr<cluster::FaultPlayer> player_;
  std::unique_ptr<cluster::MemberCommands> members_;
  std::unique_ptr<cluster::ControlCommands> commands_;
  std::unique_ptr<cluster::ControlServer> control_;
  std::optional<cluster::Narrator> narrator_;  // of a run by hand
  std::optional<cluster::AcceptorFailures> acceptor_failures_;
  std::optional<cluster::ScriptPlayer> script_;
  std::vector<std::function<void()>> when_stopped_;
  bool stopping_ = false;
  int exit_code_ = settings_.script.empty() ? 0 : exit_failed;  // until the script's end
};

int Run::play(host::SignalWatch& signals) {
  if (const Result<> opened = open(settings_.options); !opened) {
    return fail_to_start(opened.error().message);
  }
  if (settings_.by_hand) {
    narrator_.emplace(cluster_->plan());
  }
  // A task only runs while this object exists, but a signal may come later.
  signals.set_wake([this, &signals, &loop = loop_] {
    loop.post([this, &signals] { on_signal(signals.take()); });
  });
  cluster_->start();
  loop_.run();
  return exit_code_;
}

Result<> Run::open(const ClusterOptions& options) {
  auto opened = Cluster::open(
      loop_, guard_, log_, options,
      {.ready = [this](const std::vector<NodeId>& silent) { on_ready(silent); },
       .failed = [this](const Cluster::Failure& failure) { on_failed(failure); },
       .up = {},
       .lost = [this](NodeId node,
                      const cluster::ReplicaProcess::End& end) { on_lost(node, end); }});
  if (!opened) {
    return opened.error();
  }
  cluster_ = std::move(*opened);
  const auto find = [this](const std::string& role, std::function<void(NodeId)> found) {
    find_role(loop_, *cluster_, role, role_timeout, std::move(found));
  };
  roles_ = std::make_unique<cluster::RoleCalls>(*cluster_);
  player_ = std::make_unique<cluster::FaultPlayer>(
      loop_, *cluster_, find, options.seed,
      std::bind_front(&cluster::RoleCalls::change, roles_.get()));
  members_ = std::make_unique<cluster::MemberCommands>(
      *cluster_, [this](const std::string& role, std::function<void(NodeId)> found) {
        player_->await_role(role, std::move(found));
      });
  commands_ = std::make_unique<cluster::ControlCommands>(
      *cluster_, *player_, *members_,
      [this](std::function<void()> stopped) { stop(std::move(stopped)); });
  auto control = cluster::ControlServer::open(
      loop_, options.plan.dir,
      [this](const std::shared_ptr<cluster::ControlCall>& call,
             const cluster::ControlRequest& request) { commands_->handle(call, request); });
  if (!control) {
    return control.error();
  }
  control_ = std::move(*control);
  return {};
}

int Run::fail_to_start(const std::string& why) const {
  const cluster::Plan& plan = settings_.options.plan;
  return fail(settings_,
              settings_.by_hand ? cluster::start_failure_by_hand(why, plan, folder_) : why);
}

void Run::on_ready(const std::vector<NodeId>& silent) {
  // Not earlier, so that a start that fails keeps the text of the last run.
  if (const Result<> removed = narrator_ ? remove_server_text(cluster_->plan()) : Result<>{};
      !removed) {
    warn(settings_, removed.error().message);
  }
  for (const NodeId node : silent) {
    warn(settings_, cluster::text_of(node) + " cannot serve yet; see " +
                        cluster::log_file(cluster_->plan(), node));
  }
  if (!settings_.script.empty()) {
    return play_script();
  }
  std::string text;
  for (const NodeId node : cluster_->members()) {
    text += address_line(*cluster_, node) + "\n";
  }
  if (narrator_ && host::window_columns(STDOUT_FILENO) != 0) {
    text = cluster::course_ports_text(cluster_->plan(), cluster_->members());
  }
  text += "ready\n";
  if (narrator_) {
    text += cluster::what_to_type_next(cluster_->plan(), folder_);
  }
  if (const Result<> printed = host::print_now(text); !printed) {
    on_failed({.why = printed.error().message});
  } else if (narrator_) {
    narrator_->start();
    if (cluster::is_diskless_without_fail(cluster_->plan()) &&
        cluster_->plan().replicas >= cluster::AcceptorFailures::replicas_min) {
      acceptor_failures_.emplace(*cluster_, settings_.options.seed);
    }
  }
}

void Run::play_script() {
  const auto end = [this](const Result<>& played) {
    exit_code_ =
        played ? 0 : fail(settings_, settings_.script_file + ": " + played.error().message);
    stop([] {});
  };
  script_.emplace(settings_.script, *cluster_, guard_, *player_, *commands_, end).start();
}

void Run::on_failed(const Cluster::Failure& failure) {
  fail_to_start(failure.why);
  exit_code_ = failure.wrong_flag ? host::Flags::exit_wrong_flag : exit_failed;
  stop([] {});
}

void Run::on_lost(NodeId node, const cluster::ReplicaProcess::End& end) {
  if (script_) {
    return on_failed({.why = fmt::format("node {} ended by itself ({}): see {}", node.value,
                                         end.how, cluster::error_file(cluster_->plan(), node))});
  }
  const std::string words =
      settings_.by_hand ? cluster::without_operators_advice(end.last_words) : end.last_words;
  warn(settings_,
       fmt::format("node {0} ended by itself ({1}){2}{3}; `quintet ctl --dir {4} restart {0}` "
                   "starts it again",
                   node.value, end.how, words.empty() ? "" : ": ", words, cluster_->plan().dir));
}

/// The first signal stops in order. The second one kills. SIGHUP works as for servers.
void Run::on_signal(host::SignalWatch::Request request) {
  if (request == host::SignalWatch::Request::reopen_log) {
    std::ignore = log_.reopen();  // it prints why it fails
    return cluster_->reopen_logs();
  }
  if (stopping_) {
    return cluster_->kill_all();
  }
  stop([] {});
}

void Run::stop(std::function<void()> stopped) {
  when_stopped_.push_back(std::move(stopped));
  if (stopping_) {
    return;
  }
  stopping_ = true;
  if (script_) {
    script_->cancel();
  }
  cluster_->stop([this] {
    for (const auto& callback : when_stopped_) {
      callback();
    }
    loop_.post([this] { loop_.stop(); });  // one turn later, so that pending answers are sent
  });
}

/// Fails if another cluster or server is in the way. It changes nothing in the folder.
Result<> may_start(const Settings& settings) {
  const cluster::Plan& plan = settings.options.plan;
  if (cluster::connect_control(plan.dir)) {
    const std::string advice = cluster::advice_on_cluster_in(
        plan.dir, "use that one, or stop it with Ctrl-C in its terminal");
    return Error{"a cluster runs in " + plan.dir + " already" +
                 (settings.by_hand ? ": " + advice : "")};
  }
  const auto port = cluster::usual_port_in_use(plan);
  if (!port) {
    return {};
  }
  const std::vector<std::string> running = cluster::running_by_hand();
  const std::string advice = running.empty()
                                 ? "Stop the server that has it"
                                 : "The cluster in " + running.front() + " still runs: " +
                                       cluster::advice_on_cluster_in(
                                           running.front(), "stop it with Ctrl-C in its terminal");
  return Error{fmt::format("port {} is in use. {}, or take other ports with --base-port 0{}", *port,
                           advice,
                           settings.by_hand ? " (for make run: FLAGS='--base-port 0')" : "")};
}

Result<cluster::FolderState> claim_folder(const Settings& settings) {
  const cluster::Plan& plan = settings.options.plan;
  if (const Result<> allowed = may_start(settings); !allowed) {
    return allowed.error();
  }
  std::error_code failure;
  std::filesystem::create_directories(plan.dir, failure);
  if (failure) {
    return Error{plan.dir + ": " + failure.message(), failure};
  }
  if (settings.by_hand) {
    return cluster::prepare_folder(plan, settings.fresh);
  }
  return cluster::FolderState{};
}

int run(const Settings& settings) {
  std::signal(SIGCHLD, SIG_DFL);  // if our parent ignores it, children can't be awaited
  const cluster::Plan& plan = settings.options.plan;
  const Result<cluster::FolderState> folder = claim_folder(settings);
  if (!folder) {
    return fail(settings, folder.error().message);
  }
  const auto guard =
      host::ProcessGuard::start(plan.dir + "/" + std::string{cluster::control_socket_name});
  const auto opened = host::EventLoop::open();
  if (!opened) {
    return fail(settings, opened.error().message);
  }
  const std::unique_ptr<host::EventLoop>& loop = *opened;
  if (!guard) {
    return fail(settings, guard.error().message);
  }
  host::SignalWatch signals{settings.command(), settings.options.stop_timeout};
  const std::string phase = plan.is_etcd ? "" : fmt::format("phase={} ", settings.phase);
  const auto log = host::Log::open(
      {.path = cluster::cluster_log_file(plan), .context = phase + "process=cluster"});
  if (!log) {
    return fail(settings, log.error().message);
  }
  const int exit_code = Run{settings, *folder, *loop, **guard, **log}.play(signals);
  if (settings.by_hand && exit_code == host::Flags::exit_wrong_flag) {
    if (const Result<> restored = cluster::restore_folder(plan, *folder); !restored) {
      warn(settings, restored.error().message);
    }
  }
  return exit_code;
}

/// The text is made after run(), whose SignalWatch would end the process in the middle of it.
int run_by_hand(const Settings& settings) {
  const int exit_code = run(settings);
  const Result<> left =
      exit_code == 0 ? cluster::leave_server_text(settings.options.plan) : Result<>{};
  if (!left) {
    warn(settings, left.error().message);
  }
  return exit_code;
}

int parse_and_run(Settings settings, const std::string& purpose, int argc,
                  const char* const* argv) {
  Arguments arguments = divide(argc, argv);
  settings.options.plan.server_flags = std::move(arguments.server);
  host::Flags flags{settings.command(),
                    purpose + "\nFlags that are not its own are handed on to each server."};
  declare(flags, settings);
  std::vector<const char*> own{argv[0]};
  for (const std::string& word : arguments.own) {
    own.push_back(word.c_str());
  }
  if (const auto exit_code = flags.parse(static_cast<int>(own.size()), own.data())) {
    return *exit_code;
  }
  if (!settings.script_file.empty()) {
    if (const Result<> read = complete_for_script(settings); !read) {
      fail(settings, read.error().message);
      return host::Flags::exit_wrong_flag;
    }
  }
  if (settings.dry_run) {
    const Result<> printed =
        host::print_now(fmt::format("lines to play: {}\n", settings.script.size()));
    return printed ? 0 : fail(settings, printed.error().message);
  }
  return settings.by_hand ? run_by_hand(settings) : run(settings);
}

}  // namespace

int cluster_command(int argc, const char* const* argv) {
  return parse_and_run({}, "Runs the replicas of a phase as processes, in the foreground.", argc,
                       argv);
}

int run_command(int argc, const char* const* argv) {
  return parse_and_run(
      {.options = {.plan = {.base_port = 0, .usual_ports = true}}, .by_hand = true},
      "Runs a phase for a person: node 1 on TCP 1111, UDP 5555 and RPC 7111, the logs in "
      "logs/PHASE. It says what to type next, and shows what happens. In phase 4 acceptors fail "
      "at random, unless you give --fail yourself. Phase 2 uses its thread pool, unless you give "
      "--handlers.",
      argc, argv);
}

}  // namespace kv::tools
