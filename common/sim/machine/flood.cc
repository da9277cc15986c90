#include "common/sim/machine/flood.h"

#include <fmt/format.h>

#include <algorithm>
#include <string>

namespace kv::sim {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

/// The clients that measure the capacity keep about this many bytes of writes in flight.
constexpr std::uint32_t measuring_bytes = 8 * 1024 * 1024;
/// A key is written again only after this many bytes of other writes. By then, the locks of its
/// previous write are certainly released.
constexpr std::uint32_t key_space_bytes = 3 * measuring_bytes;
/// If the cluster is faster than this, the flood ends without a verdict, because the run would take
/// hours. That happens, for example, after shrinking has removed the slow disks.
constexpr double bytes_per_second_max = 32e6;
/// All writes must be answered within this time after the flood's end.
constexpr Duration answers_within = seconds{30};
constexpr Duration probe_pause = milliseconds{100};

/// After the flood, a new write may wait in the queue for its whole timeout, and then needs its own
/// time in the protocol. `recovery_max` allows for both.
struct Promise {
  double capacity_kept;
  double unknown_max;
  Duration recovery_max;
};
constexpr Promise with_leader{
    .capacity_kept = 0.8, .unknown_max = 0.01, .recovery_max = seconds{8}};
/// The limits for a protocol without a leader, such as two-phase commit.
constexpr Promise without_leader{
    .capacity_kept = 0.6, .unknown_max = 0.02, .recovery_max = seconds{10}};

double per_second(std::uint64_t count, Duration time) {
  return static_cast<double>(count) / std::chrono::duration<double>{time}.count();
}

}  // namespace

Flood::Flood(World& world, const Fault& fault, NodeId first, std::uint32_t nodes, bool has_leader)
    : world_(world),
      fault_(fault),
      first_(first),
      nodes_(nodes),
      has_leader_(has_leader),
      begins_(world.now()),
      overload_begins_(begins_ + fault.lasts.value() / 4),
      ends_(begins_ + fault.lasts.value()),
      write_{.verb = Verb::put, .value = Bytes(fault.bytes, '.')} {
  for (; keys_ < key_space_bytes / fault.bytes; ++keys_) {
    free_keys_.push_back(keys_);
  }
  for (std::uint32_t i = 0; i < measuring_bytes / fault.bytes; ++i) {
    send_write();
  }
  world_.after(overload_begins_ - begins_, {.kind = EventKind::issue, .target = flood_client});
  world_.after(ends_ - begins_ + answers_within,
               {.kind = EventKind::timeout_check, .target = flood_client});
}

void Flood::handle(const Event& event) {
  if (event.kind == EventKind::answer) {
    if (!is_over_) {
      on_answer(world_.tells[event.item]);
    }
    return world_.tells.give(event.item);
  }
  if (is_over_) {
    return;
  }
  if (event.kind == EventKind::timeout_check) {
    return fail("every_write_of_a_flood_is_answered",
                fmt::format("{} writes still have no answer long after the overload has ended",
                            open_.size()));
  }
  if (measured_ == 0) {
    return fail("a_few_clients_are_served",
                "no write succeeded under the light load before the overload");
  }
  if (world_.now() >= ends_) {
    write_.value = "probe";
    send_write();
    probe_ = open_.rbegin()->first;
    return;
  }
  send_write();
  ++offered_;
  const Duration pause = (overload_begins_ - begins_) / (measured_ * fault_.times);
  world_.after(std::clamp(ends_ - world_.now(), Duration{1}, std::max(pause, Duration{1})),
               {.kind = EventKind::issue, .target = flood_client});
}

void Flood::send_write() {
  if (free_keys_.empty()) {
    free_keys_.push_back(keys_++);
  }
  const RequestId id{std::uint64_t{flood_client} << request_client_shift | in_process_bit |
                     ++sent_};
  open_[id] = free_keys_.front();
  write_.key = "flood" + std::to_string(free_keys_.front());
  free_keys_.pop_front();
  const auto node_offset = static_cast<std::uint32_t>(sent_ % fault_.nodes);
  world_.ask({(first_.value - 1 + node_offset) % nodes_ + 1}, id, write_);
}

void Flood::on_answer(const Told& told) {
  free_keys_.push_back(open_.at(told.id));
  open_.erase(told.id);
  const Instant now = world_.now();
  const Reply& reply = told.reply;
  const bool is_ok = reply.status == Status::ok;
  if (reply.why.contains("majority")) {
    return fail("overload_blames_no_majority", reply.why);
  }
  if (now < overload_begins_) {
    measured_ += is_ok ? 1 : 0;
    if (per_second(measured_ * fault_.bytes, overload_begins_ - begins_) > bytes_per_second_max) {
      is_over_ = true;
      ++world_.counts.faults_skipped;
      return;
    }
    return send_write();
  }
  served_ +=
      is_ok && now >= overload_begins_ + (ends_ - overload_begins_) / 3 && now < ends_ ? 1 : 0;
  unknown_ += reply.status == Status::unknown ? 1 : 0;
  if (told.id == probe_) {
    const Duration recovery_max = (has_leader_ ? with_leader : without_leader).recovery_max;
    if (now - ends_ > recovery_max) {
      return fail("a_write_succeeds_soon_after_overload",
                  fmt::format("{} ms after the overload ended, writes had not recovered yet; a "
                              "write must succeed within {} ms",
                              (now - ends_) / milliseconds{1}, recovery_max / milliseconds{1}));
    }
    has_recovered_ = is_ok;
    if (!is_ok) {
      world_.after(probe_pause, {.kind = EventKind::issue, .target = flood_client});
    }
  }
  if (has_recovered_ && open_.empty()) {
    judge();
  }
}

void Flood::judge() {
  is_over_ = true;
  const Promise& promise = has_leader_ ? with_leader : without_leader;
  const double capacity = per_second(measured_, overload_begins_ - begins_);
  const double served = per_second(served_, (ends_ - overload_begins_) / 3 * 2);
  const std::string metrics = fmt::format(
      "under overload, {:.1f} writes a second succeed, compared with {:.1f} before; {} of {} "
      "writes have an unknown outcome",
      served, capacity, unknown_, offered_);
  if (served < promise.capacity_kept * capacity) {
    fail("overload_keeps_the_capacity",
         fmt::format("{}; the rate must stay at {:g} % or more of the earlier rate", metrics,
                     100 * promise.capacity_kept));
  } else if (static_cast<double>(unknown_) > promise.unknown_max * static_cast<double>(offered_)) {
    fail("overload_gets_certain_answers",
         fmt::format("{}; at most {:g} % may have an unknown outcome", metrics,
                     100 * promise.unknown_max));
  }
}

void Flood::fail(const char* invariant, const std::string& detail) {
  is_over_ = true;
  world_.fail(invariant, detail);
}

}  // namespace kv::sim
