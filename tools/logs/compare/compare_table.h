// The comparison as a table: one row for each run, the same columns for all phases.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "tools/logs/compare/compare_row.h"

namespace kv::logs {

/// What the text leaves out.
enum class Details : std::uint8_t {
  here,       // nothing
  in_report,  // the reasons of the advice, and the proofs that phases 1 and 2 forgot
};

/// The table with its legend, advice and notes. The table is at most 100 columns wide, unless a
/// run has a name of more than 15 bytes.
std::string to_text(const std::vector<Row>& rows, Details details = Details::here);

}  // namespace kv::logs
