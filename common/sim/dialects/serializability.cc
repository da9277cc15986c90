#include "common/sim/dialects/serializability.h"

#include <algorithm>
#include <map>
#include <set>

#include "common/core/result.h"

namespace kv::dialects_sim {
namespace {

using Result = Observed::Result;

class Orders {
 public:
  explicit Orders(const std::vector<Observed>& history)
      : history_(history), took_effect_(history.size()), later_(history.size()) {
    for (std::size_t i = 0; i < history.size(); ++i) {
      took_effect_[i] = history[i].result == Result::done;
    }
  }

  /// Returns the first error that a single read reveals. The function also finds out which
  /// transactions with an unknown result took effect.
  std::optional<std::string> check_reads() {
    for (std::size_t reader = 0; reader < history_.size(); ++reader) {
      for (const ObjectRead& read : history_[reader].reads) {
        if (const kv::Result<> added = add_read(read); !added) {
          return "transaction " + name_of(reader) + " reads " + read.object + ", which " +
                 added.error().message;
        }
      }
    }
    return std::nullopt;
  }

  void add_edges() {
    for (std::size_t one = 0; one < history_.size(); ++one) {
      for (std::size_t other = 0; other < history_.size(); ++other) {
        if (one != other && took_effect_[one] && took_effect_[other]) {
          add_edges(one, other);
        }
      }
    }
  }

  std::optional<std::string> find_cycle() {
    std::vector<Mark> marks(history_.size(), Mark::fresh);
    std::string cycle;
    for (std::size_t first = 0; first < history_.size() && cycle.empty(); ++first) {
      walk(first, marks, cycle);
    }
    return cycle.empty()
               ? std::nullopt
               : std::optional{
                     "these transactions form a cycle, in which each must come before the next:" +
                     cycle};
  }

 private:
  enum class Mark : std::uint8_t { fresh, open, closed };

  std::string name_of(std::size_t number) const {
    return std::to_string(number) + " (" + history_[number].text + ")";
  }

  bool adds_to(std::size_t number, const std::string& object) const {
    return number < history_.size() && std::ranges::contains(history_[number].adds_to, object);
  }

  kv::Result<> add_read(const ObjectRead& read) {
    if (std::set(read.numbers.begin(), read.numbers.end()).size() != read.numbers.size()) {
      return Error{"contains the write of one transaction twice"};
    }
    for (std::size_t i = 0; i < read.numbers.size(); ++i) {
      const std::size_t writer = read.numbers[i];
      if (!adds_to(writer, read.object) || history_[writer].result == Result::not_done) {
        return Error{"contains a write that was refused, or that no client has sent"};
      }
      took_effect_[writer] = true;
      if (read.is_ordered && i > 0) {
        later_[read.numbers[i - 1]].emplace(writer,
                                            "their writes have this order in " + read.object);
      }
    }
    return {};
  }

  void add_edges(std::size_t one, std::size_t other) {
    const Observed& first = history_[one];
    if (first.result == Result::done &&
        (first.returned < history_[other].call || history_[other].follows == one)) {
      later_[one].emplace(
          other, "it ended before the next transaction began, or precedes it in a pipeline");
    }
    for (const ObjectRead& read : first.reads) {
      if (!adds_to(other, read.object)) {
        continue;
      }
      if (std::ranges::contains(read.numbers, other)) {
        later_[other].emplace(one, "the next transaction has read its write to " + read.object);
      } else {
        later_[one].emplace(other,
                            "it has not seen the next transaction's write to " + read.object);
      }
    }
  }

  /// Searches depth first for a cycle of transactions, and describes it in `cycle`, one line for
  /// each transaction. While the recursion unwinds through the cycle, the function returns the
  /// transaction at which the cycle closes. Otherwise it returns nothing.
  std::optional<std::size_t> walk(std::size_t from, std::vector<Mark>& marks, std::string& cycle) {
    if (marks[from] != Mark::fresh) {
      return marks[from] == Mark::open ? std::optional{from} : std::nullopt;
    }
    marks[from] = Mark::open;
    for (const auto& [to, why] : later_[from]) {
      if (const std::optional<std::size_t> closes_at = walk(to, marks, cycle)) {
        cycle.insert(0, "\n  " + name_of(from) + ": " + why);
        return closes_at == from ? std::nullopt : closes_at;
      }
      if (!cycle.empty()) {
        return std::nullopt;
      }
    }
    marks[from] = Mark::closed;
    return std::nullopt;
  }

  const std::vector<Observed>& history_;
  std::vector<bool> took_effect_;
  // For each transaction, the transactions that must follow it, each with the reason.
  std::vector<std::map<std::size_t, std::string>> later_;
};

}  // namespace

std::optional<std::string> find_anomaly(const std::vector<Observed>& history) {
  Orders orders{history};
  if (std::optional<std::string> wrong = orders.check_reads()) {
    return wrong;
  }
  orders.add_edges();
  return orders.find_cycle();
}

}  // namespace kv::dialects_sim
