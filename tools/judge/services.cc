#include "tools/judge/services.h"

#include <algorithm>

namespace kv::judge {

bool Services::has(std::string_view name) {
  return name == "lin-kv" || name == "seq-kv" || name == "lww-kv" || name == "lin-tso";
}

boost::json::object Services::answer(NodeId from, const maelstrom::Message& request) {
  if (request.dest == "lin-tso" && request.type() == "ts") {
    return {{"type", "ts_ok"}, {"ts", timestamps_++}};
  }
  const Result<Command> command =
      request.dest == "lin-tso" ? Error{"the type must be ts"} : maelstrom::command_of(request);
  if (!command) {
    return maelstrom::body_of(
        Verb::get, {.status = Status::bad_request, .value = {}, .why = command.error().message});
  }
  Store& store = stores_[request.dest];
  const std::uint64_t seen = writes_to_see(request.dest, store, from, command->verb);
  const Reply reply =
      execute(store, seen, *command, request.datum("create_if_not_exists") == "true");
  store.seen[from] = command->verb == Verb::get ? seen : store.writes;
  return maelstrom::body_of(command->verb, reply);
}

/// In seq-kv only reads lag, and no node goes back in time.
std::uint64_t Services::writes_to_see(std::string_view service, Store& store, NodeId from,
                                      Verb verb) {
  const std::uint64_t stale = store.writes - random_.below(std::min(store.writes, lag_max) + 1);
  if (service == "lww-kv") {
    return stale;
  }
  return service == "seq-kv" && verb == Verb::get ? std::max(stale, store.seen[from])
                                                  : store.writes;
}

Reply Services::execute(Store& store, std::uint64_t seen, const Command& command, bool creates) {
  const Version* found = nullptr;
  if (const auto key = store.keys.find(command.key); key != store.keys.end()) {
    for (const Version& version : key->second) {
      found = version.write <= seen ? &version : found;
    }
  }
  const bool compares = command.verb == Verb::compare_and_set;
  if (found == nullptr && (command.verb == Verb::get || (compares && !creates))) {
    return {.status = Status::not_found};
  }
  if (command.verb == Verb::get) {
    return {.value = found->value};
  }
  if (compares && found != nullptr && found->value != command.expected) {
    return {.status = Status::conflict};
  }
  if (bytes_ > bytes_max) {
    return {.status = Status::unavailable, .why = "the judge's services are full"};
  }
  std::deque<Version>& versions = store.keys[command.key];
  constexpr std::size_t bytes_of_a_key = 1024;  // with its empty deque
  bytes_ += command.value.size() + (versions.empty() ? bytes_of_a_key + command.key.size() : 0);
  versions.push_back({++store.writes, command.value});
  if (versions.size() > lag_max + 1) {
    bytes_ -= versions.front().value.size();
    versions.pop_front();
  }
  return {};
}

}  // namespace kv::judge
