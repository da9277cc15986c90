#include "common/os/log_limit.h"

#include <algorithm>
#include <array>
#include <bit>

#include "common/wire/logfmt.h"

namespace kv::host {
namespace {

using wire::Event;

/// Clients cause these. The other lines about operations have the field `op`, or the level debug.
constexpr std::array events_of_load{
    Event::malformed,   Event::dialect_write, Event::dialect_done, Event::connected, Event::closed,
    Event::rpc_dropped, Event::tls_refused,   Event::unsendable,   Event::retry,     Event::totals};

constexpr const char* advice =
    "the log is full, so it takes only lines about the server itself: rotate, truncate or delete "
    "the file";

}  // namespace

std::string_view LogLimit::choose(std::string_view lines, const std::optional<Space>& space) {
  const std::uint64_t limit =
      space ? std::min({bytes_max, space->volume_bytes / 10, space->free_bytes}) : UINT64_MAX;
  const std::uint64_t bytes = (space ? space->file_bytes : 0) + lines.size();
  // The margin keeps small changes of the free space from ending the gap again and again.
  const bool fits = bytes <= (is_reached_ ? limit - limit / 4 : limit);
  if (lines.empty() || (fits && !is_reached_)) {
    return lines;
  }
  is_reached_ = !fits;
  chosen_.clear();
  wire::LogFields notice;
  if (fits) {
    lines_by_event_.clear();
    if (std::exchange(is_announced_, false)) {
      notice.add(Event::skipped_lines).add("of", "all").add("count", std::exchange(skipped_, 0));
      add_notice(lines, notice.text());
    }
    return chosen_.append(lines);
  }
  for (std::string_view line; !lines.empty(); lines.remove_prefix(line.size())) {
    line = lines.substr(0, std::min(lines.find('\n'), lines.size() - 1) + 1);
    if (keeps(line)) {
      chosen_ += line;
      continue;
    }
    ++skipped_;
    if (!std::exchange(is_announced_, true)) {
      notice.clear();
      notice.add(Event::skips_lines).add("of", "all").add("limit_bytes", limit).add("why", advice);
      add_notice(line, notice.text());
    }
  }
  return chosen_;
}

bool LogLimit::keeps(std::string_view line) {
  std::string_view event = line.substr(std::min(line.find("event="), line.size()));
  event = event.substr(0, event.find_first_of(" \n"));
  if (line.substr(line.find(' ')).starts_with(" debug ") || line.contains(" op=") ||
      std::ranges::contains(events_of_load, event, wire::event_field)) {
    return false;
  }
  if (event == wire::event_field(Event::started)) {
    is_announced_ = false;  // for the readers of logs, a start ends each gap
  }
  const std::uint64_t count = ++lines_by_event_[std::string{event}];
  return count <= lines_of_event_max || std::has_single_bit(count);
}

/// The notice gets the time of the line, which may have waited in a batch.
void LogLimit::add_notice(std::string_view next_line, std::string_view fields) {
  chosen_.append(next_line.substr(0, next_line.find(' '))).append(after_time_).append(fields);
  chosen_ += '\n';
}

}  // namespace kv::host
