// Collects records and messages of a turn. Many transactions share one message for each peer and a
// few records.
//
// Records keep their order; neighbours of the same kind share a record. Prepares, commits and
// aborts are encoded once, and all peers get the same bytes.
//
// A participant's commit or abort record, its acknowledgement, and the coordinator's end record are
// not urgent. They cause no sync of their own. They leave with the next urgent record, or when the
// caller says that they have waited long enough.
#pragma once

#include <cstdint>
#include <vector>

#include "common/core/ids.h"
#include "common/kv/replica.h"
#include "common/replica/links/link_monitor.h"
#include "phase3_2pc/messages.h"
#include "phase3_2pc/replica/timeout_slack.h"

namespace kv::two_phase {

/// A list of about this many bytes is full; then another message or record begins.
inline constexpr std::size_t list_bytes_aim = 512 * 1024;

class Outbox {
 public:
  explicit Outbox(std::vector<NodeId> peers);

  // Records, in the order of the calls:
  void record_booted(std::uint64_t boot);
  template <typename Item>
  void record(RecordKind kind, const Item& item) {
    add(record_list(kind), item);
    has_urgent_record_ = true;
  }
  /// Adds a record that is not urgent. Only acknowledgements wait for it.
  template <typename Item>
  void record_later(RecordKind kind, const Item& item) {
    append_to(record_list(kind), item);
  }

  // These go to all peers. Commits wait for the records; Prepares and aborts leave at once.
  void prepare(const Transaction& transaction) { add(list(prepares_), transaction); }
  void abort(const TxnId& txn) { add(list(aborts_), Decision{txn, false}); }
  void commit(const TxnId& txn) { add(list(commits_), Decision{txn, true}); }
  /// Every receiver acknowledges this abort when it has it on disk.
  void abort_for_certain(const TxnId& txn) { add(list(aborts_), Decision{txn, false, true}); }
  /// Prepares must wait for this turn's records. A coordinator that presumes commit needs this.
  void hold_prepares() { send_prepares_ = after_sync; }

  // For SharedRounds:
  /// While true, forwards leave only after forward_to_all().
  void hold_forwards(bool holds);
  /// The next flush sends each peer its forwards, or an empty list.
  void forward_to_all();
  /// The next flush sends all peers the Prepares, or an empty list.
  void prepare_to_all();

  // These go to one node. They are dropped if that node has ceased to be a peer.
  void prepare_again(NodeId to, const Transaction& transaction) {
    add(list(box(to).prepares), transaction);
  }
  void vote(NodeId to, const Vote& vote) { add(list(box(to).votes), vote); }
  void send_decision(NodeId to, const Decision& outcome) { add(list(box(to).decisions), outcome); }
  /// The acknowledgement leaves after the record that it confirms is on disk.
  void ack(NodeId to, const TxnId& txn) {
    append_to(list(box(to).acks), txn);
    has_acks_ = true;
  }
  void inquire(NodeId to, const TxnId& txn) { add(list(box(to).inquiries), txn); }
  void forward(NodeId to, const Forward& forward) {
    append_to(list(box(to).forwards), forward);
    has_urgent_ = has_urgent_ || !holds_forwards_;
  }
  void reply(NodeId to, const ForwardReply& reply) { add(list(box(to).replies), reply); }
  void heartbeat(const Heartbeat& heartbeat);
  void heartbeat_to(NodeId to, const Heartbeat& heartbeat);
  /// Sends a message about the members, after the records. `to` need not be a peer.
  template <typename Body>
  void send_after_sync(NodeId to, MessageKind kind, const Body& body) {
    send_after_sync(to, encode_as(kind, body));
  }
  void send_after_sync(NodeId to, Bytes message) {
    told_.push_back({.to = to, .message = std::move(message), .after_records = true});
    has_urgent_ = true;
  }
  /// The message depends on no record, so it leaves also while the disk hangs.
  void send_at_once(NodeId to, Bytes message) {
    told_.push_back({.to = to, .message = std::move(message), .after_records = false});
    has_urgent_ = true;
  }
  /// The message comes back to this replica when everything recorded so far is on disk.
  void send_to_self_when_durable(const Durable& durable);

