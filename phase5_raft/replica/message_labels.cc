// The messages of Raft in the log: `name=append_entries first=2 last=2 term=1 commit=1`.
#include <array>
#include <string>
#include <utility>
#include <variant>

#include "common/core/varint.h"
#include "common/wire/fields.h"
#include "common/wire/logfmt.h"
#include "phase5_raft/catalogue/labels.h"
#include "phase5_raft/messages.h"
#include "phase5_raft/raft_log.h"
#include "phase5_raft/replica/raft_replica.h"

namespace kv::raft {
namespace {

/// In the order of Message.
constexpr std::array<MessageLabel, std::variant_size_v<Message>> message_labels{{
    labels::request_vote,
    labels::vote,
    labels::append_entries,
    labels::appended,
    labels::install_snapshot,
    labels::installed,
    labels::timeout_now,
    labels::forward,
    labels::forward_reply,
    labels::read_query,
    labels::read_grant,
    labels::stopping,
    labels::heartbeat,
    labels::confirmed,
}};
constexpr std::size_t append_entries_kind = 2;
constexpr std::size_t appended_kind = 3;
static_assert(
    std::is_same_v<std::variant_alternative_t<append_entries_kind, Message>, AppendEntries> &&
    std::is_same_v<std::variant_alternative_t<appended_kind, Message>, Appended>);

/// Decodes an AppendEntries, but leaves its entries in the message.
struct AppendReader {
  void operator()(std::string_view /*name*/, std::uint64_t& field) {
    field = read_varint(rest).value_or(0);
  }
  void operator()(std::string_view /*name*/, Bytes& /*copy*/) {
    entries = read_string(rest).value_or(ByteView{});
  }

  ByteView rest;
  ByteView entries{};
};

/// A heartbeat that needs no reply tells a waiting replica that its entry is committed.
MessageLabel label_of_append(ByteView body) {
  AppendEntries append;
  AppendReader read{.rest = body};
  AppendEntries::fields(append, read);
  if (read.entries.empty()) {
    return {.name = labels::heartbeat.name,
            .purpose = append.round == 0 ? MessagePurpose::answer : MessagePurpose::idle,
            .round = append.round};
  }
  while (const auto entry = take_entry(read.entries)) {
    if (entry->kind == EntryKind::command) {
      return {labels::append_entries.name, MessagePurpose::write};
    }
  }
  return labels::append_entries;
}

MessageLabel label_of_appended(ByteView body) {
  const Appended appended = wire::decode<Appended>(body).value_or(Appended{});
  if (!appended.matched) {
    return labels::appended;
  }
  const bool is_empty = appended.match == Index{};
  return {labels::appended.name, is_empty ? MessagePurpose::idle : MessagePurpose::answer,
          appended.match.value, appended.round};
}

template <typename Read>
MessageLabel label_of_read(MessageLabel label, ByteView body) {
  label.confirms = wire::decode<Read>(body).value_or(Read{}).number;
  return label;
}

template <typename Heartbeat>
MessageLabel with_round(MessageLabel label, ByteView body) {
  label.round = wire::decode<Heartbeat>(body).value_or(Heartbeat{}).round;
  return label;
}

const char* yes_or_no(bool is_so) {
  return is_so ? "yes" : "no";
}

void add_log_fields(wire::LogFields& fields, const AppendEntries& append) {
  std::uint64_t last = append.previous.value;
  for (ByteView entries = append.entries; take_entry(entries);) {
    ++last;
  }
  if (last > append.previous.value) {
    fields.add("first", append.previous.value + 1).add("last", last);
  }
  fields.add("term", append.term.value).add("commit", append.commit.value);
  fields.add("round", append.round);
}

void add_log_fields(wire::LogFields& fields, const Appended& appended) {
  fields.add(appended.matched ? "match" : "mismatch", appended.match.value);
  fields.add("term", appended.term.value).add("round", appended.round);
}

void add_log_fields(wire::LogFields& fields, const RequestVote& request) {
  fields.add("term", request.term.value).add("pre", yes_or_no(request.pre));
}

void add_log_fields(wire::LogFields& fields, const Vote& vote) {
  fields.add("term", vote.term.value).add("pre", yes_or_no(vote.pre));
  fields.add("granted", yes_or_no(vote.granted));
}

void add_log_fields(wire::LogFields& fields, const ReadGrant& grant) {
  fields.add("index", grant.index.value).add("term", grant.term.value);
}

void add_log_fields(wire::LogFields& fields, const Confirm& confirm) {
  fields.add("term", confirm.term.value).add("round", confirm.round);
}

void add_log_fields(wire::LogFields& fields, const Confirmed& confirmed) {
  fields.add("term", confirmed.term.value).add("round", confirmed.round);
}

void add_log_fields(wire::LogFields& /*fields*/, const auto& /*other*/) {}

}  // namespace

MessageLabel RaftReplica::label_of_message(ByteView message) {
  if (message.empty() || static_cast<std::uint8_t>(message.front()) >= message_labels.size()) {
    return {"malformed", MessagePurpose::control};
  }
  const std::size_t kind = static_cast<std::uint8_t>(message.front());
  const MessageLabel& label = message_labels[kind];
  if (label.purpose == MessagePurpose::read_query) {
    return label_of_read<ReadQuery>(label, message.substr(1));
  }
  if (label.purpose == MessagePurpose::read_grant) {
    return label_of_read<ReadGrant>(label, message.substr(1));
  }
  if (label.purpose == MessagePurpose::idle) {
    return label.name == labels::heartbeat.name ? with_round<Confirm>(label, message.substr(1))
                                                : with_round<Confirmed>(label, message.substr(1));
  }
  return kind == append_entries_kind ? label_of_append(message.substr(1))
         : kind == appended_kind     ? label_of_appended(message.substr(1))
                                     : label;
}

std::string RaftReplica::log_fields_of(ByteView message) const {
  wire::LogFields fields;
  if (const std::optional<Message> decoded = decode_message(message)) {
    std::visit([&fields](const auto& each) { add_log_fields(fields, each); }, *decoded);
  }
  return std::move(fields).text();
}

}  // namespace kv::raft
