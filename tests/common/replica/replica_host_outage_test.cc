// Tests the host's answers while too many replicas are missing, and before the first member list.
#include <atomic>
#include <semaphore>

#include <boost/test/unit_test.hpp>

#include "tests/common/replica/running_host.h"

namespace kv {
namespace {

/// A host whose Replica answers pings, aborts deletes, and never answers any other request.
struct HostInOutage {
  explicit HostInOutage(bool refuses) {
    auto replica = std::make_unique<ScriptedReplica>();
    replica->on_request = [this](RequestId id, const Command& command, Effects& out) {
      if (command.verb == Verb::ping) {
        out.answers.push_back({id, {}});
      } else if (command.verb == Verb::erase) {
        out.answers.push_back({id, {.status = Status::aborted, .why = "the key is busy"}});
      }
      given.release();
    };
    auto options = running.options();
    options.request_timeout = std::chrono::hours{1};
    options.drain_timeout = {};
    options.outage_ask_again = std::chrono::milliseconds{1};
    options.serving = [](const Replica&) { return false; };
    options.outage = [this, refuses](const MemberList&) {
      return missing ? host::Outage{.why = "3 is missing", .refuses = refuses} : host::Outage{};
    };
    BOOST_REQUIRE(running.start(std::move(replica), std::move(options)));
  }

  std::atomic<bool> missing = false;
  std::counting_semaphore<> given{0};
  MemoryDisk disk;
  Running running{disk};
};

Command numbered_put(std::uint64_t sequence) {
  return {.verb = Verb::put, .origin = {.client = "c", .sequence = sequence}, .key = "k"};
}

Reply missing_three(Status status) {
  return {.status = status, .why = "3 is missing"};
}

/// A Replica that waits for its first member list until it gets a ping. Each answer holds the keys
/// of all requests so far, followed by the feature level of the command's stamp.
class FoundingReplica : public ScriptedReplica, public Members {
 public:
  void request(Instant, RequestId id, const Command& command, Effects& out) override {
    is_founded_ = is_founded_ || command.verb == Verb::ping;
    keys_ += command.key;
    out.answers.push_back({id, {.value = keys_ + std::to_string(command.stamp.feature_level)}});
  }
  MemberList members() const override {
    return {.members = {}, .feature_level = is_founded_ ? 2U : 1U};
  }
  std::uint64_t members_version() const override { return is_founded_ ? 2 : 1; }
  bool awaits_feature_level() const override { return !is_founded_; }
  void change_members(Instant, RequestId, const MemberChange&, Effects&) override {}

 private:
  bool is_founded_ = false;
  std::string keys_;  // the keys of all requests so far
};

}  // namespace

BOOST_AUTO_TEST_SUITE(host_replica_host_outage)

BOOST_AUTO_TEST_CASE(
    while_too_many_replicas_are_missing_the_host_refuses_requests_without_passing_them_on) {
  HostInOutage world{true};
  world.missing = true;
  BOOST_TEST((world.running.ask(get("k")) == missing_three(Status::unavailable)));
  BOOST_TEST((world.running.ask(numbered_put(1)) == missing_three(Status::unavailable)));
  BOOST_TEST((world.running.ask(numbered_put(1)) == missing_three(Status::unavailable)));
  BOOST_TEST(!world.given.try_acquire());
  BOOST_TEST((world.running.ask({.verb = Verb::ping}).status == Status::ok));
}

// The Replica has received write 7 before the outage begins, so that write may still take effect.
// Write 8 never reaches the Replica, and gets `unavailable`.
BOOST_AUTO_TEST_CASE(an_outage_answers_a_delivered_write_and_its_retry_with_unknown) {
  HostInOutage world{true};
  auto read = world.running.submit(get("k"));
  auto write = world.running.submit(numbered_put(7));
  world.given.acquire();
  world.given.acquire();
  world.missing = true;
  BOOST_TEST((read.get() == missing_three(Status::unavailable)));
  BOOST_TEST((write.get() == missing_three(Status::unknown)));
  BOOST_TEST((world.running.ask(numbered_put(7)) == missing_three(Status::unknown)));
  BOOST_TEST((world.running.ask(numbered_put(8)) == missing_three(Status::unavailable)));
}

BOOST_AUTO_TEST_CASE(the_first_request_after_the_outage_reaches_the_replica) {
  HostInOutage world{true};
  const Command erase{.verb = Verb::erase, .key = "k"};
  world.missing = true;
  BOOST_TEST(world.running.ask(erase).why == "3 is missing");
  world.missing = false;
  BOOST_TEST(world.running.ask(erase).why == "the key is busy");
}

// In this outage the host still passes requests to the Replica, which aborts the delete.
BOOST_AUTO_TEST_CASE(a_failed_reply_also_names_the_missing_replica) {
  HostInOutage world{false};
  world.missing = true;
  const Reply reply = world.running.ask({.verb = Verb::erase, .key = "k"});
  BOOST_TEST(reply.why == "the key is busy; 3 is missing");
  BOOST_TEST((reply.status == Status::unavailable));
}

// The ping ends the wait, and raises the feature level from 1 to 2. The commands that were
// submitted before the ping must run at level 2.
BOOST_AUTO_TEST_CASE(commands_wait_in_order_until_a_new_cluster_knows_its_feature_level) {
  MemoryDisk disk;
  Running running{disk};
  auto options = running.options();
  options.request_timeout = std::chrono::hours{1};
  BOOST_REQUIRE(running.start(std::make_unique<FoundingReplica>(), std::move(options)));
  auto write = running.submit(put("a", "v"));
  auto read = running.submit(get("b"));
  BOOST_TEST(running.ask({.verb = Verb::ping}).value == "1");
  BOOST_TEST(running.ask(get("c")).value == "abc2");
  BOOST_TEST(write.get().value == "a2");
  BOOST_TEST(read.get().value == "ab2");
}

BOOST_AUTO_TEST_CASE(a_command_that_waits_too_long_for_the_first_member_list_gets_unavailable) {
  MemoryDisk disk;
  Running running{disk};
  auto options = running.options();
  options.request_timeout = std::chrono::milliseconds{1};
  BOOST_REQUIRE(running.start(std::make_unique<FoundingReplica>(), std::move(options)));
  const Reply reply = running.ask(put("a", "v"));
  BOOST_TEST((reply.status == Status::unavailable));
  BOOST_TEST(reply.why.starts_with("the founders have not agreed yet"));
}

BOOST_AUTO_TEST_CASE(an_outage_refuses_a_command_that_waits_for_the_first_member_list) {
  MemoryDisk disk;
  Running running{disk};
  auto options = running.options();
  options.request_timeout = std::chrono::hours{1};
  options.outage_ask_again = std::chrono::milliseconds{1};
  options.serving = [](const Replica&) { return false; };
  const auto is_missing = std::make_shared<std::atomic<bool>>(false);
  options.outage = [is_missing](const MemberList&) {
    return *is_missing ? host::Outage{.why = "3 is missing", .refuses = true} : host::Outage{};
  };
  BOOST_REQUIRE(running.start(std::make_unique<FoundingReplica>(), std::move(options)));
  auto write = running.submit(put("a", "v"));
  *is_missing = true;
  BOOST_TEST((write.get() == Reply{.status = Status::unavailable, .why = "3 is missing"}));
}

BOOST_AUTO_TEST_SUITE_END()

}  // namespace kv
