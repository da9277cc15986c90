// Raft, section 7: a follower that is too far behind gets the state. Also: are the states equal?
#include <algorithm>

#include <boost/test/unit_test.hpp>

#include "tests/phase5_raft/raft_group.h"
#include "tests/tight_memory.h"

namespace kv::raft {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

/// 1 leads, and 3 has acknowledged so many chunks of a snapshot of its state.
void send_snapshot_up_to(RaftGroup& group, std::uint64_t chunks) {
  BOOST_REQUIRE(group.make_leader(1));
  group.cut(3);
  for (int i = 0; i < 800; ++i) {
    group.put(1, "k" + std::to_string(i), std::string(2000, 'v'));
    group.settle();
  }
  group.heal();
  std::uint64_t wanted = 0;
  for (int i = 0; i < 100'000 && wanted < chunks; ++i) {
    if (group.mail().empty()) {
      group.nudge(1);
      continue;
    }
    const auto message = decode_message(group.mail().front().message);
    if (message && std::holds_alternative<Installed>(*message)) {
      wanted = std::max(wanted, std::get<Installed>(*message).next);
    }
    group.deliver_one();
  }
  BOOST_REQUIRE(wanted == chunks);
}

RaftReplicaOptions one_chunk_at_a_time() {
  RaftReplicaOptions options;
  options.log_bytes_kept = 1024;
  options.snapshot_chunks_in_flight_max = 1;
  return options;
}

/// Stands for 1 MiB in small_log_limits().
constexpr std::size_t long_value_bytes = 8 * 1024;

RaftReplicaOptions small_log_limits() {
  RaftReplicaOptions options;
  options.log_bytes_worth = 2 * long_value_bytes;
  options.log_bytes_kept = 16 * long_value_bytes;
  options.commit_lag_bytes_max = 64 * long_value_bytes;
  options.transfer_log_bytes_max = 256 * long_value_bytes;
  return options;
}

void write_long_values(RaftGroup& group, std::uint32_t node, int count) {
  for (int i = 0; i < count; ++i) {
    group.put(node, "k", std::string(long_value_bytes, 'v'));
    group.run(milliseconds{10});
  }
}

}  // namespace

BOOST_AUTO_TEST_SUITE(phase5_snapshot)

BOOST_AUTO_TEST_CASE(a_follower_whose_next_entry_is_gone_gets_the_state_in_chunks) {
  RaftReplicaOptions options;
  options.log_bytes_kept = 1024;
  RaftGroup group{3, options};
  BOOST_REQUIRE(group.make_leader(1));
  group.cut(3);
  for (int i = 0; i < 400; ++i) {
    group.put(1, "k" + std::to_string(i), std::string(2000, 'v'));
    group.settle();
  }
  BOOST_TEST((group.raft(1).log().base() > group.raft(3).log().last()));
  group.heal();
  group.run(seconds{2});
  BOOST_TEST((group.raft(3).commit() == group.raft(1).commit()));
  BOOST_TEST(group.replica(3).raft_store()->checksum() ==
             group.replica(1).raft_store()->checksum());
  const RequestId read = group.get(3, "k7");
  group.settle();
  BOOST_TEST(group.is(read, Status::ok, std::string(2000, 'v')));
  group.restart(3);
  group.run(seconds{1});
  BOOST_TEST(group.replica(3).raft_store()->checksum() ==
             group.replica(1).raft_store()->checksum());
}

BOOST_AUTO_TEST_CASE(a_follower_whose_state_is_in_doubt_sends_no_snapshot_after_its_election) {
  RaftReplicaOptions options;
  options.log_bytes_kept = 1024;
  RaftGroup group{3, options};
  const auto give_verdict = [&group](std::uint32_t node, DataVerdict verdict) {
    group.step(node, [verdict](RaftReplica& replica, Instant now, Effects& out) {
      replica.on_verdict(now, verdict, out);
    });
  };
  const auto has_begun_a_snapshot = [&group] {
    return std::ranges::any_of(group.notes(), [](const NotedLine& line) {
      return line.fields.contains("event=image_begins");
    });
  };
  BOOST_REQUIRE(group.make_leader(1));
  group.cut(3);
  for (int i = 0; i < 400; ++i) {
    group.put(1, "k" + std::to_string(i), std::string(2000, 'v'));
    group.settle();
  }
  BOOST_REQUIRE(group.raft(2).log().base() > group.raft(3).log().last());
  give_verdict(2, DataVerdict::disputed);

  group.crash(1);
  group.heal();
  group.notes().clear();
  BOOST_REQUIRE(group.make_leader(2));
  group.run(seconds{1});
  BOOST_REQUIRE(group.raft(2).leads());
  BOOST_TEST(!has_begun_a_snapshot());
  BOOST_TEST((group.raft(3).commit() < group.raft(2).log().base()));

  give_verdict(2, DataVerdict::sound);
  group.run(seconds{1});
  BOOST_TEST(has_begun_a_snapshot());
  BOOST_TEST((group.raft(3).commit() == group.raft(2).log().last()));
}

