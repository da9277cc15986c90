#include "phase4_paxos/members/member_requests.h"

#include <algorithm>
#include <utility>

#include "common/kv/failure_reason.h"
#include "common/replica/members/handshake.h"
#include "phase4_paxos/messages.h"

namespace kv::paxos {
namespace {

void pass_answers(std::vector<Answer>& answers, RoleOutput& output) {
  for (Answer& answer : answers) {
    output.answer(answer.request, std::move(answer.reply));
  }
}

/// Says why Paxos with these options can't make the change; nothing if it can.
std::optional<std::string_view> refusal_of(const MemberChange& change,
                                           const PaxosOptions& options) {
  if (moves_leadership(change.verb)) {
    return options.leadership == Leadership::one
               ? std::nullopt
               : std::optional{"with --leader none there is no leader to hand over"};
  }
  const bool changes_acceptors = change.verb != MemberVerb::raise;
  if (options.leadership != Leadership::one ||
      (changes_acceptors && options.acceptor != AcceptorMemory::durable)) {
    return changes_acceptors ? "changing the members needs --acceptor durable and --leader one"
                             : "raising the feature level needs --leader one";
  }
  return std::nullopt;
}

}  // namespace

void MemberRequests::ask(Instant now, RequestId id, const MemberChange& change,
                         RoleOutput& output) {
  if (const auto why = refusal_of(change, options_)) {
    return output.answer(id, {.status = Status::bad_request, .why = std::string{*why}});
  }
  std::vector<Answer> answers;
  if (request_.ask(now, options_.command_timeout, id, change, answers)) {
    waits_for_ = error_of(FailureReason::node_is_silent, "its proposer");
    awaits_proposer_ = has_asked_ = false;
    check_at_ = now;
  }
  pass_answers(answers, output);
}

void MemberRequests::tick(Instant now, const DiskIdentity& identity, NodeId leader,
                          RoleOutput& output) {
  if (now < wake_at()) {
    return;
  }
  check_at_ = now + options_.beat_every;
  // The proposer also follows a transfer when it no longer leads.
  const MemberVerb verb = request_.what().verb;
  const bool is_here = leader == output.self() || verb == MemberVerb::resign ||
                       (verb == MemberVerb::transfer && has_asked_);
  if (!is_here || request_.is_late(now)) {
    return end(awaits_proposer_ ? Status::unknown : request_.undecided(),
               is_here ? waits_for_ : why_not_leading(leader), output);
  }
  for (const NodeId node : request_.take_questions(now, identity)) {
    output.send_after_sync(node, wire::encode_handshake(identity.question()));
  }
  awaits_proposer_ = has_asked_ = true;
  output.send_before_sync(output.self(),
                          pack(ChangeAsk{.number = request_.version(),
                                         .change = request_.what(),
                                         .since = request_.since(),
                                         .replies = request_.replies(now, identity)}));
}

void MemberRequests::on_leader(Instant now, const Ballot& ballot) {
  if (ballot > leader_ && request_ && moves_leadership(request_.what().verb)) {
    check_at_ = now;
  }
  leader_ = std::max(leader_, ballot);
}

void MemberRequests::on_told(const ChangeTold& told, RoleOutput& output) {
  if (!request_ || told.number != request_.version()) {
    return;  // that request has ended
  }
  awaits_proposer_ = false;
  if (!request_.has_begun() ||
      told.why.code != FailureReason::another_change_runs) {  // or it is ours
    waits_for_ = told.why;
  }
  if (told.has_proposed) {
    request_.begin();
  }
  if (told.status) {
    end(told.status == Status::unavailable ? request_.undecided() : *told.status, told.why, output);
  }
}

void MemberRequests::end(Status status, const Error& why, RoleOutput& output) {
  std::vector<Answer> answers;
  request_.end(status, why, answers);
  pass_answers(answers, output);
}

}  // namespace kv::paxos
