#include "common/client/console.h"

#include <array>
#include <utility>

#include "common/client/certainty.h"
#include "common/client/script_line.h"
#include "common/client/wording.h"
#include "common/core/check.h"
#include "common/core/text/wrapping.h"
#include "common/kv/failure_reason.h"
#include "common/kv/session_expiry.h"
#include "common/wire/hop_fields.h"
#include "common/wire/logfmt.h"
#include "common/wire/text/line.h"

namespace kv::client {
namespace {

/// Of longer values, the log has only the length. A key is always shorter.
constexpr std::size_t logged_value_bytes_max = 256;
static_assert(wire::line_key_bytes_max <= logged_value_bytes_max);

struct DemoStep {
  std::string_view group;
  Verb verb;
  std::string_view key;
  std::string_view value;
};

// The keys contain the client's name (see run_group), so two clients at the same time get the
// expected answers. Some keys are overwritten, and some do not exist.
constexpr std::array demo_steps{
    DemoStep{"fill", Verb::put, "apple", "red"},
    DemoStep{"fill", Verb::put, "banana", "yellow"},
    DemoStep{"fill", Verb::put, "cherry", "dark red"},
    DemoStep{"fill", Verb::put, "date", "brown"},
    DemoStep{"fill", Verb::put, "elderberry", "black"},
    DemoStep{"put", Verb::put, "fig", "violet"},
    DemoStep{"put", Verb::put, "grape", "green"},
    DemoStep{"put", Verb::put, "honeydew", "pale green"},
    DemoStep{"put", Verb::put, "apple", "green"},
    DemoStep{"put", Verb::put, "banana", "still a little green"},
    DemoStep{"get", Verb::get, "apple", ""},
    DemoStep{"get", Verb::get, "banana", ""},
    DemoStep{"get", Verb::get, "cherry", ""},
    DemoStep{"get", Verb::get, "fig", ""},
    DemoStep{"get", Verb::get, "no-such-fruit", ""},
    DemoStep{"delete", Verb::erase, "apple", ""},
    DemoStep{"delete", Verb::erase, "banana", ""},
    DemoStep{"delete", Verb::erase, "fig", ""},
    DemoStep{"delete", Verb::erase, "grape", ""},
    DemoStep{"delete", Verb::erase, "no-such-fruit", ""},
};

bool is_id_text(std::string_view text) {
  // Uses the codec's own rule.
  Origin origin;
  return wire::parse_origin(std::string{text} + ".1", origin);
}

void add_value(wire::LogFields& fields, std::string_view name, std::string_view value) {
  if (value.size() <= logged_value_bytes_max) {
    fields.add(name, value);
  } else {
    fields.add(std::string{name} + "_bytes", value.size());
  }
}

wire::Event event_of(Outcome outcome) {
  switch (outcome) {
    case Outcome::answered:
      return wire::Event::answer;
    case Outcome::timed_out:
      return wire::Event::timeout;
    case Outcome::lost:
      return wire::Event::lost;
    case Outcome::not_sent:
      return wire::Event::not_sent;
  }
  return wire::Event::other;
}

bool has_expired(const CallResult& result) {
  return result.outcome == Outcome::answered && is_session_expired(result.reply);
}

/// The client's own conclusion, as a status that servers use.
Status status_of(const CallResult& result) {
  if (result.outcome == Outcome::answered) {
    return result.reply.status;
  }
  return status_without_answer(certainty_of(result) == Certainty::unknown);
}

bool is_malformed(const wire::LineRequest& request) {
  return request.kind == wire::LineRequest::Kind::malformed;
}

/// Parses a line whose words stand between blanks or tabs. `request` has the protocol's objections.
Result<> parse_words(std::string_view line, wire::LineRequest& request) {
  wire::parse_line(with_protocol_verb(line), request);
  if (is_malformed(request)) {  // in a valid line, each tab is part of a value
    const std::optional<std::string> with_blanks = with_blanks_for_tabs(line);
    if (!with_blanks) {
      return Error{"a key can't have blanks: write my_key"};
    }
    wire::parse_line(with_protocol_verb(*with_blanks), request);
  }
  return {};
}

/// A valid line of the protocol keeps its meaning, or is refused. Only other lines can have a
/// script's form, or end with a comment.
Result<> parse(std::string_view line, wire::LineRequest& request) {
  Result<> parsed = parse_words(line, request);
  if (is_malformed(request)) {
    if (const auto translated = translate_script_line(line)) {
      return *translated ? parse_words(**translated, request) : translated->error();
    }
    if (!ends_with_value(line) && !begins_with_word(line, "putfor")) {  // no value is cut
      parsed = parse_words(before_comment(line), request);
    }
  }
  if (parsed && request.kind == wire::LineRequest::Kind::command) {
    return check_plain_line(line, request.command);
  }
  return has_quoted_key_with_blank(line) ? Error{std::string{blank_in_quoted_key}} : parsed;
}

/// Wraps `words`, and keeps `tail` in one piece behind them, so that a person can copy a value.
std::string result_lines(std::string words, const std::string& tail, std::size_t columns) {
  if (columns == 0) {
    return std::move(words) + tail + "\n";
  }
  constexpr std::size_t indent = 4;
  const std::size_t words_end = words.find_last_not_of(' ') + 1;
  std::string text = wrapped("", words.substr(0, words_end), indent, columns);
  text.replace(text.size() - 1, 1, words.substr(words_end));
  const std::size_t used = columns_of(std::string_view{text}.substr(text.rfind('\n') + 1));
  if (const std::size_t width = columns_of(tail);
      used + width > columns && indent + width <= columns) {
    text.erase(text.find_last_not_of(' ') + 1).append("\n").append(indent, ' ');
  }
  return text + tail + "\n";
}

}  // namespace

bool is_client_name(std::string_view name) {
  return name.size() <= name_bytes_max && is_id_text(name);
}

std::string bare_line(std::string_view read) {
  // The terminal has cut a line that is too long. It must stay too long, so that it is refused.
  const std::string line = read.size() > input_line_bytes_max
                               ? std::string{read}
                               : without_row_syntax(without_stray_blanks(read));
  return line.starts_with('#') ? "" : line;
}

bool asks_for_help(std::string_view line) {
  return begins_with_word(line, "help") || line == "?";
}

Result<wire::LineRequest> request_in(std::string_view line) {
  if (line.size() > input_line_bytes_max) {
    return Error{"the line is too long: it may have at most " +
                 std::to_string(input_line_bytes_max) + " bytes"};
  }
  if (line.starts_with('@')) {
    return Error{"a line must not begin with @: this client gives each operation its ID"};
  }
  wire::LineRequest request;
  if (const Result<> parsed = parse(line, request); !parsed) {
    return parsed.error();
  }
  if (is_malformed(request)) {
    const ByteView first_word = line.substr(0, line.find(' '));
    if (first_word.contains('\0')) {
      return Error{"the line has zero bytes, as in UTF-16: save the file as UTF-8"};
    }
    if (first_word.contains(';')) {
      return Error{"semicolons separate cells only if all cells are quoted: use commas"};
    }
    // The server's own text names MULTI too, which is not possible here.
    const bool is_unknown = request.reason == FailureReason::unknown_verb;
    return Error{is_unknown ? unknown_verb_text() : std::string{request.why}, request.reason};
  }
  return request;
}

Console::Console(Options options, Transport& transport, Terminal& terminal, EventSink& events,
                 std::function<Instant()> now)
    : options_(std::move(options)),
      transport_(transport),
      terminal_(terminal),
      events_(events),
      now_(std::move(now)) {
  check(is_client_name(options_.name));
  check(options_.run.size() <= run_bytes_max && is_id_text(options_.run));
  check(options_.timeout > Duration::zero());
  session_ = options_.name + "-" + options_.run;
}

bool Console::run() {
  log_start();
  if (options_.demo) {
    run_demo();
  }
  const std::string_view reason = run_typed();
  print_totals();
  log_stop(reason);
  if (terminal_.is_typed()) {
    return answered_ == operations_;
  }
  const bool is_input_read = reason == "exit" || reason == "end_of_input";
  return is_input_read && not_sent_ == 0 && executed_ == operations_;
}

bool Console::ping() {
  log_start();
  Command command;
  command.verb = Verb::ping;
  const Reply reply = perform(std::move(command)).reply;
  log_stop("ping");
  return answered_ == operations_ && reply.status == Status::ok;
}

// --- what it does --------------------------------------------------------------------------------

void Console::run_demo() {
  const bool whole = run_group("Filling the store:\n", "fill") &&
                     run_group("Five PUT, two of them over an older value:\n", "put") &&
                     run_group("Five GET, one of a key that is not there:\n", "get") &&
                     run_group("Five DELETE, one of a key that is not there:\n", "delete");
  if (!whole) {
    print("The demo stops here, because it reaches no server.\n");
  }
}

/// False if an operation could not be sent.
bool Console::run_group(std::string_view title, std::string_view group) {
  if (!terminal_.ended()) {
    print(title);
  }
  for (const DemoStep& step : demo_steps) {
    if (step.group != group || terminal_.ended()) {
      continue;
    }
    Command command;
    command.verb = step.verb;
    command.key = options_.name + ":" + std::string{step.key};
    command.value = step.value;
    if (perform(std::move(command)).outcome == Outcome::not_sent) {
      return false;
    }
  }
  return true;
}

/// Returns the reason for the end, in one word.
std::string_view Console::run_typed() {
  while (const auto line = terminal_.read_line(prompt)) {
    ++lines_;
    if (!run_line(*line)) {
      refuse_line_after_exit();
      return "exit";
    }
  }
  return terminal_.ended().value_or("end_of_input");
}

/// False if the line was EXIT. If a line of a batch is invalid, nothing of the batch is executed.
bool Console::run_line(std::string_view read) {
  using Kind = wire::LineRequest::Kind;
  const std::string line = bare_line(read);
  if (line.empty()) {
    return true;
  }
  if (asks_for_help(line)) {
    print(help_text());
    return true;
  }
  Result<wire::LineRequest> request = request_in(line);
  if (!request) {
    refuse_line(line, request.error().message);
    return true;
  }
  const Kind kind = request->kind;
  if (kind == Kind::exit) {
    return false;
  }
  if (in_batch_ || kind != Kind::command) {
    in_batch_ = kind == Kind::multi || (in_batch_ && kind != Kind::exec && kind != Kind::discard);
    refuse_line(line,
                "batches do not work at this prompt: send MULTI and its lines over a plain TCP "
                "connection");
    return true;
  }
  perform(std::move(request->command));
  return true;
}

/// A script with an EXIT in its middle has not run whole. A pipe may stay open after EXIT, so only
/// the lines that have arrived count.
void Console::refuse_line_after_exit() {
  for (std::string_view rest = terminal_.unread(); !rest.empty();) {
    const std::size_t end = rest.find(rest.find('\n') == rest.npos ? '\r' : '\n');
    const std::string line = bare_line(rest.substr(0, end));
    ++lines_;
    if (!line.empty()) {
      return refuse_line(line, "it comes after EXIT, which has ended the client");
    }
    rest.remove_prefix(end == rest.npos ? rest.size() : end + 1);
  }
}

/// "line 7" for a line of a pipe or a file, else empty.
std::string Console::line_name() const {
  return terminal_.is_typed() || lines_ == 0 ? "" : "line " + std::to_string(lines_);
}

void Console::refuse_line(std::string_view line, std::string_view why) {
  ++not_sent_;
  const std::string name = line_name();
  print("  " + name + (name.empty() ? "" : " ") + "not sent: " + std::string{why} + "\n");
  events_.event(Level::warn, wire::LogFields{}
                                 .add(wire::Event::wrong_line)
                                 .add("bytes", line.size())
                                 .add("why", why)
                                 .text());
}

void Console::renew_session() {
  constexpr std::uint64_t numbers = 10'000'000;  // with session_digits_max digits
  sessions_ = sessions_ % (numbers - 1) + 1;
  session_ = options_.name + "-" + options_.run + "-" + std::to_string(sessions_);
}

CallResult Console::perform(Command command) {
  ++operations_;
  Duration took{};
  CallResult result = call_in_session(command, took);
  if (has_expired(result) && may_repeat_in_new_session(result.reply, result.sent_twice)) {
    result = call_in_session(command, took);  // a new session can't have expired
  }
  if (result.outcome == Outcome::answered) {
    ++answered_;
  }
  if (certainty_of(result) == Certainty::executed) {
    ++executed_;
  }
  print_result(command, result, took);
  return result;
}

/// One request with its result, as the log shows it. Adds its time to `took`.
CallResult Console::call_in_session(Command& command, Duration& took) {
  command.origin = {.client = session_,
                    .sequence = operations_,
                    .first_outstanding = operations_};  // one at a time, so older ones are complete
  log_request(command);
  // Start after the log line. Otherwise `quintet check` takes a pause for a clock that went back.
  const Instant begin = now_();
  CallResult result = transport_.call(command, options_.timeout);
  const Duration latency = now_() - begin;
  took += latency;
  if (result.outcome != Outcome::answered && terminal_.ended() == "signal") {
    result.why = "a signal ended the client";
    result.advice.clear();
  }
  log_result(command, result, latency);
  if (has_expired(result)) {
    renew_session();
  }
  return result;
}

// --- what it says --------------------------------------------------------------------------------

void Console::print(std::string_view lines) {
  terminal_.print(wrapped_lines(lines, options_.window_columns()));
}

void Console::log_start() {
  events_.event(Level::info, wire::LogFields{}
                                 .add(wire::Event::start)
                                 .add("name", options_.name)
                                 .add("run", options_.run)
                                 .add("server", transport_.server())
                                 .add("timeout_us", options_.timeout.count())
                                 .text());
}

void Console::log_stop(std::string_view reason) {
  events_.event(Level::info, wire::LogFields{}
                                 .add(wire::Event::stop)
                                 .add("reason", reason)
                                 .add("operations", operations_)
                                 .add("answered", answered_)
                                 .text());
}

void Console::log_request(const Command& command) {
  fields_.clear();
  fields_.add(wire::Event::request)
      .add("op", wire::id_of(command))
      .add("verb", name_of(command.verb));
  for_each_argument(command, std::bind_front(add_value, std::ref(fields_)));
  if (command.lives_ms != 0) {
    fields_.add("lives_ms", command.lives_ms);
  }
  if (options_.logs_method) {
    fields_.add("method", spec_of(command.verb).method.name);
  }
  events_.event(Level::info, fields_.text());
}

void Console::log_result(const Command& command, const CallResult& result, Duration took) {
  const bool answered = result.outcome == Outcome::answered;
  fields_.clear();
  fields_.add(event_of(result.outcome))
      .add("op", wire::id_of(command))
      .add("result", name_of(status_of(result)))
      .add("us", took.count());
  if (answered && answers_with_value(command.verb) && result.reply.status == Status::ok) {
    add_value(fields_, "value", result.reply.value);
  }
  const std::string& why = answered ? result.reply.why : result.why;
  if (!why.empty()) {
    fields_.add("why", why);
  }
  events_.event(answered ? Level::info : Level::warn, fields_.text());
}

void Console::print_result(const Command& command, const CallResult& result, Duration took) {
  std::string line = "  " + request_text(command) + " -> ";
  const std::string time = "(" + duration_text(took) + ")";
  if (result.outcome == Outcome::answered && !result.reply.value.empty()) {
    const std::string value = answer_text(command.verb, result.reply);
    return terminal_.print(
        result_lines(std::move(line), value + "  " + time, options_.window_columns()));
  }
  switch (result.outcome) {
    case Outcome::answered:
      line += answer_text(command.verb, result.reply);
      break;
    case Outcome::timed_out:
    case Outcome::lost:
      line += result.why;
      line += changes_something(command.verb) ? ": unknown, it may or may not have been done" : "";
      break;
    case Outcome::not_sent:
      line += "not done: " + result.why;
      if (result.obstacle == Obstacle::request && !line_name().empty()) {
        line += " (" + line_name() + ")";
      }
      break;
  }
  line += result.advice.empty() ? "" : ". " + result.advice;
  terminal_.print(result_lines(std::move(line) + "  ", time, options_.window_columns()));
}

void Console::print_totals() {
  print(std::to_string(operations_) + (operations_ == 1 ? " operation, " : " operations, ") +
        std::to_string(answered_) + " answered" +
        (executed_ == answered_ ? "" : "; errors: " + std::to_string(answered_ - executed_)) +
        (not_sent_ == 0 ? "" : "; lines refused: " + std::to_string(not_sent_)) + "\n");
}

}  // namespace kv::client
