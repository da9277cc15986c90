// The messages of two-phase commit in the log: `name=vote txns=4.1.7 says=yes`.
#include <array>
#include <string>

#include "common/core/joined.h"
#include "common/core/transformed.h"
#include "common/wire/hop_fields.h"
#include "common/wire/logfmt.h"
#include "phase3_2pc/catalogue/labels.h"
#include "phase3_2pc/messages.h"
#include "phase3_2pc/replica/two_phase_replica.h"

namespace kv::two_phase {
namespace {

/// In the order of MessageKind, from 1 on.
constexpr std::array<MessageLabel, 16> message_labels{{
    labels::prepare,
    labels::vote,
    labels::decide,
    labels::ack,
    labels::inquire,
    labels::forward,
    labels::forward_reply,
    labels::heartbeat,
    labels::durable,
    labels::members_proposal,
    labels::members_promise,
    labels::members_news,
    labels::snapshot_chunk,
    labels::snapshot_ack,
    labels::lease_request,
    labels::lease_grant,
}};
static_assert(message_labels.size() == static_cast<std::size_t>(MessageKind::lease_grant));

/// In the order of VoteValue.
constexpr std::array<std::string_view, 6> vote_names{"yes",
                                                     wire::words::busy,
                                                     wire::words::refused,
                                                     wire::words::diverged,
                                                     wire::words::withdrawn,
                                                     wire::words::no_room};
static_assert(vote_names.size() == static_cast<std::size_t>(last_of(VoteValue{})) + 1);

/// The start of a Transaction.
struct TransactionHead {
  TxnId id;

  static void fields(auto& self, auto& visit) { visit("id", self.id); }
};

/// `word_of` each item of the message, with commas between them.
template <typename Item, typename WordOf>
std::string words_of(ByteView body, WordOf word_of) {
  const auto message = wire::decode<ListMessage<Item>>(body).value_or(ListMessage<Item>{});
  return joined(transformed(message.items, word_of), ",");
}

template <typename Item>
std::string transactions_in(ByteView body) {
  return words_of<Item>(body, [](const Item& item) { return text_of(item.txn); });
}

}  // namespace

MessageLabel TwoPhaseReplica::label_of_message(ByteView message) {
  const std::size_t kind = message.empty() ? 0 : static_cast<std::uint8_t>(message.front());
  return kind >= 1 && kind <= message_labels.size()
             ? message_labels[kind - 1]
             : MessageLabel{"malformed", MessagePurpose::control};
}

std::string TwoPhaseReplica::log_fields_of(ByteView message) const {
  if (message.empty()) {
    return {};
  }
  const ByteView body = message.substr(1);
  wire::LogFields fields;
  switch (static_cast<MessageKind>(message.front())) {
    case MessageKind::prepare:
      fields.add("txns", words_of<TransactionHead>(
                             body, [](const TransactionHead& head) { return text_of(head.id); }));
      break;
    case MessageKind::vote:
      fields.add("txns", transactions_in<Vote>(body));
      fields.add("says", words_of<Vote>(body, [](const Vote& vote) {
                   return vote_names[static_cast<std::size_t>(vote.value)];
                 }));
      break;
    case MessageKind::decide:
      fields.add("txns", transactions_in<Decision>(body));
      fields.add("decision", words_of<Decision>(body, [](const Decision& decision) {
                   return decision.commit ? "commit" : "abort";
                 }));
      break;
    case MessageKind::forward:
      fields.add("ops", words_of<Forward>(body, [](const Forward& forward) {
                   return wire::id_of(forward.command);
                 }));
      break;
    case MessageKind::ack:
    case MessageKind::inquire:
      fields.add("txns", words_of<TxnId>(body, [](const TxnId& txn) { return text_of(txn); }));
      break;
    default:
      break;
  }
  return std::move(fields).text();
}

}  // namespace kv::two_phase
