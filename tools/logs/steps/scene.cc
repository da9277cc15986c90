#include "tools/logs/steps/scene.h"

#include <algorithm>
#include <utility>

namespace kv::logs {
namespace {

/// A later message to another node is no part of the same broadcast.
constexpr Micros broadcast_time_max = 20'000;

bool has_all(const NodeSet& nodes, const NodeSet& part) {
  return std::ranges::includes(nodes, part);
}

bool can_join(const SceneRow& row, const SceneRow& other) {
  if (row.name != other.name || row.facts != other.facts || row.remark != other.remark ||
      row.round != other.round) {
    return false;
  }
  const bool leaves_with_it = other.at - row.at < broadcast_time_max || has_all(row.to, other.to);
  return row.to == other.to || (row.from == other.from && row.from.size() == 1 && leaves_with_it);
}

}  // namespace

void add_row(std::vector<SceneRow>& rows, SceneRow row) {
  const auto same =
      std::ranges::find_if(rows, [&row](const SceneRow& each) { return can_join(each, row); });
  if (same == rows.end()) {
    rows.push_back(std::move(row));
    return;
  }
  const bool is_copy = has_all(same->from, row.from) && has_all(same->to, row.to);
  same->resent += is_copy ? row.messages : row.resent;
  same->messages += row.messages;
  same->from.merge(row.from);
  same->to.merge(row.to);
}

}  // namespace kv::logs
