// Where a client's request goes: to the participant, to the scheduler, or to its key's home.
#include <utility>

#include "common/core/hash.h"
#include "common/kv/command_bytes.h"
#include "common/kv/program.h"
#include "common/replica/members/member_rules.h"
#include "common/store/store.h"
#include "phase3_2pc/replica/two_phase_replica.h"

namespace kv::two_phase {
namespace {

constexpr std::size_t early_requests_max = 1024;

/// True for reads, and for updates that need no transaction if they change nothing: see
/// CommittedState::plan().
bool may_be_answered_alone(const Command& command) {
  return !changes_something(command.verb) ||
         (command.verb != Verb::put && command.origin.client.empty());
}

/// An update stays here if its answer is a value, or was too long in an earlier attempt.
bool may_forward(const Command& command) {
  if (command.verb == Verb::update) {
    return !attempt_of(command.value).value_or(Attempt{}).stays;
  }
  return command.verb != Verb::view && command.verb != Verb::expire && command.verb != Verb::backup;
}

/// The key that decides the update's home; nothing if it has no key.
std::optional<ByteView> first_key_of(const Command& update, Bytes& buffer) {
  if (update.verb == Verb::put && !update.key.empty()) {  // most updates, without an allocation
    return item_key(0, update.key, buffer);
  }
  std::vector<std::string> keys = keys_of(update);
  if (keys.empty()) {
    return std::nullopt;
  }
  buffer = std::move(keys.front());
  return buffer;
}

/// Why `update` can't be sent to its key's home; null if it can. A message that is too long would
/// be lost, with all updates in it.
const char* refusal_to_forward(const Command& update) {
  const char* const why = refusal_of(update);
  return why == nullptr && bytes_of(update) > command_bytes_max
             ? "the update is too long: it may have at most 5 MiB"
             : why;
}

}  // namespace

NodeId TwoPhaseReplica::home_of(std::string_view key) const {
  const std::vector<DiskOfMember>& members = changes_.now().members;
  return members[hash_of(key) % members.size()].node;
}

void TwoPhaseReplica::request(Instant now, RequestId id, const Command& command, Effects& out) {
  if (is_halted()) {
    return refuse_early(id, out);
  }
  if (changes_something(command.verb) || read_budget_.has_left()) {
    execute(now, id, command, out);
  } else if (queued_reads_.size() < options_.reads_waiting_max) {
    queued_reads_.push_back({now + options_.queued_read_timeout, id, command});
  } else {
    out.answers.push_back({id, {Status::unavailable, {}, "too many reads wait"}});
  }
}

/// It ends only with an empty queue or an empty budget, so no new read overtakes a queued one.
void TwoPhaseReplica::resume_queued_reads(Instant now, Effects& out) {
  read_budget_.tick(now, !queued_reads_.empty());
  for (; !queued_reads_.empty() && read_budget_.has_left(); queued_reads_.pop_front()) {
    const Early& read = queued_reads_.front();
    if (now >= read.deadline) {
      out.answers.push_back(
          {read.id, Reply::failure(Status::unavailable, FailureReason::reads_are_late)});
    } else {
      execute(now, read.id, read.command, out);
    }
  }
}

void TwoPhaseReplica::execute(Instant now, RequestId id, const Command& command, Effects& out) {
  participant_.catch_up(now, out);
  lease_.set_time(now);
  if (!can_take(command)) {
    if (must_wait(command) && early_.size() < early_requests_max) {
      early_.push_back({now + options_.request_timeout, id, command});
    } else {
      refuse_early(id, out);
    }
    return;
  }
  // A promised transaction may be committed and answered elsewhere. So a backup locks all keys: it
  // freezes the store when all promises are decided.
  const bool needs_one_moment = command.verb == Verb::view || begins_backup(command);
  if (changes_something(command.verb) || (needs_one_moment && participant_.must_lock(command))) {
    return update(now, id, command, out);
  }
  if (!alive_.participant) {
    out.answers.push_back({id, {Status::unavailable, {}, "the participant is down"}});
    return;
  }
  const std::uint64_t work = participant_.state().command_work();
  const std::size_t answers = out.answers.size();
  participant_.read(now, id, command, out);
  read_budget_.spend(now, participant_.state().command_work() - work,
                     out.answers.size() > answers ? out.answers.back().reply.value.size() : 0);
}

/// The lease is needed when a request arrives. If the answer comes later, it still shows a state
/// from after that instant, and from before this replica's removal.
bool TwoPhaseReplica::can_take(const Command& command) const {
  return serves() && (lease_.is_held() || !may_be_answered_alone(command));
}

void TwoPhaseReplica::refuse_early(RequestId id, Effects& out) const {
  std::string why = "some replicas have not answered yet";
  if (verdict_ == DataVerdict::damaged) {
    why = "this replica's state differs from the others'";
  } else if (is_halted()) {
    why = why_too_old(feature_level(), options_.feature_level_max);
  } else if (is_out()) {
    why =
        "this replica is no member: it lost its disk or the data on it, or was removed, or is not "
        "added yet";
  } else if (serves()) {
    why = "this replica has no lease: too few others answer, and they may have removed it";
  }
  out.answers.push_back({id, {Status::unavailable, {}, std::move(why)}});
}

/// Executes the waiting requests that this replica can take now. Refuses those that it will never
/// take, and those that have timed out.
void TwoPhaseReplica::resume_early_requests(Instant now, Effects& out) {
  while (!early_.empty() && (!must_wait(early_.front().command) ||
                             early_.front().deadline <= outbox_.slack().passed(now))) {
    const Early early = std::move(early_.front());
    early_.pop_front();
    if (can_take(early.command)) {
      request(now, early.id, early.command, out);
    } else {
      refuse_early(early.id, out);
    }
  }
}

void TwoPhaseReplica::update(Instant now, RequestId id, const Command& command, Effects& out) {
  if (!alive_.coordinator) {
    out.answers.push_back({id, {Status::unavailable, {}, "the coordinator is down"}});
    return;
  }
  const bool goes_home = options_.conflict == Conflict::home && may_forward(command);
  Bytes buffer;
  const std::optional<ByteView> key = goes_home ? first_key_of(command, buffer) : std::nullopt;
  const NodeId home = key ? home_of(*key) : self_;
  if (home == self_) {
    scheduler_.submit(now, {self_, id.value}, command, out);
  } else if (const char* const why = refusal_to_forward(command); why != nullptr) {
    out.answers.push_back({id, {Status::bad_request, {}, why}});
  } else if (peer_health_.silent().contains(home)) {
    const std::string silent = node_text(home) + ", the key's coordinator, does not answer";
    out.answers.push_back({id, {Status::unavailable, {}, silent}});
  } else {
    forwards_.forward(now, id, command, home, out);
  }
  rounds_.on_write();
}

}  // namespace kv::two_phase
