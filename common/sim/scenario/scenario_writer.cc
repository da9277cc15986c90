// Writes a scenario as text. scenario_text.cc reads it.
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "common/core/joined.h"
#include "common/core/transformed.h"
#include "common/sim/scenario/fault_fields.h"
#include "common/sim/scenario/scenario_quotes.h"
#include "common/sim/scenario/scenario_settings.h"
#include "common/sim/scenario/scenario_text.h"
#include "common/sim/scenario/scenario_values.h"
#include "common/wire/logfmt.h"

namespace kv::sim {
namespace {

using text::format;

template <typename Settings, typename T>
void append_settings(std::string& out, const T& value) {
  SettingWriter writer{out};
  Settings::fields(value, writer);
}

void append_trigger(std::string& out, std::string_view word, const Trigger& trigger) {
  for (const std::vector<std::string>& fields : trigger.lines) {
    out.append(1, ' ').append(std::exchange(word, "then"));
    for (const std::string& field : fields) {
      out.append(1, ' ').append(field);
    }
  }
  out += trigger.delay == Duration{} ? "" : " +" + format(trigger.delay);
}

void append_asked(std::string& out, const Asked& asked) {
  const bool has_value = asked.verb == Verb::put;
  const bool is_quoted = needs_quotes(asked.key) || (has_value && needs_quotes(asked.value));
  out += "at " + format(asked.at);
  append_trigger(out, "when", asked.when);
  out.append(" ask ").append(asked.who).append(is_quoted ? " quoted " : " ");
  out.append(name_of(asked.verb))
      .append(1, ' ')
      .append(is_quoted ? in_quotes(asked.key) : asked.key);
  if (has_value) {
    out.append(1, ' ').append(is_quoted ? in_quotes(asked.value) : asked.value);
  }
  if (asked.padded_bytes > 0) {
    out += " bytes=" + std::to_string(asked.padded_bytes);
  }
  out += '\n';
}

std::string text_without_time(const Fault& fault) {
  std::string out{name_of(fault.kind)};
  if (fault.kind == FaultKind::kill) {
    out += ' ' + fault.role + " of";
  }
  if (fault.kind == FaultKind::partition) {
    out += ' ' + (fault.shape == Shape::groups ? format(fault.groups) : format(fault.shape));
    out += fault.who.empty() ? "" : " of";
  }
  out += fault.who.empty() ? "" : ' ' + fault.who;
  out += fault.one_way ? " to" : "";
  out += fault.to.empty() ? "" : ' ' + fault.to;
  if (fault.kind == FaultKind::disk) {
    out += ' ' + format(fault.state);
  }
  append_settings<FaultSettings>(out, fault);
  return out;
}

void append_fault(std::string& out, const Fault& fault) {
  out += "at " + format(fault.at);
  append_trigger(out, "when", fault.when);
  append_trigger(out, "until", fault.until);
  if (fault.lasts) {
    out += " for " + format(*fault.lasts);
  }
  out += ' ' + text_without_time(fault) + '\n';
}

}  // namespace

std::string fault_text(const Fault& fault) {
  std::string text = text_without_time(fault);
  for (const std::string_view usual : {" point=now", " disk=none", " healing=0s"}) {
    if (const std::size_t at = text.find(usual); at != std::string::npos) {
      text.erase(at, usual.size());
    }
  }
  return text;
}

std::string fault_fields(wire::Event event, const Fault& fault, NodeId on,
                         const std::vector<Link>& links) {
  wire::LogFields fields;
  fields.add(event).add("fault", name_of(fault.kind));
  if (on.value != 0) {
    fields.add("on", on.value);
  }
  fields.add("what", fault_text(fault));
  std::set<std::pair<std::uint32_t, std::uint32_t>> sorted;
  for (const Link& link : links) {
    sorted.emplace(link.from.value, link.to.value);
  }
  const auto text_of = [](const auto& link) {
    return std::to_string(link.first) + '>' + std::to_string(link.second);
  };
  if (!sorted.empty()) {
    fields.add("links", joined(transformed(sorted, text_of), ","));
  }
  if (fault.kind == FaultKind::kill) {
    fields.add("role", fault.role);
  }
  if (fault.lasts) {
    fields.add("lasts", format(*fault.lasts));
  }
  if (fault.healing > Duration{}) {
    fields.add("healing", format(fault.healing));
  }
  return std::move(fields).text();
}

std::string format_scenario(const Scenario& scenario) {
  std::string out = "scenario " + scenario.title + "\n";
  out += "nodes " + std::to_string(scenario.nodes) + "\nload";
  append_settings<Load>(out, scenario.load);
  out += "\nnetwork";
  append_settings<NetworkConfig>(out, scenario.weather);
  out += "\ndisk";
  append_settings<DiskSpec>(out, scenario.disk);
  if (scenario.host != HostSpec{}) {
    out += "\nhost";
    append_settings<HostSpec>(out, scenario.host);
  }
  out += scenario.has_default_timeouts ? "\ndefault_timeouts\n" : "\n";
  out += scenario.follows_restore ? "after_restore\n" : "";
  for (const Fault& fault : scenario.faults) {
    append_fault(out, fault);
  }
  for (const Asked& asked : scenario.asked) {
    append_asked(out, asked);
  }
  out += scenario.ends ? "end " + format(*scenario.ends) + '\n' : "";
  out += scenario.expect.linearizable ? "expect linearizable\n" : "";
  if (scenario.expect.answers_within) {
    out += "expect answers within=" + format(*scenario.expect.answers_within);
    const std::string from = format(scenario.expect.answers_from);
    out += from.empty() ? "\n" : " from=" + from + "\n";
  }
  if (const auto after = scenario.expect.same_leader_after) {
    out += "expect same_leader after " + format(*after) + '\n';
  }
  if (const auto after = scenario.expect.successes_after) {
    out += "expect successes after " + format(*after) + '\n';
  }
  return out;
}

}  // namespace kv::sim
