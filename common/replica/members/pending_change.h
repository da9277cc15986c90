// The change of the members that operators wait for at this replica. There is one at a time.
//
// It takes their requests, asks the nodes that the change depends on, and gives the answers.
// Except for ask(), invited() and version(), call it only while there is a change.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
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

  /// Answers at once if the change is malformed, or if another one waits. A request for the same
  /// change shares its answer, and `resign` ends the one that waits. Returns true if this change is
  /// new.
  bool ask(Instant now, Duration timeout, RequestId id, const MemberChange& change,
           std::vector<Answer>& answers);

  const MemberChange& what() const { return state_->what; }
  Instant since() const { return state_->since; }
  bool is_late(Instant now) const { return now >= state_->until; }
  /// The protocol has proposed something. From now on the change may take effect.
  void begin() { state_->has_begun = true; }
  bool has_begun() const { return state_ && state_->has_begun; }

  /// The nodes that get DiskIdentity::question() now.
  std::vector<NodeId> take_questions(Instant now, const DiskIdentity& identity);
  ChangeReplies replies(Instant now, const DiskIdentity& identity) const;

  /// The answer while the change is neither done nor refused.
  Status undecided() const { return has_begun() ? Status::unknown : Status::unavailable; }
  /// Answers the waiting requests. The change stays.
  void answer(Status status, const std::string& why, std::vector<Answer>& answers);
  void end(Status status, const std::string& why, std::vector<Answer>& answers);

  /// The node that is being added, if any: see MemberList.
  std::vector<Member> invited() const;
  /// This number rises whenever a change comes or ends.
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
