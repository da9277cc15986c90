#include <algorithm>
#include <stdexcept>

#include "common/kv/roles.h"
#include "common/replica/members/handshake.h"
#include "tests/common/kv/replica_cluster.h"

namespace kv::test {
namespace {

constexpr std::uint64_t turns_at_one_instant_max = 100'000;  // more means an endless loop

}  // namespace

ReplicaCluster::ReplicaCluster(std::uint32_t count, Factory factory, ClusterOptions options)
    : factory_(std::move(factory)), options_(std::move(options)), now_(options_.starts_at) {
  for (std::uint32_t number = 1; number <= count; ++number) {
    ids_.push_back({number});
    nodes_.try_emplace(ids_.back());
  }
}

ReplicaCluster::~ReplicaCluster() = default;

// --- nodes ---------------------------------------------------------------------------------------

ReplicaCluster::Node& ReplicaCluster::node(NodeNumber id) {
  return nodes_.at(id);
}

bool ReplicaCluster::up(NodeNumber id) const {
  const auto found = nodes_.find(id);
  return found != nodes_.end() && found->second.replica != nullptr;
}

void ReplicaCluster::start(NodeNumber id) {
  start_with(id, factory_(id));
}

void ReplicaCluster::start_with(NodeNumber id, std::unique_ptr<Replica> replica) {
  check(!up(id));
  Node& starting = nodes_[id];
  starting.replica = std::move(replica);
  for (const Bytes& chunk : starting.snapshot) {
    starting.replica->restore(chunk);
  }
  for (const Bytes& record : starting.records) {
    starting.replica->recover(record);
  }
  Effects out;
  starting.replica->start(clock(id), out);
  carry_out(id, out);
  for (const auto& [other, its] : nodes_) {
    if (options_.handshake_of && other != id && up(other)) {
      send_handshake(id, other);
      send_handshake(other, id);
    }
  }
}

void ReplicaCluster::start_all() {
  for (const NodeId id : ids_) {
    start(id);
  }
}

void ReplicaCluster::crash(NodeNumber id) {
  Node& crashed = node(id);
  crashed.replica.reset();
  crashed.withheld.clear();
  crashed.disk_hangs = false;
  std::erase_if(mail_, [id](const Mail& mail) { return mail.from == id && mail.to == id; });
}

void ReplicaCluster::restart(NodeNumber id) {
  crash(id);
  start(id);
}

void ReplicaCluster::kill_role(NodeNumber id, std::string_view role) {
  replica_as<Roles>(id).kill_role(role);
}

void ReplicaCluster::start_role(NodeNumber id, std::string_view role) {
  Roles& roles = replica_as<Roles>(id);
  for (const Bytes& chunk : node(id).snapshot) {
    roles.restore_role(role, chunk);
  }
  for (const Bytes& record : node(id).records) {
    roles.recover_role(role, record);
  }
  Effects out;
  roles.start_role(role, clock(id), out);
  carry_out(id, out);
}

// --- disks ---------------------------------------------------------------------------------------

const std::vector<Bytes>& ReplicaCluster::records(NodeNumber id) const {
  return nodes_.at(id).records;
}

void ReplicaCluster::wipe(NodeNumber id) {
  crash(id);
  node(id).snapshot.clear();
  node(id).records.clear();
}

bool ReplicaCluster::snapshot(NodeNumber id, const std::function<void()>& meanwhile) {
  Node& its = node(id);
  if (!its.replica->begin_snapshot()) {
    return false;
  }
  const auto covered = std::ssize(its.records);
  if (meanwhile) {
    meanwhile();
  }
  its.snapshot.clear();
  for (Bytes chunk = its.replica->next_snapshot_piece(); !chunk.empty();
       chunk = its.replica->next_snapshot_piece()) {
    its.snapshot.push_back(std::move(chunk));
  }
  its.records.erase(its.records.begin(), its.records.begin() + covered);
  return true;
}

void ReplicaCluster::hang_disk(NodeNumber id) {
  node(id).disk_hangs = true;
}

void ReplicaCluster::mend_disk(NodeNumber id) {
  node(id).disk_hangs = false;
  for (Effects& out : std::exchange(node(id).withheld, {})) {
    make_durable(id, out);
  }
}

// --- the network ---------------------------------------------------------------------------------

void ReplicaCluster::drop_mail() {
  mail_.clear();
}

void ReplicaCluster::inject(Mail mail) {
  mail.arrives_at = now_ + (mail.from == mail.to ? Duration{} : options_.latency);
  auto position = mail_.end();
  while (position != mail_.begin() && std::prev(position)->arrives_at > mail.arrives_at) {
    --position;
  }
  mail_.insert(position, std::move(mail));
}

void ReplicaCluster::send_handshake(NodeNumber from, NodeNumber to) {
  const Handshake handshake = options_.handshake_of(replica_as<Replica>(from));
  inject({from, to, wire::encode_handshake(handshake)});
}

void ReplicaCluster::send(Mail mail) {
  sent.push_back(mail);
  const Link link{mail.from, mail.to};
  const bool is_cut = options_.latency > Duration{} && cut_links.contains(link);
  if (is_cut || (mail.from != mail.to && loss_ > 0 && chance_.chance(loss_))) {
    return;
  }
  if (const auto held = held_.find(link); held != held_.end()) {
    held->second.push_back(std::move(mail));
  } else {
    inject(std::move(mail));
  }
}

bool ReplicaCluster::has_arrived() const {
  return !mail_.empty() && mail_.front().arrives_at <= now_;
}

void ReplicaCluster::deliver_one() {
  check(!mail_.empty());
  if (loss_ > 0) {
    std::swap(mail_.front(), mail_[chance_.below(mail_.size())]);
  }
  const Mail mail = std::move(mail_.front());
  mail_.pop_front();
  const bool is_cut = options_.latency == Duration{} && cut_links.contains({mail.from, mail.to});
  if (!up(mail.to) || is_cut || (loses && loses(mail))) {
    return;
  }
  if (on_delivery) {
    on_delivery(mail);
  }
  Effects out;
  node(mail.to).replica->receive(clock(mail.to), mail.from, mail.message, out);
  end_turn(mail.to, out);
}

void ReplicaCluster::deliver_all() {
  while (has_arrived()) {
    deliver_one();
  }
}

void ReplicaCluster::settle() {
  do {
    deliver_all();
  } while (options_.ticks == Ticks::separate && tick_next());
}

void ReplicaCluster::isolate(NodeNumber id) {
  for (const auto& [other, its] : nodes_) {
    if (other != id) {
      cut_links.insert({id, other});
      cut_links.insert({other, id});
    }
  }
}

void ReplicaCluster::heal() {
  cut_links.clear();
}

void ReplicaCluster::hold(NodeNumber from, NodeNumber to) {
  held_.try_emplace({from, to});
}

void ReplicaCluster::release(NodeNumber from, NodeNumber to) {
  if (const auto held = held_.extract({from, to})) {
    for (Mail& mail : held.mapped()) {
      inject(std::move(mail));
    }
  }
}

void ReplicaCluster::storm(double loss, std::uint64_t seed) {
  check(options_.latency == Duration{});
  loss_ = loss;
  chance_ = Random{seed};
}

// --- time ----------------------------------------------------------------------------------------

Instant ReplicaCluster::clock(NodeNumber id) const {
  return now_ + nodes_.at(id).clock_ahead;
}

void ReplicaCluster::pass(Duration span) {
  const Instant end = now_ + span;
  while (true) {
    do {
      deliver_all();
    } while (tick_next());
    if (now_ >= end) {
      return;
    }
    idle(std::min(end - now_, until_next_event()));
  }
}

Duration ReplicaCluster::until_next_event() const {
  Duration soonest = mail_.empty() ? Duration::max() : mail_.front().arrives_at - now_;
  for (const auto& [id, its] : nodes_) {
    if (its.replica != nullptr && its.replica->wake_at() != never) {
      soonest = std::min(soonest, its.replica->wake_at() - (now_ + its.clock_ahead));
    }
  }
  return soonest;
}

bool ReplicaCluster::run_until(const std::function<bool()>& ready, Duration longest) {
  for (const Instant end = now_ + longest; now_ < end;) {
    if (ready()) {
      return true;
    }
    if (has_arrived()) {
      deliver_one();
    } else if (!tick_next()) {
      idle(std::chrono::milliseconds{1});
    }
  }
  return false;
}

void ReplicaCluster::idle(Duration span) {
  now_ += span;
  turns_now_ = 0;
}

void ReplicaCluster::timeout(NodeNumber id) {
  node(id).clock_ahead = std::max(clock(id), node(id).replica->wake_at()) - now_;
  tick_if_due(id);
}

bool ReplicaCluster::is_due(const Node& its) const {
  return its.replica != nullptr && its.replica->wake_at() <= now_ + its.clock_ahead;
}

bool ReplicaCluster::tick_if_due(NodeNumber id) {
  if (!is_due(node(id))) {
    return false;
  }
  Effects out;
  node(id).replica->tick(clock(id), out);
  carry_out(id, out);
  return true;
}

bool ReplicaCluster::tick_next() {
  if (options_.ticks == Ticks::separate) {
    bool ticked = false;
    for (const auto& [id, its] : nodes_) {
      if (is_due(its)) {
        ticked = tick_if_due(id);
      }
    }
    return ticked;
  }
  NodeId first;
  Instant earliest = never;
  for (const auto& [id, its] : nodes_) {
    if (is_due(its) && its.replica->wake_at() < earliest) {
      first = id;
      earliest = its.replica->wake_at();
    }
  }
  return earliest != never && tick_if_due(first);
}

// --- requests ------------------------------------------------------------------------------------

RequestId ReplicaCluster::ask(NodeNumber id, const Command& command) {
  return ask(id, std::vector<Command>{command}).front();
}

std::vector<RequestId> ReplicaCluster::ask(NodeNumber id, const std::vector<Command>& commands) {
  std::vector<RequestId> requests;
  Effects out;
  for (const Command& command : commands) {
    requests.push_back({++last_request_});
    replica_as<Replica>(id).request(clock(id), requests.back(), command, out);
  }
  end_turn(id, out);
  return requests;
}

RequestId ReplicaCluster::change(NodeNumber id, const MemberChange& change) {
  const RequestId request{++last_request_};
  Effects out;
  replica_as<Members>(id).change_members(clock(id), request, change, out);
  end_turn(id, out);
  return request;
}

const Reply* ReplicaCluster::answer(RequestId request) const {
  const auto found = answers.find(request);
  return found == answers.end() ? nullptr : &found->second;
}

// --- effects -------------------------------------------------------------------------------------

void ReplicaCluster::end_turn(NodeNumber id, Effects& out) {
  if (options_.ticks == Ticks::in_turn && is_due(node(id))) {
    node(id).replica->tick(clock(id), out);
  }
  carry_out(id, out);
}

void ReplicaCluster::carry_out(NodeNumber id, Effects& out) {
  count_turn();
  Node& its = node(id);
  its.replica->check_invariants();
  if (on_effects) {
    on_effects(id, out);
  }
  for (LogEvent& note : out.notes) {
    notes_.push_back({id, std::move(note.fields)});
  }
  if (options_.early_sends_first || its.disk_hangs) {
    send_early(id, out);
  }
  if (!its.replica->answers_need_records()) {
    keep_answers(out);
  }
  if (its.disk_hangs) {
    its.withheld.push_back(std::exchange(out, {}));
  } else {
    make_durable(id, out);
  }
}

void ReplicaCluster::count_turn() {
  if (++turns_now_ > turns_at_one_instant_max) {
    throw std::runtime_error{"the cluster runs in circles, and no time passes"};
  }
}

/// Sends the messages that don't wait for the records, and removes them from `out`.
void ReplicaCluster::send_early(NodeId from, Effects& out) {
  for (Send& each : std::exchange(out.sends, {})) {
    if (each.after_records) {
      out.sends.push_back(std::move(each));
    } else {
      send({from, each.to, std::move(each.message)});
    }
  }
}

/// Stores the records, and releases what waited for them.
void ReplicaCluster::make_durable(NodeId id, Effects& out) {
  for (Bytes& record : out.records) {
    node(id).records.push_back(std::move(record));
  }
  for (Send& each : out.sends) {
    send({id, each.to, std::move(each.message)});
  }
  keep_answers(out);
  out.clear();
}

void ReplicaCluster::keep_answers(Effects& out) {
  for (Answer& each : std::exchange(out.answers, {})) {
    check(answered_.insert(each.request).second);
    answers[each.request] = std::move(each.reply);
  }
}

}  // namespace kv::test
