// Commands and replies are the same in every phase and every dialect.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <type_traits>
#include <vector>

#include "common/kv/failure_reason.h"
#include "common/kv/feature_level.h"
#include "common/kv/verbs.h"

namespace kv {

class StoreView;

/// A key may hold any bytes. The line protocol has a lower limit: wire::line_key_bytes_max.
inline constexpr std::size_t key_bytes_max = 4096;
inline constexpr std::size_t value_bytes_max = 1024 * 1024;
/// This limits the guards and writes of one batch together.
inline constexpr std::size_t batch_parts_max = 1024;
/// This limits the keys and values of one batch together.
inline constexpr std::size_t batch_bytes_max = 4 * value_bytes_max;
/// The longest batch, counted as in bytes_of(), with some reserve. Replicas refuse a longer
/// command. If it did not fit into a message between them, it would block all later commands.
inline constexpr std::size_t command_bytes_max = batch_bytes_max + value_bytes_max;
/// The longest finite lifetime of a value: about 300 years.
inline constexpr std::uint64_t lives_ms_max = 10'000'000'000'000;
/// The limit of each part of an operation's ID (`client` and `sequence`) in a client's dialect.
inline constexpr std::size_t origin_part_bytes_max = 64;

/// A revision rises with every change of a key, also across a delete. Revisions of different keys
/// say nothing about each other.
using Revision = std::uint64_t;
/// The revision of everything that was written without a Stamp, such as all data of version 0.2.0.
inline constexpr Revision oldest_revision = 1;

/// Tells fields() whether to leave out the remaining fields, which 0.2.0 did not have. Unused ones
/// are not written, so bytes and checksums stay as they were. A reader always looks for them.
template <typename Self>
constexpr bool ends_here(Self&, bool rest_is_unused) {
  return std::is_const_v<Self> && rest_is_unused;
}

/// How an operation ended. The first three tell what the store found. After the others the store is
/// unchanged, except after `unknown`.
enum class Status : std::uint8_t {
  ok,
  not_found,
  conflict,     // a comparison failed; nothing was changed
  bad_request,  // malformed or too long; nothing was changed
  aborted,      // certainly not executed; safe to retry
  unavailable,  // certainly not executed
  unknown,      // may have been executed: it timed out, or its session expired
};
constexpr Status last_of(Status) {
  return Status::unknown;
}

constexpr std::string_view name_of(Status status) {
  switch (status) {
    case Status::ok:
      return "ok";
    case Status::not_found:
      return "not_found";
    case Status::conflict:
      return "conflict";
    case Status::bad_request:
      return "bad_request";
    case Status::aborted:
      return "aborted";
    case Status::unavailable:
      return "unavailable";
    case Status::unknown:
      return "unknown";
  }
  return "?";
}

/// The ID of an operation. With it, the store executes an operation once, however often the client
/// sends it.
///
/// A client that numbers its operations 1, 2, 3 … is {client, sequence}. If the second part of an
/// ID is not such a number, `client` holds the whole ID and `sequence` is 0.
struct Origin {
  std::string client;          // empty: the client gave no ID, so every request is a new operation
  std::uint64_t sequence = 0;  // without a client: a number for the logs, or 0
  std::uint64_t first_outstanding = 0;  // the client has all replies below this number; 0: unknown

  bool operator==(const Origin&) const = default;
  static void fields(auto& self, auto& visit) {
    visit("client", self.client);
    visit("sequence", self.sequence);
    visit("first_outstanding", self.first_outstanding);
  }
};

/// A condition of a batch: `key` holds `value` (matches() in item.h), or, with `absent`, nothing.
struct Guard {
  std::string key;
  std::string value;
  bool absent = false;
  /// Not 0: the key has not changed since a reply gave this revision. `value` is ignored.
  Revision revision = 0;

  bool operator==(const Guard&) const = default;
  static void fields(auto& self, auto& visit) {
    visit("key", self.key);
    visit("value", self.value);
    visit("absent", self.absent);
    if (!ends_here(self, self.revision == 0)) {
      visit("revision", self.revision);
    }
  }
};

/// A change of a batch: `key` becomes `value`, or, with `erase`, nothing.
struct Write {
  std::string key;
  std::string value;
  bool erase = false;

  bool operator==(const Write&) const = default;
  static void fields(auto& self, auto& visit) {
    visit("key", self.key);
    visit("value", self.value);
    visit("erase", self.erase);
  }
};

/// What a replica's host adds to a command, so that all replicas execute it alike.
struct Stamp {
  static constexpr std::uint64_t time_unknown = 1;

