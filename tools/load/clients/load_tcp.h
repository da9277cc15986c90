// TCP clients: each has one connection with at most one batch under way.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "common/core/result.h"
#include "phase1_sockets/client/client_channel.h"
#include "tools/load/clients/load_driver.h"

namespace kv::load {

class TcpLoad final : public Driver {
 public:
  TcpLoad(const Plan& plan, Descriptor epoll, std::vector<host::SocketAddress> addresses);

  Result<> connect_all();

 private:
  enum class Link : std::uint8_t { down, connecting, up };

  struct Client {
    Descriptor socket;
    std::unique_ptr<sockets::ClientChannel> channel;  // null: neither TLS nor a password
    Link link = Link::down;
    bool playing = false;  // a batch is under way
    Moment reconnect_at;
    ClientState state;
    Batch batch;
    Pacer::Leave leave;
    ByteView unsent;   // the unsent rest of the batch
    ByteView awaited;  // the expected rest of the answers, as long as all were correct
    // After the first wrong byte: everything received for the batch, and up to where it was split
    // into answers.
    Bytes received;
    std::size_t examined_bytes = 0;
    std::size_t examined_answers = 0;
  };

  void start(ClientIndex index, const Pacer::Leave& leave, Moment now) override;
  void on_ready(ClientIndex index, std::uint32_t events) override;
  void on_tick(Moment now) override;
  void abandon() override;
  std::size_t drawable(ClientIndex client) const override {
    return workload_.drawable(clients_[client].state);
  }
  std::uint32_t fill_depth() const override;

  const host::SocketAddress& address_of(ClientIndex index) const;
  Result<> open_socket(ClientIndex index, Waiting waiting);
  Result<> await_greeting(ClientIndex index);
  void on_connected(ClientIndex index);
  void send_rest(ClientIndex index);
  void receive(ClientIndex index, std::uint32_t events);
  void receive_through_channel(ClientIndex index);
  void accept(ClientIndex index, ByteView bytes);
  void examine(ClientIndex index, ByteView bytes);
  Moment settle(Client& client);
  static void forget_batch(Client& client);
  void lose(ClientIndex index, const std::string& why);
  void give_up_batch(Client& client, const std::string& why);
  void reconnect(ClientIndex index, Moment now);

  Workload workload_;
  std::vector<host::SocketAddress> addresses_;
  std::vector<Client> clients_;
  Bytes buffer_;
};

}  // namespace kv::load
