#include "tools/backup/running_replica.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <memory>
#include <optional>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "common/core/joined.h"
#include "common/core/transformed.h"
#include "common/os/clock.h"
#include "common/os/process/server_process.h"
#include "server/replica/backup/backup_method.h"
#include "tools/remote/remote_flags.h"

namespace kv::backup {
namespace {

/// So that a server that is down delays the others only briefly. It doubles with each round.
constexpr Duration first_call_timeout = std::chrono::seconds{2};
constexpr Duration retry_pause = std::chrono::milliseconds{100};

/// The connection to one replica.
class BackupCaller {
 public:
  BackupCaller(rpc::RpcClient::Options options, const host::Endpoint& server)
      : address_(host::to_text(server)),
        has_tls_(options.tls.wanted()),
        client_(only(std::move(options), server), [](auto, auto) {}) {}

  /// The answer if it is ok. Otherwise see why() and may_pass().
  std::optional<server::BackupAnswer> call(const BackupStep& step, Duration timeout) {
    if (!client_.why_unusable().empty()) {
      return fail(client_.why_unusable(), false);
    }
    auto [result, answer] = client_.call_and_wait(server::backup_read, step, {}, timeout);
    if (!answer) {
      return fail_as(result);
    }
    const Status status = answer->reply.status;
    if (status == Status::aborted) {  // only phase 3, which got no lock on all keys
      return fail("it waits for undecided transactions: start all replicas that are down", true);
    }
    if (status != Status::ok) {
      return fail(answer->reply.why, status != Status::not_found && status != Status::bad_request);
    }
    return std::move(answer);
  }

  /// The address and the last failure.
  std::string why() const { return address_ + ": " + why_; }
  bool may_pass() const { return may_pass_; }

 private:
  static rpc::RpcClient::Options only(rpc::RpcClient::Options options,
                                      const host::Endpoint& server) {
    options.servers = {server};
    options.drive = rpc::RpcClient::Drive::caller;
    return options;
  }

  std::nullopt_t fail_as(const rpc::CallResult& result) {
    switch (result.code) {
      case rpc::Code::unimplemented:
        return fail("it is no replica of phases 3 to 5, in version 0.7.0 or later", false);
      case rpc::Code::unauthenticated:
      case rpc::Code::permission_denied:
        return fail(result.why, false);
      default:
        break;
    }
    if (const std::optional<Error> error = client_.last_failure()) {
      const bool was_greeted = client_.counts().connected > 0;
      return fail(was_greeted || has_tls_ ? error->message : remote::with_hint_at_tls(*error),
                  true);
    }
    // The last call gets little time. An earlier refusal says more than its timeout.
    const bool is_late = result.code == rpc::Code::deadline_exceeded;
    return fail(!is_late ? result.why : was_asked_ ? why_ : "it does not answer in time", true);
  }

  std::nullopt_t fail(std::string why, bool may_pass) {
    why_ = std::move(why);
    may_pass_ = may_pass;
    was_asked_ = true;
    return std::nullopt;
  }

  const std::string address_;
  const bool has_tls_;
  rpc::RpcClient client_;
  std::string why_ = "there was no time to ask it";
  bool may_pass_ = true;
  bool was_asked_ = false;
};

Result<Bytes> take_chunk(BackupCaller& caller, const BackupStep& step, Duration timeout) {
  const Instant deadline = host::run_now() + timeout;
  for (Duration left = timeout; left > Duration{}; left = deadline - host::run_now()) {
    if (std::optional<server::BackupAnswer> answer = caller.call(step, left)) {
      return std::move(answer->reply.value);
    }
    if (!caller.may_pass()) {
      break;
    }
    std::this_thread::sleep_for(retry_pause);
  }
  return Error{"the backup broke off, and no file was written. Repeat it. " + caller.why()};
}

Result<FrozenStore> frozen_store_of(const std::shared_ptr<BackupCaller>& caller, std::uint64_t id,
                                    const server::BackupAnswer& answer, Duration timeout) {
  const std::optional<BackupChunk> first = backup_chunk_of(answer.reply.value);
  if (!first) {
    return Error{"the replica's answer is malformed"};
  }
  return FrozenStore{.head = {.phase = answer.phase,
                              .cluster = answer.cluster,
                              .node = answer.node,
                              .feature_level = answer.feature_level,
                              .moment = first->moment},
                     .take = [caller, id, timeout](std::uint64_t number) {
                       return take_chunk(*caller, {.id = id, .number = number}, timeout);
                     }};
}

}  // namespace

Result<FrozenStore> freeze_running(const rpc::RpcClient::Options& options, Duration timeout) {
  const auto callers = transformed(options.servers, [&options](const host::Endpoint& server) {
    return std::make_shared<BackupCaller>(options, server);
  });
  const Instant deadline = host::run_now() + timeout;
  const auto left = [deadline] { return deadline - host::run_now(); };
  Duration call_timeout = first_call_timeout;
  while (left() > Duration{} && std::ranges::any_of(callers, &BackupCaller::may_pass)) {
    for (const std::shared_ptr<BackupCaller>& caller : callers) {
      if (!caller->may_pass() || left() <= Duration{}) {
        continue;
      }
      const std::uint64_t id = host::seed_or_drawn(std::nullopt) | 1;
      if (const auto answer = caller->call({.id = id}, std::min(call_timeout, left()))) {
        return frozen_store_of(caller, id, *answer, timeout);
      }
    }
    call_timeout = std::min(2 * call_timeout, timeout);
    std::this_thread::sleep_for(retry_pause);
  }
  const std::vector<std::string> reasons = transformed(callers, &BackupCaller::why);
  return Error{fmt::format("no replica can give a backup. {}", joined(reasons, "; "))};
}

}  // namespace kv::backup
