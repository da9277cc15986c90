#include "tools/remote/cluster_client.h"

#include <algorithm>
#include <list>
#include <optional>
#include <utility>

#include "common/core/transformed.h"
#include "common/kv/failure_reason.h"
#include "common/os/clock.h"
#include "common/os/process/start_failure.h"
#include "server/replica/operator/operator_methods.h"

namespace kv::remote {
namespace {

using rpc::CallResult;
using rpc::Code;
using rpc::Executed;
using rpc::RpcClient;

constexpr Duration stop_check_interval = std::chrono::milliseconds{50};
/// A call's timeout is the timeout for connecting plus this margin. So an attempt to connect times
/// out before the call does, and the user sees the more exact reason.
constexpr Duration after_connect_timeout = std::chrono::milliseconds{200};
/// A status whose wall-clock time is above this limit is rejected: the replica's clock is surely
/// wrong, and sums of such times could overflow.
constexpr std::uint64_t wall_ms_max = std::uint64_t{1} << 53;

/// One RPC call, which opens a connection of its own.
struct SingleCall {
  std::string address;
  bool is_given = false;
  std::optional<CallResult> result;
  std::uint64_t ended_wall_ms = 0;
  Duration took{};
  std::optional<Probe> probe;         // built from `result`
  std::unique_ptr<RpcClient> client;  // declared last, because its destructor ends the call

  /// Counts the first failed connection as the call's result. RpcClient alone would keep
  /// reconnecting until the deadline.
  bool has_ended() {
    if (!result && client->last_failure()) {
      result = rpc::failure(Code::unavailable, Executed::no, *client->last_failure());
    }
    return result.has_value();
  }
};

class RpcClusterClient final : public ClusterClient {
 public:
  RpcClusterClient(Options options, RpcClient::Options rpc_options)
      : options_(std::move(options)), rpc_options_(std::move(rpc_options)) {
    rpc_options_.loop = std::make_shared<rpc::RpcLoop>(RpcClient::Drive::caller, Duration{});
    rpc_options_.drive = RpcClient::Drive::caller;
    rpc_options_.connect_timeout = options_.answer_timeout;
  }

  ClusterView survey() override;
  Probe probe(const std::string& address) override;
  Reply change(const std::string& address, const MemberChange& change,
               const std::function<void()>& meanwhile) override;
  Reply change_role(const std::string& address, const server::RoleChange& change) override;
  Instant now() const override { return host::run_now(); }
  bool pause(Duration duration) override;

 private:
  std::vector<std::string> given_addresses() const;
  std::vector<Probe> ask_all(const std::vector<std::string>& given, bool follows_lists);
  Result<std::unique_ptr<RpcClient>> client_for(const std::string& address) const;
  void start(SingleCall& call, rpc::Request request, Duration timeout) const;
  void start_status(SingleCall& call) const;
  Probe probe_from(const SingleCall& call, const CallResult& result) const;
  std::string explain(const SingleCall& call, const CallResult& result) const;
  Reply reply_from(const SingleCall& call, const CallResult& result) const;
  bool run_once(Duration longest = stop_check_interval) const;

