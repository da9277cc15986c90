// The UDP server: one request in each datagram, one answer in each datagram. It receives and sends
// many with one system call.
//
// It never answers an answer, so two servers can't send to each other forever.
// If an answer is too large for a datagram, the client gets an ERROR that says so. An answer comes
// from the address that the client asked, even if the socket is bound to all addresses.
#pragma once

#include <netinet/in.h>
#include <sys/socket.h>

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "common/os/net/datagram_source.h"
#include "phase1_sockets/loop/loop_context.h"

namespace kv::sockets {

inline constexpr std::size_t datagram_bytes_max = 65507;  // over IPv4

struct UdpLimits {
  bool legacy = false;  // requests without @ID use the text of the original course
  std::size_t answer_bytes_max = datagram_bytes_max;
};

/// One loop's UDP socket. Use it from the loop's thread.
class UdpServer final : private host::Again {
 public:
  UdpServer(LoopContext& context, host::Descriptor socket, std::uint64_t id,
            const UdpLimits& limits);
  UdpServer(const UdpServer&) = delete;
  UdpServer& operator=(const UdpServer&) = delete;
  /// The service must have answered every submitted request.
  ~UdpServer();

  /// This many requests may wait for a late service. Further ones get UNAVAILABLE.
  static constexpr std::size_t in_flight_max = 4096;
  /// Values of this size may be on their way from a late service. Further reads get UNAVAILABLE.
  static constexpr std::size_t transit_bytes_max = 16 * 1024 * 1024;
  static constexpr std::size_t batch_max = 64;

  /// After drain() it reads until the socket is empty, but no more batches than its buffer holds.
  static constexpr std::size_t last_batches_max = 256;

  /// Answers what has arrived, stops reading, and calls `done`.
  void drain(std::function<void()> done);

 private:
  /// Each buffer has a cache line more than 64 KiB, so that their beginnings use different places
  /// in the processor's caches.
  static constexpr std::size_t input_stride = 64 * 1024 + 64;
  /// When more late answers have collected, the server sends them before the next turn.
  static constexpr std::size_t late_output_bytes_max = 1024 * 1024;

  struct Address {
    sockaddr_in6 bytes{};  // or a sockaddr_in, which is shorter
    socklen_t length = 0;
    host::DatagramSource local;  // the address that the client asked; the answer leaves from there
  };
  /// What the answer and its log line need to know about a request, besides its command.
  struct Request {
    Address from;
    std::uint64_t number = 0;
    Instant at{};
    bool is_legacy = false;
  };
  struct Outgoing {
    std::size_t begin;  // in output_
    std::size_t bytes;
    Address to;
  };
  struct Pending {
    Command command;
    Request request;
    bool is_waiting = false;
  };
  struct Late {
    std::uint32_t ticket;
    Reply reply;
  };

  // udp_server.cc has the path of a datagram.
  void again() override;
  void prepare_headers();
  bool receive_batch();
  void serve(ByteView datagram, Request& request);
  void refuse(ByteView datagram, wire::LineRequest& parsed, const Request& request);
  void execute(Command& command, Request& request);
  void answer(const Command& command, const ReplyView& reply, const Request& request);
  void format(const Command& command, const ReplyView& reply, bool is_legacy);
  void send_all();
  std::size_t send_some(std::size_t first);
  void allocate_input();
  void free_buffers_if_idle();

  // udp/udp_errors.cc
  static bool is_an_answer(ByteView text);
  static Reply too_large(std::size_t bytes);
  void report_unsendable(const Outgoing& datagram);
  LoggedClient logged_client(const Address& address);

  // late_replies/udp_replies.cc keeps the requests that a service answers later.
  void submit(const Command& command, const Request& request);
  std::uint32_t take_ticket();
  void on_reply(std::uint32_t ticket, const Reply& reply);
  void deliver(Late& late);
  void answer_late(std::uint32_t ticket, const Reply& reply);

  LoopContext& context_;
  host::Descriptor socket_;
  host::EventPointer event_;  // null after the server has stopped reading
  const std::uint64_t id_;
  const UdpLimits limits_;
  std::uint64_t last_number_ = 0;

  // These have one entry for each datagram of a batch.
  std::unique_ptr<char[]> input_;  // null while the socket is idle
  std::array<mmsghdr, batch_max> headers_{};
  std::array<iovec, batch_max> buffers_{};
  std::array<Request, batch_max> requests_{};
  std::vector<host::ControlBuffer> controls_;  // empty unless the socket reports destinations

  Bytes output_;
  std::vector<Outgoing> outgoing_;
  std::string address_text_;

  const Request* submitting_ = nullptr;  // set while submit() runs and has no reply
  std::uint32_t submitting_ticket_ = 0;
  std::vector<Pending> pending_;  // a ticket is an index into this
  std::vector<std::uint32_t> free_tickets_;
  std::size_t unanswered_ = 0;
  host::Inbox<Late> late_;
  std::atomic<std::size_t> transit_bytes_{0};  // of the values in late_

  host::Alarm shrink_{*context_.loop, [this] { free_buffers_if_idle(); }};
  std::uint64_t number_at_shrink_ = 0;

  std::function<void()> drained_;
  std::size_t last_batches_ = 0;
};

}  // namespace kv::sockets
