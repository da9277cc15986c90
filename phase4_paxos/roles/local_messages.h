// Messages between the parts of one replica: its roles and its frontend. They have the same form as
// messages between replicas (messages.h). So the parts share no memory, and it makes no difference
// whether they run on one thread or several.
//
// Messages to a part that is down are lost. A part that starts sends Ask. A part that waits for
// another one asks again when it learns of its restart (LearnerReset).
#pragma once

#include <cstdint>
#include <optional>
#include <type_traits>
#include <vector>

#include "common/core/result.h"
#include "common/kv/command.h"
#include "common/replica/members/audited.h"
#include "common/replica/members/member_rules.h"
#include "common/replica/members/members.h"
#include "phase4_paxos/messages.h"

namespace kv::paxos {

/// A new proposer or acceptor asks the learner how far it is.
struct Ask {
  static constexpr Kind kind = Kind::ask;
  static void fields(auto&, auto&) {}
};

/// The learner tells all parts how far it is: after progress, after a restart, and when asked.
struct Progress {
  static constexpr Kind kind = Kind::progress;
  Slot applied;
  Slot kept_from;                  // the first slot whose value it keeps for others
  std::uint64_t time = 0;          // of the log, in microseconds
  std::uint64_t checksum = 0;      // of the log up to `applied`
  bool receives_snapshot = false;  // it makes progress even if `applied` does not rise
  bool diverged = false;           // this replica must stop serving
  std::uint64_t members =
      0;  // the number of the last configuration; VotersChanged were sent before
  FeatureLevel feature_level = first_feature_level;  // the highest that the learner has met
  std::uint64_t store_bytes = 0;                     // for metrics
  std::uint64_t store_used_bytes = 0;
  std::uint64_t store_items = 0;
  std::uint64_t snapshot_bytes = 0;  // for the Footprint
  std::uint64_t unapplied_bytes = 0;
  std::uint64_t work = 0;
  std::uint64_t store_ms = 0;
  std::vector<DataDigest> passed{};  // since the last report, for a DigestLadder

  static void fields(auto& self, auto& visit) {
    visit("applied", self.applied.value);
    visit("kept_from", self.kept_from.value);
    visit("time", self.time);
    visit("checksum", self.checksum);
    visit("taking_image", self.receives_snapshot);
    visit("diverged", self.diverged);
    visit("members", self.members);
    visit("feature_level", self.feature_level);
    visit("store_bytes", self.store_bytes);
    visit("store_used_bytes", self.store_used_bytes);
    visit("store_items", self.store_items);
    visit("snapshot_bytes", self.snapshot_bytes);
    visit("unapplied_bytes", self.unapplied_bytes);
    visit("work", self.work);
    visit("store_ms", self.store_ms);
    if (!ends_here(self, self.passed.empty())) {
      visit("passed", self.passed);
    }
  }
};

/// The learner names the voters of the slots after `applied`. It does so before the Progress that
/// depends on it.
struct VotersChanged {
  static constexpr Kind kind = Kind::voters_changed;
  Slot applied;
  Configurations configurations;

  static void fields(auto& self, auto& visit) {
    visit("applied", self.applied.value);
    Configurations::fields(self.configurations, visit);
  }
};

/// The replica passes its host's verdict to the learner: see Audited.
struct Judged {
  static constexpr Kind kind = Kind::verdict;
  DataVerdict verdict = DataVerdict::sound;

  static void fields(auto& self, auto& visit) { visit("verdict", self.verdict); }
};

/// The acceptor tells a learner on another thread that this Accept is recorded.
struct Written : Accept {
  static constexpr Kind kind = Kind::written;
};

/// The frontend asks the learner for the replies to this boot's batches, from `first` on.
struct AnswerFor {
  static constexpr Kind kind = Kind::answer_for;
  std::uint64_t boot = 0;
  std::uint64_t first = 0;

  static void fields(auto& self, auto& visit) {
    visit("boot", self.boot);
    visit("first", self.first);
  }
};

/// The replica tells the acceptor that the log accepted this disk as a member again. From now on
/// the acceptor votes as this incarnation.
struct SetIncarnation {
  static constexpr Kind kind = Kind::set_incarnation;
  std::uint64_t incarnation = 0;

