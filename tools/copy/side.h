// The source or the target of a copy: a connection that has logged in, and what the server is.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include "common/core/result.h"
#include "common/core/time.h"
#include "common/os/sockets/tls.h"
#include "tools/copy/redis_url.h"
#include "tools/copy/resp_connection.h"

namespace kv::copy {

/// The fields of an answer to INFO.
class ServerInfo {
 public:
  explicit ServerInfo(ByteView text = {});

  /// Empty or 0 if the field is absent.
  std::string text(ByteView name) const;
  std::uint64_t number(ByteView name) const;
  /// Those with keys.
  std::vector<std::uint32_t> databases() const;
  bool is_quintet() const { return !text("quintet_version").empty(); }
  /// Of a Redis or Valkey master. Any replica of Quintet reads the latest writes, or refuses.
  bool is_replica() const { return !is_quintet() && !text("master_link_status").empty(); }

 private:
  std::map<std::string, std::string, std::less<>> fields_;
};

/// Its errors are whole sentences that name the server.
class Side {
 public:
  struct Options {
    std::string role;           // "source" or "target"
    std::string password_flag;  // for advice
    RedisUrl url;
    host::TlsFiles tls;
    Duration timeout{};
    bool insecure = false;  // the password may cross the network in plain
  };

  static constexpr Duration retry_pause = std::chrono::milliseconds{200};

  explicit Side(Options options);

  /// Connects and logs in. Refuses a Redis Cluster and a Sentinel.
  Result<> open();

  /// It repeats all requests while the server is busy or has no leader, up to the timeout. So they
  /// must be idempotent. Only ERR, WRONGTYPE and EXECABORT come back as answers: other errors fail
  /// it, and OOM has the code no_space_on_device. It never reconnects, because a server that has
  /// restarted may have lost keys, and Redis forgets the order of its SCAN.
  Result<RespAnswers> ask(const Requests& requests);
  /// One request, whose answer must be of that kind.
  Result<RespAnswer> ask_for(RespAnswer::Kind kind, std::initializer_list<ByteView> words);
  Result<ServerInfo> ask_info();
  /// False if the server has no such database.
  Result<bool> select(std::uint32_t database);

  Error failure(const std::string& what) const;
  Error unexpected(ByteView command, const RespAnswer& answer) const;

  /// As it was at open().
  const ServerInfo& info() const { return info_; }
  bool has_expiry_times() const { return has_expiry_times_; }  // PEXPIRETIME
  bool has_field_expiry() const { return has_field_expiry_; }  // HPTTL
  /// The server's time of day, and how wrong this estimate may be.
  std::int64_t now_ms() const;
  std::int64_t clock_error_ms() const { return clock_error_ms_; }

 private:
  Result<> log_in();
  Result<> learn_commands_and_clock();
  Error refusal(const RespAnswer& answer) const;

  const Options options_;
  RespConnection connection_;
  ServerInfo info_;
  bool has_expiry_times_ = false;
  bool has_field_expiry_ = false;
  std::int64_t clock_ahead_ms_ = 0;  // of host::run_now()
  std::int64_t clock_error_ms_ = 0;
};

}  // namespace kv::copy
