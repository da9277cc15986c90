// Formats the comparison as text: one table for manual runs, and one for runs under load.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "tools/logs/compare/compare_row.h"

namespace kv::logs {

/// Where the details go: the reasons for the advice, and the proofs that phases 1 and 2 lost data.
enum class Details : std::uint8_t {
  here,       // the printed text includes the details
  in_report,  // only the HTML report has the details
};

// All functions below return whole lines of at most `comparison_columns` columns.

/// Returns the tables with their legends and advice, and the notes on all runs. A column of
/// rates or costs is left out if no run has a value for it.
std::string to_text(const std::vector<Row>& rows, Details details = Details::here);

/// Summarizes a run in which acceptors failed at random.
std::string lesson_text(const Row& row);

/// Wraps the words, and indents all lines after the first.
std::string paragraph(std::string_view words);

}  // namespace kv::logs
