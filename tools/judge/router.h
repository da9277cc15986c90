// Carries the messages between judged nodes, with the faults of the simulator's network. It can
// also hold a link's messages, and deliver them at a chosen moment.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "common/os/net/event_loop.h"
#include "tools/cluster/faults/fault_target.h"

namespace kv::judge {

/// Use it from its loop's thread.
class Router final : public cluster::FaultyLinks {
 public:
  /// Further messages are lost.
  static constexpr std::size_t under_way_bytes_max = std::size_t{256} * 1024 * 1024;
  static constexpr std::size_t held_per_link_max = 200;
  static constexpr sim::NetworkConfig calm{
      .delay = {std::chrono::microseconds{500}, std::chrono::milliseconds{3}}};

  struct Letter {
    std::uint64_t number = 0;
    sim::Link link;
    std::string line;
  };

  /// `arrive` is never called during send().
  Router(sockets::EventLoop& loop, Random random, std::function<void(const Letter&)> arrive);

  void send(Letter letter);
  /// The node has answered a client's request, and not with a refusal.
  void note_served(NodeId node);
  /// Sorts `nodes` by their latest messages to each other, so that the leader comes first, if there
  /// is one. The leader talks with several nodes, in either direction. Among equals, the leader is
  /// the node that has served the most clients.
  std::vector<NodeId> leader_first(std::vector<NodeId> nodes) const;
  /// The first of leader_first(). The nodes of `apart` don't count.
  NodeId busiest(const std::vector<NodeId>& apart = {}) const;

  /// From now on the messages of this link wait, even if it is cut.
  void hold(sim::Link link) { holding_.insert(link); }
  /// New messages pass again. The held ones go on waiting.
  void stop_holding() { holding_.clear(); }
  /// They arrive during the call, by their numbers.
  void deliver_held(const std::vector<sim::Link>& links);
  /// Only the oldest one, if there is any.
  void deliver_oldest(sim::Link link);
  void drop_held(sim::Link link);
  void drop_held();
  /// The node's messages that are under way are lost. Held ones stay.
  void recall(NodeId from);

  void cut(sim::Link link, cluster::Cut) override { network_.cut(link); }
  void heal(sim::Link link, cluster::Cut how) override;
  void slow(sim::Link link, Duration delay) override { network_.slow(link, delay, {}); }
  void hasten(sim::Link link, Duration delay) override { network_.hasten(link, delay, {}); }
  void set_weather(const sim::NetworkConfig& weather) override { network_.set_weather(weather); }
  sim::NetworkConfig calm_weather() const override { return calm; }
  void heal_all() override { network_ = {calm, random_.fork()}; }
  bool can_repeat() const override { return true; }

 private:
  static constexpr std::size_t latest_max = 64;

  void post(Instant due, Letter letter);
  void deliver();

  Random random_;
  sim::Network network_;
  std::function<void(const Letter&)> arrive_;
  std::multimap<Instant, Letter> under_way_;
  std::set<sim::Link> holding_;
  std::map<sim::Link, std::vector<Letter>> held_;
  std::size_t under_way_bytes_ = 0;  // with the held ones
  std::deque<sim::Link> latest_;     // of the messages that the network has let pass
  std::deque<NodeId> served_;        // the senders of the latest answers
  sockets::Alarm alarm_;
};

}  // namespace kv::judge
