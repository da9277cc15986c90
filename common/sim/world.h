// The state that all parts of a run share: virtual time, the event queue, random numbers, messages
// in flight, and counts.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/core/bytes.h"
#include "common/core/check.h"
#include "common/core/level.h"
#include "common/core/random.h"
#include "common/kv/command.h"
#include "common/kv/replica.h"
#include "common/replica/members/members.h"
#include "common/sim/event_queue.h"
#include "common/sim/observation.h"
#include "common/sim/scenario/network.h"
#include "common/sim/scenario/scenario.h"
#include "common/store/changes/subscriber_counts.h"

namespace kv::host {
class MainLoop;
}  // namespace kv::host

namespace kv::sim {

/// The largest sizes that any node has seen so far. If a scenario sets DiskSpec::planned, the size
/// of its volumes is computed from them.
struct PeakSizes {
  std::uint64_t state_bytes = 0;
  std::uint64_t write_bytes = 0;  // the most that one request has written
};

/// Holds objects in flight, by index. The objects are reused, so their strings keep their capacity.
template <typename T>
class Pool {
 public:
  std::uint32_t take() {
    if (free_.empty()) {
      items_.emplace_back();
      return static_cast<std::uint32_t>(items_.size() - 1);
    }
    const std::uint32_t item = free_.back();
    free_.pop_back();
    return item;
  }
  void give(std::uint32_t item) { free_.push_back(item); }
  T& operator[](std::uint32_t item) { return items_[item]; }

 private:
  std::deque<T> items_;  // never moves its elements
  std::vector<std::uint32_t> free_;
};

/// A message in flight: the bytes of its frame.
struct Envelope {
  Bytes frame;
  bool flipped = false;
  bool is_local = false;  // the receiver's own transport made the message, so it needs no link
  /// The simulated connection that carries the message; 0 if the run simulates no connections.
  std::uint64_t connection = 0;
};

/// A client's request in flight.
struct Ask {
  RequestId id;
  Command command;
  /// If set, the request is this change of the members, and `command` is unused.
  std::optional<MemberChange> change;
};

/// An answer in flight.
struct Told {
  RequestId id;
  Reply reply;
};

/// A request's ID has the client's number in its upper bits, and the client's count of requests in
/// the lower ones.
inline constexpr unsigned request_client_shift = 40;
constexpr std::uint32_t client_of(RequestId id) {
  return static_cast<std::uint32_t>(id.value >> request_client_shift);
}

/// A request whose ID has this bit comes from the node's own process. Such requests and their
/// answers keep their order, and none is lost.
inline constexpr std::uint64_t in_process_bit = std::uint64_t{1} << (request_client_shift - 1);

class World {
 public:
  World(const Scenario& scenario, std::uint64_t seed, NoteSink* notes);
  World(const World&) = delete;
  World& operator=(const World&) = delete;

  Instant now() const { return now_; }
  /// Returns a separate generator for one part of the run, so that the draws of that part don't
  /// change the numbers of other parts.
  Random random_for(std::string_view part, std::uint64_t number) const;

  void after(Duration delay, Event event);
  /// Adds an event of the scenario with a fixed rank: see EventQueue. A check() fails if its time
  /// has passed.
  void plan(Duration at, Event event, std::uint64_t rank);
  /// Removes the next event, and advances the time to it. Returns nothing if no event is due by
  /// `end`.
  std::optional<Event> next(Instant end);

  /// Puts a message into a frame, and lets the network decide what happens to it. `sender` supplies
  /// the message's description for the log.
  void send(NodeId from, const Send& send, std::uint64_t connection = 0,
            const Replica* sender = nullptr);
  /// Call it when a link has broken. With the probability `chance`, node `link.from` tries to
  /// reconnect and finds the peer's port closed. Its replica then gets a message from its own
  /// transport that reports the refused connection.
  void refuse_redial(Link link, Share chance);
  /// Returns the latest arrival time of all messages that this node has sent so far.
  Instant last_arrival_from(NodeId node) const { return last_arrivals_.at(node.value - 1); }
  void answer(const Answer& answer);
  /// Sends a client's request to the client port of node `to`.
  void ask(NodeId to, RequestId id, const Command& command,
           const std::optional<MemberChange>& change = std::nullopt);

