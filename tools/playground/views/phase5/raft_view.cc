#include <algorithm>
#include <map>
#include <utility>

#include "common/core/joined.h"
#include "common/core/transformed.h"
#include "common/wire/fields.h"
#include "phase5_raft/messages.h"
#include "phase5_raft/replica/raft_replica.h"
#include "phase5_raft/requests/log_command.h"
#include "phase5_raft/sim/sim_protocol.h"
#include "tools/playground/views/view.h"

namespace kv::raft {
namespace {

using playground::EntryShown;
using wire::JsonObject;

std::string text_of_entry(const EntryView& view) {
  Entry entry;
  switch (view.kind) {
    case EntryKind::noop:
      return "new leader";
    case EntryKind::membership:
      return "members";
    case EntryKind::command:
      return read_log_command(view.payload, entry) ? playground::text_of(entry.command) : "?";
  }
  return "?";
}

class RaftView final : public playground::View {
 public:
  void replica(const Replica& replica, const std::set<std::string>& keys,
               JsonObject& out) override {
    const RaftStore* node = static_cast<const RaftReplica&>(replica).raft_store();
    if (node == nullptr) {
      return;
    }
    const Raft& raft = node->raft();
    out("role", raft.role())("epoch", "term " + std::to_string(raft.term().value));
    out("silent", !node->identity().may_vote())("log", log_of(raft));
    playground::add_store(out, keys,
                          [&](const std::string& key) { return node->machine().value_of(key); });
  }

  Instant election_at(const Replica& replica) const override {
    const RaftStore* node = static_cast<const RaftReplica&>(replica).raft_store();
    return node == nullptr || node->raft().leads() ? never : node->raft().wake_at();
  }

  std::string_view message_name(ByteView message) const override {
    return RaftReplica::label_of_message(message).name;
  }

  void message(NodeId from, NodeId to, ByteView bytes, JsonObject& out) override {
    const std::optional<Message> message = decode_message(bytes);
    if (!message) {
      out("quiet", true);
      return;
    }
    std::visit([&](const auto& each) { describe(from, to, each, out); }, *message);
  }

 private:
  static std::vector<EntryShown> log_of(const Raft& raft) {
    const RaftLog& log = raft.log();
    std::vector<EntryShown> shown;
    const std::uint64_t held = log.last() - log.base();
    Index index = log.last() - std::min<std::uint64_t>(held, playground::entries_shown_max) + 1;
    for (; index <= log.last(); ++index) {
      const EntryView entry = log.at(index);
      shown.push_back({.index = index.value,
                       .term = entry.term.value,
                       .text = text_of_entry(entry),
                       .chosen = index <= raft.commit()});
    }
    return shown;
  }

  static void add(JsonObject& out, const std::string& text, bool quiet, const auto& message) {
    out("text", text)("quiet", quiet)("fields", message);
  }

  static void describe(NodeId, NodeId, const RequestVote& ask, JsonObject& out) {
    add(out, (ask.pre ? "pre-vote for term " : "term ") + std::to_string(ask.term.value), false,
        ask);
  }
  static void describe(NodeId, NodeId, const Vote& vote, JsonObject& out) {
    add(out, vote.granted ? "yes" : "no", false, vote);
  }
  void describe(NodeId, NodeId, const AppendEntries& append, JsonObject& out) {
    std::vector<std::string> texts;
    ByteView entries = append.entries;
    while (const std::optional<EntryView> entry = take_entry(entries)) {
      texts.push_back(text_of_entry(*entry));
    }
    const std::string text = joined(texts, ", ");
    AppendEntries head = append;
    head.entries.clear();
    add(out, text, text.empty(), head);
  }
  void describe(NodeId from, NodeId to, const Appended& appended, JsonObject& out) {
    const Index before = std::exchange(matched_[{from, to}], appended.match);
    const bool news = !appended.matched || appended.match != before;
    const std::string text = appended.matched ? "has up to " + std::to_string(appended.match.value)
                                              : "lacks what is before";
    add(out, text, !news, appended);
  }
  static void describe(NodeId, NodeId, const InstallSnapshot& install, JsonObject& out) {
    out("text", "piece " + std::to_string(install.number));
  }
  static void describe(NodeId, NodeId, const Installed& installed, JsonObject& out) {
    add(out, installed.done ? "all" : "", false, installed);
  }
  static void describe(NodeId, NodeId, const TimeoutNow& now, JsonObject& out) {
    add(out, "lead!", false, now);
  }
  static void describe(NodeId, NodeId, const Stopping& stopping, JsonObject& out) {
    add(out, "", true, stopping);
  }
  static void describe(NodeId, NodeId, const Confirm& confirm, JsonObject& out) {
    add(out, "", true, confirm);
  }
  static void describe(NodeId, NodeId, const Confirmed& confirmed, JsonObject& out) {
    add(out, "", true, confirmed);
  }
  static void describe(NodeId, NodeId, const Forward& forward, JsonObject& out) {
    const auto text_of = [](const ForwardedCommand& each) {
      const auto command = wire::decode<Command>(each.command);
      return command ? playground::text_of(*command) : "?";
    };
    out("text", joined(transformed(forward.commands, text_of), ", "));
  }
  static void describe(NodeId, NodeId, const Forwarded& forwarded, JsonObject& out) {
    const auto text_of = [](const ForwardedReply& each) {
      return each.not_taken != 0 ? "not taken" : name_of(each.reply.status);
    };
    out("text", joined(transformed(forwarded.replies, text_of), ", "));
  }
  static void describe(NodeId, NodeId, const ReadQuery& query, JsonObject& out) {
    add(out, "how far?", false, query);
  }
  static void describe(NodeId, NodeId, const ReadGrant& grant, JsonObject& out) {
    add(out, "up to " + std::to_string(grant.index.value), false, grant);
  }

  std::map<std::pair<NodeId, NodeId>, Index> matched_;  // by sender and receiver: the last answer
};

}  // namespace

}  // namespace kv::raft

kv::playground::ShownProtocol kv::playground::shown_raft(std::string_view flags, Level log_level) {
  if (!flags.empty() && flags != "--append-bytes-max 1") {
    return {};
  }
  const std::size_t append_bytes_max = flags.empty() ? raft::simulated_append_bytes_max : 1;
  return {raft::make_simulated_raft(log_level, false, append_bytes_max),
          std::make_unique<raft::RaftView>()};
}
