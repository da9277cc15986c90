// Tracks the change of members that operators are waiting for at this replica. There is at most one
// change at a time.
//
// The class collects the operators' requests, decides when to query the nodes that the change
// depends on, and answers the requests. Functions other than ask(), invited() and version() may be
// called only while there is a change.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "common/kv/replica.h"
#include "common/replica/members/disk_identity.h"
#include "common/replica/members/member_rules.h"
#include "common/replica/members/members.h"

namespace kv {

class PendingChange {
 public:
  static constexpr std::size_t askers_max = 16;
  static constexpr Duration question_interval = std::chrono::milliseconds{100};

  explicit operator bool() const { return state_.has_value(); }

  /// Adds a request for a change. Returns true if the change is new. The request is answered at
  /// once if the change is malformed, or if a different change is pending. Requests for the same
  /// change share one answer. `resign` ends any other pending change.
  bool ask(Instant now, Duration timeout, RequestId id, const MemberChange& change,
           std::vector<Answer>& answers);

  const MemberChange& what() const { return state_->what; }
  Instant since() const { return state_->since; }
  bool is_late(Instant now) const { return now >= state_->until; }
  /// Call it when the protocol has proposed the change. From then on, the change may take effect.
  void begin() { state_->has_begun = true; }
  bool has_begun() const { return state_ && state_->has_begun; }

  /// Returns the nodes to which DiskIdentity::question() must be sent now.
  std::vector<NodeId> take_questions(Instant now, const DiskIdentity& identity);
  ChangeReplies replies(Instant now, const DiskIdentity& identity) const;

  /// Returns the status for an answer while the change is neither done nor refused.
  Status undecided() const { return has_begun() ? Status::unknown : Status::unavailable; }
  /// Answers the waiting requests, but keeps the change pending.
  void answer(Status status, const Error& why, std::vector<Answer>& answers);
  void end(Status status, const Error& why, std::vector<Answer>& answers);

  /// Returns the node that is being added, if any: see MemberList::invited.
  std::vector<Member> invited() const;
  /// Returns a number that rises whenever a change begins or ends.
  std::uint64_t version() const { return version_; }

 private:
  struct State {
    MemberChange what;
    std::vector<RequestId> askers;
    Instant since{};
    Instant until{};
    Instant question_at{};
    bool has_begun = false;
  };

  std::optional<State> state_;
  std::uint64_t version_ = 0;
};

}  // namespace kv
