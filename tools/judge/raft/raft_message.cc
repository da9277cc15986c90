#include "tools/judge/raft/raft_message.h"

#include <fmt/format.h>

#include <algorithm>
#include <cctype>
#include <initializer_list>
#include <map>

#include "tools/judge/names.h"

namespace kv::judge {
namespace {

constexpr RaftNumber raft_number_max = RaftNumber{1} << 53;

/// "lastLogIndex" and "last_log_index" both become "lastlogindex".
std::string plain_name(std::string_view name) {
  std::string plain;
  for (const char letter : name) {
    if (letter != '_') {
      plain += static_cast<char>(std::tolower(static_cast<unsigned char>(letter)));
    }
  }
  return plain;
}

bool is_any_of(std::string_view name, std::initializer_list<std::string_view> names) {
  return std::ranges::count(names, name) > 0;
}

bool names_a_pre_vote(std::string_view name) {
  return name.find("prevote") != std::string_view::npos || is_any_of(name, {"pre", "ispre"});
}

std::optional<RaftNumber> raft_number_in(const boost::json::value& value) {
  boost::system::error_code failure;
  const auto number = value.to_number<RaftNumber>(failure);
  const bool is_usable = !failure && number > -raft_number_max && number < raft_number_max;
  return is_usable ? std::optional{number} : std::nullopt;
}

/// The fields of an object by their plain names. Each can be taken once.
class RaftFields {
 public:
  explicit RaftFields(const boost::json::object& object) {
    for (const auto& field : object) {
      rest_.emplace(plain_name(field.key()), &field.value());
    }
  }

  /// A missing field is JSON's null.
  const boost::json::value& take(const std::string& name) {
    const auto field = rest_.extract(name);
    return field ? *field.mapped() : missing_;
  }
  std::optional<RaftNumber> take_number(const std::string& name) {
    return raft_number_in(take(name));
  }
  std::optional<bool> take_bool(const std::string& name) {
    const bool* const value = take(name).if_bool();
    return value != nullptr ? std::optional{*value} : std::nullopt;
  }
  std::optional<LogPosition> take_position(const std::string& prefix) {
    const auto term = take_number(prefix + "logterm");
    const auto index = take_number(prefix + "logindex");
    return term && index ? std::optional{LogPosition{*term, *index}} : std::nullopt;
  }
  const auto& rest() const { return rest_; }

