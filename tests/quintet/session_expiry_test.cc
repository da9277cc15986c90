// A replica may pass a write on twice. If the session expires in between, the client must not
// repeat it.
#include "common/kv/session_expiry.h"

#include <boost/test/unit_test.hpp>

#include "common/core/hash.h"
#include "phase3_2pc/requests/forwards.h"
#include "phase4_paxos/requests/client_frontend.h"
#include "phase5_raft/requests/forwarded_writes.h"
#include "phase5_raft/requests/log_command.h"
#include "tests/phase4_paxos/role_step.h"

namespace kv {
namespace {

constexpr Instant handed_in_at{};
constexpr NodeId other_replica{2};

Command write_with_id() {
  return {.verb = Verb::put, .origin = {"alice", 1, 1}, .key = "k", .value = "v"};
}

Reply expired_reply() {
  return Reply::failure(Status::unknown, FailureReason::session_expired);
}

void check_expiry(const Effects& out, bool repeated) {
  BOOST_TEST(is_session_expired(out.answers.at(0).reply));
  BOOST_TEST(expired_before_request(out.answers.at(0).reply) == !repeated);
}

}  // namespace

BOOST_AUTO_TEST_SUITE(quintet_session_expiry)

BOOST_AUTO_TEST_CASE(two_phase_commit_tells_whether_it_repeated_the_write) {
  for (const bool repeated : {false, true}) {
    const two_phase::TwoPhaseOptions options;
    two_phase::Outbox outbox{{other_replica}};
    two_phase::Forwards forwards{NodeId{1}, options, outbox};
    Effects out;
    forwards.set_home_ready(handed_in_at, other_replica, true);
    forwards.forward(handed_in_at, RequestId{1}, write_with_id(), other_replica, out);
    if (repeated) {
      forwards.tick(forwards.wake_at(), out);
    }
    forwards.on_reply(handed_in_at, other_replica,
                      {.number = repeated ? 2U : 1U, .taken = true, .reply = expired_reply()}, out);
    check_expiry(out, repeated);
  }
}

BOOST_AUTO_TEST_CASE(paxos_tells_whether_it_repeated_the_write) {
  for (const bool repeated : {false, true}) {
    const paxos::PaxosOptions options;
    paxos::Said said{NodeId{1}};
    paxos::ClientFrontend frontend{NodeId{1}, options};
    frontend.start(handed_in_at, 1);
    frontend.on_booted(1);
    frontend.on_may_vote();
    frontend.on_leader(handed_in_at, paxos::ballot(3, 2));
    frontend.request(handed_in_at, RequestId{1}, write_with_id(), said.output);
    const auto reply_to_batch = [&](std::uint64_t number, std::vector<Reply> replies) {
      frontend.tick(handed_in_at, said.output);
      const auto sent = paxos::unpack_with_body<paxos::Forward>(said.effects.sends.back().message);
      frontend.on_replied({.boot = 1,
                           .number = number,
                           .batch_hash = hash_of(sent.value().second),
                           .replies = std::move(replies)},
                          said.output);
    };
    if (repeated) {
      reply_to_batch(1, {});  // it took effect, but its replies were not seen
    }
    reply_to_batch(repeated ? 2 : 1, {expired_reply()});
    check_expiry(said.effects, repeated);
  }
}

BOOST_AUTO_TEST_CASE(raft_tells_whether_it_repeated_the_write) {
  for (const bool repeated : {false, true}) {
    const raft::RaftReplicaOptions options;
    raft::ForwardedWrites held{options};
    Effects out;
    held.hold(RequestId{1}, write_with_id(), never);
    held.forward(handed_in_at, other_replica, raft::Term{1}, out);
    if (repeated) {
      const Instant later = handed_in_at + std::chrono::minutes{1};
      held.expire(later, out);
      held.forward(later, other_replica, raft::Term{1}, out);
    }
    Bytes payload;
    raft::append_stamp(payload, {});
    raft::append_command(payload, write_with_id());
    held.on_applied({.term = raft::Term{1}, .kind = raft::EntryKind::command, .payload = payload},
                    write_with_id().origin, expired_reply(), out);
    check_expiry(out, repeated);
  }
}

BOOST_AUTO_TEST_SUITE_END()

}  // namespace kv
