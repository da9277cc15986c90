// A client's credentials: its TLS files and its password, and the flags that name them.
#pragma once

#include <memory>
#include <string>

#include "common/core/result.h"
#include "common/os/flags.h"
#include "common/os/sockets/address.h"
#include "common/os/sockets/tls.h"

namespace kv::client {

struct ClientAccessFlags {
  host::Security security;
  std::string password_file;
};

/// Declares --password-file and the flags of host::Security.
void add_client_access_flags(host::Flags& flags, ClientAccessFlags& target);

struct ClientAccess {
  /// Reads the files. Fails, and names the file, if one can't be used.
  static Result<ClientAccess> read(const ClientAccessFlags& flags);

  bool is_plain() const { return !tls && password.empty(); }
  /// Fails if the password would cross a network unencrypted, unless --insecure allows that.
  Result<> may_reach(const host::SocketAddress& server) const;

  host::Security security{};
  std::shared_ptr<boost::asio::ssl::context> tls{};  // null: none
  std::string password{};  // empty: none. It may have two values: see common/core/secret_text.h
};

}  // namespace kv::client
