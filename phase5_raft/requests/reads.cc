#include "phase5_raft/requests/reads.h"

#include <algorithm>
#include <utility>

#include "common/kv/command_group.h"
#include "common/wire/hop_fields.h"
#include "common/wire/log_events.h"

namespace kv::raft {
namespace {

constexpr std::size_t queries_max = 4096;

}  // namespace

void Reads::ask(RequestId id, const Command& command, Instant until) {
  fresh_.push_back({id, command, until});
  fresh_commands_ += commands_in(command);
  ++waiting_;
}

// --- queries -------------------------------------------------------------------------------------

/// Counts who waits for the next query: replicas at the leader, and clients at a follower.
std::size_t Reads::askers() const {
  return raft_.leads() ? queries_.size() + (fresh_.empty() ? 0 : 1) : fresh_commands_;
}

/// While a query is under way, reads collect for the next one, for a limited time.
Instant Reads::due(Instant now) const {
  return fresh_.empty() && queries_.empty() ? never : gathering_.due(now, askers());
}

void Reads::pace(Instant now) {
  if (last_askers_ > 0 && confirming_.empty() && asked_.empty()) {
    gathering_.done(now, std::exchange(last_askers_, 0), askers());
  }
}

void Reads::begin_query(Instant now) {
  gathering_.left(now);
  last_askers_ = askers();
  fresh_commands_ = 0;
}

void Reads::tick(Instant now, Effects& out) {
  reader_.tick(now, !ready_.empty());
  if (flush_ && now >= due(now)) {
    flush_ = false;
    flush(now, out);
  }
}

void Reads::flush(Instant now, Effects& out) {
  if (!raft_.leads()) {
    queries_.clear();  // the asking replicas will ask the next leader
    if (raft_.leader().value == 0 || fresh_.empty()) {
      return;
    }
    begin_query(now);
    asked_.push_back(
        {.number = next_query_++, .index = {}, .asked = now, .reads = std::exchange(fresh_, {})});
    log_hop(wire::Event::read_query, asked_.back(), "to", raft_.leader(), out);
    return ask_leader(asked_.back().number, out);
  }
  // Raft 8: a leader has the latest information on which entries are committed only after it has
  // committed one of its own term.
  if (!raft_.knows_commit()) {
    return;
  }
  begin_query(now);
  Batch batch{.number = 0,
              .index = raft_.commit(),
              .asked = now,
              .reads = std::exchange(fresh_, {}),
              .remote = std::exchange(queries_, {})};
  // Raft 8: before it answers, it must check whether it has been deposed.
  batch.number = raft_.confirm(now);
  confirming_.push_back(std::move(batch));
}

void Reads::ask_leader(std::uint64_t number, Effects& out) const {
  out.send_before_sync(raft_.leader(), encode_message(ReadQuery{.boot = boot_, .number = number}));
}

void Reads::log_hop(wire::Event event, const Batch& batch, const char* side, NodeId peer,
                    Effects& out) const {
  if (options_.log_level > Level::debug) {
    return;
  }
  for (const Read& read : batch.reads) {
    for_each_command(read.command, [&](const Command& each) {
      if (wire::is_clients_read(each)) {
        out.notes.push_back({Level::debug, wire::hop_fields(event, each, side, peer)});
      }
    });
  }
}

bool Reads::on(NodeId from, const ReadQuery& query) {
  const bool takes = raft_.leads() && queries_.size() < queries_max;
  if (takes) {
    queries_.push_back({from, query});
  }
  return takes;
}

void Reads::on_new_leader() {
  for (std::deque<Batch>* batches : {&confirming_, &asked_}) {
    for (Batch& batch : *batches) {
      std::ranges::move(batch.reads, std::back_inserter(fresh_));
    }
    batches->clear();
  }
  queries_.clear();
  gathering_ = Gathering{options_.gather};  // the new leader is asked at once
  last_askers_ = 0;
}

// --- answers -------------------------------------------------------------------------------------

void Reads::grant(Batch&& batch, Effects& out) {
  for (const RemoteQuery& each : batch.remote) {
    out.send_before_sync(each.from, encode_message(ReadGrant{.term = raft_.term(),
                                                             .boot = each.query.boot,
                                                             .number = each.query.number,
                                                             .index = batch.index}));
  }
  if (!batch.reads.empty()) {
    batch.remote.clear();
    granted_.push_back(std::move(batch));
  }
}

void Reads::on(NodeId from, const ReadGrant& granted, Effects& out) {
  if (granted.boot != boot_) {
    return;  // an answer to an earlier boot's query is not valid for this one's
  }
  raft_.learn_commit(granted.term, granted.index);
  const auto asked = std::ranges::find(asked_, granted.number, &Batch::number);
  if (asked == asked_.end()) {
    return;
  }
  asked->index = granted.index;
  log_hop(wire::Event::read_grant, *asked, "from", from, out);
  granted_.push_back(std::move(*asked));
  asked_.erase(asked);
}

void Reads::after_step(Instant now, StateMachine& machine, Index applied, Effects& out) {
  if (raft_.knows_commit() != knew_commit_) {
    knew_commit_ = raft_.knows_commit();
    flush_ = flush_ || !fresh_.empty() || !queries_.empty();
  }
  while (!confirming_.empty() && confirming_.front().number <= raft_.confirmed_round()) {
    grant(std::move(confirming_.front()), out);
    confirming_.pop_front();
  }
  std::erase_if(granted_, [&](Batch& batch) {
    if (batch.index > applied) {
      return false;
    }
    ready_.push_back(std::move(batch));
    return true;
  });
  answer_ready(now, machine, out);
}

/// A read that waits sees a later state. That is linearizable too, since it has no answer yet.
void Reads::answer_ready(Instant now, StateMachine& machine, Effects& out) {
  for (; !ready_.empty(); ready_.pop_front(), answered_ = 0) {
    for (const std::vector<Read>& reads = ready_.front().reads; answered_ < reads.size();
         ++answered_) {
      const Read& read = reads[answered_];
      Reply reply;
      if (!reader_.read(now, read.until, machine, read.command, reply)) {
        return;
      }
      out.answers.push_back({read.request, std::move(reply)});
      --waiting_;
    }
  }
}

// --- time ----------------------------------------------------------------------------------------

bool Reads::sweep(Instant now, Effects& out) {
  drop_expired(fresh_, now, out);
  for (std::deque<Batch>* batches : {&confirming_, &asked_}) {
    for (Batch& batch : *batches) {
      drop_expired(batch.reads, now, out);
    }
    std::erase_if(*batches,
                  [](const Batch& batch) { return batch.reads.empty() && batch.remote.empty(); });
  }
  for (Batch& batch : granted_) {
    drop_expired(batch.reads, now, out);
  }
  std::erase_if(granted_, [](const Batch& batch) { return batch.reads.empty(); });
  // A query may be repeated. An answer to its first copy is valid too, because the reads were
  // waiting then.
  for (Batch& batch : asked_) {
    if (now - batch.asked >= options_.ask_again_after && raft_.leader().value != 0 &&
        !raft_.leads()) {
      batch.asked = now;
      ask_leader(batch.number, out);
    }
  }
  return !fresh_.empty();
}

void Reads::drop_expired(std::vector<Read>& reads, Instant now, Effects& out) {
  waiting_ -= std::erase_if(reads, [&](const Read& each) {
    if (each.until <= now) {
      out.answers.push_back(
          {each.request,
           {.status = Status::unavailable, .why = "no leader confirmed the read in time"}});
    }
    return each.until <= now;
  });
}

}  // namespace kv::raft
