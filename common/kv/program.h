// A program is the value of Verb::view and Verb::update. It takes effect at one moment. There are
// two kinds:
// - Requests of Redis's and memcached's clients, as their words. The store executes them in order
//   (commands/call.h), and formats their answers.
// - Questions and writes, for what runs at a front door: scripts (common/dialects/runner.h).
//   The writes happen only if the guarding questions still have the same answers.
//
// A guarded program can lose to faster writers again and again. So when it fails, it may reserve
// its keys for reservation_ms. Younger programs that would write them fail meanwhile, and hosts
// hold back other writes (common/replica/loop/requests/key_reservations.h).
//
// docs/STORAGE.md has the bytes.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "common/core/bytes.h"
#include "common/kv/command.h"
#include "common/kv/items/items.h"

namespace kv {

/// Of one request, or of the questions and writes of one program.
inline constexpr std::size_t program_bytes_max = batch_bytes_max;
inline constexpr std::uint64_t reservation_ms = 1000;
inline constexpr std::uint64_t long_reservation_ms = 2000;
/// For a service without a store, whose transactions may be short.
inline constexpr std::size_t reserved_keys_max = 32;
/// How many requests of a front door can share one guarded program.
inline constexpr std::size_t program_steps_max = 64;

/// What the front door knows about earlier attempts of a program.
struct Attempt {
  std::uint64_t since_ms = 0;          // the store's time at its first failure; 0: none
  std::uint64_t id = 0;                // of its reservation
  std::vector<Bytes> keys_to_reserve;  // stored keys: a failure reserves them, a success frees them
  bool ignores_reservations = false;
  bool stays = false;  // the replica that is asked executes it
  // From feature level 2 on:
  bool wants_all_keys = false;  // it reserves the whole store
  bool wants_long_reservation = false;
};

/// As a request's first byte: how its words are read, and its answers written.
enum class Dialect : std::uint8_t { memcache, resp2 = 2, resp3 };

struct WatchedKey {
  ByteView key;               // stored
  std::uint64_t version = 0;  // see Found
};

/// One command, or those of a MULTI.
struct Request {
  Dialect dialect = Dialect::resp2;
  unsigned database = 0;
  std::uint64_t seed = 0;  // for RANDOMKEY
  bool is_multi = false;
  std::vector<WatchedKey> watched;
  ByteView commands;  // see append_words(). memcached's data is its last word
};

struct Question {
  enum class Kind : std::uint8_t {
    key,        // `text` is a stored key. Its answer: the version as a varint, the stored value
    short_key,  // the same, but a long value gives no answer
    list,       // `text` is a Scan. Its answer: a page
    totals,     // its answer: the numbers of Totals
    revisions,  // of a stored key. Its answer: the store's, the key's, and the SkippedRevisions
  };
  static constexpr std::size_t short_bytes_max = 16 * 1024;

  Kind kind = Kind::key;
  ByteView text;
  /// Not 0: it is a guard. The answer had this version, and comes again only if it has changed.
  std::uint64_t version = 0;
};

struct Program {
  Attempt attempt;
  bool is_guarded = false;
  /// Each with its length. In a guarded program, they give its writes: see commands/replay.h.
  ByteView requests;
  std::vector<Question> questions;
  /// Only `flushed`, `events` and `writes`. Their revisions are those of a workspace that began at
  /// oldest_revision. From feature level 2 on, each becomes a revision of its own.
  Changes changes;
  /// It only asks for Reply::view. In phase 3, the keys of its questions are decided in that view.
  bool wants_view = false;
  /// The time that its run has seen; 0: none. See stamp_for_execution().
  std::uint64_t run_ms = 0;
  /// How far `run_ms` was ahead of UTC. The `requests` need it, from feature level 5 on.
  std::uint64_t run_ahead_ms = 0;
  /// Of the writes that the `requests` of a guarded program must give.
  std::uint64_t writes_hash = 0;
};

/// The value of a program's reply.
struct ProgramReply {
  std::uint64_t now_ms = 0;
  /// How many requests were executed: at least one, unless another program has reserved a key. The
  /// store stops early after long values. For a guarded program: 1 if its writes happened.
  std::uint64_t done = 0;
  /// The answers of the requests. Or for each question a string, which is empty if it has no new
  /// answer; none at all if the guards held and there were writes. From feature level 2 on, one
  /// more string follows if it has failed despite its reservation.
  ByteView answers;
  std::uint64_t ahead_ms = 0;  // how far `now_ms` is ahead of UTC
};

void append_words(Bytes& out, std::span<const ByteView> words);
void append_words(Bytes& out, std::span<const ByteView> words, ByteView last_word);
/// Takes one command from the front. False at the end, or if it is damaged.
bool read_words(ByteView& commands, std::vector<ByteView>& words);
/// `words` is a buffer of the caller.
std::size_t count_commands(const Request& request, std::vector<ByteView>& words);

/// Appends everything except `request.commands`, which follow it.
void begin_request(Bytes& out, const Request& request);
/// Sets every field. False if it is damaged.
bool read_request(ByteView bytes, Request& request);

void append_program(Bytes& out, const Program& program);
/// Its views point into `bytes`.
std::optional<Program> program_of(ByteView bytes);
/// Only the attempt.
std::optional<Attempt> attempt_of(ByteView bytes);
/// Program::requests, if the command is a program of requests that has not failed yet. Else empty.
ByteView first_attempt_requests(const Command& command);
bool asks_for_view(const Command& command);
/// From feature level 2 on, a guarded program is executed at the time of its run, unless the
/// store's own time is later. So an item that has expired meanwhile, and that nobody has seen
/// expired, does not make it fail. `store_ms` is Store::time_ms().
Stamp stamp_for_execution(const Command& command, std::uint64_t store_ms);

void append_reply(Bytes& out, const ProgramReply& reply);
std::optional<ProgramReply> program_reply_of(ByteView bytes);

/// Some keys of database 0, for clients.
struct KeyPage {
  Status status = Status::ok;
  std::string why{};
  std::vector<std::string> keys{};  // in no useful order; a page may have none
  std::uint64_t next = 0;           // 0: this was the last page

  static void fields(auto& self, auto& visit) {
    visit("status", self.status);
    visit("why", self.why);
    visit("keys", self.keys);
    visit("next", self.next);
  }
};
/// Asks for that page. It is a program, because Verb::scan does not know the cluster's clock.
Command key_page_command(std::uint64_t from, std::size_t keys_max = scan_keys_max);
/// The same for a page that leaves out other keys: see Scan::matching_keys.
Command prefix_page_command(ByteView prefix, std::uint64_t from);
/// The keys in its reply that begin with `prefix`.
KeyPage key_page_of(const Reply& reply, ByteView prefix);

/// The version of a page: a hash that is never 0 and does not depend on the order of its keys.
std::uint64_t version_of(const ScanPage& page);

}  // namespace kv
