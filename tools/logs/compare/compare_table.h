// The comparison as text. Runs by hand have one table, and runs under load another.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "tools/logs/compare/compare_row.h"

namespace kv::logs {

/// What the text leaves out.
enum class Details : std::uint8_t {
  here,       // nothing
  in_report,  // the reasons of the advice, and the proofs that phases 1 and 2 forgot
};

// All these texts are whole lines of at most comparison_columns.

/// The tables with their legends, advice and notes. It leaves out rates and costs that no run has.
std::string to_text(const std::vector<Row>& rows, Details details = Details::here);

/// What a run with failing acceptors showed.
std::string lesson_text(const Row& row, Details details);

/// Its further lines are indented.
std::string paragraph(std::string_view words);

}  // namespace kv::logs
