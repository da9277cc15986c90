#include "tools/cluster/faults/fault_limits.h"

#include <string_view>

#include "common/sim/scenario/network.h"

namespace kv::cluster {

using sim::Fault;
using sim::FaultKind;

Result<> possible_for_processes(const Fault& fault, bool can_repeat) {
  const sim::NetworkConfig& weather = fault.weather;
  const bool only_spoils = weather.loss.ppm + weather.late.ppm == 0 &&
                           weather.delay == sim::NetworkConfig{}.delay &&
                           weather.repeat.ppm + weather.flip.ppm > 0;
  if (fault.kind == FaultKind::storm && only_spoils && !(can_repeat && weather.repeat.ppm > 0)) {
    return Error{can_repeat ? "no bit of a message is changed"
                            : "TCP neither repeats nor changes data"};
  }
  if (fault.kind == FaultKind::clock) {
    return Error{"the clock of a real process is the machine's"};
  }
  if (fault.kind == FaultKind::busy || fault.kind == FaultKind::burst ||
      fault.kind == FaultKind::flood) {
    return Error{"only its commands make a real process busy"};
  }
  if (fault.kind == FaultKind::damage) {
    return Error{"the memory of a real process is not changed"};
  }
  if (fault.kind == FaultKind::disk) {
    return Error{"the disk of a real process is the machine's"};
  }
  if (fault.kind == FaultKind::crash && fault.damage == sim::DiskDamage::rot) {
    return Error{"the bits of a real disk are not changed"};
  }
  if (fault.kind == FaultKind::crash && fault.damage == sim::DiskDamage::older) {
    return Error{"there is no old copy of a real disk"};
  }
  if (fault.kind == FaultKind::slow && fault.per_kib > Duration{}) {
    return Error{"the speed of real links can't be changed"};
  }
  return {};
}

std::string left_out(const sim::NetworkConfig& weather, bool can_repeat) {
  const bool repeats = weather.repeat.ppm > 0;
  const bool flips = weather.flip.ppm > 0;
  if (can_repeat) {
    return flips ? "flip ignored: no bit of a message is changed" : "";
  }
  return !repeats && !flips
             ? ""
             : std::string{repeats ? "repeat" : ""} + (repeats && flips ? " and " : "") +
                   (flips ? "flip" : "") + " ignored: not possible over TCP";
}

std::string left_out(const Fault& fault, bool can_repeat) {
  if (fault.kind == FaultKind::storm) {
    return left_out(fault.weather, can_repeat);
  }
  std::string text =
      fault.point != sim::CrashPoint::now ? "point ignored: a real process dies at once" : "";
  if (fault.refusals != sim::Share{}) {
    text += text.empty() ? "" : "; ";
    text += "refusals ignored: only the simulator draws them";
  }
  return text;
}

std::string not_played(const sim::Scenario& scenario, std::uint32_t nodes) {
  std::string lines;
  const auto add = [&lines](bool there, std::string_view line) {
    lines.append(there && !lines.empty() ? ", " : "").append(there ? line : "");
  };
  add(scenario.nodes != sim::Scenario{}.nodes && scenario.nodes != nodes, "nodes");
  add(scenario.load != sim::Load{}, "load");
  add(scenario.disk != sim::DiskSpec{}, "disk");
  add(scenario.host != sim::HostSpec{}, "host");
  add(scenario.has_default_timeouts, "default_timeouts");
  add(scenario.follows_restore, "after_restore");
  add(!scenario.asked.empty(), "ask");
  add(scenario.ends.has_value(), "end");
  const sim::Expectations& expect = scenario.expect;
  add(expect.linearizable || expect.answers_within || expect.same_leader_after ||
          expect.successes_after,
      "expect");
  return lines.empty() ? "" : "not played here: " + lines + " (see quintet bench and check)";
}

}  // namespace kv::cluster