  std::uint64_t now_ms = 0;      // see items/store_time.h; 0: there is no stamp
  std::uint64_t memory_max = 0;  // from this size of the store on, it must not grow; 0: no limit
  FeatureLevel feature_level = first_feature_level;  // the command follows this level's rules
  std::uint64_t ahead_ms = 0;  // how far `now_ms` is ahead of UTC; 0 below level 5

  bool operator==(const Stamp&) const = default;
};

/// Reuse one object to read many commands: its strings keep their capacity.
struct Command {
  Verb verb = Verb::get;
  Origin origin;
  std::string key;
  std::string value;            // put, compare_and_set: the new value; scan: see scan.h
  std::string expected;         // compare_and_set: the value that must be there now
  std::vector<Guard> guards;    // a batch's conditions, which must all hold
  std::vector<Write> writes;    // a batch's writes, applied in this order
  std::uint64_t lives_ms = 0;   // how long the values that it writes live; 0: for ever
  bool wants_revision = false;  // the reply must have the revision
  /// Without a stamp, a replica follows the rules of 0.2.0: nothing expires, values are in their
  /// stored form (item.h), and the two fields above are ignored.
  Stamp stamp{};

  bool operator==(const Command&) const = default;
  static void fields(auto& self, auto& visit) {
    visit("verb", self.verb);
    visit("origin", self.origin);
    visit("key", self.key);
    visit("value", self.value);
    visit("expected", self.expected);
    visit("guards", self.guards);
    visit("writes", self.writes);
    if (!ends_here(self, self.stamp == Stamp{} && self.lives_ms == 0 && !self.wants_revision)) {
      visit("now_ms", self.stamp.now_ms);
      visit("memory_max", self.stamp.memory_max);
      visit("lives_ms", self.lives_ms);
      visit("wants_revision", self.wants_revision);
      if (!ends_here(self,
                     self.stamp.feature_level == first_feature_level && self.stamp.ahead_ms == 0)) {
        visit("feature_level", self.stamp.feature_level);
        if (!ends_here(self, self.stamp.ahead_ms == 0)) {
          visit("ahead_ms", self.stamp.ahead_ms);
        }
      }
    }
  }
};

/// Resets every field; strings keep their capacity. Call it before reading into a used command,
/// because an encoding can leave fields out.
inline void reset(Command& command) {
  command.verb = Verb::get;
  command.origin.client.clear();
  command.origin.sequence = command.origin.first_outstanding = 0;
  command.key.clear();
  command.value.clear();
  command.expected.clear();
  command.guards.clear();
  command.writes.clear();
  command.lives_ms = 0;
  command.wants_revision = false;
  command.stamp = {};
}

/// A Reply whose strings belong to someone else. Use it at once; copy what you keep.
struct ReplyView {
  Status status = Status::ok;
  FailureReason reason = FailureReason::other;  // here it takes no space
  std::string_view value;
  std::string_view why;
  Revision revision = 0;

  static constexpr ReplyView failure(Status status, FailureReason reason) {
    return {.status = status, .reason = reason, .value = {}, .why = words_of(reason)};
  }
  static void fields(auto& self, auto& visit) {  // the same fields as Reply
    visit("status", self.status);
    visit("value", self.value);
    visit("why", self.why);
    if (!ends_here(self, self.revision == 0)) {
      visit("revision", self.revision);
    }
  }
};

struct Reply {
  Status status = Status::ok;
  std::string value;  // the value that an ok get found; the page of a scan; a program's answer
  std::string why;    // for bad_request and worse: the reason, in one line
  /// The code of `why`. Set or copy the two together. It is not encoded: a reader finds it again.
  FailureReason reason = FailureReason::other;
  /// If the command wants it, this is the revision of its key afterwards, or of all that a batch
  /// wrote.
  Revision revision = 0;
  /// The view, if the program asks for one (program.h). It stays in this process.
  std::shared_ptr<StoreView> view{};

  static Reply copy_of(const ReplyView& from) {
    return {from.status, std::string{from.value}, std::string{from.why}, from.reason,
            from.revision};
  }
  static Reply failure(Status status, FailureReason reason) {
    return copy_of(ReplyView::failure(status, reason));
  }
  operator ReplyView() const { return {status, reason, value, why, revision}; }
  bool operator==(const Reply&) const = default;
  static void fields(auto& self, auto& visit) {
    visit("status", self.status);
    visit("value", self.value);
    visit("why", self.why);
    decode_reason(self);
    if (!ends_here(self, self.revision == 0)) {
      visit("revision", self.revision);
    }
  }
};

/// Makes a used reply an empty `ok`; strings keep their capacity.
inline void reset(Reply& reply) {
  reply.status = Status::ok;
  reply.value.clear();
  reply.why.clear();
  reply.reason = FailureReason::other;
  reply.revision = 0;
}

}  // namespace kv
