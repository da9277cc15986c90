#include "tools/gateway/listed_keys.h"

#include <algorithm>
#include <utility>

namespace kv::etcd {

ListedKeys::ListedKeys(OpResult page, Revision revision)
    : page_(std::move(page)), revision_(revision) {
  if (std::ranges::none_of(page_.found, [](const KeyValue& each) { return each.lease != 0; })) {
    for (std::size_t i = 0; i < page_.found.size(); ++i) {
      unknown_.emplace_hint(unknown_.end(), page_.found[i].key, i);
    }
  }
}

Txn ListedKeys::wanted() const {
  const KeyRange keys{unknown_.begin()->first, unknown_.rbegin()->first + '\0'};
  if (has_compared_) {
    return {.then = {{.keys = keys, .limit = values_limit_, .revision = revision_}}};
  }
  return {.ifs = {{.keys = keys, .target = Compare::Target::lease}},
          .then = {{.keys = keys, .wants = Op::Wants::keys, .limit = 2 * unknown_.size()}}};
}

bool ListedKeys::learn(const OpResult& result) {
  const bool is_comparison = !std::exchange(has_compared_, true);
  if (is_comparison && !result.succeeded) {
    return true;
  }
  if (result.results.size() != 1) {
    return false;
  }
  if (is_comparison) {
    learn_unchanged_keys(result.results.front());
    return true;
  }
  return learn_leases(result.results.front());
}

/// etcd compares only at its latest revision. That says nothing about a key that has changed since.
void ListedKeys::learn_unchanged_keys(const OpResult& latest) {
  for (const KeyValue& each : latest.found) {
    if (each.mod_revision <= revision_) {
      unknown_.erase(each.key);
    }
  }
}

/// The keys are in the order of their hashes, so one call's values predict the size of the next.
bool ListedKeys::learn_leases(const OpResult& values) {
  const std::size_t unknown_before = unknown_.size();
  std::size_t bytes = 0;
  for (const KeyValue& each : values.found) {
    bytes += each.value.size();
    if (const auto known = unknown_.extract(each.key)) {
      page_.found[known.mapped()].lease = each.lease;
    }
  }
  values_limit_ = std::clamp(bytes < few_value_bytes ? values_limit_ * 2 : values_limit_ / 2,
                             values_min, values_max);
  return unknown_.size() < unknown_before;
}

}  // namespace kv::etcd
