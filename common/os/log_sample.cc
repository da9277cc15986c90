#include "common/os/log_sample.h"

#include <algorithm>
#include <utility>

#include "common/wire/logfmt.h"

namespace kv::host {
namespace {

/// The time between samples doubles after so many.
constexpr std::uint32_t samples_at_one_interval = 2;

std::int64_t second_of(WallTime time) {
  return std::chrono::floor<std::chrono::seconds>(time.time_since_epoch()).count();
}

}  // namespace

LogSample::Choice LogSample::choose(WallTime now, Level level, std::string_view fields) {
  Choice choice;
  debug_.on_pause(now, choice);
  info_.on_pause(now, choice);
  const bool is_step = level == Level::debug || (level == Level::info && fields.contains(" op="));
  if (is_step || !is_rare(now, fields)) {
    (level == Level::debug ? debug_ : info_).spend(now, std::ssize(fields), choice);
  }
  return choice;
}

bool LogSample::is_rare(WallTime now, std::string_view fields) {
  if (std::exchange(second_, second_of(now)) != second_of(now)) {
    lines_by_event_.clear();
  }
  fields.remove_prefix(std::min(fields.find("event="), fields.size()));
  return ++lines_by_event_[std::string{fields.substr(0, fields.find(' '))}] <= rare_lines_max;
}

void LogSample::Budget::on_pause(WallTime now, Choice& choice) {
  if (is_under_load_ && now - last_line_ >= pause_min) {
    is_under_load_ = false;
    end_gap(now, choice);
  }
}

void LogSample::Budget::spend(WallTime now, std::int64_t bytes, Choice& choice) {
  choice.keeps = fits(now, bytes);
  if (choice.keeps) {
    end_gap(now, choice);
  } else if (skipped_++ == 0) {
    choice.notices.push_back(
        wire::LogFields{}.add(wire::Event::skips_lines).add("of", name_of(level_)).text());
  }
  last_line_ = now;
}

void LogSample::Budget::end_gap(WallTime now, Choice& choice) {
  if (skipped_ > 0) {
    wire::LogFields notice;
    notice.add(wire::Event::skipped_lines).add("of", name_of(level_));
    notice.add("count", std::exchange(skipped_, 0)).add("quiet_us", (now - last_line_).count());
    choice.notices.push_back(std::move(notice).text());
  }
}

bool LogSample::Budget::fits(WallTime now, std::int64_t bytes) {
  if (second_of(now) != second_) {
    refill(second_of(now));
  }
  if (!is_under_load_ && bytes <= bytes_) {
    bytes_ -= bytes;
    return true;
  }
  is_under_load_ = true;
  sample_bytes_left_ = std::max<std::int64_t>(sample_bytes_left_ - bytes, 0);
  return sample_bytes_left_ > 0;
}

/// A new second has begun. The clock may have been set back.
void LogSample::Budget::refill(std::int64_t second) {
  const std::int64_t seconds = std::max<std::int64_t>(second - std::exchange(second_, second), 0);
  bytes_ = std::min(bytes_max_, bytes_ + seconds * refill_bytes_per_second);
  if (!is_under_load_) {
    samples_ = bytes_ == bytes_max_ ? 0 : samples_;
    return;
  }
  // Intervals are powers of two, so a replica with rare samples has them when the others do.
  const std::int64_t interval = std::int64_t{1} << (samples_ / samples_at_one_interval);
  if (second % interval == 0) {
    sample_bytes_left_ = sample_bytes;
    ++samples_;
  }
}

}  // namespace kv::host
