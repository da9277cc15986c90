// The gateway's connections to etcd's members, and their renewal when the TLS files change.
#pragma once

#include <optional>
#include <vector>

#include "common/core/mutex.h"
#include "common/core/result.h"
#include "tools/gateway/grpc/members.h"
#include "tools/gateway/grpc/tls_texts.h"

namespace kv::etcd {

/// Any thread may call certificate_end(). Call all else from one thread.
class Channels {
 public:
  /// `texts` are those of `files`.
  Channels(std::vector<host::Endpoint> addresses, host::TlsFiles files, TlsTexts texts);

  const ChannelList& list() const { return list_; }

  /// Reads the files again, and makes a new list() if they have changed. It fails, and changes
  /// nothing, if the new files are unusable, or if they reach none of the members that are
  /// connected now. It waits up to handshake_trial_timeout for each of those.
  Result<> reload();

  /// Nothing without TLS.
  std::optional<host::CertificateEnd> certificate_end() const;

 private:
  Result<> try_members(const ChannelList& fresh) const;

  const std::vector<host::Endpoint> addresses_;
  const host::TlsFiles files_;
  ChannelList list_;
  mutable Mutex mutex_;
  TlsTexts texts_ QUINTET_GUARDED_BY(mutex_);
};

}  // namespace kv::etcd
