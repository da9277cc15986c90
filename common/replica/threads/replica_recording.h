// Records every call of a Replica, and replays the recording with another Replica. So a failure can
// be repeated step by step in a debugger.
//
// A Replica gets all its input through calls, including the time, so the sequence of calls
// determines its behaviour. Each call is written before it is made, and a checksum of its effects
// is written afterwards. If a call ends the process, it is the last one in the recording. A replay
// reports the first call whose effects differ.
//
// A recording is a RecordingHead, then each RecordedCall with eight bytes for its outcome. Both
// structs are strings in the fields encoding. Only the version that wrote a recording replays it.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/core/bytes.h"
#include "common/core/ids.h"
#include "common/core/time.h"
#include "common/kv/command.h"
#include "common/kv/replica.h"
#include "common/kv/roles.h"
#include "common/replica/members/audited.h"
#include "common/replica/members/members.h"

namespace kv::host {

/// How the Replica was created: the first entry of a recording.
struct RecordingHead {
  static constexpr std::string_view current = "quintet recording 3";

  std::string format{current};
  std::string program;                 // for example "phase4_server"
  std::vector<std::string> arguments;  // the program's command line
  NodeId self;
  std::vector<NodeId> nodes;
  std::uint64_t seed = 0;
  std::uint32_t log_level = 0;  // a value of kv::Level
  std::string address;
  FeatureLevel feature_level_max = newest_feature_level;

  bool operator==(const RecordingHead&) const = default;
  static void fields(auto& self, auto& visit) {
    visit("format", self.format);
    visit("program", self.program);
    visit("arguments", self.arguments);
    visit("self", self.self);
    visit("nodes", self.nodes);
    visit("seed", self.seed);
    visit("note_level", self.log_level);
    visit("address", self.address);
    visit("feature_level_max", self.feature_level_max);
  }
};

/// A callback that stores a recording. It receives all the recording's bytes in order, a chunk at a
/// time.
using RecordingSink = std::function<void(ByteView chunk)>;

void write_head(const RecordingHead& head, const RecordingSink& sink);

/// Records each call and passes it on to another Replica. Queries, such as wake_at() and plays(),
/// change nothing and are not recorded.
class RecordingReplica final : public Replica, public Roles, public Members, public Audited {
 public:
  RecordingReplica(std::unique_ptr<Replica> inner, RecordingSink sink);

  const Replica& inner() const { return *inner_; }

  void restore(ByteView snapshot_chunk) override;
  void recover(ByteView record) override;
  void start(Instant now, Effects& out) override;
  void receive(Instant now, NodeId from, ByteView message, Effects& out) override;
  void request(Instant now, RequestId id, const Command& command, Effects& out) override;
  void tick(Instant now, Effects& out) override;
  void set_has_space(bool has_disk_space) override;
  Instant wake_at() const override { return inner_->wake_at(); }
  bool begin_snapshot() override;
  Bytes next_snapshot_piece() override;
  std::optional<Footprint> footprint() const override { return inner_->footprint(); }
  Bytes neutral_record() const override { return inner_->neutral_record(); }
  void check_invariants() const override { inner_->check_invariants(); }
  bool answers_need_records() const override { return inner_->answers_need_records(); }
  bool takes_groups() const override { return inner_->takes_groups(); }
  bool orders_writes() const override { return inner_->orders_writes(); }
  int syncs_per_write() const override { return inner_->syncs_per_write(); }
  MessageLabel label_of(ByteView message) const override { return inner_->label_of(message); }
  std::string log_fields_of(ByteView message) const override {
    return inner_->log_fields_of(message);
  }

  bool plays(std::string_view role) const override;
  bool has_role(std::string_view role) const override;
  void kill_role(std::string_view role) override;
  void restore_role(std::string_view role, ByteView snapshot_chunk) override;
  void recover_role(std::string_view role, ByteView record) override;
  void start_role(std::string_view role, Instant now, Effects& out) override;

  bool may_change() const override { return members_ != nullptr && members_->may_change(); }
  MemberList members() const override { return members_->members(); }
  std::uint64_t members_version() const override { return members_->members_version(); }
  FeatureLevel feature_level() const override { return members_->feature_level(); }
  bool awaits_feature_level() const override { return members_->awaits_feature_level(); }
  void change_members(Instant now, RequestId id, const MemberChange& change, Effects& out) override;

  std::vector<DataDigest> digests() const override;
  Suspicion suspicion() const override;
  bool has_halted() const override { return audited_ != nullptr && audited_->has_halted(); }
  void on_verdict(Instant now, DataVerdict verdict, Effects& out) override;

 private:
  std::unique_ptr<Replica> inner_;
  Roles* roles_;      // inner_, or null if it does not implement Roles
  Members* members_;  // inner_, or null if it does not implement Members
  Audited* audited_;  // inner_, or null if it does not implement Audited
  RecordingSink sink_;
};

struct ReplayOptions {
  std::string until;  // stop after the request with this operation ID; if empty, replay all
  std::function<void()> before_last = [] {};  // called before the last call
  std::function<void(Instant now, const LogEvent&)> on_note = [](Instant, const LogEvent&) {};
};

struct ReplayOutcome {
  std::uint64_t calls = 0;
  bool reached = false;    // the replay has reached ReplayOptions::until
  bool cut_short = false;  // the recording ends inside a call, so the process died during that call
  std::optional<std::string> divergence;  // names the first call whose effects differ
};

/// Removes the head from the front of `recording`, and returns it. Returns nothing if there is no
/// head, or if its format version is unknown.
std::optional<RecordingHead> read_head(ByteView& recording);

/// Replays every call of `recording` (without its head) on `replica`, which must be new. Stops at
/// the first call whose effects differ from the recorded ones.
ReplayOutcome replay(ByteView recording, Replica& replica, const ReplayOptions& options);

}  // namespace kv::host
