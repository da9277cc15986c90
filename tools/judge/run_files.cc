#include "tools/judge/run_files.h"

#include <fmt/format.h>

#include <algorithm>
#include <filesystem>
#include <iterator>
#include <map>
#include <set>
#include <tuple>
#include <vector>

#include "common/checker/history.h"
#include "common/os/clock.h"
#include "common/os/log.h"
#include "common/wire/logfmt.h"
#include "tools/judge/excerpt.h"
#include "tools/judge/names.h"

namespace kv::judge {
namespace {

/// If a message takes longer than this to arrive, the report's diagram shows its arrival as a
/// separate step.
constexpr Duration arrival_shown_after = std::chrono::milliseconds{50};
constexpr std::size_t witnesses_shown_max = 8;

/// The messages that the report's diagram will show. It maps each message's number to its label.
using Chosen = std::map<std::uint64_t, std::string>;
/// A message's sort consists of its sender, its receiver, its type, and whether it has arrived.
using MessageSort = std::tuple<NodeId, NodeId, std::string, bool>;

MessageSort sort_of(const LoggedMessage& message) {
  return {message.from, message.to, message.type, message.arrived.has_value()};
}

bool is_between_nodes(const LoggedMessage& message) {
  return message.from.value != 0 && message.to.value != 0;
}

bool is_request(const LoggedMessage& message) {
  return message.type == "read" || message.type == "write" || message.type == "cas";
}

std::string question_of(const checker::Operation& operation) {
  return fmt::format("{} key {}{}{}", maelstrom::type_of(operation.verb), operation.key,
                     operation.expected.empty() ? "" : " from " + operation.expected,
                     operation.verb == Verb::get ? "" : " to " + operation.value);
}

/// Chooses the first message of each sort that carries the request, and the next message in the
/// opposite direction. After the client's answer, it chooses only messages that carry the write to
/// a node which has not received the write yet.
void choose_carriers(const Record& record, const Request& request, Instant end, Chosen& chosen) {
  const checker::Operation& operation = request.operation;
  const std::optional<std::size_t> index =
      record.carried.index_of(operation.client, request.msg_id);
  const bool is_read = operation.verb == Verb::get;
  const std::string sign = is_read ? '"' + client_name(operation.client) + '"' : operation.value;
  const Instant answered = std::min(end, record.instant_of(operation.returned));
  std::set<MessageSort> seen;
  std::set<NodeId> reached{request.node};
  // The links on which a reply is expected, and the time from which it can come.
  std::map<std::pair<NodeId, NodeId>, Instant> awaited;
  for (const LoggedMessage& message : record.messages.all()) {
    if (!index || !is_between_nodes(message) || message.sent > (is_read ? answered : end)) {
      continue;
    }
    const bool is_early = message.sent <= answered;
    const bool counts = is_early || (!reached.contains(message.to) && !is_request(message));
    const auto reply = awaited.find({message.from, message.to});
    if (counts && message.carried.contains(*index) && seen.insert(sort_of(message)).second) {
      chosen[message.number] = message.type + " with " + sign + message.gist;
      awaited.try_emplace({message.to, message.from}, message.arrived.value_or(never));
      if (message.arrived) {
        reached.insert(message.to);
      }
    } else if (is_early && reply != awaited.end() && message.sent >= reply->second &&
               !is_request(message)) {
      chosen.try_emplace(message.number, message.type + message.gist);
      reply->second = never;
    }
  }
}

/// Chooses the first message of each sort after each fault, except for forwarded client requests.
/// If there are too many, it keeps the earliest and the latest.
void choose_context(const Record& record, Instant begin, Instant end, Chosen& chosen) {
  std::vector<const LoggedMessage*> firsts;
  std::set<MessageSort> seen;
  auto fault = record.faults.begin();
  for (const LoggedMessage& message : record.messages.all()) {
    for (; fault != record.faults.end() && fault->at <= message.sent; ++fault) {
      seen.clear();
    }
    if (is_between_nodes(message) && !is_request(message) && message.sent >= begin &&
        message.sent <= end && seen.insert(sort_of(message)).second) {
      firsts.push_back(&message);
    }
  }
  for (std::size_t i = 0; i < firsts.size(); ++i) {
    if (std::min(i, firsts.size() - 1 - i) < context_messages_max / 2) {
      chosen.try_emplace(firsts[i]->number, firsts[i]->type + firsts[i]->gist);
    }
  }
}

void choose_operation(const Request& request, bool is_wrong, Chosen& chosen) {
  const checker::Operation& operation = request.operation;
  const std::string client = client_name(operation.client);
  const bool has_value = operation.verb == Verb::get && operation.result == Status::ok;
  chosen[request.request_message] = client + ": " + question_of(operation);
  chosen[request.answer_message] = fmt::format(
      "{}to {}: {}{}", is_wrong ? "WRONG answer " : "answer ", client, name_of(operation.result),
      has_value ? " " + excerpt_of(operation.value, 40) : "");
}

std::string step_fields(const LoggedMessage& message, const std::string& label, bool is_arrival) {
  const NodeId node = is_arrival ? message.to : message.from;
  wire::LogFields fields;
  if (node.value == 0) {
    fields.add("client", message.sender);
  } else {
    fields.add("node", node.value);
  }
  fields.add(is_arrival ? wire::Event::receive : wire::Event::send).add("msg", message.number);
  if (is_arrival) {
    return fields.add("label", "arrives late: " + label).text();
  }
  if (!message.arrived) {
    fields.add("lost", "yes");
  }
  return fields.add("to", message.to.value)
      .add("label", message.arrived ? label : label + " (lost)")
      .add("line", message.text)
      .text();
}

}  // namespace

std::string history_text(const Record& record) {
  std::string text;
  for (const Request& request : record.requests) {
    std::string more = fmt::format(R"(,"node":"{}")", node_name(request.node));
    if (text.empty()) {
      more += fmt::format(R"(,"wall_ns":{})",
                          std::chrono::nanoseconds{record.began_at.time_since_epoch()}.count());
    }
    checker::append_json(text, request.operation);
    text.insert(text.size() - std::string_view{"}\n"}.size(), more);
  }
  return text;
}

std::string messages_text(const Record& record) {
  const auto seconds_at = [&record](Instant at) {
    return std::chrono::duration<double>{at - record.began}.count();
  };
  std::string text;
  auto fault = record.faults.begin();
  for (const LoggedMessage& message : record.messages.all()) {
    for (; fault != record.faults.end() && fault->at <= message.sent; ++fault) {
      text += fmt::format("{:.6f} fault: {}\n", seconds_at(fault->at), fault->words);
    }
    text += fmt::format(
        "{:.6f} {} {} {} {}\n", seconds_at(message.sent), message.sender, message.receiver,
        message.arrived ? fmt::format("{:.6f}", seconds_at(*message.arrived)) : "lost",
        message.text);
  }
  return text;
}

std::string doubt_line(const Verdict& verdict) {
  std::string_view why = verdict.sentence;
  why.remove_prefix(why.starts_with(cannot_tell_words) ? cannot_tell_words.size() : 0);
  return fmt::format("{} warn process=cluster {}\n", host::TimeStamp{}.of(host::wall_now()),
                     wire::LogFields{}.add(wire::Event::cannot_tell).add("why", why).text());
}

logs::ReportSubject subject_of(const Record& record, const Verdict& verdict,
                               const Programs::Options& programs) {
  std::string command = std::filesystem::path{programs.program}.filename();
  for (const std::string& argument : programs.arguments) {
    command += " " + argument;
  }
  const std::string said = verdict.sentence + "\n" + details_text(record, verdict);
  const std::size_t title_bytes = std::min(said.find('\n'), said.find(". "));
  const auto began = record.began_at.time_since_epoch();
  return {.folder = programs.dir,
          .command = excerpt_of(command),
          .title = said.substr(0, title_bytes),
          .details = said.substr(title_bytes + (said[title_bytes] == '.' ? 2 : 1)),
          .began = std::chrono::duration_cast<std::chrono::microseconds>(began).count()};
}

std::string proof_steps_text(const Record& record, const Verdict& verdict) {
  const Instant end = record.instant_of(verdict.wrong->operation.returned);
  Instant begin = end;
  Chosen chosen;
  for (std::size_t i = 0; i < verdict.witnesses.size(); ++i) {
    const Request& request = *verdict.witnesses[i];
    if (i + witnesses_shown_max >= verdict.witnesses.size() || &request == verdict.wrong) {
      begin = std::min(begin, record.instant_of(request.operation.call));
      choose_carriers(record, request, end, chosen);
      choose_operation(request, &request == verdict.wrong, chosen);
    }
  }
  const auto later = std::ranges::upper_bound(record.faults, begin, {}, &FaultMark::at);
  const auto first = later == record.faults.begin() ? later : std::prev(later);
  choose_context(record, later == first ? begin : first->at, end, chosen);

  std::multimap<Instant, std::string> steps;
  for (auto fault = first; fault != record.faults.end() && fault->at <= end; ++fault) {
    steps.emplace(fault->at, wire::LogFields{}
                                 .add("process", "cluster")
                                 .add(wire::Event::fault_begins)
                                 .add("label", fault->words)
                                 .text());
  }
  for (const LoggedMessage& message : record.messages.all()) {
    if (const auto label = chosen.find(message.number); label != chosen.end()) {
      steps.emplace(message.sent, step_fields(message, label->second, /*is_arrival=*/false));
      if (message.arrived > message.sent + arrival_shown_after) {
        steps.emplace(*message.arrived, step_fields(message, label->second, /*is_arrival=*/true));
      }
    }
  }
  std::string text;
  host::TimeStamp stamp;
  for (const auto& [at, fields] : steps) {
    text += fmt::format("{} info {}\n", stamp.of(record.began_at + (at - record.began)), fields);
  }
  return text;
}

}  // namespace kv::judge
