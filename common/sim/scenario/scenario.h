// A scenario: the size of the cluster, the load, the faults with their times, and what must hold at
// the end. Every simulated run plays one scenario. A person writes the scenario, or the simulator
// draws it from a seed.
//
// A scenario consists of values only. So a failing scenario can be shrunk, written as text and
// played again. tests/scenarios/README.md defines the text format.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/core/ids.h"
#include "common/core/time.h"
#include "common/kv/command.h"

namespace kv::sim {

inline constexpr std::uint32_t nodes_max = 9;
inline constexpr std::uint32_t clients_max = 1000;
inline constexpr std::uint32_t operations_max = 10'000'000;
inline constexpr std::uint32_t keys_max = 1'000'000;
inline constexpr std::size_t faults_max = 10'000;
inline constexpr std::size_t asked_max = 10'000;
inline constexpr std::size_t asked_value_bytes_max = 4096;
inline constexpr std::uint32_t asked_padded_bytes_max = 5'230'000;  // leaves space for the keys

/// A probability or a rate, in parts per million. It is an integer, so that converting it to text
/// and back is exact.
struct Share {
  std::uint32_t ppm = 0;
  auto operator<=>(const Share&) const = default;
};
constexpr Share percent(std::uint32_t hundredths) {
  return {hundredths * 10'000};
}

/// A range of durations. Each draw from it is uniform in [low, high].
struct Span {
  Duration low{};
  Duration high{};
  bool operator==(const Span&) const = default;
};

struct Load {
  std::uint32_t clients = 3;
  std::uint32_t operations = 1000;  // the total for all clients
  std::uint32_t keys = 5;
  /// A value's minimum size; a value also contains its writer's name.
  std::uint32_t value_bytes = 16;
  /// gets, puts, deletes and swaps are the relative frequencies of these operations.
  std::uint32_t gets = 40;
  std::uint32_t puts = 40;
  std::uint32_t deletes = 10;
  std::uint32_t swaps = 10;  // a swap is a compare-and-set
  Span think{std::chrono::milliseconds{0}, std::chrono::milliseconds{2}};
  /// How long a client waits for one attempt before it retries.
  Duration timeout = std::chrono::milliseconds{200};
  /// How long a client tries an operation before it gives up with an unknown outcome.
  Duration operation_timeout = std::chrono::seconds{2};
  Share once;  // the share of the operations that are sent only once, without a retry
  /// The share of the puts that write several keys at once. Some of these batches require that one
  /// key still has the value that was read before.
  Share batches;
  /// The most operations that each client begins after the last fault. 0 means all that are left.
  std::uint32_t after = 0;
  /// After an operation with an unknown outcome, this share of the next writes reuses that
  /// operation's ID, to simulate a client's mistake.
  Share reuses;
  /// If not 0, the load alternates: this many operations write normal values, and then as many
  /// write only short ones.
  std::uint32_t shrinks_every = 0;

  bool operator==(const Load&) const = default;
  static void fields(auto& self, auto& visit) {
    visit("clients", self.clients);
    visit("operations", self.operations);
    visit("keys", self.keys);
    visit("value_bytes", self.value_bytes);
    visit("gets", self.gets);
    visit("puts", self.puts);
    visit("deletes", self.deletes);
    visit("swaps", self.swaps);
    visit("think", self.think);
    visit("timeout", self.timeout);
    visit("patience", self.operation_timeout);
    visit("once", self.once);
    visit("batches", self.batches);
    visit("after", self.after);
    visit("reuses", self.reuses);
    visit("shrinks_every", self.shrinks_every);
  }
};

/// The faults that every link applies to every message. Different delays reorder the messages.
struct NetworkConfig {
  Span delay{std::chrono::microseconds{50}, std::chrono::milliseconds{1}};
  /// The share of the messages that are lost. If a client's request or answer is lost, the client's
  /// connection breaks.
  Share loss;
  Share repeat;
  Share flip;  // the share of the messages in which one bit flips
  Share late;  // the share of the messages that are delayed by up to `late_by` more
  Duration late_by = std::chrono::milliseconds{100};

  bool operator==(const NetworkConfig&) const = default;
  static void fields(auto& self, auto& visit) {
    visit("delay", self.delay);
    visit("loss", self.loss);
    visit("repeat", self.repeat);
    visit("flip", self.flip);
    visit("late", self.late);
    visit("late_by", self.late_by);
  }
};

/// The kind of limit on a node's files. A quota does not show in the file system's free space. The
/// node is told the size of a `quota`, as by --disk-max. It knows nothing of a `hidden_quota`,
/// which is lifted when the last fault has ended.
enum class SpaceLimit : std::uint8_t { volume, quota, hidden_quota };
constexpr SpaceLimit last_of(SpaceLimit) {
  return SpaceLimit::hidden_quota;
}

/// Says which syncs take time: only those of records, or also those of snapshots, segments and
/// directories.
enum class TimedSyncs : std::uint8_t { records, all };
constexpr TimedSyncs last_of(TimedSyncs) {
  return TimedSyncs::all;
}

/// The effect of reserving space for a file. With `space`, the file takes that space at
/// once. `length` simulates a file system without fallocate(): the file only gets its length, and
/// each write takes its space later.
enum class Reserves : std::uint8_t { space, length };
constexpr Reserves last_of(Reserves) {
  return Reserves::length;
}

struct DiskSpec {
  Span sync{std::chrono::microseconds{50}, std::chrono::microseconds{500}};
  std::uint32_t segment_bytes = 64 * 1024;  // the size of a journal segment
  /// A snapshot is due after this many bytes of journal since the last snapshot. 0 means never.
  std::uint32_t snapshot_after = 256 * 1024;
  Span snapshot_chunk{std::chrono::microseconds{20}, std::chrono::microseconds{500}};
  std::uint32_t first_segment_bytes = 0;  // segments grow from this to segment_bytes; 0: no growth
  /// If not 0, snapshots are taken by the same rule as in real servers, and snapshot_after is
  /// ignored. This is then the least number of journal bytes between two snapshots.
  std::uint32_t snapshot_min = 0;
  std::uint32_t volume_bytes = 0;  // the limit for all files together; 0: unlimited
  /// If not 0, this setting replaces volume_bytes. The manual recommends a disk size for the run's
  /// largest state and longest write so far. The limit is this share of that size. snapshot_min
  /// must be set too.
  Share planned{};
  SpaceLimit limit = SpaceLimit::volume;
  TimedSyncs timed_syncs = TimedSyncs::records;
  Reserves reserves = Reserves::space;

  bool operator==(const DiskSpec&) const = default;
  static void fields(auto& self, auto& visit) {
    visit("sync", self.sync);
    visit("segment_bytes", self.segment_bytes);
    visit("snapshot_after", self.snapshot_after);
    visit("snapshot_piece", self.snapshot_chunk);
    visit("first_segment_bytes", self.first_segment_bytes);
    visit("snapshot_least", self.snapshot_min);
    visit("volume_bytes", self.volume_bytes);
    visit("planned", self.planned);
    visit("limit", self.limit);
    visit("timed_syncs", self.timed_syncs);
    visit("reserves", self.reserves);
  }
};

/// The limits of each node's host. The defaults are those of a server.
struct HostSpec {
  /// The most requests that are accepted and not yet answered. The host refuses further ones.
  std::uint32_t requests = 64 * 1024;
  /// The most bytes of waiting requests, and the most bytes of waiting messages.
  std::uint32_t input_bytes = 64 * 1024 * 1024;
  /// The most bytes that may wait to be written to the disk. At this limit, the host takes no new
  /// input.
  std::uint32_t journal_bytes = 16 * 1024 * 1024;
  std::uint32_t turn_requests = 512;  // the most requests in one turn of the loop
  std::uint32_t turn_bytes = 1024 * 1024;
  /// If the replica has not answered a request after this time, the host answers it.
  Duration timeout = std::chrono::seconds{5};
  Share outages;  // the share of the turns in which the host believes that replicas are missing
  /// If not 0, the host reads its clients' sockets only at this interval, so their requests arrive
  /// together.
  Duration reads_every{};
  Duration compares_every{};  // how often the replicas compare their data; 0: never
  Duration read_kib{};        // how long a turn takes for each KiB that its reads return
  /// The host limits how many bytes of writes its protocol handles at once, and adjusts that limit
  /// while it runs. The limit never falls below this value.
  std::uint32_t window_bytes = 1024 * 1024;

  bool operator==(const HostSpec&) const = default;
  static void fields(auto& self, auto& visit) {
    visit("requests", self.requests);
    visit("input_bytes", self.input_bytes);
    visit("journal_bytes", self.journal_bytes);
    visit("turn_requests", self.turn_requests);
    visit("turn_bytes", self.turn_bytes);
    visit("timeout", self.timeout);
    visit("outages", self.outages);
    visit("reads_every", self.reads_every);
    visit("compares_every", self.compares_every);
    visit("read_kib", self.read_kib);
    visit("window_bytes", self.window_bytes);
  }
};

enum class FaultKind : std::uint8_t {
  crash,      // the process ends; it restarts after the fault
  pause,      // the process stops, and then finds that time has jumped
  clock,      // the node's clock runs too fast or too slowly, or jumps
  cut,        // a link is cut, in both directions or in one
  partition,  // many links are cut, by groups or by shape
  slow,       // a link is slower
  storm,      // all links get another NetworkConfig
  disk,       // the node's disk is slow, hangs or lacks space: see DiskState
  kill,       // one role of a node ends; it restarts after the fault
  busy,       // the node's loop stops until the fault ends, as in a long command or a hung thread
  burst,      // many clients each ask the node for a long value, and then hang up
  damage,  // a bit of a value flips in the node's memory, and the next write depends on that value
  flood,   // clients send the node more writes than the cluster can take
};
constexpr FaultKind last_of(FaultKind) {
  return FaultKind::flood;
}

/// The point in its work at which a process dies. Except for `now`, the process keeps running until
/// it reaches that point.
enum class CrashPoint : std::uint8_t {
  now,
  before_write,  // the replica has decided on its records and messages, but none is written or sent
  after_write,   // the records are written, but not synced
  sync_fails,    // a sync fails, so the process must end
  after_sync,    // the records are durable, but the effects are not sent
  during_send,   // some of the messages and answers that waited for the disk are sent
  /// All messages and answers that waited for the disk are sent, and nothing else was done.
  after_send,
  before_rename,    // a snapshot is written and synced under its temporary name
  after_rename,     // the snapshot has its final name, but the folder is not synced
  before_truncate,  // the snapshot is durable, and the old journal still exists
  after_truncate,   // the old journal is deleted
  during_recovery,  // half of the journal has been read
};
constexpr CrashPoint last_of(CrashPoint) {
  return CrashPoint::during_recovery;
}

enum class DiskDamage : std::uint8_t {
  none,   // the disk only loses unsynced data, as in every crash
  rot,    // a synced bit changes
  wiped,  // all data is lost
  older,  // the disk is replaced by a copy from the start of the process that now crashes
};
constexpr DiskDamage last_of(DiskDamage) {
  return DiskDamage::older;
}

enum class DiskState : std::uint8_t {
  healthy,
  slow,
  hung,
  full,
  read_only,
  small,    // the volume or quota has only a share of its size
  crowded,  // another program's file takes a share of the space that is free when the fault begins
};
constexpr DiskState last_of(DiskState) {
  return DiskState::crowded;
}

enum class Shape : std::uint8_t {
  groups,   // the groups are listed in Fault::groups
  alone,    // one node is cut off
  halves,   // a minority is cut off from a majority
  ring,     // each node sees its two neighbours, so each node sees a different majority
  bridge,   // two halves, and one node that sees both
  one_way,  // the others receive what one node sends, but that node receives nothing
};
constexpr Shape last_of(Shape) {
  return Shape::one_way;
}

/// A condition that starts or ends a fault, or starts an operation. A trigger waits for lines of
/// the run's log, one after another, and then for `delay`. Only lines of the level `info` or above
/// count, because the others exist only with --log.
struct Trigger {
  /// For each line, the fields that it must have: "node=5", "event=leader".
  std::vector<std::vector<std::string>> lines;
  Duration delay{};

  bool empty() const { return lines.empty(); }
  bool operator==(const Trigger&) const = default;
};

struct Fault {
  FaultKind kind = FaultKind::crash;
  Duration at{};
  std::optional<Duration> lasts;  // if empty, the fault lasts forever
  std::string who;                // a node: its number, its role at that time, or `any`
  std::string to;                 // cut, slow: the link's other end
  bool one_way = false;           // cut: only from `who` to `to`
  CrashPoint point = CrashPoint::now;
  DiskDamage damage = DiskDamage::none;
  Share rate = percent(100);  // clock: its speed, compared with true time
  Duration jump{};            // clock: how far it jumps forward
  Shape shape = Shape::groups;
  std::vector<std::vector<NodeId>> groups;  // a node in no group is alone
  Duration healing{};                       // partition: the links heal one by one during this time
  Duration delay{};                         // slow: added to each message
  Duration per_kib{};                       // slow: how long each KiB takes
  NetworkConfig weather;                    // storm: replaces the scenario's NetworkConfig
  DiskState state = DiskState::slow;
  std::uint32_t factor = 10;  // disk slow: each sync takes this many times longer
  std::string role;           // kill: the role that ends
  Trigger when;               // if not empty, the fault waits for this trigger, from `at` on
  Trigger until;  // if not empty, this trigger ends the fault, which then has no `lasts`
  /// For crash, cut and partition. A node that has lost a link tries to reconnect. This is the
  /// probability that its attempt is refused at once. Otherwise the attempt gets no answer.
  Share refusals{};
  /// busy: how long each command of the stalled turn takes. With 0, one command takes the whole
  /// time.
  Duration command{};
  std::uint32_t reads = 600;  // burst: the number of reads
  /// disk small: the share of the volume that is left; disk crowded: the share of the free space
  /// that is taken.
  Share size = percent(50);
  std::uint32_t times = 2;          // flood: the load, as a multiple of the capacity
  std::uint32_t bytes = 1'000'000;  // flood: the size of each value
  std::uint32_t nodes = 1;          // flood: how many nodes share the writes

  bool operator==(const Fault&) const = default;
};

/// One operation that the scenario specifies. A new client sends it once, to the node `who`.
struct Asked {
  Duration at{};
  std::string who;  // a node, as in Fault::who
  Verb verb = Verb::get;
  std::string key;
  std::string value;  // only for a put
  Trigger when;       // if not empty, the operation waits for this trigger, from `at` on
  /// A put's value is padded to this size. If one value can't hold that much, the put becomes a
  /// batch that writes several keys.
  std::uint32_t padded_bytes = 0;

  bool operator==(const Asked&) const = default;
};

struct Expectations {
  /// The simulator always checks the history. If this is false, it leaves out the operations that
  /// began before the end of a restore, because a restore loses writes.
  bool linearizable = true;
  /// Once all faults that have an end have ended, each operation of each client must be answered
  /// within this time. If it is empty, no answers are required.
  std::optional<Duration> answers_within = std::chrono::seconds{10};
  std::vector<NodeId> answers_from;  // the nodes that must answer; empty: every node
  /// The node that leads at this time must lead until the end. If no node leads then, the next
  /// leader must lead until the end.
  std::optional<Duration> same_leader_after{};
  /// No request that a client sends from this time on is refused, aborted or left unknown.
  std::optional<Duration> successes_after{};

  bool operator==(const Expectations&) const = default;
};

struct Scenario {
  std::string title;
  std::uint32_t nodes = 1;
  Load load;
  NetworkConfig weather;
  DiskSpec disk;
  std::vector<Fault> faults;
  std::vector<Asked> asked;
  /// The run ends at this time. If it is empty, the run ends when all operations have ended, and
  /// each client has read every key after the last fault.
  std::optional<Duration> ends;
  Expectations expect;
  HostSpec host;
  /// The protocol uses a server's timeouts, and keeps as much of its log as a server does.
  bool has_default_timeouts = false;
  /// The run begins by restoring a lost cluster from a backup (see RestoreDrill). All times except
  /// `ends` count from the end of that restore.
  bool follows_restore = false;

  bool operator==(const Scenario&) const = default;
};

/// Whether a volume or quota limits the total size of each node's files.
bool has_volumes(const DiskSpec& disk);

bool strikes_network(const Fault& fault);

/// Whether the fault takes away a part of a node's volume or quota. Such a fault is independent of
/// the disk's other faults.
bool takes_space(const Fault& fault);

/// Whether a `flood` has settings that the simulator can play.
bool is_playable_flood(const Fault& fault);
inline constexpr const char* why_flood_is_wrong =
    "a flood must last from 1s to 600s, and its settings must be in these ranges: times= from 1 "
    "to 100, bytes= from 1000 to 1000000, and nodes= from 1 to 9";

/// Returns the time by which every fault with an end has ended, and all its links have healed.
Duration calm_after(const Scenario& scenario);

/// Whether the fault's settings leave everything as it is, as in `slow 1 2` without a delay.
bool changes_nothing(const Fault& fault, const Scenario& scenario);

/// Whether a fault or an operation waits for a trigger. Such a scenario needs `ends`.
bool has_triggers(const Scenario& scenario);

std::string_view name_of(FaultKind kind);
std::string_view name_of(CrashPoint point);
std::string_view name_of(DiskDamage damage);
std::string_view name_of(DiskState state);
std::string_view name_of(Shape shape);
std::string_view name_of(SpaceLimit limit);
std::string_view name_of(TimedSyncs syncs);
std::string_view name_of(Reserves reserves);

}  // namespace kv::sim
