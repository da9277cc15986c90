// What a Group does with its share of the logs (see RunShare), with logs that are only a sample,
// and with writes that a fault hindered.
#include <algorithm>
#include <iterator>

#include "common/core/hash.h"
#include "tools/logs/compare/compare_group.h"

namespace kv::logs {
namespace {

/// The replicas of a cluster that is being stopped all end within this time.
constexpr Micros shutdown_max_us = 2'000'000;

}  // namespace

Files Group::files() const {
  return share_ ? share_->files : files_in(folder_);
}

Result<> Group::read_files() {
  for (const std::string& file : files().readable) {
    if (Result<> done = read(file); !done) {
      return done;
    }
  }
  end_reading();
  return {};
}

std::uint32_t Group::store_of(std::string_view op) const {
  if (!share_) {
    return 0;
  }
  const auto found = share_->stores.find(hash_of(op));
  return found != share_->stores.end() ? found->second
         : file_.is_borrowed           ? RunShare::elsewhere
                                       : 0;
}

std::uint32_t Group::store_at(Micros at) const {
  if (!share_) {
    return 0;
  }
  const std::vector<Micros>& starts = share_->store_starts;
  const auto begun = std::ranges::upper_bound(starts, at) - starts.begin();
  return static_cast<std::uint32_t>(std::max<std::ptrdiff_t>(begun - 1, 0));
}

/// Keys are judged independently. So stores are too, if their keys differ.
std::string Group::key_in_store(std::string key, std::uint32_t store) {
  return store == 0 ? std::move(key) : key + " (store " + std::to_string(store + 1) + ")";
}

void Group::apply_share() {
  if (!share_) {
    return;
  }
  clients_.switch_off(share_->switched_off);
  servers_.switch_off(share_->switched_off);
  std::ranges::copy(share_->marks, std::back_inserter(marks_));
  std::erase_if(marks_, [this](const Mark& mark) {
    return mark.kind == Mark::Kind::down && mark.what == "exit status 0" &&
           std::ranges::any_of(share_->switched_off, [&mark](const Interval& off) {
             return mark.at + shutdown_max_us >= off.begin && mark.at < off.end;
           });
  });
}

void Group::keep_asked_node(std::uint32_t node, std::string_view fields) {
  if (asked_nodes_.size() < asked_nodes_max && find_field(fields, "transport")) {
    asked_nodes_.try_emplace(hash_of(find_field(fields, "op").value_or("")), node);
  }
}

void Group::keep_if_hindered(const Finished& operation, std::string_view op) {
  const Interval when{operation.call, operation.end.value_or(operation.call)};
  const bool failed =
      operation.status > Status::conflict && operation.status != Status::bad_request;
  if (changes_something(operation.verb) && operation.reached_a_server &&
      (failed || when.end - when.begin >= OperationStats::drawn_outage_least) &&
      hindered_.size() < hindered_max) {
    hindered_.push_back({.when = when, .op = hash_of(op)});
  }
}

std::uint32_t Group::node_asked_for(const HinderedWrite& write) const {
  const auto found = asked_nodes_.find(write.op);
  return found == asked_nodes_.end() ? 0 : found->second;
}

std::vector<Interval> Group::unseen_times() const {
  return seen_by_clients() ? std::vector<Interval>{} : skipped_.without_requests();
}

void Group::allow_for_foreign_writes() {
  const std::vector<Interval> gaps = skipped_.without_requests();
  for (const Interval& gap : gaps) {
    logged_.allow_for(
        {.source = ForeignWrite::Source::gap, .visible_from = gap.begin, .done_at = gap.end});
  }
  if (!share_) {
    return;
  }
  // If the servers logged few of a history's writes, its own clients spoke Redis or memcached.
  const bool history_speaks_dialect =
      gaps.empty() && 2 * servers_.writes_asked() < clients_.writes_answered();
  const Micros offset = std::max<Micros>(wall_ns_ / 1000, 0);
  for (auto [write, store] : share_->written_by_others) {
    write.key = write.key.empty() ? "" : key_in_store(write.key, store);
    if (write.concerns_logs) {
      logged_.allow_for(write);
    }
    if (write.concerns_histories &&
        !(history_speaks_dialect && write.source == ForeignWrite::Source::dialect)) {
      write.visible_from -= offset;
      write.done_at -= offset;
      histories_.allow_for(std::move(write));
    }
  }
}

}  // namespace kv::logs
