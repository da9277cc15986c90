#include "common/replica/members/pending_change.h"

#include <utility>

namespace kv {

bool PendingChange::ask(Instant now, Duration timeout, RequestId id, const MemberChange& change,
                        std::vector<Answer>& answers) {
  if (const auto why = refusal_of_form(change)) {
    answers.push_back({id, {.status = Status::bad_request, .why = std::string{*why}}});
    return false;
  }
  if (state_ && state_->what != change && change.verb == MemberVerb::resign) {
    end(undecided(), {"this replica is stopping"}, answers);
  }
  if (state_ && (state_->what != change || state_->askers.size() >= askers_max)) {
    answers.push_back(
        {id, Reply::failure(Status::unavailable, FailureReason::another_change_runs)});
    return false;
  }
  const bool is_new = !state_;
  if (is_new) {
    state_ = State{.what = change, .askers = {}, .since = now};
    ++version_;
  }
  if (state_->askers.empty()) {
    state_->until = now + (change.verb == MemberVerb::resign ? resign_timeout : timeout);
  }
  state_->askers.push_back(id);
  return is_new;
}

std::vector<NodeId> PendingChange::take_questions(Instant now, const DiskIdentity& identity) {
  if (now < state_->question_at) {
    return {};
  }
  state_->question_at = now + question_interval;
  std::vector<NodeId> nodes;
  if (what().verb == MemberVerb::add) {
    nodes.push_back(what().node);
  } else if (what().verb == MemberVerb::raise) {
    for (const DiskOfMember& member : identity.newest_list().members) {
      nodes.push_back(member.node);
    }
  }
  std::erase(nodes, identity.self());
  return nodes;
}

ChangeReplies PendingChange::replies(Instant now, const DiskIdentity& identity) const {
  const auto is_reply = [this](const Announcement* said) {
    return said != nullptr && said->heard >= since();
  };
  ChangeReplies replies;
  if (const auto* const said = identity.applicants().of(now, what().node); is_reply(said)) {
    replies.applicant = *said;
  }
  if (what().verb == MemberVerb::raise) {
    for (const DiskOfMember& member : identity.newest_list().members) {
      if (const auto* const said = identity.announcement_of(member.node, member.disk);
          is_reply(said)) {
        replies.members.push_back(*said);
      }
    }
  }
  return replies;
}

void PendingChange::answer(Status status, const Error& why, std::vector<Answer>& answers) {
  for (const RequestId id : std::exchange(state_->askers, {})) {
    answers.push_back({id, {status, {}, why.message, reason_of(why.code)}});
  }
}

void PendingChange::end(Status status, const Error& why, std::vector<Answer>& answers) {
  answer(status, why, answers);
  state_.reset();
  ++version_;
}

std::vector<Member> PendingChange::invited() const {
  if (!state_ || what().verb != MemberVerb::add) {
    return {};
  }
  return {{what().node, what().address, MemberState::joining}};
}

}  // namespace kv
