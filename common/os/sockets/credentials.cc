#include "common/os/sockets/credentials.h"

#include <sys/stat.h>

#include <algorithm>

#include "common/core/secret_text.h"
#include "common/os/clock.h"
#include "common/os/disk/secret_file.h"

namespace kv::host {
namespace {

/// A second read would find nothing there, or wait for ever.
bool is_read_once(const std::string& path) {
  struct stat file{};
  return ::stat(path.c_str(), &file) == 0 && !S_ISREG(file.st_mode) && !S_ISDIR(file.st_mode);
}

/// A secret may have several lines, so a mistyped separator makes one value that no peer knows.
bool adds_lines_to(const std::string& old, const std::string& fresh) {
  const auto is_part = [&fresh](ByteView value) { return fresh.find(value) != fresh.npos; };
  return !old.empty() && !share_a_value(old, fresh) && fresh.find('\n') != fresh.npos &&
         std::ranges::any_of(values_of_secret(old), is_part);
}

std::vector<std::string> names_lacking_in(const CertificateCheck& other,
                                          const CertificateCheck& check) {
  std::vector<std::string> names = check.names();
  std::erase_if(names, [&other](const std::string& name) { return other.is_for(name); });
  return names;
}

/// Clients may dial any name of the old certificate, and Sentinel sends them to the announced one.
std::optional<std::string> why_names_fail(const CertificateCheck& old,
                                          const CertificateCheck& fresh,
                                          const CredentialFiles& files) {
  const std::string which = "the certificate in " + files.tls.certificate;
  const std::string& host = files.announced_host;
  if (!host.empty() && old.is_for(host) && !fresh.is_for(host)) {
    return which + " lacks the host of --announce, " + host;
  }
  if (files.is_on_loopback && !old.is_for("localhost") && fresh.is_for("localhost")) {
    return {};  // it corrects a wrong name
  }
  // In both directions, because either may have a wildcard.
  if (!old.names().empty() && names_lacking_in(fresh, old) == old.names() &&
      names_lacking_in(old, fresh) == fresh.names()) {
    return which + " has none of the old one's names, such as " + old.names().front() +
           ": keep the names that clients dial. A restart takes such a certificate";
  }
  return {};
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
  if (const auto why = why_worse(before, loaded->values)) {
    return Error{"TLS: " + *why};
  }
  if (Result<> tried = try_peers(before, *loaded); !tried) {
    return tried;
  }
  // This takes effect at once, so it is the last step that may fail.
  if (Result<> taken = files_.upstream.reload ? files_.upstream.reload() : Result<>{}; !taken) {
    return taken;
  }
  loaded->values.dropped_names = names_lacking_in(loaded->values.check, before.check);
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

bool Credentials::calls_peers() const {
  return files_.has_peers && (!files_.has_other_members || files_.has_other_members());
}

/// What the other side trusts is unknown here. So where it matters, only a change for the worse
/// counts.
std::optional<std::string> Credentials::why_worse(const Values& before, const Values& fresh) const {
  const CertificateCheck& old = before.check;
  const CertificateCheck& check = fresh.check;
  if (old.has_same_chain(check) && old.has_same_authorities(check) &&
      (fresh.password != before.password || fresh.secret != before.secret)) {
    return {};  // a bad certificate must not keep a leaked password in use
  }
  const WallTime now = wall_now();
  const bool has_peers = calls_peers();
  if (auto why = check.why_unusable(now, has_peers)) {
    return why;
  }
  if (old.has_intermediate() && check.lacks_issuer()) {
    return files_.tls.certificate + " lacks its chain: append the authority that has signed it";
  }
  if (check.why_untrusted()) {
    // A public authority's certificate always comes with a chain.
    if (!old.why_untrusted() && (has_peers || check.lacks_issuer())) {
      return *check.why_untrusted() +
             ": append its intermediate authority to it, or add the new authority there first" +
             (has_peers ? ", at all replicas" : "");
    }
    if (fresh.end && before.end && fresh.end->at <= now && before.end->at > now) {
      return fresh.end->text(now);
    }
  }
  if (has_peers && !old.why_misnamed() && check.why_misnamed()) {
    return check.why_misnamed();
  }
  return why_names_fail(old, check, files_);
}

/// Open connections show the certificates of their beginning, so only a new handshake tells what
/// the peers have now.
Result<> Credentials::try_peers(const Values& before, Loaded& loaded) const {
  const bool keeps_chain = before.check.has_same_chain(loaded.values.check);
  const bool keeps_authorities = before.check.has_same_authorities(loaded.values.check);
  loaded.values.peer_refusal.reset();
  if (!files_.connected_peers || (keeps_chain && keeps_authorities)) {
    return {};
  }
  for (const Endpoint& peer : files_.connected_peers()) {
    const Result<> tried = try_handshake(*loaded.client_tls, peer);
    if (tried || !try_handshake(*client_tls_, peer)) {
      continue;
    }
    const std::string fails = "a new connection to the replica at " + to_text(peer) + " fails (" +
                              tried.error().message + ")";
    if (keeps_chain) {
      return Error{"with " + files_.tls.authority + ", " + fails +
                   ": keep its authority until it has a new certificate"};
    }
    if (keeps_authorities) {
      return Error{"with " + files_.tls.certificate + ", " + fails +
                   ": add the new authority to its --tls-ca first"};
    }
    // If all replicas change both files at once, one must be the first.
    loaded.values.peer_refusal = fails + ": reload it with the new files too";
  }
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
    auto password = read_password_file(files_.password);
    if (!password) {
      return password.error();
    }
    values.password = std::move(*password);
  }
  if (has_password() && share_a_value(values.password, values.secret)) {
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
  loaded.values.check = CertificateCheck{*loaded.server_tls, files_.tls};
  if (files_.has_peers) {
    TlsFiles for_peers = files_.tls;
    for_peers.checks_dialed_name = false;
    auto client = open_tls(for_peers, TlsSide::client);
    if (!client) {
      return client.error();
    }
    loaded.client_tls = std::move(*client);
  }
  return {};
}

std::optional<CertificateEnd> Credentials::certificate_end() const {
  const auto upstream = files_.upstream.end ? files_.upstream.end() : std::nullopt;
  const MutexLock lock{mutex_};
  return upstream && (!values_.end || upstream->at < values_.end->at) ? upstream : values_.end;
}

std::optional<std::string> Credentials::why_unusable() const {
  if (!files_.tls.wanted() || !files_.has_tls_port) {
    return {};
  }
  const WallTime now = wall_now();
  MutexLock lock{mutex_};
  const auto alone = values_.check.why_unusable(now, false);
  const auto with_peers = values_.check.why_unusable(now, true);
  lock.unlock();
  return alone != with_peers && calls_peers() ? with_peers : alone;
}

std::optional<std::string> Credentials::doubt() const {
  MutexLock lock{mutex_};
  if (values_.peer_refusal) {
    return values_.peer_refusal;
  }
  const CertificateCheck& check = values_.check;
  const auto why = check.why_untrusted() ? check.why_untrusted() : check.why_misnamed();
  lock.unlock();
  return why && calls_peers() ? std::optional{*why + ": peers with the same flags refuse it"}
                              : std::nullopt;
}

std::vector<std::string> Credentials::dropped_names() const {
  const MutexLock lock{mutex_};
  return values_.dropped_names;
}

std::string Credentials::password() const {
  const MutexLock lock{mutex_};
  return values_.password;
}

std::string Credentials::peer_secret() const {
  const MutexLock lock{mutex_};
  const bool stands_in = files_.has_peers && values_.secret.empty();
  return stands_in ? values_.password : values_.secret;
}

}  // namespace kv::host
