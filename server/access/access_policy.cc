#include "server/access/access_policy.h"

#include <utility>

#include "common/os/clock.h"
#include "common/wire/logfmt.h"

namespace kv::server {

Result<> AccessPolicy::open(dialects::Server& server) {
  credentials_ = options_.credentials;
  if (!credentials_) {
    auto read = host::Credentials::read({.tls = options_.security.tls});
    if (!read) {
      return read.error();
    }
    credentials_ = std::move(*read);
  }
  if (credentials_->has_password()) {
    server.password = credentials_->password();
    server.current_password = [credentials = credentials_] { return credentials->password(); };
    line_password_ = [&server](ByteView guess) { return server.is_password(guess); };
  }
  return open_tls();
}

Result<> AccessPolicy::open_tls() {
  auto opened =
      host::choose_tls(options_.security.tls, host::TlsSide::server, credentials_->server_tls());
  if (!opened) {
    return opened.error();
  }
  tls_ = std::move(*opened);
  if (!tls_ && options_.tls_ports.http) {  // the others are the default
    return Error{"the option tls_ports names a port, but there is no certificate"};
  }
  return {};
}

// --- the ports -----------------------------------------------------------------------------------

boost::asio::ssl::context* AccessPolicy::tls_for(Protocol protocol) const {
  const host::TlsPorts& ports = options_.tls_ports;
  const bool wanted = protocol == Protocol::line   ? ports.tcp
                      : protocol == Protocol::resp ? ports.resp
                                                   : ports.memcache;
  return wanted ? tls_.get() : nullptr;
}

host::Credentials::TlsContext AccessPolicy::tls_for_http() const {
  return options_.tls_ports.http ? tls_ : nullptr;
}

Result<> AccessPolicy::may_listen(Protocol protocol, const host::SocketAddress& bound) const {
  if (tls_for(protocol) != nullptr || options_.security.insecure || host::is_loopback(bound)) {
    return {};
  }
  const std::string is_exposed = host::to_text(bound) + " is for other machines too";
  if (credentials_->has_password()) {
    return Error{"--" + std::string{flag_of(protocol)} + " " + is_exposed +
                 ", and the password would cross the network in plain: give --tls-cert, --tls-key "
                 "and --tls-ca, or --insecure"};
  }
  if (protocol == Protocol::line) {
    return {};
  }
  return Error{
      is_exposed +
      ": give --tls-cert, --tls-key and --tls-ca. Or give --insecure, which lets everybody in "
      "unless you add --password-file"};
}

// --- for the operator ----------------------------------------------------------------------------

bool AccessPolicy::check_certificate() {
  using Stage = host::CertificateEnd::Stage;
  report_certificate_trouble();
  MutexLock lock{mutex_};
  const auto end = credentials_->certificate_end();
  if (!end) {
    return false;
  }
  const WallTime now = host::wall_now();
  const Stage stage = end->stage(now);
  const bool is_due = std::exchange(reported_, stage) != stage || host::run_now() >= remind_at_;
  if (stage != Stage::far && is_due) {
    remind_at_ = host::run_now() + certificate_reminder_interval;
    lock.unlock();
    report(stage == Stage::passed ? Level::error : Level::warn, wire::Event::certificate_end,
           end->text(now) + ": renew it, and reload the server (SIGHUP)");
  }
  return true;
}

void AccessPolicy::report_certificate_trouble() {
  MutexLock lock{mutex_};
  const std::optional<std::string> unusable = why_unusable();
  const auto doubt = credentials_->doubt();
  const bool has_changed = std::exchange(reported_unusable_, unusable) != unusable;
  const bool is_new_doubt = std::exchange(reported_doubt_, doubt) != doubt && doubt;
  lock.unlock();
  if (has_changed && !unusable) {
    report(Level::info, wire::Event::certificate_usable, "the certificate is usable now");
  } else if (has_changed) {
    report(Level::error, wire::Event::certificate_unusable,
           "new TLS connections fail: " + *unusable);
  }
  if (is_new_doubt) {
    report(Level::warn, wire::Event::certificate_doubt, *doubt);
  }
}

Result<> AccessPolicy::reload() {
  const host::CredentialFiles& files = credentials_->files();
  if (!files.tls.wanted() && files.password.empty() && files.secret.empty() &&
      !files.upstream.reload) {
    return {};
  }
  Result<> reloaded = credentials_->reload();
  reload_failed_ = !reloaded;
  if (reloaded) {
    host::LogWriter{log_}.write(Level::info, wire::event_field(wire::Event::reloaded));
    for (const std::string& name : credentials_->dropped_names()) {
      report(Level::warn, wire::Event::certificate_name_dropped,
             "the new certificate lacks the name " + name + ": clients that dial it fail");
    }
  } else {
    report(Level::error, wire::Event::reload_failed,
           "nothing was reloaded, and the old values stay: " + reloaded.error().message);
  }
  {
    const MutexLock lock{mutex_};
    remind_at_ = {};
    if (reloaded) {
      reported_doubt_.reset();
    }
  }
  check_certificate();
  return reloaded;
}

host::Metric AccessPolicy::certificate_metric() const {
  const WallTime end = credentials_->certificate_end().value_or(host::CertificateEnd{}).at;
  return {.kind = host::Metric::Kind::gauge,
          .name = "certificate_end_seconds",
          .help = "When the certificate or its authority expires, in Unix time; 0 without TLS",
          .value = std::chrono::duration<double>{end.time_since_epoch()}.count()};
}

host::Metric AccessPolicy::reload_metric() const {
  return {.kind = host::Metric::Kind::gauge,
          .name = "reload_failed",
          .help = "Whether the last reload of certificates, password and secret was refused",
          .value = reload_failed_ ? 1.0 : 0.0};
}

void AccessPolicy::report(Level level, wire::Event event, const std::string& why) const {
  host::LogWriter{log_}.write(level, wire::LogFields{}.add(event).add("why", why).text());
  if (options_.on_warning) {
    options_.on_warning(why);
  }
}

}  // namespace kv::server
