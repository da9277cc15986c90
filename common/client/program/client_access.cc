#include "common/client/program/client_access.h"

#include <utility>

#include "common/os/disk/secret_file.h"

namespace kv::client {

void add_client_access_flags(host::Flags& flags, ClientAccessFlags& target) {
  flags.topic("Passwords and TLS");
  flags.add("--password-file", target.password_file, "the password, for a server that asks for one",
            "FILE");
  host::add_security_flags(flags, target.security);
  flags.topic({});
}

Result<ClientAccess> ClientAccess::read(const ClientAccessFlags& flags) {
  auto read_password = host::read_password_file(flags.password_file);
  if (!read_password) {
    return read_password.error();
  }
  ClientAccess access{.security = flags.security, .password = std::move(*read_password)};
  if (flags.security.tls.wanted()) {
    auto opened = host::open_tls(flags.security.tls, host::TlsSide::client);
    if (!opened) {
      return opened.error();
    }
    access.tls = std::move(*opened);
  }
  return access;
}

Result<> ClientAccess::may_reach(const host::SocketAddress& server) const {
  if (password.empty() || tls || security.insecure || host::is_loopback(server)) {
    return {};
  }
  return Error{"the password would cross the network to " + host::to_text(server) +
               " in plain: give --tls-ca, or --insecure"};
}

}  // namespace kv::client