BOOST_AUTO_TEST_CASE(a_follower_that_restarts_goes_on_with_the_chunk_it_wanted) {
  RaftGroup group{3, one_chunk_at_a_time()};
  send_snapshot_up_to(group, 3);
  group.restart(3);
  group.notes().clear();
  group.run(seconds{2});
  BOOST_TEST((group.raft(3).commit() == group.raft(1).commit()));
  for (const NotedLine& line : group.notes()) {
    BOOST_TEST(!line.fields.contains("event=image_begins"));
  }
}

BOOST_AUTO_TEST_CASE(
    no_local_snapshot_is_taken_in_the_middle_of_a_transfer_after_a_restart_either) {
  RaftGroup group{3, one_chunk_at_a_time()};
  send_snapshot_up_to(group, 3);
  BOOST_TEST(!group.snapshot(3));
  group.restart(3);
  BOOST_TEST(!group.snapshot(3));
}

BOOST_AUTO_TEST_CASE(a_late_chunk_of_the_leaders_snapshot_is_no_record_after_a_local_snapshot) {
  RaftGroup group{3, one_chunk_at_a_time()};
  send_snapshot_up_to(group, 3);
  const auto late = group.take_mail<InstallSnapshot>(1, 3);
  BOOST_REQUIRE((late && late->number == 3U));
  group.cut(3);
  group.run(seconds{6});  // the snapshot is given up
  BOOST_REQUIRE(group.snapshot(3));
  group.heal();
  group.post(1, 3, *late);
  group.deliver_one();
  group.restart(3);
  group.run(seconds{2});
  BOOST_TEST((group.raft(3).commit() == group.raft(1).commit()));
}

BOOST_AUTO_TEST_CASE(a_replica_is_where_it_was_after_its_own_snapshot) {
  RaftGroup group{3};
  BOOST_REQUIRE(group.make_leader(1));
  for (int i = 0; i < 50; ++i) {
    group.put(1, "k" + std::to_string(i), "v");
  }
  group.settle();
  group.cut(2);
  group.cut(3);
  group.put(1, "open", "v");  // in the log, not committed
  group.settle();
  const std::uint64_t checksum = group.replica(1).raft_store()->checksum();
  BOOST_REQUIRE(group.snapshot(1));
  group.restart(1);
  BOOST_TEST(group.replica(1).raft_store()->checksum() == checksum);
  BOOST_TEST((group.raft(1).log().last() == Index{52}));
  BOOST_TEST((group.raft(1).term() == Term{1}));
  group.heal();
  BOOST_TEST(group.elect() != 0U);
  group.run(seconds{1});
  BOOST_TEST(group.replica(2).raft_store()->checksum() ==
             group.replica(1).raft_store()->checksum());
}

BOOST_AUTO_TEST_CASE(what_a_sent_snapshot_stands_for_is_not_waited_for_though_the_log_is_kept) {
  RaftGroup group{3};
  BOOST_REQUIRE(group.make_leader(1));
  group.cut(2, 1);
  group.cut(3, 1);
  const RequestId put = group.put(1, "k", "v");
  group.settle();
  // Another replica leads, has committed it, and is far ahead of what 1 knows to be committed.
  BOOST_REQUIRE(group.raft(2).log().last() == Index{2});
  group.post(2, 1, AppendEntries{.term = {2}, .previous = {2}, .previous_term = {1}});
  StateMachine theirs;
  theirs.begin_snapshot();
  InstallSnapshot install{.term = {2},
                          .snapshot = 1,
                          .last_index = {2},
                          .last_term = {1},
                          .membership = group.raft(1).membership()};
  for (install.chunk = theirs.next_snapshot_piece(); !install.chunk.empty();
       install.chunk = theirs.next_snapshot_piece()) {
    group.post(2, 1, install);
    ++install.number;
  }
  group.heal();
  for (std::uint64_t i = 0; i < install.number + 1; ++i) {
    group.deliver_one();
  }
  BOOST_TEST((group.raft(1).log().base() == Index{2}));
  BOOST_REQUIRE(group.answer(put) != nullptr);
  BOOST_TEST((group.answer(put)->status == Status::unknown));
}

