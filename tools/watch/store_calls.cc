#include "tools/watch/store_calls.h"

#include <algorithm>
#include <utility>

#include "common/core/joined.h"
#include "common/core/transformed.h"
#include "common/os/clock.h"
#include "common/os/process/server_flags.h"
#include "common/os/process/server_process.h"
#include "phase2_rpc/standard_methods.h"
#include "tools/remote/cluster_view.h"

namespace kv::tools {
namespace {

constexpr const char* list_advice = ": --servers takes one server, or replicas of one cluster";

rpc::CallResult no_answer() {
  return rpc::failure(rpc::Code::deadline_exceeded, rpc::Executed::maybe,
                      "no server answered in time");
}

}  // namespace

void add_store_flags(host::Flags& flags, remote::RemoteFlags& target) {
  remote::add_remote_flags(flags, target);
  flags.finally([&target] {
    if (target.servers.empty()) {
      target.servers = {host::ServerFlags{}.rpc};
    }
    return Result<>{};
  });
}

/// The attempts of one call. Their `position` counts the servers, from the preferred one on.
class StoreCalls::Attempts {
 public:
  struct Ended {
    std::size_t position = 0;
    Instant sent;
    rpc::CallResult result;
  };

  Attempts(StoreCalls& store, const Plan& plan, Instant now)
      : store_(store),
        plan_(plan),
        first_(store.preferred_),
        until_(now + plan.wait + plan.timeout),
        due_(store.clients_.size(), now) {
    // Twice the usual latency is suspicious. But the last server needs its share of the timeout.
    constexpr Duration delay_min = std::chrono::milliseconds{100};
    const Duration delay =
        std::min(std::max(delay_min, 2 * store.latency_), plan.timeout / (std::ssize(due_) + 1));
    for (std::size_t position = 1; position < due_.size() && !plan.asks_all_at_once; ++position) {
      due_[position] = now + plan.wait + delay * static_cast<int>(position);
    }
  }
  Attempts(const Attempts&) = delete;
  Attempts& operator=(const Attempts&) = delete;
  ~Attempts() {
    if (open_ > 0) {
      for (const auto& [position, number] : numbers_) {
        client(position).cancel(number);
      }
      store_.loop_->run_some({});
    }
  }

  std::size_t server(std::size_t position) const { return (first_ + position) % due_.size(); }
  bool is_over() const {
    return host::run_now() >= until_ || (open_ == 0 && servers_asked_ == due_.size()) ||
           (plan_.interrupted && plan_.interrupted());
  }

  /// Starts the attempts that are due, and waits for an event. Returns those that have ended.
  std::vector<Ended> run() {
    const Instant now = host::run_now();
    for (std::size_t position = 0; position < due_.size(); ++position) {
      const bool follows_failure = position > 0 && position == servers_asked_ &&
                                   (has_failure_ || client(position - 1).last_failure());
      if (now >= due_[position] || follows_failure) {
        start(position, now);
      }
    }
    const Instant wake = std::min({std::ranges::min(due_), until_, now + retry_pause});
    store_.loop_->run_some(std::max(wake - now, Duration{}));
    for (const Ended& each : *ended_) {
      due_[each.position] = host::run_now() + retry_pause;
      has_failure_ = true;  // otherwise the call ends
      --open_;
    }
    return std::exchange(*ended_, {});
  }

 private:
  rpc::RpcClient& client(std::size_t position) { return *store_.clients_[server(position)]; }

  void start(std::size_t position, Instant now) {
    const bool is_first = numbers_.empty();
    const auto on_result = [ended = ended_, position, now](rpc::CallResult&& result) {
      ended->push_back({position, now, std::move(result)});
    };
    numbers_.emplace_back(position, client(position).call(is_first ? plan_.first : plan_.later,
                                                          until_ - now, on_result));
    // A silent server is asked again: it may have passed the request to a leader that has died.
    due_[position] = now + (is_first ? plan_.wait : Duration{}) + plan_.timeout / 2;
    servers_asked_ = std::max(servers_asked_, position + 1);
    has_failure_ = false;
    ++open_;
  }

