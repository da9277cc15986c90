// Remembers whether a recv() or a send() on a socket is worth its system call.
//
// An edge-triggered event reports each change only once. So the socket counts as readable until a
// recv() has emptied it, and as writable until a send() has filled it.
#pragma once

#include <event2/event.h>

#include <cstdint>

namespace kv::sockets {

class SocketReadiness {
 public:
  bool may_read() const { return input_ == Input::readable; }
  bool may_write() const { return is_writable_; }
  bool has_received_fin() const { return fin_ == Fin::received; }
  /// libevent reports a reset like input, so one event may stand for both. Only the next system
  /// call after the recv() that got the input can find the reset.
  bool may_hide_reset() const { return input_ == Input::emptied; }

  void on_event(short what) {
    input_ = (what & (EV_READ | EV_CLOSED)) != 0 ? Input::readable : input_;
    fin_ = (what & EV_CLOSED) != 0 && fin_ == Fin::none ? Fin::announced : fin_;
    is_writable_ = is_writable_ || (what & EV_WRITE) != 0;
  }
  /// A recv() that does not fill the buffer has emptied the socket. If an event has announced the
  /// FIN, we read on until we find it.
  void on_received(bool filled_buffer) {
    input_ = filled_buffer || fin_ != Fin::none ? Input::readable : Input::emptied;
  }
  void on_empty() { input_ = Input::empty; }
  void on_fin_received() {
    input_ = Input::empty;
    fin_ = Fin::received;
  }
  void on_sent(bool took_all) {
    input_ = may_hide_reset() ? Input::empty : input_;
    is_writable_ = took_all;
  }

  /// These make the next turn try a system call without an event.
  void assume_readable() { input_ = Input::readable; }
  void assume_writable() { is_writable_ = true; }
  void probe_for_reset() { input_ = may_hide_reset() ? Input::readable : input_; }

 private:
  enum class Input : std::uint8_t {
    readable,  // a recv() may find something
    emptied,   // the last system call was a recv() that took the last bytes
    empty,     // only an event can bring news
  };
  enum class Fin : std::uint8_t { none, announced, received };

  Input input_ = Input::empty;
  Fin fin_ = Fin::none;
  bool is_writable_ = true;
};

}  // namespace kv::sockets
