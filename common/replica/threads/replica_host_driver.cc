// Runs the turns of a HostCore on real threads, and connects it to the transport, the log and the
// metrics.
#include "common/replica/threads/replica_host_driver.h"

#include <algorithm>
#include <iterator>
#include <new>
#include <utility>

#include "common/kv/command_group.h"
#include "common/os/guest/thrown.h"
#include "common/os/process/standard_output.h"
#include "common/wire/hop_fields.h"
#include "common/wire/logfmt.h"

namespace kv::host {
namespace {

/// A borrowed thread (one of the front door, the transport, the journal or a role) has other work.
/// So it runs at most this many turns in a row.
constexpr int borrowed_turns_max = 4;

/// More long turns may follow a long turn. So for this time the host's own thread runs all turns,
/// and the other threads stay free to read their sockets and write the journal.
constexpr Duration own_turns_for = std::chrono::seconds{1};

constexpr Duration totals_interval = std::chrono::seconds{1};

/// At level debug, this bit in a message's number marks a query for a client's read. Without it the
/// leader can't tell that query from a health probe's. The logs don't show the bit.
constexpr std::uint64_t clients_read = std::uint64_t{1} << 63;

thread_local const ReplicaHost* host_in_callback = nullptr;

/// Runs code of the program. If that throws, `on_throw` gets the reason.
void run_callback(const ReplicaHost& host, const auto& callback, const auto& on_throw) {
  const ReplicaHost* const outer = std::exchange(host_in_callback, &host);
  try {
    callback();
  } catch (const std::bad_alloc&) {
    host_in_callback = outer;
    throw;  // a server without memory ends
  } catch (...) {
    on_throw(why_callback_failed());
  }
  host_in_callback = outer;
}

void warn_program(const std::string& why) {
  print_warning({"quintet: ", why});
}

}  // namespace

// --- the program's code --------------------------------------------------------------------------

void ReplicaHost::Driver::call(const Done& done, const Reply& reply) const {
  if (done) {
    run_callback(
        *this, [&] { done(reply); }, warn_program);
  }
}

/// The host can't go on without the hook's result.
template <typename Hook>
void ReplicaHost::Driver::call_hook(const Hook& hook) {
  run_callback(*this, hook, [this](const std::string& why) {
    if (!has_failed_) {
      fail(why);
    }
  });
}

bool ReplicaHost::Driver::is_in_callback() const {
  return host_in_callback == this;
}

// --- turns ---------------------------------------------------------------------------------------

/// The host's own thread runs this loop.
void ReplicaHost::Driver::run() {
  turn(HostCore::Pace::any);
  while (!is_done()) {
    inbox_.end_work(due(), nullptr);
    inbox_.wait_for_work(input_);
    turn(HostCore::Pace::any);
  }
  core_->expire_all_requests();
  serve_role_requests();
  if (counts_.activity() > 0) {
    note(Level::info, totals_line(counts_, journal_->syncs()));
  }
  note(Level::info,
       wire::LogFields{}.add("event", "stopped").add("records", journal_->next_record()).text());
  writer_.flush();
}

/// The thread `busy` runs this loop. During a long turn, it tells the peers that the replica lives.
void ReplicaHost::Driver::monitor_turns() {
  WorkMeter::Reading reading;
  do {
    const Instant now = run_now();
    reading = meter_.read(now);
    Duration length = threaded_ != nullptr ? threaded_->look_at_threads(now) : Duration{};
    if (reading.state == WorkMeter::State::busy) {
      length = std::max(length, reading.length);
      if (threaded_ != nullptr) {
        threaded_->see_busy_host(reading.length);
      }
    }
    if (length > Duration{}) {
      transport_.send_busy(length);
    }
  } while (sleep_until(reading.next));
}

/// Returns false if the thread `busy` must end.
bool ReplicaHost::Driver::sleep_until(Instant time) {
  MutexLock lock{busy_mutex_};
  return !busy_thread_wakes_.wait_until(
      lock, steady_time_of(time),
      [this]() QUINTET_REQUIRES(busy_mutex_) { return busy_thread_ends_; });
}

/// The thread that received `messages` calls this. It runs the turn unless another thread works.
void ReplicaHost::Driver::on_messages(std::vector<PeerMessage>& messages) {
  if (!borrows_threads_.load(std::memory_order_relaxed)) [[unlikely]] {
    return messages.empty() ? inbox_.request_turn() : inbox_.add(messages);
  }
  if (inbox_.add_and_try_begin_work(messages, input_)) {
    run_borrowed_turns();
  }
}

/// A thread of the journal or of a role calls this when it has made progress.
void ReplicaHost::Driver::on_progress() {
  std::vector<PeerMessage> none;
  on_messages(none);
}

/// The thread that gathered requests calls this.
void ReplicaHost::Driver::begin() {
  if (!home_.is_this()) [[unlikely]] {
    return;  // a turn would use the parent's journal and connections
  }
  if (!borrows_threads_.load(std::memory_order_relaxed)) [[unlikely]] {
    return inbox_.request_turn();
  }
  if (inbox_.try_begin_work(input_)) {
    run_borrowed_turns();
  }
}

void ReplicaHost::Driver::run_borrowed_turns() {
  for (int turns = 1;; ++turns) {
    turn(HostCore::Pace::quick);
    const bool may_continue =
        turns < borrowed_turns_max && borrows_threads_.load(std::memory_order_relaxed);
    if (!inbox_.end_work(due(), may_continue ? &input_ : nullptr)) {
      return;
    }
  }
}

/// Wraps HostCore::turn() with what only a real server has: request IDs, the transport, metrics.
void ReplicaHost::Driver::turn(HostCore::Pace pace) {
  const Instant began = run_now();
  const WorkMeter::Turn metered{meter_, began};
  // A borrowed thread must not stop a role, because it may be that role's own thread.
  if (pace == HostCore::Pace::any && !input_.stopping) {
    inject_failures();
  }
  if (pace == HostCore::Pace::any && has_role_requests_) {
    serve_role_requests();
  }
  if (holds_writes_until_) {
    hold_early_writes();
  }
  counts_.messages_dropped.add(input_.messages_dropped);
  assign_request_ids();
  count_syncs();

  const InputUsed used = core_->turn(input_, pace);
  flush_sends();
  inbox_.release_budget(used);

  // After a long turn, stop borrowing threads for a while.
  const Instant now = run_now();
  borrows_from_ = now - began >= busy_after ? now + own_turns_for : borrows_from_;
  if (const bool borrows = now >= borrows_from_;
      borrows != borrows_threads_.load(std::memory_order_relaxed)) {
    borrows_threads_.store(borrows, std::memory_order_relaxed);
  }
  traffic_.end_turn(now);
  publish_state(now);
  log_totals(now);
  flush_log(now);
}

void ReplicaHost::Driver::assign_request_ids() {
  for (WaitingRequest& request : input_.requests) {
    request.id = {counts_.requests.read() + 1};
    for (std::size_t i = 0; i < request.requesters.size(); ++i) {
      request.requesters[i].id = {request.id.value + i};
    }
    counts_.requests.add(commands_in(request.command));
    if (request.change || request.command.verb == Verb::ping) [[unlikely]] {
      counts_.pings.add();
    }
  }
}

/// Holds writes just after the start: see Options::outage_known_after. A replica that is not a
/// member refuses writes by itself, so it holds none.
void ReplicaHost::Driver::hold_early_writes() {
  const Instant now = run_now();
  const bool is_over = serving_ || now >= *holds_writes_until_ || input_.stopping ||
                       known_members().introduction.standing == DiskStanding::waiting ||
                       !outage().why.empty();
  if (is_over) {
    holds_writes_until_.reset();
    std::ranges::move(input_.requests, std::back_inserter(early_writes_));
    input_.requests = std::exchange(early_writes_, {});
    return;
  }
  std::erase_if(input_.requests, [this](WaitingRequest& request) {
    const bool writes = !request.change && changes_something(request.command.verb);
    if (writes) {  // the Replica gets at least half of the request's timeout
      holds_writes_until_ =
          std::min(*holds_writes_until_, request.submitted + options_.patience / 2);
      early_writes_.push_back(std::move(request));
    }
    return writes;
  });
}

Instant ReplicaHost::Driver::early_writes_due() const {
  if (early_writes_.empty() || !holds_writes_until_) {
    return never;
  }
  return serving_ ? Instant{}
                  : std::min(*holds_writes_until_, run_now() + options_.outage_ask_again);
}

Instant ReplicaHost::Driver::due() const {
  const Instant failure = core_->stopping() ? never : failures_due();
  return is_done() || has_role_requests_
             ? Instant{}
             : std::min({core_->due(), failure, early_writes_due(), log_due_, totals_due_});
}

/// True if the host may stop now. After a failure of the disk it waits for nothing.
bool ReplicaHost::Driver::is_done() const {
  const auto only_probes_wait = [this] {
    return core_->requests_open() <= probes_open_ && core_->batches_withheld() == 0;
  };
  return core_->drained() || (core_->stopping() && (has_failed_ || only_probes_wait()));
}

// --- what the core asks for ----------------------------------------------------------------------

void ReplicaHost::Driver::send(std::vector<Send>& sends) {
  count_syncs();
  for (Send& send : sends) {
    const std::uint64_t msg = next_msg_++;
    ReplicaCounts::Peer& peer = counts_.peer(send.to);
    peer.messages_sent.add();
    peer.bytes_sent.add(send.message.size());
    const Traffic::Message seen = traffic_.send(send.to, label_of(replica_.get(), send.message));
    if (seen.purpose == MessagePurpose::write) {
      counts_.write_messages.add();
      counts_.write_bytes.add(send.message.size());
    }
    outgoing_has_clients_read_ |= seen.asks_for_client;
    if (logs(seen)) {
      note(Level::debug, send_line(replica_.get(), msg, send));
    }
    outgoing_.push_back(std::move(send));
  }
  sends.clear();
}

/// All messages of a turn for one peer share a write, whether they waited for the disk or not.
void ReplicaHost::Driver::flush_sends() {
  if (!outgoing_.empty()) {
    const std::uint64_t mark = std::exchange(outgoing_has_clients_read_, false) ? clients_read : 0;
    transport_.send(outgoing_, (next_msg_ - outgoing_.size()) | mark);
  }
}

/// A message to this replica itself does not pass send(). The sync for which it has waited must
/// still stand in the log before its effects.
void ReplicaHost::Driver::see_call() {
  if (writer_.wants(Level::debug) && durable_seen_ < write_records_end_) {
    count_syncs();
  }
}

void ReplicaHost::Driver::see_message(const PeerMessage& message) {
  ReplicaCounts::Peer& peer = counts_.peer(message.from);
  peer.messages_received.add();
  peer.bytes_received.add(message.bytes.size());
  const MessageLabel label = label_of(replica_.get(), message.bytes);
  write_awaits_records_ |= label.purpose == MessagePurpose::write;
  if (logs(traffic_.receive(message.from, label, (message.msg & clients_read) != 0))) {
    note(Level::debug,
         receive_line(replica_.get(), message.msg & ~clients_read, message.from, message.bytes));
  }
}

bool ReplicaHost::Driver::logs(const Traffic::Message& message) const {
  return writer_.wants_idle_traffic() || (writer_.wants(Level::debug) && !message.is_idle);
}

void ReplicaHost::Driver::see_request(const WaitingRequest& request) {
  if (request.change) {
    return;
  }
  if (changes_something(request.command.verb)) {
    write_awaits_records_ = true;
    counts_.write_requests.add();
  } else if (writer_.wants(Level::debug) && wire::is_clients_read(request.command)) {
    traffic_.begin_read(request.id);
  }
}

void ReplicaHost::Driver::see_group(const Command& group, std::span<const Requester> requesters) {
  if (group.verb == Verb::write_group) {
    write_awaits_records_ = true;
    counts_.write_requests.add(requesters.size());
  } else if (writer_.wants(Level::debug)) {
    auto requester = requesters.begin();
    for_each_command(group, [&](const Command& read) {
      if (wire::is_clients_read(read)) {
        traffic_.begin_read(requester->id);
      }
      ++requester;
    });
  }
}

/// Counts and logs the journal's new syncs. Call it before anything that waited for them leaves.
void ReplicaHost::Driver::count_syncs() {
  const bool are_for_writes = durable_seen_ < write_records_end_;
  if (options_.sync == Journal::Sync::never || (!are_for_writes && !writer_.wants(Level::debug))) {
    return;
  }
  const std::uint64_t durable = journal_->durable_records();
  if (durable == durable_seen_) {
    return;
  }
  const std::uint64_t syncs = journal_->syncs();
  counts_.write_syncs.add(are_for_writes ? syncs - syncs_seen_ : 0);
  if (writer_.wants(Level::debug)) {
    note(Level::debug,
         wire::LogFields{}.add("event", "sync").add("records", durable - durable_seen_).text());
  }
  durable_seen_ = durable;
  syncs_seen_ = syncs;
}

void ReplicaHost::Driver::answer(RequestId id, const Reply& reply, const Done& done) {
  counts_.answers[static_cast<std::size_t>(reply.status)].add();
  if (writer_.wants(Level::debug)) {
    count_syncs();
    traffic_.end_read(id);
  }
  call(done, reply);
}

void ReplicaHost::Driver::meet(const MemberList& members) {
  flush_sends();  // some messages may be for a member that leaves
  publish_members(members);
  transport_.meet(members);
  if (options_.on_members) {
    call_hook([&] { options_.on_members(members); });
  }
}

Outage ReplicaHost::Driver::outage() {
  Outage outage;
  if (options_.outage) {
    call_hook([&] { outage = options_.outage(known_members()); });
  }
  return outage;
}

Stamp ReplicaHost::Driver::stamp() {
  std::optional<Stamp> stamp;
  if (options_.stamp) {
    call_hook([&] { stamp = options_.stamp(); });
  }
  return stamp ? *stamp : Stamp{.now_ms = wall_ms()};
}

/// Any thread may call this.
void ReplicaHost::Driver::fail(const std::string& why) {
  run_callback(
      *this, [&] { options_.fatal ? options_.fatal(why) : warn_program(why); }, warn_program);
  has_failed_ = true;
  inbox_.stop();
}

void ReplicaHost::Driver::see_effects(const Effects& effects) {
  counts_.records.add(effects.records.size());
  for (const Bytes& record : effects.records) {
    counts_.record_bytes.add(record.size());
  }
  if (effects.records.empty() || !std::exchange(write_awaits_records_, false)) {
    return;
  }
  if (durable_seen_ >= write_records_end_) {  // the syncs since then served no write
    count_syncs();
    durable_seen_ = journal_->durable_records();
    syncs_seen_ = journal_->syncs();
  }
  write_records_end_ = journal_->next_record() + effects.records.size();
}

void ReplicaHost::Driver::see_snapshot(SnapshotEvent event) {
  counts_.snapshots.add(event == SnapshotEvent::taken ? 1 : 0);
}

// --- after a turn --------------------------------------------------------------------------------

/// Copies the state that other threads read.
void ReplicaHost::Driver::publish_state(Instant now) {
  counts_.requests_open.set(core_->requests_open());
  counts_.requests_waiting.set(core_->requests_waiting());
  counts_.batches_withheld.set(core_->batches_withheld());
  if (const Ailments ailments = core_->ailments(); ailments != known_ailments_) {
    const MutexLock lock{ailments_mutex_};
    ailments_ = known_ailments_ = ailments;
  }
  bool serving = known_ailments_.why_distrusted.empty();
  if (serving && options_.serving) {
    call_hook([&] { serving = options_.serving(*replica_); });
  }
  if (serving != serving_.load(std::memory_order_relaxed)) {
    serving_.store(serving, std::memory_order_relaxed);
  }
  if (const bool groups = core_->takes_groups();
      groups != makes_groups_.load(std::memory_order_relaxed)) {
    inbox_.allow_groups(groups);
    makes_groups_.store(groups, std::memory_order_relaxed);
  }
  if (const FeatureLevel level = core_->feature_level(); level != store_level_) {
    store_level_ = level;
    order_ = core_->order();
  }
  const bool due = now >= gauges_due_;
  for (std::size_t i = 0; i < options_.gauges.size(); ++i) {
    if (due || options_.gauges[i].always_fresh) {
      call_hook(
          [&] { gauges_[i].store(options_.gauges[i].read(*replica_), std::memory_order_relaxed); });
    }
  }
  if (due) {
    gauges_due_ = now + totals_interval;
    if (core_->members() != nullptr) {
      publish_members(core_->members()->members());
    }
  }
}

void ReplicaHost::Driver::publish_members(MemberList members) {
  const MutexLock lock{member_list_mutex_};
  member_list_ = std::move(members);
}

/// Logs the totals once a second, if they have changed.
void ReplicaHost::Driver::log_totals(Instant now) {
  if (totals_due_ == never) {
    totals_due_ = counts_.activity() == activity_logged_ ? never : now + totals_interval;
  } else if (now >= totals_due_) {
    activity_logged_ = counts_.activity();
    totals_due_ = never;
    note(Level::info, totals_line(counts_, journal_->syncs()));
  }
}

void ReplicaHost::Driver::flush_log(Instant now) {
  if (!writer_.holds_lines()) {
    log_due_ = never;
  } else if (log_due_ == never) {
    log_due_ = now + LogWriter::flush_interval;
  } else if (now >= log_due_) {
    writer_.flush();
    log_due_ = never;
  }
}

}  // namespace kv::host
