// All that the programs `phaseN_sim` share: their flags, and how features become a run.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "common/os/flags.h"
#include "common/sim/draw/drawn_run.h"
#include "common/sim/runner.h"

namespace kv::sim {

/// A protocol with the choices of its own flags.
struct ChosenProtocol {
  /// The program adds to `named`. The traits' branches are those of runs with an operator.
  DrawOptions draw;
  /// Returns an OperatedProtocol. The program adds the guests and the restore.
  std::function<std::unique_ptr<Protocol>(Features)> make;
  std::string flags{};  // for the command that repeats a failure: " --leader none"
};

class SimulatorProgram {
 public:
  SimulatorProgram(const std::string& name, const std::string& purpose);

  /// For the protocol's own flags, before parse(). The open topic is that of the features.
  host::Flags& flags() { return flags_; }
  /// As host::Flags::parse().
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
