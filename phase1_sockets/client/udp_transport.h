// The console's transport over UDP: one request in each datagram, one answer in each datagram.
//
// Datagrams get lost. So the client repeats the request with the same ID until the timeout, at
// growing intervals. The server recognizes the ID, executes the operation once and repeats its
// answer. The client logs a refusal (ICMP: no program listens there) and keeps trying, since
// the server may be starting. If every datagram was refused, the operation counts as not sent.
//
// Without IDs, the server would execute each copy of a write. So the client sends a write again
// only if no program has received it. Each operation then has a socket of its own, which the
// answers to earlier operations don't reach.
#pragma once

#include <optional>
#include <string>

#include "common/client/program/call_deadline.h"
#include "common/client/program/server_addresses.h"
#include "common/client/transport.h"
#include "common/core/result.h"
#include "phase1_sockets/client/answer_filter.h"
#include "phase1_sockets/client/client_driver.h"

namespace kv::sockets {

class UdpTransport final : public client::Transport {
 public:
  /// Stays with an address while it answers. It goes to the next one at once if no program listens
  /// at an address, and with the next operation if one is silent. So two servers with the same name
  /// never get the same operation. After such a failure it looks the name up again.
  /// CallDeadline describes `stop`.
  UdpTransport(client::ServerAddresses addresses, std::string server, client::EventSink& events,
               int stop = -1, Ids ids = Ids::sent);

  client::CallResult call(const Command& command, Duration timeout) override;
  client::CallResult try_call(const Command& command, Duration timeout) override;
  std::string server() const override { return "udp " + server_; }

  /// The first retry comes after a fifteenth of the timeout, or after this time if that is shorter.
  /// Each further interval doubles. So a timeout of two seconds allows four datagrams.
  static constexpr Duration resend_interval_max_at_first = std::chrono::milliseconds{200};

 private:
  static constexpr Duration interval_min = std::chrono::milliseconds{1};

  /// The sending side of one operation.
  struct Attempts {
    std::string op;
    bool may_repeat = true;  // false: at most one datagram may reach a program
    Instant next{};          // when to send again
    Duration interval{};
    int sent = 0;  // number of datagrams
    int refused = 0;
    bool newest_refused = false;
    std::size_t addresses_failed = 0;  // since the last pause
    std::string failure;               // why the last one could not be sent

    /// Returns true if no program has received a datagram.
    bool all_failed() const { return refused >= sent; }
  };

  client::CallResult perform(const Command& command, Duration timeout, bool waits_for_start);
  client::CallResult exchange(const Command& command, Duration timeout, bool waits_for_start);
  void send_if_due(Attempts& attempts, client::CallDeadline& deadline);
  void find_server(const Attempts& attempts, client::CallDeadline& deadline);
  Result<> send_once(Attempts& attempts);
  std::optional<Reply> receive(Attempts& attempts);
  void discard_stale_datagrams();
  std::optional<Reply> take_datagram();

  static bool is_hopeless(const Attempts& attempts, Instant deadline, bool waits_for_start);
  void on_send_failed(const Error& error, Attempts& attempts);
  void on_refused(Attempts& attempts);
  void try_next_address(Attempts& attempts);
  client::CallResult give_up(const Attempts& attempts);
  std::string advice(const Attempts& attempts) const;

  client::ServerAddresses addresses_;  // the first is the current one
  std::string server_;
  client::EventSink& events_;
  int stop_;
  Ids ids_;
  AnswerFilter filter_;

  bool has_lost_server_ = true;  // the server has not answered since the last failure
  ClientDriver driver_{client::Framing::datagram};
  std::string peer_;
};

}  // namespace kv::sockets
