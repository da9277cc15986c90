// One connection through the fault proxy: two sockets, and the data in both directions.
#pragma once

#include <deque>

#include "common/core/bytes.h"
#include "common/core/time.h"
#include "common/os/process/descriptor.h"
#include "tools/cluster/faults/fault_proxy.h"

namespace kv::cluster {

class ProxyPipe {
 public:
  /// How much data may wait in one direction. Then the proxy stops reading, and the sender has to
  /// wait.
  static constexpr std::size_t held_bytes_max = std::size_t{4} * 1024 * 1024;

  /// `near` was accepted on the port of `link`.
  ProxyPipe(FaultProxy& proxy, Link link, host::Descriptor near);
  ProxyPipe(const ProxyPipe&) = delete;
  ProxyPipe& operator=(const ProxyPipe&) = delete;
  ~ProxyPipe();

  /// Moves data as far as the links allow now.
  void advance();

  bool uses(Link link) const;
  bool over() const { return over_; }
  /// Whether it waits for the end of a cut, and the client has closed the connection meanwhile.
  bool abandoned() const;

 private:
  struct Chunk {
    Bytes bytes;
    Instant due;
  };
  /// One direction, from one socket to the other.
  struct Way {
    Link link;
    host::Descriptor* from = nullptr;
    host::Descriptor* to = nullptr;
    host::EventPointer readable;
    host::EventPointer writable;
    host::EventPointer due;
    std::deque<Chunk> held;
    std::size_t sent = 0;  // of the first chunk
    std::size_t held_bytes = 0;
    Instant last_due{};
    bool source_ended = false;
    bool ended = false;  // and the other side knows
  };

  void connect();
  void watch(Way& way);
  void pump(Way& way);
  bool pass_held(Way& way, Instant now);
  bool read_some(Way& way, Instant now);
  void wait_until(Way& way, Instant now);
  void break_off();
  static void on_event(evutil_socket_t, short, void* self);

  FaultProxy& proxy_;
  host::Descriptor near_;
  host::Descriptor far_;
  Way there_;
  Way back_;
  bool connected_ = false;  // the second socket is connected or connecting
  bool over_ = false;
};

}  // namespace kv::cluster
