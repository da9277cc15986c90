#include "phase4_paxos/requests/client_frontend.h"

#include <boost/test/unit_test.hpp>

#include "common/core/hash.h"
#include "phase4_paxos/replica/paxos_replica.h"
#include "tests/phase4_paxos/role_step.h"

namespace kv::paxos {
BOOST_AUTO_TEST_SUITE(phase4_client_frontend)

namespace {

constexpr std::uint64_t boot = 7;

Command put(const char* value, const char* client = "alice") {
  return {.verb = Verb::put, .origin = {client, 1, 1}, .key = "k", .value = value};
}

/// A frontend in its seventh boot. It hears that node 2 leads.
struct Open {
  Open() {
    frontend.start(at(0), boot);
    frontend.on_booted(boot);
    frontend.on_may_vote();
    frontend.on_leader(at(0), ballot(3, 2));
  }
  void forward_batches(std::uint64_t id, const Command& command) {
    frontend.request(at(1), {id}, command, said.output);
    frontend.tick(at(1), said.output);
  }
  /// The body of the last batch that was sent.
  Bytes batch() {
    for (const Send& send : said.effects.sends) {
      if (kind_of(send.message) == Kind::forward) {
        last = unpack_with_body<Forward>(send.message)->second;
      }
    }
    return last;
  }
  const Reply& answer() { return said.effects.answers.at(0).reply; }

