#include "common/replica/threads/host_metrics.h"

#include <utility>

#include "common/kv/command_group.h"
#include "common/kv/scan.h"
#include "common/wire/hop_fields.h"
#include "common/wire/logfmt.h"

namespace kv::host {
namespace {

constexpr Duration totals_interval = std::chrono::seconds{1};

/// At level debug, this bit in a message's number marks a query for a client's read. Without the
/// bit, the leader could not distinguish that query from the query for a health probe. The logs
/// don't show the bit.
constexpr std::uint64_t clients_read = std::uint64_t{1} << 63;

}  // namespace

void HostMetrics::watch(const Journal& journal, Journal::Sync sync) {
  journal_ = &journal;
  journal_syncs_ = sync != Journal::Sync::never;
}

// --- turns ---------------------------------------------------------------------------------------

void HostMetrics::begin_turn(TurnInput& input) {
  counts_.messages_dropped.add(input.messages_dropped);
  for (WaitingRequest& request : input.requests) {
    request.id = {requests_numbered_ + 1};
    for (std::size_t i = 0; i < request.requesters.size(); ++i) {
      request.requesters[i].id = {request.id.value + i};
    }
    requests_numbered_ += commands_in(request.command);
    counts_.requests.add(commands_in(request.command) - track_own_reads(request));
    if (request.change || request.command.verb == Verb::ping) [[unlikely]] {
      counts_.pings.add();
    }
  }
  count_syncs();
}

/// Remembers the IDs of the server's own reads in this request, and returns how many it has.
std::size_t HostMetrics::track_own_reads(const WaitingRequest& request) {
  const Command& command = request.command;
  if (command.verb == Verb::scan && scan_of(command).value_or(Scan{}).which == Scan::Which::due) {
    own_reads_.push_back(request.id);
    return 1;
  }
  // Searching a group's bytes is faster than decoding its commands.
  const ByteView keys = command.verb == Verb::read_group ? command.value : command.key;
  if (keys.find(health_probe_key) == keys.npos) [[likely]] {
    return 0;
  }
  const std::size_t before = own_reads_.size();
  RequestId id = request.id;
  for_each_command(command, [&](const Command& each) {
    if (each.verb == Verb::get && !wire::is_clients_read(each)) {
      own_reads_.push_back(id);
    }
    ++id.value;
  });
  return own_reads_.size() - before;
}

void HostMetrics::end_turn(Instant now) {
  traffic_.end_turn(now);
  log_totals(now);
  flush_log(now);
}

/// Logs the totals once a second, if they have changed.
void HostMetrics::log_totals(Instant now) {
  if (totals_due_ == never) {
    totals_due_ = counts_.activity() == activity_logged_ ? never : now + totals_interval;
  } else if (now >= totals_due_) {
    activity_logged_ = counts_.activity();
    totals_due_ = never;
    log_event(Level::info, totals_line(counts_, journal_->syncs()));
  }
}

void HostMetrics::flush_log(Instant now) {
  if (!writer_.holds_lines()) {
    flush_due_ = never;
  } else if (flush_due_ == never) {
    flush_due_ = now + LogWriter::flush_interval;
  } else if (now >= flush_due_) {
    writer_.flush();
    flush_due_ = never;
  }
}

void HostMetrics::log_stop() {
  if (counts_.activity() > 0) {
    log_event(Level::info, totals_line(counts_, journal_->syncs()));
  }
  log_event(
      Level::info,
      wire::LogFields{}.add(wire::Event::stopped).add("records", journal_->next_record()).text());
  writer_.flush();
}

// --- messages ------------------------------------------------------------------------------------

void HostMetrics::on_sends(std::span<const Send> sends, std::uint64_t first_msg) {
  count_syncs();
  std::uint64_t msg = first_msg;
  for (const Send& send : sends) {
    ReplicaCounts::Peer& peer = counts_.peer(send.to);
    peer.messages_sent.add();
    peer.bytes_sent.add(send.message.size());
    const Traffic::Message seen = traffic_.send(send.to, label_of(&replica_, send.message));
    if (seen.purpose == MessagePurpose::write) {
      counts_.write_messages.add();
      counts_.write_bytes.add(send.message.size());
    }
    has_sent_clients_read_ |= seen.asks_for_client;
    if (logs(seen)) {
      log_event(Level::debug, send_line(&replica_, msg, send));
    }
    ++msg;
  }
}

std::uint64_t HostMetrics::take_message_mark() {
  return std::exchange(has_sent_clients_read_, false) ? clients_read : 0;
}

void HostMetrics::on_message(const PeerMessage& message) {
  ReplicaCounts::Peer& peer = counts_.peer(message.from);
  peer.messages_received.add();
  peer.bytes_received.add(message.bytes.size());
  const MessageLabel label = label_of(&replica_, message.bytes);
  write_awaits_records_ |= label.purpose == MessagePurpose::write;
  if (logs(traffic_.receive(message.from, label, (message.msg & clients_read) != 0))) {
    log_event(Level::debug,
              receive_line(&replica_, message.msg & ~clients_read, message.from, message.bytes));
  }
}

bool HostMetrics::logs(const Traffic::Message& message) const {
  return writer_.wants_idle_traffic() || (writer_.wants(Level::debug) && !message.is_idle);
}

// --- requests ------------------------------------------------------------------------------------

void HostMetrics::on_request(const WaitingRequest& request) {
  if (request.change) {
    return;
  }
  if (changes_something(request.command.verb)) {
    write_awaits_records_ = true;
    counts_.write_requests.add();
  } else if (writer_.wants(Level::debug) && wire::is_clients_read(request.command)) {
    traffic_.begin_read(request.id);
  }
}

void HostMetrics::on_group(const Command& group, std::span<const Requester> requesters) {
  if (group.verb == Verb::write_group) {
    write_awaits_records_ = true;
    counts_.write_requests.add(requesters.size());
  } else if (writer_.wants(Level::debug)) {
    auto requester = requesters.begin();
    for_each_command(group, [&](const Command& read) {
      if (wire::is_clients_read(read)) {
        traffic_.begin_read(requester->id);
      }
      ++requester;
    });
  }
}

void HostMetrics::on_answer(RequestId id, const Reply& reply) {
  if (std::erase(own_reads_, id) == 0) {
    counts_.answers[std::to_underlying(reply.status)].add();
  }
  if (writer_.wants(Level::debug)) {
    count_syncs();
    traffic_.end_read(id);
  }
}

// --- records and syncs ---------------------------------------------------------------------------

void HostMetrics::on_effects(const Effects& effects) {
  counts_.records.add(effects.records.size());
  for (const Bytes& record : effects.records) {
    counts_.record_bytes.add(record.size());
  }
  if (effects.records.empty() || !std::exchange(write_awaits_records_, false)) {
    return;
  }
  // Once the previous write was durable, further syncs served no write. Skip those syncs, so that
  // `write_syncs` does not count them for this write.
  if (durable_seen_ >= write_records_end_) {
    count_syncs();
    durable_seen_ = journal_->durable_records();
    syncs_seen_ = journal_->syncs();
  }
  write_records_end_ = journal_->next_record() + effects.records.size();
}

/// At level debug, logs the finished syncs after each call of the Replica. If a message has waited
/// for a sync, the log must show the sync before the message's effects. on_sends() ensures that for
/// messages to peers. This function ensures it for messages from the replica to itself.
void HostMetrics::on_call() {
  if (writer_.wants(Level::debug) && durable_seen_ < write_records_end_) {
    count_syncs();
  }
}

/// Counts and logs the journal's new syncs. Call it before a message or answer that waited for
/// those syncs is sent.
void HostMetrics::count_syncs() {
  const bool are_for_writes = durable_seen_ < write_records_end_;
  if (!journal_syncs_ || (!are_for_writes && !writer_.wants(Level::debug))) {
    return;
  }
  const std::uint64_t durable = journal_->durable_records();
  if (durable == durable_seen_) {
    return;
  }
  const std::uint64_t syncs = journal_->syncs();
  counts_.write_syncs.add(are_for_writes ? syncs - syncs_seen_ : 0);
  if (writer_.wants(Level::debug)) {
    log_event(
        Level::debug,
        wire::LogFields{}.add(wire::Event::sync).add("records", durable - durable_seen_).text());
  }
  durable_seen_ = durable;
  syncs_seen_ = syncs;
}

}  // namespace kv::host
