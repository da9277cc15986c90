#include "phase1_sockets/tcp/admission.h"

#include <fcntl.h>
#include <sys/socket.h>

#include <cstring>
#include <utility>

#include "common/kv/failure_reason.h"
#include "common/wire/logfmt.h"

namespace kv::sockets {
namespace {

// By these words a client knows that its request was not executed.
static_assert(too_many_connections.substr(0, too_many_connections.find('\n'))
                  .ends_with(words_of(FailureReason::server_is_full)));

host::Descriptor open_spare() {
  return host::Descriptor{::open("/dev/null", O_RDONLY | O_CLOEXEC)};
}

}  // namespace

Admission::Admission(LoopContext& context, Occupancy& occupancy, std::string_view refusal)
    : context_(context), occupancy_(occupancy), refusal_(refusal), spare_(open_spare()) {}

Admission::Verdict Admission::admit(const host::Descriptor& socket,
                                    const host::SocketAddress& peer) {
  // The process reserves its last descriptors for its own work.
  if (!host::is_for_clients(socket.number())) {
    log_exhaustion(EMFILE);
    refuse(socket);
    return Verdict::close;
  }
  is_exhausted_ = false;
  if (occupancy_.connections < occupancy_.connections_max) {
    ++occupancy_.connections;
    return Verdict::serve;
  }
  context_.counters.connections_refused.add();
  wire::LogFields line;
  line.add(wire::Event::refused).add("from", host::to_text(peer));
  context_.log.write(Level::warn, line.add("connections", occupancy_.connections_max).text());
  if (occupancy_.refused >= Occupancy::refused_max) {
    return Verdict::close;
  }
  ++occupancy_.refused;
  return Verdict::refuse;
}

void Admission::refuse_next(const host::Descriptor& listening, int error) {
  log_exhaustion(error);
  spare_.close();
  if (const host::Descriptor socket{
          ::accept4(listening.number(), nullptr, nullptr, SOCK_NONBLOCK | SOCK_CLOEXEC)};
      socket.open()) {
    refuse(socket);
  }
  spare_ = open_spare();
}

void Admission::log_exhaustion(int error) {
  if (!std::exchange(is_exhausted_, true)) {
    wire::LogFields line;
    line.add(wire::Event::descriptors_exhausted).add("why", std::strerror(error));
    context_.log.write(Level::error, line.text());
  }
}

/// The text may not arrive. The client sees the FIN in any case.
void Admission::refuse(const host::Descriptor& socket) {
  context_.counters.connections_refused.add();
  [[maybe_unused]] const auto sent =
      ::send(socket.number(), refusal_.data(), refusal_.size(), MSG_NOSIGNAL);
  ::shutdown(socket.number(), SHUT_WR);
}

}  // namespace kv::sockets