  PaxosOptions options;
  Said said{one};
  ClientFrontend frontend{one, options};
  Bytes last;
};

Bytes windows_of(const BatchId& id) {
  BatchWindows windows;
  BOOST_TEST(windows.take(id));
  Bytes bytes;
  windows.encode_to(bytes);
  return bytes;
}

Replied replied(std::uint64_t its_boot, std::uint64_t number, ByteView batch) {
  return {.boot = its_boot, .number = number, .batch_hash = hash_of(batch), .replies = {Reply{}}};
}

}  // namespace

BOOST_AUTO_TEST_CASE(a_batch_comes_back_with_its_replies) {
  Open open;
  open.forward_batches(42, put("v"));
  open.frontend.on_replied(replied(boot, 1, open.batch()), open.said.output);
  BOOST_TEST((open.answer().status == Status::ok));
  BOOST_TEST(!open.frontend.is_older_copy());
}

BOOST_AUTO_TEST_CASE(a_batch_follows_the_open_one_before_it_until_that_is_given_up) {
  Open open;
  const auto follows = [&open] {
    const Bytes batch = open.batch();
    ByteView rest = batch;
    return BatchWindows{}.is_early(read_batch_id(rest).value_or(BatchId{}));
  };
  Command write = put("v", "");
  write.stamp = {.now_ms = 1000, .feature_level = level_of(Feature::ordered_writes)};
  open.forward_batches(42, write);
  BOOST_TEST(!follows());
  open.frontend.request(at(50), {43}, write, open.said.output);
  open.frontend.tick(at(50), open.said.output);
  BOOST_TEST(follows());

  open.frontend.tick(at(2) + open.options.command_timeout, open.said.output);
  BOOST_TEST((open.answer().status == Status::unknown));
  BOOST_TEST(!follows());
  open.frontend.on_replied(replied(boot, 2, open.batch()), open.said.output);
  BOOST_TEST((open.said.effects.answers.at(1).reply.status == Status::ok));
}

BOOST_AUTO_TEST_CASE(a_batch_that_has_waited_here_holds_its_budget_for_a_whole_timeout) {
  Open open;
  open.options.handed_in_bytes_max = 1;
  open.forward_batches(42, put("first", ""));
  open.forward_batches(43, put("second", ""));
  open.frontend.on_replied(replied(boot, 1, open.batch()), open.said.output);
  open.frontend.tick(at(3900), open.said.output);
  open.frontend.tick(at(100) + open.options.command_timeout, open.said.output);
  BOOST_TEST(open.said.effects.answers.size() == 1U);
  open.frontend.tick(at(3900) + open.options.command_timeout, open.said.output);
  BOOST_TEST((open.said.effects.answers.at(1).reply.status == Status::unknown));
}

BOOST_AUTO_TEST_CASE(a_write_that_times_out_behind_another_does_not_blame_a_living_leader) {
  Open open;
  open.options.handed_in_bytes_max = 1;
  open.frontend.request(at(1), {42}, put("first", ""), open.said.output);
  open.frontend.tick(at(100), open.said.output);
  open.frontend.request(at(100), {43}, put("second", ""), open.said.output);
  const Instant late = at(100) + open.options.command_timeout;
  open.frontend.on_leader(late, ballot(3, 2));
  open.frontend.tick(late, open.said.output);
  BOOST_TEST(open.answer().why == "earlier requests still wait for a majority");
}

BOOST_AUTO_TEST_CASE(a_read_that_finds_no_leader_says_so) {
  Open open;
  ClientFrontend frontend{one, open.options};
  frontend.start(at(0), boot);
  frontend.on_booted(boot);
  frontend.on_may_vote();
  frontend.request(at(1), {42}, {.verb = Verb::get, .key = "k"}, open.said.output);
  frontend.tick(at(1) + open.options.command_timeout, open.said.output);
  BOOST_TEST(open.answer().why == "there is no leader");
}

BOOST_AUTO_TEST_CASE(another_command_with_the_id_of_a_waiting_one_does_not_get_its_answer) {
  Open open;
  open.forward_batches(42, put("v"));
  const Bytes first = open.batch();
  open.forward_batches(43, put("w"));
  BOOST_TEST(open.batch() != first);
  open.frontend.on_replied(replied(boot, 1, first), open.said.output);
  BOOST_REQUIRE(open.said.effects.answers.size() == 1U);
  BOOST_TEST(open.said.effects.answers.front().request.value == 42U);
}

BOOST_AUTO_TEST_CASE(who_asks_again_while_its_operation_waits_waits_for_the_same_one) {
  Open open;
  open.forward_batches(42, put("v"));
  const Bytes once = open.batch();
  open.forward_batches(43, put("v"));
  BOOST_TEST(open.batch() == once);
  open.frontend.on_replied(replied(boot, 1, once), open.said.output);
  BOOST_TEST(open.said.effects.answers.size() == 2U);
  open.forward_batches(44, put("v"));  // nothing waits any more
  BOOST_TEST(open.batch() != once);
}

// A snapshot says that it took effect, and the log says right after it that this replica was
// removed.
BOOST_AUTO_TEST_CASE(what_took_effect_unseen_is_never_told_to_be_undone) {
  Open open;
  open.forward_batches(42, put("v"));
  open.frontend.on_learner_reset(windows_of({one, boot, 1}), open.said.output);
  open.frontend.abandon("this replica is no member", open.said.output);
  BOOST_TEST((open.answer().status == Status::unknown));
}

BOOST_AUTO_TEST_CASE(what_took_effect_unseen_is_unknown_too_when_it_times_out_before_it_left) {
  Open open;
  open.forward_batches(42, put("v"));
  open.frontend.on_learner_reset(windows_of({one, boot, 1}), open.said.output);
  open.frontend.request(at(2), {43}, put("w", "bob"), open.said.output);  // this one was never sent
  open.frontend.abandon("there is no leader", open.said.output);
  BOOST_TEST((open.answer().status == Status::unknown));
  BOOST_TEST((open.said.effects.answers.at(1).reply.status == Status::unavailable));
}

BOOST_AUTO_TEST_CASE(another_boots_batch_of_the_same_number_answers_nobody) {
  Open open;
  open.forward_batches(42, put("v"));
  open.frontend.on_replied(replied(boot, 1, "another batch"), open.said.output);
  BOOST_TEST(open.said.effects.answers.empty());
  BOOST_TEST(open.frontend.is_older_copy());
}

BOOST_AUTO_TEST_CASE(a_batch_that_was_not_handed_in_yet_shows_an_older_copy) {
  Open open;
  open.forward_batches(42, put("v"));
  open.frontend.on_replied(replied(boot, 2, "of the boot that the copy lacks"), open.said.output);
  BOOST_TEST(open.frontend.is_older_copy());
}

BOOST_AUTO_TEST_CASE(a_batch_of_a_later_boot_shows_an_older_copy) {
  Open open;
  open.frontend.on_replied(replied(boot + 1, 1, "of a later boot"), open.said.output);
  BOOST_TEST(open.frontend.is_older_copy());
}

BOOST_AUTO_TEST_CASE(a_snapshot_with_batches_of_a_later_boot_shows_an_older_copy) {
  Open open;
  open.frontend.on_learner_reset(windows_of({one, boot + 1, 1}), open.said.output);
  BOOST_TEST(open.frontend.is_older_copy());
}

BOOST_AUTO_TEST_CASE(batches_of_earlier_boots_show_nothing) {
  Open open;
  open.frontend.on_learner_reset(windows_of({one, boot - 1, 900}), open.said.output);
  open.forward_batches(42, put("v"));
  open.frontend.on_replied(replied(boot - 1, 1, "of an earlier boot"), open.said.output);
  BOOST_TEST(open.said.effects.answers.empty());
  BOOST_TEST(!open.frontend.is_older_copy());
}

namespace {

/// Replica 1 of three, in the boot that follows `records`. The test reads what it sends.
struct Third {
  explicit Third(const std::vector<Bytes>& before)
      : replica{one, {one, two, three}, {.seed = 5, .log_level = Level::error}}, records(before) {
    for (const Bytes& record : before) {
      replica.recover(record);
    }
    replica.start(at(0), out);
    take();
  }
  void take() {
    std::ranges::copy(out.records, std::back_inserter(records));
    for (const LogEvent& note : std::exchange(out.notes, {})) {
      notes += note.fields + "\n";
    }
    const std::vector<Send> sends = std::exchange(out.sends, {});
    out.clear();
    for (const Send& send : sends) {
      if (send.to == one) {
        hear(one, send.message);
      }
    }
  }
  void hear(NodeId from, const Bytes& message) {
    replica.receive(at(1), from, message, out);
    take();
  }
  /// Slot 1 has a batch of this node.
  void learn_batch_of(std::uint64_t its_boot) {
    Bytes value = begin_value({});
    append_batch(value, begin_batch({one, its_boot, 1}));
    hear(two, pack(Learned{.first = {1}, .values = {value}, .kept_from = {1}, .applied = {1}}));
  }

