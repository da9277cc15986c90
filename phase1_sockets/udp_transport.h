// The console's transport over UDP: one request in each datagram, one answer in each datagram.
//
// Datagrams get lost. So until the timeout the same request is sent again with the same ID, at
// growing intervals. The server recognizes the ID, executes the operation once and repeats its
// answer. A refusal (ICMP: no program listens there) is logged, and the client keeps trying, since
// the server may be starting. If every datagram was refused, the operation counts as not sent.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "common/client/transport.h"
#include "common/core/bytes.h"
#include "common/host/address.h"
#include "phase1_sockets/answer_filter.h"
#include "phase1_sockets/client_socket.h"

namespace kv::sockets {

class UdpTransport final : public client::Transport {
 public:
  /// Tries `addresses` in order until one has answered; there must be at least one. It goes to the
  /// next one at once if no program listens at an address, and with the next operation if one is
  /// silent. So two servers with the same name never get the same operation.
  UdpTransport(std::vector<host::SocketAddress> addresses, std::string server,
               client::EventSink& events);

  client::CallResult call(const Command& command, Duration timeout) override;
  client::CallResult try_call(const Command& command, Duration timeout) override;
  std::string server() const override { return "udp " + server_; }

  /// A request is repeated after a fifteenth of the timeout, but at most after this time; then
  /// after twice the time, and so on: four datagrams within two seconds.
  static constexpr Duration resend_interval_max_at_first = std::chrono::milliseconds{200};

 private:
  struct Attempts;

  client::CallResult perform(const Command& command, Duration timeout, bool waits_for_start);
  client::CallResult exchange(const Command& command, Duration timeout, bool waits_for_start);
  void send_if_due(Attempts& attempts);
  int send_once();
  std::optional<Reply> receive(Attempts& attempts);
  void receive_stale();
  std::optional<Reply> take_datagram(std::size_t length);

  void on_refused(Attempts& attempts);
  void try_next_address(Attempts& attempts);
  void next_address();
  client::CallResult give_up(const Attempts& attempts);
  std::string advice(const Attempts& attempts) const;

  std::vector<host::SocketAddress> addresses_;
  std::string server_;
  client::EventSink& events_;
  AnswerFilter filter_;

  std::size_t address_ = 0;  // the index of the current one
  bool heard_ = false;       // an answer came from it
  Descriptor socket_;
  std::string peer_;
  Bytes request_;
  Bytes datagram_;
};

}  // namespace kv::sockets
