// The requests of one client in any protocol: it executes them in order, waits for what they need,
// and answers in order. The protocols are derived classes (resp_conversation.h,
// memcache_conversation.h).
//
// A plain request is one command to the store, and the reply is the answer. Any other request runs
// in a Transaction. Plain reads run beside plain reads, and plain writes beside plain writes, so a
// pipeline of them waits only once. Any other request waits until all earlier ones are answered,
// and later ones wait for it.
//
// It has no socket, clock or thread: the owner passes in bytes, times and replies. Used from one
// thread.
#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/commands/pending_items.h"
#include "common/commands/transaction.h"
#include "common/core/bytes.h"
#include "common/kv/service.h"
#include "common/kv/store.h"
#include "common/wire/short_request.h"

namespace kv::commands {

/// What a conversation needs from its connection.
class Owner {
 public:
  /// The store: items() with kinds, ends and flags, values() with values only
  /// (sockets::ValueService).
  virtual Service& items() = 0;
  virtual Service& values() = 0;
  /// The commits under way of all conversations of this thread.
  virtual PendingItems& pending() = 0;
  /// The reply comes later through answer(number, …), never while feed() or answer() runs.
  virtual void ask(Service& service, std::uint64_t number, const Command& command) = 0;
  /// The store behind both, if plain reads and writes may go there directly; else null.
  virtual Store* near_store() { return nullptr; }
  /// Called before each request. False: no more requests for now.
  virtual bool may_go_on() = 0;
  /// The input was no valid request.
  virtual void malformed(std::size_t bytes) = 0;
  virtual std::uint64_t now_ms() = 0;
  /// The processor time that this thread has used, for the Budget of a request.
  virtual Duration cpu_time() = 0;

 protected:
  ~Owner() = default;
};

class Conversation {
 public:
  /// How many plain requests may wait for answers.
  static constexpr std::size_t plain_most = 256;
  /// How many reads may wait while the length of answers is not known; see limit_reads().
  static constexpr std::size_t reads_first = 16;
  /// How often a request runs again because others changed what it had read.
  static constexpr int runs_max = 1000;
  /// Plain writes up to this size are asked again if the store aborts them.
  static constexpr std::size_t repeated_bytes_max = 4096;
  /// Short requests whose entries are fetched into the CPU's caches at once.
  static constexpr std::size_t short_most = 16;
  /// How many reads of one request may be under way.
  static constexpr std::size_t reads_at_once = 64;

  enum class State : std::uint8_t {
    hungry,    // all complete requests have begun; ready for more bytes
    paused,    // the owner wanted to stop; call feed() again
    full,      // the next request must wait; call feed() again after an answer
    finished,  // reads no more: close when quiet() and the output is sent
  };

  explicit Conversation(std::size_t answer_bytes_wanted)
      : answer_bytes_wanted_(answer_bytes_wanted) {}
  Conversation(const Conversation&) = delete;
  Conversation& operator=(const Conversation&) = delete;
  virtual ~Conversation() = default;

  /// Reads more input. Appends the answers whose turn has come to `out`.
  State feed(ByteView bytes, Bytes& out, Owner& owner);
  /// The reply to the owner's ask() with this number.
  void answer(std::uint64_t number, const ReplyView& reply, Bytes& out, Owner& owner);
  /// No more bytes will come. An incomplete request is dropped.
  void end_input() { input_ended_ = true; }
  /// Drops all requests that have not begun.
  void close_input();
  /// The client is gone: only waits for what is under way.
  void abandon() { abandoned_ = true; }

  bool quiet() const { return waiting_.empty() && !running_; }
  /// Commands whose answer() is still to come.
  std::size_t unanswered() const { return unanswered_; }
  std::size_t parked_bytes() const { return parked_bytes_; }
  std::size_t held_bytes() const { return held_.size(); }
  std::string_view ending() const { return ending_; }

 protected:
  enum class Found : std::uint8_t { whole, partial, broken };
  /// How a plain request's reply becomes its answer.
  using Format = void (*)(const ReplyView& reply, int version, Bytes& out);
  struct Plain {
    Command command;
    Format format = nullptr;
    int version = 0;
    bool through_values = false;
  };

