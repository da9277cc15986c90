#include "phase1_sockets/loop/request_log.h"

#include <string>

#include "common/os/clock.h"
#include "common/os/process/this_thread.h"
#include "common/wire/text/line.h"

namespace kv::sockets {

RequestLog::RequestLog(host::EventLoop& loop, host::Log& log)
    : loop_(loop),
      budget_(log.request_budget()),
      writer_(log),
      flush_(loop, [this] { writer_.flush(); }),
      review_(loop, [this] { review_gap(/*is_stopping=*/false); }) {}

// --- which requests are logged -------------------------------------------------------------------

/// In a gap, all requests of a turn share one reading of the clock.
Instant RequestLog::decide(bool& logs) {
  if (budget_.is_in_gap() && !budget_.logs(loop_.turn_time())) {
    logs = false;
    return loop_.turn_time();
  }
  const Instant now = host::run_now();
  if (const auto notice = budget_.on_arrival(now)) {
    write(Level::info, *notice);
    review_.arm(host::RequestBudget::review_interval);
  }
  logs = budget_.logs(now);
  return now;
}

void RequestLog::review_gap(bool is_stopping) {
  if (const auto notice = budget_.review(host::run_now(), is_stopping)) {
    write(Level::info, *notice);
  } else if (budget_.is_in_gap()) {
    review_.arm(host::RequestBudget::review_interval);
  }
}

// --- the lines -----------------------------------------------------------------------------------

void RequestLog::request(const LoggedClient& client, std::uint64_t number, const Command& command) {
  budget_.spend();
  wire::LogFields& line = request_line(client, number, command);
  if (writer_.wants(Level::debug)) {
    host::OperationScope::name(op_);
  }
  if (takes_value(command.verb) || command.verb == Verb::batch) {
    line.add("bytes", command.value.size());
  }
  if (command.lives_ms != 0) {
    line.add("lives_ms", command.lives_ms);
  }
  write(Level::info, line.text());
}

void RequestLog::answer(const LoggedClient& client, std::uint64_t number, const Command& command,
                        const ReplyView& reply, Instant asked_at) {
  const Duration took = host::run_now() - asked_at;
  if (!budget_.logs(asked_at)) {
    writer_.write(Level::info, request_line(client, number, command).add("late", "yes").text(),
                  took);
  }
  wire::LogFields& line = begin(wire::Event::answer).add("op", op_of(client, number, command));
  line.add("to", client.address).add("transport", client.transport);
  line.add("verb", name_of(command.verb)).add("result", name_of(reply.status));
  if (answers_with_value(command.verb) && reply.status == Status::ok) {
    line.add("bytes", reply.value.size());
  }
  line.add("us", took.count());
  if (reply.status >= Status::bad_request && !reply.why.empty()) {
    line.add("why", reply.why);
  }
  write(Level::info, line.text());
}

void RequestLog::malformed(const LoggedClient& client, std::size_t bytes) {
  bool logs = false;
  const Instant now = wants_requests() ? decide(logs) : loop_.turn_time();
  logs ? budget_.spend() : budget_.skip(1);
  if (logs || budget_.admits_malformed(now)) {
    wire::LogFields& line = begin(wire::Event::malformed).add("bytes", bytes);
    write(Level::warn, line.add("from", client.address).add("transport", client.transport).text());
  }
}

void RequestLog::opened(const LoggedClient& client) {
  if (wants_requests()) {
    wire::LogFields& line = begin(wire::Event::connected).add("connection", client.connection);
    write(Level::info, line.add("from", client.address).text());
  }
}

void RequestLog::closed(const LoggedClient& client, std::string_view why) {
  if (wants_requests()) {
    wire::LogFields& line = begin(wire::Event::closed).add("connection", client.connection);
    write(Level::info, line.add("from", client.address).add("why", why).text());
  }
}

void RequestLog::write(Level level, std::string_view fields) {
  writer_.write(level, fields);
  if (writer_.holds_lines()) {
    flush_.arm(host::LogWriter::flush_interval);
  }
}

wire::LogFields& RequestLog::begin(wire::Event event) {
  line_.clear();
  return line_.add(event);
}

wire::LogFields& RequestLog::request_line(const LoggedClient& client, std::uint64_t number,
                                          const Command& command) {
  wire::LogFields& line = begin(wire::Event::request).add("op", op_of(client, number, command));
  line.add("from", client.address).add("transport", client.transport);
  line.add("verb", name_of(command.verb));
  return command.verb == Verb::ping ? line : line.add("key", command.key);
}

std::string_view RequestLog::op_of(const LoggedClient& client, std::uint64_t number,
                                   const Command& command) {
  op_.clear();
  wire::append_origin(op_, command.origin);
  if (op_.empty()) {
    op_.append(client.transport).append(std::to_string(client.connection));
    op_.append(".").append(std::to_string(number));
  }
  return op_;
}

}  // namespace kv::sockets
