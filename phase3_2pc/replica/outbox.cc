#include "phase3_2pc/replica/outbox.h"

#include <algorithm>

namespace kv::two_phase {
namespace {

/// A new list reserves this many bytes, so that most lists grow once or never.
constexpr std::size_t list_bytes_first = 512;

/// Builds a ListMessage or ListRecord from encoded items.
Bytes assemble(char kind, ByteView header, std::uint64_t items, ByteView list) {
  Bytes bytes;
  bytes.reserve(header.size() + list.size() + 16);
  bytes.push_back(kind);
  bytes.append(header);
  wire::FieldWriter{bytes}.write_varint(items);
  bytes.append(list);
  return bytes;
}

}  // namespace

Outbox::Outbox(std::vector<NodeId> peers) : peers_(std::move(peers)), boxes_(peers_.size()) {}

void Outbox::set_peers(std::vector<NodeId> peers) {
  std::vector<Box> boxes(peers.size());
  for (std::size_t i = 0; i < peers.size(); ++i) {
    Box& old = box(peers[i]);
    boxes[i].forwards = std::move(old.forwards);
    boxes[i].replies = std::move(old.replies);
  }
  peers_ = std::move(peers);
  boxes_ = std::move(boxes);
  prepares_.clear();
  aborts_.clear();
  commits_.clear();
  has_acks_ = false;
}

void Outbox::record_booted(std::uint64_t boot) {
  records_.push_back({RecordKind::booted, {.items = 1, .bytes = wire::encode(Booted{boot})}});
  has_urgent_ = has_urgent_record_ = true;
}

Outbox::List& Outbox::record_list(RecordKind kind) {
  if (records_.empty() || records_.back().kind != kind ||
      records_.back().list.bytes.size() >= list_bytes_aim) {
    records_.push_back({kind, {}});
    records_.back().list.bytes.reserve(list_bytes_first);
  }
  return records_.back().list;
}

Outbox::List& Outbox::list(Lists& lists) {
  if (lists.empty() || lists.back().bytes.size() >= list_bytes_aim) {
    lists.emplace_back().bytes.reserve(list_bytes_first);
  }
  return lists.back();
}

Outbox::Box& Outbox::box(NodeId to) {
  const auto found = std::ranges::find(peers_, to);
  if (found == peers_.end()) {
    discarded_ = {};
    return discarded_;
  }
  return boxes_[static_cast<std::size_t>(found - peers_.begin())];
}

void Outbox::hold_forwards(bool holds) {
  has_urgent_ = has_urgent_ || (holds_forwards_ && !holds);
  holds_forwards_ = holds;
}

void Outbox::forward_to_all() {
  for (Box& each : boxes_) {
    if (each.forwards.empty()) {
      each.forwards.emplace_back();
    }
  }
  has_urgent_ = forwards_leave_ = true;
}

void Outbox::prepare_to_all() {
  if (prepares_.empty()) {
    prepares_.emplace_back();
  }
  has_urgent_ = true;
}

void Outbox::heartbeat(const Heartbeat& heartbeat) {
  heartbeats_.push_back(encode_as(MessageKind::heartbeat, heartbeat));
  has_urgent_ = true;
}

void Outbox::heartbeat_to(NodeId to, const Heartbeat& heartbeat) {
  box(to).heartbeats.push_back(encode_as(MessageKind::heartbeat, heartbeat));
  has_urgent_ = true;
}

void Outbox::send_to_self_when_durable(const Durable& durable) {
  to_self_.push_back(encode_as(MessageKind::durable, durable));
  has_urgent_ = true;
}

void Outbox::on_link_signal(Instant now, NodeId from, const wire::LinkSignal& signal) {
  links_.hear(now, from, signal);
  wire::answer_link_signal(from, signal, told_);
}

bool Outbox::may_repeat(Instant now, NodeId to, Instant sent_at, std::size_t unanswered_bytes) {
  return links_.may_repeat(now, to, sent_at, unanswered_bytes, told_);
}

bool Outbox::is_delayed(Instant now, NodeId to, Instant sent_at, Duration window) {
  return links_.transfers(now, to, window) && !links_.is_overdue(now, to, sent_at, told_);
}

bool Outbox::has_passed(Instant now, Instant sent_at) {
  bool all = true;
  for (const NodeId peer : peers()) {
    all = links_.has_passed(now, peer, sent_at, told_) && all;
  }
  return all;
}

void Outbox::flush(NodeId self, const Header& header, Later later, Effects& out) {
  const bool with_records = has_urgent_record_ || later == Later::leaves_too;
  if (with_records) {
    flush_records(out);
  }
  Bytes head;
  append_item(head, header);
  // Messages that free keys come before those that need keys.
  send_all(MessageKind::decide, aborts_, head, before_sync, out);
  send_all(MessageKind::prepare, prepares_, head, send_prepares_, out);
  send_all(MessageKind::decide, commits_, head, after_sync, out);
  for (std::size_t i = 0; i < peers_.size(); ++i) {
    Box& box = boxes_[i];
    send_one(peers_[i], MessageKind::inquire, box.inquiries, head, before_sync, out);
    if (!holds_forwards_ || forwards_leave_) {
      send_one(peers_[i], MessageKind::forward, box.forwards, head, after_sync, out);
    }
    send_one(peers_[i], MessageKind::forward_reply, box.replies, head, after_sync, out);
    send_one(peers_[i], MessageKind::decide, box.decisions, head, after_sync, out);
    send_one(peers_[i], MessageKind::prepare, box.prepares, head, after_sync, out);
    send_one(peers_[i], MessageKind::vote, box.votes, head, after_sync, out);
    if (with_records) {
      send_one(peers_[i], MessageKind::ack, box.acks, head, after_sync, out);
    }
    for (const Bytes& heartbeat : box.heartbeats) {
      out.send_after_sync(peers_[i], heartbeat);
    }
    box.heartbeats.clear();
    for (const Bytes& heartbeat : heartbeats_) {
      out.send_after_sync(peers_[i], heartbeat);
    }
  }
  std::ranges::move(told_, std::back_inserter(out.sends));
  for (Bytes& message : to_self_) {
    out.send_after_sync(self, std::move(message));
  }
  prepares_.clear();
  aborts_.clear();
  commits_.clear();
  heartbeats_.clear();
  to_self_.clear();
  told_.clear();
  has_acks_ = has_acks_ && !with_records;
  send_prepares_ = before_sync;
  forwards_leave_ = has_urgent_ = has_urgent_record_ = false;
}

void Outbox::flush_records(Effects& out) {
  for (const Record& record : records_) {
    const char kind = static_cast<char>(record.kind);
    out.records.push_back(record.kind == RecordKind::booted
                              ? kind + record.list.bytes
                              : assemble(kind, {}, record.list.items, record.list.bytes));
  }
  records_.clear();
}

void Outbox::send_all(MessageKind kind, Lists& lists, const Bytes& header, SendFunction send,
                      Effects& out) const {
  for (const List& list : lists) {
    const Bytes message = assemble(static_cast<char>(kind), header, list.items, list.bytes);
    for (const NodeId peer : peers_) {
      (out.*send)(peer, message);
    }
  }
}

void Outbox::send_one(NodeId to, MessageKind kind, Lists& lists, const Bytes& header,
                      SendFunction send, Effects& out) {
  for (const List& list : lists) {
    (out.*send)(to, assemble(static_cast<char>(kind), header, list.items, list.bytes));
  }
  lists.clear();
}

void Outbox::drop_participants_share() {
  std::erase_if(records_, [](const Record& record) {
    return record.kind == RecordKind::prepared || record.kind == RecordKind::committed ||
           record.kind == RecordKind::aborted || record.kind == RecordKind::refused;
  });
  for (Box& box : boxes_) {
    box.votes.clear();
    box.acks.clear();
    box.decisions.clear();
    box.inquiries.clear();
  }
  has_acks_ = false;
}

}  // namespace kv::two_phase
