// One replica on a simulated volume. The replica uses host::SnapshotRule, which decides from the
// free space when to take snapshots. All sizes are those of a real server, divided by 64.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include <boost/test/unit_test.hpp>

#include "common/replica/loop/main_loop.h"
#include "common/sim/journaling_replica.h"
#include "common/sim/machine/mounted_disk.h"
#include "common/storage/capped_disk.h"

namespace kv::small_volume {

using storage::DiskStep;

inline constexpr std::uint64_t scaled_mib = 16 * 1024;
/// A write of a value of this size takes 1/64 MiB of the journal. Sizes are divided by 64 here, so
/// that stands for one MiB on a real server.
inline constexpr std::size_t long_value = 15'000;
inline constexpr host::SnapshotRule scaled_rule{.journal_bytes_min = 8 * scaled_mib};

/// One replica on a simulated volume. Each step() runs one turn, and one step of each job of the
/// disk.
struct Host final : host::LoopEnvironment, storage::DiskDriver {
  struct Process {
    Process(Host& host, storage::JournalFiles opened, const host::MainLoop::Options& options)
        : journal(std::move(opened), {32 * scaled_mib, 16 * scaled_mib}, host),
          files(host.capped, "d", journal.id()),
          writer(files, journal, host, 1),
          core(replica, journal, writer, host, options) {}

    sim::JournalingReplica replica;
    storage::Journal journal;
    storage::SnapshotFiles files;
    storage::SnapshotWriter writer;
    host::MainLoop core;
  };

  /// Without a rule, the replica takes no snapshots.
  explicit Host(std::uint64_t volume_mib,
                std::optional<host::SnapshotRule> first_rule = scaled_rule)
      : rule(first_rule) {
    mounted.set_volume_bytes(volume_mib * scaled_mib);
    restart();
  }

  Instant now() const override { return time; }
  void log_event(Level /*level*/, std::string_view fields) override { log.append(fields) += '\n'; }
  void send(std::vector<Send>& /*sends*/) override {}
  void answer(RequestId id, const Reply& reply, const Service::Done& /*done*/) override {
    replies[id.value] = reply;
  }
  bool may_be_in_outage() const override { return false; }
  host::Outage outage() override { return {}; }
  void fail(const std::string& why) override { BOOST_TEST(mounted.lost_power(), why); }
  void on_snapshot(host::SnapshotEvent event) override {
    snapshots += event == host::SnapshotEvent::taken ? 1 : 0;
  }
  void wake(storage::DiskJob /*job*/) override {}
  void report_progress(bool /*at_rest*/) override {}

  /// Cuts the power, and then recovers.
  Result<host::MainLoop::Recovery> try_restart() {
    mounted.lose_power_after(0);
    process.reset();
    mounted.restore_power();
    disk.crash(random);
    auto files =
        storage::JournalFiles::open({capped, "d", storage::Sync::always},
                                    {.segment_bytes = 32 * scaled_mib, .first_segment_bytes = 0});
    BOOST_REQUIRE(files.has_value());
    host::MainLoop::Options options{.self = {1},
                                    .request_timeout = std::chrono::seconds{5},
                                    .snapshots = {.retry = std::chrono::seconds{10}},
                                    .snapshot_rule = rule};
    if (!rule) {
      options.snapshots.is_due = [](const host::JournalGrowth&) { return false; };
    }
    process = std::make_unique<Process>(*this, std::move(*files), options);
    return process->core.recover();
  }
  void restart() {
    const auto recovery = try_restart();
    BOOST_REQUIRE_MESSAGE(recovery.has_value(), (recovery ? "" : recovery.error().message));
    replayed = recovery->records;
    process->core.start();
  }

