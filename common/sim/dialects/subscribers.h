// Clients that subscribe, unsubscribe and publish at all replicas. Some subscribers stop reading
// for a while, and meanwhile publishers write long values to keys. A client's connection ends with
// its replica's process. The invariants are:
//
//   subscribers_get_their_messages
//     See subscriber_history.h.
//   subscribers_are_counted
//     A subscriber count always includes the subscribers of the process that was asked. It also
//     includes those of the other replicas, unless a recent fault may have made one unreachable.
//     A single cut link hides no replica, because the count can travel through a third one.
//   a_subscriber_is_closed_for_a_reason
//     A server closes a subscriber only after a gap in its replica's history, or after the
//     subscriber's reads have failed.
#pragma once

#include <cstddef>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "common/sim/dialects/doors.h"
#include "common/sim/dialects/subscriber_history.h"

namespace kv::dialects_sim {

class Subscribers {
 public:
  /// `world`, `doors` and `scenario` must outlive this object. The clients begin new steps for
  /// about `duration`.
  Subscribers(sim::World& world, Doors& doors, const sim::Scenario& scenario, Duration duration);
  Subscribers(const Subscribers&) = delete;
  Subscribers& operator=(const Subscribers&) = delete;
  ~Subscribers();

  /// Stops the clients from beginning new steps. Returns true once they have finished.
  bool wind_down();
  std::optional<std::string> judge() const;

 private:
  class Socket;
  struct Process {
    NodeId node;
    std::shared_ptr<SubscriberCounts> counts;
    dialects::Server server{};
    /// When the process's feed of changes last restarted, which may have lost messages.
    Tick gap_at = 0;
  };
  struct Client {
    Socket* socket = nullptr;
    std::size_t process = 0;
    Tick connected = 0;
    std::vector<Subscribed*> subscriptions{};
    // The command that waits for its answer:
    std::string command{};
    std::vector<Subscribed*> concerned{};
    Instant asked_at{};
  };

  Tick tick() { return ++ticks_; }
  bool is_over() const { return winds_down_ || world_.now() >= until_; }
  void handle_process(NodeId node, std::shared_ptr<SubscriberCounts> counts);
  std::optional<std::size_t> any_process();
  Socket& connect(std::size_t process, std::function<void(const Answer&)> on_answer);

  void take_step(Client& client);
  void subscribe(Client& client);
  void leave(Client& client, Subscribed& subscribed);
  void ask(Client& client, const Words& words, std::vector<Subscribed*> concerned);
  void handle_answer(Client& client, const Answer& answer);
  void handle_message(Client& client, const Answer& answer);
  void handle_close(Client& client);
  void disconnect(Client& client);

  void publish();
  void end_publish(std::size_t number, const SubscriberHistory::Count& count, const Answer& answer);
  void count(const std::string& channel);
  void judge_count(const SubscriberHistory::Count& count, const Answer& answer);
  bool are_counts_certain(Instant since) const;

  sim::World& world_;
  Doors& doors_;
  const sim::Scenario& scenario_;
  Random random_;
  const Duration step_;
  const Instant until_;
  std::deque<Process> processes_;
  std::vector<std::optional<std::size_t>> running_;  // for each node, its index in processes_
  std::vector<std::unique_ptr<Socket>> sockets_;
  std::deque<Client> clients_;
  SubscriberHistory history_;
  Tick ticks_ = 0;
  bool winds_down_ = false;
};

}  // namespace kv::dialects_sim
