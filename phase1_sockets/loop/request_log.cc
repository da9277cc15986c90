#include "phase1_sockets/loop/request_log.h"

#include <charconv>
#include <cstring>
#include <string>

#include "common/os/clock.h"
#include "common/os/process/this_thread.h"
#include "common/wire/logfmt.h"

namespace kv::sockets {
namespace {

/// A line without its key and address fits into this: names, numbers, and an ID.
constexpr std::size_t fixed_bytes_max = 512;
static_assert(2 * origin_part_bytes_max + 1 <= fixed_bytes_max / 2);
/// After this time we compare the two clocks again.
constexpr Duration comparison_age_max = std::chrono::milliseconds{1};

std::size_t quoted_bytes_max(std::string_view value) {
  return 2 + wire::logfmt_bytes_max * value.size();  // with two quotes
}

}  // namespace

/// Writes into memory that is known to be large enough.
class RequestLog::LineWriter {
 public:
  LineWriter(char* at, std::string& quoted) : at_(at), quoted_(quoted) {}

  template <std::size_t size>
  LineWriter& text(const char (&literal)[size]) {  // the length is known, so this needs no call
    std::memcpy(at_, literal, size - 1);
    at_ += size - 1;
    return *this;
  }
  LineWriter& text(std::string_view words) {
    if (!copy_ends<2>(words) && !copy_ends<8>(words) && !copy_ends<4>(words) &&
        !copy_ends<16>(words)) {
      words.copy(at_, words.size());
    }
    at_ += words.size();
    return *this;
  }
  LineWriter& number(std::uint64_t value) {
    at_ = std::to_chars(at_, at_ + 20, value).ptr;
    return *this;
  }
  LineWriter& value(std::string_view value) {
    if (wire::is_bare_in_logfmt(value)) [[likely]] {
      return text(value);
    }
    quoted_.clear();
    wire::append_logfmt_value(quoted_, value);
    return text(quoted_);
  }
  LineWriter& id(const LoggedClient& client, std::uint64_t number_of_request,
                 const Origin& origin) {
    if (origin.client.empty() && origin.sequence == 0) [[likely]] {
      return text(client.transport).number(client.connection).text(".").number(number_of_request);
    }
    text(origin.client);  // as wire::append_origin()
    return origin.sequence == 0 ? *this : text(".").number(origin.sequence);
  }
  const char* at() const { return at_; }

 private:
  /// Copies the first and the last `size` bytes, if these cover the words. That needs no call.
  template <std::size_t size>
  bool copy_ends(std::string_view words) {
    if (words.size() < size || words.size() > 2 * size) {
      return false;
    }
    std::memcpy(at_, words.data(), size);
    std::memcpy(at_ + words.size() - size, words.data() + words.size() - size, size);
    return true;
  }

