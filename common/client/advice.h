// What a client tells people when a server does not serve: what is probably wrong, and what to do.
// Each text is one or two sentences on one line, without the last full stop.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "common/client/transport.h"
#include "common/core/time.h"

namespace kv::client {

enum class Protocol : std::uint8_t { tcp, udp, rpc };

// `server` is HOST:PORT.

/// The machine refused the connection or the datagrams.
std::string advice_no_listener(Protocol protocol, std::string_view server);

/// The machine did not even refuse.
std::string advice_no_route();

/// The request or the connection was accepted, and nothing came back.
std::string advice_silent(Protocol protocol, std::string_view server);

/// The connection was accepted, and the server's first words have never come. A port of another
/// protocol and a paused server look the same.
std::string advice_no_greeting(Protocol protocol, std::string_view server);

/// Something else than an answer came back.
std::string advice_wrong_port(Protocol protocol);

/// Tells people once, during a long wait, what the client waits for.
class WaitNotice {
 public:
  static constexpr Duration delay = std::chrono::seconds{1};

  /// A wait that ends by `delay` gets no notice.
  WaitNotice(Instant begin, Instant deadline)
      : due_(begin + delay < deadline ? begin + delay : never) {}

  /// `never` after report().
  Instant due() const { return due_; }
  void report(EventSink& events, const std::string& advice) {
    due_ = never;
    events.report("still waiting. " + advice);
  }

 private:
  Instant due_;
};

}  // namespace kv::client
