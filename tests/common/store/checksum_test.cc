// StateMachine::checksum() from feature level 2 on.
#include <set>

#include <boost/test/unit_test.hpp>

#include "common/store/state_machine.h"
#include "tests/common/store/random_writes.h"

namespace kv {
BOOST_AUTO_TEST_SUITE(kv_checksum)

namespace {

constexpr Stamp second_level{.now_ms = 1'700'000'000'000, .feature_level = 2};

void apply_to(StateMachine& machine, const Entry& entry) {
  Reply reply;
  machine.apply(entry, reply);
}

void copy_by_snapshot(StateMachine& from, StateMachine& to) {
  from.begin_snapshot();
  for (Bytes chunk; !(chunk = from.next_snapshot_piece()).empty();) {
    BOOST_REQUIRE(to.restore(chunk) != StateMachine::Restored::damaged);
  }
}

Command program_of_words(const std::vector<ByteView>& words) {
  Bytes request;
  begin_request(request, {});
  append_words(request, words);
  Bytes requests;
  write_string(requests, request);
  Command command{.verb = Verb::update, .stamp = second_level};
  append_program(command.value, {.requests = requests});
  return command;
}

/// Its checksum is 0, whatever it holds.
void restore_with(StateMachine& machine, ByteView key, ByteView value) {
  Bytes chunk;
  write_string(chunk, key);
  write_string(chunk, value);
  const RestoredState state{.entries = 1,
                            .read_backup = [&](const OnChunk& on_chunk) { on_chunk(chunk); }};
  StateMachine::write_first_snapshot(state, [&](ByteView each) {
    BOOST_REQUIRE(machine.restore(each) != StateMachine::Restored::damaged);
  });
}

}  // namespace

BOOST_AUTO_TEST_CASE(it_notices_replicas_that_execute_the_same_entry_differently) {
  const std::vector<Command> commands{
      program_of_words({"INCR", "k"}),
      program_of_words({"RENAME", "k", "new"}),
      {.verb = Verb::compare_and_set, .key = "k", .expected = "1", .stamp = second_level}};
  for (const Command& command : commands) {
    std::set<std::uint64_t> checksums;
    for (const auto& [key, value] : {std::pair{"k", "1"}, {"k", "1"}, {"k", "2"}, {"other", "1"}}) {
      StateMachine machine;
      restore_with(machine, key, value);
      BOOST_REQUIRE(machine.checksum() == 0U);
      apply_to(machine, {command});
      checksums.insert(machine.checksum());
    }
    BOOST_TEST(checksums.size() == 3U);
  }
}

BOOST_AUTO_TEST_CASE(it_notices_a_flush_or_a_delete_that_erases_other_keys) {
  for (const Command& command :
       {program_of_words({"FLUSHDB"}), program_of_words({"DEL", "a", "b"})}) {
    StateMachine one;
    StateMachine other;
    restore_with(one, "a", "1");
    restore_with(other, "b", "1");
    apply_to(one, {command});
    apply_to(other, {command});
    BOOST_TEST(one.checksum() != other.checksum());
  }
}

BOOST_AUTO_TEST_CASE(it_leaves_out_what_a_read_in_the_log_finds) {
  StateMachine one;
  StateMachine other;
  restore_with(one, "a", "1");
  restore_with(other, "b", "1");
  const Entry read{{.verb = Verb::get, .key = "a", .stamp = second_level}};
  apply_to(one, read);
  apply_to(other, read);
  BOOST_TEST(one.checksum() == other.checksum());
}

BOOST_AUTO_TEST_CASE(it_tells_another_key_value_end_id_or_time) {
  const Entry first{
      {.verb = Verb::put, .origin = {"c", 2, 1}, .key = "k", .value = "v", .stamp = second_level}};
  std::vector<Entry> entries(8, first);
  entries[1].command.key = "l";
  entries[2].command.value = "w";
  entries[3].command.lives_ms = 5;
  entries[4].command.origin.client = "d";
  entries[5].command.origin.sequence = 3;
  entries[6].command.origin.first_outstanding = 2;
  entries[7].time += std::chrono::seconds{1};
  std::set<std::uint64_t> checksums;
  for (const Entry& entry : entries) {
    StateMachine machine;
    apply_to(machine, entry);
    checksums.insert(machine.checksum());
  }
  BOOST_TEST(checksums.size() == entries.size());
}

BOOST_AUTO_TEST_CASE(it_is_the_same_after_a_snapshot_and_without_watchers) {
  RandomWrites writes{1, true};
  StateMachine steady;
  StateMachine restored;
  std::vector<ChangeBatch> batches;
  for (std::uint64_t i = 1; i <= 1500; ++i) {
    Entry entry{i % 500 == 1 ? program_of_words({"FLUSHALL"}) : writes.next(4)};
    entry.command.stamp = second_level;
    entry.command.stamp.now_ms += i;
    apply_to(steady, entry);
    apply_to(restored, entry);
    BOOST_REQUIRE(steady.checksum() == restored.checksum());
    batches.clear();
    steady.take_changes(batches);
    if (i % 100 == 0) {
      copy_by_snapshot(steady, restored);
    }
  }
}

/// Release 0.3.0 gives this checksum.
BOOST_AUTO_TEST_CASE(an_entry_of_the_first_level_keeps_its_checksum) {
  StateMachine machine;
  apply_to(machine, {{.verb = Verb::put, .origin = {"c", 1, 1}, .key = "k", .value = "v"}});
  apply_to(machine, {{.verb = Verb::erase, .key = "k", .stamp = {.now_ms = 1000}}});
  BOOST_TEST(machine.checksum() == 10295735982748596487U);
}

/// Snapshots of release 0.3.0 have this fingerprint.
BOOST_AUTO_TEST_CASE(a_short_command_keeps_its_fingerprint) {
  const Command command{
      .verb = Verb::compare_and_set, .key = "key", .value = "value", .expected = "old"};
  BOOST_TEST(fingerprint_of(command) == 3926957284U);
}

BOOST_AUTO_TEST_SUITE_END()
}  // namespace kv
