// Reads and prints whole histories.
#pragma once

#include <algorithm>
#include <string>
#include <vector>

#include "common/checker/history.h"
#include "common/checker/proof.h"
#include "common/core/transformed.h"

namespace kv::checker {

/// Parses all lines of `text` and appends them to `history`. Empty lines are skipped. An error has
/// the number of the line.
inline Result<> read_history(ByteView text, std::vector<Operation>& history) {
  for (std::size_t number = 1; !text.empty(); ++number) {
    const std::size_t end = std::min(text.find('\n'), text.size());
    const ByteView line = text.substr(0, end);
    text.remove_prefix(std::min(end + 1, text.size()));
    if (line.find_first_not_of(" \t\r") == ByteView::npos) {
      continue;
    }
    if (const auto read = read_operation(line, history.emplace_back()); !read) {
      return Error{"line " + std::to_string(number) + ": " + read.error().message};
    }
  }
  return {};
}

/// One operation per line, for people. Times count from the first call.
inline std::string describe(const std::vector<Operation>& counterexample) {
  const std::vector<Citation> citations = transformed(counterexample, [](const Operation& each) {
    return Citation{
        .client = std::to_string(each.client), .call = each.call, .returned = each.returned};
  });
  std::string text;
  for (const std::string& row : rows_of(counterexample, citations, ProofTimes::from_first_call)) {
    text += row + "\n";
  }
  return text;
}

}  // namespace kv::checker
