// A store on its way through a backup: frozen, written as a file, read, and restored.
#include <algorithm>
#include <string>

#include <boost/test/unit_test.hpp>

#include "common/storage/backup_format.h"
#include "common/store/backup/backup_source.h"
#include "common/store/backup/restored_state.h"
#include "common/store/store.h"
#include "tests/must.h"

namespace kv {
BOOST_AUTO_TEST_SUITE(backup_frozen_store)

namespace {

constexpr std::uint64_t start_ms = 1'900'000'000'000;

Reply apply_at(Store& store, Command command, std::uint64_t now_ms = start_ms) {
  command.stamp.now_ms = now_ms;
  Reply reply;
  store.apply(command, reply);
  return reply;
}

Reply put_at(Store& store, const std::string& key, const std::string& value,
             std::uint64_t now_ms = start_ms) {
  return apply_at(store, {.verb = Verb::put, .key = key, .value = value, .wants_revision = true},
                  now_ms);
}

Reply step_at(Store& store, const BackupStep& step, std::uint64_t now_ms = start_ms) {
  return apply_at(store, command_of(step), now_ms);
}

/// Several chunks.
void fill_large(Store& store, char byte) {
  for (int i = 0; i < 200; ++i) {
    put_at(store, "k" + std::to_string(i), std::string(3000, byte));
  }
}

/// Step 0 of backup `id` has returned `first`.
Bytes file_after(Store& store, std::uint64_t id, const Reply& first, FeatureLevel level = 1) {
  wire::BackupWriter writer;
  BackupChunk chunk = backup_chunk_of(first.value).value_or(BackupChunk{});
  Bytes file = writer.head({.phase = 5, .feature_level = level, .moment = chunk.moment});
  for (std::uint64_t number = 1; !chunk.is_last; ++number) {
    const Reply reply = step_at(store, {id, number});
    BOOST_REQUIRE(reply.status == Status::ok);
    chunk = backup_chunk_of(reply.value).value_or(BackupChunk{});
    file += writer.chunk(chunk.entries);
  }
  return file + writer.end();
}

Result<wire::BackupSummary> read_file(
    const Bytes& file, const OnChunk& on_chunk = [](ByteView) {}) {
  return wire::read_backup(
      [&file](std::uint64_t offset, std::size_t count) -> Result<Bytes> {
        return file.substr(std::min<std::size_t>(offset, file.size()), count);
      },
      on_chunk);
}

void restore_into(Store& store, const Bytes& file) {
  const RestoredState state{
      .revision = restored_revision(must(read_file(file)).head.moment, 0),
      .read_backup = [&file](const OnChunk& on_chunk) { must(read_file(file, on_chunk)); }};
  state.write_store([&store](ByteView chunk) { BOOST_REQUIRE(store.restore_chunk(chunk)); });
}

Bytes small_file(FeatureLevel level = 1) {
  Store store;
  put_at(store, "colour", "blue");
  return file_after(store, 1, step_at(store, {1, 0}), level);
}

}  // namespace

BOOST_AUTO_TEST_CASE(the_copy_is_of_its_first_step_beside_writes_and_other_snapshots) {
  Store store;
  fill_large(store, 'a');
  store.begin_snapshot(0);
  const Reply first = step_at(store, {7, 0});
  store.begin_snapshot(1);
  fill_large(store, 'b');
  store.end_snapshot(0);
  Store restored;
  restore_into(restored, file_after(store, 7, first));
  BOOST_TEST(store.snapshot_open(1));
  BOOST_TEST(restored.size() == 200U);
  for (int i = 0; i < 200; ++i) {
    BOOST_REQUIRE(restored.get("k" + std::to_string(i)) == std::string(3000, 'a'));
  }
}

BOOST_AUTO_TEST_CASE(only_the_latest_chunk_can_be_repeated) {
  Store store;
  fill_large(store, 'a');
  step_at(store, {7, 0});
  const Reply one = step_at(store, {7, 1});
  BOOST_TEST((step_at(store, {7, 1}) == one));
  BOOST_TEST((step_at(store, {7, 3}).status == Status::bad_request));
  BOOST_TEST((step_at(store, {7, 0}).status == Status::bad_request));
  BOOST_TEST((step_at(store, {8, 2}).status == Status::not_found));
  BOOST_TEST((step_at(store, {0, 0}).status == Status::bad_request));
  BOOST_TEST((step_at(store, {7, 2}).status == Status::ok));
  store.clear();
  BOOST_TEST((step_at(store, {7, 3}).status == Status::not_found));
}

BOOST_AUTO_TEST_CASE(a_backup_that_stalls_gives_way_to_the_next) {
  Store store;
  fill_large(store, 'a');
  step_at(store, {7, 0});
  const std::uint64_t later_ms = start_ms + backup_yields_after_ms;
  BOOST_TEST((step_at(store, {8, 0}, later_ms - 1).status == Status::unavailable));
  BOOST_TEST((step_at(store, {9, 0}, later_ms).status == Status::ok));
  BOOST_TEST((step_at(store, {7, 1}, later_ms).status == Status::not_found));
}

BOOST_AUTO_TEST_CASE(a_sweep_drops_a_copy_whose_reader_only_repeats_itself) {
  Store store;
  fill_large(store, 'a');
  step_at(store, {7, 0});
  step_at(store, {7, 1});
  const std::uint64_t later_ms = start_ms + backup_idle_ms_max;
  BOOST_TEST((step_at(store, {7, 1}, later_ms - 1).status == Status::ok));
  apply_at(store, command_of(Scan{.which = Scan::Which::due}), later_ms);
  BOOST_TEST(!store.snapshot_open(BackupSource::snapshot_handle));
  BOOST_TEST((step_at(store, {7, 2}, later_ms).status == Status::not_found));
}

BOOST_AUTO_TEST_CASE(each_restore_of_one_backup_has_revisions_above_the_one_before) {
  const Bytes file = small_file();
  Revision highest = 1'000'000'000'000;  // the lost cluster went on after the backup
  for (const std::uint64_t now_ms : {start_ms + 1000, start_ms + 1001}) {
    Store store;
    restore_into(store, file);
    BOOST_TEST(store.find("colour").revision > 1'000'000'000'000U);
    BOOST_TEST(store.find("absent").revision > 1'000'000'000'000U);
    BOOST_TEST(put_at(store, "lock", "mine", now_ms).revision > highest);
    for (int i = 0; i < 100; ++i) {
      highest = put_at(store, "lock", "mine", now_ms).revision;
    }
  }
  BOOST_TEST(highest < Revision{1} << 53);
}

BOOST_AUTO_TEST_CASE(a_snapshot_keeps_the_wait_for_the_epoch_and_the_first_write_needs_the_time) {
  Store restored;
  restore_into(restored, small_file());
  restored.begin_snapshot();
  Store copy;
  for (Bytes chunk; restored.next_snapshot_piece(chunk, 4096);) {
    BOOST_REQUIRE(copy.restore_chunk(chunk));
  }
  BOOST_TEST((put_at(copy, "k", "v", Stamp::time_unknown).status == Status::aborted));
  BOOST_TEST(put_at(copy, "k", "v", start_ms + 5).revision == epoch_at(start_ms + 5) + 1);
  BOOST_TEST(put_at(copy, "k", "v", start_ms + 9).revision == epoch_at(start_ms + 5) + 2);
}

BOOST_AUTO_TEST_CASE(a_store_that_commits_the_first_write_of_another_shares_its_epoch) {
  Store store;
  restore_into(store, small_file());
  const Revision first = epoch_at(start_ms + 5) + 1;
  store.commit({.now_ms = start_ms + 5, .revision = first, .writes = {{"k", "v", first}}});
  BOOST_TEST(put_at(store, "k", "w", start_ms + 9000).revision == first + 1);
}

BOOST_AUTO_TEST_CASE(a_file_tells_the_time_of_its_last_write) {
  Store store;
  put_at(store, "k", "v", start_ms - 7);
  const Bytes file = file_after(store, 1, step_at(store, {1, 0}));
  BOOST_TEST(must(read_file(file)).last_write_ms == start_ms - 7);
}

BOOST_AUTO_TEST_CASE(a_file_that_is_cut_changed_or_longer_is_refused) {
  const Bytes file = small_file();
  BOOST_TEST(must(read_file(file)).bytes == file.size());
  BOOST_TEST(!read_file(file + "x"));
  for (std::size_t at = 0; at < file.size(); ++at) {
    Bytes changed = file;
    changed[at] = static_cast<char>(changed[at] ^ 1);
    BOOST_TEST((!read_file(changed) && !read_file(file.substr(0, at))), "at byte " << at);
  }
}

BOOST_AUTO_TEST_CASE(a_file_of_a_higher_feature_level_or_with_wrong_counts_is_refused) {
  BOOST_TEST(read_file(small_file(newest_feature_level + 1)).error().message.contains("newer"));
  wire::BackupWriter writer;
  const Bytes head = writer.head({.moment = {.items = 1, .entries = 1}});
  BOOST_TEST(read_file(head + writer.end()).error().message.contains("other entries"));
}

BOOST_AUTO_TEST_SUITE_END()
}  // namespace kv
