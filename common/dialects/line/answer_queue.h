// The requests of one line conversation whose replies come later, as those of a replicated service
// do. Replies come in any order, and answers leave in the order of the requests. An empty queue
// takes no memory.
//
// We don't know the length of a read's answer in advance. If the answer exceeds the output budget,
// the queue defers the read: it drops the answer, and repeats the read later. Only reads run beside
// a read, so repeating it changes nothing. The repetition starts with the first deferred read and
// keeps the order, so a client never sees an older state than before.
//
// Requests take effect in their order, as far as the service allows (Service::Order). A read that
// has overtaken another is deferred too. If the service does not order writes, the order holds for
// each key: a write waits for the earlier writes of its keys.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <unordered_map>
#include <vector>

#include "common/core/bytes.h"
#include "common/core/time.h"
#include "common/kv/command.h"
#include "common/kv/service.h"
#include "common/wire/text/legacy.h"
#include "common/wire/text/line.h"

namespace kv::dialects {

class AnswerQueue {
 public:
  /// This many requests may wait for answers. Then the conversation reads no more.
  static constexpr std::size_t in_flight_max = 256;
  /// If recent answers were long, fewer reads may wait, so that their answers together are not too
  /// large. This many may always wait.
  static constexpr std::size_t in_flight_min = 2;
  /// This many reads may wait while the length of answers is unknown. Each short answer allows one
  /// more, so the number doubles with each round.
  static constexpr std::size_t in_flight_first = 16;

  explicit AnswerQueue(std::size_t answer_bytes_wanted)
      : answer_bytes_wanted_(answer_bytes_wanted) {}

  /// Returns true if no request waits for its reply, and no answer waits for an earlier one.
  bool empty() const { return waiting_.empty(); }
  /// Counts the submitted requests that still need their reply.
  std::size_t unanswered() const { return unanswered_; }
  /// Returns the size of the writes among them.
  std::size_t asked_bytes() const { return asked_bytes_; }
  /// Returns the size of the answers that wait for earlier ones.
  std::size_t parked_bytes() const { return parked_bytes_; }

  // --- when the next request may begin ---

  /// Call it before a request enters the queue. A new order counts only if the queue is empty.
  void set_order(Service::Order order) { order_ = empty() ? order : order_; }
  /// Answers to changes are short, so more changes may wait. Reads and changes never wait together.
  bool is_full() const {
    return !empty() &&
           (waiting() >= (has_writes_in_flight_ ? in_flight_max : reads_max_) || deferred_ > 0);
  }
  /// A client that pipelines must read its own writes. So a read waits for the answers to earlier
  /// changes, and a change waits for earlier reads. Reads don't wait for reads. Changes wait for
  /// changes only if the service could swap them.
  bool must_wait(const wire::LineRequest& request) const { return !empty() && conflicts(request); }

  // --- the order of answers ---

  /// Adds a submitted request. Until the queue is empty again, it must get each further request,
  /// here or by add_answer().
  void add_request(std::uint64_t number, const Command& command, Instant now,
                   wire::Dialect dialect);
  /// Adds a request that has its answer already. An empty queue appends the answer to `out`.
  void add_answer(Bytes&& answer, Bytes& out);

  struct Asked {
    const Command& command;  // the queue keeps only what the answer needs
    Instant at;              // the `now` of the feed() that read it
  };
  /// Returns a request that has no answer yet.
  Asked asked(std::uint64_t number) const;
  bool is_first(std::uint64_t number) const { return number + waiting() == next_number_; }
  /// Gives a request its answer, and appends all answers whose turn has come to `out`. To save a
  /// copy, the caller may append the first request's answer itself, and pass an empty one.
  void complete(std::uint64_t number, std::size_t value_bytes, Bytes&& answer, Bytes& out);

  // --- deferred reads ---

  /// Replaces the answer to a get whose reply exceeds the output budget. The get then counts as not
  /// submitted. All later gets count so too, even those that have their answers.
  void defer(std::uint64_t number);
  /// Returns true if an earlier get was deferred, or may take effect after this one. Then the owner
  /// must defer this one.
  bool overtakes(std::uint64_t number) const;
  /// Returns true if overtakes() must see the replies in the order in which the service gave them.
  bool needs_replies_in_order() const {
    return order_ != Service::Order::kept && !has_writes_in_flight_ && unanswered_ > 1;
  }
  enum class Position : bool { front, behind };
  /// An answer or defer() must follow. The get at the front must get its answer, so that the
  /// conversation makes progress.
  using Resubmit = std::function<void(std::uint64_t number, Command& get, Position position)>;
  /// Submits deferred gets again, when all other answers are there: the first, and as many more as
  /// will probably have answers of at most `space_bytes` together.
  void resubmit_deferred(std::size_t space_bytes, const Resubmit& resubmit);

 private:
  struct Waiting {
    enum class State : std::uint8_t { asked, answered, deferred };

    Command command;  // origin and verb; for a get the key; in the legacy dialect key and value too
    Instant at{};
    Bytes answer;  // the formatted answer, while it waits for earlier ones
    std::uint32_t asked_bytes = 0;
    State state = State::asked;
    bool may_be_deferred = false;  // a get that was not answered at once
  };

  bool conflicts(const wire::LineRequest& request) const;
  bool has_write_in_flight(ByteView key) const;
  void remember_keys(const Command& write);
  void flush_answered(Bytes& out);
  void adapt_read_limit(std::size_t answer_bytes);
  void drop_answers_from(std::size_t index);
  std::size_t waiting() const { return waiting_.size() - waiting_begin_; }
  std::size_t index_of(std::uint64_t number) const;

  std::vector<Waiting> waiting_;  // consecutive numbers, the last is next_number_ - 1
  std::size_t waiting_begin_ = 0;
  std::uint64_t next_number_ = 1;
  std::size_t parked_bytes_ = 0;          // the size of all answers in waiting_
  std::size_t longest_answer_bytes_ = 0;  // the longest recent answer to a get
  const std::size_t answer_bytes_wanted_;
  /// Only for Order::none: maps a key's hash to the number of the last write that named it.
  std::unique_ptr<std::unordered_map<std::uint64_t, std::uint64_t>> last_writes_;
  std::uint32_t asked_bytes_ = 0;  // of the unanswered writes
  std::uint16_t unanswered_ = 0;
  std::uint16_t reads_max_ = in_flight_first;
  std::uint16_t deferred_ = 0;         // this many entries of waiting_ must be submitted again
  bool has_writes_in_flight_ = false;  // the unanswered requests are changes, not reads
  Service::Order order_ = Service::Order::kept;
};

}  // namespace kv::dialects
