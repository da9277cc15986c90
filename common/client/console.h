// The client for people and scripts. It fills the store, runs some demo operations, and then
// executes what is typed. It is the same for all transports and phases.
//
// Each operation has an ID, `NAME-RUN.N`, which appears in the client's log, on the wire and in the
// server's log. NAME is the client's. RUN differs between runs, so that a server which remembers an
// earlier run does not mistake a new operation for an old one. If an operation gets no answer, the
// client continues with the next. Only the demo stops when an operation can't be sent at all.
//
// A replicated store remembers each client in a session, and forgets it after an hour without a
// change, or when many others write. It then answers "session expired", and the client begins a new
// session: `NAME-RUN-2.N`, then `-3` … It sends the write again in the new session, unless an
// earlier attempt may have been executed. Such a write stays unknown.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

#include "common/client/terminal.h"
#include "common/client/transport.h"
#include "common/core/result.h"
#include "common/core/time.h"
#include "common/kv/command.h"
#include "common/wire/logfmt.h"
#include "common/wire/text/line.h"

namespace kv::client {

inline constexpr std::size_t name_bytes_max = 40;
inline constexpr std::size_t session_digits_max = 7;
inline constexpr std::size_t run_bytes_max =
    origin_part_bytes_max - name_bytes_max - session_digits_max - 2;

inline constexpr std::string_view prompt =
    "Enter command (PUT key value / GET key / DELETE key / EXIT): ";

/// Whether `name` is 1 to name_bytes_max of A-Z a-z 0-9 _ -.
bool is_client_name(std::string_view name);

/// A line of input without what editors and spreadsheets add to it. Empty if the line is blank or a
/// comment.
std::string bare_line(std::string_view read);

/// Whether a bare line is HELP or a question mark.
bool asks_for_help(std::string_view line);

/// Parses a bare line in any form that a client takes. The result is a command, EXIT or a batch's
/// verb. An Error says why a client refuses the line.
Result<wire::LineRequest> request_in(std::string_view line);

class Console {
 public:
  struct Options {
    std::string name;                            // must be a valid name: see is_client_name()
    std::string run;                             // the same characters, 1 to run_bytes_max
    Duration timeout = std::chrono::seconds{2};  // for each operation
    bool demo = true;                            // whether run() begins with the demo operations
    bool logs_method = false;  // whether the log's request lines name the verb's RPC method
    /// The width to which the output is wrapped now; 0: it is not wrapped.
    std::size_t (*window_columns)() = [] { return std::size_t{0}; };
  };

  /// Calls `now` before and after each operation.
  Console(Options options, Transport& transport, Terminal& terminal, EventSink& events,
          std::function<Instant()> now);

  /// Runs until EXIT, the end of input, or the terminal's end. At a terminal, the result is true if
  /// every operation got an answer, whatever it says. For a pipe or file, it is true only if every
  /// line and every operation of the demo was executed: see Certainty.
  bool run();

  /// Sends one PING. True if the answer was ok.
  bool ping();

 private:
  void log_start();
  void log_stop(std::string_view reason);
  void run_demo();
  bool run_group(std::string_view title, std::string_view group);
  std::string_view run_typed();
  bool run_line(std::string_view read);
  void refuse_line_after_exit();
  std::string line_name() const;
  void refuse_line(std::string_view line, std::string_view why);

  CallResult perform(Command command);
  CallResult call_in_session(Command& command, Duration& took);
  void renew_session();
  void log_request(const Command& command);
  void log_result(const Command& command, const CallResult& result, Duration took);
  void print(std::string_view lines);
  void print_result(const Command& command, const CallResult& result, Duration took);
  void print_totals();

  Options options_;
  Transport& transport_;
  Terminal& terminal_;
  EventSink& events_;
  std::function<Instant()> now_;
  wire::LogFields fields_;  // of a request or a result; it keeps its memory for the next one
  std::string session_;
  std::uint64_t sessions_ = 1;
  std::uint64_t operations_ = 0;
  std::uint64_t answered_ = 0;
  std::uint64_t executed_ = 0;
  std::uint64_t lines_ = 0;     // read so far, empty ones too
  std::uint64_t not_sent_ = 0;  // lines
  bool in_batch_ = false;       // a MULTI was refused: its lines are refused too
};

}  // namespace kv::client
