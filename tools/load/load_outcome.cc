#include "tools/load/load_outcome.h"

#include <utility>

#include "common/core/utf8.h"
#include "common/wire/text/line.h"

namespace kv::load {
namespace {

constexpr std::size_t shown_bytes_max = 120;

std::string shown(ByteView bytes) {
  return escaped_word(cut_utf8(bytes, shown_bytes_max));
}

}  // namespace

void Outcome::count_error(std::uint64_t times, std::string why) {
  errors += times;
  if (!first_error && times > 0) {
    first_error = std::move(why);
  }
}

void Outcome::count_status(Status status) {
  aborted += status == Status::aborted ? 1 : 0;
  unavailable += status == Status::unavailable ? 1 : 0;
  unknown += status == Status::unknown ? 1 : 0;
}

void Outcome::count_wrong_answer(ByteView got, ByteView wanted) {
  ++errors;
  if (!first_error) {
    first_error = "got " + shown(got) + " where " + shown(wanted) + " is right";
  }
}

void Outcome::count_wrong_answer(Dialect dialect, ByteView got, ByteView wanted) {
  count_wrong_answer(got, wanted);
  const ByteView line = got.substr(0, got.find_first_of("\r\n"));
  if (wire::LineAnswer answer; dialect == Dialect::line && wire::parse_line_answer(line, answer)) {
    count_status(answer.reply.status);
  }
}

void Outcome::add_to(wire::JsonObject& json) const {
  const auto microseconds = [](Histogram::Nanoseconds time) {
    return static_cast<double>(time.count()) * 1e-3;
  };
  json.add("seconds", seconds).add("ops", ops);
  json.add("ops_per_s", seconds > 0 ? static_cast<double>(ops) / seconds : 0);
  json.add("mean_us", microseconds(latency.mean()));
  json.add("p50_us", microseconds(latency.quantile(0.5)));
  json.add("p99_us", microseconds(latency.quantile(0.99)));
  json.add("p999_us", microseconds(latency.quantile(0.999)));
  json.add("max_us", microseconds(latency.max())).add("errors", errors);
}

}  // namespace kv::load
