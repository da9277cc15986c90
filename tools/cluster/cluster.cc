#include "tools/cluster/cluster.h"

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <utility>

#include "common/core/check.h"
#include "common/core/joined.h"
#include "common/core/transformed.h"
#include "common/os/disk/disk.h"
#include "common/os/process/limits/memory_limit.h"
#include "common/os/sockets/address.h"
#include "common/wire/logfmt.h"
#include "server/replica/operator/founding.h"
#include "tools/cluster/etcd_replica.h"

namespace kv::cluster {
namespace {

namespace fs = std::filesystem;

Result<> result_for(const std::string& path, std::error_code failure) {
  if (failure) {
    return Error{path + ": " + failure.message(), failure};
  }
  return {};
}

Result<> make_folder(const std::string& path) {
  std::error_code failure;
  fs::create_directories(path, failure);
  return result_for(path, failure);
}

/// Renames a data folder, because it may hold the only right copy of the data.
Result<> set_aside(const Plan& plan, NodeId node) {
  const std::string folder = data_folder(plan, node);
  std::error_code failure;
  if (!fs::exists(folder, failure)) {  // as after the loss of a disk
    return result_for(folder, failure);
  }
  int count = 1;
  while (fs::exists(fs::symlink_status(left_data_folder(plan, node, count), failure))) {
    ++count;
  }
  fs::rename(folder, left_data_folder(plan, node, count), failure);
  return result_for(folder, failure);
}

/// True if no replica has used the node's folder. If the folder is unreadable, the replica says so.
bool lacks_data(const Plan& plan, NodeId node) {
  host::SystemDisk disk;
  const Result<bool> has_data = server::has_replica_data(disk, data_folder(plan, node));
  return has_data && !*has_data;
}

/// The step of --found. Folders with data stay as they are: an earlier run ended while it started.
Result<> found_empty_folders(const Plan& plan) {
  host::SystemDisk disk;
  const std::vector<NodeId> founders = founders_company(plan, /*through_proxy=*/false).peers;
  for (const NodeId node : founders) {
    Result<> founded = server::found_directory(disk, data_folder(plan, node), founders);
    if (!founded && founded.error().code) {
      return founded;
    }
  }
  return {};
}

}  // namespace

Result<std::unique_ptr<Cluster>> Cluster::open(host::EventLoop& loop, host::ProcessGuard& guard,
                                               host::Log& log, ClusterOptions options,
                                               Events events) {
  std::unique_ptr<Cluster> cluster{
      new Cluster{loop, guard, log, std::move(options), std::move(events)}};
  if (const Result<> prepared = cluster->prepare(); !prepared) {
    return prepared.error();
  }
  return cluster;
}

Cluster::Cluster(host::EventLoop& loop, host::ProcessGuard& guard, host::Log& log,
                 ClusterOptions options, Events events)
    : loop_(loop),
      guard_(guard),
      log_(log),
      options_(std::move(options)),
      events_(std::move(events)),
      roll_call_(loop, [this](NodeId node) -> const ReplicaProcess& { return replica(node); }),
      start_timeout_(loop, [this] { on_start_too_long(); }),
      stop_timeout_(loop, [this] { kill_all(); }) {}

Cluster::~Cluster() = default;

Result<> Cluster::prepare() {
  Plan& plan = options_.plan;
  if (plan.base_port == 0) {
    Result<BasePort> port = find_base_port(plan);
    if (!port) {
      return port.error();
    }
    plan.base_port = port->number;
    claimed_ports_ = std::move(port->claims);
  }
  if (Result<> made = make_folder(plan.dir + "/logs"); !made) {
    return made;
  }
  if (has_peers(plan.phase) && options_.through_proxy) {
    auto proxy = FaultProxy::open(loop_, replicas_max, options_.seed);
    if (!proxy) {
      return proxy.error();
    }
    proxy_ = std::move(*proxy);
  }
  if (Result<> recalled = recall_members(); !recalled) {
    return recalled;
  }
  return has_peers(plan.phase) ? prepare_data_folders() : Result<>{};
}

Result<> Cluster::prepare_data_folders() const {
  for (const NodeId node : members()) {
    if (Result<> made = make_folder(data_folder(plan(), node)); !made) {
      return made;
    }
  }
  if (plan().is_etcd) {
    return connect_etcd_members(plan(), *proxy_);
  }
  return founded_ ? Result<>{} : found_empty_folders(plan());
}

void Cluster::add_seat() {
  const NodeId node{size() + 1};
  auto seat = std::make_unique<Seat>();
  seat->process = std::make_unique<ReplicaProcess>(
      loop_, guard_,
      ReplicaProcess::Events{
          .ready = [this, node] { on_ready(node); },
          .ended = [this, node](const ReplicaProcess::End& end) { on_end(node, end); }});
  seats_.push_back(std::move(seat));
}

void Cluster::start() {
  wire::LogFields started;
  started.add(wire::Event::cluster_started)
      .add("replicas", size())
      .add("base_port", plan().base_port)
      .add("links", proxy_ ? "proxy" : "direct")
      .add("seed", options_.seed);
  log_event(Level::info, (plan().is_etcd ? started.add("engine", "etcd") : started).text());
  start_timeout_.arm(options_.start_timeout);
  for (const NodeId node : members()) {
    if (const Result<> launched = started_ ? Result<>{} : launch(node); !launched) {
      fail({.why = text_of(node) + " did not start: " + launched.error().message});
    }
  }
}

Result<> Cluster::launch(NodeId node) {
  if (plan().is_etcd) {
    return seat_of(node).process->start(etcd_launch_of(plan(), node));
  }
  seat_of(node).has_lost_disk =
      founded_ && has_peers(plan().phase) && !seat_of(node).is_new && lacks_data(plan(), node);
  if (seat_of(node).has_lost_disk && plan().replicas == 1 && members() == first_nodes(1)) {
    // No other member has the data, so the lone founder begins an empty store.
    if (Result<> founded = found_empty_folders(plan()); !founded) {
      return founded;
    }
  }
  const ReplicaProcess::Launch launch{
      .program = plan().program,
      .arguments = arguments_of(plan(), node, company_of(node),
                                [this](NodeId from, NodeId to) { return peer_port(from, to); }),
      .error_file = error_file(plan(), node),
      .environment = {std::string{host::cgroup_sharers_variable} + "=" +
                      std::to_string(plan().replicas)}};
  return seat_of(node).process->start(launch);
}

/// Founders always get the list of founders; later changes are in their journals. A node with an
/// empty disk can be a founder only once. Later it can only join.
Company Cluster::company_of(NodeId node) const {
  Company company = founders_company(plan(), proxy_ != nullptr);
  const bool founds =
      !founded_ || members().size() == 1 || !has_peers(plan().phase) || !lacks_data(plan(), node);
  if (seats_.at(node.value - 1)->joins || !founds) {
    company.joins = true;
    company.peers = members();
  }
  return company;
}

std::uint16_t Cluster::peer_port(NodeId from, NodeId to) const {
  return proxy_ && from != to ? proxy_->port({from, to}) : port_of(plan(), Door::rpc, to);
}

void Cluster::on_ready(NodeId node) {
  Seat& here = seat_of(node);
  const auto rpc = here.process->addresses().find("rpc");
  if (proxy_ && !plan().is_etcd && rpc != here.process->addresses().end()) {
    const auto endpoint = host::read_endpoint(rpc->second);
    if (const auto found = endpoint ? host::resolve(*endpoint, SOCK_STREAM, host::Purpose::connect)
                                    : endpoint.error()) {
      proxy_->set_target(node, found->front());
    }
  }
  log_ready(node);
  here.up_once = true;
  if (events_.up) {
    events_.up(node);
  }
  settle(here, {});
  const bool all =
      std::ranges::all_of(seats_, [](const auto& each) { return each->up_once || !each->member; });
  if (!started_ && all) {
    started_ = founded_ = true;
    write_members_file();
    start_timeout_.disarm();
    roll_call_.begin(members(), options_.serve_timeout,
                     [this](const std::vector<NodeId>& silent) { on_roll_called(silent); });
  }
}

void Cluster::log_ready(NodeId node) {
  Seat& here = seat_of(node);
  wire::LogFields fields;
  fields.add(wire::Event::replica_ready).add("on", node.value).add("pid", here.process->pid());
  if (std::exchange(here.is_new, false)) {
    fields.add("disk", "new");
  } else if (here.has_lost_disk) {
    fields.add("disk", "lost");
  }
  log_event(Level::info, fields.text());
}

void Cluster::log_end(NodeId node, const ReplicaProcess::End& end) {
  const Seat& here = seat_of(node);
  wire::LogFields fields;
  fields.add(wire::Event::replica_ended)
      .add("on", node.value)
      .add("how", end.how)
      .add("asked", end.was_asked ? "yes" : "no");
  if (stopping_ || here.when_left || here.start_when_down) {
    fields.add("for", stopping_ ? "stop" : here.when_left ? "removal" : "restart");
  }
  log_event(end.was_asked ? Level::info : Level::error, fields.text());
}

/// The members of etcd use Unix sockets, and keep their targets.
void Cluster::close_ports_to(NodeId node) {
  if (proxy_ && !plan().is_etcd) {
    proxy_->clear_target(node);
  }
}

void Cluster::on_roll_called(const std::vector<NodeId>& silent) {
  const std::vector<std::uint32_t> numbers = transformed(silent, &NodeId::value);
  log_event(
      silent.empty() ? Level::info : Level::warn,
      wire::LogFields{}.add(wire::Event::cluster_ready).add("silent", joined(numbers, ",")).text());
  events_.ready(silent);
}

void Cluster::on_end(NodeId node, const ReplicaProcess::End& end) {
  Seat& here = seat_of(node);
  close_ports_to(node);
  log_end(node, end);
  if (stopping_) {
    settle(here, Error{"the cluster stops"});
    return check_stopped();
  }
  if (here.when_left) {
    settle(here, Error{text_of(node) + " leaves"});
    return leave(node);
  }
  if (here.start_when_down) {
    here.start_when_down = false;
    if (const Result<> launched = launch(node); !launched) {
      settle(here, launched);
    }
    return;
  }
  const std::string words = end.last_words.empty() ? "it ended with " + end.how : end.last_words;
  if (!end.was_ready) {
    settle(here, Error{text_of(node) + " did not start: " + words});
  }
  if (!started_ && !here.up_once) {
    return fail({.why = text_of(node) + " did not start: " + words,
                 .wrong_flag = end.exit_status == host::Flags::exit_wrong_flag});
  }
  if (!end.was_asked && end.was_ready && events_.lost) {
    events_.lost(node, end);
  }
}

void Cluster::on_start_too_long() {
  for (const NodeId node : members()) {
    if (!seat_of(node).up_once) {
      const auto seconds =
          std::chrono::duration_cast<std::chrono::seconds>(options_.start_timeout).count();
      return fail({.why = text_of(node) + " was not ready within " + std::to_string(seconds) +
                          " s; see " + log_file(plan(), node)});
    }
  }
}

void Cluster::settle(Seat& seat, const Result<>& result) {
  for (const Done& done : std::exchange(seat.waiting, {})) {
    done(result);
  }
}

void Cluster::fail(Failure failure) {
  if (!started_) {
    started_ = true;
    start_timeout_.disarm();
    log_event(Level::error,
              wire::LogFields{}.add(wire::Event::start_failed).add("why", failure.why).text());
    events_.failed(std::move(failure));
  }
}

void Cluster::stop(std::function<void()> stopped) {
  log_event(Level::info, wire::event_field(wire::Event::cluster_stopping));
  stopping_ = true;
  started_ = true;
  start_timeout_.disarm();
  roll_call_.end();
  stopped_ = std::move(stopped);
  for (const auto& each : seats_) {
    each->process->stop();
  }
  stop_timeout_.arm(options_.stop_timeout);
  check_stopped();
}

void Cluster::kill_all() {
  for (const auto& each : seats_) {
    each->process->kill();
  }
}

void Cluster::reopen_logs() {
  for (const auto& each : seats_) {
    each->process->reopen_log();
  }
}

void Cluster::check_stopped() {
  const bool all = std::ranges::all_of(seats_, [](const auto& each) {
    return each->process->state() == ReplicaProcess::State::down;
  });
  if (all && stopped_) {
    stop_timeout_.disarm();
    log_event(Level::info, wire::event_field(wire::Event::cluster_stopped));
    std::exchange(stopped_, {})();
  }
}

Result<> Cluster::kill(NodeId node) {
  Seat& here = seat_of(node);
  here.start_when_down = false;
  settle(here, Error{text_of(node) + " was killed"});
  if (!here.process->kill()) {
    return Error{text_of(node) + " is down already"};
  }
  close_ports_to(node);  // before its peers see their connections end
  return {};
}

Result<> Cluster::pause(NodeId node) {
  if (!seat_of(node).process->pause()) {
    return Error{text_of(node) + " is " + std::string{name_of(replica(node).state())}};
  }
  return {};
}

Result<> Cluster::resume(NodeId node) {
  if (!seat_of(node).process->resume()) {
    return Error{text_of(node) + " is not paused"};
  }
  return {};
}

void Cluster::restart(NodeId node, Done done) {
  Seat& here = seat_of(node);
  if (stopping_ || !here.member) {
    return done(Error{stopping_ ? "the cluster stops"
                                : text_of(node) + " is no member: quintet ctl add takes it in"});
  }
  here.waiting.push_back(std::move(done));
  if (here.process->state() != ReplicaProcess::State::down) {
    here.start_when_down = true;
    here.process->stop();
    return;
  }
  if (const Result<> launched = launch(node); !launched) {
    settle(here, launched);
  }
}

Result<> Cluster::wipe(NodeId node) {
  if (replica(node).state() != ReplicaProcess::State::down) {
    return Error{text_of(node) + " is not down"};
  }
  std::error_code failure;
  for (const auto& entry : fs::directory_iterator{data_folder(plan(), node), failure}) {
    if (!entry.is_socket(failure)) {  // those are the proxy's
      fs::remove_all(entry.path(), failure);
    }
  }
  return result_for(data_folder(plan(), node), failure);
}

// --- members -------------------------------------------------------------------------------------

/// The founders, or the members from an earlier run in this folder.
Result<> Cluster::recall_members() {
  std::ifstream file{members_file(plan())};
  std::uint32_t founders = plan().replicas;
  std::string word;
  file >> word >> founders;
  if (founders != plan().replicas) {
    return Error{plan().dir + " was first started with --replicas " + std::to_string(founders) +
                 ": start it so again, or give another --dir"};
  }
  founded_ = !word.empty();
  std::uint32_t number = 0;
  while (file >> number >> word && number >= 1 && number <= replicas_max) {
    while (size() < number) {
      add_seat();
    }
    seats_[number - 1]->member = true;
    seats_[number - 1]->joins = word == "joined";
  }
  while (size() < founders) {
    add_seat();
    seats_.back()->member = word.empty();
  }
  return {};
}

void Cluster::write_members_file() const {
  std::ofstream file{members_file(plan())};
  file << "founders " << plan().replicas << "\n";
  for (const NodeId node : members()) {
    file << node.value << (seats_[node.value - 1]->joins ? " joined" : " founder") << "\n";
  }
}

bool Cluster::is_member(NodeId node) const {
  return node.value >= 1 && node.value <= size() && seats_[node.value - 1]->member;
}

std::vector<NodeId> Cluster::members() const {
  std::vector<NodeId> members = first_nodes(size());
  std::erase_if(members, [this](NodeId node) { return !is_member(node); });
  return members;
}

void Cluster::seat(NodeId node, Done done) {
  check(node.value >= 1 && node.value <= replicas_max && !is_member(node));
  while (size() < node.value) {
    add_seat();
  }
  Seat& here = seat_of(node);
  here.member = true;
  here.joins = true;
  here.is_new = true;
  write_members_file();
  const std::string folder = data_folder(plan(), node);
  const Result<> cleared = set_aside(plan(), node);  // leave() may have failed to rename it
  if (const Result<> made = cleared ? make_folder(folder) : cleared; !made) {
    here.member = false;
    return done(made);
  }
  restart(node, std::move(done));
}

void Cluster::unseat(NodeId node, Done done) {
  Seat& here = seat_of(node);
  here.start_when_down = false;
  here.when_left = std::move(done);
  if (!here.process->stop()) {
    leave(node);
  }
}

/// Its data may still be useful, but never again under its number.
void Cluster::leave(NodeId node) {
  Seat& here = seat_of(node);
  here.member = false;
  write_members_file();
  const Done done = std::exchange(here.when_left, {});
  done(set_aside(plan(), node));
}

void Cluster::log_event(Level level, std::string_view fields) {
  log_.write(level, fields);
  log_.flush();  // it is rare, and people may be watching
}

}  // namespace kv::cluster
