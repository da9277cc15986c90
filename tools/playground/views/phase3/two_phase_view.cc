#include "common/core/joined.h"
#include "common/core/transformed.h"
#include "common/wire/fields.h"
#include "phase3_2pc/messages.h"
#include "phase3_2pc/replica/choices.h"
#include "phase3_2pc/replica/two_phase_replica.h"
#include "phase3_2pc/sim/sim_protocol.h"
#include "tools/playground/views/view.h"

namespace kv::two_phase {
namespace {

using wire::JsonObject;

std::string text_of_part(const Part& part) {
  return part.change == Change::put ? part.key + " = " + part.value : "delete " + part.key;
}

std::string text_of_item(const Transaction& transaction) {
  return joined(transformed(transaction.parts, text_of_part), ", ");
}
std::string text_of_item(const Vote& vote) {
  switch (vote.value) {
    case VoteValue::yes:
      return "yes";
    case VoteValue::busy:
      return "no: busy";
    case VoteValue::no_room:
      return "no: disk full";
    case VoteValue::refused:
    case VoteValue::diverged:
    case VoteValue::withdrawn:
      return "no";
  }
  return "?";
}
std::string text_of_item(const Decision& decision) {
  return decision.commit ? "commit" : "abort";
}
std::string text_of_item(const TxnId& txn) {
  return text_of(txn);
}
std::string text_of_item(const Forward& forward) {
  return playground::text_of(forward.command);
}
std::string text_of_item(const ForwardReply& reply) {
  return reply.taken ? std::string{name_of(reply.reply.status)} : "not taken";
}

template <typename Item>
void add(JsonObject& out, ByteView body) {
  if (const auto message = wire::decode<ListMessage<Item>>(body)) {
    const auto text_of = [](const Item& item) { return text_of_item(item); };
    out("text", joined(transformed(message->items, text_of), ", "))("fields", *message);
  }
}

/// A key that a transaction has locked.
struct LockShown {
  std::string key;
  std::string transaction;
  bool promised = false;  // it voted yes, and has not heard the decision

  static void fields(auto& self, auto& visit) {
    visit("key", self.key);
    visit("transaction", self.transaction);
    visit("promised", self.promised);
  }
};

class TwoPhaseView final : public playground::View {
 public:
  void replica(const Replica& replica, const std::set<std::string>& keys,
               JsonObject& out) override {
    const auto& member = static_cast<const TwoPhaseReplica&>(replica);
    const bool coordinates = member.coordinator().undecided() + member.coordinator().persisting() +
                                 member.coordinator().unacknowledged() >
                             0;
    out("role", coordinates ? "coordinator" : "participant")("silent", !member.takes_part());
    std::vector<LockShown> locks;
    for (const std::string& key : keys) {
      if (const Claim* claim = member.participant().locks().holder_of(key)) {
        locks.push_back({.key = key,
                         .transaction = claim->own() ? "its own" : text_of(claim->txn),
                         .promised = claim->prepared && !claim->own()});
      }
    }
    out("locks", locks);
    if (member.takes_part()) {
      JsonObject homes;  // by key: the node that coordinates its writes
      for (const std::string& key : keys) {
        homes(key, member.home_of(key).value);
      }
      out("homes", homes);
    }
    playground::add_store(out, keys, [&](const std::string& key) {
      return member.participant().state().value_of(key);
    });
  }

  std::string_view message_name(ByteView message) const override {
    return TwoPhaseReplica::label_of_message(message).name;
  }

  void message(NodeId, NodeId, ByteView bytes, JsonObject& out) override {
    if (bytes.empty()) {
      out("quiet", true);
      return;
    }
    const ByteView body = bytes.substr(1);
    switch (static_cast<MessageKind>(bytes.front())) {
      case MessageKind::prepare:
        return add<Transaction>(out, body);
      case MessageKind::vote:
        return add<Vote>(out, body);
      case MessageKind::decide:
        return add<Decision>(out, body);
      case MessageKind::ack:
      case MessageKind::inquire:
        return add<TxnId>(out, body);
      case MessageKind::forward:
        return add<Forward>(out, body);
      case MessageKind::forward_reply:
        return add<ForwardReply>(out, body);
      default:
        out("quiet", true);
    }
  }
};

}  // namespace

}  // namespace kv::two_phase

kv::playground::ShownProtocol kv::playground::shown_two_phase(std::string_view flags,
                                                              Level log_level) {
  if (!flags.empty()) {
    return {};
  }
  two_phase::TwoPhaseOptions options = two_phase::options_of({});
  options.log_level = log_level;
  return {make_simulated_two_phase(options, false), std::make_unique<two_phase::TwoPhaseView>()};
}
