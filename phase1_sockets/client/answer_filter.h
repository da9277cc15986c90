// Finds the awaited answer among everything that a client receives. Late and repeated answers,
// answers to others, and invalid lines get a line in the log. If the awaited answer does not come,
// mismatch() tells people what came instead.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "common/client/transport.h"
#include "common/core/bytes.h"
#include "common/core/result.h"
#include "common/kv/command.h"
#include "common/wire/log_events.h"
#include "common/wire/text/line.h"
#include "phase1_sockets/client/client_driver.h"

namespace kv::sockets {

class AnswerFilter {
 public:
  /// What the server sent in place of an answer. Both texts are safe for a terminal.
  struct Mismatch {
    std::string sent;    // `the server sent "…"`, with at most shown_bytes_max of its bytes
    std::string advice;  // as in advice.h

    std::string notice() const { return "So far " + sent + ". " + advice; }
  };

  /// Without IDs, the first answer that fits the verb counts. The caller must then keep the answers
  /// to earlier requests away.
  explicit AnswerFilter(client::EventSink& events, Ids ids = Ids::sent)
      : events_(events), ids_(ids) {}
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

  /// Describes `unfinished`, the received bytes that still lack a line end. If there are none, it
  /// describes the last line since expect() that belongs to none of this client's requests.
  std::optional<Mismatch> mismatch(ByteView unfinished = {}) const;

  static constexpr std::size_t shown_bytes_max = 200;
  /// It logs this many lines for one operation, so a peer that sends garbage can't fill the disk.
  static constexpr std::uint64_t logged_max = 20;

 private:
  void keep_unmatched(ByteView line);
  void ignore(wire::Event event, std::string_view why, ByteView line, std::string_view from);

  client::EventSink& events_;
  const Ids ids_;
  bool server_knows_ids_ = false;  // one of its answers had an ID
  std::optional<Origin> awaited_;
  Verb verb_ = Verb::get;
  Origin newest_;  // the last awaited one
  wire::LineAnswer answer_;
  std::optional<Error> server_error_;
  std::optional<Bytes> unmatched_;  // one byte more than is shown, if the line was longer
  std::uint64_t ignored_ = 0;
};

}  // namespace kv::sockets
