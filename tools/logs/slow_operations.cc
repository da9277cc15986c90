#include "tools/logs/slow_operations.h"

#include <algorithm>
#include <cstdint>
#include <map>

namespace kv::logs {
namespace {

bool faster(const Notable& one, const Notable& other) {
  return one.latency_ns > other.latency_ns;  // so that the fastest is on top of the heap
}

bool is_pause(std::string_view fault) {
  return fault.starts_with("pause");
}

bool has_good_end(const Finished& finished) {
  return finished.status <= Status::conflict;
}

/// Quotes a text for a shell: as one word, without commands.
std::string shell_word(std::string_view text) {
  constexpr std::string_view plain =
      "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-./:,+@";
  if (!text.empty() && text.find_first_not_of(plain) == std::string_view::npos) {
    return std::string{text};
  }
  std::string word = "'";
  for (const char byte : text) {
    word += byte == '\'' ? std::string{"'\\''"} : std::string{byte};
  }
  return word + "'";
}

}  // namespace

bool SlowOperations::wants(const Finished& finished, std::string_view op) const {
  if (finished.call > within_.end || finished.end.value_or(INT64_MAX) < within_.begin ||
      (!op_.empty() && op != op_)) {
    return false;
  }
  if (!has_good_end(finished)) {
    return failed_.size() < failed_max;
  }
  return slowest_.size() < kept_max_ || finished.latency_ns > slowest_.front().latency_ns;
}

void SlowOperations::show(const Finished& finished, std::string what, std::string op,
                          std::uint64_t client) {
  Notable notable{.what = std::move(what),
                  .op = std::move(op),
                  .client = client,
                  .status = finished.status,
                  .call = finished.call,
                  .end = finished.end.value_or(finished.call),
                  .latency_ns = finished.latency_ns};
  if (!has_good_end(finished)) {
    failed_.push_back(std::move(notable));
    return;
  }
  if (slowest_.size() == kept_max_) {
    std::ranges::pop_heap(slowest_, faster);
    slowest_.pop_back();
  }
  slowest_.push_back(std::move(notable));
  std::ranges::push_heap(slowest_, faster);
}

std::vector<Notable> SlowOperations::all() const {
  std::vector<Notable> all = slowest_;
  all.insert(all.end(), failed_.begin(), failed_.end());
  std::ranges::stable_sort(all, {}, &Notable::call);
  return all;
}

std::vector<Notable> SlowOperations::slowest_first(std::size_t most) const {
  std::vector<Notable> sorted = all();
  std::ranges::stable_sort(sorted, std::ranges::greater{}, &Notable::latency_ns);
  sorted.resize(std::min(sorted.size(), most));
  return sorted;
}

std::string trace_command_for(std::string_view folder, std::string_view op) {
  return "quintet trace " + shell_word(folder) + " --op=" + shell_word(op);
}

std::vector<Trouble> troubles_of(const std::vector<Mark>& marks, Micros end) {
  std::vector<Trouble> troubles;
  std::map<std::uint32_t, Micros> killed;  // since when, by node
  std::vector<std::size_t> open;           // their indexes, the oldest first
  const auto begin = [&](const Mark& mark, const std::string& what) {
    open.push_back(troubles.size());
    troubles.push_back({.when = {mark.at, end}, .node = mark.node, .what = what});
  };
  // Ends at most `most` of them, the oldest first. Returns how many.
  const auto close = [&](Micros at, std::size_t most, const auto& is_meant) {
    std::size_t ended = 0;
    std::erase_if(open, [&](std::size_t place) {
      const bool ends = ended < most && is_meant(troubles[place]);
      troubles[place].when.end = ends ? std::min(at, end) : troubles[place].when.end;
      ended += ends ? 1 : 0;
      return ends;
    });
    return ended;
  };
  for (const Mark& mark : marks) {
    const auto paused = [&](const Trouble& each) {
      return each.node == mark.node && is_pause(each.what);
    };
    const bool of_process = mark.what.starts_with("crash");  // "down" and "up" already report these
    if (mark.kind == Mark::Kind::fault_begins && of_process) {
      killed[mark.node] = mark.at;
    } else if (mark.kind == Mark::Kind::down) {
      close(mark.at, SIZE_MAX, paused);  // a process that has ended is no longer paused
      begin(mark, "down");
      if (const auto kill = killed.extract(mark.node)) {
        troubles.back().when.begin = kill.mapped();  // a busy machine hears of its end much later
      }
    } else if (mark.kind == Mark::Kind::up) {
      close(mark.at, SIZE_MAX,
            [&](const Trouble& each) { return each.node == mark.node && each.what == "down"; });
    } else if (mark.kind == Mark::Kind::fault_begins && !of_process) {
      begin(mark, mark.what);
    } else if (mark.kind == Mark::Kind::fault_ends && !of_process) {
      const auto same = [&](const Trouble& each) {
        return each.node == mark.node && each.what == mark.what;
      };
      // `pause leader` can end as `pause 3`, if a command resumed that node or all nodes.
      if (close(mark.at, 1, same) == 0 && is_pause(mark.what)) {
        close(mark.at, SIZE_MAX, paused);
      }
    } else if (mark.kind == Mark::Kind::healed) {
      close(mark.at, SIZE_MAX, [&mark](const Trouble& each) {
        return mark.what == cluster_stopped_text || (each.what != "down" && !is_pause(each.what));
      });
    }
  }
  return troubles;
}

std::vector<Trouble> dead_roles_of(const std::vector<Mark>& marks, Micros end) {
  std::vector<Trouble> dead;
  std::vector<std::size_t> open;  // their indexes
  for (const Mark& mark : marks) {
    if (mark.kind == Mark::Kind::role_died) {
      open.push_back(dead.size());
      dead.push_back({.when = {mark.at, end}, .node = mark.node, .what = mark.what});
    } else if (mark.kind == Mark::Kind::role_born || mark.kind == Mark::Kind::up) {
      std::erase_if(open, [&](std::size_t place) {
        Trouble& role = dead[place];
        const bool is_back =
            role.node == mark.node && (mark.kind == Mark::Kind::up || role.what == mark.what);
        role.when.end = is_back ? mark.at : role.when.end;
        return is_back;
      });
    }
  }
  return dead;
}

}  // namespace kv::logs
