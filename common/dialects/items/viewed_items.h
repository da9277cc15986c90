// The items of this process's own replica, read through a view of its store
// (common/store/views/store_view.h). One read barrier gives the view, and then nothing is missing.
//
// A run does not count if the view is lost, or if it has read a key that is undecided in phase 3.
// In that case the next view waits until all keys of the run are decided.
//
// A failed commit brings the new values of short keys. The next run tries them without a view,
// which saves a hot key the barrier. Its guards show whether that was right.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <vector>

#include "common/core/bytes.h"
#include "common/dialects/items/door_items.h"
#include "common/dialects/items/read_set.h"
#include "common/store/views/store_view.h"

namespace kv::dialects {

class ViewedItems final : public DoorItems {
 public:
  /// After so many runs with undecided keys, or for so many keys, a view waits for all keys.
  static constexpr int undecided_runs_max = 3;
  static constexpr std::size_t awaited_keys_max = 10'000;
  /// A run copies each value and page that it touches, also those that it only erases.
  static constexpr std::size_t bytes_max = std::size_t{256} * 1024 * 1024;

  /// A script can't ask for revisions. So for it, a key that came and went has not changed, and an
  /// expired item is as good as an erased one.
  enum class Sees : bool { values, revisions };
  ViewedItems(Sees sees, std::uint64_t hash_seed) : sees_(sees), keys_(hash_seed) {}

  Found find(ByteView key) override;
  void list(const Scan& scan, commands::Budget& budget, Listing& listing) override;
  bool has_expired(std::uint64_t now_ms) const override;
  bool has_expired_in(unsigned database, std::uint64_t now_ms) const override;
  Totals totals() override;
  bool misses() const override { return misses_; }

  Basis begin_run() override;
  void end_run() override;
  Program wanted() const override;
  std::vector<Question> guards() const override;
  std::uint64_t run_ms() const override { return now_ms_ > Stamp::time_unknown ? now_ms_ : 0; }
  std::uint64_t run_ahead_ms() const override { return ahead_ms_; }
  bool is_of_one_moment() const override { return !reuses_keys_; }
  void learn(const std::vector<Question>& asked, const ProgramReply& reply,
             const std::shared_ptr<StoreView>& view) override;
  std::size_t bytes() const override { return bytes_; }

 private:
  using Read = ReadSet::Read;

  struct Listed {
    std::uint64_t version = 0;
    std::uint64_t items = 0;
  };

  std::optional<Read> read(ByteView key);
  Read keep(ByteView key, const Found& found);
  Read read_of(ByteView key, const Found& found) const;
  /// Many jobs can wait for their commits, so none keeps much.
  bool keeps_values() const { return value_bytes_ <= commands::Budget::read_bytes_max; }
  void await_undecided_keys();
  bool update_keys(const std::vector<Question>& guards, ByteView answers);

  const Sees sees_;
  std::shared_ptr<StoreView> view_;  // from learn() to end_run()

  // Of the current run.
  ReadSet keys_;
  std::uint64_t now_ms_ = Stamp::time_unknown;
  std::uint64_t ahead_ms_ = 0;
  FeatureLevel level_ = newest_feature_level;  // of the last view
  std::map<Bytes, Listed> lists_;
  std::size_t bytes_ = 0;  // of keys and values
  std::size_t value_bytes_ = 0;
  bool misses_ = false;
  bool has_met_undecided_ = false;
  bool has_read_expired_ = false;
  bool reuses_keys_ = false;  // of the run before

  bool may_have_met_expired_ = false;  // in the last run
  int undecided_runs_ = 0;
  std::set<Bytes, std::less<>> awaited_;  // the empty key stands for all
};

}  // namespace kv::dialects
