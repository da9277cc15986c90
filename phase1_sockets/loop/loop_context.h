// An event loop with everything that only its thread uses: log writer, counters, deadlines and
// buffers.
//
// Connections borrow the loop's buffers, so an idle connection needs none. Input is read into one
// buffer, output collects in the other. A connection only keeps what could not be parsed or sent by
// the end of the turn.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <utility>

#include "common/core/bytes.h"
#include "common/dialects/line/line_conversation.h"
#include "common/kv/local_service.h"
#include "common/os/clock.h"
#include "common/os/net/deadlines.h"
#include "common/os/net/event_loop.h"
#include "phase1_sockets/loop/counters.h"
#include "phase1_sockets/loop/request_log.h"

namespace kv::sockets {

inline constexpr std::size_t read_bytes_max = 64 * 1024;  // a connection reads this much in a turn

/// A loop frees larger buffers after this time. A busy loop so allocates them once a second.
inline constexpr std::size_t kept_buffer_bytes_max = 256 * 1024;
inline constexpr Duration large_buffer_lifetime = std::chrono::seconds{1};

struct LoopContext {
  LoopContext(std::unique_ptr<host::EventLoop> event_loop, Service& its_service, host::Log& to,
              const host::Deadlines::Timeouts& timeouts)
      : loop(std::move(event_loop)),
        service(its_service),
        local(its_service.local()),
        log(*loop, to),
        deadlines(*loop, timeouts) {
    loop->at_turn_end([this] { end_turn(); });
  }

  void end_turn() {
    service.begin();
    const Command& parsed = lines.request.command;
    if (output.capacity() + parsed.value.capacity() + parsed.expected.capacity() >
        kept_buffer_bytes_max) {
      shrink.arm(large_buffer_lifetime);
    }
  }
  void free_buffers() {
    free_bytes(output);
    free_bytes(lines.request.command.value);
    free_bytes(lines.request.command.expected);
  }

  /// Gives a request without an ID a name if the log will show it, so that all its log lines can be
  /// found on every node. The name has no other effect.
  void name_for_log(Command& command) {
    if (log.logs_requests() && next_name != 0 && command.origin.client.empty()) {
      command.origin.sequence = std::exchange(next_name, next_name + name_step);
    }
  }

  const std::unique_ptr<host::EventLoop> loop;
  Service& service;           // use gather(): the loop calls begin() at the end of its turn
  LocalService* const local;  // the same service if it is the server's own store, or null
  RequestLog log;
  host::Deadlines deadlines;
  LoopCounters counters;
  std::uint64_t next_name = 0;  // 0: use the connection's numbers
  std::uint64_t name_step = 1;

  const std::unique_ptr<char[]> input = std::make_unique_for_overwrite<char[]>(read_bytes_max);
  Bytes decrypted;                            // the input after decryption
  Bytes output;                               // empty between turns
  dialects::LineConversation::Scratch lines;  // the connection that is being served parses into it
  host::Alarm shrink{*loop, [this] { free_buffers(); }};
};

}  // namespace kv::sockets
