#include "tools/logs/foreign_writes.h"

#include <algorithm>
#include <iterator>
#include <map>
#include <string_view>
#include <utility>

#include "common/core/utf8.h"

namespace kv::logs {
namespace {

/// Finds the entry with the highest rank among those of a key up to some time.
template <typename Item>
class HighestSoFar {
 public:
  struct Entry {
    Micros at = 0;
    Micros rank = INT64_MIN;
    const Item* item = nullptr;
  };

  void add(std::string_view key, const Entry& entry) { entries_[key].push_back(entry); }

  /// Call it after the last add().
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

Micros whole_micros(sim::HistoryTime time) {
  return std::chrono::floor<std::chrono::microseconds>(time.time_since_epoch()).count();
}

}  // namespace

std::vector<const ForeignWrite*> explanations_of(const std::vector<sim::Operation>& history,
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
  HighestSoFar<sim::Operation> puts;
  for (const sim::Operation& put : history) {
    if (sim::overwrites(put) && put.result == Status::ok) {
      puts.add(put.key, {whole_micros(put.returned) + 1, whole_micros(put.call), &put});
    }
  }
  storing.sort();
  erasing.sort();
  puts.sort();
  std::vector<const ForeignWrite*> explanations(history.size());
  for (std::size_t i = 0; i < history.size(); ++i) {
    const sim::Operation& answer = history[i];
    if (answer.verb == Verb::put || answer.result > Status::conflict || sim::is_unknown(answer)) {
      continue;
    }
    const Micros overwritten_until = puts.until(answer.key, whole_micros(answer.call)).rank;
    const auto& fitting = answer.result == Status::not_found ? erasing : storing;
    for (const std::string_view key : {std::string_view{}, std::string_view{answer.key}}) {
      const auto write = fitting.until(key, whole_micros(answer.returned));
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
      return "a client whose operations are not among the judged ones" + deed;
    case ForeignWrite::Source::dialect:
      return "a Redis or memcached client" + deed + ", and no client's log has that write";
    case ForeignWrite::Source::expiry:
      return name + " was written with a lifetime, and may have expired";
    case ForeignWrite::Source::gap:
      break;
  }
  return "the servers logged only a sample, and a client without a log" + deed;
}

}  // namespace kv::logs