 private:
  const boost::json::value missing_;
  std::map<std::string, const boost::json::value*> rest_;
};

bool names_another_node(const boost::json::value& name, NodeId node) {
  return name.is_string() && number_after('n', name.get_string()) &&
         name.get_string() != node_name(node);
}

void read_vote_request(RaftFields& fields, RaftMessage& request) {
  request.is_relayed |= names_another_node(fields.take("candidateid"), request.from);
  request.position = fields.take_position("last");
  for (const auto& [name, value] : fields.rest()) {
    const bool is_flag = names_a_pre_vote(name) && value->is_bool();
    const bool is_address = value->is_string() && number_after('n', value->get_string());
    if (is_flag && value->get_bool()) {
      request.pre_vote = RaftMessage::PreVote::yes;
    } else if (!is_flag && !is_address && !name.ends_with("id")) {
      request.pre_vote = std::max(request.pre_vote, RaftMessage::PreVote::maybe);
    }
  }
}

void read_append_request(RaftFields& fields, RaftMessage& request) {
  request.is_relayed |= names_another_node(fields.take("leaderid"), request.from);
  request.leader_commit = fields.take_number("leadercommit");
  const std::optional<LogPosition> previous = fields.take_position("prev");
  const boost::json::value& entries = fields.take("entries");
  // An empty list may be null or missing. But a field of another name may then have the entries.
  const auto may_have_entries = [](const auto& field) { return field.second->is_structured(); };
  const bool is_empty = entries.is_null() && std::ranges::none_of(fields.rest(), may_have_entries);
  if (!previous || (!entries.is_array() && !is_empty)) {
    return;
  }
  request.position = previous;
  if (previous->term > 0 && previous->term < request.term) {  // a heartbeat may always say 0
    request.older_until = previous->index;
  }
  if (is_empty) {
    return;
  }
  for (const boost::json::value& entry : entries.get_array()) {
    ++request.entries;
    request.last_entry_term =
        entry.is_object() ? RaftFields{entry.get_object()}.take_number("term") : std::nullopt;
    if (request.last_entry_term && request.last_entry_term < request.term) {
      request.older_until = previous->index + request.entries;
    }
  }
}

void read_reply(RaftFields& fields, RaftMessage& reply) {
  reply.vote_granted = fields.take_bool("votegranted");
  reply.success = fields.take_bool("success");
  for (const auto& [name, value] : fields.rest()) {
    reply.highest_extra = std::max(reply.highest_extra, raft_number_in(*value));
    if (name.starts_with("match")) {
      reply.match_index = raft_number_in(*value);
    } else if (names_a_pre_vote(name) && *value != false) {
      reply.pre_vote = RaftMessage::PreVote::maybe;
    }
  }
}

std::optional<RaftMessage::Kind> request_kind(std::string_view type) {
  return type == "requestvote"     ? std::optional{RaftMessage::Kind::request_vote}
         : type == "appendentries" ? std::optional{RaftMessage::Kind::append_entries}
                                   : std::nullopt;
}

std::optional<RaftMessage::Kind> answered_kind(std::string_view type) {
  for (const std::string_view ending : {"res", "ok", "reply", "response"}) {
    if (type.ends_with(ending)) {
      return request_kind(type.substr(0, type.size() - ending.size()));
    }
  }
  return std::nullopt;
}

}  // namespace

std::optional<RaftMessage> read_raft_message(NodeId from, NodeId to,
                                             const maelstrom::Message& message) {
  const std::string type = plain_name(message.type());
  if (names_a_pre_vote(type) ||
      is_any_of(type, {"read", "write", "cas", "readok", "writeok", "casok", "error"})) {
    return std::nullopt;
  }
  RaftFields fields{message.body};
  fields.take("type");
  const auto msg_id = fields.take_number("msgid");
  const auto in_reply_to = fields.take_number("inreplyto");
  RaftMessage read{.from = from, .to = to, .term = fields.take_number("term")};
  read.answers = answered_kind(type);
  if (const auto kind = request_kind(type); kind && read.term) {
    read.kind = *kind;
    read.id = msg_id;
    read.is_relayed = message.src != node_name(from);
    kind == RaftMessage::Kind::request_vote ? read_vote_request(fields, read)
                                            : read_append_request(fields, read);
  } else if (read.answers || in_reply_to) {
    read.kind = RaftMessage::Kind::reply;
    read.id = in_reply_to;
    read_reply(fields, read);
  }
  return read;
}

std::string time_of(const RaftMessage& message) {
  return fmt::format("{:.3f} s", std::chrono::duration<double>{message.printed}.count());
}

std::string line_of(const RaftMessage& message) {
  const bool is_append = message.kind == RaftMessage::Kind::append_entries;
  std::string line = fmt::format("{} {} to {}: {}", time_of(message), node_name(message.from),
                                 node_name(message.to),
                                 is_append              ? "append_entries"
                                 : message.is_request() ? "request_vote"
                                                        : "reply");
  const auto add = [&line](std::string_view name, const auto& value) {
    line += value ? fmt::format(" {}={}", name, *value) : "";
  };
  add("term", message.term);
  if (message.position) {
    line += fmt::format(" {0}_log_index={1} {0}_log_term={2}", is_append ? "prev" : "last",
                        message.position->index, message.position->term);
    line += is_append ? fmt::format(" entries={}", message.entries) : "";
  }
  add("leader_commit", message.leader_commit);
  add("vote_granted", message.vote_granted);
  add("success", message.success);
  return line;
}

}  // namespace kv::judge
