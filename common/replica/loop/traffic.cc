#include "common/replica/loop/traffic.h"

#include <utility>

#include "common/replica/loop/ailments/digest_report.h"
#include "common/replica/loop/subscriber_message.h"
#include "common/replica/members/handshake.h"
#include "common/wire/link_signal.h"
#include "common/wire/logfmt.h"

namespace kv::host {
namespace {

/// The label of the messages by which replicas compare their data. They always count as idle
/// traffic (messages that serve no client), because they have no reply and never serve a read.
constexpr MessageLabel digests_label{.name = "digests", .purpose = MessagePurpose::idle};

std::string message_line(wire::LogFields fields, const Replica* replica, ByteView message) {
  fields.add("bytes", message.size());
  if (const std::string_view name = label_of(replica, message).name; name != MessageLabel{}.name) {
    fields.add("name", name);  // a user's own protocol may give its messages no names
  }
  const std::string more = replica == nullptr ? "" : replica->log_fields_of(message);
  return more.empty() ? std::move(fields).text() : fields.text() + " " + more;
}

bool may_be_idle(MessagePurpose purpose) {
  return purpose == MessagePurpose::idle || purpose == MessagePurpose::read_query ||
         purpose == MessagePurpose::read_grant;
}

}  // namespace

std::optional<MessageLabel> label_of_shared(ByteView message) {
  if (message.starts_with(wire::subscriber_message_tag)) {
    return MessageLabel{.name = "subscribers", .purpose = MessagePurpose::idle};
  }
  if (message.starts_with(wire::digest_report_tag)) {
    return digests_label;
  }
  if (message.starts_with(wire::link_signal_tag)) {
    return MessageLabel{.name = "link_signal", .purpose = MessagePurpose::idle};
  }
  if (message.starts_with(wire::handshake_tag)) {
    return MessageLabel{.name = "introduction", .purpose = MessagePurpose::idle};
  }
  return std::nullopt;
}

MessageLabel label_of(const Replica* replica, ByteView message) {
  if (const std::optional<MessageLabel> shared = label_of_shared(message)) {
    return *shared;
  }
  return replica == nullptr ? MessageLabel{} : replica->label_of(message);
}

std::string send_line(const Replica* replica, std::uint64_t msg, const Send& send) {
  return message_line(
      wire::LogFields{}.add(wire::Event::send).add("msg", msg).add("to", send.to.value), replica,
      send.message);
}

std::string receive_line(const Replica* replica, std::uint64_t msg, NodeId from, ByteView message) {
  return message_line(
      wire::LogFields{}.add(wire::Event::receive).add("msg", msg).add("from", from.value), replica,
      message);
}

Traffic::Message Traffic::send(NodeId to, const MessageLabel& label) {
  if (label.name == digests_label.name) {
    return {.purpose = label.purpose, .is_idle = true};
  }
  Peer& receiver = peer(to);
  const MessagePurpose purpose = purpose_of(label, receiver.out, receiver.in);
  if (!may_be_idle(purpose) || !serves_read()) {
    return {.purpose = purpose, .is_idle = may_be_idle(purpose)};
  }
  if (label.round != 0) {
    receiver.wanted_round = label.round;
    receiver.replies_wanted = replies_wanted_max;
  }
  if (purpose == MessagePurpose::read_grant && label.confirms >= receiver.awaited_read &&
      std::exchange(receiver.awaits_grant, false)) {
    --grants_owed_;
  }
  return {.purpose = purpose,
          .asks_for_client = purpose == MessagePurpose::read_query && !reads_.empty()};
}

Traffic::Message Traffic::receive(NodeId from, const MessageLabel& label, bool asks_for_client) {
  if (label.name == digests_label.name) {
    return {.purpose = label.purpose, .is_idle = true};
  }
  Peer& sender = peer(from);
  const MessagePurpose purpose = purpose_of(label, sender.in, sender.out);
  if (purpose == MessagePurpose::read_query && asks_for_client) {
    grants_owed_ += std::exchange(sender.awaits_grant, true) ? 0 : 1;
    sender.awaited_read = label.confirms;
    grants_due_ = never;
  }
  const bool is_reply = label.round != 0 && sender.replies_wanted > 0;
  if (is_reply) {
    sender.replies_wanted = label.round >= sender.wanted_round ? 0 : sender.replies_wanted - 1;
  }
  return {.purpose = purpose, .is_idle = may_be_idle(purpose) && !serves_read() && !is_reply};
}

MessagePurpose Traffic::purpose_of(const MessageLabel& label, Direction& own,
                                   const Direction& other) {
  if (label.purpose == MessagePurpose::answer) {
    const bool repeats =
        std::exchange(own.confirmed, label.confirms) == label.confirms && label.confirms != 0;
    return repeats ? MessagePurpose::idle : other.asked;
  }
  if (!may_be_idle(label.purpose)) {
    own.asked = label.purpose;
  }
  return label.purpose;
}

void Traffic::end_turn(Instant now) {
  if (grants_owed_ == 0) {
    return;
  }
  if (grants_due_ == never) {
    grants_due_ = now + read_timeout;
  } else if (now >= grants_due_) {
    for (Peer& each : peers_) {
      each.awaits_grant = false;
    }
    grants_owed_ = 0;
  }
}

}  // namespace kv::host
