#include "tools/logs/compare/client_join.h"

#include <algorithm>
#include <charconv>
#include <filesystem>
#include <optional>
#include <ranges>

#include "common/checker/operation.h"
#include "common/core/hash.h"
#include "common/kv/names.h"
#include "tools/logs/files/log_lines.h"

namespace kv::logs {
namespace {

/// A server counts as running for this long before its logged start and after its logged end. The
/// log is not exact: for example, a server accepts connections a moment before it logs its start.
constexpr Micros life_slack_us = 100'000;

/// Returns the client's part of an operation ID: "c7" for "c7.12".
std::string_view client_in_id(std::string_view id) {
  return id.substr(0, id.rfind('.'));
}

std::optional<std::int64_t> json_number_in(std::string_view line, std::string_view name) {
  const std::string_view text = json_behind(line, name);
  std::int64_t number = 0;
  const auto read = std::from_chars(text.data(), text.data() + text.size(), number);
  return read.ec == std::errc{} ? std::optional{number} : std::nullopt;
}

/// Appends to `addresses` each HOST:PORT in a text such as "tcp a:1,b:2".
void add_addresses(std::vector<std::string>& addresses, std::string_view text) {
  while (!text.empty()) {
    const std::string_view word = text.substr(0, text.find_first_of(" ,"));
    text.remove_prefix(std::min(text.size(), word.size() + 1));
    if (word.contains(':') && !std::ranges::contains(addresses, word)) {
      addresses.emplace_back(word);
    }
  }
}

/// Whether a connection to `called` reaches a server that listens at `listened`, as far as logs can
/// show that.
bool arrives_at(std::string_view called, std::string_view listened) {
  const auto host_of = [](std::string_view address) {
    return address.substr(0, address.rfind(':'));
  };
  const auto is_here = [](std::string_view host) {
    return host == "localhost" || host.starts_with("127.") || host == "[::1]" ||
           host == "0.0.0.0" || host == "[::]";
  };
  if (called.starts_with("127.") && listened.starts_with("127.")) {
    return called == listened;
  }
  return called == listened ||
         (called.substr(host_of(called).size()) == listened.substr(host_of(listened).size()) &&
          is_here(host_of(called)) && is_here(host_of(listened)));
}

/// Whether this server listens at one of the client's addresses, for the transport (TCP, UDP or
/// RPC) that the client uses. A TCP client that calls a server's RPC port does not match.
bool listens_to(const ServerLife& life, const auto& client) {
  return std::ranges::any_of(life.doors, [&client](const Door& door) {
    const auto arrives = [&](const auto& called) { return arrives_at(called, door.second); };
    return (client.door.empty() || client.door == door.first) &&
           std::ranges::any_of(client.addresses, arrives);
  });
}

bool may_run_at(const ServerLife& life, Micros at) {
  return (!life.start_logged || at + life_slack_us >= life.when.begin) &&
         at - life_slack_us <= life.gone_at;
}

}  // namespace

// --- clients -------------------------------------------------------------------------------------

void ClientJoin::read_clients(const std::string& path, std::uint32_t folder) {
  files_.push_back({.path = path, .folder = folder, .wall_ns = {}});
  File& file = files_.back();
  TimeReader time;
  std::size_t history_lines = 0;
  const auto take = [&](std::string_view line) {
    if (line.starts_with('{')) {
      file.is_history = true;
      history_line(line, history_lines++);
    } else if (!file.has_servers || line.contains("client=")) {  // skips most lines of servers
      line = from_time(line);
      const auto at = time.read(line);
      const LineHead head = at ? head_of(fields_of(line)) : LineHead{};
      file.has_servers |= !head.event.empty() && head.name.empty();
      if (at && !head.name.empty()) {
        client_line(*at, head.name, head.id, head.rest);
      }
    }
  };
  FileTally unused;
  // A read error is ignored here, because Group::read() reads the file again and reports it.
  static_cast<void>(read_lines(path, take, unused));
}

void ClientJoin::history_line(std::string_view line, std::size_t number) {
  File& file = files_.back();
  file.last_call_ns = std::max(file.last_call_ns, json_number_in(line, R"("call")").value_or(0));
  if (number == 0) {
    file.wall_ns = json_number_in(line, R"("wall_ns")");
  }
  const std::string_view id = json_text_in(line, R"("id")");
  if (number < history_ids_max) {
    operation_of(id, 0, none);
  }
  if (!id.empty() && history_keys_.size() + history_clients_.size() < operations_max) {
    history_clients_.insert(hash_of(client_in_id(id)));
    history_keys_.insert(hash_of(json_text_in(line, R"("key")")));
  }
}

void ClientJoin::client_line(Micros at, std::string_view name, Event event,
                             std::string_view fields) {
  if (operations_.size() >= operations_max) {
    return;
  }
  const auto [named, is_new] =
      client_by_name_.try_emplace({files_.back().folder, std::string{name}});
  if (is_new || event == Event::start) {
    named->second = static_cast<std::uint32_t>(clients_.size());
    clients_.emplace_back();
  }
  Client& client = clients_[named->second];
  if (event == Event::start) {
    const std::string server = text_in(fields, "server");
    if (server.starts_with("tcp ") || server.starts_with("udp ") || server.starts_with("rpc ")) {
      client.door = server.substr(0, 3);
    }
    add_addresses(client.addresses, server);
  } else if (event == Event::connected) {
    add_addresses(client.addresses, text_in(fields, "to"));
  } else if (event == Event::request || ends_an_operation(event)) {
    if (Operation* const operation = operation_of(text_in(fields, "op"), at, named->second)) {
      operation->answered |= event == Event::answer;
      operation->answered_at = event == Event::answer ? at : operation->answered_at;
    }
    if (event == Event::request) {
      log_keys_.insert(hash_of(text_in(fields, "key")));
    }
  }
}

/// Finds or adds the operation's entry for the current file. Returns null if `id` is empty.
ClientJoin::Operation* ClientJoin::operation_of(std::string_view id, Micros at,
                                                std::uint32_t client) {
  if (id.empty()) {
    return nullptr;
  }
  const auto file = static_cast<std::uint32_t>(files_.size() - 1);
  std::uint32_t& last = last_with_id_.try_emplace(hash_of(id), none).first->second;
  if (last == none || operations_[last].file != file) {
    operations_.push_back(
        {.id = hash_of(id), .at = at, .file = file, .client = client, .same_id = last});
    last = static_cast<std::uint32_t>(operations_.size() - 1);
    if (client != none) {
      clients_[client].operations.push_back(last);
    }
  }
  return &operations_[last];
}

// --- servers -------------------------------------------------------------------------------------

void ClientJoin::read_servers(std::uint32_t folder) {
  for (const File& file : files_) {
    if (file.folder != folder || !file.has_servers) {
      continue;
    }
    LogWriterName writer{0, std::filesystem::path{file.path}.parent_path()};
    const auto take = [&](Micros at, std::string_view line) {
      const LineHead head = head_of(fields_of(line));
      if (head.event.empty() || head.author == Author::client) {
        return;
      }
      const std::uint32_t servers = servers_of(folder, head.phase);
      writer.first = head.node;
      servers_[servers].lives.line(at, writer, head.id, head.rest);
      if (head.id == Event::request && !operations_.empty()) {
        request_line(at, servers, head.node, head.rest);
      } else {
        servers_[servers].foreign_writes.line(at, head.node, head.id, head.rest);
      }
    };
    static_cast<void>(read_timed_lines({file.path}, take));
  }
}

/// Finds or adds the servers of this folder and phase. A line without a phase, such as a truncated
/// one, belongs to the servers that were read last.
std::uint32_t ClientJoin::servers_of(std::uint32_t folder, std::uint32_t phase) {
  for (std::size_t i = servers_.size(); i-- > 0 && servers_[i].folder == folder;) {
    std::uint32_t& known = servers_[i].phase;
    if (known == phase || known == 0 || phase == 0) {
      known = std::max(known, phase);
      return static_cast<std::uint32_t>(i);
    }
  }
  servers_.push_back({.folder = folder, .phase = phase, .lives = {}, .foreign_writes = {}});
  return static_cast<std::uint32_t>(servers_.size() - 1);
}

void ClientJoin::request_line(Micros at, std::uint32_t servers, std::uint32_t node,
                              std::string_view fields) {
  const auto found = last_with_id_.find(hash_of(find_field(fields, "op").value_or("")));
  Servers& here = servers_[servers];
  const std::uint32_t last = found == last_with_id_.end() ? none : found->second;
  check_foreign_write(at, here, node, fields, last != none && operations_[last].client != none);
  for (std::uint32_t i = last; i != none; i = operations_[i].same_id) {
    Operation& operation = operations_[i];
    if (operation.answered && !operation.logged) {
      here.clock_skew = std::max({here.clock_skew, operation.at - at, at - operation.answered_at});
    }
    // If a run's folder was copied, the servers of both folders have logged the same operation IDs.
    // Then prefer the servers in the folder that holds the client's log.
    if (!operation.logged || files_[operation.file].folder == here.folder) {
      operation.logged = true;
      operation.logged_at = at;
      operation.servers = servers;
      operation.node = node;
    }
  }
}

void ClientJoin::check_foreign_write(Micros at, Servers& servers, std::uint32_t node,
                                     std::string_view fields, bool is_in_a_log) {
  const Verb verb = named<Verb>(find_field(fields, "verb").value_or("")).value_or(Verb::get);
  if (!changes_something(verb)) {
    return;
  }
  ForeignWrite write{.verb = verb,
                     .key = checker::is_about_one_key(verb) ? text_in(fields, "key") : ""};
  const auto touches = [&write](const auto& keys) {
    return write.key.empty() || keys.contains(hash_of(write.key));
  };
  const std::string_view client = client_in_id(find_field(fields, "op").value_or(""));
  write.concerns_logs = !is_in_a_log && touches(log_keys_);
  write.concerns_histories = !history_clients_.contains(hash_of(client)) && touches(history_keys_);
  if (touches(log_keys_) || touches(history_keys_)) {
    servers.foreign_writes.request(at, node, std::move(write), fields);
  }
}

// --- operations that no server logged ------------------------------------------------------------

void ClientJoin::finish() {
  for (Servers& servers : servers_) {
    servers.lives.finish(servers.has_disks());
  }
  for (const Operation& each : operations_) {
    if (each.answered) {
      answered_calls_.push_back(each.at);
    }
  }
  std::ranges::sort(answered_calls_);
  for (Client& client : clients_) {
    assign_all_of(client);
  }
}

void ClientJoin::assign_all_of(Client& client) {
  std::ranges::stable_sort(client.operations, {}, [this](auto i) { return operations_[i].at; });
  std::vector<const Operation*> logged;
  for (const std::uint32_t i : client.operations) {
    if (Operation& operation = operations_[i]; operation.logged) {
      operation.store = store_of(operation);
      logged.push_back(&operation);
    }
  }
  std::size_t passed = 0;             // how many operations of `logged` the loop has passed
  const Operation* before = nullptr;  // the last operation that reached a server
  for (const std::uint32_t i : client.operations) {
    Operation& operation = operations_[i];
    passed += operation.logged ? 1 : 0;
    if (!operation.logged) {
      const Operation* const previous = passed > 0 ? logged[passed - 1] : nullptr;
      const Operation* const next = passed < logged.size() ? logged[passed] : nullptr;
      const Operation* followed = shares_servers(previous, operation) ? previous
                                  : shares_servers(next, operation)   ? next
                                                                      : nullptr;
      if (followed == nullptr && !assign_by_address(operation) && !operation.answered) {
        followed = before != nullptr ? before : next;
      }
      if (followed != nullptr) {
        operation.servers = followed->servers;
        operation.store = followed->store;
      }
    }
    before = operation.logged || operation.answered ? &operation : before;
  }
}

/// Finds the server process that logged the operation, and returns the number of its store (the set
/// of data that the process served). If two processes with that node number ran at the time, picks
/// the process at the address that the client called.
std::uint32_t ClientJoin::store_of(const Operation& logged) const {
  std::optional<std::uint32_t> store;
  for (const ServerLife& life : std::views::reverse(servers_[logged.servers].lives.all())) {
    if (life.writer.first != logged.node || life.when.begin > logged.logged_at) {
      continue;
    }
    if (logged.logged_at <= life.when.end && listens_to(life, clients_[logged.client])) {
      return life.store;
    }
    if (!store && may_run_at(life, logged.logged_at)) {
      store = life.store;
    }
  }
  return store.value_or(0);
}

/// Whether the servers of `neighbour` were running at the time of `operation`, which no server has
/// logged. `neighbour` is the same client's previous or next operation that a server has logged.
/// Both sides logged its request, which gives the offset between their clocks.
bool ClientJoin::shares_servers(const Operation* neighbour, const Operation& operation) const {
  if (neighbour == nullptr) {
    return false;
  }
  const Micros at = operation.at + (neighbour->logged_at - neighbour->at);
  return std::ranges::any_of(servers_[neighbour->servers].lives.all(), [&](const ServerLife& life) {
    return life.store == neighbour->store && at >= life.when.begin &&
           at <= life.when.end + (life.stopped ? 0 : life_slack_us);
  });
}

/// Whether the time `at` lies between the end of the server process `life` and that server's
/// restart. Returns false if a client got an answer in between: this server was down, so another
/// run's server must have used its address.
bool ClientJoin::awaits_restart(Micros at, const ServerLife& life) const {
  const auto call = std::ranges::upper_bound(answered_calls_, life.when.end);
  return life.restarts_at != INT64_MAX && Interval{life.when.end, life.restarts_at}.has(at) &&
         (call == answered_calls_.end() || *call >= life.restarts_at - life_slack_us);
}

bool ClientJoin::is_misaddressed(const Operation& operation) const {
  const Client& client = clients_[operation.client];
  bool has_addresses = false;
  bool listened = operation.answered || client.addresses.empty();
  for (const Servers& servers : servers_) {
    for (const ServerLife& life : servers.lives.all()) {
      const bool is_here = servers.folder == files_[operation.file].folder;
      has_addresses |= is_here && !life.doors.empty();
      listened = listened || (is_here && listens_to(life, client));
    }
  }
  return has_addresses && !listened;
}

/// Assigns the operation to the server that listened at the client's target address, or returns
/// false. If several did, the one that started last wins. If a cluster's servers logged no
/// addresses, they may have listened at any address, so that cluster always matches.
bool ClientJoin::assign_by_address(Operation& operation) const {
  // The rank of the best match so far: whether that server was certainly running at the time of the
  // operation, and when it started.
  std::pair<bool, Micros> best{false, INT64_MIN};
  for (std::uint32_t servers = 0; servers < servers_.size(); ++servers) {
    const std::vector<ServerLife>& lives = servers_[servers].lives.all();
    for (const ServerLife& life : lives) {
      const auto logs_address = [&life](const ServerLife& each) {
        return each.store == life.store && !each.doors.empty();
      };
      const bool has_address = may_run_at(life, operation.at) || awaits_restart(operation.at, life);
      if (!life.start_logged || !has_address ||
          (!listens_to(life, clients_[operation.client]) &&
           (life.writer.first != 0 || std::ranges::any_of(lives, logs_address)))) {
        continue;
      }
      const std::pair claim{operation.at >= life.when.begin && operation.at <= life.when.end,
                            life.when.begin};
      if (claim > best) {
        best = claim;
        operation.servers = servers;
        operation.store = life.store;
      }
    }
  }
  return operation.servers != none;
}

}  // namespace kv::logs
