// The code that all programs `phaseN_sim` share: their flags, and how features become a run.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "common/os/flags.h"
#include "common/sim/draw/drawn_run.h"
#include "common/sim/runner.h"

namespace kv::sim {

/// A protocol, as configured by its own flags.
struct ChosenProtocol {
  /// The options for drawing runs. SimulatorProgram adds the features that the command line names
  /// to `draw.named`. The traits must list the rare branches of runs with an operator.
  DrawOptions draw;
  /// Creates the protocol for a run, which must be an OperatedProtocol. SimulatorProgram itself
  /// adds the Redis clients and the restore from a backup.
  std::function<std::unique_ptr<Protocol>(RunFeatures)> make;
  /// The protocol's own flags, such as " --leader none", for the printed command that repeats a
  /// failure.
  std::string flags{};
};

class SimulatorProgram {
 public:
  SimulatorProgram(const std::string& name, const std::string& purpose);

  /// Add the protocol's own flags here, before parse(). Unless you begin a new topic, the help
  /// lists them under the features.
  host::Flags& flags() { return flags_; }
  /// Parses the command line. Returns an exit status if the program should end now.
  std::optional<int> parse(int argc, const char* const* argv);
  bool writes_logs() const { return !options_.log.empty(); }

  /// Returns the exit status.
  int run(ChosenProtocol protocol) const;

 private:
  RunFeatures named_features() const;

  std::string name_;
  host::Flags flags_;
  RunnerOptions options_;
  bool commands_ = false;
  bool operated_ = false;
};

}  // namespace kv::sim
