// A page of keys from etcd, with their leases.
//
// etcd 3.7 omits the leases from a range of keys only. So a page that shows no lease proves
// nothing. One more call asks whether any of its keys has a lease. Only if so, the values are
// fetched: they come with their leases.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>

#include "tools/gateway/etcd.h"

namespace kv::etcd {

class ListedKeys {
 public:
  // Of the values in one call. The number doubles while a call brings few bytes.
  static constexpr std::uint64_t values_min = 32;
  static constexpr std::uint64_t values_max = 1024;
  static constexpr std::size_t few_value_bytes = 1024 * 1024;

  /// `page` is a range of keys only, as of `revision`.
  ListedKeys(OpResult page, Revision revision);

  bool has_all_leases() const { return unknown_.empty(); }
  /// The next call, while leases are unknown. It only reads. Its result goes to learn().
  Txn wanted() const;
  /// False if the result is no answer to that call.
  [[nodiscard]] bool learn(const OpResult& result);

  const OpResult& page() const { return page_; }

 private:
  void learn_unchanged_keys(const OpResult& latest);
  bool learn_leases(const OpResult& values);

  OpResult page_;
  Revision revision_;
  std::map<Bytes, std::size_t> unknown_;  // the keys whose leases are unknown, and their indexes
  bool has_compared_ = false;
  std::uint64_t values_limit_ = values_min;
};

}  // namespace kv::etcd
