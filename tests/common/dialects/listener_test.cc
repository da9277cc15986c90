#include "common/dialects/events/listener.h"

#include <deque>
#include <string>

#include <boost/test/unit_test.hpp>

#include "common/dialects/resp_conversation.h"

namespace kv::dialects {
BOOST_AUTO_TEST_SUITE(commands_listener)

namespace {

using namespace std::chrono_literals;

/// One client of a replica that the test plays.
class PlayedReplica final : public Service, private Owner {
 public:
  PlayedReplica() {
    server_.channels.share(&counts);
    std::vector<ChangeBatch> first{{.changes = {}, .begins_after = revision_}};
    feed_.add(first);
  }

  void submit(const Command&, Done done) override { reads.push_back(std::move(done)); }
  bool healthy() const override { return true; }
  bool gives_views() const override { return true; }
  ChangeFeed* feed() override {
    ++feed_calls;
    return &feed_;
  }

  /// Returns the output, with blanks for line ends. A turn writes about 100 KB at most.
  std::string send(ByteView bytes = {}) {
    state = conversation_.feed(bytes, output_, *this);
    std::string text;
    for (const char byte : std::exchange(output_, {})) {
      text += byte == '\n' ? "" : std::string(1, byte == '\r' ? ' ' : byte);
    }
    return text;
  }
  std::string answer_read(Status status = Status::not_found) {
    BOOST_TEST_REQUIRE(reads.size() == 1U);
    std::exchange(reads, {}).front()({.status = status, .why = "no leader"});
    return send();
  }
  std::string acknowledge() {
    counts.set_known(counts.take_version());
    return send();
  }
  void subscribe(ByteView request) {
    send(request);
    answer_read();
    acknowledge();
  }
  void apply(ByteView channel, ByteView message) {
    std::vector<ChangeBatch> batches{{.changes = {}, .highest = ++revision_}};
    append_change(batches[0].changes, {.position = {revision_, 0},
                                       .kind = ChangeKind::message,
                                       .key = channel,
                                       .value = message});
    feed_.add(batches);
  }

  void switch_master() { server_.sentinels.publish({RespAddress{"a", 1}, {RespAddress{"b", 2}}}); }

  SubscriberCounts counts{[] {}};
  std::vector<Done> reads;
  int feed_calls = 0;
  Instant now{};
  Conversation::State state{};

