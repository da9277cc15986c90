// Who may use the front door's ports: which of them speak TLS, ask for the password, or stay
// closed. It also tells the operator of reloads and of bad certificates.
#pragma once

#include <atomic>
#include <chrono>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "common/core/mutex.h"
#include "common/core/result.h"
#include "common/dialects/command_table.h"
#include "common/dialects/line/line_conversation.h"
#include "common/os/log.h"
#include "common/os/metric.h"
#include "common/os/sockets/credentials.h"
#include "common/wire/log_events.h"
#include "server/protocol.h"

namespace kv::server {

/// Thread-safe after open().
class AccessPolicy {
 public:
  static constexpr Duration certificate_check_interval = std::chrono::seconds{1};
  static constexpr Duration certificate_reminder_interval = std::chrono::hours{24};

  /// FrontDoorOptions describes these fields.
  struct Options {
    host::Security security;
    host::TlsPorts tls_ports;
    std::shared_ptr<host::Credentials> credentials;
    std::function<void(const std::string& line)> on_warning;
  };

  /// `log` must outlive it.
  AccessPolicy(Options options, host::Log& log) : options_(std::move(options)), log_(log) {}

  /// Reads the TLS files unless the credentials have them, and gives `server` the password. Fails
  /// if a setting would have no effect.
  Result<> open(dialects::Server& server);

  /// Returns null if this protocol's port is not encrypted.
  boost::asio::ssl::context* tls_for(Protocol protocol) const;
  host::Credentials::TlsContext tls_for_http() const;
  /// The result is empty if the line protocol asks for no password.
  const dialects::PasswordCheck& line_password() const { return line_password_; }
  /// A datagram can have neither a password nor TLS, so either one rules out all datagrams.
  bool closes_udp() const { return credentials_->has_password() || tls_ != nullptr; }
  /// Fails if other machines can reach `bound`, and it lacks the protection for that.
  Result<> may_listen(Protocol protocol, const host::SocketAddress& bound) const;

  /// Warns if the certificate ends soon or has ended: when that is new, and then once a day. Also
  /// warns when it becomes unusable. Call it every certificate_check_interval. Without TLS it
  /// returns false, and needs no further call.
  bool check_certificate();
  /// Calls Credentials::reload(), and reports the outcome.
  Result<> reload();
  /// Returns the metric certificate_end_seconds.
  host::Metric certificate_metric() const;
  /// Returns the metric reload_failed.
  host::Metric reload_metric() const;
  /// Says why new TLS connections fail now, if the certificate is unusable.
  std::optional<std::string> why_unusable() const { return credentials_->why_unusable(); }

 private:
  Result<> open_tls();
  void report_certificate_trouble();
  void report(Level level, wire::Event event, const std::string& why) const;

  const Options options_;
  host::Log& log_;
  std::shared_ptr<host::Credentials> credentials_;
  host::Credentials::TlsContext tls_;  // null: none
  dialects::PasswordCheck line_password_;
  std::atomic<bool> reload_failed_{false};

  Mutex mutex_;
  std::optional<std::string> reported_unusable_ QUINTET_GUARDED_BY(mutex_);
  std::optional<std::string> reported_doubt_ QUINTET_GUARDED_BY(mutex_);
  host::CertificateEnd::Stage reported_ QUINTET_GUARDED_BY(mutex_){};
  Instant remind_at_ QUINTET_GUARDED_BY(mutex_){};
};

}  // namespace kv::server
