// The clients of a judged run: they generate the load, and record its history. The caller passes in
// the time and the answers, so this class has no I/O.
//
// The load is designed to expose wrong answers:
// - Each node has a client that only reads. That client continues while writes to that node hang.
// - Each value is written once, so the value of a read identifies its write. The exception is 0,
//   which is written to many keys, because a program may mistake it for an absent key.
// - A key gets a few writes, and then only reads. So a later write can't hide that an earlier write
//   was lost.
// - A slow program gets a slow load, because many programs repair a log by only one entry in each
//   round trip.
// - An answer counts even if it comes late. After a timeout, the client continues under a new
//   name.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "common/checker/operation.h"
#include "common/core/ids.h"
#include "common/core/random.h"
#include "tools/maelstrom/message.h"

namespace kv::judge {

struct Request {
  checker::Operation operation;  // the operation's times count from the start of the run
  std::int64_t msg_id = 0;
  NodeId node;
  NodeId answered_by{};  // 0: there is no answer yet
  // The sequence numbers that the MessageLog has given to the request and to its answer.
  std::uint64_t request_message = 0;
  std::uint64_t answer_message = 0;

  bool has_written() const { return operation.verb != Verb::get && operation.result == Status::ok; }
  maelstrom::Message message() const;
};

class Clients {
 public:
  static constexpr Duration timeout = std::chrono::seconds{1};
  /// While no request succeeds, the timeout rises up to this limit.
  static constexpr Duration stalled_timeout = std::chrono::seconds{3};
  /// The first value that the clients write. It is so high that nobody mistakes it for a term or an
  /// index in a node's messages.
  static constexpr std::uint64_t first_value = 100'001;
  /// With --grade, each run takes its values from another block of numbers, so that the judge
  /// recognizes data that is left from an earlier run. Block 0 begins at first_value. All values
  /// fit into a signed integer of 32 bits.
  static constexpr std::uint32_t value_blocks = 2000;
  static constexpr std::uint64_t values_per_block = 1'000'000;
  /// The default number of writes that begin_burst() sends at once. It is below sim::pending_max,
  /// so that the linearizability checker can cope even if all these writes are answered late.
  static constexpr std::size_t burst_writes = 80;

  /// All clients together send at most about `rate` requests a second.
  Clients(std::uint32_t nodes, std::uint32_t rate, Random random, std::uint32_t value_block = 0);

  /// Returns the number of the next block of values. It skips block 0, which is reserved for single
  /// runs without --grade.
  static std::uint32_t block_after(std::uint32_t block) { return block % (value_blocks - 1) + 1; }
  /// Whether `value` was probably written in another run: it lies near the start of a block of
  /// values other than `own_block`.
  static bool is_of_another_run(std::int64_t value, std::uint32_t own_block);

  /// Adapts the rate to the program's speed. `election` is how long the program takes to serve
  /// again after a fault.
  void adapt_to(Duration election);

  /// Begins the requests that are due. The returned pointers stay valid as long as this object.
  std::vector<Request*> begin_due(Duration now);
  /// Records an answer, and returns its request, or null if it answers no open request. A malformed
  /// answer gives an error whose text has no subject, because the caller puts "line N of the
  /// output" before it.
  Result<Request*> take_answer(Duration now, NodeId from, const maelstrom::Message& answer);

  /// Begins many writes at once, all to one new key. No client waits for their answers.
  std::vector<Request*> begin_burst(Duration now, NodeId node, std::size_t writes = burst_writes);
  /// Begins one extra write, or a read if the clients are only reading (see begin_review()). The
  /// probe shows that a node works again, even while all clients still wait for lost requests.
  Request* begin_probe(Duration now, NodeId node);
  /// Begins a read of the key of the latest acknowledged write.
  Request* begin_read(Duration now, NodeId node);
  /// Begins a cas on the key of the latest acknowledged write. The cas expects the value that the
  /// clients last saw for that key.
  Request* begin_swap(Duration now, NodeId node);
  /// Begins a request of an extra client, which the progress check uses while the other clients are
  /// stopped. That client stops waiting for its previous request. `verb` may be a read only after
  /// begin_review(), while keys are still unread.
  Request* begin_alone(Duration now, NodeId node, Verb verb);

  /// From now on, begin_due() sends no requests to these nodes.
  void avoid(std::vector<NodeId> nodes) { avoided_ = std::move(nodes); }
  /// The clients write other keys from now on, so that no write hides the loss of an earlier one.
  void take_new_keys();
  /// While `keeps` is true, the clients keep writing the same keys.
  void keep_keys(bool keeps) { keeps_keys_ = keeps; }
  /// Makes all clients stop waiting for their answers, and send their next requests at once.
  void stop_waiting(Duration now);

  /// Begins a review: the clients only read, until they have read each of the latest `keys` written
  /// keys. A `keys` of 0 ends the review.
  void begin_review(std::uint64_t keys);
  bool is_reviewing() const { return !unread_.empty(); }
  std::size_t unread_keys() const { return unread_.size(); }

  const std::deque<Request>& requests() const { return requests_; }
  std::vector<checker::Operation> history() const;

 private:
  enum class Habit : std::uint8_t {
    reads,   // only reads, always at the same node
    writes,  // mostly writes, always at the same node
    roams,   // reads and writes, and moves to a random node after a failure
    /// Moves between nodes like `roams`, and sends cas requests for a key that no other client
    /// writes. No other write can come between, so these requests succeed even in a slow program.
    swaps,
  };
  struct Client {
    Habit habit = Habit::reads;
    NodeId node;
    std::uint64_t name = 0;
    std::int64_t sent = 0;
    const Request* open = nullptr;
    Duration since{};  // when the open request was sent, or when the next one is due
  };

  Request& begin(Duration now, Client& client, checker::Operation operation);
  Request* begin_once(Duration now, NodeId node, checker::Operation operation);
  void give_up(Client& client, Duration now);
  void end_request(Client& client, Duration now, bool has_failed);
  checker::Operation draw(Habit habit);
  checker::Operation draw_put();
  std::string take_value() { return std::to_string(next_value_++); }
  std::string take_own_key();
  checker::Operation next_swap();
  checker::Operation swap_of_latest();
  std::string latest_key() const;
  std::uint64_t key_to_read();
  void learn(const checker::Operation& operation);

  const std::uint32_t nodes_;
  Random random_;
  std::vector<Client> clients_;
  Client single_;  // the extra client of begin_alone()
  std::vector<NodeId> avoided_;
  const std::uint32_t rate_max_;
  std::uint32_t rate_;
  Duration last_success_{};
  std::uint64_t names_ = 0;
  std::deque<Request> requests_;
  /// The unanswered requests, by client and msg_id.
  std::map<std::pair<std::uint64_t, std::int64_t>, Request*> open_;
  std::uint64_t next_value_;
  std::uint64_t first_key_ = 0;  // the lowest of the keys that are being written
  /// A weighted count of the writes since first_key_ changed. A successful write weighs more.
  std::uint64_t writes_weight_ = 0;
  std::vector<std::uint64_t> written_;  // the key of each acknowledged write
  std::set<std::uint64_t> used_keys_;   // the keys of all attempted writes
  bool keeps_keys_ = false;
  std::uint64_t puts_ = 0;
  bool has_read_swapped_key_ = false;
  bool has_swapped_zero_ = false;
  std::map<std::string, std::string> last_seen_;
  std::deque<std::string> unread_;
};

}  // namespace kv::judge