  StoreCalls& store_;
  const Plan& plan_;
  const std::size_t first_;
  const Instant until_;
  std::vector<Instant> due_;  // of the next attempt, by position
  std::vector<std::pair<std::size_t, rpc::CallNumber>> numbers_;
  /// Shared, because a cancelled attempt can end after the call.
  const std::shared_ptr<std::vector<Ended>> ended_ = std::make_shared<std::vector<Ended>>();
  std::size_t servers_asked_ = 0;
  std::size_t open_ = 0;
  bool has_failure_ = false;  // since the last start
};

Result<StoreCalls> StoreCalls::open(const remote::RemoteFlags& remote) {
  auto options = remote::client_options(remote);
  if (!options) {
    return options.error();
  }
  return StoreCalls{std::move(*options)};
}

StoreCalls::StoreCalls(rpc::RpcClient::Options options)
    : servers_(options.servers),
      loop_(std::make_shared<rpc::RpcLoop>(rpc::RpcLoop::Drive::caller, Duration{})),
      name_(std::to_string(host::seed_or_drawn({}))) {
  options.loop = loop_;
  options.drive = loop_->drive();
  options.back_off.longest = 2 * retry_pause;
  for (const host::Endpoint& server : servers_) {
    options.servers = {server};
    clients_.push_back(std::make_unique<rpc::RpcClient>(options, [](Level, std::string_view) {}));
  }
}

WatchReply StoreCalls::watch(const WatchRequest& request, const Interrupted& interrupted) {
  WatchRequest at_once = request;
  at_once.wait_ms = 0;
  const Interrupted ends = [&] { return !check_list() || (interrupted && interrupted()); };
  auto reply =
      answer_to<WatchReply>({rpc::RpcClient::request_of(rpc::kv_watch, request, {}),
                             rpc::RpcClient::request_of(rpc::kv_watch, at_once, {}),
                             std::chrono::milliseconds{request.wait_ms}, answer_timeout, ends});
  if (const Result<> list = check_list(); !list) {
    return {.status = Status::bad_request, .why = list.error().message};
  }
  return reply;
}

std::vector<Reply> StoreCalls::get_all(std::span<const std::string> keys) {
  std::vector<Reply> replies(keys.size());
  std::size_t open = keys.size();
  bool has_all = true;
  for (std::size_t i = 0; i < keys.size(); ++i) {
    const auto on_result = [&, i](rpc::CallResult&& result) {
      has_all = read_answer(checked(preferred_, std::move(result)), replies[i]) && has_all;
      --open;
    };
    clients_[preferred_]->call(rpc::RpcClient::request_of(rpc::kv_get, {keys[i], true}, {}),
                               answer_timeout, on_result);
  }
  loop_->run_until([&open] { return open == 0; });
  preferred_ = (preferred_ + (has_all ? 0 : 1)) % clients_.size();
  return replies;
}

void StoreCalls::ask_servers(const Plan& plan, const Accept& accept) {
  if (clients_.size() > 1 && !identity_) {
    if (const auto failure = identify(plan.timeout, plan.interrupted)) {
      accept(*failure);
      return;
    }
  }
  Attempts attempts{*this, plan, host::run_now()};
  while (!attempts.is_over()) {
    for (Attempts::Ended& ended : attempts.run()) {
      if (accept(checked(attempts.server(ended.position), std::move(ended.result)))) {
        preferred_ = attempts.server(ended.position);
        latency_ = plan.wait == Duration{} ? host::run_now() - ended.sent : latency_;
        return;
      }
    }
  }
  accept(no_answer());
}

/// The first answer is enough, so a silent server costs no time. The other servers are dialled too,
/// and their hellos arrive during the next calls.
std::optional<rpc::CallResult> StoreCalls::identify(Duration timeout,
                                                    const Interrupted& interrupted) {
  const rpc::Request request = rpc::RpcClient::request_of(rpc::server_methods, {}, {});
  const Plan plan{request, request, Duration{}, timeout, interrupted, true};
  rpc::CallResult failure = no_answer();
  for (Attempts attempts{*this, plan, host::run_now()}; !attempts.is_over();) {
    for (const Attempts::Ended& ended : attempts.run()) {
      if (const auto list = rpc::RpcClient::read<rpc::MethodList>(ended.result).answer) {
        const std::size_t server = attempts.server(ended.position);
        identity_ = Identity{server, remote::is_replica(*list), clients_[server]->server_memory()};
        return std::nullopt;
      }
      if (status_of(ended.result.code) == Status::bad_request) {
        failure = ended.result;
      }
    }
  }
  return failure;
}

Result<> StoreCalls::check_server(std::size_t server) const {
  if (!identity_) {
    return {};
  }
  if (!identity_->is_replica) {
    return Error{to_text(servers_[identity_->server]) + " is a single store" + list_advice};
  }
  const Bytes& memory = clients_[server]->server_memory();
  if (!memory.empty() && memory != identity_->memory) {
    return Error{to_text(servers_[server]) + " is no replica of the cluster '" + identity_->memory +
                 "'" + list_advice};
  }
  return {};
}

Result<> StoreCalls::check_list() const {
  for (std::size_t server = 0; server < clients_.size(); ++server) {
    if (Result<> same = check_server(server); !same) {
      return same;
    }
  }
  return {};
}

rpc::CallResult StoreCalls::checked(std::size_t server, rpc::CallResult result) const {
  if (const Result<> same = check_server(server); !same) {
    return rpc::failure(rpc::Code::unavailable, rpc::Executed::maybe, same.error().message);
  }
  return result;
}

/// Each write has an ID without a sequence, so no session can expire between two writes.
rpc::Metadata StoreCalls::metadata_for(rpc::Safety safety) {
  rpc::Metadata metadata;
  if (safety == rpc::Safety::once) {
    metadata.origin.client = name_ + "-" + std::to_string(++writes_);
  }
  return metadata;
}

std::uint64_t StoreCalls::connections() const {
  std::uint64_t count = 0;
  for (const auto& client : clients_) {
    count += client->counts().connected;
  }
  return count;
}

Status StoreCalls::status_of(rpc::Code code) {
  using enum rpc::Code;
  const bool is_final = code == unauthenticated || code == permission_denied ||
                        code == unimplemented || code == invalid_argument;
  return is_final ? Status::bad_request : Status::unavailable;
}

std::string StoreCalls::why_of(const rpc::CallResult& result) const {
  const std::optional<Error>& failure = clients_[preferred_]->last_failure();
  if (!failure || status_of(result.code) == Status::bad_request) {
    return result.why;
  }
  const std::string servers =
      joined(transformed(servers_, [](const auto& server) { return to_text(server); }), ",");
  return "no answer from " + servers + ": " + failure->message +
         "; --servers takes the ports of --rpc";
}

}  // namespace kv::tools
