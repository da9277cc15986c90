#include <algorithm>

#include "common/core/joined.h"
#include "common/core/transformed.h"
#include "phase4_paxos/messages.h"
#include "phase4_paxos/replica/paxos_replica.h"
#include "phase4_paxos/requests/command_batch.h"
#include "phase4_paxos/sim/sim_protocol.h"
#include "tools/playground/views/view.h"

namespace kv::paxos {
namespace {

using playground::EntryShown;
using wire::JsonObject;

std::string text_of_batch(ByteView batch) {
  if (unpack_change(batch)) {
    return "members";
  }
  std::vector<std::string> texts;
  Command command;
  if (read_batch_id(batch)) {
    while (read_command(batch, command)) {
      texts.push_back(playground::text_of(command));
    }
  }
  return joined(texts, ", ");
}

std::string text_of_value(ByteView value) {
  std::vector<std::string> texts;
  if (!value.empty() && read_time(value)) {
    while (const std::optional<ByteView> batch = read_string(value)) {
      texts.push_back(text_of_batch(*batch));
    }
  }
  const std::string text = joined(texts, ", ");
  return text.empty() ? "nothing" : text;
}

/// An accepted value in a Promise or a RecoverTell.
struct ProposalShown {
  std::uint64_t slot = 0;
  std::string ballot;
  std::string value;

  static void fields(auto& self, auto& visit) {
    visit("slot", self.slot);
    visit("ballot", self.ballot);
    visit("value", self.value);
  }
};

/// Writes the fields of a message, but leaves out its ballots, which it visits as three numbers.
class FieldsWithoutBallots {
 public:
  explicit FieldsWithoutBallots(JsonObject& out) : out_(out) {}

  void operator()(std::string_view name, const auto& value) {
    in_ballot_ = in_ballot_ || name == "round";
    if (!in_ballot_) {
      out_(name, value);
    }
    in_ballot_ = in_ballot_ && name != "boot";
  }
  void operator()(std::string_view name, const std::vector<Proposal>& proposals) {
    out_(name, transformed(proposals, [](const Proposal& each) {
           return ProposalShown{each.slot.value, to_text(each.ballot), text_of_value(each.value)};
         }));
  }

 private:
  JsonObject& out_;
  bool in_ballot_ = false;  // from its `round` to its `boot`
};

/// Adds `fields`, with each ballot as the logs write it.
template <typename M>
void add_fields(JsonObject& out, const M& message) {
  JsonObject fields;
  if constexpr (requires { message.ballot; }) {
    fields("ballot", to_text(message.ballot));
  }
  if constexpr (requires { message.promised; }) {
    fields("promised", to_text(message.promised));
  }
  FieldsWithoutBallots rest{fields};
  M::fields(message, rest);
  out("fields", fields);
}

class PaxosView final : public playground::View {
 public:
  void replica(const Replica& replica, const std::set<std::string>& keys,
               JsonObject& out) override {
    const auto& paxos = dynamic_cast<const PaxosReplica&>(replica);
    const Proposer* proposer = paxos.proposer();
    const Acceptor* acceptor = paxos.acceptor();
    if (proposer != nullptr) {
      out("role", stage_of(*proposer))("ballot", to_text(proposer->ballot()));
    }
    if (acceptor != nullptr) {
      out("epoch", "ballot " + to_text(acceptor->promised()));
    }
    out("running", running_roles(paxos))("silent", !paxos.disk().votes());
    if (const Learner* learner = paxos.learner()) {
      out("log", log_of(*learner, acceptor));
      playground::add_store(
          out, keys, [&](const std::string& key) { return learner->machine().value_of(key); });
    }
  }

  Instant election_at(const Replica& replica) const override {
    const auto& paxos = dynamic_cast<const PaxosReplica&>(replica);
    const bool waits = paxos.proposer() != nullptr && stage_of(*paxos.proposer()) == "waiting";
    return waits ? paxos.proposer()->wake_at() : never;
  }

  std::string_view message_name(ByteView message) const override {
    return PaxosReplica::label_of_message(message).name;
  }

  void message(NodeId, NodeId, ByteView message, JsonObject& out) override;

 private:
  static std::vector<std::string> running_roles(const PaxosReplica& paxos) {
    std::vector<std::string> roles{"proposer", "acceptor", "learner"};
    std::erase_if(roles, [&paxos](const std::string& role) { return !paxos.plays(role); });
    return roles;
  }

  static std::string stage_of(const Proposer& proposer) {
    return proposer.leading() ? "leader" : proposer.preparing() ? "preparing" : "waiting";
  }