 private:
  Runner& runner() override { return runner_; }
  Done later() override { return {}; }
  bool may_continue() override { return true; }
  bool has_output_space() override { return output_.size() < 100'000; }
  void malformed(std::size_t) override {}

  Revision revision_ = 1;
  ChangeFeed feed_;
  Server server_;
  Runner runner_{*this, {.post = {}, .now = [this] { return now; }}};
  Bytes output_;
  RespConversation conversation_{server_, {}};
};

}  // namespace

BOOST_AUTO_TEST_CASE(a_subscription_skips_earlier_messages_and_waits_for_the_peers) {
  PlayedReplica replica;
  BOOST_TEST(replica.send("SUBSCRIBE c\r\nPING\r\n") == "");
  replica.apply("c", "early");
  BOOST_TEST(replica.answer_read() == "");
  BOOST_TEST(replica.counts.subscribers("c") == 1U);
  replica.apply("c", "m");
  BOOST_TEST(replica.send() == "");
  BOOST_TEST(replica.acknowledge() ==
             "*3 $9 subscribe $1 c :1 *3 $7 message $1 c $1 m *2 $4 pong $0  ");
}

BOOST_AUTO_TEST_CASE(a_client_that_leaves_first_gets_what_its_replica_had_not_applied) {
  const std::pair<std::string, std::string> ways[]{
      {"UNSUBSCRIBE", ">3 $11 unsubscribe $1 c :0 "}, {"RESET", "+RESET "}, {"QUIT", "+OK "}};
  for (const auto& [command, answer] : ways) {
    PlayedReplica replica;
    replica.subscribe("HELLO 3\r\nSUBSCRIBE c\r\n");
    BOOST_TEST(replica.send(command + "\r\n") == "");
    replica.apply("c", "m");
    BOOST_TEST(replica.answer_read() == ">3 $7 message $1 c $1 m ");
    BOOST_TEST(replica.counts.subscribers("c") == 0U);
    BOOST_TEST(replica.acknowledge() == answer);
    BOOST_TEST((replica.state == Conversation::State::finished) == (command == "QUIT"));
  }
}

BOOST_AUTO_TEST_CASE(a_long_backlog_comes_before_the_answer_although_more_keeps_coming) {
  PlayedReplica replica;
  replica.subscribe("PSUBSCRIBE c*\r\n");
  const std::string message(100'000, 'm');
  for (int i = 0; i < 30; ++i) {
    replica.apply("c", message);
  }
  std::string output = replica.send("PUNSUBSCRIBE\r\n");
  for (int turn = 0; turn < 100 && !output.contains("punsubscribe"); ++turn) {
    replica.apply("c", std::string(100'000, 'x'));
    output += replica.reads.empty() ? replica.acknowledge() : replica.answer_read();
  }
  BOOST_TEST(output.ends_with("*3 $12 punsubscribe $2 c* :0 "));
  BOOST_TEST(output.size() > 30 * message.size());
}

BOOST_AUTO_TEST_CASE(without_a_read_a_new_subscriber_is_closed_and_gets_no_error) {
  PlayedReplica replica;
  replica.send("SUBSCRIBE c\r\n");
  replica.answer_read(Status::unavailable);
  replica.now += Listener::read_retry_interval;
  replica.send();
  BOOST_TEST(replica.answer_read(Status::unavailable) == "");
  BOOST_TEST((replica.state == Conversation::State::finished));
}

BOOST_AUTO_TEST_CASE(without_a_read_a_leaving_client_is_closed) {
  PlayedReplica replica;
  replica.subscribe("SUBSCRIBE c\r\n");
  replica.send("UNSUBSCRIBE\r\n");
  BOOST_TEST(replica.answer_read(Status::conflict) == "");
  BOOST_TEST((replica.state == Conversation::State::need_input));
  replica.now += Listener::step_time_max;
  replica.send();
  BOOST_TEST(replica.answer_read(Status::unavailable) == "");
  BOOST_TEST((replica.state == Conversation::State::finished));
  BOOST_TEST(replica.counts.subscribers("c") == 0U);
}

BOOST_AUTO_TEST_CASE(a_message_in_doubt_and_a_mute_host_do_not_stop_a_subscription) {
  PlayedReplica replica;
  replica.send("SUBSCRIBE c\r\n");
  BOOST_TEST(replica.answer_read(Status::conflict) == "");
  replica.now += Listener::step_time_max;
  BOOST_TEST(replica.send() == "*3 $9 subscribe $1 c :1 ");
}

BOOST_AUTO_TEST_CASE(a_command_that_changes_nothing_needs_no_read_and_no_feed) {
  PlayedReplica replica;
  BOOST_TEST(replica.send("UNSUBSCRIBE\r\nPUNSUBSCRIBE p\r\n") ==
             "*3 $11 unsubscribe $-1 :0 *3 $12 punsubscribe $1 p :0 ");
  BOOST_TEST(replica.feed_calls == 0);
  replica.subscribe("SUBSCRIBE c\r\n");
  BOOST_TEST(replica.send("SUBSCRIBE c\r\nUNSUBSCRIBE d\r\n") ==
             "*3 $9 subscribe $1 c :1 *3 $11 unsubscribe $1 d :1 ");
  BOOST_TEST(replica.reads.empty());
}

BOOST_AUTO_TEST_CASE(messages_that_only_begin_like_a_pattern_do_not_close_a_slow_subscriber) {
  PlayedReplica replica;
  replica.subscribe("PSUBSCRIBE *c\r\n");
  replica.apply("c", "m");
  const std::string message(value_bytes_max, 'x');
  for (int i = 0; i < 40; ++i) {
    replica.apply("other", message);
  }
  BOOST_TEST(replica.send() == "*4 $8 pmessage $2 *c $1 c $1 m ");
  BOOST_TEST((replica.state == Conversation::State::need_input));
}

BOOST_AUTO_TEST_CASE(sentinels_channels_work_at_a_replica_that_is_out) {
  PlayedReplica replica;
  replica.feed()->suspend("no majority");
  replica.switch_master();
  BOOST_TEST(replica.send("SUBSCRIBE +switch-master\r\nPSUBSCRIBE [-+]sdown\r\n") ==
             "*3 $9 subscribe $14 +switch-master :1 *3 $10 psubscribe $9 [-+]sdown :2 ");
  replica.switch_master();
  BOOST_TEST(replica.send() ==
             "*4 $8 pmessage $9 [-+]sdown $6 +sdown $18 master quintet a 1 "
             "*3 $7 message $14 +switch-master $15 quintet a 1 b 2 ");
  BOOST_TEST(replica.send("PUNSUBSCRIBE\r\nRESET\r\n") ==
             "*3 $12 punsubscribe $9 [-+]sdown :1 +RESET ");
  BOOST_TEST(replica.reads.empty());
}

BOOST_AUTO_TEST_CASE(an_ordinary_channel_keeps_its_guarantees_beside_sentinels) {
  PlayedReplica replica;
  BOOST_TEST(replica.send("SUBSCRIBE +switch-master c\r\n") == "");
  BOOST_TEST(replica.answer_read() == "");
  BOOST_TEST(replica.acknowledge().ends_with("$1 c :2 "));
  replica.feed()->suspend("no majority");
  replica.send();
  BOOST_TEST((replica.state == Conversation::State::finished));
}

BOOST_AUTO_TEST_SUITE_END()
}  // namespace kv::dialects
