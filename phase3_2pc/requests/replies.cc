#include "phase3_2pc/requests/replies.h"

#include <utility>

namespace kv::two_phase {

void Replies::send(const Asker& asker, Reply reply, Effects& out) {
  if (asker.node == self_) {
    out.answers.push_back({{asker.number}, std::move(reply)});
  } else {
    outbox_.reply(
        asker.node,
        {.to_boot = asker.boot, .number = asker.number, .taken = true, .reply = std::move(reply)});
  }
}

void Replies::answer(Instant now, const Asker& asker, const std::vector<TxnId>& aborted,
                     Reply reply, Effects& out) {
  if (says_not_done(reply.status)) {
    if (!aborted.empty() && !outbox_.peers().empty()) {
      return denials_.add(now, aborted, asker, std::move(reply));
    }
    witness_.denied(aborted);
  }
  send(asker, std::move(reply), out);
}

void Replies::defer(const Asker& asker, Status status, std::vector<TxnId> aborted) {
  deferred_.push_back({asker, status, std::move(aborted)});
}

void Replies::on_ack(NodeId from, const TxnId& txn, Effects& out) {
  if (auto denial = denials_.on_ack(from, txn)) {
    witness_.denied(denial->aborted);
    send(denial->asker, std::move(denial->reply), out);
  }
}

/// The others may commit what this replica has aborted, and would confirm the abort after it has
/// joined again.
void Replies::give_up() {
  denials_.give_up();
  for (Deferred& deferred : deferred_) {
    if (!deferred.aborted.empty()) {
      deferred.status = Status::unknown;
      deferred.aborted.clear();
    }
  }
}

void Replies::tick(Instant now, Effects& out) {
  for (const Deferred& deferred : std::exchange(deferred_, {})) {
    answer(now, deferred.asker, deferred.aborted, {deferred.status, {}, "the coordinator crashed"},
           out);
  }
  for (Denials::Denial& late : denials_.tick(now)) {
    late.reply.status = Status::unknown;
    send(late.asker, std::move(late.reply), out);
  }
}

}  // namespace kv::two_phase