  /// Writes a log line that is part of the fingerprint.
  void log_event(NodeId node, Level level, std::string_view fields);
  /// Writes a log line that is not part of the fingerprint. Use it for lines that only runs with a
  /// log produce, because logging must not change the fingerprint.
  void trace(NodeId node, Level level, std::string_view fields);
  bool logs() const { return notes_ != nullptr; }
  /// A check() fails unless logs() is true.
  NoteSink& notes() const {
    check(logs());
    return *notes_;
  }

  /// Reports a violation. The first violation ends the run. Later ones are ignored, because they
  /// are probably its consequences.
  void fail(std::string_view invariant, std::string detail);
  const std::optional<Violation>& violation() const { return violation_; }

  /// Mixes `word` into the run's fingerprint. Everything that happens in a run is mixed in, so two
  /// runs with the same fingerprint are the same.
  void witness(std::uint64_t word) {
    fingerprint_ = (fingerprint_ ^ word) * 0x9e3779b97f4a7c15 + 1;
  }
  void witness(ByteView bytes);
  std::uint64_t fingerprint() const { return fingerprint_; }

  Network network;
  Pool<Envelope> envelopes;
  Pool<Ask> asks;
  Pool<Told> tells;
  Counts counts;
  Marks marks;
  PeakSizes peaks;
  bool hosts_drop_messages = true;  // if false, the hosts' message queues have a server's size
  /// Returns the timestamp that a host adds to a command. The default function returns an empty
  /// Stamp. The Redis clients of common/sim/dialects set a function that supplies a time.
  std::function<Stamp(NodeId, FeatureLevel, std::optional<std::uint64_t> store_ms)> stamp =
      [](auto&&...) { return Stamp{}; };
  /// Receives the changes of a node's store, as LoopEnvironment::publish() does. `is_first` is true
  /// for the node's first call after each start.
  std::function<void(NodeId, bool is_first, std::vector<ChangeBatch>&)> publish = [](auto&&...) {};
  std::function<bool(NodeId)> is_watched = [](NodeId) { return false; };
  /// Called when a process of the node begins, with its counts of the clients that subscribe to
  /// channels. Called with null when the process has ended.
  std::function<void(NodeId, std::shared_ptr<SubscriberCounts>)> on_process = [](auto&&...) {};
  /// Called like on_process, but with the process's host.
  std::function<void(NodeId, const host::MainLoop*)> on_host = [](auto&&...) {};
  /// For each request in flight that has no operation ID, the name that its client uses in the log.
  std::map<std::uint64_t, std::string> request_names;
  bool has_operator = false;  // an operator changes members and stops nodes, besides the faults

 private:
  void mark_event(std::string_view fields);
  std::uint32_t enclose(NodeId from, const Send& send, std::uint64_t msg);
  void deliver(NodeId from, const Send& send, std::uint64_t msg, const Fate& fate,
               std::uint64_t connection);
  void report_parts(NodeId from, NodeId to, const Fate& fate, std::uint64_t connection);
  bool breaks_at_door(RequestId id);
  Duration door_delay(RequestId id);

  std::uint64_t seed_;
  /// How often a host reads its clients' sockets; a copy of HostSpec::reads_every.
  Duration reads_every_;
  NoteSink* notes_;
  Instant now_{};
  EventQueue queue_;
  Random random_;
  std::vector<Instant> last_arrivals_;  // for each sender, the latest arrival time of its messages
  std::uint64_t fingerprint_ = 0;
  std::uint64_t last_msg_ = 0;
  std::optional<Violation> violation_;
};

}  // namespace kv::sim