  /// The slots that the learner has applied, then those that only the acceptor has.
  static std::vector<EntryShown> log_of(const Learner& learner, const Acceptor* acceptor) {
    std::vector<EntryShown> shown;
    const std::uint64_t applied = learner.applied().value;
    const std::uint64_t from =
        applied - std::min<std::uint64_t>(applied, playground::entries_shown_max) + 1;
    for (std::uint64_t slot = from; slot <= applied; ++slot) {
      if (const Bytes* value = learner.value_at({slot})) {
        shown.push_back({.index = slot, .text = text_of_value(*value), .chosen = true});
      }
    }
    if (acceptor != nullptr) {
      for (const Proposal& each : acceptor->accepted_after(learner.applied())) {
        shown.push_back({.index = each.slot.value,
                         .text = text_of_value(each.value),
                         .ballot = to_text(each.ballot)});
      }
    }
    return shown;
  }
};

/// Adds a message's fields, unless its bytes are damaged.
template <typename M>
void add(JsonObject& out, ByteView bytes, auto text, bool quiet = false) {
  out("quiet", quiet);
  if constexpr (WithBody<M>) {
    if (const auto message = unpack_with_body<M>(bytes)) {
      out("text", text(message->first, message->second));
      add_fields(out, message->first);
    }
  } else if (const auto message = unpack<M>(bytes)) {
    out("text", text(*message));
    add_fields(out, *message);
  }
}

std::string slots_text(const std::vector<SlotRange>& slots) {
  const auto text_of = [](const SlotRange& range) {
    return "slot " + std::to_string(range.first.value) +
           (range.last == range.first ? "" : " to " + std::to_string(range.last.value));
  };
  return joined(transformed(slots, text_of), ", ");
}

void PaxosView::message(NodeId, NodeId, ByteView bytes, JsonObject& out) {
  const auto nothing = [](const auto&...) { return std::string{}; };
  switch (kind_of(bytes).value_or(Kind::handshake)) {
    case Kind::prepare:
      return add<Prepare>(
          out, bytes, [](const Prepare& message) { return "ballot " + to_text(message.ballot); });
    case Kind::promise:
      return add<Promise>(out, bytes, [](const Promise& message) {
        return "ballot " + to_text(message.ballot) +
               (message.accepted.empty()
                    ? ""
                    : ", accepted before: " + text_of_value(message.accepted.front().value));
      });
    case Kind::accept:
      return add<Accept>(out, bytes,
                         [](const Accept&, ByteView value) { return text_of_value(value); });
    case Kind::accepted:
      return add<Accepted>(out, bytes,
                           [](const Accepted& message) { return slots_text(message.slots); });
    case Kind::refused:
      return add<Refused>(out, bytes, [](const Refused& message) {
        return "promised " + to_text(message.promised);
      });
    case Kind::heartbeat:
      return add<Heartbeat>(out, bytes, nothing, true);
    case Kind::confirmed:
      return add<Confirmed>(out, bytes, nothing, true);
    case Kind::forward:
      return add<Forward>(out, bytes,
                          [](const Forward&, ByteView batch) { return text_of_batch(batch); });
    case Kind::read_ask:
      return add<ReadAsk>(out, bytes, [](const auto&) { return "how far?"; });
    case Kind::read_at:
      return add<ReadAt>(out, bytes, [](const ReadAt& message) {
        return "up to slot " + std::to_string(message.slot.value);
      });
    case Kind::learn:
      return add<Learn>(out, bytes, [](const Learn& message) {
        return "from slot " + std::to_string(message.from.value) + '?';
      });
    case Kind::learned:
      return add<Learned>(out, bytes, [](const Learned& message) {
        return std::to_string(message.values.size()) +
               (message.values.size() == 1 ? " value" : " values");
      });
    case Kind::snapshot_ask:
      return add<SnapshotAsk>(out, bytes, nothing);
    case Kind::snapshot_chunk:
      return add<SnapshotChunk>(out, bytes, nothing);
    case Kind::recover_ask:
      return add<RecoverAsk>(out, bytes, [](const auto&) { return "I forgot"; });
    case Kind::recover_tell:
      return add<RecoverTell>(out, bytes, [](const RecoverTell& message) {
        return "promised " + to_text(message.promised);
      });
    case Kind::join_request:
      return add<JoinRequest>(out, bytes, nothing, true);
    default:
      out("quiet", true);
  }
}

}  // namespace

}  // namespace kv::paxos

kv::playground::ShownProtocol kv::playground::shown_paxos(std::string_view flags, Level log_level) {
  const auto accept = [&flags](std::string_view flag) {
    const bool is_next = flags.starts_with(flag);
    flags.remove_prefix(is_next ? std::min(flag.size() + 1, flags.size()) : 0);
    return is_next;
  };
  using enum paxos::AcceptorMemory;
  paxos::PaxosOptions options = paxos::simulated_options();
  options.log_level = log_level;
  options.leadership = accept("--leader none") ? paxos::Leadership::none : options.leadership;
  options.acceptor = accept("--acceptor ask-majority") ? ask_majority
                     : accept("--acceptor diskless")   ? diskless
                     : accept("--acceptor amnesia")    ? amnesia
                                                       : durable;
  options.watch_durability = options.acceptor == durable;
  if (!flags.empty()) {
    return {};
  }
  return {make_simulated_paxos(options, false, false), std::make_unique<paxos::PaxosView>()};
}