  // These tell whether sent messages are still on their way: see wire::LinkMonitor.
  void on_link_signal(Instant now, NodeId from, const wire::LinkSignal& signal);
  const wire::LinkMonitor& links() const { return links_; }
  TimeoutSlack& slack() { return slack_; }
  const TimeoutSlack& slack() const { return slack_; }
  /// Whether to repeat a message whose timeout is over.
  bool may_repeat(Instant now, NodeId to, Instant sent_at, std::size_t unanswered_bytes);
  /// Whether a message, or its answer, may be among bytes that moved in the last `window`, or
  /// behind them.
  bool is_delayed(Instant now, NodeId to, Instant sent_at, Duration window);
  /// Whether all that was sent until `sent_at` has left every link. It probes them if not.
  bool has_passed(Instant now, Instant sent_at);

  /// Whether no urgent record or message waits.
  bool empty() const { return !has_urgent_ && told_.empty(); }
  /// Whether a record or acknowledgement waits that is not urgent.
  bool has_later() const { return has_acks_ || !records_.empty(); }
  enum class Later : std::uint8_t { may_wait, leaves_too };
  /// Returns everything as effects of node `self`, under `header`. What is not urgent is included
  /// only if an urgent record leaves, or if `later` says so.
  void flush(NodeId self, const Header& header, Later later, Effects& out);
  /// The participant crashed before its share was sent. Dropping the coordinator's share as well is
  /// like a lost message.
  void drop_participants_share();
  const std::vector<NodeId>& peers() const { return peers_; }
  /// Forwarded updates and their replies still leave for the remaining peers: they are valid under
  /// any list of members. Everything else that waits is dropped.
  void set_peers(std::vector<NodeId> peers);

 private:
  /// Says whether a message waits until the records of its turn are on disk.
  using SendFunction = void (Effects::*)(NodeId, Bytes);
  static constexpr SendFunction before_sync = &Effects::send_before_sync;
  static constexpr SendFunction after_sync = &Effects::send_after_sync;

  struct List {
    std::uint64_t items = 0;
    Bytes bytes;
  };
  using Lists = std::vector<List>;
  struct Record {
    RecordKind kind;
    List list;
  };
  struct Box {  // for one peer
    Lists prepares;
    Lists votes;
    Lists decisions;
    Lists acks;
    Lists inquiries;
    Lists forwards;
    Lists replies;
    std::vector<Bytes> heartbeats;
  };

  template <typename Item>
  static void append_to(List& list, const Item& item) {
    append_item(list.bytes, item);
    ++list.items;
  }
  template <typename Item>
  void add(List& list, const Item& item) {
    append_to(list, item);
    has_urgent_ = true;
  }
  static List& list(Lists& lists);
  void flush_records(Effects& out);
  List& record_list(RecordKind kind);
  Box& box(NodeId to);
  void send_all(MessageKind kind, Lists& lists, const Bytes& header, SendFunction send,
                Effects& out) const;
  static void send_one(NodeId to, MessageKind kind, Lists& lists, const Bytes& header,
                       SendFunction send, Effects& out);

  std::vector<NodeId> peers_;
  std::vector<Box> boxes_;  // in the order of peers_
  Box discarded_;
  std::vector<Send> told_;
  wire::LinkMonitor links_;
  TimeoutSlack slack_;
  std::vector<Record> records_;
  Lists prepares_;
  Lists aborts_;
  Lists commits_;
  std::vector<Bytes> heartbeats_;
  std::vector<Bytes> to_self_;
  SendFunction send_prepares_ = before_sync;
  bool holds_forwards_ = false;
  bool forwards_leave_ = false;  // with the next flush, although they are held
  bool has_urgent_ = false;
  bool has_urgent_record_ = false;
  bool has_acks_ = false;
};

}  // namespace kv::two_phase