  static void fields(auto& self, auto& visit) { visit("incarnation", self.incarnation); }
};

/// The frontend passes an operator's change to the proposer, and repeats it until it has ended.
struct ChangeAsk {
  static constexpr Kind kind = Kind::change_ask;
  std::uint64_t number = 0;  // of the request
  MemberChange change;
  Instant since;  // when it was requested
  ChangeReplies replies;

  static void fields(auto& self, auto& visit) {
    visit("number", self.number);
    visit("change", self.change);
    visit("since", self.since);
    visit("replies", self.replies);
  }
};

/// The replica asks the proposer to propose a change that keeps the voters.
struct Complete {
  static constexpr Kind kind = Kind::complete;
  Reconfigure change;

  static void fields(auto& self, auto& visit) { visit("change", self.change); }
};

/// The proposer gives the frontend the operator's answer, or the reason why the change is not
/// done yet.
struct ChangeTold {
  static constexpr Kind kind = Kind::change_told;
  std::uint64_t number = 0;
  std::optional<Status> status;
  Error why;
  bool has_proposed = false;  // the proposer has just begun the change

  static void fields(auto& self, auto& visit) {
    visit("number", self.number);
    visit("status", self.status);
    visit("why", self.why.message);
    if constexpr (!std::is_const_v<std::remove_reference_t<decltype(self)>>) {
      self.why.code = reason_in(self.why.message);
    }
    visit("has_proposed", self.has_proposed);
  }
};

/// A role asks the learner to apply up to this chosen slot. A recovering acceptor needs that before
/// it votes, and a proposer needs it to know the current voters.
struct CatchUpTo {
  static constexpr Kind kind = Kind::catch_up_to;
  Slot slot;

  static void fields(auto& self, auto& visit) { visit("slot", self.slot.value); }
};

/// The learner gives the frontend the replies for a batch. There are none if the batch took
/// effect earlier and its replies are not known here, or if it belongs to a later boot.
struct Replied {
  static constexpr Kind kind = Kind::replied;
  std::uint64_t boot = 0;
  std::uint64_t number = 0;
  std::uint64_t batch_hash = 0;  // hash_of() the batch
  std::vector<Reply> replies;
  bool is_early = false;  // it was skipped: see BatchWindows::is_early()

  static void fields(auto& self, auto& visit) {
    visit("boot", self.boot);
    visit("number", self.number);
    visit("print", self.batch_hash);
    visit("replies", self.replies);
    visit("is_early", self.is_early);
  }
};

/// The learner tells the frontend that it restarted or installed a snapshot. It has forgotten all
/// requests. Batches may have taken effect without replies: the body lists them as windows.
struct LearnerReset {
  static constexpr Kind kind = Kind::learner_reset;
  static constexpr bool has_body = true;
  static void fields(auto&, auto&) {}
};

/// The frontend asks the learner to answer these reads. A learner that has not applied up to `slot`
/// ignores the message.
struct ReadNow {
  static constexpr Kind kind = Kind::read_now;
  std::uint64_t number = 0;
  Slot slot;
  std::vector<Command> commands;
  /// The request IDs of the reads that ask for a view of the store. A view fits in no message, so
  /// the learner answers them itself.
  std::vector<std::uint64_t> viewers{};
  std::optional<Instant> deadline{};  // the learner refuses the reads that are left then

  static void fields(auto& self, auto& visit) {
    visit("number", self.number);
    visit("slot", self.slot.value);
    visit("commands", self.commands);
    if (!ends_here(self, self.viewers.empty() && !self.deadline)) {
      visit("viewers", self.viewers);
      visit("deadline", self.deadline);
    }
  }
};

/// The learner answers the ReadNow with this number. Costly reads are answered in parts.
struct ReadDone {
  static constexpr Kind kind = Kind::read_done;
  std::uint64_t number = 0;
  std::vector<Reply> replies;
  bool has_open_slot = false;  // the learner has a proposal that it could not apply yet
  std::uint64_t first = 0;     // the index of the first reply among the reads

  static void fields(auto& self, auto& visit) {
    visit("number", self.number);
    visit("replies", self.replies);
    if (!ends_here(self, !self.has_open_slot && self.first == 0)) {
      visit("has_open_slot", self.has_open_slot);
      visit("first", self.first);
    }
  }
};

}  // namespace kv::paxos
