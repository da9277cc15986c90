#include "common/sim/clients.h"

#include <algorithm>
#include <utility>

#include "common/core/check.h"
#include "common/core/check_argument.h"
#include "common/sim/scenario/duration_text.h"
#include "common/wire/logfmt.h"

namespace kv::sim {
namespace {

using std::chrono::milliseconds;

constexpr std::uint32_t reads_when_calm_max = 20;
constexpr std::size_t batch_keys_max = 4;
constexpr std::size_t logged_value_bytes_max = 256;  // as in the logs of real clients
/// The shortest timeout of clients that never retry.
constexpr Duration single_attempt_timeout = std::chrono::seconds{2};
constexpr Duration pause_before_retry_min = milliseconds{1};
constexpr Duration pause_before_retry_max = milliseconds{20};

/// Whether the status proves that this attempt was not executed.
bool certainly_not_done(Status status) {
  return status == Status::aborted || status == Status::unavailable;
}

bool comes_from_store(Status status) {
  return status == Status::ok || status == Status::not_found || status == Status::conflict;
}

/// Pads the put to `bytes`. If one value can't hold that many bytes, the put becomes a batch that
/// also writes KEY.1, KEY.2 and so on. A batch's writes have a size limit too. Any bytes beyond
/// that limit go into `put.value`, which travels with a batch but is never stored.
void pad_put(Command& put, std::size_t bytes) {
  constexpr std::size_t written_bytes_max = batch_bytes_max - 4096;  // leaves space for the keys
  if (bytes <= value_bytes_max) {
    return put.value.resize(std::max(bytes, put.value.size()), '.');
  }
  put.verb = Verb::batch;
  const std::size_t written = std::min(bytes, written_bytes_max);
  for (std::size_t done = 0; done < written; done += value_bytes_max) {
    const std::string suffix = done == 0 ? "" : "." + std::to_string(put.writes.size());
    put.writes.push_back({.key = put.key + suffix, .value = put.value});
    put.writes.back().value.resize(std::min(written - done, value_bytes_max), '.');
  }
  put.value.resize(bytes - written, '.');
}

}  // namespace

Clients::Clients(World& world, const Scenario& scenario) : world_(world), scenario_(scenario) {
  const Load& load = scenario.load;
  for (std::uint32_t key = 0; key < load.keys; ++key) {
    keys_.push_back("k" + std::to_string(key));
  }
  last_seen_.resize(load.keys);
  for (std::uint32_t number = 0; number < load.clients; ++number) {
    Client& client = clients_.emplace_back(world.random_for("client", number));
    client.name = "c" + std::to_string(number);
    client.node = {static_cast<std::uint32_t>(client.random.between(1, scenario.nodes))};
    client.operations_left = load.operations / load.clients;
    client.operations_left += number < load.operations % load.clients ? 1 : 0;
    client.reads_left = std::min(load.keys, reads_when_calm_max);
  }
  unfinished_clients_ = clients_.size();
}

void Clients::start() {
  for (std::uint32_t number = 0; number < clients_.size(); ++number) {
    plan_issue(number, clients_[number].random.between(Duration{}, milliseconds{10}));
  }
}

void Clients::ask(NodeId node, const Asked& asked) {
  if (node.value == 0) {
    --unfinished_clients_;
    ++world_.counts.operations_left_out;
    return;
  }
  const auto number = static_cast<std::uint32_t>(clients_.size());
  Client& client = clients_.emplace_back(world_.random_for("client", number));
  client.name = "c" + std::to_string(number);
  client.node = node;
  client.is_from_scenario = true;
  client.key = keys_.size();
  client.command.verb = asked.verb;
  client.command.key = asked.key;
  client.command.value = asked.value;
  pad_put(client.command, asked.padded_bytes);
  begin(number, client);
}

void Clients::handle(const Event& event) {
  switch (event.kind) {
    case EventKind::issue:
      return issue(event.target);
    case EventKind::answer:
      on_answer(event.target, world_.tells[event.item]);
      return world_.tells.give(event.item);
    case EventKind::timeout_check:
      return check_timeouts(event.target);
    default:
      check(false);
  }
}

std::uint64_t Clients::operations_left() const {
  std::uint64_t left = 0;
  for (const Client& client : clients_) {
    left += client.operations_left;
  }
  return left;
}

void Clients::calm(bool serves, std::optional<Duration> within) {
  calm_since_ = world_.now();
  within_ = serves ? within : std::nullopt;
  for (std::uint32_t number = 0; number < clients_.size(); ++number) {
    Client& client = clients_[number];
    if (const std::uint32_t after = scenario_.load.after; after > 0) {
      client.operations_left = std::min(client.operations_left, after);
    }
    if (!serves) {
      world_.counts.operations_left_out += std::exchange(client.operations_left, 0);
    }
    if (!client.busy && client.operations_left == 0) {
      plan_issue(number, Duration{});  // the client may have been waiting for the faults to end
    }
  }
}

void Clients::issue(std::uint32_t number) {
  Client& client = clients_[number];
  if (client.busy || client.finished) {
    return;
  }
  if (client.operations_left > 0) {
    --client.operations_left;
    draw_command(client);
    return begin(number, client);
  }
  if (!calm_since_ || scenario_.ends) {
    return;  // calm() starts this client again, but a run with an end time has no final reads
  }
  if (client.reads_left == 0) {
    client.finished = true;
    --unfinished_clients_;
    return;
  }
  client.command.verb = Verb::get;
  client.key = --client.reads_left;
  client.command.key = keys_[client.key];
  begin(number, client);
}

void Clients::draw_command(Client& client) {
  const Load& load = scenario_.load;
  Command& command = client.command;
  client.key = client.random.below(keys_.size());
  command.key = keys_[client.key];
  std::uint64_t draw =
      client.random.below(std::uint64_t{load.gets} + load.puts + load.deletes + load.swaps);
  if (draw < load.gets) {
    command.verb = Verb::get;
    return;
  }
  draw -= load.gets;
  if (draw < load.deletes) {
    command.verb = Verb::erase;
    return;
  }
  command.verb = draw - load.deletes < load.puts ? Verb::put : Verb::compare_and_set;
  command.value.assign(client.name).append(1, '.').append(std::to_string(client.sequence + 1));
  const bool shrinks =
      load.shrinks_every > 0 && world_.counts.operations / load.shrinks_every % 2 == 1;
  if (!shrinks && command.value.size() < load.value_bytes) {
    command.value.resize(load.value_bytes, '.');
  }
  command.expected = last_seen_[client.key];
  const std::uint32_t batches = load.batches.ppm;
  if (command.verb == Verb::put && batches > 0 && client.random.below(1'000'000) < batches) {
    draw_batch(client);
  }
}

/// Turns the drawn put into a batch that writes several keys. If the first key's value is known,
/// the batch may get a guard on that value.
void Clients::draw_batch(Client& client) {
  Command& command = client.command;
  command.verb = Verb::batch;
  command.guards.clear();
  command.writes.clear();
  const std::size_t count =
      std::min<std::size_t>(keys_.size(), client.random.between(2, batch_keys_max));
  for (std::size_t i = 0; i < count; ++i) {
    const std::string& key = keys_[(client.key + i) % keys_.size()];
    command.writes.push_back({.key = key, .value = command.value});
  }
  if (!command.expected.empty() && client.random.chance(0.3)) {
    command.guards.push_back({.key = command.key, .value = command.expected});
  }
}

/// Decides whether the client reuses its previous operation's ID by mistake. The new command must
/// differ from the previous one, or it would be an ordinary retry. So only a put reuses an ID,
/// because its value can be changed to make it differ.
bool Clients::draw_reuse(Client& client) const {
  const std::uint32_t reuses = scenario_.load.reuses.ppm;
  if (!std::exchange(client.may_reuse, false) || reuses == 0 || client.command.verb != Verb::put ||
      client.random.below(1'000'000) >= reuses) {
    return false;
  }
  client.command.value.front() = 'r';
  return true;
}

void Clients::begin(std::uint32_t number, Client& client) {
  client.reuses = draw_reuse(client);
  client.sequence += client.reuses ? 0 : 1;
  client.busy = true;
  client.maybe_done = false;
  const std::uint32_t once = scenario_.load.once.ppm;
  client.once = client.is_from_scenario || client.reuses ||
                (once > 0 && client.random.below(1'000'000) < once);
  const bool numbered = !client.once || client.reuses || client.sequence % 2 != 0;
  client.command.origin = {.client = numbered ? client.name : "",
                           .sequence = numbered ? client.sequence : 0,
                           .first_outstanding = numbered ? client.sequence : 0};
  client.called = world_.now();
  client.first_request = client.requests;
  record(number, client);
  log_request(client);
  ++world_.counts.operations;
  attempt(number, client);
}

void Clients::record(std::uint32_t number, Client& client) {
  client.operation = history_.size();
  const Command& command = client.command;
  if (command.verb == Verb::batch) {
    for (const Write& write : command.writes) {
      const bool guarded = !command.guards.empty() && command.guards.front().key == write.key;
      history_.push_back({.client = number,
                          .verb = guarded ? Verb::compare_and_set : Verb::put,
                          .key = write.key,
                          .value = write.value,
                          .expected = guarded ? command.guards.front().value : "",
                          .call = client.called});
    }
    return;
  }
  const bool writes = changes_something(command.verb);
  const bool swaps = command.verb == Verb::compare_and_set;
  history_.push_back({.client = number,
                      .verb = command.verb,
                      .key = command.key,
                      .value = writes && command.verb != Verb::erase ? command.value : "",
                      .expected = swaps ? command.expected : "",
                      .call = client.called});
}

void Clients::record_end(const Client& client, Status status, const std::string& value) {
  const bool batch = client.command.verb == Verb::batch;
  const std::size_t count = batch ? client.command.writes.size() : 1;
  for (std::size_t i = 0; i < count; ++i) {
    checker::Operation& operation = history_[client.operation + i];
    operation.returned = world_.now();
    // A batch's conflict doesn't say whether the guarded key had another value or was absent, and
    // the history's `conflict` would claim one of the two. So record the batch as aborted, which
    // only says that nothing was written.
    operation.result = batch && status == Status::conflict ? Status::aborted : status;
    if (status == Status::ok && operation.verb == Verb::get) {
      operation.value = value;
      if (!client.is_from_scenario) {
        last_seen_[client.key] = value;
      }
    }
  }
}

void Clients::attempt(std::uint32_t number, Client& client) {
  choose_node(client);
  const RequestId id{std::uint64_t{number} << request_client_shift | client.requests};
  ++client.requests;
  client.attempt_open = true;
  if (world_.logs() && client.command.origin.client.empty()) {
    world_.request_names[id.value] = client.op();
  }
  world_.ask(client.node, id, client.command);
  const Load& load = scenario_.load;
  client.check_at =
      world_.now() +
      (client.once ? std::max(load.operation_timeout, single_attempt_timeout) : load.timeout);
  plan_check(number, client);
}

/// A client usually stays with the node that answered last. It picks a random node after a failure,
/// and occasionally for no reason. After the last fault, retries go to each node in order, because
/// perhaps only one node is still a member.
void Clients::choose_node(Client& client) {
  const bool first = client.requests == client.first_request;
  if (client.is_from_scenario) {
    return;
  }
  const auto& from = scenario_.expect.answers_from;
  if (calm_since_ && !from.empty()) {
    client.node = from[client.random.below(from.size())];
    check_argument(client.node.value >= 1 && client.node.value <= scenario_.nodes,
                   "each node in `answers_from` must be from 1 to the scenario's `nodes`");
  } else if (calm_since_ && !first) {
    client.node = {client.node.value % scenario_.nodes + 1};
  } else if (!first || client.random.chance(0.1)) {
    client.node = {static_cast<std::uint32_t>(client.random.between(1, scenario_.nodes))};
  }
}

void Clients::on_answer(std::uint32_t number, const Told& told) {
  Client& client = clients_[number];
  const std::uint64_t request = told.id.value & ((std::uint64_t{1} << request_client_shift) - 1);
  if (!client.busy || request < client.first_request) {
    return;  // too late: the client has given up this operation
  }
  const Status status = told.reply.status;
  if (comes_from_store(status)) {
    return end(number, client, status, told.reply.value);
  }
  if (status == Status::bad_request && client.reuses) {
    return end(number, client, Status::aborted, "");
  }
  if (status == Status::bad_request && !client.maybe_done) {
    return world_.fail("a_good_request_is_not_called_bad", told.reply.why);
  }
  if (const auto after = scenario_.expect.successes_after;
      after && client.called >= Instant{} + *after) {
    return world_.fail("every_request_succeeds", told.reply.why);
  }
  client.maybe_done = client.maybe_done || !certainly_not_done(status);
  if (request + 1 != client.requests || !client.attempt_open) {
    return;  // the answer is for an earlier attempt, and the current one may still succeed
  }
  client.attempt_open = false;
  if (client.once) {
    return end(number, client, client.maybe_done ? Status::unknown : status, "");
  }
  client.check_at =
      world_.now() + client.random.between(pause_before_retry_min, pause_before_retry_max);
  plan_check(number, client);
}

void Clients::check_timeouts(std::uint32_t number) {
  Client& client = clients_[number];
  client.check_planned = client.check_planned == world_.now() ? never : client.check_planned;
  if (!client.busy) {
    return;
  }
  if (world_.now() >= client.check_at) {
    client.maybe_done = client.maybe_done || client.attempt_open;
    give_up_or_retry(number, client);
  } else {
    plan_check(number, client);
  }
}

void Clients::give_up_or_retry(std::uint32_t number, Client& client) {
  if (within_) {
    check_answer_time(number, client);
    if (client.once && !world_.violation()) {
      return end(number, client, Status::unknown, "");
    }
  } else if (client.once || world_.now() - client.called >= scenario_.load.operation_timeout) {
    return end(number, client, client.maybe_done ? Status::unknown : Status::unavailable, "");
  }
  if (!world_.violation()) {
    attempt(number, client);
  }
}

void Clients::check_open_operations() {
  for (std::uint32_t number = 0; number < clients_.size(); ++number) {
    if (clients_[number].busy) {
      check_answer_time(number, clients_[number]);
    }
  }
}

void Clients::check_answer_time(std::uint32_t number, const Client& client) {
  const Duration waited = world_.now() - std::max(client.called, calm_since_.value_or(Instant{}));
  has_timed_answer_ = has_timed_answer_ || within_.has_value();
  if (within_ && waited > *within_) {
    world_.fail("every_client_is_answered_after_the_last_fault",
                "client " + std::to_string(number) + " has waited " + format_duration(waited) +
                    " for the answer to its " + std::string{name_of(client.command.verb)} + " of " +
                    client.command.key + "; the limit, set by `expect answers within=`, is " +
                    format_duration(*within_) +
                    " after the request or the end of the last fault, whichever is later");
  }
}

void Clients::end(std::uint32_t number, Client& client, Status status, const std::string& value) {
  check_answer_time(number, client);
  record_end(client, status, value);
  log_answer(client, status, value);
  client.busy = false;
  client.attempt_open = false;
  if (status == Status::unknown) {
    ++world_.counts.operations_unknown;
    if (client.random.chance(0.5)) {
      client.name = "c" + std::to_string(number) + "-" + std::to_string(++client.renames);
      client.sequence = 0;
    }
    client.may_reuse = client.sequence != 0 && !client.reuses;
  }
  plan_issue(number, client.random.between(scenario_.load.think.low, scenario_.load.think.high));
}

/// Logs at the level debug, which triggers ignore. So a scenario's `when event=request` matches
/// only the arrival of the request at a node.
void Clients::log_request(const Client& client) {
  if (!world_.logs()) {
    return;
  }
  const Command& command = client.command;
  wire::LogFields fields;
  fields.add(wire::Event::request).add("op", client.op()).add("verb", name_of(command.verb));
  fields.add("key", command.key);
  const auto add_value = [&fields](const std::string& name, const std::string& value) {
    value.size() > logged_value_bytes_max ? fields.add(name + "_bytes", value.size())
                                          : fields.add(name, value);
  };
  if (command.verb == Verb::compare_and_set) {
    add_value("old", command.expected);
  }
  if (command.verb == Verb::put || command.verb == Verb::compare_and_set) {
    add_value("value", command.value);
  }
  world_.trace({0}, Level::debug, fields.text());
}

void Clients::log_answer(const Client& client, Status status, const std::string& value) {
  world_.witness(static_cast<std::uint64_t>(status));
  if (!world_.logs()) {
    return;
  }
  const Command& command = client.command;
  const bool has_read = status == Status::ok && command.verb == Verb::get;
  world_.trace({0}, Level::info,
               wire::LogFields{}
                   .add(wire::Event::answered)
                   .add("op", client.op())
                   .add("verb", name_of(command.verb))
                   .add("key", command.key)
                   .add("result", name_of(status))
                   .add("us", (world_.now() - client.called).count())
                   .add("value", has_read ? value : "")
                   .text());
}

void Clients::plan_issue(std::uint32_t number, Duration delay) {
  world_.after(delay, {.kind = EventKind::issue, .target = number});
}

void Clients::plan_check(std::uint32_t number, Client& client) {
  if (client.check_at < client.check_planned) {
    client.check_planned = client.check_at;
    world_.after(client.check_at - world_.now(),
                 {.kind = EventKind::timeout_check, .target = number});
  }
}

}  // namespace kv::sim
