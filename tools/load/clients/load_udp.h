// UDP clients: each has one socket with at most one batch of datagrams under way. Requests without
// an answer are repeated.
//
// Answers are matched by an ID or by memcached's request number; without those, by their content.
// Then a late answer could be mistaken for the answer to another request. So a client without IDs
// repeats a request from a new socket, and late answers reach nobody. Such a client waits twice as
// long each time, so that a slow server can answer before the socket closes.
#pragma once

#include <sys/socket.h>

#include <string>
#include <vector>

#include "common/core/result.h"
#include "tools/load/clients/load_driver.h"

namespace kv::load {

inline constexpr std::size_t datagram_bytes_max = 65'507;

class UdpLoad final : public Driver {
 public:
  UdpLoad(const Plan& plan, Descriptor epoll, std::vector<host::SocketAddress> addresses);

  Result<> connect_all();

 private:
  struct Client {
    Descriptor socket;
    ClientState state;
    Batch batch;
    Pacer::Leave leave;
    std::vector<bool> answered;  // for each request of the batch
    std::size_t open = 0;        // how many have no answer yet
    Moment retransmit_at;
    Moment give_up_at;
  };

  void start(ClientIndex index, const Pacer::Leave& leave, Moment now) override;
  void on_ready(ClientIndex index, std::uint32_t events) override;
  void on_tick(Moment now) override;
  void abandon() override;
  std::size_t drawable(ClientIndex client) const override {
    return workload_.drawable(clients_[client].state);
  }
  std::uint32_t fill_depth() const override { return 1; }

  Result<> open_socket(ClientIndex index);
  void send_open(Client& client);
  std::size_t receive(Client& client);
  bool accept(ClientIndex index, ByteView datagram, Moment now);
  std::size_t request_of(const Client& client, ByteView datagram) const;
  std::size_t mark_bytes(ByteView answer) const;
  void retransmit(ClientIndex index, Moment now);
  void give_up(ClientIndex index, const std::string& why);

  Workload workload_;
  bool marked_;
  std::vector<host::SocketAddress> addresses_;
  std::vector<Client> clients_;
  std::vector<Bytes> buffers_;
  std::vector<iovec> iovecs_;
  std::vector<mmsghdr> messages_;
  std::vector<unsigned> lengths_;
};

}  // namespace kv::load
