// How UdpServer words its errors, and names a client in the log.
#include <arpa/inet.h>

#include <cerrno>
#include <cstring>

#include "common/core/number_text.h"
#include "common/wire/logfmt.h"
#include "phase1_sockets/udp_server.h"

namespace kv::sockets {
namespace {

/// Works like host::to_text(), but it allocates nothing, because every logged request calls it.
void append_address(std::string& text, const sockaddr_in6& address) {
  if (address.sin6_family == AF_INET) {
    sockaddr_in v4{};
    std::memcpy(&v4, &address, sizeof v4);
    const std::uint32_t host = ntohl(v4.sin_addr.s_addr);
    for (const int shift : {24, 16, 8, 0}) {
      wire::append_integer(text, host >> shift & 0xff);
      text += shift > 0 ? '.' : ':';
    }
    return wire::append_integer(text, ntohs(v4.sin_port));
  }
  char digits[INET6_ADDRSTRLEN];
  text += '[';
  text += ::inet_ntop(AF_INET6, &address.sin6_addr, digits, sizeof digits);
  text += "]:";
  wire::append_integer(text, ntohs(address.sin6_port));
}

}  // namespace

bool UdpServer::is_an_answer(ByteView text) {
  wire::LineAnswer answer;
  return wire::is_legacy_answer(text) || wire::parse_line_answer(text, answer);
}

Reply UdpServer::too_large(std::size_t bytes) {
  return {.status = Status::bad_request,
          .why = "the answer has " + std::to_string(bytes) +
                 " bytes, too many for a datagram here: use TCP"};
}

void UdpServer::report_unsendable(const Outgoing& datagram) {
  context_.counters.answers_unsendable.add();
  wire::LogFields line;
  line.add(wire::Event::unsendable).add("to", logged_client(datagram.to).address);
  line.add("bytes", datagram.bytes).add("why", std::strerror(errno));
  context_.log.write(Level::warn, line.text());
}

LoggedClient UdpServer::logged_client(const Address& address) {
  address_text_.clear();
  append_address(address_text_, address.bytes);
  return {.address = address_text_, .transport = "udp", .connection = id_};
}

}  // namespace kv::sockets
