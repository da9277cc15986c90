// Calls of `quintet watch` and `quintet lock`. After a failure the next one goes to another server.
#pragma once

#include <memory>
#include <string>

#include "common/core/result.h"
#include "phase2_rpc/kv_methods.h"
#include "phase2_rpc/rpc_client.h"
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

  /// Fails as remote::client_options().
  static Result<StoreCalls> open(const remote::RemoteFlags& remote);

  /// A failed call becomes an answer: `bad_request` if no retry can help, else `unavailable`. A
  /// write may have been executed even then.
  template <typename Ask, typename Answer>
  Answer call(const rpc::Method<Ask, Answer>& method, const Ask& ask,
              Duration timeout = answer_timeout) {
    rpc::Answered<Answer> answered = client().call_and_wait(method, ask, {}, timeout);
    Answer answer = std::move(answered.answer).value_or(Answer{});
    if (answered.result.code != rpc::Code::ok) {
      answer.status = status_of(answered.result.code);
      answer.why = why_of(answered.result);
    }
    if (answer.status >= Status::aborted) {
      answer.status = Status::unavailable;
      choose_next_server();
    }
    return answer;
  }
  WatchReply watch(const WatchRequest& request);

 private:
  explicit StoreCalls(rpc::RpcClient::Options options) : options_(std::move(options)) {}

  static Status status_of(rpc::Code code);
  std::string why_of(const rpc::CallResult& result) const;
  rpc::RpcClient& client();
  void choose_next_server();

  rpc::RpcClient::Options options_;
  std::unique_ptr<rpc::RpcClient> client_;
};

}  // namespace kv::tools
