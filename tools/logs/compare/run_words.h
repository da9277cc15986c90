// Explains the numbers of a run in words: for which data the phase is suitable, and why. On the
// first screen of the report, and below the table.
#pragma once

#include <string>

#include "tools/logs/compare/compare_row.h"

namespace kv::logs {

struct Advice {
  std::string trust;    // "data that must not be lost, if writing may wait": after "trust it with"
  std::string because;  // a sentence about what this run showed
  std::string briefly{};  // a few words of it, where `trust` alone would puzzle
};

/// It recommends a run only for what that has tried. "Must not be lost" needs a crash between a
/// write and a read. "Must stay writable" needs writes without a replica, in most outages and in
/// all long ones.
Advice advice_of(const Row& row);

/// Phase 1 or 2 has given a wrong answer, and its process was killed.
bool forgot_as_expected(const Row& row);

/// What a run with failing acceptors showed: in two sentences, and with its figures.
std::string short_lesson_of(const Row& row);
std::string lesson_of(const Row& row);

/// Operations a second, rounded for people.
std::string rate_text(const Speed& speed);

/// The numbers behind the advice, in one line.
std::string figures_of(const Row& row);

}  // namespace kv::logs
