// Delays the answer "not done" of a begun update until another replica has the abort on disk.
//
// Otherwise the coordinator could be lost right after its answer, while all others are in doubt and
// can't know what it answered. When an operator then removes the lost coordinator, the others
// commit everything that all of them promised (see MemberChanges). That would contradict the
// answer. If no replica confirms in time, the client gets `unknown`.
//
// So the answer survives the loss of one replica. To survive more, it would have to wait for all,
// and most aborts happen because one is silent.
#pragma once

#include <functional>
#include <map>
#include <string>

#include "common/core/time.h"
#include "common/kv/command.h"
#include "phase3_2pc/messages.h"
#include "phase3_2pc/options.h"
#include "phase3_2pc/outbox.h"

namespace kv::two_phase {

class Denials {
 public:
  using Answer = std::function<void(const Asker& asker, Reply reply)>;

  Denials(const TwoPhaseOptions& options, Outbox& outbox) : options_(options), outbox_(outbox) {}

  /// `txn` will never be committed. `asker` gets `reply` when another replica has the abort.
  void add(Instant now, const TxnId& txn, const Asker& asker, Reply reply);
  /// Another replica has the abort of `txn` on disk.
  void on_ack(const TxnId& txn, const Answer& answer);
  void tick(Instant now, const Answer& answer);
  Instant wake_at() const { return waiting_.empty() ? never : look_at_; }
  std::size_t waiting() const { return waiting_.size(); }

 private:
  struct Waiting {
    Asker asker;
    Reply reply;
    Instant until{};
  };

  const TwoPhaseOptions& options_;
  Outbox& outbox_;
  std::map<TxnId, Waiting> waiting_;
  Instant look_at_ = never;
};

}  // namespace kv::two_phase