  const Options options_;
  RpcClient::Options rpc_options_;
  // The addresses of the members that answered the latest survey(). A survey without any answer,
  // or of a cluster that was not given, leaves this list unchanged.
  std::vector<std::string> answered_;
};

/// Runs the event loop once. Returns false if the caller must stop.
bool RpcClusterClient::run_once(Duration longest) const {
  rpc_options_.loop->run_some(std::min(longest, stop_check_interval));
  return !options_.must_stop();
}

bool RpcClusterClient::pause(Duration duration) {
  const Instant until = now() + duration;
  while (now() < until && run_once(until - now())) {
  }
  return !options_.must_stop();
}

Result<std::unique_ptr<RpcClient>> RpcClusterClient::client_for(const std::string& address) const {
  const auto server = host::read_endpoint(address);
  if (!server || server->off) {
    return Error{"that is not an address of the form HOST:PORT"};
  }
  // An address on another machine needs TLS or --insecure, whether it comes from a member list or
  // from --servers.
  if (const host::Security& security = options_.access.security;
      !security.tls.wanted() && !security.insecure) {
    if (const auto allowed = client_options({.servers = {*server}, .security = security});
        !allowed) {
      return allowed.error();
    }
  }
  RpcClient::Options options = rpc_options_;
  options.servers = {*server};
  options.tls.checks_dialed_name = std::ranges::contains(options_.access.servers, *server);
  auto client = std::make_unique<RpcClient>(options, [](Level, std::string_view) {});
  if (!client->why_unusable().empty()) {
    return Error{client->why_unusable()};
  }
  return client;
}

void RpcClusterClient::start(SingleCall& call, rpc::Request request, Duration timeout) const {
  auto client = client_for(call.address);
  if (!client) {
    call.result = rpc::failure(Code::unavailable, Executed::no, client.error().message);
    return;
  }
  call.client = std::move(*client);
  // Never retry here: the caller decides which replica to ask next.
  request.safety = rpc::Safety::never;
  call.client->call(std::move(request), timeout, [&call, began = now()](CallResult&& result) {
    if (!call.result) {
      call.result = std::move(result);
      call.ended_wall_ms = host::wall_ms();
      call.took = host::run_now() - began;
    }
  });
}

void RpcClusterClient::start_status(SingleCall& call) const {
  start(call, RpcClient::request_of(server::server_status, rpc::Nothing{}, {}),
        options_.answer_timeout + after_connect_timeout);
}

/// Returns the reason of a failed call, with a hint at the usual cause. The hint is needed because
/// a server tells an unauthenticated client very little.
std::string RpcClusterClient::explain(const SingleCall& call, const CallResult& result) const {
  std::string why = printable(result.why);
  const bool was_greeted = call.client && call.client->counts().connected > 0;
  const std::error_code reason = result.reason;
  if (result.code == Code::unimplemented) {
    return "the server does not offer this call: ctl needs a replica of phases 3 to 5, in version "
           "0.7.0 or later";
  }
  if (result.code == Code::unauthenticated &&
      (reason == FailureReason::secret_is_needed || reason == FailureReason::secret_is_unknown)) {
    return why + ": give --cluster-secret";
  }
  if (reason == FailureReason::no_hello) {
    return why + ": the server is frozen, or this is not its RPC port";
  }
  if (is_hang_up(reason) && was_greeted && !rpc_options_.secret.empty()) {
    return why + ": the server may have another --cluster-secret";
  }
  return was_greeted || rpc_options_.tls.wanted() ? why : with_hint_at_tls({why, reason});
}

Probe RpcClusterClient::probe_from(const SingleCall& call, const CallResult& result) const {
  Probe probe{.address = call.address, .is_given = call.is_given};
  auto answered = RpcClient::read<ServerStatus>(result);
  if (!answered.answer) {
    probe.why_silent = explain(call, answered.result);
    probe.is_mute =
        result.reason == FailureReason::no_hello || result.code == Code::deadline_exceeded;
    return probe;
  }
  ServerStatus& status = *answered.answer;
  if (status.phase == 0 || status.node.value == 0 || status.wall_ms > wall_ms_max ||
      std::max(status.members.members.size(), status.peers.size()) > addresses_max) {
    probe.why_silent =
        "the server's answer is not a valid status of a replica: check that this is a replica's "
        "RPC address";
    return probe;
  }
  probe.clock_ahead_ms =
      static_cast<std::int64_t>(status.wall_ms) - static_cast<std::int64_t>(call.ended_wall_ms);
  probe.took_ms = std::chrono::duration_cast<std::chrono::milliseconds>(call.took).count();
  probe.status = std::make_shared<const ServerStatus>(printable(std::move(status)));
  return probe;
}

/// Asks the `given` addresses in parallel, and with `follows_lists` also the members that the
/// answers name. Returns when each given address has answered or failed, and each member has
/// answered or has no address left to try.
std::vector<Probe> RpcClusterClient::ask_all(const std::vector<std::string>& given,
                                             bool follows_lists) {
  std::list<SingleCall> calls;
  const auto is_open = [&](const std::string& address, bool is_given) {
    auto call = std::ranges::find(calls, address, &SingleCall::address);
    if (call == calls.end() && calls.size() < addresses_max) {
      call = calls.insert(calls.end(), {.address = address, .is_given = is_given});
      start_status(*call);
    }
    return call != calls.end() && !call->probe;
  };
  while (true) {
    std::vector<Probe> probes;
    for (SingleCall& call : calls) {
      if (!call.probe && call.has_ended()) {
        call.probe = probe_from(call, *call.result);
      }
      if (call.probe) {
        probes.push_back(*call.probe);
      }
    }
    bool waits = false;
    for (const std::string& address : given) {
      waits |= is_open(address, true);
    }
    for (const auto& address : follows_lists ? addresses_to_ask(probes) : decltype(answered_){}) {
      waits |= is_open(address, false);
    }
    if (!waits || !run_once()) {
      return probes;
    }
  }
}

std::vector<std::string> RpcClusterClient::given_addresses() const {
  if (options_.own_addresses) {
    return options_.own_addresses();
  }
  auto addresses = transformed(options_.access.servers,
                               [](const host::Endpoint& server) { return host::to_text(server); });
  addresses.append_range(answered_);
  return addresses;
}

ClusterView RpcClusterClient::survey() {
  const Instant began = now();
  std::vector<Probe> probes = ask_all(given_addresses(), !options_.own_addresses);
  // If the survey has waited for silent members, the first answers are old, and may not show those
  // members as missing yet. So ask again.
  if (now() - began >= options_.answer_timeout) {
    std::vector<std::string> again;
    for (const Probe& probe : probes) {
      if (probe.status) {
        again.push_back(probe.address);
      }
    }
    for (Probe& fresh : ask_all(again, false)) {
      Probe& old = *std::ranges::find(probes, fresh.address, &Probe::address);
      fresh.is_given = old.is_given;
      old = std::move(fresh);
    }
  }
  ClusterView view = view_of(probes);
  if (!view.is_given) {
    return view;
  }
  if (std::ranges::any_of(view.members, &MemberView::answers)) {
    answered_.clear();
  }
  for (const MemberView& member : view.members) {
    if (member.answers()) {
      answered_.push_back(member.probe.address);
    }
  }
  return view;
}

Probe RpcClusterClient::probe(const std::string& address) {
  std::vector<Probe> probes = ask_all({address}, false);
  return probes.empty() ? Probe{.address = address, .why_silent = "the command was stopped"}
                        : std::move(probes.front());
}

Reply RpcClusterClient::change(const std::string& address, const MemberChange& change,
                               const std::function<void()>& meanwhile) {
  SingleCall call{.address = address};
  start(call, RpcClient::request_of(server::members_change, change, {}), change_call_timeout);
  for (Instant due = now() + meanwhile_interval; !call.has_ended();) {
    if (!run_once()) {
      return {.status = Status::unknown, .why = "the command was stopped"};
    }
    if (now() >= due) {
      meanwhile();
      due = now() + meanwhile_interval;
    }
  }
  return reply_from(call, *call.result);
}

Reply RpcClusterClient::change_role(const std::string& address, const server::RoleChange& change) {
  SingleCall call{.address = address};
  start(call, RpcClient::request_of(server::roles_change, change, {}), change_call_timeout);
  while (!call.has_ended()) {
    if (!run_once()) {
      return {.status = Status::unknown, .why = "the command was stopped"};
    }
  }
  return reply_from(call, *call.result);
}

Reply RpcClusterClient::reply_from(const SingleCall& call, const CallResult& result) const {
  auto answered = RpcClient::read<Reply>(result);
  if (answered.answer) {
    return {answered.answer->status, {}, printable(answered.answer->why), answered.answer->reason};
  }
  const CallResult& failed = answered.result;
  const bool is_final = failed.code == Code::unauthenticated ||
                        failed.code == Code::permission_denied ||
                        failed.code == Code::invalid_argument;
  const Status otherwise = failed.executed == Executed::no ? Status::unavailable : Status::unknown;
  return {.status = is_final ? Status::bad_request : otherwise,
          .why = call.address + ": " + explain(call, failed)};
}

}  // namespace

Result<std::unique_ptr<ClusterClient>> ClusterClient::open(Options options) {
  auto rpc_options = client_options(options.access);
  if (!rpc_options) {
    return rpc_options.error();
  }
  std::unique_ptr<ClusterClient> client;
  const Result<> started = host::try_start([&]() -> Result<> {
    client = std::make_unique<RpcClusterClient>(std::move(options), std::move(*rpc_options));
    return {};
  });
  if (!started) {
    return started.error();
  }
  return client;
}

}  // namespace kv::remote
