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
  /// SimulatorProgram adds the features of its flags to `draw.named`. The branches in the traits
  /// must be those of runs with an operator.
  DrawOptions draw;
  /// Must return an OperatedProtocol. SimulatorProgram adds the guests and the restore.
  std::function<std::unique_ptr<Protocol>(Features)> make;
  std::string flags{};  // the flags for the command that repeats a failure: " --leader none"
};

class SimulatorProgram {
 public:
  SimulatorProgram(const std::string& name, const std::string& purpose);

  /// Add the protocol's own flags here, before parse(). Unless you begin a new topic, the help
  /// lists them under the features.
  host::Flags& flags() { return flags_; }
  /// Works like host::Flags::parse().
  std::optional<int> parse(int argc, const char* const* argv);
  bool writes_logs() const { return !options_.log.empty(); }

  /// Returns the exit status.
  int run(ChosenProtocol protocol) const;

 private:
  Features named_features() const;

  std::string name_;
  host::Flags flags_;
  RunnerOptions options_;
  bool commands_ = false;
  bool operated_ = false;
};

}  // namespace kv::sim
