#include "tools/logs/model/step.h"

#include <algorithm>

#include "common/wire/log_events.h"
#include "tools/logs/files/log_lines.h"

namespace kv::logs {
namespace {

bool is_of_head(std::string_view name) {
  return name == "phase" || name == "node" || name == "client" || name == "process";
}

}  // namespace

LineHead head_of(std::string_view fields) {
  LineHead head;
  for (Field field; head.event.empty() && next_field(fields, field);) {
    if (field.name == "event") {
      head.event = field.value;
      head.id = wire::event_named(field.value);
    } else if (field.name == "phase") {
      head.phase = small_number_of(field.value);
    } else if (field.name == "node") {
      head.node = small_number_of(field.value);
    } else if (field.name == "process" && field.value == "cluster") {
      head.author = Author::cluster;
    } else if (field.name == "client") {
      head.author = Author::client;
      head.name = field.value;
    }
  }
  head.rest = fields;
  if (head.author == Author::server && head.node == 0 && head.phase >= 3) {
    // In phases 3 to 5, a replica's line always names its node. This line names no node, so a
    // simulator wrote it, about a simulated client or a fault.
    const bool of_faults = declared_event(Author::cluster, 0, head.id) != nullptr;
    head.author = of_faults ? Author::cluster : Author::client;
  }
  // The single server of phases 1 and 2 logs no node number, so it counts as node 1.
  head.node = head.author == Author::server ? std::max<std::uint32_t>(head.node, 1) : 0;
  head.phase = head.author == Author::client ? 0 : head.phase;
  return head;
}

bool is_campaign(Event event, std::string_view fields) {
  return event == Event::candidate || (event == Event::prepare && find_field(fields, "ballot"));
}

/// A client marks a PING that probes a server address with "-ping." in the operation ID (see
/// Failover::failure_of_ping()).
bool is_address_probe(std::string_view op, std::string_view fields) {
  return op.contains("-ping.") && find_field(fields, "verb") == "ping";
}

Step step_of(Micros at, std::string_view fields) {
  const LineHead head = head_of(fields);
  Step step{.at = at,
            .node = head.node,
            .event = std::string{head.event},
            .author = head.author,
            .phase = head.phase,
            .id = head.id};
  step.who = head.author == Author::cluster  ? "cluster"
             : head.author == Author::server ? "node " + std::to_string(head.node)
             : head.name.empty()             ? "client"
                                             : "client " + std::string{head.name};
  bool in_head = true;
  for (Field field; next_field(fields, field);) {
    in_head = in_head && field.name != "event";
    if (field.name == "term" || field.name == "ballot" || field.name == "txn") {
      step.round = field.value;
    } else if (field.name == "op" && field.value != "\"\"") {
      step.op = field.value;
    }
    if (field.name != "event" && field.name != "op" && !(in_head && is_of_head(field.name))) {
      step.rest.append(step.rest.empty() ? "" : " ")
          .append(field.name)
          .append("=")
          .append(field.value);
    }
  }
  const EventType& type = type_of(step);
  step.from = node_at(type.sender, step.rest);
  step.duty = type.duty;
  return step;
}

std::string_view field_of(const Step& step, std::string_view name) {
  return find_field(step.rest, name).value_or("");
}

std::uint64_t number_in(const Step& step, std::string_view name) {
  return number_in(step.rest, name);
}

StepWindow part_of(StepWindow steps, const Interval& when) {
  const auto first = std::ranges::lower_bound(steps, when.begin, {}, &Step::at);
  return {first, std::ranges::upper_bound(first, steps.end(), when.end, {}, &Step::at)};
}

const EventType& type_of(const Step& step) {
  static constexpr EventType undeclared;
  const EventType* const type = declared_event(step.author, step.phase, step.id);
  return type == nullptr ? undeclared : *type;
}

std::uint32_t node_at(OtherEnd end, std::string_view fields) {
  const auto value = [fields](std::string_view name) {
    return find_field(fields, name).value_or("");
  };
  const auto first_part = [](std::string_view text) {
    return small_number_of(take_item(text, '.'));
  };
  switch (end) {
    case OtherEnd::from:
      return small_number_of(value("from"));
    case OtherEnd::to:
      return small_number_of(value("to"));
    case OtherEnd::leader:
      return small_number_of(value("leader"));
    case OtherEnd::candidate:
      return small_number_of(value("for"));
    case OtherEnd::coordinator:
      return first_part(value("txn"));
    case OtherEnd::proposer:
      return first_part(value("ballot").substr(value("ballot").find('.') + 1));
    default:
      return 0;
  }
}

}  // namespace kv::logs