  PaxosReplica replica;
  std::vector<Bytes> records;
  std::string notes;
  Effects out;
};

std::vector<Bytes> records_of_first_boot() {
  return {pack(Founded{Configurations{{one, two, three}}}),
          pack(DiskRecord{.node = 1, .disk = 9, .speaks = true}), pack(Booted{1})};
}

}  // namespace

BOOST_AUTO_TEST_CASE(a_replica_on_an_older_copy_of_its_disk_is_silent_once_the_log_shows_it) {
  Third process{records_of_first_boot()};  // its second boot; the real disk had a third one
  BOOST_TEST(process.replica.may_vote());
  process.learn_batch_of(3);
  BOOST_TEST(process.replica.refuses());
  BOOST_TEST(process.notes.contains("event=refused"));
  process.replica.request(at(2), {1}, put("v"), process.out);
  BOOST_TEST((process.out.answers.at(0).reply.status == Status::unavailable));
  Third next{process.records};  // the copy has caught up, and is recognised anyway
  BOOST_TEST(!next.replica.may_vote());
}

BOOST_AUTO_TEST_CASE(a_replica_that_learns_of_its_earlier_boots_goes_on) {
  Third process{records_of_first_boot()};
  process.learn_batch_of(1);
  BOOST_TEST(!process.replica.refuses());
  BOOST_TEST(process.notes == "");
}

namespace {

Bytes value_of_batch(std::uint64_t number) {
  Bytes value = begin_value({});
  append_batch(value, begin_batch({two, 1, number}));
  return value;
}

/// Replica 1 has applied slot 1, which ballot 5 has chosen.
struct WithChosenValue : Third {
  WithChosenValue() : Third{records_of_first_boot()} {
    hear(two, pack(Accept{ballot(5, 2), {1}, {}}, value_of_batch(1)));
    hear(two, pack(Heartbeat{.ballot = ballot(5, 2), .chosen = {1}}));
  }
  bool is_contradicted() const {
    return replica.refuses() && replica.has_halted() && notes.contains("event=contradicted");
  }
};

}  // namespace

BOOST_AUTO_TEST_CASE(another_value_of_a_greater_ballot_in_a_chosen_slot_halts_the_replica) {
  WithChosenValue process;
  process.hear(three, pack(Accept{ballot(4, 3), {1}, {}}, value_of_batch(2)));
  process.hear(three, pack(Accept{ballot(6, 3), {1}, {}}, value_of_batch(1)));
  BOOST_TEST(!process.replica.refuses());
  process.hear(three, pack(Accept{ballot(7, 3), {1}, {}}, value_of_batch(2)));
  BOOST_TEST(process.is_contradicted());
  const Third restarted{process.records};
  BOOST_TEST(*restarted.replica.learner()->value_at({1}) == value_of_batch(1));
}

BOOST_AUTO_TEST_CASE(another_chosen_value_from_a_learner_halts_the_replica) {
  WithChosenValue process;
  Learned learned{.first = {1}, .values = {value_of_batch(1)}, .kept_from = {1}, .applied = {1}};
  process.hear(three, pack(learned));
  BOOST_TEST(!process.replica.refuses());
  learned.values = {value_of_batch(2)};
  process.hear(three, pack(learned));
  BOOST_TEST(process.is_contradicted());
}

BOOST_AUTO_TEST_SUITE_END()
}  // namespace kv::paxos
