// Commands and replies: the same in every phase and every dialect.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace kv {

/// Why a write is refused where a server has a limit to its store's memory.
inline constexpr const char* why_store_is_full =
    "the store is full (--memory-max): it takes deletes alone";

/// Of any bytes. The line protocol names shorter ones only: wire::line_key_bytes_max.
inline constexpr std::size_t key_bytes_max = 4096;
inline constexpr std::size_t value_bytes_max = 1024 * 1024;
/// Guards and writes of one batch together.
inline constexpr std::size_t batch_parts_max = 1024;
/// Keys and values of one batch together.
inline constexpr std::size_t batch_bytes_max = 4 * value_bytes_max;
/// The longest batch, counted as in bytes_of(), with some reserve. Replicas refuse a longer
/// command: one that fits in no message between them would block all later ones.
inline constexpr std::size_t command_bytes_max = batch_bytes_max + value_bytes_max;
/// How long a value may live, if not for ever: some 300 years.
inline constexpr std::uint64_t lives_ms_max = 10'000'000'000'000;
/// The limit of each part of an operation's ID (`client` and `sequence`) in a client's dialect.
inline constexpr std::size_t origin_part_bytes_max = 64;

enum class Verb : std::uint8_t { get, put, erase, compare_and_set, batch, ping, scan };
constexpr Verb last_of(Verb) {
  return Verb::scan;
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

constexpr std::string_view name_of(Verb verb) {
  switch (verb) {
    case Verb::get:
      return "get";
    case Verb::put:
      return "put";
    case Verb::erase:
      return "delete";
    case Verb::compare_and_set:
      return "cas";
    case Verb::batch:
      return "batch";
    case Verb::ping:
      return "ping";
    case Verb::scan:
      return "scan";
  }
  return "?";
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

  bool operator==(const Guard&) const = default;
  static void fields(auto& self, auto& visit) {
    visit("key", self.key);
    visit("value", self.value);
    visit("absent", self.absent);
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

/// Reuse one object to read many commands: its strings keep their capacity.
struct Command {
  Verb verb = Verb::get;
  Origin origin;
  std::string key;
  std::string value;          // put, compare_and_set: the new value; scan: see scan.h
  std::string expected;       // compare_and_set: the value that must be there now
  std::vector<Guard> guards;  // batch: all must hold …
  std::vector<Write> writes;  // … then all of these happen, in this order
  /// put, compare_and_set: how long the new value lives; 0: for ever. Only a server's doors use it:
  /// they turn it into an end (common/kv/item.h). Stores and logs don't know it.
  std::uint64_t lives_ms = 0;

  bool operator==(const Command&) const = default;
  static void fields(auto& self, auto& visit) {
    visit("verb", self.verb);
    visit("origin", self.origin);
    visit("key", self.key);
    visit("value", self.value);
    visit("expected", self.expected);
    visit("guards", self.guards);
    visit("writes", self.writes);
  }
};

constexpr bool changes_something(Verb verb) {
  return verb != Verb::get && verb != Verb::ping && verb != Verb::scan;
}

/// A Reply whose strings belong to someone else. Use it at once; copy what you keep.
struct ReplyView {
  Status status = Status::ok;
  std::string_view value;
  std::string_view why;

  static void fields(auto& self, auto& visit) {  // the same fields as Reply
    visit("status", self.status);
    visit("value", self.value);
    visit("why", self.why);
  }
};

struct Reply {
  Status status = Status::ok;
  std::string value;  // the value that an ok get found; the page of a scan
  std::string why;    // for bad_request and worse: the reason, in one line

  operator ReplyView() const { return {status, value, why}; }
  bool operator==(const Reply&) const = default;
  static void fields(auto& self, auto& visit) {
    visit("status", self.status);
    visit("value", self.value);
    visit("why", self.why);
  }
};

}  // namespace kv
