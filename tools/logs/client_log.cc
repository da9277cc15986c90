#include "tools/logs/client_log.h"

#include <algorithm>
#include <array>
#include <optional>
#include <utility>

#include "common/kv/names.h"
#include "tools/logs/foreign_writes.h"

namespace kv::logs {
namespace {

/// The most time that a clock may lose during one operation without counting as set back. NTP
/// corrects a fast clock by slowing it down, which causes a smaller loss than this.
constexpr Micros slewed_max = 10'000;
/// An operation ID begins with the client's name, followed by a tag that identifies one start of
/// the client program. This constant is the length of that tag. A session number may follow the
/// tag.
constexpr std::size_t run_bytes = std::string_view{"-120000-x9qap"}.size();

/// Like find_field() for each of `names`, but faster, because it reads `fields` only once.
template <std::size_t count>
auto find_fields(std::string_view fields, const std::string_view (&names)[count]) {
  std::array<std::optional<std::string_view>, count> values;
  for (Field field; next_field(fields, field);) {
    if (const auto* const name = std::ranges::find(names, field.name); name != std::end(names)) {
      values[static_cast<std::size_t>(name - names)] = field.value;
    }
  }
  return values;
}

/// Stores a log field's value in `text`, without its quotes and escapes. For a value without
/// quotes, `text` keeps its buffer, which saves an allocation.
void assign_unquoted(std::string& text, std::optional<std::string_view> value) {
  if (value && value->starts_with('"')) {
    text = unquoted(*value);
  } else {
    text.assign(value.value_or(""));
  }
}

}  // namespace

ClientLog::Heard ClientLog::line(Micros at, std::uint64_t number, std::string_view client,
                                 Event event, std::string_view fields, std::size_t source) {
  return event == Event::request    ? request(at, number, client, fields, source)
         : ends_an_operation(event) ? end(at, number, fields)
                                    : Heard::nothing;
}

ClientLog::Heard ClientLog::request(Micros at, std::uint64_t line, std::string_view client,
                                    std::string_view fields, std::size_t source) {
  if (open_.size() >= alone_max) {
    return Heard::too_many_alone;
  }
  if (ended_.empty()) {
    Open one;
    one.try_emplace(std::string{});
    ended_ = one.extract(one.begin());
  }
  Client& asking = client_of(client);
  ClientOperation& open = ended_.mapped();
  open.source = source;
  open.line = open.request_line = line;
  open.client = asking.name;
  open.operation.client = asking.number;
  open.operation.call = history_time(at);
  open.operation.returned = checker::never_returned;
  open.operation.result = Status::unknown;
  const auto [op, verb_name, key, value, old, value_bytes, old_bytes] =
      find_fields(fields, {"op", "verb", "key", "value", "old", "value_bytes", "old_bytes"});
  const std::optional<Verb> verb = named<Verb>(verb_name.value_or(""));
  open.known = !value_bytes && !old_bytes;  // otherwise the value was too long to be logged
  assign_unquoted(ended_.key(), op);
  assign_unquoted(open.operation.key, key);
  assign_unquoted(open.operation.value, value);
  assign_unquoted(open.operation.expected, old);
  const bool writes = verb == Verb::put || verb == Verb::compare_and_set;
  if (!verb || ended_.key().empty() || (*verb != Verb::ping && *verb != Verb::batch && !key) ||
      (writes && !value && !value_bytes)) {
    return Heard::not_understood;
  }
  open.operation.verb = *verb;
  check_clock(asking, ended_.key(), at);
  const auto lone = lone_ends_.extract(ended_.key());
  auto insertion = open_.insert(std::move(ended_));
  if (!insertion.inserted) {
    // The client retried with the same ID. The later request line replaces the earlier line.
    std::swap(insertion.position->second, insertion.node.mapped());
    ended_ = std::move(insertion.node);
  }
  return lone ? end(lone.mapped().at, lone.mapped().line, lone.mapped().fields) : Heard::nothing;
}

ClientLog::Heard ClientLog::end(Micros at, std::uint64_t line, std::string_view fields) {
  const auto [op, result, measured, value, value_bytes] =
      find_fields(fields, {"op", "result", "us", "value", "value_bytes"});
  const std::optional<Status> status = named<Status>(result.value_or(""));
  const auto us = static_cast<Micros>(number_of(measured.value_or("")).value_or(0));
  assign_unquoted(op_, op);
  if (op_.empty() || !status) {
    return Heard::not_understood;
  }
  const auto found = open_.find(op_);
  if (found == open_.end()) {
    if (lone_ends_.size() >= alone_max) {
      return Heard::too_many_alone;
    }
    lone_ends_[op_] = {at, line, std::string{fields}};
    return Heard::nothing;
  }
  const bool reads = found->second.operation.verb == Verb::get && status == Status::ok;
  if (reads && !value_bytes && !value) {  // the line was truncated before its value
    return Heard::not_understood;
  }
  ended_ = open_.extract(found);
  ClientOperation& ended = ended_.mapped();
  ended.latency_us = us;
  ended.known &= !value_bytes;
  ended.line = line;
  ended.operation.result = *status;
  if (status != Status::unknown) {
    ended.operation.returned = std::max(history_time(at), ended.operation.call);
  }
  if (reads) {
    assign_unquoted(ended.operation.value, value);
  }
  if (const Micros took = at - micros_of(ended.operation.call);
      took + slewed_max < std::max<Micros>(us, 0)) {
    set_back_ = std::max(set_back_, us - took);
  }
  return Heard::an_end;
}

std::optional<std::string> ClientLog::run_with_gap() const {
  for (const auto& [name, client] : clients_) {
    for (const auto& [run, numbers] : client.runs) {
      if (numbers.last > numbers.count) {
        return run;
      }
    }
  }
  return std::nullopt;
}

/// To limit memory, only `names_max` clients get an entry of their own. All further clients share
/// the entry with the empty name.
ClientLog::Client& ClientLog::client_of(std::string_view name) {
  auto found = clients_.find(name);
  if (found == clients_.end()) {
    name = clients_.size() < names_max ? name : "";
    found = clients_.emplace(name, Client{.number = clients_.size() + 1}).first;
    found->second.name = found->first;
  }
  return found->second;
}

void ClientLog::pass_over(std::string_view client, std::string_view op) {
  if (Numbers* const numbers = numbers_of(client_of(client), op)) {
    ++numbers->count;
  }
}

/// Returns the counters of sequence numbers for the client run (one start of the client program)
/// that sent `op`. Returns null if the client has too many runs to track another.
ClientLog::Numbers* ClientLog::numbers_of(Client& client, std::string_view op) {
  const std::string_view begin =
      op.substr(0, std::min(op.rfind('.'), client.name.size() + run_bytes));
  auto found = client.runs.find(begin);
  if (found == client.runs.end() && client.runs.size() < names_max) {
    found = client.runs.try_emplace(std::string{begin}).first;
  }
  return found == client.runs.end() ? nullptr : &found->second;
}

/// Detects a clock that was set back: then an operation with a higher sequence number has an
/// earlier time. The lines may come in any order.
void ClientLog::check_clock(Client& client, std::string_view op, Micros at) {
  const std::string_view run = op.substr(0, op.rfind('.'));
  const std::uint64_t sequence =
      number_of(op.substr(std::min(run.size() + 1, op.size()))).value_or(0);
  if (Numbers* const numbers = numbers_of(client, op); numbers != nullptr && sequence > 0) {
    numbers->last = std::max(numbers->last, sequence);
    ++numbers->count;
  }
  if (run == client.run && sequence != client.sequence) {
    const Micros forward = sequence > client.sequence ? at - client.at : client.at - at;
    set_back_ = forward + slewed_max < 0 ? std::max(set_back_, -forward) : set_back_;
  }
  client.run.assign(run);
  client.sequence = sequence;
  client.at = at;
}

}  // namespace kv::logs
