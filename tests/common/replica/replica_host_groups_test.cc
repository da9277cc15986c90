// Tests two features that a protocol may request from its host: groups of commands, and answers
// that don't wait for the journal.
#include <atomic>
#include <future>
#include <memory>
#include <string>
#include <vector>

#include <boost/test/unit_test.hpp>

#include "common/kv/command_group.h"
#include "common/store/state_machine.h"
#include "tests/common/replica/running_host.h"

namespace kv {
namespace {

/// A Replica that executes each request at once, and records how many commands the request had.
class GroupingReplica : public ScriptedReplica, public Members {
 public:
  explicit GroupingReplica(FeatureLevel level) : level_(level) {}

  void request(Instant, RequestId id, const Command& command, Effects& out) override {
    if (command.key == "hold") {
      is_held.set_value();
      resumes.get_future().wait();
    } else if (command.verb != Verb::ping) {
      requests += std::string{name_of(command.verb)} + std::to_string(commands_in(command)) + " ";
    }
    Reply& reply = out.answers.emplace_back(Answer{id, {}}).reply;
    if (refuses_groups && is_group(command.verb)) {
      reply = {.status = Status::unknown, .why = "lost"};
    } else if (changes_something(command.verb)) {
      out.records.emplace_back("record");
      machine_.apply({.command = command}, reply);
    } else {
      machine_.read(command, reply);
    }
  }
  bool answers_need_records() const override { return false; }
  bool takes_groups() const override { return true; }
  MemberList members() const override { return {.members = {}, .feature_level = level_}; }
  std::uint64_t members_version() const override { return 1; }
  void change_members(Instant, RequestId, const MemberChange&, Effects&) override {}

  std::promise<void> is_held;
  std::promise<void> resumes;
  std::string requests;  // read this only after the requests are answered
  bool refuses_groups = false;

 private:
  const FeatureLevel level_;
  StateMachine machine_;
};

struct GroupingHost {
  explicit GroupingHost(FeatureLevel level = newest_feature_level) {
    auto made = std::make_unique<GroupingReplica>(level);
    replica = made.get();
    auto options = running.options();
    options.requests_max = 10;
    options.stamp = [this](auto&&...) { return Stamp{.now_ms = now_ms}; };
    BOOST_REQUIRE(running.start(std::move(made), std::move(options)));
    running.ask({.verb = Verb::ping});  // after its first turn, the host knows the feature level
  }

  /// Submits the commands while the host's loop is blocked in another request, so that they all
  /// wait in its queue together. Returns their replies.
  std::vector<Reply> ask_together(const std::vector<Command>& commands) {
    const auto held = running.submit(get("hold"));
    replica->is_held.get_future().wait();
    std::vector<std::future<Reply>> futures;
    futures.reserve(commands.size());
    for (const Command& command : commands) {
      futures.push_back(running.submit(command));
    }
    replica->resumes.set_value();
    std::vector<Reply> replies;
    replies.reserve(futures.size());
    for (std::future<Reply>& each : futures) {
      replies.push_back(each.get());
    }
    return replies;
  }

