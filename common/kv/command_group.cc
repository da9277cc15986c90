#include "common/kv/command_group.h"

#include <algorithm>
#include <cstring>

#include "common/core/varint.h"
#include "common/kv/program.h"

namespace kv {
namespace {

// A command or a reply begins with one byte: its verb or status, and which optional fields follow.
constexpr unsigned group_kind_bits = 0x0f;
constexpr unsigned group_has_origin = 0x10;
constexpr unsigned group_has_options = 0x20;
constexpr unsigned group_has_value = 0x10;
constexpr unsigned group_has_why = 0x20;
constexpr unsigned group_has_revision = 0x40;

/// This is enough for most groups, and small enough for the allocator's cache.
constexpr std::size_t group_bytes_reserved = 1000;

/// A verb whose number is too large for the first byte travels alone. `verb` may be any number.
constexpr bool is_grouped_verb(Verb verb) {
  return verb <= last_of(verb) && static_cast<unsigned>(verb) <= group_kind_bits &&
         (has_one_key(verb) || verb == Verb::view || verb == Verb::update);
}

// These leave `to` unchanged if the field is invalid.

bool take_grouped(ByteView& bytes, std::uint64_t& to) {
  const std::optional<std::uint64_t> number = read_varint(bytes);
  to = number.value_or(to);
  return number.has_value();
}

[[gnu::always_inline]] inline bool take_grouped(ByteView& bytes, Bytes& to) {
  const std::optional<ByteView> text = read_string(bytes);
  if (!text) {
    return false;
  }
  if (text->size() != to.size()) {
    to.resize(text->size());  // the two steps cost half as much as assign()
  }
  std::memcpy(to.data(), text->data(), text->size());
  return true;
}

bool take_grouped(ByteView& bytes, Origin& to) {
  return take_grouped(bytes, to.client) && take_grouped(bytes, to.sequence) &&
         take_grouped(bytes, to.first_outstanding);
}

bool take_grouped_options(ByteView& bytes, Command& to) {
  std::uint64_t wants_revision = 0;
  const bool is_whole = take_grouped(bytes, to.expected) && take_grouped(bytes, to.lives_ms) &&
                        take_grouped(bytes, wants_revision);
  to.wants_revision = wants_revision != 0;
  return is_whole;
}

}  // namespace

// --- commands ------------------------------------------------------------------------------------

bool may_be_grouped(const Command& command) {
  if (!is_grouped_verb(command.verb) || !command.guards.empty() || !command.writes.empty()) {
    return false;
  }
  // A reply can't carry a view of the store, and a session does not keep a program's answer.
  if (!has_one_key(command.verb) && (asks_for_view(command) || !command.origin.client.empty())) {
    return false;
  }
  return command.key.size() + command.value.size() + command.expected.size() <=
         grouped_command_bytes_max;
}

bool may_join(const Command& last, const Command& next) {
  const bool writes = changes_something(next.verb);
  if (writes != changes_something(last.verb) ||
      (writes && last.origin.client.empty() != next.origin.client.empty())) {
    return false;
  }
  return is_group(last.verb)
             ? commands_in(last) < group_commands_max && last.value.size() < group_bytes_max
             : may_be_grouped(last);
}

Command begin_group(const Command& first) {
  Command group;
  group.verb = changes_something(first.verb) ? Verb::write_group : Verb::read_group;
  if (!first.origin.client.empty()) {
    group.origin = first.origin;
  }
  group.value.reserve(group_bytes_reserved);
  group.value.push_back(0);
  add_to_group(group, first);
  return group;
}

void add_to_group(Command& group, const Command& next) {
  const Origin& origin = next.origin;
  const bool has_origin =
      !origin.client.empty() || origin.sequence != 0 || origin.first_outstanding != 0;
  const bool has_options = !next.expected.empty() || next.lives_ms != 0 || next.wants_revision;
  Bytes& out = group.value;
  out.front() = static_cast<char>(commands_in(group) + 1);
  out.push_back(static_cast<char>(static_cast<unsigned>(next.verb) |
                                  (has_origin ? group_has_origin : 0U) |
                                  (has_options ? group_has_options : 0U)));
  write_string(out, next.key);
  write_string(out, next.value);
  if (has_origin) {
    write_string(out, origin.client);
    write_varint(out, origin.sequence);
    write_varint(out, origin.first_outstanding);
  }
  if (has_options) {
    write_string(out, next.expected);
    write_varint(out, next.lives_ms);
    write_varint(out, next.wants_revision ? 1 : 0);
  }
}

GroupReader::GroupReader(const Command& group, Command& command)
    : rest_(group.value), writes_(group.verb == Verb::write_group), command_(command) {
  rest_.remove_prefix(rest_.empty() ? 0 : 1);
  command_.guards.clear();
  command_.writes.clear();
  command_.stamp = group.stamp;
}

bool GroupReader::next() {
  if (rest_.empty()) {
    return false;
  }
  ByteView bytes = rest_;
  const unsigned head = static_cast<std::uint8_t>(bytes.front());
  bytes.remove_prefix(1);
  Command& command = command_;
  command.verb = static_cast<Verb>(head & group_kind_bits);
  if (!is_grouped_verb(command.verb) || changes_something(command.verb) != writes_) {
    return false;
  }
  command.origin.client.clear();
  command.origin.sequence = command.origin.first_outstanding = command.lives_ms = 0;
  command.expected.clear();
  command.wants_revision = false;
  if (!take_grouped(bytes, command.key) || !take_grouped(bytes, command.value) ||
      ((head & group_has_origin) != 0 && !take_grouped(bytes, command.origin)) ||
      ((head & group_has_options) != 0 && !take_grouped_options(bytes, command))) {
    return false;
  }
  rest_ = bytes;
  return true;
}

// --- replies -------------------------------------------------------------------------------------

void append_reply(Bytes& replies, const Reply& reply) {
  replies.push_back(static_cast<char>(
      static_cast<unsigned>(reply.status) | (reply.value.empty() ? 0U : group_has_value) |
      (reply.why.empty() ? 0U : group_has_why) | (reply.revision == 0 ? 0U : group_has_revision)));
  if (!reply.value.empty()) {
    write_string(replies, reply.value);
  }
  if (!reply.why.empty()) {
    write_string(replies, reply.why);
  }
  if (reply.revision != 0) {
    write_varint(replies, reply.revision);
  }
}

bool take_reply(ByteView& replies, Reply& reply) {
  if (replies.empty()) {
    return false;
  }
  const unsigned head = static_cast<std::uint8_t>(replies.front());
  replies.remove_prefix(1);
  reply.status = static_cast<Status>(head & group_kind_bits);
  if ((head & group_has_value) == 0) {
    reply.value.clear();
  }
  reply.why.clear();
  reply.revision = 0;
  const bool is_whole = reply.status <= last_of(Status{}) &&
                        ((head & group_has_value) == 0 || take_grouped(replies, reply.value)) &&
                        ((head & group_has_why) == 0 || take_grouped(replies, reply.why)) &&
                        ((head & group_has_revision) == 0 || take_grouped(replies, reply.revision));
  decode_reason(reply);
  return is_whole;
}

}  // namespace kv
