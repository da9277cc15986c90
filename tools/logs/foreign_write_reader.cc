#include "tools/logs/foreign_write_reader.h"

#include <algorithm>

#include "common/kv/names.h"
#include "tools/logs/files/log_lines.h"

namespace kv::logs {
namespace {

/// The clock of a store is coarser than that of its log.
constexpr Micros expiry_slack_us = 20'000;

}  // namespace

void ForeignWriteReader::request(Micros at, std::uint32_t node, ForeignWrite write,
                                 std::string_view fields) {
  if (const std::uint64_t lives_ms = std::min(number_in(fields, "lives_ms"), lives_ms_max)) {
    begin(at, {node, text_in(fields, "op")},
          {.source = ForeignWrite::Source::expiry,
           .verb = Verb::erase,
           .key = write.key,
           .visible_from = at + static_cast<Micros>(lives_ms) * 1000 - expiry_slack_us});
  }
  if (write.concerns_logs || write.concerns_histories) {
    write.verb = write.verb == Verb::compare_and_set ? Verb::put : write.verb;
    write.visible_from = at;
    begin(at, {node, text_in(fields, "op")}, std::move(write));
  }
}

void ForeignWriteReader::line(Micros at, std::uint32_t node, Event event, std::string_view fields) {
  if (event == Event::answer && !open_.empty()) {
    end(at, {node, text_in(fields, "op")}, text_in(fields, "result"));
  } else if (event == Event::dialect_write) {
    begin(at, {node, "span " + text_in(fields, "span")},
          {.source = ForeignWrite::Source::dialect,
           .verb = named<Verb>(text_in(fields, "verb")).value_or(Verb::update),
           .key = text_in(fields, "key"),
           .visible_from = at});
  } else if (event == Event::dialect_done) {
    end(at, {node, "span " + text_in(fields, "span")}, find_field(fields, "result").value_or("ok"));
  } else if (event == Event::started) {  // the new process uses the same names again
    std::erase_if(open_, [node](const auto& each) { return each.first.first == node; });
  }
}

void ForeignWriteReader::begin(Micros at, const Name& name, ForeignWrite write) {
  if (found_.size() < writes_max) {
    open_.emplace(name, found_.size());
    found_.push_back({at, std::move(write)});
    return;
  }
  if (found_.size() == writes_max) {
    found_.push_back({at, {.concerns_logs = false, .concerns_histories = false}});
  }
  Found& rest = found_.back();
  rest.logged_at = rest.write.visible_from = std::min(rest.logged_at, at);
  rest.write.concerns_logs |= write.concerns_logs;
  rest.write.concerns_histories |= write.concerns_histories;
}

void ForeignWriteReader::end(Micros at, const Name& name, std::string_view result) {
  const Status status = named<Status>(result).value_or(Status::unknown);
  const auto [first, last] = open_.equal_range(name);
  for (auto each = first; each != last && status != Status::unknown; ++each) {
    found_[each->second].write.done_at = at;
    found_[each->second].was_refused = status != Status::ok;
  }
  open_.erase(first, last);
}

}  // namespace kv::logs
