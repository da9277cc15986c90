// Writes a run's log in the format of a real run: a file for each node, and one for clients and
// faults. Virtual time starts at 2000-01-01.
#pragma once

#include <array>
#include <cstdio>
#include <memory>
#include <string>
#include <string_view>

#include "common/sim/scenario/scenario.h"
#include "common/sim/world.h"

namespace kv::sim {

/// Appends `at` as a timestamp. A run starts at `2000-01-01T00:00:00.000000Z`.
void append_virtual_time(std::string& line, Instant at);

class NoteFiles final : public NoteSink {
 public:
  /// Creates `folder`, and replaces the files of an earlier run.
  NoteFiles(const std::string& folder, std::string_view context, std::uint32_t nodes);

  /// False after a file could not be created or written. The run continues without it.
  bool good() const;
  void line(Instant at, NodeId node, Level level, std::string_view fields) override;

 private:
  struct Close {
    void operator()(std::FILE* file) const { std::fclose(file); }
  };

  std::string context_;
  std::uint32_t nodes_;
  std::array<std::unique_ptr<std::FILE, Close>, nodes_max + 1> files_;
  std::string line_;
};

}  // namespace kv::sim
