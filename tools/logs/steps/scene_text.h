// Formats scenes (see scene.h) as text for the terminal and for the file steps.txt.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "tools/logs/steps/scene.h"

namespace kv::logs {

inline constexpr std::string_view steps_file_name = "steps.txt";

/// A scene's table is never narrower or wider than this, whatever the terminal's width.
inline constexpr std::size_t terminal_columns_min = 60;
inline constexpr std::size_t terminal_columns_max = 100;

/// Formats a scene as whole lines, with nodes named by their numbers. A scene that is a single
/// sentence begins with its local time. `width` is that of the terminal. If it is 0, lines
/// are wrapped at 100 columns, except for the title, which is never wrapped.
std::string terminal_text(const Scene& scene, std::size_t width = 0);

/// Like terminal_text(), but formats only these rows.
std::string rows_text(const std::vector<SceneRow>& rows, std::uint32_t phase, std::size_t width);

/// Formats the scenes of one run so that another run of the same operations gives the same text.
/// The text has no times or IDs, and names nodes by their roles. It says how many replies a
/// majority needs, but not which came first. Resent messages appear only in the cost.
///
/// The first leader or coordinator is A. The other nodes are B, C … in the order of their numbers.
class StepsText {
 public:
  /// Lines are wrapped at this width, because `diff -y` shows this many columns of each file.
  static constexpr std::size_t columns_max = 61;

  /// Returns the scene as whole lines. The result is empty for scenes of the cluster's start, such
  /// as the first election, because their steps differ from run to run.
  std::string of(const Scene& scene);

  struct Line {
    std::string nodes;  // the sender and the receivers: "leader → followers B C"
    std::string name;
    std::string remark;
  };
  /// Returns the rows of one operation, formatted as if it were the first scene of a run.
  static std::vector<Line> lines_of(const Scene& scene);

  /// The letters are settled once of() has returned some text.
  std::string letter_of(std::uint32_t node) const;

 private:
  std::string names_of(const NodeSet& nodes, Role role) const;
  std::string names_in_sentence(const NodeSet& nodes, const Scene& scene) const;
  std::string with_roles(std::string_view sentence, const Scene& scene) const;
  std::vector<Line> joined_lines_of(const Scene& scene) const;
  std::string text_of_rows(const Scene& scene) const;

  std::uint32_t phase_ = 0;
  std::uint32_t first_lead_ = 0;  // the node that is called A; 0 if no leader was known at first
  std::uint32_t lead_ = 0;
  bool is_leaderless_ = false;
  bool has_begun_ = false;
};

}  // namespace kv::logs
