#include "tools/judge/raft/raft_message.h"

#include <algorithm>
#include <cctype>
#include <map>
#include <set>

#include "tools/judge/names.h"

namespace kv::judge {
namespace {

/// "lastLogIndex" and "last_log_index" both become "lastlogindex".
std::string plain_name(std::string_view name) {
  std::string plain{name};
  std::erase(plain, '_');
  std::ranges::transform(plain, plain.begin(), [](unsigned char c) { return std::tolower(c); });
  return plain;
}

bool names_a_pre_vote(std::string_view name) {
  return name.find("prevote") != std::string_view::npos || name == "pre";
}

bool names_a_node(const boost::json::value& value) {
  return value.is_string() && number_after('n', value.get_string());
}

/// The fields of a JSON object, by their plain_name(). Taking a field removes it from `rest`.
struct RaftFields {
  explicit RaftFields(const boost::json::object& object) {
    for (const auto& field : object) {
      rest.emplace(plain_name(field.key()), &field.value());
    }
  }

  const boost::json::value& take(const std::string& name) {
    static const boost::json::value null;
    const auto field = rest.extract(name);
    return field ? *field.mapped() : null;
  }
  RaftNumber take_number(const std::string& name) {
    boost::system::error_code failure;
    const auto number = take(name).to_number<std::int64_t>(failure);
    return failure || number < -raft_number_max || number > raft_number_max ? RaftNumber{} : number;
  }
  std::optional<bool> take_bool(const std::string& name) {
    const bool* const value = take(name).if_bool();
    return value != nullptr ? std::optional{*value} : std::nullopt;
  }
  std::optional<LogPosition> take_position(const std::string& prefix) {
    const RaftNumber term = take_number(prefix + "logterm");
    const RaftNumber index = take_number(prefix + "logindex");
    return term && index ? std::optional{LogPosition{*term, *index}} : std::nullopt;
  }

  std::map<std::string, const boost::json::value*> rest;
};

void read_vote_request(RaftFields& fields, RaftMessage& request) {
  request.position = fields.take_position("last");
  for (const auto& [name, value] : fields.rest) {
    if (names_a_pre_vote(name) && value->is_bool()) {
      request.pre_vote = value->get_bool() ? RaftMessage::PreVote::yes : request.pre_vote;
    } else if (name != "type" && !names_a_node(*value) && !name.ends_with("id")) {
      request.pre_vote = std::max(request.pre_vote, RaftMessage::PreVote::maybe);
    }
  }
}

void read_append_request(RaftFields& fields, RaftMessage& request) {
  request.leader_commit = fields.take_number("leadercommit");
  // A null or missing `entries` counts as an empty list, unless another field is a list or an
  // object, and so could hold the entries.
  const boost::json::array* const entries = fields.take("entries").if_array();
  const auto is_structured = [](const auto& field) { return field.second->is_structured(); };
  if (entries != nullptr || std::ranges::none_of(fields.rest, is_structured)) {
    request.position = request.end = fields.take_position("prev");
  }
  if (request.end && request.end->term > 0 && request.end->term < request.term) {
    // The previous entry is of an earlier term. A prev_log_term of 0 does not prove that, because
    // some programs put 0 into every heartbeat.
    request.older_until = request.end->index;
  }
  for (std::size_t i = 0; request.end && entries != nullptr && i < entries->size(); ++i) {
    const boost::json::object* const entry = (*entries)[i].if_object();
    const RaftNumber term =
        entry != nullptr ? RaftFields{*entry}.take_number("term") : RaftNumber{};
    request.end = {term.value_or(request.end->term), request.end->index + 1};
    request.older_until = term && term < request.term ? request.end->index : request.older_until;
  }
}

RaftMessage::Kind request_kind(std::string_view type, std::string_view ending = "") {
  const std::string_view stem = type.substr(0, type.ends_with(ending) ? type.rfind(ending) : 0);
  return stem == "requestvote"     ? RaftMessage::request_vote
         : stem == "appendentries" ? RaftMessage::append_entries
                                   : RaftMessage::other;
}

}  // namespace

std::optional<RaftMessage> read_raft_message(const maelstrom::Message& message) {
  static const std::set<std::string> of_clients{"read",    "write", "cas",  "readok",
                                                "writeok", "casok", "error"};
  const std::string type = plain_name(message.type());
  if (names_a_pre_vote(type) || of_clients.contains(type)) {
    return std::nullopt;
  }
  RaftFields fields{message.body};
  RaftMessage read{.kind = request_kind(type), .term = fields.take_number("term")};
  if (read.is_request() && read.term) {
    read.id = fields.take_number("msgid");
    const boost::json::value& leader = fields.take("leaderid");
    read.is_relayed = names_a_node(leader) && leader.get_string() != message.src;
    (read.kind == RaftMessage::request_vote ? read_vote_request : read_append_request)(fields,
                                                                                       read);
    return read;
  }
  for (const std::string_view ending : {"res", "ok", "reply", "response"}) {
    read.answers = std::min(read.answers, request_kind(type, ending));
  }
  read.id = fields.take_number("inreplyto");
  read.kind =
      read.id || read.answers != RaftMessage::other ? RaftMessage::reply : RaftMessage::other;
  read.vote_granted = fields.take_bool("votegranted");
  read.success = fields.take_bool("success");
  read.match_index = fields.take_number("matchindex");
  return read;
}

}  // namespace kv::judge
