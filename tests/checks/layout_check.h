// Checks the layout rules that no compiler knows: which folder and which library may include which,
// what pure code may not use, names, sizes, what every header must have, and what no test may have.
//
// It reads text. Comments and strings are blanked first, so they may name what code may not use.
// class_sizes.h has the limits of a class.
// clang-tidy checks what text does not show: the length of a function, unused names.
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace kv::tools {

struct SourceFile {
  std::string path;  // from the root of the tree: "common/core/time.h"
  std::string content;
};

struct Finding {
  std::string path;
  std::size_t line = 0;  // from 1
  std::string what;
  std::string rule;
  std::string remedy;

  bool operator==(const Finding&) const = default;
};

inline constexpr std::size_t folder_files_max = 30;
inline constexpr std::size_t file_lines_max = 900;
inline constexpr std::size_t line_columns_max = 100;

/// All findings: those about folders and programs, then file by file, in the order of their lines.
/// The rules about libraries apply if cmake/libraries.cmake is among the files.
std::vector<Finding> check_layout(const std::vector<SourceFile>& files);

/// One line: `path:line: what [rule]: remedy`.
std::string to_text(const Finding& finding);

/// C++ text with each comment and literal blanked out; lines and columns stay where they are.
std::string code_of(std::string_view text);

}  // namespace kv::tools
