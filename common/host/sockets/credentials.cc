#include "common/host/sockets/credentials.h"

#include <sys/stat.h>

#include <algorithm>

#include "common/core/secret_text.h"
#include "common/host/clock.h"
#include "common/host/disk/secret_file.h"

namespace kv::host {
namespace {

/// A second read would find nothing there, or wait for ever.
bool is_read_once(const std::string& path) {
  struct stat file {};
  return ::stat(path.c_str(), &file) == 0 && !S_ISREG(file.st_mode) && !S_ISDIR(file.st_mode);
}

bool share_a_value(ByteView one, ByteView other) {
  const auto values = values_of_secret(one);
  return std::ranges::find_first_of(values, values_of_secret(other)) != values.end();
}

/// A secret may have several lines, so a mistyped separator makes one value that no peer knows.
bool adds_lines_to(const std::string& old, const std::string& fresh) {
  const auto is_part = [&fresh](ByteView value) { return fresh.find(value) != fresh.npos; };
  return !old.empty() && !share_a_value(old, fresh) && fresh.find('\n') != fresh.npos &&
         std::ranges::any_of(values_of_secret(old), is_part);
}

}  // namespace

Result<std::shared_ptr<Credentials>> Credentials::read(CredentialFiles files) {
  const std::shared_ptr<Credentials> credentials{new Credentials{std::move(files)}};
  auto loaded = credentials->load(nullptr);
  if (!loaded) {
    return loaded.error();
  }
  credentials->server_tls_ = std::move(loaded->server_tls);
  credentials->client_tls_ = std::move(loaded->client_tls);
  const MutexLock lock{credentials->mutex_};
  credentials->values_ = std::move(loaded->values);
  return credentials;
}

Result<> Credentials::reload() {
  const MutexLock one_at_a_time{reloading_};
  MutexLock lock{mutex_};
  const Values before = values_;
  lock.unlock();
  auto loaded = load(&before);
  if (!loaded) {
    return loaded.error();
  }
  const WallTime now = wall_now();
  if (const auto& end = loaded->values.end;
      end && before.end && end->at <= now && before.end->at > now) {
    return Error{"TLS: " + end->text(now)};
  }
  if (files_.has_peers && before.trusts_own_certificate && !loaded->values.trusts_own_certificate) {
    return Error{"TLS: no authority in " + files_.tls.authority + " has signed " +
                 files_.tls.certificate + ": add the new authority there first, at all replicas"};
  }
  lock.lock();
  if (loaded->server_tls) {
    renew_tls(*server_tls_, std::move(loaded->server_tls));
  }
  if (loaded->client_tls) {
    renew_tls(*client_tls_, std::move(loaded->client_tls));
  }
  values_ = std::move(loaded->values);
  return {};
}

Result<Credentials::Loaded> Credentials::load(const Values* before) const {
  const auto stays = [before](const std::string& path) {
    return before != nullptr && is_read_once(path);
  };
  Loaded loaded{.values = before != nullptr ? *before : Values{}};
  Values& values = loaded.values;
  if (!stays(files_.secret)) {
    auto secret = read_secret_file("--cluster-secret", files_.secret);
    if (!secret) {
      return secret.error();
    }
    if (adds_lines_to(values.secret, *secret)) {
      return Error{"--cluster-secret: " + files_.secret +
                   " has the old secret and more lines. A second secret follows a line '" +
                   std::string{secret_separator} + "'"};
    }
    values.secret = std::move(*secret);
  }
  if (!stays(files_.password)) {
    auto password = files_.password_guards_all
                        ? read_password_file(files_.password)
                        : read_secret_file("--requirepass-file", files_.password);
    if (!password) {
      return password.error();
    }
    values.password = std::move(*password);
  }
  if (files_.password_guards_all && share_a_value(values.password, values.secret)) {
    return Error{
        "--password-file and --cluster-secret have the same text, so every client could act as a "
        "replica: give the cluster a secret of its own"};
  }
  const TlsFiles& tls = files_.tls;
  if (tls.wanted() && !stays(tls.certificate) && !stays(tls.key) && !stays(tls.authority)) {
    if (const Result<> opened = load_tls(loaded); !opened) {
      return opened.error();
    }
  }
  return loaded;
}

Result<> Credentials::load_tls(Loaded& loaded) const {
  auto server = open_tls(files_.tls, TlsSide::server);
  if (!server) {
    return server.error();
  }
  loaded.server_tls = std::move(*server);
  loaded.values.end = certificate_end_of(*loaded.server_tls, files_.tls);
  loaded.values.trusts_own_certificate = trusts_own_certificate(*loaded.server_tls);
  if (files_.has_peers) {
    auto client = open_tls(files_.tls, TlsSide::client);
    if (!client) {
      return client.error();
    }
    loaded.client_tls = std::move(*client);
  }
  return {};
}

std::optional<CertificateEnd> Credentials::certificate_end() const {
  const MutexLock lock{mutex_};
  return values_.end;
}

std::string Credentials::password() const {
  const MutexLock lock{mutex_};
  return values_.password;
}

std::string Credentials::peer_secret() const {
  const MutexLock lock{mutex_};
  const bool stands_in = files_.has_peers && files_.password_guards_all && values_.secret.empty();
  return stands_in ? values_.password : values_.secret;
}

}  // namespace kv::host
