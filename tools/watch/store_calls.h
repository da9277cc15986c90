// Calls of `quintet watch` and `quintet lock`.
//
// A call goes to the server that gave the last answer. If that one fails or is slow, the call also
// goes to the next ones. All these attempts stay open, and the first answer counts. The attempts
// of a write have one ID, so the store executes it once.
//
// That needs one store behind all servers. So before the first call to a list of servers, one of
// them must say that it is a replica. From then on, an answer counts only if its server's hello
// names the same cluster (rpc::feature_memory).
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "common/core/result.h"
#include "phase2_rpc/client/rpc_client.h"
#include "phase2_rpc/kv_methods.h"
#include "tools/remote/remote_flags.h"

namespace kv::tools {

/// Declares the flags of RemoteFlags. Without --servers it is the usual port of this machine.
void add_store_flags(host::Flags& flags, remote::RemoteFlags& target);

/// Each call blocks. It has no thread.
class StoreCalls {
 public:
  static constexpr Duration answer_timeout = std::chrono::seconds{2};
  /// How long a server may keep a watch without an answer. So long it takes to notice its silence.
  static constexpr std::uint64_t watch_wait_ms = 3000;
  /// After a call that has failed.
  static constexpr Duration retry_pause = std::chrono::milliseconds{50};

  /// A call asks it after each retry_pause at the latest. True ends the call as `unavailable`.
  using Interrupted = std::function<bool()>;

  /// Fails as remote::client_options().
  static Result<StoreCalls> open(const remote::RemoteFlags& remote);

  /// A failed call becomes an answer: `bad_request` if no retry can help, else `unavailable`. A
  /// write may have been executed even then. Within `timeout` it tries every server.
  template <typename Ask, typename Answer>
  Answer call(const rpc::Method<Ask, Answer>& method, const Ask& ask,
              Duration timeout = answer_timeout, const Interrupted& interrupted = {}) {
    const rpc::Request request =
        rpc::RpcClient::request_of(method, ask, metadata_for(method.safety));
    return answer_to<Answer>({request, request, Duration{}, timeout, interrupted});
  }
  /// Only the first server may wait for a change. It ends as `bad_request` if check_list() fails.
  WatchReply watch(const WatchRequest& request, const Interrupted& interrupted = {});
  /// Reads the keys with their revisions in one round trip, at one server. If a read fails, the
  /// next call begins at another server.
  std::vector<Reply> get_all(std::span<const std::string> keys);

  /// Fails if the calls so far have shown that the servers are not replicas of one cluster. Calls
  /// to the cluster that answered first still work, so that a holder can keep and release its lock.
  Result<> check_list() const;

  /// How many connections it has made. While this stays the same, no server has restarted.
  std::uint64_t connections() const;

 private:
  struct Plan {
    const rpc::Request& first;
    const rpc::Request& later;
    Duration wait;  // of the first attempt, before `timeout` begins
    Duration timeout;
    const Interrupted& interrupted;
    bool asks_all_at_once = false;
  };
  /// The server of a list that first said what it is.
  struct Identity {
    std::size_t server = 0;
    bool is_replica = false;
    Bytes memory;  // from its hello; that of a replica is the cluster's name
  };
  class Attempts;
  /// Takes the result of an attempt. Returns whether that ends the call.
  using Accept = std::function<bool(const rpc::CallResult&)>;

  explicit StoreCalls(rpc::RpcClient::Options options);

  template <typename Answer>
  Answer answer_to(const Plan& plan) {
    Answer answer;
    ask_servers(plan, [this, &answer](const rpc::CallResult& result) {
      return read_answer(result, answer);
    });
    return answer;
  }
  /// False: `answer` is `unavailable`. It keeps an earlier reason if this server gave none.
  template <typename Answer>
  bool read_answer(const rpc::CallResult& result, Answer& answer) const {
    rpc::Answered<Answer> answered = rpc::RpcClient::read<Answer>(result);
    if (answered.answer) {
      answer = std::move(*answered.answer);
    } else if (const Status status = status_of(answered.result.code);
               status == Status::bad_request || answer.why.empty()) {
      answer.status = status;
      answer.why = why_of(answered.result);
    }
    answer.status = answer.status >= Status::aborted ? Status::unavailable : answer.status;
    return answer.status != Status::unavailable;
  }
  void ask_servers(const Plan& plan, const Accept& accept);
  /// Sets identity_, or returns why no server has answered.
  std::optional<rpc::CallResult> identify(Duration timeout, const Interrupted& interrupted);
  /// Fails if the server's last hello named another store than identity_.
  Result<> check_server(std::size_t server) const;
  /// Returns `result`, or a failure if it comes from another store.
  rpc::CallResult checked(std::size_t server, rpc::CallResult result) const;
  rpc::Metadata metadata_for(rpc::Safety safety);
  static Status status_of(rpc::Code code);
  std::string why_of(const rpc::CallResult& result) const;

  std::vector<host::Endpoint> servers_;
  std::shared_ptr<rpc::RpcLoop> loop_;
  std::vector<std::unique_ptr<rpc::RpcClient>> clients_;  // one for each server
  std::optional<Identity> identity_;                      // only for two or more servers
  std::size_t preferred_ = 0;
  Duration latency_{};  // of the last answer
  std::string name_;    // in the IDs of writes
  std::uint64_t writes_ = 0;
};

}  // namespace kv::tools
