// The clients of a run. Each has one operation at a time, retries when no answer comes, and gives
// up after its timeout. The history records everything for the checker.
//
// An outcome is definite (the store's answer, or certainly not executed) or indefinite: an attempt
// timed out, so the operation may still take effect at any later time. All attempts have the same
// origin, so a retry is never executed twice. Every second operation that is sent only once has no
// origin: then only the protocol itself can prevent a second execution.
//
// In the history, a batch is one operation for each key, with the call and return of the batch.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "common/checker/history.h"
#include "common/core/random.h"
#include "common/kv/command.h"
#include "common/sim/scenario/scenario.h"
#include "common/sim/world.h"

namespace kv::sim {

class Clients {
 public:
  Clients(World& world, const Scenario& scenario);
  Clients(const Clients&) = delete;
  Clients& operator=(const Clients&) = delete;

  void start();
  /// A new client sends this one operation to `node`.
  void ask(NodeId node, const Asked& asked);
  /// Handles an event for a client: an answer, a new operation, or a check of its timeouts.
  void handle(const Event& event);

  /// The last fault has ended. If the remaining nodes can serve, each operation must now be
  /// answered within `within`, and no client gives up (nothing: no new requirement). If they can't
  /// serve, clients only read.
  void calm(bool serves, std::optional<Duration> within);

  /// All operations have ended, and after the last fault every client has read every key.
  bool done() const { return busy_or_more_ == 0; }
  const std::vector<Operation>& history() const { return history_; }
  /// How many operations of the load were not begun.
  std::uint64_t operations_left() const;

 private:
  struct Client {
    explicit Client(Random seeded) : random(seeded) {}
    /// The name of the current operation in the log, also if it has no ID.
    std::string op() const { return name + "." + std::to_string(sequence); }

    Random random;
    std::string name;
    std::uint32_t names = 0;     // a client that gave up may return under a new name
    std::uint64_t sequence = 0;  // of the current or the last operation
    Command command;
    std::size_t key = 0;  // index in keys_; of a scenario's operation: none
    bool busy = false;
    bool maybe_done = false;  // an attempt got no answer
    bool asked_for = false;   // for one operation of the scenario
    bool once = false;        // never retries
    bool may_reuse = false;   // the last outcome is unknown, and its ID was used once
    bool reuses = false;      // this operation has the ID of the last one
    bool attempt_open = false;
    Instant called{};
    Instant look_at{};  // when the attempt times out, or the next one is due
    Instant look_planned = never;
    std::uint64_t requests = 0;       // attempts of all operations
    std::uint64_t first_request = 0;  // of this operation
    NodeId node;
    std::size_t operation = 0;  // its index in the history; a batch has one entry for each key
    std::uint32_t operations_left = 0;
    std::uint32_t reads_left = 0;  // after the last fault
    bool finished = false;
  };

  void issue(std::uint32_t number);
  void draw_command(Client& client);
  void draw_batch(Client& client);
  void record(std::uint32_t number, Client& client);
  void record_end(const Client& client, Status status, const std::string& value);
  bool draw_reuse(Client& client) const;
  void begin(std::uint32_t number, Client& client);
  void attempt(std::uint32_t number, Client& client);
  void choose_node(Client& client);
  void on_answer(std::uint32_t number, const Told& told);
  void check_timeouts(std::uint32_t number);
  void give_up_or_retry(std::uint32_t number, Client& client);
  void check_promise(std::uint32_t number, const Client& client);
  void end(std::uint32_t number, Client& client, Status status, const std::string& value);
  void plan_issue(std::uint32_t number, Duration delay);
  void plan_look(std::uint32_t number, Client& client);
  void note_request(const Client& client);
  void note(const Client& client, Status status, const std::string& value);

  World& world_;
  const Scenario& scenario_;
  std::vector<Client> clients_;
  std::vector<std::string> keys_;
  std::vector<std::string> last_seen_;  // for each key: the value in an answer, for compare and set
  std::vector<Operation> history_;
  std::size_t busy_or_more_ = 0;
  bool calm_ = false;
  Instant calm_since_{};
  std::optional<Duration> within_;
};

}  // namespace kv::sim