  void step(Duration length = std::chrono::milliseconds{1}) {
    time += length;
    process->core.turn(input, host::MainLoop::Pace::any);
    input = {};
    if (process->journal.write() == DiskStep::done) {
      process->journal.sync();
    }
    if (makes_segments) {
      process->journal.prepare_segments();
    }
    if (time >= snapshot_steps_at && process->writer.write() == DiskStep::done) {
      snapshot_steps_at = time + snapshot_step;
    }
  }
  /// Lets 30 s pass.
  void rest() {
    for (int steps = 0; steps < 600 && !mounted.lost_power(); ++steps) {
      step(std::chrono::milliseconds{50});
    }
  }
  std::uint64_t submit(Command command) {
    input.requests.push_back(
        {.command = std::move(command), .submitted = time, .id = {++requests}});
    return requests;
  }
  Reply ask(Command command) {
    const std::uint64_t id = submit(std::move(command));
    while (!replies.contains(id)) {
      step();
    }
    return replies.extract(id).mapped();
  }
  /// Writes `count` values, cycling through `keys` keys. Returns how many writes succeed before the
  /// first refusal.
  int write(int count, int keys, std::size_t bytes = long_value) {
    for (int done = 0; done < count; ++done) {
      const Command put{.verb = Verb::put,
                        .key = std::to_string(done % keys),
                        .value = Bytes(bytes, static_cast<char>('a' + requests % 26))};
      if (const Reply reply = ask(put); reply.status != Status::ok) {
        refusal = reply.why;
        return done;
      }
      acknowledged[put.key] = put.value;
    }
    return count;
  }
  bool has_all() {
    return std::ranges::all_of(acknowledged, [this](const auto& item) {
      return ask({.verb = Verb::get, .key = item.first}).value == item.second;
    });
  }
  void damage(const std::string& file, std::size_t offset) {
    disk.write(file, offset, "damage");
    disk.sync(file);
  }
  /// Simulates another program that takes all free space except `bytes`.
  void leave_free(std::uint64_t bytes) { mounted.set_volume_bytes(disk.used_bytes() + bytes); }
  void limit(std::uint64_t bytes, bool by_quota) {
    mounted.set_volume_bytes(by_quota ? 0 : bytes);
    mounted.set_quota_bytes(by_quota ? bytes : 0);
  }
  /// Sets a quota, and tells the replica its size.
  void declare_quota(std::uint64_t bytes) {
    limit(bytes, true);
    capped.set_bytes_max(bytes);
  }
  bool logged(const char* text) const { return log.contains(text); }

  std::optional<host::SnapshotRule> rule;
  Random random{1};
  sim::Disk disk;
  sim::MountedDisk mounted{disk};
  storage::CappedDisk capped{mounted, "d", storage::unlimited_bytes};
  Instant time = Instant{} + std::chrono::hours{1};
  host::TurnInput input;
  std::uint64_t requests = 0;
  std::map<std::uint64_t, Reply> replies;
  std::map<std::string, Bytes> acknowledged;
  std::string log;
  int snapshots = 0;
  std::uint64_t replayed = 0;
  bool makes_segments = true;
  Duration snapshot_step{};
  Instant snapshot_steps_at{};
  std::string refusal;  // the last refusal that write() got
  std::unique_ptr<Process> process;
};

inline std::uint64_t planned_bytes(int keys) {
  return scaled_rule.volume_bytes_enough(static_cast<std::uint64_t>(keys) * (long_value + 32), 0);
}

/// Writes until the host has two snapshots. Then another program takes nearly all free space.
inline void run_short(Host& host) {
  BOOST_REQUIRE(host.write(200, 40) == 200);
  BOOST_REQUIRE(host.snapshots >= 2);
  host.restart();  // a restart deletes the segment files that were kept for reuse
  host.leave_free(scaled_mib);
}

inline bool has_short_segment(Host& host) {
  return std::ranges::any_of(host.disk.names("d/segment-"), [&host](const std::string& name) {
    const ByteView content = host.disk.read(name);
    return wire::decode_segment_header(content.substr(0, wire::journal_block_bytes))->bytes !=
           content.size();
  });
}

}  // namespace kv::small_volume
