#include "phase3_2pc/replica/notes.h"

#include "common/wire/logfmt.h"

namespace kv::two_phase {
namespace {

void add_change(wire::LogFields& fields, const Part& part) {
  if (part.change != Change::none) {
    fields.add("verb", name_of(part.change == Change::put ? Verb::put : Verb::erase));
  }
  fields.add("key", part.key);
}

/// Logs each key that the transaction has changed in this replica's store.
void log_applied(Effects& out, Level wanted, std::string_view role,
                 const Transaction& transaction) {
  if (wanted > Level::debug) {
    return;
  }
  for (const Part& part : transaction.parts) {
    if (part.change != Change::none) {
      log_event(out, wanted, Level::debug, role, wire::Event::apply, [&](wire::LogFields& fields) {
        add_names(fields, transaction);
        add_change(fields, part);
      });
    }
  }
}

}  // namespace

void log_begin(Effects& out, Level wanted, const Transaction& transaction, Duration waited) {
  log_event(out, wanted, level_of_wait(waited), coordinator_role, wire::Event::begin,
            [&](wire::LogFields& fields) {
              add_names(fields, transaction);
              if (transaction.origin.client.empty() && transaction.parts.size() == 1) {
                add_change(fields, transaction.parts.front());
              }
              add_wait(fields, waited);
            });
}

void log_repetition(Effects& out, Level wanted, const Origin& origin) {
  log_event(out, wanted, Level::debug, coordinator_role, wire::Event::repetition,
            [&](wire::LogFields& fields) { add_op(fields, origin); });
}

void log_vote(Effects& out, Level wanted, const Transaction& transaction, NodeId from, bool yes,
              Duration took) {
  log_event(out, wanted, level_of_wait(took), coordinator_role, wire::Event::vote,
            [&](wire::LogFields& fields) {
              add_names(fields, transaction);
              fields.add("from", from.value).add("says", yes ? "yes" : "no");
              add_wait(fields, took);
            });
}

void log_no_vote(Effects& out, Level wanted, const Transaction& transaction, NodeId from,
                 VoteValue vote) {
  log_vote(out, wanted, transaction, from, false, Duration{});
  if (vote == VoteValue::busy || vote == VoteValue::refused) {
    // The client never hears of this abort, so `quintet compare` counts these lines.
    log_event(out, wanted, Level::info, coordinator_role, wire::Event::retry,
              [&](wire::LogFields& fields) { add_names(fields, transaction); });
  } else if (vote == VoteValue::diverged) {
    log_event(out, wanted, Level::error, coordinator_role, wire::Event::divergence,
              [&](wire::LogFields& fields) {
                add_txn(fields, transaction.id);
                fields.add("from", from.value).add("key", transaction.parts.front().key);
              });
  }
}

void log_decision(Effects& out, Level wanted, const Transaction& transaction, bool commit) {
  log_event(out, wanted, Level::debug, coordinator_role, wire::Event::decide,
            [&](wire::LogFields& fields) {
              add_names(fields, transaction);
              fields.add("decision", commit ? "commit" : "abort");
            });
  if (commit) {
    log_applied(out, wanted, coordinator_role, transaction);
  }
}

void log_prepared(Effects& out, Level wanted, const Transaction& transaction) {
  log_event(out, wanted, Level::debug, participant_role, wire::Event::prepare,
            [&](wire::LogFields& fields) { add_names(fields, transaction); });
}

void log_outcome(Effects& out, Level wanted, const Transaction& transaction, bool commit,
                 Duration in_doubt) {
  log_event(
      out, wanted, level_of_wait(in_doubt), participant_role,
      commit ? wire::Event::commit : wire::Event::abort, [&](wire::LogFields& fields) {
        add_names(fields, transaction);
        if (in_doubt >= slow_wait_min) {
          fields.add("key", transaction.parts.front().key).add("in_doubt_us", in_doubt.count());
        }
      });
  if (commit) {
    log_applied(out, wanted, participant_role, transaction);
  }
}

void log_in_doubt(Effects& out, Level wanted, const Transaction& transaction, std::string_view key,
                  Duration age) {
  log_event(out, wanted, Level::warn, participant_role, wire::Event::in_doubt,
            [&](wire::LogFields& fields) {
              add_names(fields, transaction);
              fields.add("key", key).add("age_us", age.count());
            });
}

}  // namespace kv::two_phase