  /// Looks for a request at the front of `bytes`. Broken: its answer is in `out`, and it is the
  /// last.
  virtual Found look(ByteView bytes, Bytes& out) = 0;
  /// How many bytes the whole request takes.
  virtual std::size_t request_bytes() const = 0;
  /// Whether the request that was found is a plain one: then sets every field.
  virtual bool is_plain(ByteView bytes, Plain& plain) = 0;
  /// A shortcut for a get or set at the front of `bytes` that depends on nothing before it. False
  /// is always right.
  virtual bool read_short(ByteView bytes, wire::ShortRequest& request) const = 0;
  /// Its answer; `found` is what a get has found.
  virtual void answer_short(const wire::ShortRequest& request, std::optional<ByteView> found,
                            Bytes& out) = 0;
  /// Executes the request that was found. May be called again: the result is the same if nothing
  /// has changed.
  virtual void run(ByteView bytes, Transaction& transaction, Bytes& out) = 0;
  /// The changes of run() are committed. False: the request has more steps, call run() again.
  virtual bool done() = 0;
  /// The request can't be executed: writes the error.
  virtual void fail(const ReplyView& reply, Bytes& out) = 0;
  /// Forgets the request that was found.
  virtual void next_request() = 0;

  /// Ends the conversation when all requests are answered.
  void finish(std::string_view why) { ending_ = why; }

 private:
  struct Waiting {
    Format format;
    int version;
    bool reads;
    bool through_values;
    Command write;  // without its value if that is long
    int runs = 0;   // how often it was aborted
    Status status = Status::ok;
    enum class Stage : std::uint8_t { asked, overtaken, answered } stage = Stage::asked;
    Bytes answer;
  };
  /// A request that runs, or waits for what it needs.
  struct Running {
    explicit Running(Owner& owner)
        : transaction(owner.items(), owner.pending(),
                      Budget{[&owner] { return owner.cpu_time(); }}) {}
    Transaction transaction;
    Bytes answer;
    int runs = 0;
    std::optional<Command> commit;  // it is under way
    std::uint64_t commit_number = 0;
    std::uint64_t first = 0;     // of `asked`: the number
    std::vector<Command> asked;  // reads
    std::size_t asked_unanswered = 0;
  };

  void serve_near(Store& store, Bytes& out, Owner& owner);
  bool serve_short(const wire::ShortRequest& request, const HashedKey& key, Store& store,
                   Bytes& out, Owner& owner);
  bool serve_next(Bytes& out, Owner& owner, State& state);
  bool serve_plain(const Plain& plain, Bytes& out, Owner& owner);
  void run_on(Bytes& out, Owner& owner);
  bool read_more(Owner& owner);
  bool commit(Bytes& out, Owner& owner);
  bool end_commit(const ReplyView& reply, Owner& owner);
  bool committed(const ReplyView& reply, Bytes& out);
  void end_request(Bytes& out);
  void consume();
  void take(ByteView bytes);
  void keep_rest();
  void answer_plain(std::uint64_t number, const ReplyView& reply, Bytes& out, Owner& owner);
  bool begin_again(std::size_t place, Owner& owner);
  void end_plain(std::size_t place, const ReplyView& reply);
  void limit_reads(std::size_t answer_bytes);

  std::size_t look_ahead_ = 1;  // short requests to read at once
  Bytes held_;                  // input kept from earlier feeds
  ByteView unread_;             // of held_, or, during a feed(), of the bytes given
  std::deque<Waiting> waiting_;
  std::uint64_t next_number_ = 1;  // of the last in waiting_: one less
  std::size_t unanswered_ = 0;
  std::size_t parked_bytes_ = 0;
  std::size_t overtaken_ = 0;  // of waiting_
  std::size_t longest_ = 0;    // recent answer to a plain read
  std::size_t reads_most_ = reads_first;
  const std::size_t answer_bytes_wanted_;
  std::optional<Running> running_;
  Plain plain_;  // kept for its capacity
  std::string_view ending_;
  bool input_ended_ = false;
  bool abandoned_ = false;
};

}  // namespace kv::commands
