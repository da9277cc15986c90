// What one attempt of a command has read from etcd, all at one revision.
//
// As with FetchedItems at a front door, a run that asks for something unknown gets a made-up answer
// and does not count. The missing things are fetched, and it runs again.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <vector>

#include "common/core/result.h"
#include "common/kv/items/items.h"
#include "tools/gateway/layout.h"
#include "tools/gateway/listed_keys.h"

namespace kv::etcd {

class ReadItems final : public Items {
 public:
  /// Of one call, for KEYS and DBSIZE.
  static constexpr std::uint64_t listed_keys_max = 5000;

  /// `layout` must outlive it.
  ReadItems(const Layout& layout, std::uint64_t now_ms) : layout_(layout), now_ms_(now_ms) {}

  Found find(ByteView key) override;
  void list(const Scan& scan, commands::Budget& budget, Listing& listing) override;
  bool has_expired(std::uint64_t) const override { return false; }  // their leases erase them
  /// Only the numbers of keys and scripts. Keys count until their lease ends.
  Totals totals() override;
  bool misses() const override { return misses_; }

  /// `absent_shift` is added to the revisions of absent keys, to learn whether they matter.
  void begin_run(Revision absent_shift = 0);
  /// The next call that brings what is missing. It only reads. Its response goes to learn().
  Txn wanted();
  /// Fails if it would hold more than a command may read.
  Result<> learn(Response response);

  std::uint64_t now_ms() const { return now_ms_; }
  /// Of the values and names that it holds.
  std::size_t bytes() const { return bytes_; }
  /// 0 if nothing was read.
  Revision revision() const { return revision_; }
  /// What this run has found at that key. Nothing if it has not asked.
  std::optional<Found> found_before(ByteView key) const;
  /// The items that this run has found.
  void each_item(const std::function<void(ByteView key, const Item&)>& visit) const;
  bool has_missed_an_item() const;
  bool has_listed() const;
  /// They hold as long as all that this run has read is true. Without `with_cells`, an absent key
  /// may have come and gone.
  std::vector<Compare> guards(bool with_cells) const;

 private:
  struct Entry {
    bool is_known = false;
    bool is_used = false;  // in this run
    std::optional<Bytes> stored;
    Revision revision = 0;  // 0: it is absent
  };
  struct List {
    Scan scan;
    KeyRange keys;  // that it covers
    KeyRange rest;  // that is not fetched yet
    bool is_known = false;
    bool is_used = false;
    bool has_expired_keys = false;  // a write to one of them makes no new key in etcd
    Listing listing{};
    std::vector<Bytes> doubtful{};     // names whose values decide
    std::optional<ListedKeys> page{};  // that waits for its leases
  };
  using Taker = std::function<Result<>(OpResult&)>;

  Revision revision_of_absent(ByteView key);
  void want(Txn& txn, Op op, Taker take);
  void want_cell(Txn& txn, const Bytes& cell);
  void want_totals(Txn& txn);
  List* list_without_leases();
  Result<> take_results(std::vector<OpResult>& results);
  Result<> take_page_if_whole(List& list);
  Result<> take_keys(List& list, const OpResult& result);
  void take_key(List& list, ByteView name, std::uint64_t lease, commands::Budget& budget);

  const Layout& layout_;
  const std::uint64_t now_ms_;
  Revision revision_ = 0;
  std::map<Bytes, Entry, std::less<>> entries_;     // by stored key
  std::map<Bytes, std::optional<Revision>> cells_;  // by etcd's key; nothing: not known yet
  std::map<Bytes, List> lists_;
  std::optional<Totals> totals_;
  bool wants_totals_ = false;
  std::vector<Taker> takers_;  // for the results of wanted()
  std::size_t bytes_ = 0;
  Revision absent_shift_ = 0;
  bool misses_ = false;
};

}  // namespace kv::etcd
