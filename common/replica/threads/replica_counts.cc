#include "common/replica/threads/replica_counts.h"

#include "common/core/transformed.h"
#include "common/wire/logfmt.h"

namespace kv::host {

std::uint64_t ReplicaCounts::answered() const {
  return sum_of(answers, &Counter::read);
}

std::uint64_t ReplicaCounts::sum(Counter Peer::* of) const {
  return sum_of(peers, [of](const Peer& each) { return (each.*of).read(); });
}

std::uint64_t ReplicaCounts::activity() const {
  return requests.read() + refused.load(std::memory_order_relaxed) + answered() + records.read() +
         snapshots.read() + sum(&Peer::messages_sent) + sum(&Peer::messages_received);
}

std::string totals_line(const ReplicaCounts& counts, std::uint64_t syncs) {
  using OfPeer = ReplicaCounts::Peer;
  wire::LogFields line;
  line.add(wire::Event::totals).add("requests", counts.requests.read());
  line.add("answers", counts.answered());
  for (std::size_t i = 0; i < ReplicaCounts::statuses; ++i) {
    if (const std::uint64_t count = counts.answers[i].read(); count > 0) {
      line.add(name_of(static_cast<Status>(i)), count);
    }
  }
  line.add("refused", counts.refused.load(std::memory_order_relaxed));
  line.add("messages_sent", counts.sum(&OfPeer::messages_sent));
  line.add("messages_received", counts.sum(&OfPeer::messages_received));
  line.add("bytes_sent", counts.sum(&OfPeer::bytes_sent));
  line.add("bytes_received", counts.sum(&OfPeer::bytes_received));
  line.add("records", counts.records.read()).add("record_bytes", counts.record_bytes.read());
  line.add("syncs", syncs).add("snapshots", counts.snapshots.read());
  line.add("write_messages", counts.write_messages.read());
  line.add("write_bytes", counts.write_bytes.read()).add("write_syncs", counts.write_syncs.read());
  line.add("write_requests", counts.write_requests.read());
  return line.text();
}

}  // namespace kv::host
