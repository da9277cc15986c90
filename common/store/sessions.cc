#include "common/store/sessions.h"

#include <algorithm>
#include <array>
#include <iterator>
#include <utility>

#include "common/core/check.h"
#include "common/core/digest.h"
#include "common/core/hash.h"
#include "common/core/varint.h"
#include "common/kv/items/item.h"
#include "common/kv/repeated_refusal.h"

namespace kv {
namespace {

/// At most this many sessions expire in one operation, so that many idle ones cause no pause.
constexpr std::size_t expired_at_once_max = 64;
constexpr std::size_t client_bytes_max = 2 * origin_part_bytes_max + 1;

std::uint64_t fingerprint_of(std::string_view client) {
  return hash_of(client, 0x666f72676f747465);
}

Bytes key_of(std::uint64_t fingerprint) {
  Bytes key;
  write_fixed(key, fingerprint);
  return key;
}

bool refuse(Reply& reply, Status status, std::string_view why) {
  reply.status = status;
  reply.why = why;
  return true;
}

bool refuse(Reply& reply, Status status, FailureReason reason) {
  reply.reason = reason;
  return refuse(reply, status, words_of(reason));
}

/// A snapshot stores both in one number: outcome + revision * outcomes.
constexpr std::uint64_t outcomes = 8;

/// `unavailable` means that the store was full. A retry of that write must not be executed either.
bool is_outcome(std::uint64_t number) {
  return number <= std::to_underlying(Status::bad_request) ||
         number == std::to_underlying(Status::unavailable);
}

/// A fingerprint hashes this many numbers: the verb, and the length of each other field.
constexpr std::size_t fingerprint_numbers = 6;

/// Hashes the same bytes as fingerprint_of(), but on the stack. It takes only short commands
/// without special parts.
[[gnu::flatten]] std::optional<std::uint32_t> short_fingerprint_of(const Command& command) {
  std::array<char, 512> bytes;
  if (command.key.size() + command.value.size() + command.expected.size() >
          bytes.size() - fingerprint_numbers * fixed_bytes ||
      command.lives_ms != 0 || has_head(command.value) || !command.guards.empty() ||
      !command.writes.empty()) {
    return std::nullopt;
  }
  char* end = bytes.data();
  const auto add = [&end](std::uint64_t number, ByteView text) {
    std::array<char, fixed_bytes> digits{};
    for (std::size_t i = 0; i < fixed_bytes; ++i) {
      digits[i] = static_cast<char>(number >> (8 * i));
    }
    end = std::copy(text.begin(), text.end(), std::copy(digits.begin(), digits.end(), end));
  };
  add(static_cast<std::uint64_t>(command.verb), {});
  add(command.key.size(), command.key);
  add(command.value.size(), command.value);
  add(command.expected.size(), command.expected);
  add(0, {});
  add(0, {});
  return static_cast<std::uint32_t>(hash_of({bytes.data(), end}));
}

}  // namespace

std::uint32_t fingerprint_of(const Command& command) {
  if (const std::optional<std::uint32_t> fingerprint = short_fingerprint_of(command)) [[likely]] {
    return *fingerprint;
  }
  Bytes bytes;
  bytes.reserve(fingerprint_numbers * fixed_bytes + command.key.size() + command.value.size() +
                command.expected.size());
  DigestWriter write{bytes};
  write("verb", command.verb);
  write("key", command.key);
  if (command.lives_ms != 0 && command.stamp.now_ms != 0) [[unlikely]] {
    write("value", stored({.value = command.value}, Head::always));  // as in 0.2.0
  } else if (has_head(command.value)) [[unlikely]] {
    write("value", without_end(command.value));
  } else {
    write("value", command.value);
  }
  write("expected", command.expected);
  write("guards", command.guards);
  write("writes", command.writes);
  return static_cast<std::uint32_t>(hash_of(bytes));
}

Sessions::Sessions(SessionBounds bounds) : bounds_{bounds} {
  check(bounds.sessions_max > 0 && bounds.session_replies_max > 1 && bounds.forgotten_max > 0);
  check(bounds.replies_max >= bounds.session_replies_max);
}

bool Sessions::refuses(const Command& command, LogTime now, Reply& reply) {
  const Origin& origin = command.origin;
  reset(reply);
  check(!origin.client.empty() && changes_something(command.verb));
  if (origin.client.size() > client_bytes_max) {
    return refuse(reply, Status::bad_request, "the ID is too long");
  }
  Table& table = table_of(origin);
  expire_idle(table, now);
  const auto found = table.by_name.find(origin.client);
  if (found == table.by_name.end()) {
    return table.forgotten.get(key_of(fingerprint_of(origin.client))).has_value() &&
           refuse(reply, Status::unknown, FailureReason::session_expired);
  }
  const Session& session = *found->second;
  if (now - session.last_used > bounds_.idle_max) {
    return refuse(reply, Status::unknown, FailureReason::session_expired);
  }
  if (origin.sequence < session.floor) {
    return refuse(reply, Status::unknown, "its outcome is no longer kept");
  }
  const auto saved =
      std::ranges::lower_bound(session.replies, origin.sequence, {}, &Saved::sequence);
  if (saved == session.replies.end() || saved->sequence != origin.sequence) {
    return false;
  }
  if (saved->fingerprint != fingerprint_of(command)) {
    return refuse(reply, Status::bad_request, "the ID was another operation's before");
  }
  reply.revision = saved->revision;
  if (saved->outcome == Status::unavailable) {
    reply.reason = FailureReason::store_is_full;
    return refuse(reply, saved->outcome, why_refusal_is_repeated);
  }
  const char* why = refusal_of(command);
  return refuse(reply, saved->outcome, why == nullptr ? "" : why);
}

void Sessions::save(const Command& command, LogTime now, Status outcome, Revision revision) {
  check(is_outcome(static_cast<std::uint64_t>(outcome)));
  const Origin& origin = command.origin;
  Table& table = table_of(origin);
  auto found = table.by_name.find(origin.client);
  if (found == table.by_name.end()) {
    if (table.by_use.size() == bounds_.sessions_max) {
      expire_oldest(table);
    }
    table.by_use.push_back({.client = origin.client});
    table.name_bytes += origin.client.size();
    found = table.by_name.emplace(table.by_use.back().client, std::prev(table.by_use.end())).first;
  }
  Session& session = *found->second;
  table.by_use.splice(table.by_use.end(), table.by_use, found->second);
  session.last_used = now;
  drop_below(table, session, std::min(origin.first_outstanding, origin.sequence));
  if (session.replies.size() == bounds_.session_replies_max) {
    drop_below(table, session, session.replies[session.replies.size() / 2].sequence);
  }
  if (origin.sequence < session.floor) {
    return;  // the reply is too old to keep, so a retry will be refused
  }
  const auto at = std::ranges::lower_bound(session.replies, origin.sequence, {}, &Saved::sequence);
  check(at == session.replies.end() || at->sequence != origin.sequence);
  session.replies.insert(at, {origin.sequence, fingerprint_of(command), outcome, revision});
  ++table.replies;
  while (table.replies > bounds_.replies_max) {
    // This never expires `session`: it was used last, and its replies alone are within the limit.
    expire_oldest(table);
  }
}

void Sessions::expire_idle(Table& table, LogTime now) {
  for (std::size_t i = 0; i < expired_at_once_max && !table.by_use.empty(); ++i) {
    if (now - table.by_use.front().last_used <= bounds_.idle_max) {
      return;
    }
    expire_oldest(table);
  }
}

void Sessions::expire_oldest(Table& table) {
  check(!table.by_use.empty());
  const Session& session = table.by_use.front();
  forget(table, fingerprint_of(session.client));
  table.replies -= session.replies.size();
  table.name_bytes -= session.client.size();
  table.by_name.erase(session.client);
  table.by_use.pop_front();
}

void Sessions::forget(Table& table, std::uint64_t name) {
  if (table.forgotten_in_order.size() == bounds_.forgotten_max) {
    table.forgotten.erase(key_of(table.forgotten_in_order.front()));
    table.forgotten_in_order.pop_front();
  }
  table.forgotten_in_order.push_back(name);
  table.forgotten.put(key_of(name), {});
}

void Sessions::drop_below(Table& table, Session& session, std::uint64_t floor) {
  if (floor <= session.floor) {
    return;
  }
  session.floor = floor;
  const auto kept = std::ranges::lower_bound(session.replies, floor, {}, &Saved::sequence);
  table.replies -= static_cast<std::size_t>(kept - session.replies.begin());
  session.replies.erase(session.replies.begin(), kept);
}

// --- snapshots: counts, then what they count; sessions and names from the oldest on --------------

void Sessions::encode_to(Bytes& out) const {
  out.reserve(out.size() + static_cast<std::size_t>(encoded_bytes()));
  encode_table(numbered_, out);
  encode_table(single_, out);
}

std::uint64_t Sessions::encoded_bytes() const {
  constexpr std::uint64_t session_bytes = 14;  // the name's length, time, floor, number of replies
  constexpr std::uint64_t reply_bytes = 15;    // sequence, fingerprint, outcome with revision
  const std::uint64_t forgotten =
      numbered_.forgotten_in_order.size() + single_.forgotten_in_order.size();
  return numbered_.name_bytes + single_.name_bytes + size() * session_bytes +
         replies() * reply_bytes + forgotten * fixed_bytes;
}

void Sessions::encode_table(const Table& table, Bytes& out) {
  write_varint(out, table.by_use.size());
  for (const Session& session : table.by_use) {
    write_string(out, session.client);
    write_varint(out, static_cast<std::uint64_t>(session.last_used.time_since_epoch().count()));
    write_varint(out, session.floor);
    write_varint(out, session.replies.size());
    std::uint64_t before = session.floor;
    for (const Saved& saved : session.replies) {
      write_varint(out, saved.sequence - before);
      write_varint(out, saved.fingerprint);
      write_varint(out, static_cast<std::uint64_t>(saved.outcome) + saved.revision * outcomes);
      before = saved.sequence;
    }
  }
  write_varint(out, table.forgotten_in_order.size());
  for (const std::uint64_t name : table.forgotten_in_order) {
    write_fixed(out, name);
  }
}

bool Sessions::decode(ByteView bytes) {
  clear();
  if (!decode_table(numbered_, bytes) || !decode_table(single_, bytes) || !bytes.empty()) {
    clear();
    return false;
  }
  return true;
}

bool Sessions::decode_table(Table& table, ByteView& bytes) {
  const std::optional<std::uint64_t> sessions = read_varint(bytes);
  if (!sessions || *sessions > bounds_.sessions_max) {
    return false;
  }
  for (std::uint64_t i = 0; i < *sessions; ++i) {
    Session& session = table.by_use.emplace_back();
    if (!decode_session(session, bytes) ||
        !table.by_name.emplace(session.client, std::prev(table.by_use.end())).second) {
      return false;
    }
    table.replies += session.replies.size();
    table.name_bytes += session.client.size();
  }
  return decode_forgotten(table, bytes);
}

bool Sessions::decode_session(Session& session, ByteView& bytes) const {
  const auto client = read_string(bytes);
  const auto last_used = client ? read_varint(bytes) : std::nullopt;
  const auto floor = last_used ? read_varint(bytes) : std::nullopt;
  const auto replies = floor ? read_varint(bytes) : std::nullopt;
  if (!replies || client->empty() || *last_used > INT64_MAX ||
      *replies > bounds_.session_replies_max) {
    return false;
  }
  session.client = *client;
  session.last_used = LogTime{Duration{static_cast<Duration::rep>(*last_used)}};
  session.floor = *floor;
  session.replies.reserve(*replies);
  std::uint64_t sequence = *floor;
  for (std::uint64_t i = 0; i < *replies; ++i) {
    const auto step = read_varint(bytes);
    const auto fingerprint = step ? read_varint(bytes) : std::nullopt;
    const auto outcome = fingerprint ? read_varint(bytes) : std::nullopt;
    if (!outcome || *fingerprint > UINT32_MAX || !is_outcome(*outcome % outcomes) ||
        (*step == 0 && i > 0)) {
      return false;
    }
    sequence += *step;
    session.replies.push_back({sequence, static_cast<std::uint32_t>(*fingerprint),
                               static_cast<Status>(*outcome % outcomes), *outcome / outcomes});
  }
  return true;
}

bool Sessions::decode_forgotten(Table& table, ByteView& bytes) {
  const std::optional<std::uint64_t> names = read_varint(bytes);
  if (!names || *names > bounds_.forgotten_max) {
    return false;
  }
  for (std::uint64_t i = 0; i < *names; ++i) {
    const std::optional<std::uint64_t> name = read_fixed(bytes);
    if (!name) {
      return false;
    }
    forget(table, *name);
  }
  return true;
}

void Sessions::clear() {
  for (Table* table : {&numbered_, &single_}) {
    table->by_name.clear();
    table->by_use.clear();
    table->name_bytes = 0;
    table->forgotten.clear();
    table->forgotten_in_order.clear();
    table->replies = 0;
  }
}

}  // namespace kv
