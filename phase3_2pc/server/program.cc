#include "phase3_2pc/server/program.h"

#include <algorithm>

#include "phase3_2pc/replica/choices.h"
#include "phase3_2pc/replica/timeout_slack.h"
#include "phase3_2pc/replica/two_phase_replica.h"
#include "server/replica/health/progress_gauges.h"

namespace kv {
namespace {

using two_phase::TwoPhaseReplica;

const TwoPhaseReplica& the(const Replica& replica) {
  return static_cast<const TwoPhaseReplica&>(replica);
}

host::ReplicaGauge gauge(const char* name, const char* help, auto read) {
  return {name, help, [read](const Replica& own) { return static_cast<double>(read(the(own))); }};
}

std::vector<host::ReplicaGauge> gauges() {
  return {
      gauge("in_doubt", "Transactions promised here whose decision no other replica could tell.",
            [](const TwoPhaseReplica& replica) { return replica.participant().in_doubt(); }),
      gauge("in_doubt_oldest_seconds", "How long the oldest of them has been promised.",
            [](const TwoPhaseReplica& replica) {
              const auto age = replica.participant().oldest_doubt();
              return std::chrono::duration<double>(age).count();
            }),
      gauge("prepared", "Transactions promised here and not decided.",
            [](const TwoPhaseReplica& replica) { return replica.participant().prepared(); }),
      gauge("locked_keys", "Keys that a transaction has here.",
            [](const TwoPhaseReplica& replica) { return replica.participant().locks().locked(); }),
      gauge("updates_waiting", "Updates accepted by this coordinator and not answered.",
            [](const TwoPhaseReplica& replica) { return replica.scheduler().pending(); }),
      gauge("unacknowledged", "Transactions decided here that some replica has not acknowledged.",
            [](const TwoPhaseReplica& replica) { return replica.coordinator().unacknowledged(); }),
      gauge("silent_replicas", "Replicas that count as silent: updates are refused.",
            [](const TwoPhaseReplica& replica) { return replica.peer_health().silent().size(); }),
      gauge("full_disks", "Replicas whose disk is full: updates are refused.",
            [](const TwoPhaseReplica& replica) { return replica.peer_health().full().size(); }),
      gauge("lost_disk",
            "1 if this replica is no member: it lost its disk, was removed, or is not added yet.",
            [](const TwoPhaseReplica& replica) {
              return replica.identity().state() == DiskMemberState::waiting;
            }),
      gauge("applied", "Transactions applied since the first start.",
            [](const TwoPhaseReplica& replica) { return replica.participant().state().applied(); }),
      gauge("items", "Keys with a value.",
            [](const TwoPhaseReplica& replica) { return replica.participant().state().size(); }),
  };
}

/// A participant applies a transaction as soon as it knows the decision, so it has no lag.
server::ReplicaProgress progress_of(const Replica& replica) {
  const two_phase::CommittedState& state = the(replica).participant().state();
  return {.applied_entries = state.applied(),
          .store_bytes = state.memory_bytes(),
          .store_used_bytes = state.store().used_bytes(),
          .store_items = state.size()};
}

/// An update needs every replica. In a new cluster, it also needs the founders' member list.
bool can_serve(const Replica& replica) {
  const TwoPhaseReplica& mine = the(replica);
  return mine.serves() && !mine.compares_data() && mine.coordinator_runs() &&
         mine.participant_runs() && mine.peer_health().silent().empty() &&
         mine.peer_health().full().empty() && !mine.awaits_feature_level();
}

/// The host answers UNKNOWN after `answer_timeout`, even while the coordinator waits for votes.
Result<> fit_answer_timeout(const two_phase::Choices& choices, const host::Flags& flags,
                            Duration& answer_timeout) {
  const two_phase::TwoPhaseOptions options = two_phase::options_of(choices);
  if (!flags.was_given("--answer-timeout")) {
    answer_timeout = std::max(answer_timeout, options.forward_timeout + options.denial_timeout +
                                                  two_phase::TimeoutSlack::slack_max);
  } else if (flags.was_given("--vote-timeout") && answer_timeout <= options.vote_timeout) {
    return Error{
        "--answer-timeout would end a write before --vote-timeout does: make it longer, or leave "
        "it out"};
  }
  return {};
}

}  // namespace
}  // namespace kv

kv::server::ReplicaProgram quintet::two_phase_program() {
  const auto choices = std::make_shared<kv::two_phase::Choices>();
  const auto make = [=](const kv::server::ReplicaSettings& settings) {
    kv::two_phase::TwoPhaseOptions options = kv::two_phase::options_of(*choices);
    options.seed = settings.seed;
    options.log_level = settings.log_level;
    options.feature_level_max = settings.feature_level_max;
    auto replica =
        std::make_unique<kv::two_phase::TwoPhaseReplica>(settings.self, settings.nodes, options);
    replica->set_address(settings.address);
    return replica;
  };
  return {.name = "phase3_server",
          .purpose = "A replica of a key-value store, by two-phase commit.",
          .phase = kv::host::Phase::two_phase,
          .add_flags = [=](kv::host::Flags& flags) { kv::two_phase::add_choices(flags, *choices); },
          .make = make,
          .roles = {"coordinator", "participant"},
          .gauges = kv::server::with_progress(kv::progress_of, kv::gauges()),
          .serving = kv::can_serve,
          .members_change = true,
          .choices = [=] { return "--presumed " + choices->presumed; },
          .quorum = kv::server::Quorum::all,
          .fit_answer_timeout =
              [=](const kv::host::Flags& flags, kv::Duration& timeout) {
                return kv::fit_answer_timeout(*choices, flags, timeout);
              }};
}
