#include <algorithm>
#include <utility>

#include "phase4_paxos/messages.h"
#include "phase4_paxos/replica/command_batch.h"
#include "phase4_paxos/replica/paxos_replica.h"
#include "tools/playground/view.h"

namespace kv::paxos {
namespace {

using playground::EntryShown;
using playground::JsonObject;

void append(std::string& list, std::string_view item) {
  (list += list.empty() ? "" : ", ") += item;
}

std::string text_of_batch(ByteView batch) {
  if (unpack_change(batch)) {
    return "members";
  }
  std::string text;
  Command command;
  if (read_batch_id(batch)) {
    while (read_command(batch, command)) {
      append(text, playground::text_of(command));
    }
  }
  return text;
}

std::string text_of_value(ByteView value) {
  std::string text;
  if (!value.empty() && read_time(value)) {
    while (const std::optional<ByteView> batch = read_string(value)) {
      append(text, text_of_batch(*batch));
    }
  }
  return text.empty() ? "nothing" : text;
}

std::string short_text(const paxos::Ballot& ballot) {
  return std::to_string(ballot.round) + '.' + std::to_string(ballot.node);
}

class PaxosView final : public playground::View {
 public:
  void replica(const Replica& replica, const std::set<std::string>& keys,
               JsonObject& out) override {
    const auto& paxos = dynamic_cast<const PaxosReplica&>(replica);
    const Proposer* proposer = paxos.proposer();
    const Acceptor* acceptor = paxos.acceptor();
    if (proposer != nullptr) {
      out("role", role_of(paxos));
    }
    if (acceptor != nullptr) {
      out("epoch", "ballot " + short_text(acceptor->promised()));
    }
    out("silent", !paxos.disk().votes());
    if (const Learner* learner = paxos.learner()) {
      out("log", log_of(*learner, acceptor));
      playground::add_store(
          out, keys, [&](const std::string& key) { return learner->machine().value_of(key); });
    }
  }

  Instant election_at(const Replica& replica) const override {
    const auto& paxos = dynamic_cast<const PaxosReplica&>(replica);
    const bool follows = paxos.proposer() != nullptr && role_of(paxos) == "follower";
    return follows ? paxos.proposer()->wake_at() : never;
  }

  void message(NodeId, NodeId, ByteView message, JsonObject& out) override;

 private:
  /// Of a replica whose proposer lives.
  static std::string role_of(const PaxosReplica& paxos) {
    const Ballot& ballot = paxos.proposer()->ballot();
    const bool prepares = ballot.node == paxos.self().value && paxos.acceptor() != nullptr &&
                          ballot >= paxos.acceptor()->promised();
    return paxos.proposer()->leading() ? "leader" : prepares ? "proposer" : "follower";
  }

  /// The slots that the learner has applied, then those that only the acceptor has.
  static std::vector<EntryShown> log_of(const Learner& learner, const Acceptor* acceptor) {
    std::vector<EntryShown> shown;
    const std::uint64_t applied = learner.applied().value;
    const std::uint64_t from =
        applied - std::min<std::uint64_t>(applied, playground::entries_shown_max) + 1;
    for (std::uint64_t slot = from; slot <= applied; ++slot) {
      if (const Bytes* value = learner.value_at({slot})) {
        shown.push_back({.place = slot, .text = text_of_value(*value), .chosen = true});
      }
    }
    if (acceptor != nullptr) {
      for (const Proposal& each : acceptor->accepted_after(learner.applied())) {
        shown.push_back({.place = each.slot.value, .text = text_of_value(each.value)});
      }
    }
    return shown;
  }
};

/// Adds a message's fields, or only its name if its bytes are damaged.
template <typename M>
void add(JsonObject& out, const char* name, ByteView bytes, auto text, bool quiet = false) {
  out("name", name)("quiet", quiet);
  if constexpr (WithBody<M>) {
    if (const auto message = unpack_with_body<M>(bytes)) {
      out("text", text(message->first, message->second))("fields", message->first);
    }
  } else if (const auto message = unpack<M>(bytes)) {
    out("text", text(*message))("fields", *message);
  }
}

std::string places(const std::vector<SlotRange>& slots) {
  std::string text;
  for (const SlotRange& range : slots) {
    append(text, "slot " + std::to_string(range.first.value) +
                     (range.last == range.first ? "" : " to " + std::to_string(range.last.value)));
  }
  return text;
}

void PaxosView::message(NodeId, NodeId, ByteView bytes, JsonObject& out) {
  const auto nothing = [](const auto&...) { return std::string{}; };
  switch (kind_of(bytes).value_or(Kind::introduction)) {
    case Kind::prepare:
      return add<Prepare>(out, "Prepare", bytes, [](const Prepare& message) {
        return "ballot " + short_text(message.ballot);
      });
    case Kind::promise:
      return add<Promise>(out, "Promise", bytes, [](const Promise& message) {
        return "ballot " + short_text(message.ballot) +
               (message.accepted.empty()
                    ? ""
                    : ", accepted before: " + text_of_value(message.accepted.front().value));
      });
    case Kind::accept:
      return add<Accept>(out, "Accept", bytes,
                         [](const Accept&, ByteView value) { return text_of_value(value); });
    case Kind::accepted:
      return add<Accepted>(out, "Accepted", bytes,
                           [](const Accepted& message) { return places(message.slots); });
    case Kind::refused:
      return add<Refused>(out, "Refused", bytes, [](const Refused& message) {
        return "promised " + short_text(message.promised);
      });
    case Kind::heartbeat:
      return add<Heartbeat>(out, "heartbeat", bytes, nothing, true);
    case Kind::confirmed:
      return add<Confirmed>(out, "Confirmed", bytes, nothing, true);
    case Kind::forward:
      return add<Forward>(out, "Forward", bytes,
                          [](const Forward&, ByteView batch) { return text_of_batch(batch); });
    case Kind::read_ask:
      return add<ReadAsk>(out, "ReadAsk", bytes, [](const auto&) { return "how far?"; });
    case Kind::read_at:
      return add<ReadAt>(out, "ReadAt", bytes, [](const ReadAt& message) {
        return "up to " + std::to_string(message.slot.value);
      });
    case Kind::learn:
      return add<Learn>(out, "Learn", bytes, [](const Learn& message) {
        return "from slot " + std::to_string(message.from.value) + '?';
      });
    case Kind::learned:
      return add<Learned>(out, "Learned", bytes, [](const Learned& message) {
        return std::to_string(message.values.size()) + " values";
      });
    case Kind::snapshot_ask:
      return add<SnapshotAsk>(out, "ImageAsk", bytes, nothing);
    case Kind::snapshot_chunk:
      return add<SnapshotChunk>(out, "ImagePiece", bytes, nothing);
    case Kind::recover_ask:
      return add<RecoverAsk>(out, "RecoverAsk", bytes, [](const auto&) { return "I forgot"; });
    case Kind::recover_tell:
      return add<RecoverTell>(out, "RecoverTell", bytes, [](const RecoverTell& message) {
        return "promised " + short_text(message.promised);
      });
    case Kind::join_request:
      return add<JoinRequest>(out, "JoinRequest", bytes, nothing, true);
    default:
      out("name", "Introduction")("quiet", true);
  }
}

}  // namespace

}  // namespace kv::paxos

std::unique_ptr<kv::playground::View> kv::playground::make_paxos_view() {
  return std::make_unique<paxos::PaxosView>();
}
