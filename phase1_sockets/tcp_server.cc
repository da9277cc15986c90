#include "phase1_sockets/tcp_server.h"

#include <sys/socket.h>

#include <cerrno>
#include <utility>

namespace kv::sockets {

TcpServer::TcpServer(LoopContext& context, host::Descriptor listening,
                     std::vector<Destination> destinations, Occupancy& occupancy,
                     std::string_view refusal, boost::asio::ssl::context* tls)
    : listening_(std::move(listening)),
      destinations_(std::move(destinations)),
      refusal_(refusal),
      tls_(tls),
      admission_(context, occupancy, tls == nullptr ? refusal : std::string_view{}),
      retry_(*context.loop, [this] { event_add(event_.get(), nullptr); }) {
  // A listening socket is readable while a client waits to be accepted.
  event_ = context.loop->watch<&TcpServer::accept_some>(listening_, *this);
}

/// Accepts a limited number of clients, so that the open connections get their turns too.
void TcpServer::accept_some() {
  for (int i = 0; i < accepts_per_turn && accept_one(); ++i) {
  }
}

/// Returns whether another call may find a client.
bool TcpServer::accept_one() {
  // The kernel has already completed the handshake. accept4() returns a new socket for this client,
  // and the listening socket remains for the next one.
  host::SocketAddress peer;
  peer.length = sizeof peer.storage;
  host::Descriptor socket{::accept4(listening_.number(), reinterpret_cast<sockaddr*>(&peer.storage),
                                    &peer.length, SOCK_NONBLOCK | SOCK_CLOEXEC)};
  if (!socket.open()) {
    return handle_accept_error(errno);
  }

  const Admission::Verdict verdict = admission_.admit(socket, peer);
  if (verdict == Admission::Verdict::close) {
    return true;
  }

  // The loops take the new sockets in turn. A connection stays with its loop.
  const Destination& to = destinations_[next_destination_];
  next_destination_ = (next_destination_ + 1) % destinations_.size();
  const bool is_refused = verdict == Admission::Verdict::refuse;
  to.share->adopt({.socket = std::move(socket),
                   .peer = peer,
                   .make_connection = to.make_connection,
                   .tls = tls_,
                   .refusal = is_refused ? std::optional{refusal_} : std::nullopt});
  return true;
}

/// Returns whether another accept() may succeed now.
bool TcpServer::handle_accept_error(int error) {
  if (error == EAGAIN) {
    return false;  // no client waits
  }
  // Without descriptors or memory, the listener stays readable and each accept() fails. So we stop
  // watching it for a while.
  if (error == EMFILE || error == ENFILE || error == ENOBUFS || error == ENOMEM) {
    admission_.refuse_next(listening_, error);
    event_del(event_.get());
    retry_.arm(retry_after);
    return false;
  }
  return true;  // this client has already gone
}

}  // namespace kv::sockets
