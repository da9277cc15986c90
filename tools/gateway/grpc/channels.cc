#include "tools/gateway/grpc/channels.h"

#include <chrono>
#include <string>
#include <utility>

#include "common/os/clock.h"
#include "common/os/sockets/certificate_check.h"

namespace kv::etcd {
namespace {

std::shared_ptr<grpc::ChannelCredentials> credentials_of(const TlsTexts& texts) {
  if (texts.authority.empty()) {
    return grpc::InsecureChannelCredentials();
  }
  return grpc::SslCredentials({.pem_root_certs = texts.authority,
                               .pem_private_key = texts.key,
                               .pem_cert_chain = texts.certificate});
}

}  // namespace

Channels::Channels(std::vector<host::Endpoint> addresses, host::TlsFiles files, TlsTexts texts)
    : addresses_(std::move(addresses)),
      files_(std::move(files)),
      list_(open_channels(addresses_, credentials_of(texts))),
      texts_(std::move(texts)) {}

Result<> Channels::reload() {
  MutexLock lock{mutex_};
  const TlsTexts before = texts_;
  lock.unlock();
  Result<TlsTexts> texts = read_tls_texts(files_, before);
  if (!texts) {
    return texts.error();
  }
  if (texts->has_same_files(before)) {
    return {};
  }
  if (const WallTime now = host::wall_now(); texts->end->at <= now) {
    return Error{texts->end->text(now)};
  }
  ChannelList fresh = open_channels(addresses_, credentials_of(*texts));
  if (Result<> tried = try_members(fresh); !tried) {
    return tried;
  }
  list_ = std::move(fresh);
  lock.lock();
  texts_ = std::move(*texts);
  return {};
}

/// It connects to all of them, so that no request has to wait for a handshake afterwards.
Result<> Channels::try_members(const ChannelList& fresh) const {
  bool has_reached_one = false;
  std::string failed_at;
  for (std::size_t i = 0; i < list_.size(); ++i) {
    if (list_[i]->GetState(/*try_to_connect=*/false) != GRPC_CHANNEL_READY) {
      continue;
    }
    if (fresh[i]->WaitForConnected(std::chrono::system_clock::now() +
                                   host::handshake_trial_timeout)) {
      has_reached_one = true;
    } else {
      failed_at = host::to_text(addresses_[i]);
    }
  }
  if (has_reached_one || failed_at.empty()) {
    return {};
  }
  const std::string own = files_.certificate.empty() ? "" : " and " + files_.certificate;
  return Error{"with " + files_.authority + own + ", a new connection to etcd at " + failed_at +
               " fails: each side must trust the other's authority"};
}

std::optional<host::CertificateEnd> Channels::certificate_end() const {
  const MutexLock lock{mutex_};
  return texts_.end;
}

}  // namespace kv::etcd