  char* at_;
  std::string& quoted_;  // a buffer for functions that append to a string
};

RequestLog::RequestLog(host::EventLoop& loop, host::Log& log)
    : loop_(loop),
      budget_(log.request_budget()),
      writer_(log),
      flush_(loop, [this] { writer_.flush(); }),
      review_(loop, [this] { review_gap(/*is_stopping=*/false); }) {}

/// In a gap, all requests of a turn share one reading of the clock.
Instant RequestLog::decide(bool& logs) {
  if (budget_.is_in_gap() && !budget_.logs(loop_.turn_time())) {
    logs = false;
    return loop_.turn_time();
  }
  const Instant now = read_clock();
  if (const auto notice = budget_.on_arrival(now)) {
    end(Level::info, begin(Level::info, notice->size()).text(*notice));
    review_.arm(host::RequestBudget::review_interval);
  }
  logs = budget_.logs(now);
  return now;
}

void RequestLog::review_gap(bool is_stopping) {
  if (const auto notice = budget_.review(read_clock(), is_stopping)) {
    write(Level::info, *notice);
  } else if (budget_.is_in_gap()) {
    review_.arm(host::RequestBudget::review_interval);
  }
}

Instant RequestLog::read_clock() {
  now_ = host::run_now();
  if (now_ >= compare_again_at_) [[unlikely]] {
    compare_again_at_ = now_ + comparison_age_max;
    wall_offset_ = host::wall_now().time_since_epoch() - now_.time_since_epoch();
  }
  return now_;
}

void RequestLog::request(const LoggedClient& client, std::uint64_t number, const Command& command) {
  budget_.spend();
  write_request(client, number, command, /*is_late=*/false);
}

[[gnu::flatten]] void RequestLog::write_request(const LoggedClient& client, std::uint64_t number,
                                                const Command& command, bool is_late) {
  LineWriter line = begin(Level::info, client.address.size() + quoted_bytes_max(command.key));
  const char* const op = line.text(wire::event_field(wire::Event::request)).text(" op=").at();
  line.id(client, number, command.origin);
  if (writer_.wants(Level::debug)) [[unlikely]] {
    host::OperationScope::name({op, line.at()});
  }
  line.text(" from=").text(client.address);
  line.text(" transport=").text(client.transport);
  line.text(" verb=").text(name_of(command.verb));
  if (command.verb != Verb::ping) {
    line.text(" key=").value(command.key);
  }
  // A request that has waited for its answer has not kept its value.
  if (!is_late && (takes_value(command.verb) || command.verb == Verb::batch)) {
    line.text(" bytes=").number(command.value.size());
  }
  if (command.lives_ms != 0) [[unlikely]] {
    line.text(" lives_ms=").number(command.lives_ms);
  }
  end(Level::info, is_late ? line.text(" late=yes") : line);
}

// GCC loses track of which name has which length, and sees copy_ends<4>() read beyond "ok".
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Warray-bounds"
[[gnu::flatten]] void RequestLog::answer(const LoggedClient& client, std::uint64_t number,
                                         const Command& command, const ReplyView& reply,
                                         Instant asked_at) {
  if (!budget_.logs(asked_at)) {
    read_clock();  // for a current wall_offset_
    now_ = asked_at;
    write_request(client, number, command, /*is_late=*/true);
  }
  const Duration took = read_clock() - asked_at;
  const bool has_why = reply.status >= Status::bad_request && !reply.why.empty();
  LineWriter line =
      begin(Level::info, client.address.size() + (has_why ? quoted_bytes_max(reply.why) : 0));
  line.text(wire::event_field(wire::Event::answer)).text(" op=").id(client, number, command.origin);
  line.text(" to=").text(client.address);
  line.text(" transport=").text(client.transport);
  line.text(" verb=").text(name_of(command.verb));
  line.text(" result=").text(name_of(reply.status));
  if (answers_with_value(command.verb) && reply.status == Status::ok) {
    line.text(" bytes=").number(reply.value.size());
  }
  line.text(" us=").number(static_cast<std::uint64_t>(took.count()));
  if (has_why) [[unlikely]] {
    line.text(" why=").value(reply.why);
  }
  end(Level::info, line);
}
#pragma GCC diagnostic pop

void RequestLog::malformed(const LoggedClient& client, std::size_t bytes) {
  bool logs = false;
  const Instant now = wants_requests() ? decide(logs) : loop_.turn_time();
  logs ? budget_.spend() : budget_.skip(1);
  if (!writer_.wants(Level::warn) || !(logs || budget_.admits_malformed(now))) {
    return;
  }
  read_clock();
  LineWriter line = begin(Level::warn, client.address.size());
  line.text(wire::event_field(wire::Event::malformed)).text(" bytes=").number(bytes);
  line.text(" from=").text(client.address);
  line.text(" transport=").text(client.transport);
  end(Level::warn, line);
}

void RequestLog::opened(const LoggedClient& client) {
  if (!writer_.wants(Level::info)) {
    return;
  }
  read_clock();
  LineWriter line = begin(Level::info, client.address.size());
  line.text(wire::event_field(wire::Event::connected))
      .text(" connection=")
      .number(client.connection);
  line.text(" from=").text(client.address);
  end(Level::info, line);
}

void RequestLog::closed(const LoggedClient& client, std::string_view why) {
  if (!writer_.wants(Level::info)) {
    return;
  }
  read_clock();
  LineWriter line = begin(Level::info, client.address.size() + why.size());
  line.text(wire::event_field(wire::Event::closed)).text(" connection=").number(client.connection);
  line.text(" from=").text(client.address);
  line.text(" why=").text(why);
  end(Level::info, line);
}

void RequestLog::write(Level level, std::string_view fields) {
  if (!writer_.wants(level)) {
    return;
  }
  read_clock();
  LineWriter line = begin(level, fields.size());
  line.text(fields);
  end(level, line);
}

RequestLog::LineWriter RequestLog::begin(Level level, std::size_t more_bytes) {
  const WallTime time{now_.time_since_epoch() + wall_offset_};
  return LineWriter{writer_.begin(level, time, fixed_bytes_max + more_bytes), quoted_};
}

void RequestLog::end(Level level, const LineWriter& line) {
  writer_.end(level, line.at());
  if (writer_.holds_lines()) {
    flush_.arm(host::LogWriter::flush_interval);
  }
}

}  // namespace kv::sockets
