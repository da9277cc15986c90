#include "tools/judge/services.h"

#include <algorithm>

#include "tools/judge/names.h"

namespace kv::judge {
namespace {

/// The fixed overhead of each key, and of each client of seq-kv. Both count against
/// Services::bytes_max, in addition to the bytes of the names and values.
constexpr std::size_t bytes_of_a_key = 1024;
constexpr std::size_t bytes_of_a_session = 128;

Reply services_are_full() {
  return {.status = Status::unavailable,
          .why = "the judge's services are full: they hold at most " +
                 std::to_string(Services::bytes_max >> 20) + " MiB"};
}

/// Returns the reply to a command, without writing anything. `found` is the value of the command's
/// key, or null if the key is absent.
Reply reply_on_finding(const std::string* found, const Command& command, bool creates) {
  const bool compares = command.verb == Verb::compare_and_set;
  if (found == nullptr && (command.verb == Verb::get || (compares && !creates))) {
    return {.status = Status::not_found};
  }
  if (command.verb == Verb::get) {
    return {.value = *found};
  }
  const bool differs = compares && found != nullptr && *found != command.expected;
  return {.status = differs ? Status::conflict : Status::ok};
}

}  // namespace

bool Services::has(std::string_view name) {
  return name == "lin-kv" || name == "seq-kv" || name == "lww-kv" || name == "lin-tso";
}

boost::json::object Services::answer(NodeId from, const maelstrom::Message& request) {
  if (request.dest == "lin-tso" && request.type() == "ts") {
    return {{"type", "ts_ok"}, {"ts", timestamps_++}};
  }
  const Result<Command> command = request.dest == "lin-tso"
                                      ? Error{"lin-tso answers only requests of the type ts"}
                                      : maelstrom::command_of(request);
  if (!command) {
    return maelstrom::body_of(Verb::get,
                              {.status = Status::bad_request, .why = command.error().message});
  }
  const bool creates = request.datum("create_if_not_exists") == "true";
  if (request.dest == "seq-kv") {
    // If a node forwards a client's request, the client counts as the sender, because a real
    // service sees only `src`.
    const std::string asker = number_after('c', request.src) ? request.src : node_name(from);
    return maelstrom::body_of(command->verb, execute_sequentially(asker, *command, creates));
  }
  Store& store = request.dest == "lin-kv" ? lin_kv_ : lww_kv_.at(random_.below(lww_kv_.size()));
  return maelstrom::body_of(command->verb, execute(store, *command, creates));
}

const std::string* Services::Store::find(const std::string& key, std::uint64_t state) const {
  const std::string* found = nullptr;
  if (const auto versions = keys.find(key); versions != keys.end()) {
    for (const Version& version : versions->second) {
      found = version.write <= state ? &version.value : found;
    }
  }
  return found;
}

Reply Services::execute_sequentially(const std::string& asker, const Command& command,
                                     bool creates) {
  if (!seen_.contains(asker)) {
    if (bytes_ > bytes_max) {
      return services_are_full();
    }
    bytes_ += bytes_of_a_session + asker.size();
  }
  std::uint64_t& seen = seen_[asker];
  const std::uint64_t lag_max = std::min(seq_kv_.writes - seen, states_kept - 1);
  seen = seq_kv_.writes - random_.below(lag_max + 1);
  const std::string* const found = seq_kv_.find(command.key, seen);
  Reply reply = reply_on_finding(found, command, creates);
  const bool changes = command.verb != Verb::get && reply.status == Status::ok &&
                       (found == nullptr || *found != command.value);
  if (changes) {  // a change must be made on the latest state, not on an old one
    reply = execute(seq_kv_, command, creates);
    seen = seq_kv_.writes;
  }
  return reply;
}

Reply Services::execute(Store& store, const Command& command, bool creates) {
  Reply reply = reply_on_finding(store.find(command.key, store.writes), command, creates);
  if (command.verb == Verb::get || reply.status != Status::ok) {
    return reply;
  }
  if (bytes_ > bytes_max) {
    return services_are_full();
  }
  std::deque<Version>& versions = store.keys[command.key];
  bytes_ += command.value.size() + (versions.empty() ? bytes_of_a_key + command.key.size() : 0);
  versions.push_back({++store.writes, command.value});
  if (versions.size() > (&store == &seq_kv_ ? states_kept : 1)) {
    bytes_ -= versions.front().value.size();
    versions.pop_front();
  }
  return reply;
}

}  // namespace kv::judge
