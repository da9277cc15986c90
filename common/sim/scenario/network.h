// Simulates the links between nodes. A link can lose, repeat, delay and reorder messages, and flip
// their bits. A link can also be cut in one or both directions.
#pragma once

#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "common/core/ids.h"
#include "common/core/random.h"
#include "common/core/time.h"
#include "common/sim/scenario/scenario.h"

namespace kv::sim {

struct Link {
  NodeId from;
  NodeId to;
  auto operator<=>(const Link&) const = default;
};

/// A link with limited bandwidth drops a message that would wait longer than this in its queue.
inline constexpr Duration link_queue_max = std::chrono::seconds{5};

/// A link with limited bandwidth delivers a message in parts of this size, as TLS does.
inline constexpr std::size_t link_part_kib = 16;

/// The network's decision about one message.
struct Fate {
  bool lost = false;
  bool flipped = false;
  Duration delay{};
  std::optional<Duration> repeated;  // if set, a copy of the message arrives after this time
  Duration passing{};   // the last part of `delay`, during which the message's parts arrive
  Duration per_part{};  // the time between two of these parts
};

class Network {
 public:
  Network(const NetworkConfig& weather, Random random);

  Fate fate(Instant now, Link link, std::size_t bytes);
  /// Whether a client's connection breaks now and loses its messages.
  bool breaks_at_door() { return happens(weather_.loss); }
  bool open(Link link) const { return at(link).cuts == 0; }

  // Faults may overlap: a link that was cut twice must be healed twice.
  void cut(Link link) { ++at(link).cuts; }
  void heal(Link link);
  void slow(Link link, Duration delay, Duration per_kib) {
    at(link).delay += delay;
    at(link).per_kib += per_kib;
  }
  void hasten(Link link, Duration delay, Duration per_kib) { slow(link, -delay, -per_kib); }
  void set_weather(const NetworkConfig& weather) { weather_ = weather; }
  void stop_losing() { weather_.loss = {}; }

 private:
  struct Line {
    std::uint32_t cuts = 0;
    Duration delay{};
    Duration per_kib{};
    Instant free_at{};  // the time at which the link has finished carrying the earlier messages
  };

  bool happens(Share share) { return share.ppm > 0 && random_.below(1'000'000) < share.ppm; }
  Duration draw_delay(const Line& line);
  Line& at(Link link) { return lines_.at(link.from.value).at(link.to.value); }
  const Line& at(Link link) const { return lines_.at(link.from.value).at(link.to.value); }

  NetworkConfig weather_;
  Random random_;
  std::array<std::array<Line, nodes_max + 1>, nodes_max + 1> lines_{};
};

/// Returns the links among nodes 1 to `nodes` that a partition of this shape cuts. `chosen` is the
/// node that is alone, receives nothing, or is the bridge. If it is 0, a random node is chosen.
std::vector<Link> links_cut_by(Shape shape, std::uint32_t nodes, NodeId chosen, Random& random);
/// Returns the links between nodes that have no group in common.
std::vector<Link> links_between(const std::vector<std::vector<NodeId>>& groups,
                                std::uint32_t nodes);

}  // namespace kv::sim
