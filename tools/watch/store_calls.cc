#include "tools/watch/store_calls.h"

#include <algorithm>

#include "common/host/process/server_flags.h"

namespace kv::tools {

void add_store_flags(host::Flags& flags, remote::RemoteFlags& target) {
  remote::add_remote_flags(flags, target);
  flags.finally([&target] {
    if (target.servers.empty()) {
      target.servers = {host::ServerFlags{}.rpc};
    }
    return std::string{};
  });
}

Result<StoreCalls> StoreCalls::open(const remote::RemoteFlags& remote) {
  auto options = remote::client_options(remote);
  if (!options) {
    return options.error();
  }
  options->drive = rpc::RpcClient::Drive::caller;
  options->spin = {};
  return StoreCalls{std::move(*options)};
}

WatchReply StoreCalls::watch(const WatchRequest& request) {
  return call(rpc::kv_watch, request, std::chrono::milliseconds{request.wait_ms} + answer_timeout);
}

Status StoreCalls::status_of(rpc::Code code) {
  using enum rpc::Code;
  const bool is_final = code == unauthenticated || code == permission_denied ||
                        code == unimplemented || code == invalid_argument;
  return is_final ? Status::bad_request : Status::unavailable;
}

std::string StoreCalls::why_of(const rpc::CallResult& result) const {
  const std::string& failure = client_->last_failure();
  if (failure.empty() || status_of(result.code) == Status::bad_request) {
    return result.why;
  }
  std::string servers;
  for (const host::Endpoint& server : options_.servers) {
    servers += (servers.empty() ? "" : ",") + host::to_text(server);
  }
  return "no answer from " + servers + ": " + failure + "; --servers takes the ports of --rpc";
}

rpc::RpcClient& StoreCalls::client() {
  if (!client_) {
    client_ = std::make_unique<rpc::RpcClient>(options_, [](Level, std::string_view) {});
  }
  return *client_;
}

void StoreCalls::choose_next_server() {
  client_.reset();
  std::rotate(options_.servers.begin(), options_.servers.begin() + 1, options_.servers.end());
}

}  // namespace kv::tools
