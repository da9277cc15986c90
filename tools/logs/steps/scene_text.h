// Scenes as text: for the terminal, and for steps.txt.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "tools/logs/steps/scene.h"

namespace kv::logs {

inline constexpr std::string_view steps_file_name = "steps.txt";

/// Whole lines, with the numbers of nodes. A sentence begins with its local time. `width` is that
/// of terminal_columns(). With 0 the lines have at most 100 columns, but a title is never broken.
std::string terminal_text(const Scene& scene, std::size_t width = 0);

/// The same for rows alone.
std::string rows_text(const std::vector<SceneRow>& rows, std::uint32_t phase, std::size_t width);

/// "8 messages between replicas, 5 syncs"
std::string cost_text(const Scene& scene);

/// Writes the scenes of one run so that another run of the same operations gives the same text:
/// without times and IDs, with the nodes named by their roles, and with replies in one row in
/// whichever order they came. Copies of a message are left out, also of the cost. The first leader
/// or coordinator is A. The others are B, C … in the order of their numbers.
class StepsText {
 public:
  /// `diff -y` shows so much of each file.
  static constexpr std::size_t columns_max = 61;

  /// Whole lines. Empty for the founding of a cluster, which is left to chance.
  std::string of(const Scene& scene);

  struct Line {
    std::string nodes;  // "leader → followers B C"
    std::string name;
    std::string remark;
  };
  /// The rows of one operation, as the first scene of a run.
  static std::vector<Line> lines_of(const Scene& scene);

 private:
  std::string letter_of(std::uint32_t node) const;
  std::string names_of(const NodeSet& nodes, Role role) const;
  std::string names_in_sentence(const NodeSet& nodes, const Scene& scene) const;
  std::string with_roles(std::string_view sentence, const Scene& scene) const;
  std::vector<Line> joined_lines_of(const Scene& scene) const;
  std::string text_of_rows(const Scene& scene) const;

  std::uint32_t phase_ = 0;
  std::uint32_t first_lead_ = 0;  // 0: there was none when the text began
  std::uint32_t lead_ = 0;
  bool is_leaderless_ = false;
  bool has_begun_ = false;
};

}  // namespace kv::logs
