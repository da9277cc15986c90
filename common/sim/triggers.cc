#include "common/sim/triggers.h"

#include <algorithm>
#include <string>

#include "common/core/check.h"

namespace kv::sim {
namespace {

/// Splits a log line into its `name=value` fields. A space within quotes belongs to the value.
std::vector<std::string_view> split_log_fields(std::string_view line) {
  std::vector<std::string_view> fields;
  std::size_t begin = 0;
  bool is_quoted = false;
  for (std::size_t at = 0; at < line.size(); ++at) {
    if (line[at] == '\\') {
      ++at;
    } else if (line[at] == '"') {
      is_quoted = !is_quoted;
    } else if (line[at] == ' ' && !is_quoted) {
      fields.push_back(line.substr(begin, at - begin));
      begin = at + 1;
    }
  }
  fields.push_back(line.substr(begin));
  return fields;
}

}  // namespace

void Triggers::arm(const Trigger& trigger, Instant from, Event event) {
  check(!trigger.empty());
  waiting_.push_back({.trigger = trigger, .from = from, .event = event});
}

void Triggers::line(Instant at, NodeId node, Level level, std::string_view fields) {
  if (next_ != nullptr) {
    next_->line(at, node, level, fields);
  }
  if (level < level_min || waiting_.empty()) {
    return;
  }
  const std::string writer = "node=" + std::to_string(node.value);
  std::vector<std::string_view> present = split_log_fields(fields);
  present.emplace_back(writer);
  const auto is_present = [&present](const std::string& field) {
    return std::ranges::contains(present, field);
  };
  const auto is_complete = [](const Waiting& each) {
    return each.lines_seen == each.trigger.lines.size();
  };
  for (Waiting& each : waiting_) {
    if (at >= each.from && std::ranges::all_of(each.trigger.lines[each.lines_seen], is_present)) {
      ++each.lines_seen;
    }
    if (is_complete(each)) {
      each.event.at = at + std::max(each.trigger.delay, Duration{1});
      fired_.push_back(each.event);
    }
  }
  std::erase_if(waiting_, is_complete);
}

void Triggers::departs(const Departure& departure) {
  if (next_ != nullptr) {
    next_->departs(departure);
  }
}

void Triggers::arrives(Instant at, NodeId node, std::uint64_t msg) {
  if (next_ != nullptr) {
    next_->arrives(at, node, msg);
  }
}

void Triggers::records(Instant at, NodeId node, std::uint64_t number, ByteView record) {
  if (next_ != nullptr) {
    next_->records(at, node, number, record);
  }
}

void Triggers::writes(Instant at, NodeId node, std::uint64_t written, std::uint64_t synced) {
  if (next_ != nullptr) {
    next_->writes(at, node, written, synced);
  }
}

void Triggers::strikes(Instant at, std::uint32_t fault, NodeId node, bool begins) {
  if (next_ != nullptr) {
    next_->strikes(at, fault, node, begins);
  }
}

void Triggers::cuts(Instant at, std::uint32_t fault, Link link, bool begins) {
  if (next_ != nullptr) {
    next_->cuts(at, fault, link, begins);
  }
}

void Triggers::asks(Instant at, std::uint32_t asked, NodeId node) {
  if (next_ != nullptr) {
    next_->asks(at, asked, node);
  }
}

}  // namespace kv::sim
