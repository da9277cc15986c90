// The requests of one client in any protocol: each takes effect at one moment, in their order. The
// protocols are derived classes (resp_conversation.h, memcache_conversation.h).
//
// The store executes most requests itself. Those that have arrived together go to it as one program
// (common/kv/program.h), so a pipeline waits only once. Any other request is a job of the Runner.
// At a replica, scripts and their like wait in the same queue, and go to the Runner as one list of
// jobs. One program, job or list is under way at a time: nothing else keeps the order in all three
// protocols.
//
// It has no socket, clock or thread: the owner passes in bytes and replies. Used from one thread.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string_view>
#include <vector>

#include "common/core/bytes.h"
#include "common/dialects/attempts.h"
#include "common/dialects/parsers/short_request.h"
#include "common/dialects/runner.h"
#include "common/kv/local_service.h"
#include "common/store/store.h"

namespace kv::dialects {

/// What a conversation needs from its connection.
class Owner {
 public:
  /// Of this thread. It has the service.
  virtual Runner& runner() = 0;
  /// A function for any thread. The reply that it gets comes to the conversation's answer(), but
  /// never while feed() or answer() runs.
  virtual Service::Done later() = 0;
  /// Called before each request. False: no more requests for now.
  virtual bool may_continue() = 0;
  /// False: too many answers wait for the client.
  virtual bool has_output_space() = 0;
  /// The input was no valid request.
  virtual void malformed(std::size_t bytes) = 0;

  // Only for Redis's clients that wait for changes:

  /// A function for any thread, also after the connection's end. It causes a feed() soon.
  virtual std::function<void()> waker() {
    return [] {};
  }
  /// Causes a feed() at that time, instead of the one that was planned before.
  virtual void wake_at(Instant /*at*/) {}

  // For the log:

  /// A request begins that may change this key of database 0, or any key if it is empty. `put`
  /// stores a value that never expires, `erase` only removes, and `update` may do anything.
  virtual void write_begins(Verb /*verb*/, ByteView /*key*/) {}
  /// A request has ended, but may still take effect.
  virtual void outcome_is_unknown() {}

 protected:
  ~Owner() = default;
};

class Conversation {
 public:
  /// A program gets no further requests when it has so many, or so many bytes.
  static constexpr std::size_t requests_together_max = 1024;
  static constexpr std::size_t program_bytes_enough = 256 * 1024;
  /// A local store that wants no pipelines gets so many requests at once.
  static constexpr std::size_t single_requests_max = 16;

  enum class State : std::uint8_t {
    need_input,  // all complete requests have begun; ready for more bytes
    paused,      // the owner wanted to stop; call feed() again
    full,        // the next request must wait; call feed() again after an answer
    finished,    // reads no more: close when quiet() and the output is sent
  };

  /// What a client's wait for changes means for its next request.
  enum class Listening : std::uint8_t {
    lets_continue,
    blocks,
    is_lost,  // it has missed messages, and only a closed connection can tell it so
  };
  struct Urgency {
    bool may_wait;   // false: a request that waits for changes must end
    bool has_input;  // a request may be next
  };
  /// A request stops waiting for changes when so much input is behind it.
  static constexpr std::size_t blocked_bytes_max = 64 * 1024;

  Conversation() = default;
  Conversation(const Conversation&) = delete;
  Conversation& operator=(const Conversation&) = delete;
  virtual ~Conversation() = default;

  /// Reads more input. Appends the answers whose turn has come to `out`.
  State feed(ByteView bytes, Bytes& out, Owner& owner);
  /// See Owner::later(). Call feed() after it.
  void answer(const ReplyView& reply, Bytes& out, Owner& owner);
  /// No more bytes will come. An incomplete request is dropped.
  void end_input() { input_ended_ = true; }
  /// Drops all requests that have not begun.
  void close_input();

  bool quiet() const { return queued_.empty() && !job_; }
  /// 1 while an answer() is still to come.
  std::size_t unanswered() const { return sent_ > 0 || job_ ? 1 : 0; }
  std::size_t held_bytes() const { return held_.size(); }
  /// Of the requests that wait for EXEC or for the store.
  virtual std::size_t queued_bytes() const { return requests_.size(); }
  /// The error for a client that is closed for a lack of memory.
  virtual Bytes memory_error(std::string_view why) const = 0;
  std::string_view ending() const { return ending_; }
  /// Whether the client has yet to give the password.
  virtual bool is_stranger() const { return false; }
  /// Whether the client waits for changes. Then its silence is no fault.
  virtual bool is_listening() const { return false; }

 protected:
  enum class Found : std::uint8_t { whole, partial, broken };

