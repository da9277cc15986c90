// The load of a judged run, and its history. It is told time and answers, and has no I/O.
//
// The load is made to show wrong answers:
// - Each node has a client that only reads. It goes on while writes to that node hang.
// - Each value is written once, so a read names its write. Only 0, which a program may mistake for
//   an absent key, is written to many keys.
// - A key gets a few writes, and then only reads. So no later write hides a lost one.
// - A slow program gets a slow load. Many repair a log by one entry a round trip.
// - An answer counts however late it comes. Meanwhile its client goes on under a new name.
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
  sim::Operation operation;  // its times count from the start of the run
  std::int64_t msg_id = 0;
  NodeId node;
  NodeId answered_by{};  // 0: there is no answer yet
  // Their numbers in the MessageLog.
  std::uint64_t request_message = 0;
  std::uint64_t answer_message = 0;

  bool has_written() const { return operation.verb != Verb::get && operation.result == Status::ok; }
  maelstrom::Message message() const;
};

class Clients {
 public:
  static constexpr Duration timeout = std::chrono::seconds{1};
  /// While nothing succeeds, the timeout rises to this.
  static constexpr Duration stalled_timeout = std::chrono::seconds{3};
  /// High enough not to be mistaken for a term or an index in a node's messages.
  static constexpr std::uint64_t first_value = 100'001;
  /// Each run of a grade writes the values of another block, so that data of an earlier run shows.
  /// Block 0 begins at first_value. All values fit into a signed integer of 32 bits.
  static constexpr std::uint32_t value_blocks = 2000;
  static constexpr std::uint64_t values_per_block = 1'000'000;
  /// Below sim::pending_max, so that the checker can take late answers to all.
  static constexpr std::size_t burst_writes = 80;

  /// Together they send at most about `rate` requests a second.
  Clients(std::uint32_t nodes, std::uint32_t rate, Random random, std::uint32_t value_block = 0);

  /// Never block 0, which a single run without a grade has.
  static std::uint32_t block_after(std::uint32_t block) { return block % (value_blocks - 1) + 1; }
  /// Whether `value` is one of the first values of another block than `own_block`.
  static bool is_of_another_run(std::int64_t value, std::uint32_t own_block);

  /// `election` is how long the program takes to go on after a fault.
  void adapt_to(Duration election);

  /// Begins the requests that are due. They stay at their addresses.
  std::vector<Request*> begin_due(Duration now);
  /// Null if it answers no open request. An error is worded to follow "the line".
  Result<Request*> take_answer(Duration now, NodeId from, const maelstrom::Message& answer);

  /// Many writes at once, to a key of their own. Nobody waits for their answers.
  std::vector<Request*> begin_burst(Duration now, NodeId node, std::size_t writes = burst_writes);
  /// One write, or in a review one read. It shows that a node works again while the clients wait
  /// for lost requests.
  Request* begin_probe(Duration now, NodeId node);
  /// Of the latest acknowledged write.
  Request* begin_read(Duration now, NodeId node);
  /// A cas of that write's key, from the last value seen to a new one.
  Request* begin_swap(Duration now, NodeId node);
  /// A request of one further client, which gives up its last one. A read needs a review.
  Request* begin_alone(Duration now, NodeId node, Verb verb);

  /// From now on begin_due() asks only the other nodes.
  void avoid(std::vector<NodeId> nodes) { avoided_ = std::move(nodes); }
  /// They write other keys from now on, so that no write hides the loss of an earlier one.
  void take_new_keys();
  /// While it is true, they write the same keys.
  void keep_keys(bool keeps) { keeps_keys_ = keeps; }
  /// The clients that wait for an answer go on at once.
  void stop_waiting(Duration now);

  /// They only read, until each of the latest `keys` keys is read. 0 ends a review.
  void begin_review(std::uint64_t keys);
  bool is_reviewing() const { return !unread_.empty(); }
  std::size_t unread_keys() const { return unread_.size(); }

  const std::deque<Request>& requests() const { return requests_; }
  std::vector<sim::Operation> history() const;

 private:
  enum class Habit : std::uint8_t {
    reads,   // at one node
    writes,  // mostly; at one node
    roams,   // reads and writes at one node, until that fails
    swaps,   // roams too, and is the only one on its key: so a cas succeeds even in a slow program
  };
  struct Client {
    Habit habit = Habit::reads;
    NodeId node;
    std::uint64_t name = 0;
    std::int64_t sent = 0;
    const Request* open = nullptr;
    Duration since{};  // when it has sent the open request, or sends the next one
  };

  Request& begin(Duration now, Client& client, sim::Operation operation);
  Request* begin_once(Duration now, NodeId node, sim::Operation operation);
  void give_up(Client& client, Duration now);
  void end_request(Client& client, Duration now, bool has_failed);
  sim::Operation draw(Habit habit);
  sim::Operation draw_put();
  std::string take_value() { return std::to_string(next_value_++); }
  std::string take_own_key();
  sim::Operation next_swap();
  sim::Operation swap_of_latest();
  std::string latest_key() const;
  std::uint64_t key_to_read();
  void learn(const sim::Operation& operation);

  const std::uint32_t nodes_;
  Random random_;
  std::vector<Client> clients_;
  Client single_;  // of begin_alone()
  std::vector<NodeId> avoided_;
  const std::uint32_t rate_max_;
  std::uint32_t rate_;
  Duration last_success_{};
  std::uint64_t names_ = 0;
  std::deque<Request> requests_;
  std::map<std::pair<std::uint64_t, std::int64_t>, Request*> open_;  // by client and msg_id
  std::uint64_t next_value_;
  std::uint64_t first_key_ = 0;         // of those that are written now
  std::uint64_t writes_weight_ = 0;     // since first_key_ has moved on
  std::vector<std::uint64_t> written_;  // the key of each acknowledged write
  std::set<std::uint64_t> used_keys_;   // of all writes
  bool keeps_keys_ = false;
  std::uint64_t puts_ = 0;
  bool has_swapped_zero_ = false;
  std::map<std::string, std::string> last_seen_;
  std::deque<std::string> unread_;
};

}  // namespace kv::judge
