// Log lines of the protocol. They are only built if the log wants them.
#pragma once

#include <string_view>

#include "common/core/ids.h"
#include "common/core/slow_wait.h"
#include "common/kv/replica.h"
#include "common/wire/logfmt.h"
#include "common/wire/text/line.h"
#include "phase3_2pc/messages.h"

namespace kv::two_phase {

inline constexpr std::string_view coordinator_role = "coordinator";
inline constexpr std::string_view participant_role = "participant";

/// `add_fields(LogFields&)` adds the fields of the event.
template <typename AddFields>
void log_event(Effects& out, Level wanted, Level level, std::string_view role, wire::Event event,
               AddFields add_fields) {
  if (level < wanted) {
    return;
  }
  wire::LogFields fields;
  fields.add("role", role).add(event);
  add_fields(fields);
  out.notes.push_back({level, std::move(fields).text()});
}

inline void add_txn(wire::LogFields& fields, const TxnId& txn) {
  fields.add("txn", text_of(txn));
}

inline void add_op(wire::LogFields& fields, const Origin& origin) {
  Bytes op;
  wire::append_origin(op, origin);
  if (!op.empty()) {
    fields.add("op", op);
  }
}

inline void add_names(wire::LogFields& fields, const Transaction& transaction) {
  add_op(fields, transaction.origin);
  add_txn(fields, transaction.id);
}

/// Adds the duration, if it is long enough for a line at level info.
inline void add_wait(wire::LogFields& fields, Duration took) {
  if (took >= slow_wait_min) {
    fields.add("us", took.count());
  }
}

// The steps of a transaction at its coordinator:

/// `waited` is the time since the update arrived.
void log_begin(Effects& out, Level wanted, const Transaction& transaction, Duration waited);
/// No transaction begins, because the ID is known.
void log_repetition(Effects& out, Level wanted, const Origin& origin);
/// Logs a vote that has arrived. For the last vote, `took` is the time since the first Prepare.
void log_vote(Effects& out, Level wanted, const Transaction& transaction, NodeId from, bool yes,
              Duration took);
/// Logs a no vote, and its consequence.
void log_no_vote(Effects& out, Level wanted, const Transaction& transaction, NodeId from,
                 VoteValue vote);
void log_decision(Effects& out, Level wanted, const Transaction& transaction, bool commit);

// At a participant:

void log_prepared(Effects& out, Level wanted, const Transaction& transaction);
/// A participant learns the decision, `in_doubt` after the Prepare.
void log_outcome(Effects& out, Level wanted, const Transaction& transaction, bool commit,
                 Duration in_doubt);
void log_in_doubt(Effects& out, Level wanted, const Transaction& transaction, std::string_view key,
                  Duration age);

}  // namespace kv::two_phase
