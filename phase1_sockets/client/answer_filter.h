// Finds the awaited answer among everything that a client receives. Late and repeated answers,
// answers to others, and invalid lines only get a line in the log.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "common/client/transport.h"
#include "common/core/bytes.h"
#include "common/core/result.h"
#include "common/kv/command.h"
#include "common/wire/log_events.h"
#include "common/wire/text/line.h"

namespace kv::sockets {

class AnswerFilter {
 public:
  explicit AnswerFilter(client::EventSink& events) : events_(events) {}
  AnswerFilter(const AnswerFilter&) = delete;
  AnswerFilter& operator=(const AnswerFilter&) = delete;

  /// Waits for the answer to `command` from now on.
  void expect(const Command& command);

  /// `line` is one answer without its line end. Returns the reply if it is the awaited one, and
  /// then waits for nothing. Otherwise returns nothing and writes a log line.
  std::optional<Reply> take(ByteView line, std::string_view from);

  /// Stops waiting. Writes one log line about the lines that take() only counted.
  void stop_waiting();

  /// Returns the server's last message that answers no request, such as "too many connections"
  /// before it closes. Returns nothing if there was none since expect().
  const std::optional<Error>& server_error() const { return server_error_; }

  /// It logs this many lines for one operation, so a peer that sends garbage can't fill the disk.
  static constexpr std::uint64_t logged_max = 20;

 private:
  void ignore(wire::Event event, std::string_view why, ByteView line, std::string_view from);

  client::EventSink& events_;
  std::optional<Origin> awaited_;
  Verb verb_ = Verb::get;
  Origin newest_;  // the last awaited one
  wire::LineAnswer answer_;
  std::optional<Error> server_error_;
  std::uint64_t ignored_ = 0;
};

}  // namespace kv::sockets
