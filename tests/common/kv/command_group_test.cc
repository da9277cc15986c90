#include "common/kv/command_group.h"

#include <string>
#include <vector>

#include <boost/test/unit_test.hpp>

#include "common/core/random.h"
#include "common/kv/session_expiry.h"
#include "common/store/state_machine.h"

namespace kv {
namespace {

constexpr Stamp group_stamp{.now_ms = 1'800'000'000'000, .feature_level = newest_feature_level};

/// Of few keys and IDs, so that comparisons hold and IDs come again.
Command grouped_write(Random& random, bool has_id) {
  const auto text = [&random] { return std::string(random.below(3) * 70, 'v'); };
  Command command;
  command.verb = static_cast<Verb>(random.between(1, 3));
  command.key = "k" + std::to_string(random.below(3));
  command.value = command.verb == Verb::erase ? "" : text();
  command.expected = command.verb == Verb::compare_and_set ? text() : "";
  command.lives_ms = random.chance(0.2) ? random.between(1, 100'000) : 0;
  command.wants_revision = random.chance(0.5);
  command.origin.client = has_id ? "c" + std::to_string(random.below(2)) : "";
  command.origin.sequence = random.below(200);
  command.stamp = group_stamp;
  return command;
}

Command group_of(const std::vector<Command>& commands) {
  Command group = begin_group(commands.front());
  for (std::size_t i = 1; i < commands.size(); ++i) {
    BOOST_REQUIRE(may_be_grouped(commands[i]) && may_join(group, commands[i]));
    add_to_group(group, commands[i]);
  }
  group.stamp = group_stamp;
  return group;
}

std::vector<Reply> replies_of_group(const Reply& reply) {
  std::vector<Reply> replies;
  Reply each;
  for (ByteView rest = reply.value; take_reply(rest, each);) {
    replies.push_back(each);
  }
  return replies;
}

Command grouped_get(const std::string& key) {
  Command command;
  command.key = key;
  command.wants_revision = true;
  command.stamp = group_stamp;
  return command;
}

Command grouped_put(const std::string& client) {
  Command command = grouped_get("k");
  command.verb = Verb::put;
  command.origin = {.client = client, .sequence = 1};
  return command;
}

}  // namespace

BOOST_AUTO_TEST_SUITE(kv_command_group)

BOOST_AUTO_TEST_CASE(a_group_has_the_effects_and_replies_of_its_commands_one_by_one) {
  Random random{1};
  StateMachine alone;
  StateMachine grouped;
  StateMachine unasked;
  for (int round = 0; round < 200; ++round) {
    const bool has_id = random.chance(0.5);
    std::vector<Command> commands(random.between(1, 20));
    std::vector<Reply> replies;
    for (Command& command : commands) {
      command = grouped_write(random, has_id);
      alone.apply({.command = command}, replies.emplace_back());
    }
    const Entry entry{.command = group_of(commands)};
    std::vector<Command> read;
    for_each_command(entry.command, [&read](const Command& each) { read.push_back(each); });
    BOOST_REQUIRE(read == commands && commands_in(entry.command) == commands.size());

    Reply reply;
    grouped.apply(entry, reply);
    Reply cut;
    unasked.apply(entry, cut, 0);
    BOOST_REQUIRE(replies_of_group(cut).size() == 1);
    BOOST_REQUIRE(reply.status == Status::ok && replies_of_group(reply) == replies);
    BOOST_REQUIRE(grouped.checksum() == alone.checksum() && unasked.checksum() == alone.checksum());

    const std::vector<Command> reads{grouped_get("k0"), grouped_get("k1"), grouped_get("k2")};
    replies.clear();
    for (const Command& each : reads) {
      alone.read(each, replies.emplace_back());
    }
    grouped.read(group_of(reads), reply);
    BOOST_REQUIRE(replies_of_group(reply) == replies);
  }
}

BOOST_AUTO_TEST_CASE(a_group_has_an_id_only_if_each_of_its_writes_has_one) {
  BOOST_TEST(!may_join(grouped_put("a"), grouped_put("")));
  BOOST_TEST(!may_join(group_of({grouped_put("a"), grouped_put("b")}), grouped_put("")));
  BOOST_TEST(!may_join(group_of({grouped_put(""), grouped_put("")}), grouped_put("a")));
  BOOST_TEST(group_of({grouped_put("a"), grouped_put("b")}).origin.client == "a");
  BOOST_TEST((group_of({grouped_put(""), grouped_put("")}).origin == Origin{}));
}

BOOST_AUTO_TEST_CASE(a_group_has_limits_and_never_both_reads_and_writes) {
  Command command = grouped_put("");
  BOOST_TEST(!may_join(command, grouped_get("k")));
  BOOST_TEST(!may_join(group_of(std::vector(group_commands_max, command)), command));

  command.value.assign(grouped_command_bytes_max - command.key.size(), 'v');
  const std::size_t fit = group_bytes_max / grouped_command_bytes_max;
  BOOST_TEST(!may_join(group_of(std::vector(fit, command)), command));
  command.value += 'v';
  BOOST_TEST(!may_be_grouped(command));
}

BOOST_AUTO_TEST_CASE(a_repeated_group_does_not_hide_that_a_session_may_have_executed_a_write) {
  SessionBounds bounds;
  bounds.sessions_max = 1;
  StateMachine machine{bounds};
  const Entry entry{.command = group_of({grouped_put("a"), grouped_put("b")})};
  Reply reply;
  machine.apply(entry, reply);
  BOOST_TEST(reply_after(/*repeated=*/true, reply).why.empty());
  machine.apply(entry, reply);
  BOOST_TEST(is_session_expired(replies_of_group(reply).at(0)));
  BOOST_TEST((reply_after(/*repeated=*/true, reply).reason == FailureReason::expired_at_repeat));
}

BOOST_AUTO_TEST_CASE(damaged_groups_execute_alike_and_a_group_of_reads_changes_nothing) {
  Random random{2};
  StateMachine one;
  StateMachine other;
  for (int round = 0; round < 2000; ++round) {
    Entry entry{.command = group_of({grouped_write(random, true), grouped_write(random, true)})};
    Bytes& bytes = entry.command.value;
    bytes[random.below(bytes.size())] = static_cast<char>(random.below(256));
    bytes.resize(random.chance(0.5) ? bytes.size() : random.below(bytes.size()));
    Reply reply;
    one.apply(entry, reply);
    other.apply(entry, reply, 0);
    entry.command.verb = Verb::read_group;
    one.read(entry.command, reply);
    BOOST_REQUIRE(one.checksum() == other.checksum() && one.size() == other.size());
  }
}

BOOST_AUTO_TEST_SUITE_END()

}  // namespace kv
