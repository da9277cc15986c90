// Takes clients' commands, runs the turns of a MainLoop on real threads, and connects it to the
// transport, the log and the metrics.
#include "common/replica/threads/replica_host_turn_runner.h"

#include <algorithm>
#include <functional>
#include <iterator>
#include <new>
#include <utility>

#include "common/kv/command_bytes.h"
#include "common/kv/command_group.h"
#include "common/os/guest/thrown.h"
#include "common/os/process/standard_output.h"

namespace kv::host {
namespace {

/// A *borrowed* thread is one that runs turns of the host's loop although it has other work to do:
/// it serves the client ports, the transport, the journal or a role. So it runs at most this many
/// turns in a row.
constexpr int borrowed_turns_max = 4;

/// After a long turn, the host's own thread runs all turns for this time, because more long turns
/// may follow. The other threads then stay free to read their sockets and write the journal.
constexpr Duration own_turns_for = std::chrono::seconds{1};

/// Other threads see gauges and members that are at most this old.
constexpr Duration refresh_interval = std::chrono::seconds{1};

thread_local const ReplicaHost* host_in_callback = nullptr;

/// Runs a callback of the embedding program. If the callback throws, `on_throw` gets the reason.
void run_callback(const ReplicaHost& host, const auto& callback, const auto& on_throw) {
  const ReplicaHost* const outer = std::exchange(host_in_callback, &host);
  try {
    callback();
  } catch (const std::bad_alloc&) {
    host_in_callback = outer;
    throw;  // running out of memory must end the server
  } catch (...) {
    on_throw(why_callback_failed());
  }
  host_in_callback = outer;
}

void warn_program(const std::string& why) {
  print_warning({"quintet: ", why});
}

}  // namespace

// --- callbacks of the embedding program ----------------------------------------------------------

void ReplicaHost::TurnRunner::call(const Done& done, const Reply& reply) const {
  if (done) {
    run_callback(*this, [&] { done(reply); }, warn_program);
  }
}

/// Calls a function from the Options. If it throws, the host fails, because the host can't continue
/// without the result.
template <typename Hook>
void ReplicaHost::TurnRunner::call_hook(const Hook& hook) {
  run_callback(*this, hook, [this](const std::string& why) {
    if (!has_failed_) {
      fail(why);
    }
  });
}

bool ReplicaHost::TurnRunner::is_in_callback() const {
  return host_in_callback == this;
}

// --- clients' commands ---------------------------------------------------------------------------

/// submit() and gather() call this function. They differ only in `wake`.
void ReplicaHost::TurnRunner::add(const Command& command, Done done, ReplicaInbox::Wake wake) {
  if (refuse_if_forked(done)) {
    return;
  }
  if (is_group(command.verb)) [[unlikely]] {
    return refuse(done,
                  {.status = Status::bad_request,
                   .why = "a group of commands can't be submitted: submit each command alone"});
  }
  Requester requester{.id = {}, .done = std::move(done)};
  if (!published_.makes_groups.load(std::memory_order_relaxed) ||
      !inbox_.join(command, requester, wake)) {
    add({command, std::move(requester.done), run_now(), nullptr}, wake);
  }
}

void ReplicaHost::TurnRunner::add(WaitingRequest request, ReplicaInbox::Wake wake) {
  if (bytes_of(request.command) > command_bytes_max) {
    return refuse(request.done, {.status = Status::bad_request,
                                 .why = "the command is too long: it may have at most " +
                                        std::to_string(command_bytes_max) + " bytes"});
  }
  const bool is_probe = request.command.key == health_probe_key;
  if (const auto why = inbox_.add(request, wake)) {
    metrics_.counts().refused.fetch_add(is_probe ? 0 : 1, std::memory_order_relaxed);
    refuse(request.done, {.status = Status::unavailable, .why = std::string{*why}});
  }
}

// --- turns ---------------------------------------------------------------------------------------

/// The host's own thread runs this loop.
void ReplicaHost::TurnRunner::run() {
  turn(MainLoop::Pace::any);
  while (!is_done()) {
    inbox_.end_work(due(), nullptr);
    inbox_.wait_for_work(input_);
    turn(MainLoop::Pace::any);
  }
  loop_->expire_all_requests();
  serve_role_requests();
  metrics_.log_stop();
}

void ReplicaHost::TurnRunner::serve_role_requests() {
  roles_.serve_requests(*loop_, std::bind_front(&TurnRunner::call, this));
}

/// The thread that received `messages` calls this. That thread runs the turn, unless another thread
/// is running one.
void ReplicaHost::TurnRunner::on_messages(std::vector<PeerMessage>& messages) {
  if (!borrows_threads_.load(std::memory_order_relaxed)) [[unlikely]] {
    return messages.empty() ? inbox_.request_turn() : inbox_.add(messages);
  }
  if (inbox_.add_and_try_begin_work(messages, input_)) {
    run_borrowed_turns();
  }
}

/// A thread of the journal or of a role calls this when it has made progress.
void ReplicaHost::TurnRunner::on_progress() {
  std::vector<PeerMessage> none;
  on_messages(none);
}

/// A thread calls this after it has queued requests with gather(). That thread runs the turn,
/// unless another thread is running one.
void ReplicaHost::TurnRunner::begin() {
  if (!creator_.is_this()) [[unlikely]] {
    return;  // in a forked child, a turn would use the parent process's journal and connections
  }
  if (!borrows_threads_.load(std::memory_order_relaxed)) [[unlikely]] {
    return inbox_.request_turn();
  }
  if (inbox_.try_begin_work(input_)) {
    run_borrowed_turns();
  }
}

void ReplicaHost::TurnRunner::run_borrowed_turns() {
  for (int turns = 1;; ++turns) {
    turn(MainLoop::Pace::quick);
    const bool may_continue =
        turns < borrowed_turns_max && borrows_threads_.load(std::memory_order_relaxed);
    if (!inbox_.end_work(due(), may_continue ? &input_ : nullptr)) {
      return;
    }
  }
}

/// An exception leaves the Replica half changed, so it runs no further turn, and the host fails. A
/// borrowed thread must never see the exception: it would go on, and the loop would stay taken.
void ReplicaHost::TurnRunner::turn(MainLoop::Pace pace) noexcept {
  try {
    if (!is_broken_) [[likely]] {
      return run_turn(pace);
    }
  } catch (const std::bad_alloc&) {
    fail("not enough memory; raise the limit (ulimit -v)");
  } catch (...) {
    fail("the main loop has failed, because " + why_callback_failed());
  }
  is_broken_ = true;
  const Reply stopped{.status = Status::unavailable, .why = "the replica has stopped"};
  for (const WaitingRequest& request : std::exchange(input_.requests, {})) {
    call(request.done, stopped);  // the loop has moved the callbacks that it has taken
    for (const Requester& requester : request.requesters) {
      call(requester.done, stopped);
    }
  }
}

/// Wraps MainLoop::turn() with the parts that only a real server has: request IDs, the transport
/// and metrics.
void ReplicaHost::TurnRunner::run_turn(MainLoop::Pace pace) {
  const Instant began = run_now();
  const WorkMeter::Turn metered{busy_monitor_.meter(), began};
  // Only the host's own thread (Pace::any) may stop a role. Any other thread that runs a turn might
  // belong to that very role, and a thread can't wait for its own end.
  if (pace == MainLoop::Pace::any && !input_.stopping) {
    roles_.inject_failures(*loop_);
  }
  if (pace == MainLoop::Pace::any && roles_.has_requests()) {
    serve_role_requests();
  }
  metrics_.begin_turn(input_);

  const InputUsed used = loop_->turn(input_, pace);
  flush_sends();
  inbox_.release_budget(used);

  // After a long turn, only the host's own thread runs turns for a while, so that the other threads
  // stay free for their own work.
  const Instant now = run_now();
  borrows_from_ = now - began >= busy_after ? now + own_turns_for : borrows_from_;
  if (const bool borrows = now >= borrows_from_;
      borrows != borrows_threads_.load(std::memory_order_relaxed)) {
    borrows_threads_.store(borrows, std::memory_order_relaxed);
  }
  publish_state(now);
  metrics_.end_turn(now);
}

Instant ReplicaHost::TurnRunner::due() const {
  const Instant failure = loop_->stopping() ? never : roles_.failures_due();
  return is_done() || roles_.has_requests() ? Instant{}
                                            : std::min({loop_->due(), failure, metrics_.due()});
}

/// True if the host may stop now. After a disk failure, the host does not wait for open requests.
bool ReplicaHost::TurnRunner::is_done() const {
  const auto only_probes_wait = [this] {
    return loop_->requests_open() <= probes_open_ && loop_->batches_withheld() == 0;
  };
  return is_broken_
             ? input_.stopping
             : loop_->drained() || (loop_->stopping() && (has_failed_ || only_probes_wait()));
}

// --- the LoopEnvironment interface ---------------------------------------------------------------

void ReplicaHost::TurnRunner::send(std::vector<Send>& sends) {
  metrics_.on_sends(sends, next_msg_);
  next_msg_ += sends.size();
  std::ranges::move(sends, std::back_inserter(outgoing_));
  sends.clear();
}

/// Passes the turn's messages to the transport together. So all messages for one peer share a
/// socket write, whether they waited for the disk or not.
void ReplicaHost::TurnRunner::flush_sends() {
  if (!outgoing_.empty()) {
    transport_.send(outgoing_, (next_msg_ - outgoing_.size()) | metrics_.take_message_mark());
  }
}

void ReplicaHost::TurnRunner::answer(RequestId id, const Reply& reply, const Done& done) {
  metrics_.on_answer(id, reply);
  call(done, reply);
}

void ReplicaHost::TurnRunner::meet(const MemberList& members) {
  flush_sends();  // send now, because some messages may be for a member that the new list removes
  published_.set_members(members);
  transport_.meet(members);
  if (options_.on_members) {
    call_hook([&] { options_.on_members(members); });
  }
}

Outage ReplicaHost::TurnRunner::outage() {
  Outage outage;
  if (options_.outage) {
    call_hook([&] { outage = options_.outage(published_.members_for_worker()); });
  }
  return outage;
}

Stamp ReplicaHost::TurnRunner::stamp(FeatureLevel level, std::optional<std::uint64_t> store_ms) {
  std::optional<Stamp> stamp;
  if (options_.stamp) {
    call_hook([&] { stamp = options_.stamp(level, store_ms); });
  }
  return stamp ? *stamp : Stamp{.now_ms = wall_ms()};
}

/// Any thread may call this.
void ReplicaHost::TurnRunner::fail(const std::string& why) {
  run_callback(
      *this, [&] { options_.fatal ? options_.fatal(why) : warn_program(why); }, warn_program);
  has_failed_ = true;
  inbox_.stop();
}

// --- after a turn --------------------------------------------------------------------------------

/// Copies the state that other threads read.
void ReplicaHost::TurnRunner::publish_state(Instant now) {
  ReplicaCounts& counts = metrics_.counts();
  counts.requests_open.set(loop_->requests_open());
  counts.requests_waiting.set(loop_->requests_waiting());
  counts.writes_overloaded.set(loop_->writes_overloaded());
  counts.batches_withheld.set(loop_->batches_withheld());
  const Ailments ailments = loop_->ailments();
  published_.set_ailments(ailments);
  bool serving = !ailments.why_distrusted;
  if (serving && options_.serving) {
    call_hook([&] { serving = options_.serving(*replica_); });
  }
  if (serving != published_.serving.load(std::memory_order_relaxed)) {
    published_.serving.store(serving, std::memory_order_relaxed);
  }
  if (const bool groups = loop_->takes_groups();
      groups != published_.makes_groups.load(std::memory_order_relaxed)) {
    inbox_.allow_groups(groups);
    published_.makes_groups.store(groups, std::memory_order_relaxed);
  }
  if (const FeatureLevel level = loop_->feature_level(); level != published_.store_level) {
    published_.store_level = level;
    published_.order = loop_->order();
  }
  refresh_gauges_and_members(now);
}

void ReplicaHost::TurnRunner::refresh_gauges_and_members(Instant now) {
  const bool is_due = now >= refresh_due_;
  for (std::size_t i = 0; i < options_.gauges.size(); ++i) {
    if (const ReplicaGauge& gauge = options_.gauges[i]; is_due || gauge.always_fresh) {
      call_hook(
          [&] { published_.gauges[i].store(gauge.read(*replica_), std::memory_order_relaxed); });
    }
  }
  if (is_due) {
    refresh_due_ = now + refresh_interval;
    if (loop_->members() != nullptr) {
      published_.set_members(loop_->members()->members());
    }
  }
}

}  // namespace kv::host
