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
  return name.contains("prevote") || name == "pre";
}

bool names_a_node(const boost::json::value& value) {
  return value.is_string() && number_after('n', value.get_string());
}

RaftNumber raft_number_of(const boost::json::value& value) {
  boost::system::error_code failure;
  const auto number = value.to_number<std::int64_t>(failure);
  return failure || number < -raft_number_max || number > raft_number_max ? RaftNumber{} : number;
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
  RaftNumber take_number(const std::string& name) { return raft_number_of(take(name)); }
  std::optional<bool> take_bool(const std::string& name) {
    const bool* const value = take(name).if_bool();
    return value != nullptr ? std::optional{*value} : std::nullopt;
  }
  std::optional<LogPosition> take_position(const std::string& prefix) {
    const RaftNumber term = take_number(prefix + "logterm");
    const RaftNumber index = take_number(prefix + "logindex");
    return term && index ? std::optional{LogPosition{*term, *index}} : std::nullopt;
  }

  /// Whether a field that has not been taken satisfies `fits(name, value)`.
  template <class Fits>
  bool has(Fits fits) const {
    return std::ranges::any_of(
        rest, [&fits](const auto& field) { return fits(field.first, *field.second); });
  }

  std::map<std::string, const boost::json::value*> rest;
};

bool is_list_or_object(const std::string& name, const boost::json::value& value) {
  return name != "entries" && value.is_structured();
}

/// Whether the field could hold entries or a snapshot, perhaps encoded as a string.
bool may_hold_data(const std::string& name, const boost::json::value& value) {
  const bool is_label =
      name == "type" || name == "inreplyto" || name.ends_with("id") || names_a_node(value);
  return is_list_or_object(name, value) || (value.is_string() && name != "entries" && !is_label);
}

RaftNumber highest_term_in(const RaftFields& fields) {
  RaftNumber highest;
  for (const auto& [name, value] : fields.rest) {
    if (name.contains("term")) {
      highest = std::max(highest, raft_number_of(*value));
    }
  }
  return highest;
}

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
  request.position = fields.take_position("prev");
  const boost::json::value& field = fields.take("entries");
  const boost::json::array* const entries = field.if_array();
  // The judge can count only the entries of a list. A null or missing `entries` counts as an empty
  // list. An append without entries may have them, or a snapshot, in another field.
  if (entries != nullptr ? !entries->empty() || !fields.has(is_list_or_object)
                         : field.is_null() && !fields.has(may_hold_data)) {
    request.end = request.position;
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

void read_reply(RaftFields& fields, RaftMessage& reply) {
  reply.id = fields.take_number("inreplyto");
  reply.vote_granted = fields.take_bool("votegranted");
  reply.success = fields.take_bool("success");
  reply.match_index = fields.take_number("matchindex");
  // A follower that takes only some entries may say so under another name. There, a 0 may be the
  // value of a field that only refusals use.
  for (const std::string name : {"match", "matchlength", "ack", "index", "lastindex",
                                 "lastlogindex", "length", "loglength", "next", "nextindex"}) {
    if (const std::int64_t number = fields.take_number(name).value_or(0); number > 0) {
      reply.match_index = std::min(reply.match_index.value_or(raft_number_max),
                                   name.starts_with("next") ? number - 1 : number);
    }
  }
}

std::string_view without_rpc(std::string_view type) {
  constexpr std::string_view rpc = "rpc";
  return type.substr(0, type.size() - (type.ends_with(rpc) ? rpc.size() : 0));
}

/// Returns the kind of request that `type` names before `ending`. The word "rpc" may stand before
/// or after the ending.
RaftMessage::Kind request_kind(std::string_view type, std::string_view ending = "") {
  type = without_rpc(type);
  const std::string_view stem =
      without_rpc(type.substr(0, type.ends_with(ending) ? type.rfind(ending) : 0));
  return stem == "requestvote"     ? RaftMessage::request_vote
         : stem == "appendentries" ? RaftMessage::append_entries
                                   : RaftMessage::other;
}

enum class IsReply : std::uint8_t { no, maybe, yes };

/// Tells whether a message with a request's type is a reply that has kept that type. Some programs
/// copy the request's fields into the reply. Others put all fields into every message, with 0 or
/// false in the unused ones.
IsReply is_reply_of_same_type(RaftFields fields, RaftMessage::Kind kind) {
  const boost::json::value& id = fields.take("inreplyto");
  const bool has_outcome = fields.take_bool("votegranted") || fields.take_bool("success");
  const bool has_request_fields =
      kind == RaftMessage::request_vote
          ? fields.rest.contains("lastlogindex")
          : fields.rest.contains("entries") || fields.rest.contains("leadercommit");
  if (has_outcome && raft_number_of(id) > 0) {
    return IsReply::yes;
  }
  if (has_outcome || !id.is_null()) {
    return has_request_fields ? IsReply::maybe : IsReply::yes;
  }
  const auto may_be_outcome = [](const std::string& name, const boost::json::value& value) {
    return value.is_bool() && !names_a_pre_vote(name);
  };
  return !has_request_fields && fields.has(may_be_outcome) ? IsReply::maybe : IsReply::no;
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
  RaftMessage read{.kind = request_kind(type), .highest_term = highest_term_in(fields)};
  read.term = fields.take_number("term");
  read.may_be_snapshot =
      type.contains("snap") || fields.has(read.is_request() ? is_list_or_object : may_hold_data);
  const IsReply is_reply =
      read.is_request() ? is_reply_of_same_type(fields, read.kind) : IsReply::no;
  if (is_reply == IsReply::yes) {
    read.answers = read.kind;
  } else if (read.is_request() && read.term) {
    read.may_answer = is_reply == IsReply::maybe ? read.kind : RaftMessage::other;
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
  read_reply(fields, read);
  read.kind =
      read.id || read.answers != RaftMessage::other ? RaftMessage::reply : RaftMessage::other;
  return read;
}

}  // namespace kv::judge