  std::atomic<std::uint64_t> now_ms{1'800'000'000'000};
  MemoryDisk disk;
  Running running{disk};
  GroupingReplica* replica = nullptr;
};

Command swap_of(const std::string& expected, const std::string& value) {
  Command command = put("k", value);
  command.verb = Verb::compare_and_set;
  command.expected = expected;
  return command;
}

}  // namespace

BOOST_AUTO_TEST_SUITE(host_groups)

BOOST_AUTO_TEST_CASE(commands_that_wait_together_form_one_group_and_each_gets_its_own_reply) {
  GroupingHost host;
  const auto replies =
      host.ask_together({put("k", "1"), get("k"), swap_of("0", "2"), get("x"), swap_of("1", "3")});
  BOOST_TEST(host.replica->requests == "write_group3 read_group2 ");
  BOOST_TEST((replies[0].status == Status::ok && replies[2].status == Status::conflict));
  BOOST_TEST((replies[4].status == Status::ok && replies[3].status == Status::not_found));
  BOOST_TEST(replies[1].value == "3");
  BOOST_TEST(host.running.host->counts().write_requests.read() == 3U);
}

BOOST_AUTO_TEST_CASE(no_write_overtakes_an_earlier_write_that_is_too_long_for_a_group) {
  GroupingHost host;
  host.ask_together({put("k", "1"), put("k", std::string(grouped_command_bytes_max, 'v')),
                     put("k", "3"), put("j", "4")});
  BOOST_TEST(host.replica->requests == "put1 put1 write_group2 ");
  BOOST_TEST(host.running.ask(get("k")).value == "3");
}

BOOST_AUTO_TEST_CASE(
    at_feature_level_1_commands_reach_the_replica_only_singly_and_never_as_a_group) {
  GroupingHost host{first_feature_level};
  const auto replies = host.ask_together({put("k", "1"), put("j", "2"), begin_group(put("i", ""))});
  BOOST_TEST(host.replica->requests == "put1 put1 ");
  BOOST_TEST((replies[2].status == Status::bad_request));
}

BOOST_AUTO_TEST_CASE(when_a_group_fails_each_of_its_commands_gets_that_failure) {
  GroupingHost host;
  host.replica->refuses_groups = true;
  for (const Reply& reply : host.ask_together({put("k", "1"), put("j", "2")})) {
    BOOST_TEST((reply.status == Status::unknown && reply.why == "lost"));
  }
}

BOOST_AUTO_TEST_CASE(each_command_of_a_group_counts_against_the_limit_on_unanswered_requests) {
  GroupingHost host;
  const auto replies = host.ask_together(std::vector(12, put("k", "v")));
  BOOST_TEST(host.replica->requests == "write_group9 ");
  BOOST_TEST((replies[8].status == Status::ok && replies[9].status == Status::unavailable));
}

// A read that finds an expired item is submitted again as an `expire`, which erases the item.
BOOST_AUTO_TEST_CASE(only_the_read_of_an_expired_item_is_resubmitted_from_its_group) {
  GroupingHost host;
  Command mortal = put("old", "1");
  mortal.lives_ms = 10;
  host.running.ask(mortal);
  host.running.ask(put("k", "2"));
  host.now_ms += 20;
  const auto replies = host.ask_together({get("old"), get("k")});
  BOOST_TEST(host.replica->requests == "put1 put1 read_group2 expire1 ");
  BOOST_TEST((replies[0].status == Status::not_found && replies[1].value == "2"));
}

BOOST_AUTO_TEST_CASE(a_group_is_split_into_single_commands_while_the_cluster_time_is_unknown) {
  GroupingHost host;
  host.running.ask(put("k", "1"));
  host.now_ms = Stamp::time_unknown;
  const auto replies = host.ask_together({put("k", "2"), put("j", "3")});
  BOOST_TEST(host.replica->requests == "put1 put1 put1 ");
  BOOST_TEST((replies[0].status == Status::ok && replies[1].status == Status::ok));
}

BOOST_AUTO_TEST_CASE(a_group_that_contains_a_retry_is_split_into_single_commands) {
  GroupingHost host;
  Command first = put("k", "1");
  first.origin = {.client = "c", .sequence = 1};
  Command second = put("k", "2");
  second.origin = {.client = "c", .sequence = 2};
  host.running.ask(first);
  host.ask_together({second, first});
  BOOST_TEST(host.replica->requests == "put1 put1 put1 ");
  BOOST_TEST(host.running.ask(get("k")).value == "2");
}

// GroupingReplica allows this by returning false from answers_need_records().
BOOST_AUTO_TEST_CASE(a_protocol_may_let_the_host_answer_a_write_before_the_local_sync) {
  GroupingHost host;
  host.disk.hold_syncs();
  BOOST_TEST((host.running.ask(put("k", "1")).status == Status::ok));
  BOOST_TEST(host.running.host->disk_state().records_wait);
  host.disk.release_syncs();
}

BOOST_AUTO_TEST_SUITE_END()

}  // namespace kv
