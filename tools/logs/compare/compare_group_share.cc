// What a Group does with its share of the logs (see RunShare), with logs that are only a sample,
// and with writes that a fault hindered.
#include <algorithm>
#include <iterator>

#include "common/core/hash.h"
#include "common/core/utf8.h"
#include "tools/logs/compare/compare_group.h"
#include "tools/logs/intervals.h"

namespace kv::logs {
namespace {

/// The replicas of a cluster that is being stopped all end within this time.
constexpr Micros shutdown_max_us = 2'000'000;

/// When a write that the proof lacks could explain its wrong answer. A put that was acknowledged
/// before the other operations began hides all earlier writes.
Interval time_of_explanations(const Judgement& judgement) {
  const auto log_time = [](sim::HistoryTime time) {
    return std::chrono::floor<std::chrono::microseconds>(time.time_since_epoch()).count();
  };
  const std::vector<sim::Operation>& proof = judgement.result.piece;
  const bool begins_anew = proof.size() > 1 && sim::overwrites(proof[0]) &&
                           proof[0].result == Status::ok && proof[0].returned < proof[1].call;
  return {begins_anew ? log_time(proof[0].call) : INT64_MIN,
          log_time(proof[judgement.wrong].returned)};
}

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
  for (const auto& [key, store] : share_->written_by_others) {
    logged_.doubt({.why = "a client whose log is not here wrote \"" + escaped(key) + "\"",
                   .key = key_in_store(key, store)});
  }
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

/// Only the servers' logs tell of writes by clients without a log.
Judgement Group::excused_by_skipped_lines(Judgement judgement) const {
  if (judgement.verdict == Verdict::no &&
      std::ranges::any_of(skipped_.without_requests(), [&judgement](const Interval& skipped) {
        return overlap(skipped, time_of_explanations(judgement));
      })) {
    judgement.verdict = Verdict::cannot_tell;
    judgement.why =
        "the servers logged only a sample, and a client without a log may have written \"" +
        escaped(judgement.result.piece.front().key) + "\" meanwhile";
  }
  return judgement;
}

}  // namespace kv::logs
