#include "common/replica/loop/subscriber_exchange.h"

#include <algorithm>
#include <optional>

#include "common/replica/members/handshake.h"
#include "common/wire/link_signal.h"

namespace kv::host {

/// The value of Send::after_records for all messages here, because subscriber counts are never
/// stored, and so need not wait for a sync.
constexpr bool without_sync = false;

void SubscriberExchange::meet(const MemberList& members) {
  may_send_ = has(members.feature_level, Feature::subscriber_counts);
  std::map<NodeId, Peer> earlier = std::exchange(peers_, {});
  for (const Member& member : members.members) {
    if (auto known = earlier.extract(member.node)) {
      peers_.insert(std::move(known));
    } else if (member.node != self_) {
      Outgoing& out = peers_[member.node].out;
      out.path = member.node;
      begin_stream(out);
    }
  }
  for (auto& [node, peer] : earlier) {
    forget(peer.in);
  }
  due_ = counts_.has_own() ? Instant{} : due_;
}

/// Advances clock_, by at most one heartbeat_interval. While any timer of this class is set, the
/// host's loop calls it at least that often. So a longer gap was a pause or a long turn of this
/// replica, and must not count as silence of the peers.
void SubscriberExchange::advance_clock(Instant now) {
  clock_ += std::clamp(now - std::exchange(seen_at_, now), Duration{}, heartbeat_interval);
}

// --- messages ------------------------------------------------------------------------------------

bool SubscriberExchange::receive(Instant now, NodeId from, ByteView bytes,
                                 std::vector<Send>& sends) {
  if (!bytes.starts_with(wire::subscriber_message_tag)) {
    if (due_ != never) {
      on_protocol_message(now, from, bytes);
    }
    return false;
  }
  const std::optional<wire::SubscriberMessage> message = wire::subscriber_message_in(bytes);
  if (!message || !peers_.contains(message->from) || !peers_.contains(from)) {
    return true;
  }
  if (message->to != self_) {
    // Relay a message only if it comes straight from its sender, so it is relayed at most once.
    if (message->from == from && peers_.contains(message->to)) {
      sends.push_back({message->to, Bytes{bytes}, without_sync});
    }
    return true;
  }
  advance_clock(now);
  message->answers ? on_answer(*message, from) : on_update(*message, from, sends);
  due_ = now;
  return true;
}

void SubscriberExchange::on_protocol_message(Instant now, NodeId from, ByteView bytes) {
  const std::optional<wire::LinkSignal> signal = wire::link_signal_in(bytes);
  const bool is_busy = signal && signal->busy_for() > Duration{};
  const auto found =
      is_busy || bytes.starts_with(wire::handshake_tag) ? peers_.find(from) : peers_.end();
  if (found == peers_.end()) {
    return;
  }
  advance_clock(now);
  auto& [out, in] = found->second;
  if (is_busy) {
    in.heard_at = clock_;
    out.asked_at = out.asked_at == never ? never : clock_;
  } else {
    // The peer has opened a new connection, so it may have restarted. Send a probe to find out.
    out.asked_at = std::min(out.asked_at, clock_);
    out.probes_at = clock_;
    due_ = now;
  }
}

void SubscriberExchange::on_update(const wire::SubscriberMessage& update, NodeId path,
                                   std::vector<Send>& sends) {
  Incoming& in = peers_.at(update.from).in;
  if (update.stream < in.stream && clock_ < in.heard_at + silence_timeout) {
    return;  // the update belongs to an older stream
  }
  if (update.stream != in.stream) {
    forget(in);
    in.stream = update.stream;
  }
  in.heard_at = clock_;
  if (update.after <= in.version && in.version < update.version) {
    for (const SubscriberCount& count : update.counts) {
      set_count(in, count);
    }
    in.version = update.version;
  }
  sends.push_back({path,
                   wire::encode_subscriber_message({.from = self_,
                                                    .to = update.from,
                                                    .answers = true,
                                                    .stream = update.stream,
                                                    .number = update.number,
                                                    .after = update.after,
                                                    .version = in.version,
                                                    .first_stream = first_stream_}),
                   without_sync});
}

void SubscriberExchange::on_answer(const wire::SubscriberMessage& answer, NodeId path) {
  auto& [out, in] = peers_.at(answer.from);
  if (in.stream < answer.first_stream) {
    forget(in);  // the peer has restarted, so its old subscriber counts are void
  }
  if (answer.stream != out.stream || answer.number <= out.answered) {
    return;
  }
  out.answered = answer.number;
  out.path = path;
  out.awaited = answer.number >= out.awaited ? 0 : out.awaited;
  out.acknowledged = std::max(out.acknowledged, answer.version);
  if (answer.version < answer.after) {  // the peer has lost counts, so send all of them again
    begin_stream(out);
    out.awaited = 0;
  }
  out.asked_at = out.awaited == 0 ? never : clock_;
  out.probes_at = clock_ + (out.awaited == 0 ? heartbeat_interval : retry_interval);
}

void SubscriberExchange::set_count(Incoming& in, const SubscriberCount& count) {
  const auto [entry, is_new] = in.counts.try_emplace({count.is_pattern, count.name});
  const std::size_t bytes = count.name.size() + SubscriberCounts::name_overhead_bytes;
  in.bytes += is_new ? bytes : 0;
  if (in.bytes <= peer_bytes_max) {
    counts_.count_peer(count, std::exchange(entry->second, count.count));
  }
  if (entry->second == 0) {
    in.bytes -= bytes;
    in.counts.erase(entry);
  }
}

/// Drops a peer's subscriber counts. The number of the peer's current series of updates (its
/// stream) is kept, so that late updates of earlier streams are still ignored.
void SubscriberExchange::forget(Incoming& in) {
  for (const auto& [key, count] : in.counts) {
    counts_.count_peer({key.first, key.second, 0}, count);
  }
  in = {.stream = in.stream, .heard_at = in.heard_at};
}

void SubscriberExchange::begin_stream(Outgoing& out) {
  out.stream = ++last_stream_;
  out.acknowledged = 0;
  out.has_counts = false;
}

// --- time ----------------------------------------------------------------------------------------

void SubscriberExchange::work(Instant now, std::vector<Send>& sends) {
  advance_clock(now);
  const std::uint64_t version = counts_.take_version();
  std::uint64_t known = version;
  std::uint64_t needed_after = version;
  Instant next = never;
  for (auto& [node, peer] : peers_) {
    if (!peer.in.counts.empty() && clock_ >= peer.in.heard_at + silence_timeout) {
      forget(peer.in);
    }
    next = std::min(next, peer.in.counts.empty() ? never : peer.in.heard_at + silence_timeout);
    if (may_send_) {
      Outgoing& out = peer.out;
      next = std::min(next, serve(node, out, version, sends));
      known = std::min(known, has_owed(out, answer_timeout) ? version : out.acknowledged);
      needed_after = std::min(needed_after, out.has_counts ? out.acknowledged : version);
    }
  }
  counts_.set_known(known);
  counts_.forget_zeros(needed_after);
  due_ = next == never ? never : now + std::min(next - clock_, heartbeat_interval);
}

/// Sends the update or probe that is due for this peer. Returns when the next probe is due.
Instant SubscriberExchange::serve(NodeId node, Outgoing& out, std::uint64_t version,
                                  std::vector<Send>& sends) {
  const bool is_silent = has_owed(out, silence_timeout);
  if (is_silent && out.has_counts) {
    // Begin a new stream, which will send all counts again. Otherwise every channel that has lost
    // its subscribers would have to be remembered until this silent peer answers.
    begin_stream(out);
  }
  if (out.acknowledged < version && out.awaited == 0 && !is_silent) {
    wire::SubscriberMessage update = next_probe(node, out);
    update.version = counts_.read_own(update.after, update_bytes_enough, update.counts);
    sends.push_back({out.path, wire::encode_subscriber_message(update), without_sync});
    out.has_counts = true;
    out.awaited = update.number;
    if (out.asked_at == never) {
      out.asked_at = clock_;
      out.probes_at = clock_ + retry_interval;
    }
  }
  if (out.asked_at == never && !counts_.has_own()) {
    return never;
  }
  if (clock_ >= out.probes_at) {
    const Bytes probe = wire::encode_subscriber_message(next_probe(node, out));
    for (const auto& [path, unused] : peers_) {
      // If the peer owes an answer, also send the probe through every other peer.
      if (path == node || path == out.path || out.asked_at != never) {
        sends.push_back({path, probe, without_sync});
      }
    }
    out.asked_at = std::min(out.asked_at, clock_);
    out.probes_at = clock_ + (has_owed(out, answer_timeout) ? heartbeat_interval : retry_interval);
  }
  return out.probes_at;
}

wire::SubscriberMessage SubscriberExchange::next_probe(NodeId node, const Outgoing& out) {
  return {.from = self_,
          .to = node,
          .stream = out.stream,
          .number = ++last_number_,
          .after = out.acknowledged,
          .version = out.acknowledged};
}

}  // namespace kv::host
