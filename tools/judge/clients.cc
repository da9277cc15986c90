#include "tools/judge/clients.h"

#include <algorithm>
#include <utility>

#include "common/core/check.h"
#include "common/core/transformed.h"
#include "tools/judge/excerpt.h"
#include "tools/judge/names.h"

namespace kv::judge {
namespace {

constexpr std::uint32_t roaming_clients = 5;
constexpr std::int64_t requests_per_election = 90;
constexpr std::int64_t adapted_rate_min = 25;
constexpr std::string_view swapped_key = "99999";
/// A value that a node returns is cut to this length. The clients write only shorter values, so the
/// shortened value still proves that the answer is wrong.
constexpr std::size_t value_bytes_kept = 100;
/// Each run writes values from its own block of numbers, so a value from another block shows that a
/// node has kept data of an earlier run. Only this many values at the start of each block count as
/// such data. A test writes fewer, so a higher number is probably garbage.
constexpr std::uint64_t recognized_values = 20'000;
constexpr std::uint64_t keys_written_at_once = 2;
/// A key gets only a few writes, so that later writes don't hide a lost write. Each write adds a
/// weight to a counter. When the counter exceeds this limit, the clients move on to the next key.
constexpr std::uint64_t weight_of_a_key = 24;
constexpr std::uint64_t weight_of_a_success = 3;  // an attempt weighs 1, and a success adds this
constexpr std::uint64_t puts_per_zero = 40;
constexpr Duration pause_after_refusal_max = std::chrono::milliseconds{200};

std::uint64_t number_of_datum(const std::string& text) {
  return wire::integer_of<std::uint64_t>(text).value_or(0);
}

/// Stores the answer's result in `operation`. If the answer is malformed, the error's text has no
/// subject ("needs a value"), because the caller puts "line N of the output" before it.
Result<> take_result(const maelstrom::Message& answer, checker::Operation& operation) {
  const std::string ok = std::string{maelstrom::type_of(operation.verb)} + "_ok";
  if (answer.type() == "error") {
    operation.result = maelstrom::status_of_error(operation.verb, answer.number("code"));
    operation.or_absent = operation.result == Status::conflict;
    return {};
  }
  if (answer.type() != ok) {
    return Error{"should be " + ok + " or an error"};
  }
  if (operation.verb != Verb::get) {
    operation.result = Status::ok;
    return {};
  }
  const std::optional<std::string> value = answer.datum("value");
  if (!value) {
    return Error{R"(needs a "value", because it is a read_ok)"};
  }
  operation.result = *value == "null" ? Status::not_found : Status::ok;
  operation.value = *value == "null" ? "" : excerpt_of(*value, value_bytes_kept);
  return {};
}

}  // namespace

maelstrom::Message Request::message() const {
  boost::json::object body{{"type", maelstrom::type_of(operation.verb)},
                           {"msg_id", msg_id},
                           {"key", number_of_datum(operation.key)}};
  if (operation.verb == Verb::put) {
    body["value"] = number_of_datum(operation.value);
  } else if (operation.verb == Verb::compare_and_set) {
    body["from"] = number_of_datum(operation.expected);
    body["to"] = number_of_datum(operation.value);
  }
  return {.src = client_name(operation.client), .dest = node_name(node), .body = std::move(body)};
}

Clients::Clients(std::uint32_t nodes, std::uint32_t rate, Random random, std::uint32_t value_block)
    : nodes_(nodes),
      random_(random),
      rate_max_(rate),
      rate_(rate),
      next_value_(first_value + value_block * values_per_block) {
  check(nodes > 0 && rate > 0 && value_block < value_blocks);
  for (std::uint32_t node = 1; node <= nodes; ++node) {
    clients_.push_back({.habit = Habit::reads, .node = {node}, .name = ++names_});
    clients_.push_back({.habit = Habit::writes, .node = {node}, .name = ++names_});
  }
  for (std::uint32_t i = 0; i < roaming_clients; ++i) {
    clients_.push_back(
        {.habit = i == 0 ? Habit::swaps : Habit::roams, .node = {i % nodes + 1}, .name = ++names_});
  }
}

bool Clients::is_of_another_run(std::int64_t value, std::uint32_t own_block) {
  // A negative value becomes a number beyond all blocks.
  const auto number = static_cast<std::uint64_t>(value);
  const std::uint64_t block = number / values_per_block;
  const std::uint64_t offset = number % values_per_block;
  return block != own_block && block < value_blocks && offset >= first_value &&
         offset < first_value + recognized_values;
}

void Clients::adapt_to(Duration election) {
  const auto fitting =
      requests_per_election * std::chrono::seconds{1} / std::max(election, Duration{1});
  rate_ = static_cast<std::uint32_t>(
      std::min<std::int64_t>(std::max<std::int64_t>(fitting, adapted_rate_min), rate_max_));
}

std::vector<Request*> Clients::begin_due(Duration now) {
  std::vector<Request*> begun;
  const Duration request_timeout = std::clamp((now - last_success_) / 2, timeout, stalled_timeout);
  for (Client& client : clients_) {
    if (now < client.since + (client.open != nullptr ? request_timeout : Duration{})) {
      continue;
    }
    if (client.open != nullptr) {
      give_up(client, now);
    }
    if (std::ranges::contains(avoided_, client.node)) {
      end_request(client, now, /*has_failed=*/true);  // a roaming client then picks a random node
      continue;
    }
    begun.push_back(&begin(now, client, draw(client.habit)));
  }
  return begun;
}

void Clients::stop_waiting(Duration now) {
  for (Client& client : clients_) {
    if (client.open != nullptr) {
      give_up(client, now);
    }
    client.since = now;
  }
}

void Clients::give_up(Client& client, Duration now) {
  end_request(client, now, /*has_failed=*/true);
  client.name = ++names_;
  client.sent = 0;
}

std::vector<Request*> Clients::begin_burst(Duration now, NodeId node, std::size_t writes) {
  const std::string key = take_own_key();
  std::vector<Request*> begun;
  while (begun.size() < std::min<std::size_t>(writes, rate_max_)) {
    begun.push_back(begin_once(now, node, {.verb = Verb::put, .key = key, .value = take_value()}));
  }
  return begun;
}

Request* Clients::begin_probe(Duration now, NodeId node) {
  return begin_once(now, node, is_reviewing() ? draw(Habit::reads) : draw_put());
}

Request* Clients::begin_read(Duration now, NodeId node) {
  return begin_once(now, node, {.verb = Verb::get, .key = latest_key()});
}

Request* Clients::begin_swap(Duration now, NodeId node) {
  return begin_once(now, node, swap_of_latest());
}

Request* Clients::begin_alone(Duration now, NodeId node, Verb verb) {
  if (single_.open == nullptr || single_.open->operation.result == Status::unknown) {
    single_ = {.node = node, .name = ++names_};
  }
  single_.node = node;
  return &begin(now, single_,
                verb == Verb::put   ? draw_put()
                : verb == Verb::get ? draw(Habit::reads)
                                    : swap_of_latest());
}

checker::Operation Clients::swap_of_latest() {
  const auto seen = last_seen_.find(latest_key());
  return {.verb = Verb::compare_and_set,
          .key = latest_key(),
          .value = take_value(),
          .expected = seen == last_seen_.end() ? "0" : seen->second};
}

std::string Clients::latest_key() const {
  return std::to_string(written_.empty() ? first_key_ : written_.back());
}

Request* Clients::begin_once(Duration now, NodeId node, checker::Operation operation) {
  Client once{.node = node, .name = ++names_};
  return &begin(now, once, std::move(operation));
}

Request& Clients::begin(Duration now, Client& client, checker::Operation operation) {
  operation.client = client.name;
  operation.call = checker::HistoryTime{now};
  Request& request = requests_.emplace_back(
      Request{.operation = std::move(operation), .msg_id = ++client.sent, .node = client.node});
  client.open = open_[{client.name, request.msg_id}] = &request;
  client.since = now;
  return request;
}

Result<Request*> Clients::take_answer(Duration now, NodeId from, const maelstrom::Message& answer) {
  const auto open = open_.extract(
      {number_after('c', answer.dest).value_or(0), answer.number("in_reply_to").value_or(0)});
  if (!open) {
    return static_cast<Request*>(nullptr);
  }
  Request& request = *open.mapped();
  checker::Operation& operation = request.operation;
  if (const Result<> taken = take_result(answer, operation); !taken) {
    return taken.error();
  }
  request.answered_by = from;
  operation.returned =
      operation.result == Status::unknown ? checker::never_returned : checker::HistoryTime{now};
  learn(operation);
  last_success_ = operation.result == Status::ok ? now : last_success_;
  if (const auto client = std::ranges::find(clients_, &request, &Client::open);
      client != clients_.end()) {
    end_request(*client, now, operation.result > Status::conflict);
  }
  return &request;
}

void Clients::end_request(Client& client, Duration now, bool has_failed) {
  const Duration pause_max = Duration{std::chrono::seconds{2 * clients_.size()}} / rate_;
  client.open = nullptr;
  client.since = now + (!is_reviewing() ? random_.between(Duration{}, pause_max)
                        : has_failed    ? std::min(pause_max / 8, pause_after_refusal_max)
                                        : Duration{});
  if (has_failed && client.habit >= Habit::roams) {
    client.node = {static_cast<std::uint32_t>(random_.between(1, nodes_))};
  }
}

checker::Operation Clients::draw(Habit habit) {
  if (is_reviewing()) {
    unread_.push_back(std::move(unread_.front()));
    unread_.pop_front();
    return {.verb = Verb::get, .key = unread_.back()};
  }
  if (habit == Habit::swaps) {
    return next_swap();
  }
  if (habit == Habit::reads || random_.chance(habit == Habit::writes ? 0.1 : 0.3)) {
    return {.verb = Verb::get, .key = std::to_string(key_to_read())};
  }
  checker::Operation write = draw_put();
  const auto seen = last_seen_.find(write.key);
  const bool may_succeed = seen != last_seen_.end() && random_.chance(0.8);
  if (write.value != "0" && random_.chance(may_succeed ? 0.4 : 0.25)) {
    write.verb = Verb::compare_and_set;
    write.expected =
        may_succeed ? seen->second : std::to_string(random_.chance(0.5) ? 0 : first_value - 1);
  }
  return write;
}

checker::Operation Clients::draw_put() {
  if (!keeps_keys_ && ++puts_ % puts_per_zero == 0) {
    return {.verb = Verb::put, .key = take_own_key(), .value = "0"};
  }
  if (++writes_weight_ > weight_of_a_key && !keeps_keys_) {
    writes_weight_ = 0;
    ++first_key_;
  }
  const std::uint64_t key = first_key_ + random_.below(keys_written_at_once);
  used_keys_.insert(key);
  return {.verb = Verb::put, .key = std::to_string(key), .value = take_value()};
}

void Clients::take_new_keys() {
  first_key_ += keys_written_at_once;
  writes_weight_ = 0;
}

/// Returns a fresh key that only the caller will write. The clients' later writes use only higher
/// keys.
std::string Clients::take_own_key() {
  take_new_keys();
  used_keys_.insert(first_key_);
  return std::to_string(first_key_++);
}

/// Returns the next operation of the client with Habit::swaps: a cas, or a write if its last
/// operation has not succeeded. Once in a run, the client uses a cas to set its key to 0, and then
/// a cas that expects 0. That catches a program which mistakes 0 for an absent key.
///
/// The client first reads its key. Every run writes that key, so the read finds any old data.
checker::Operation Clients::next_swap() {
  if (!has_read_swapped_key_) {
    return {.verb = Verb::get, .key = std::string{swapped_key}};
  }
  const auto seen = last_seen_.extract(std::string{swapped_key});
  const bool is_to_zero = seen && seen.mapped() != "0" && !has_swapped_zero_;
  return {.verb = seen ? Verb::compare_and_set : Verb::put,
          .key = std::string{swapped_key},
          .value = is_to_zero ? "0" : take_value(),
          .expected = seen ? seen.mapped() : ""};
}

/// Picks the key of the next read. That is usually a key that has just been written.
std::uint64_t Clients::key_to_read() {
  if (written_.empty() || random_.chance(0.15)) {
    return first_key_ + random_.below(keys_written_at_once);
  }
  const std::size_t latest = random_.chance(0.6) ? 4 : 200;
  return written_[written_.size() - 1 - random_.below(std::min(latest, written_.size()))];
}

void Clients::learn(const checker::Operation& operation) {
  // Remember the value, so that a later cas can expect it. A buggy program may return any text, but
  // the clients send only numbers.
  if (operation.result == Status::ok && wire::integer_of<std::uint64_t>(operation.value)) {
    last_seen_[operation.key] = operation.value;
  }
  if (operation.result == Status::ok && operation.verb != Verb::get &&
      operation.key != swapped_key) {
    written_.push_back(number_of_datum(operation.key));
    writes_weight_ += weight_of_a_success;
  }
  if (operation.key == swapped_key && operation.expected == "0" &&
      operation.result <= Status::conflict) {
    has_swapped_zero_ = true;
  }
  if (operation.verb == Verb::get && operation.result <= Status::not_found) {
    std::erase(unread_, operation.key);
    has_read_swapped_key_ = has_read_swapped_key_ || operation.key == swapped_key;
  }
}

void Clients::begin_review(std::uint64_t keys) {
  unread_.clear();
  for (auto key = used_keys_.rbegin(); key != used_keys_.rend() && unread_.size() < keys; ++key) {
    unread_.push_back(std::to_string(*key));
  }
}

std::vector<checker::Operation> Clients::history() const {
  return transformed(requests_, &Request::operation);
}

}  // namespace kv::judge
