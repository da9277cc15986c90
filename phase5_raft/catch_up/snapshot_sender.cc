#include "phase5_raft/catch_up/snapshot_sender.h"

#include <algorithm>
#include <utility>

#include "common/wire/logfmt.h"

namespace kv::raft {

void SnapshotSender::begin(Instant now, NodeId to, InstallSnapshot head, std::uint64_t next_round,
                           Effects& out) {
  state_->begin_sending();
  out.notes.push_back({Level::info, wire::LogFields{}
                                        .add(wire::Event::image_begins)
                                        .add("term", head.term.value)
                                        .add("to", to.value)
                                        .add("index", head.last_index.value)
                                        .text()});
  outgoing_ = Outgoing{.to = to, .head = std::move(head), .window = {}, .progress = now};
  send_chunks(now, 0, next_round, out);
}

void SnapshotSender::tick(Instant now, const Followers& followers, std::uint64_t next_round,
                          Effects& out) {
  const Follower* const to = followers.find(outgoing_->to);
  const bool needed = to != nullptr && to->progress.state() == Progress::State::snapshot;
  if (!needed || now - outgoing_->progress >= timeout_) {
    out.notes.push_back(
        {Level::warn,
         wire::LogFields{}.add(wire::Event::image_given_up).add("to", outgoing_->to.value).text()});
    return end();
  }
  // On a narrow link chunks are late, and repeating them would make them later. They count as lost
  // only if the follower has answered a heartbeat that left after them.
  if (to->round >= outgoing_->round && now - outgoing_->sent >= resend_after_) {
    send_chunks(now, outgoing_->first, next_round, out);
  }
}

/// Fills the window and sends its chunks from number `from` on.
void SnapshotSender::send_chunks(Instant now, std::uint64_t from, std::uint64_t next_round,
                                 Effects& out) {
  Outgoing& snapshot = *outgoing_;
  while (!snapshot.complete && snapshot.window.size() < window_max_) {
    Bytes chunk = state_->next_chunk();
    if (chunk.empty()) {
      snapshot.complete = true;
    } else {
      snapshot.window.push_back(std::move(chunk));
    }
  }
  InstallSnapshot install = snapshot.head;
  for (std::uint64_t number = from; number < snapshot.first + snapshot.window.size(); ++number) {
    install.number = number;
    install.chunk = snapshot.window[number - snapshot.first];
    out.send_before_sync(snapshot.to, encode_message(install));
  }
  snapshot.round = next_round;
  snapshot.sent = now;
}

std::optional<Index> SnapshotSender::on(Instant now, NodeId from, const Installed& installed,
                                        std::uint64_t next_round, Effects& out) {
  if (!outgoing_ || outgoing_->to != from || outgoing_->head.snapshot != installed.snapshot) {
    return std::nullopt;
  }
  Outgoing& snapshot = *outgoing_;
  if (installed.done) {
    const Index last = snapshot.head.last_index;
    end();
    out.notes.push_back({Level::info, wire::LogFields{}
                                          .add(wire::Event::image_taken)
                                          .add("to", from.value)
                                          .add("index", last.value)
                                          .text()});
    return last;
  }
  const std::uint64_t unsent = snapshot.first + snapshot.window.size();
  if (installed.next == 0 && snapshot.first > 0) {
    end();  // it asks for a chunk that is gone: it lost its disk or started again
  } else if (installed.next > snapshot.first && installed.next <= unsent) {
    snapshot.progress = now;
    for (; snapshot.first < installed.next; ++snapshot.first) {
      snapshot.window.pop_front();
    }
    send_chunks(now, unsent, next_round, out);
  }
  return std::nullopt;
}

void SnapshotSender::on_bytes_moved(Instant now, const Follower& follower) {
  if (outgoing_ && outgoing_->to == follower.id && follower.round < outgoing_->round) {
    outgoing_->progress = now;  // chunks are still on their way
  }
}

void SnapshotSender::end() {
  if (outgoing_) {
    state_->end_sending();
    outgoing_.reset();
  }
}

Index SnapshotSender::last_unneeded(Instant now, Index applied, const Followers& followers) const {
  Index last = outgoing_ ? std::min(applied, outgoing_->head.last_index) : applied;
  for (const Follower& each : followers) {
    if (each.catches_up && now - each.active_at() < timeout_) {
      last = std::min(last, each.progress.match());
    }
  }
  return last;
}

}  // namespace kv::raft