// --- divergence ----------------------------------------------------------------------------------

BOOST_AUTO_TEST_CASE(a_state_that_differs_from_the_leaders_is_noted_and_serves_no_more) {
  RaftReplicaOptions options;
  options.sample_every = 4;
  RaftGroup group{3, options};
  BOOST_REQUIRE(group.make_leader(1));
  for (int i = 0; i < 10; ++i) {
    group.put(1, "k", std::to_string(i));
    group.settle();
  }
  group.run(std::chrono::milliseconds{200});
  group.post(
      1, 2,
      AppendEntries{
          .term = {1}, .previous = {11}, .previous_term = {1}, .sampled = {8}, .checksum = 0xbad});
  group.notes().clear();
  group.settle();
  // It was compared before, and the same sample is not compared twice. The next one is.
  for (int i = 0; i < 4; ++i) {
    group.put(1, "k", "more");
  }
  group.run(std::chrono::milliseconds{60});
  group.post(1, 2, AppendEntries{.term = {1}, .sampled = {4}, .checksum = 0xbad});
  group.settle();
  BOOST_REQUIRE(!group.notes().empty());
  BOOST_TEST(group.notes().back().fields.contains("event=divergence"));
  const RequestId read = group.get(2, "k");
  BOOST_TEST(group.is(read, Status::unavailable));
}

