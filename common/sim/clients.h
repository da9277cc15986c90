// The clients of a simulated run. Each client has one operation at a time. It retries when no
// answer comes, and gives up after its timeout. The history records every operation for the
// checker.
//
// An outcome is definite if the store answered, or if the operation was certainly not executed. It
// is indefinite if an attempt timed out, because the operation may still take effect at any later
// time. All attempts of an operation have the same ID (origin), so a retry is never executed twice.
// Some operations are sent only once, and half of them have no ID. The store can't recognize a
// duplicate of such an operation, so the protocol itself must never execute it twice.
//
// The history records a batch as one operation for each key. All of them have the batch's times of
// call and return.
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
  /// Announces a later call of ask(), so that done() waits for it.
  void await_ask() { ++unfinished_clients_; }
  /// Creates a new client, which sends this one operation to `node`. If `node` is 0, the operation
  /// is left out.
  void ask(NodeId node, const Asked& asked);
  /// Handles an event for a client: an answer, a new operation, or a check of its timeouts.
  void handle(const Event& event);

  /// Tells the clients that the last fault has ended. `serves` says whether enough nodes remain to
  /// serve requests. If too few remain, the clients only read from now on. If enough remain and
  /// `within` is set, the clients stop giving up, and each operation must be answered within that
  /// time.
  void calm(bool serves, std::optional<Duration> within);

  /// When calm() was called, if it was.
  std::optional<Instant> calm_since() const { return calm_since_; }
  /// Whether the time limit for answers has applied to any operation.
  bool has_timed_answer() const { return has_timed_answer_; }
  /// Fails the run if an open operation has waited for too long. Call this at the end of the run.
  void check_open_operations();

  /// True when all operations have ended, and every client has read every key after the last fault.
  /// In a scenario with an end time, the clients are never done.
  bool done() const { return unfinished_clients_ == 0; }
  const std::vector<checker::Operation>& history() const { return history_; }
  /// Returns how many operations of the load have not begun.
  std::uint64_t operations_left() const;

 private:
  struct Client {
    explicit Client(Random seeded) : random(seeded) {}
    /// Returns the current operation's name for the log. An operation without an ID has a name too.
    std::string op() const { return name + "." + std::to_string(sequence); }

    Random random;
    std::string name;
    /// How often the client has changed its name. After an operation with an unknown outcome, the
    /// client may continue under a new name.
    std::uint32_t renames = 0;
    std::uint64_t sequence = 0;  // the number of the current or the last operation
    Command command;
    /// The key's index in keys_; out of range if the scenario itself specifies the operation.
    std::size_t key = 0;
    bool busy = false;
    bool maybe_done = false;  // an attempt got no answer, so it may have been executed
    /// The client only sends one operation that the scenario specifies.
    bool is_from_scenario = false;
    bool once = false;  // the current operation is never retried
    /// True if the last operation's outcome is unknown and its ID has been used only once. The
    /// client may then reuse that ID, to simulate a client's mistake.
    bool may_reuse = false;
    bool reuses = false;  // the current operation has the ID of the previous one
    bool attempt_open = false;
    Instant called{};
    Instant check_at{};  // when the attempt times out, or the next one is due
    Instant check_planned = never;
    std::uint64_t requests = 0;       // counts the attempts of all operations
    std::uint64_t first_request = 0;  // the number of the current operation's first attempt
    NodeId node;
    /// The current operation's index in the history. A batch has one entry there for each key.
    std::size_t operation = 0;
    std::uint32_t operations_left = 0;
    std::uint32_t reads_left = 0;  // the reads that remain to be done after the last fault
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
  void check_answer_time(std::uint32_t number, const Client& client);
  void end(std::uint32_t number, Client& client, Status status, const std::string& value);
  void plan_issue(std::uint32_t number, Duration delay);
  void plan_check(std::uint32_t number, Client& client);
  void log_request(const Client& client);
  void log_answer(const Client& client, Status status, const std::string& value);

  World& world_;
  const Scenario& scenario_;
  std::vector<Client> clients_;
  std::vector<std::string> keys_;
  /// For each key, the value that a read returned last. The next compare-and-set of the key uses it
  /// as its expected value.
  std::vector<std::string> last_seen_;
  std::vector<checker::Operation> history_;
  std::size_t unfinished_clients_ = 0;
  std::optional<Instant> calm_since_;
  std::optional<Duration> within_;
  bool has_timed_answer_ = false;
};

}  // namespace kv::sim