  /// Looks for a request at the front of `bytes`. Broken: its answer is in `out`, and it is the
  /// last. The functions below are about the request that it has found.
  virtual Found look(ByteView bytes, Bytes& out) = 0;
  virtual std::size_t request_bytes() const = 0;
  /// After Found::partial: how many of the `bytes` at the front the next look() won't get.
  virtual std::size_t skip(std::size_t /*bytes*/) { return 0; }
  /// Forgets the request.
  virtual void next_request() = 0;

  /// Whether the store executes it.
  virtual bool is_builtin(ByteView bytes) = 0;
  /// Appends it as a Request. Returns whether it may write.
  virtual bool append_builtin(ByteView bytes, Bytes& out) = 0;
  /// Calls Owner::write_begins() for each key that it may change.
  virtual void announce_writes(ByteView /*bytes*/, Owner& /*owner*/) {}

  // Only for Redis's pipelines:

  /// Whether it is a job that can wait in the queue. append_builtin() appends it too.
  virtual bool is_pipelined_job(ByteView /*bytes*/) { return false; }
  /// Makes a job of any Request of the queue. False if only the store can execute it.
  virtual bool make_job(const Request& /*request*/, Job& /*job*/) { return false; }
  /// Whether it is a job that needs neither the store nor the outcome of earlier requests.
  virtual bool may_run_ahead(ByteView /*bytes*/) { return false; }

  // For all others: see Job.
  virtual void describe(ByteView /*bytes*/, Job& /*job*/) {}
  virtual void run(ByteView bytes, commands::Workspace& items, Bytes& out, Owner& owner) = 0;
  /// The last run counts.
  virtual void done() = 0;
  /// No run counts: writes the error.
  virtual void fail(const ReplyView& reply, Bytes& out) = 0;

  /// A shortcut for a get or set of database 0 at the front of `bytes`. False is always right.
  virtual bool read_short(ByteView bytes, PlainRequest& request) const = 0;
  /// Its answer; `found` and `flags` are those of the string that a get has found.
  virtual void answer_short(const PlainRequest& request, const std::optional<ByteView>& found,
                            std::uint32_t flags, Bytes& out) = 0;

  /// While is_listening(): writes what has come.
  virtual Listening listen(Bytes& /*out*/, Owner& /*owner*/, Urgency /*urgency*/) {
    return Listening::lets_continue;
  }

  /// Ends the conversation when all requests are answered.
  void finish(std::string_view why) { ending_ = why; }

 private:
  class Answers;
  enum class Route : std::uint8_t { store, pipelined_job, job_ahead, single_job };
  struct Queued {
    std::size_t bytes;  // in requests_
    bool writes;
    bool is_job;
    std::size_t early_bytes = 0;  // in early_answers_: they follow its answer
  };

  State serve(Bytes& out, Owner& owner);
  std::optional<State> serve_listener(Bytes& out, Owner& owner);
  std::optional<State> take_requests(Bytes& out, Owner& owner);
  Route route_of_request(const Service& service);
  void queue(bool is_job);
  void consume();
  void take(ByteView bytes);
  void keep_rest();

  void serve_plain(LocalService& store, Bytes& out, Owner& owner);

  void send(Bytes& out, Owner& owner);
  void write_program(std::size_t count, Command& command) const;
  void hear(const ReplyView& reply, Bytes& out, Runner& runner);
  void resize_programs(std::size_t sent, std::size_t done);
  void refuse(std::size_t count, const ReplyView& reply, Bytes& out);
  template <typename WriteAnswer>
  void answer_queued(std::size_t count, Bytes& out, WriteAnswer write_answer);
  void drop(std::size_t count);

  void begin_job(Bytes& out, Owner& owner);
  void end_job(Bytes& out);
  void run_ahead(Owner& owner);
  void begin_queued_jobs(Bytes& out, Owner& owner);
  void end_queued_jobs(Bytes& out);

  std::size_t look_ahead_ = 1;  // plain requests to read at once
  Bytes held_;                  // input kept from earlier feeds
  ByteView unread_;             // of held_, or, during a feed(), of the bytes given
  Bytes requests_;              // for the store, each with its length
  std::vector<Queued> queued_;
  std::size_t sent_ = 0;          // the first of them, which are under way
  std::vector<Job> queued_jobs_;  // those, if the Runner has them
  Bytes early_answers_;           // of the requests that ran ahead
  // How the queued requests are sent after a refusal, or after the store has stopped early.
  std::size_t sent_max_ = requests_together_max;
  std::size_t jobs_max_ = Runner::jobs_together_max;
  bool may_mix_ = true;                     // reads and writes
  std::uint8_t programs_until_growth_ = 0;  // of sent_max_
  Attempts attempts_;
  std::unique_ptr<Job> job_;
  std::string_view ending_;
  bool input_ended_ = false;
  bool input_closed_ = false;
};

}  // namespace kv::dialects
