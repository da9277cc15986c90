#include "tools/logs/foreign_writes.h"

#include <algorithm>
#include <iterator>
#include <map>
#include <string_view>
#include <utility>

#include "common/core/utf8.h"
#include "common/kv/names.h"
#include "tools/logs/files/log_lines.h"

namespace kv::logs {
namespace {

/// The clock that expires values is coarser than the log's clock. So by the log's timestamps, a
/// value may expire this much too early.
constexpr Micros expiry_slack_us = 20'000;

/// Finds, among the entries of a key up to some time, the entry with the highest rank.
template <typename Item>
class HighestSoFar {
 public:
  struct Entry {
    Micros at = 0;
    Micros rank = INT64_MIN;
    const Item* item = nullptr;
  };

  void add(std::string_view key, const Entry& entry) { entries_[key].push_back(entry); }

  /// Prepares the entries for until(). Call this after the last add().
  void sort() {
    for (auto& [key, entries] : entries_) {
      std::ranges::sort(entries, {}, &Entry::at);
      for (std::size_t i = 1; i < entries.size(); ++i) {
        if (const Entry& before = entries[i - 1]; before.rank > entries[i].rank) {
          entries[i] = {entries[i].at, before.rank, before.item};
        }
      }
    }
  }

  Entry until(std::string_view key, Micros at) const {
    const auto found = entries_.find(key);
    if (found == entries_.end()) {
      return {};
    }
    const auto next = std::ranges::upper_bound(found->second, at, {}, &Entry::at);
    return next == found->second.begin() ? Entry{} : *std::prev(next);
  }

 private:
  std::map<std::string_view, std::vector<Entry>> entries_;
};

}  // namespace

std::vector<const ForeignWrite*> explanations_of(const std::vector<checker::Operation>& history,
                                                 const std::vector<ForeignWrite>& writes) {
  HighestSoFar<ForeignWrite> storing;
  HighestSoFar<ForeignWrite> erasing;
  for (const ForeignWrite& write : writes) {
    if (write.verb != Verb::erase) {
      storing.add(write.key, {write.visible_from, write.done_at, &write});
    }
    if (write.verb != Verb::put) {
      erasing.add(write.key, {write.visible_from, write.done_at, &write});
    }
  }
  HighestSoFar<checker::Operation> puts;
  for (const checker::Operation& put : history) {
    if (checker::overwrites(put) && put.result == Status::ok) {
      puts.add(put.key, {micros_of(put.returned) + 1, micros_of(put.call), &put});
    }
  }
  storing.sort();
  erasing.sort();
  puts.sort();
  std::vector<const ForeignWrite*> explanations(history.size());
  for (std::size_t i = 0; i < history.size(); ++i) {
    const checker::Operation& answer = history[i];
    if (answer.verb == Verb::put || answer.result > Status::conflict ||
        checker::is_unknown(answer)) {
      continue;
    }
    const Micros overwritten_until = puts.until(answer.key, micros_of(answer.call)).rank;
    const auto& fitting = answer.result == Status::not_found ? erasing : storing;
    for (const std::string_view key : {std::string_view{}, std::string_view{answer.key}}) {
      const auto write = fitting.until(key, micros_of(answer.returned));
      if (write.item != nullptr && write.rank >= overwritten_until) {
        explanations[i] = write.item;
      }
    }
  }
  return explanations;
}

std::string excuse_text(const ForeignWrite& write, const std::string& key) {
  const std::string name = '"' + escaped(key) + '"';
  const std::string deed =
      (write.verb == Verb::erase ? " may have deleted " : " may have changed ") + name;
  switch (write.source) {
    case ForeignWrite::Source::request:
      return "a client whose operations are not in the checked files" + deed;
    case ForeignWrite::Source::dialect:
      return "a Redis or memcached client" + deed + ", and no client's log has that write";
    case ForeignWrite::Source::expiry:
      return name + " was written with a lifetime, and may have expired";
    case ForeignWrite::Source::kill:
      return "the log of a killed server lacks its last lines, and a client without a log" + deed;
    case ForeignWrite::Source::gap:
      break;
  }
  return "the servers logged only a sample of the requests, and a client without a log" + deed;
}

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
  } else if (event == Event::started) {
    // A restarted server reuses operation IDs and span numbers, so forget its unfinished writes.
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
