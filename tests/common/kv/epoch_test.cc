// A replica's store jumps to its epoch, and remembers which revisions it has skipped.
#include "common/kv/items/epoch.h"

#include <cstdint>
#include <vector>

#include <boost/test/unit_test.hpp>

#include "common/store/backup/snapshot_chunk.h"
#include "common/store/store.h"

namespace kv {
BOOST_AUTO_TEST_SUITE(store_epoch)

namespace {

constexpr std::uint64_t founded_ms = 1'800'000'000'000;

ReplyView put_in(Store& store, std::uint64_t now_ms, FeatureLevel level = newest_feature_level) {
  Command put{.verb = Verb::put, .key = "k", .value = "v", .wants_revision = true};
  put.stamp = {.now_ms = now_ms, .feature_level = level};
  return store.apply(put);
}

std::vector<Bytes> snapshot_of(Store& store) {
  std::vector<Bytes> chunks;
  store.begin_snapshot();
  for (Bytes chunk; store.next_snapshot_piece(chunk, 4096);) {
    chunks.push_back(chunk);
  }
  return chunks;
}

}  // namespace

BOOST_AUTO_TEST_CASE(a_new_store_counts_from_the_time_of_its_first_write) {
  Store store;
  BOOST_TEST((put_in(store, Stamp::time_unknown).status == Status::aborted));
  BOOST_TEST(put_in(store, founded_ms).revision == epoch_at(founded_ms) + 1);
  BOOST_TEST(put_in(store, founded_ms + 9000).revision == epoch_at(founded_ms) + 2);
  BOOST_TEST(put_in(store, Stamp::time_unknown).revision == epoch_at(founded_ms) + 3);
}

BOOST_AUTO_TEST_CASE(a_clock_in_1970_makes_it_jump_only_once) {
  Store store;
  BOOST_TEST(put_in(store, 5000).revision == epoch_min + 1);
  BOOST_TEST(put_in(store, founded_ms).revision == epoch_min + 2);
}

BOOST_AUTO_TEST_CASE(the_revisions_of_the_first_level_stay_its_own_also_in_a_snapshot) {
  Store store;
  BOOST_TEST(put_in(store, founded_ms, first_feature_level).revision == 2U);
  BOOST_TEST(put_in(store, founded_ms).revision == epoch_at(founded_ms) + 1);
  Store copy;
  for (const Bytes& chunk : snapshot_of(store)) {
    BOOST_REQUIRE(copy.restore_chunk(chunk));
  }
  const SkippedRevisions skipped = copy.basis().skipped;
  BOOST_TEST((!skipped.contains(2) && skipped.contains(3)));
  BOOST_TEST((skipped.contains(epoch_at(founded_ms) - 1) && !skipped.contains(store.revision())));
  BOOST_TEST(put_in(copy, founded_ms + 1).revision == store.revision() + 1);
}

BOOST_AUTO_TEST_CASE(by_the_rules_of_0_3_0_a_snapshot_ends_with_the_real_state) {
  Store store;
  put_in(store, founded_ms);
  std::uint64_t time_ms = 0;
  Revision revision = 0;
  const auto read_state = [&](ByteView state) {
    time_ms = read_varint(state).value_or(0);
    revision = std::max(revision, read_varint(state).value_or(0));
    return Erasures{}.decode(state);
  };
  const auto pass_entry = [](ByteView, ByteView, Revision) {};
  for (const Bytes& chunk : snapshot_of(store)) {
    BOOST_TEST(read_snapshot_chunk(chunk, pass_entry, read_state));
  }
  BOOST_TEST(time_ms == founded_ms);
  BOOST_TEST(revision == store.revision());
}

BOOST_AUTO_TEST_CASE(what_other_coordinators_have_planned_is_never_skipped) {
  const Revision earlier = epoch_at(founded_ms) + 1;
  Store store;
  for (const Revision revision :
       {Revision{5}, epoch_at(founded_ms + 3) + 1, earlier, Revision{7}}) {
    store.on_planned_revision(revision);
  }
  BOOST_TEST(store.basis().skipped.from == 7U);
  BOOST_TEST(store.basis().skipped.to == earlier);
  BOOST_TEST(put_in(store, founded_ms + 9000).revision == epoch_at(founded_ms + 3) + 2);
}

BOOST_AUTO_TEST_CASE(an_epoch_soon_after_a_backup_leaves_what_is_before_it_skipped) {
  SkippedRevisions skipped{epoch_at(founded_ms), epoch_at(founded_ms + 9000)};
  skipped.leave_out(epoch_at(founded_ms + 100));
  BOOST_TEST(skipped.contains(epoch_at(founded_ms + 50)));
  BOOST_TEST(!skipped.contains(epoch_at(founded_ms + 101)));
}

BOOST_AUTO_TEST_SUITE_END()
}  // namespace kv
