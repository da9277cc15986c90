// Explains the numbers of a run in words: which kind of data the phase is suitable for, and why.
// The text appears on the first screen of the report, and below the table.
#pragma once

#include <string>

#include "tools/logs/compare/compare_row.h"

namespace kv::logs {

struct Advice {
  /// The kind of data that the phase is suitable for. The text continues the words "trust it with",
  /// for example "data that must not be lost, if writing may wait".
  std::string trust;
  std::string because;    // a sentence about what this run showed
  std::string briefly{};  // a short form of `because`, set if `trust` alone would be puzzling
};

/// Recommends a phase only for what the run has tested. The advice "must not be lost" requires that
/// a replica crashed between a write and a successful read. The advice "must stay writable"
/// requires that a write succeeded while a replica was missing. Writes must also have succeeded in
/// at least half of the outages, and in every long outage.
Advice advice_of(const Row& row);

/// Whether a run of phase 1 or 2 gave a wrong answer and had its process killed. These phases have
/// no disk, so they are expected to lose data then.
bool forgot_as_expected(const Row& row);

/// Returns the cell of the column `linear`, such as "yes" or "NO".
std::string verdict_word(const Row& row);

/// Summarizes a run in which Paxos acceptors failed at random.
std::string lesson_of(const Row& row);

/// Formats the operations per second, rounded for people.
std::string rate_text(const Speed& speed);

/// Returns the numbers behind the advice, in one line.
std::string figures_of(const Row& row);

}  // namespace kv::logs
