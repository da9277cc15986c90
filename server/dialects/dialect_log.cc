#include "server/dialects/dialect_log.h"

#include <atomic>
#include <utility>

#include "common/wire/logfmt.h"

namespace kv::server {

DialectLog::DialectLog(host::EventLoop& loop, sockets::RequestLog& log)
    : log_(log),
      keys_left_(log.wants_requests() ? keys_max + 1 : 0),
      pause_check_(loop, [this] { check_for_pause(); }) {}

void DialectLog::Client::on_quiet() {
  if (std::exchange(is_writing_, false) && --log_.writers_ == 0 && log_.keys_left_ > 0) {
    log_.end_span();
  }
}

void DialectLog::log_write(Verb verb, std::string_view key) {
  static std::atomic<std::uint64_t> spans{0};  // of all loops, which share the log
  span_ = span_ != 0 ? span_ : ++spans;
  const bool is_for_all = --keys_left_ == 0;
  wire::LogFields line;
  line.add(wire::Event::dialect_write).add("span", span_);
  line.add("verb", name_of(is_for_all ? Verb::update : verb));
  if (!is_for_all && !key.empty()) {
    line.add("key", key.substr(0, key_bytes_max));
  }
  log_.write(Level::info, line.text());
  pause_check_.arm(pause_min);
}

void DialectLog::end_span() {
  wire::LogFields line;
  line.add(wire::Event::dialect_done).add("span", std::exchange(span_, 0));
  if (std::exchange(is_unknown_, false)) {
    line.add("result", name_of(Status::unknown));
  }
  log_.write(Level::info, line.text());
}

void DialectLog::check_for_pause() {
  if (std::exchange(has_news_, false) || writers_ > 0) {
    return pause_check_.arm(pause_min);
  }
  if (span_ != 0) {
    end_span();
  }
  keys_left_ = keys_max + 1;
}

}  // namespace kv::server
