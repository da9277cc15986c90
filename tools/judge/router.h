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

/// Use this class only from the thread of its event loop.
class Router final : public cluster::FaultyLinks {
 public:
  /// The limits of the messages that are under way or held. Further messages are lost.
  static constexpr std::size_t under_way_bytes_max = std::size_t{256} * 1024 * 1024;
  static constexpr std::size_t held_per_link_max = 200;
  static constexpr sim::NetworkConfig calm{
      .delay = {std::chrono::microseconds{500}, std::chrono::milliseconds{3}}};

  struct Letter {
    std::uint64_t number = 0;
    sim::Link link;
    std::string line;
  };

  /// The router calls `arrive` to deliver a message, but never during send().
  Router(host::EventLoop& loop, Random random, std::function<void(const Letter&)> arrive);

  void send(Letter letter);
  /// Call this when the node has answered a client's request, other than with a refusal.
  void record_served(NodeId node);
  /// Guesses the leader from the latest messages among `nodes`, and sorts it to the front. The
  /// leader is the node that exchanges messages with several others, in either direction. In a tie,
  /// the leader is the node that has served the most client requests recently.
  std::vector<NodeId> leader_first(std::vector<NodeId> nodes) const;
  /// Returns the node that is most likely the leader, among the nodes that are not in `apart`.
  NodeId busiest(const std::vector<NodeId>& apart = {}) const;

  /// From now on, the router holds this link's messages until the caller delivers or drops them,
  /// even if the link is cut.
  void hold(sim::Link link) { holding_.insert(link); }
  /// Lets new messages pass again. The messages that are already held keep waiting.
  void stop_holding() { holding_.clear(); }
  /// Delivers the held messages of these links before it returns, in the order in which they were
  /// sent.
  void deliver_held(const std::vector<sim::Link>& links);
  /// Delivers only the link's oldest held message, if there is one.
  void deliver_oldest(sim::Link link);
  void drop_held(sim::Link link);
  void drop_held();
  /// Drops the node's messages that are under way. Its held messages stay.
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
  /// The bytes of all undelivered messages, including the held ones.
  std::size_t under_way_bytes_ = 0;
  std::deque<sim::Link> latest_;  // the links of the latest messages that the network has let pass
  std::deque<NodeId> served_;     // the senders of the latest answers
  host::Alarm alarm_;
};

}  // namespace kv::judge