BOOST_AUTO_TEST_CASE(writes_continue_while_a_follower_receives_a_snapshot_slowly) {
  RaftReplicaOptions options;
  options.log_bytes_kept = options.log_bytes_worth = 64 * 1024;
  options.commit_lag_bytes_max = 256 * 1024;
  options.transfer_log_bytes_max = 512 * 1024;
  RaftGroup group{3, options};
  BOOST_REQUIRE(group.make_leader(1));
  group.crash(3);
  const std::string value(10'000, 'v');
  for (int i = 0; i < 100; ++i) {
    group.put(1, "k" + std::to_string(i), value);
    group.run(milliseconds{1});
  }
  group.start(3);
  BOOST_REQUIRE(group.run_until([&] { return group.raft(1).sending_snapshot(); }));
  group.crash(3);  // the leader waits for it for a while
  for (int i = 0; i < 200; ++i) {
    const RequestId put = group.put(1, "k" + std::to_string(i % 100), value);
    group.run(milliseconds{1});
    BOOST_TEST(group.is(put, Status::ok), "write " << i << " of two megabytes");
  }
  BOOST_TEST(group.raft(1).sending_snapshot());
  BOOST_TEST(group.raft(1).log().bytes() < 700U * 1024);
}

BOOST_AUTO_TEST_CASE(a_leader_that_lacks_memory_keeps_no_log_for_the_receiver_of_a_snapshot) {
  const RaftReplicaOptions options = small_log_limits();
  const TightMemory tight;
  RaftGroup group{3, options};
  BOOST_REQUIRE(group.make_leader(1));
  group.cut(3);
  write_long_values(group, 1, 40);
  group.heal();
  BOOST_REQUIRE(group.run_until([&] { return group.raft(1).sending_snapshot(); }));
  group.cut(3);
  write_long_values(group, 1, 50);
  BOOST_TEST(group.raft(1).log().bytes() <= 2 * options.log_bytes_kept);
  group.heal();
  BOOST_TEST(group.run_until([&] { return group.raft(3).commit() == group.raft(1).commit(); }));
}

BOOST_AUTO_TEST_CASE(writes_continue_after_a_snapshot_transfer_for_which_much_log_was_kept) {
  for (const bool is_taken : {false, true}) {
    RaftGroup group{3, small_log_limits()};
    BOOST_REQUIRE(group.make_leader(1));
    group.cut(3);
    write_long_values(group, 1, 40);
    group.heal();
    BOOST_REQUIRE(group.run_until([&] { return group.raft(1).sending_snapshot(); }));
    group.cut(3);
    write_long_values(group, 1, 100);
    if (is_taken) {
      group.heal();
    }
    group.run(seconds{60});
    BOOST_REQUIRE(!group.raft(1).sending_snapshot());
    for (const std::uint32_t node : {1U, 2U}) {
      const RequestId put = group.put(node, "k", "v");
      group.run(seconds{5});
      BOOST_TEST(group.is(put, Status::ok), group.answer(put)->why);
    }
  }
}

BOOST_AUTO_TEST_CASE(a_leader_writes_its_snapshot_while_it_sends_one_to_a_peer) {
  RaftGroup group{3, one_chunk_at_a_time()};
  send_snapshot_up_to(group, 2);
  BOOST_REQUIRE(group.raft(1).sending_snapshot());
  group.put(1, "k0", "changed since");
  BOOST_TEST(group.snapshot(1));
  BOOST_TEST(group.raft(1).sending_snapshot());
  group.run(seconds{2});
  BOOST_TEST(group.replica(3).raft_store()->checksum() ==
             group.replica(1).raft_store()->checksum());
  group.restart(1);
  group.run(seconds{2});
  BOOST_TEST(group.replica(1).raft_store()->checksum() ==
             group.replica(3).raft_store()->checksum());
}

BOOST_AUTO_TEST_CASE(
    a_local_snapshot_that_had_to_wait_for_a_transfer_goes_before_the_next_transfer) {
  RaftGroup group{3, one_chunk_at_a_time()};
  send_snapshot_up_to(group, 2);
  BOOST_TEST(!group.snapshot(3));
  auto next = group.take_mail<InstallSnapshot>(1, 3);
  BOOST_REQUIRE(next.has_value());
  next->snapshot += 1;  // its leader starts again
  next->number = 0;
  group.post(1, 3, *next);
  group.settle();
  BOOST_TEST(group.snapshot(3));
  group.run(seconds{12});
  BOOST_TEST(group.replica(3).raft_store()->checksum() ==
             group.replica(1).raft_store()->checksum());
}

BOOST_AUTO_TEST_CASE(
    a_follower_whose_tail_is_too_long_for_a_local_snapshot_takes_the_leaders_next_one) {
  constexpr std::size_t value_bytes = 8 * 1024;
  RaftReplicaOptions options;
  options.log_bytes_kept = 16 * value_bytes;
  options.snapshot_tail_bytes_max = 64 * value_bytes;
  RaftGroup group{3, options};
  const auto write = [&](std::uint32_t node, int count) {
    for (int i = 0; i < count; ++i) {
      group.put(node, "k" + std::to_string(i), std::string(value_bytes, 'v'));
      group.settle();
    }
  };
  BOOST_REQUIRE(group.make_leader(3));
  group.cut(3);
  write(3, 65);  // never committed
  BOOST_REQUIRE(group.make_leader(1));
  write(1, 40);
  group.heal();
  BOOST_REQUIRE(group.run_until([&] { return group.raft(3).receiving_snapshot(group.clock(3)); }));
  BOOST_TEST(!group.snapshot(3));
  group.cut(3);
  group.run(seconds{6});  // the snapshot is given up
  group.heal();
  for (int i = 0; i < 30 && !group.snapshot(3); ++i) {
    group.run(seconds{1});
  }
  BOOST_TEST(group.raft(3).commit().value == group.raft(1).commit().value);
}

BOOST_AUTO_TEST_CASE(
    a_snapshot_transfer_continues_while_its_bytes_arrive_though_the_election_timer_ran_out) {
  RaftReplicaOptions options;
  options.log_bytes_kept = 1024;
  RaftGroup group{3, options};
  BOOST_REQUIRE(group.make_leader(1));
  group.cut(3);
  for (int i = 0; i < 40; ++i) {
    group.put(1, "k" + std::to_string(i), std::string(64 * 1024, 'v'));
    group.settle();
  }
  group.heal();
  BOOST_REQUIRE(group.run_until([&] { return group.raft(3).receiving_snapshot(group.clock(3)); }));
  group.cut(3);
  for (int i = 0; i < 4; ++i) {
    group.run(seconds{3});
    Effects effects;
    group.replica(3).receive(group.clock(3), NodeId{1}, wire::encode_link_signal({}), effects);
  }
  BOOST_TEST((group.raft(3).role() == Role::pre_candidate));
  BOOST_TEST(group.raft(3).receiving_snapshot(group.clock(3)));
}

BOOST_AUTO_TEST_SUITE_END()

}  // namespace kv::raft
