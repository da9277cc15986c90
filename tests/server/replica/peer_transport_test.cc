// Connections between replicas over real sockets on this machine.
#include "server/replica/peers/peer_transport.h"

#include <fcntl.h>

#include <atomic>
#include <filesystem>
#include <fstream>
#include <string>
#include <system_error>

#include <boost/test/unit_test.hpp>

#include "common/replica/members/handshake.h"
#include "phase2_rpc/client/rpc_client.h"
#include "phase2_rpc/server/rpc_server.h"
#include "server/replica/peers/peer_messages.h"
#include "tests/server/replica/peer_world.h"

namespace kv::server {

BOOST_AUTO_TEST_SUITE(phase2_peer_transport)

namespace {

/// Returns how many sockets of this process a child program would inherit.
int sockets_for_children() {
  int count = 0;
  for (const auto& entry : std::filesystem::directory_iterator{"/proc/self/fd"}) {
    std::error_code closed_meanwhile;
    const auto what = std::filesystem::read_symlink(entry.path(), closed_meanwhile);
    std::ifstream info{"/proc/self/fdinfo/" + entry.path().filename().string()};
    std::string word;
    int flags = O_CLOEXEC;
    while (info >> word && word != "flags:") {
    }
    info >> std::oct >> flags;
    count += what.string().starts_with("socket:") && (flags & O_CLOEXEC) == 0 ? 1 : 0;
  }
  return count;
}

}  // namespace

BOOST_AUTO_TEST_CASE(child_programs_inherit_no_socket_of_a_server_a_client_or_a_peer) {
  const int before = sockets_for_children();
  Station one{1};
  Station two{2};
  connect_all({&one, &two});
  rpc::RpcClient client{{.servers = {one.server->address()}}, [](Level, std::string_view) {}};
  client.call_and_wait({.method = 9}, std::chrono::seconds{30});
  BOOST_TEST(client.connected());
  BOOST_TEST(sockets_for_children() == before);
}

BOOST_AUTO_TEST_CASE(
    messages_sent_together_arrive_in_one_batch_in_order_and_with_their_message_numbers) {
  Station one{1};
  Station two{2};
  connect_all({&one, &two});
  std::vector<Send> sends{{.to = {2}, .message = "a"},
                          {.to = {7}, .message = "for nobody"},
                          {.to = {2}, .message = Bytes(100'000, 'b')}};
  one.transport->send(sends, 10);
  BOOST_TEST(sends.empty());
  const auto heard = two.wait_for(2);
  BOOST_TEST((heard[0].from == NodeId{1}));
  BOOST_TEST(heard[0].msg == 10U);
  BOOST_TEST(heard[0].bytes == "a");
  BOOST_TEST(heard[1].msg == 12U);
  BOOST_TEST(heard[1].bytes.size() == 100'000U);
  BOOST_TEST(two.batches() == 1);
  BOOST_TEST(one.transport->counts().calls == 1U);
}

BOOST_AUTO_TEST_CASE(the_transport_reconnects_to_a_peer_that_has_restarted) {
  Station one{1};
  auto two = std::make_unique<Station>(2);
  const host::Endpoint address = two->server->address();
  two->only_hear({1});
  one.peers_at({one.server->address(), address});
  one.wait_until([&] { return one.transport->connected({2}); });
  for (int boot = 0; boot < 3; ++boot) {
    two.reset();
    one.wait_until([&] { return !one.transport->connected({2}); });
    std::vector<Send> lost{{.to = {2}, .message = "lost"}};
    one.transport->send(lost, 1);
    two = std::make_unique<Station>(2, address);
    two->only_hear({1});
    one.wait_until([&] { return one.transport->connected({2}); });
    std::vector<Send> sends{{.to = {2}, .message = "again"}};
    one.transport->send(sends, 2);
    BOOST_TEST(two->wait_for(1)[0].bytes == "again");
  }
  one.wait_until([&] { return one.transport->counts().connects >= 4U; });
  BOOST_TEST(one.transport->counts().messages_dropped == 3U);
}

BOOST_AUTO_TEST_CASE(a_full_socket_delays_messages_and_a_full_queue_drops_them) {
  Station one{1};
  Station two{2};
  connect_all({&one, &two});
  two.hold();
  const Bytes large(1024 * 1024, 'x');
  std::uint64_t sent = 0;
  while (one.transport->counts().messages_dropped == 0) {
    std::vector<Send> sends{{.to = {2}, .message = large}};
    one.transport->send(sends, ++sent);
    BOOST_REQUIRE(sent < 500);
  }
  two.release();
  const auto heard = two.wait_for(sent - 1);
  for (std::size_t i = 0; i < heard.size(); ++i) {
    BOOST_TEST(heard[i].msg == i + 1);
  }
}

BOOST_AUTO_TEST_CASE(
    a_peer_with_the_wrong_secret_is_refused_and_one_with_the_right_secret_is_accepted) {
  Station one{1, {}, "open sesame"};
  Station two{2, {}, "open sesame"};
  Station stranger{3, {}, "a guess"};
  connect_all({&one, &two});
  stranger.peers_at({one.server->address(), two.server->address(), stranger.server->address()});
  stranger.wait_until([&] {
    return stranger.said("does not know this cluster's secret") ||
           one.said("does not know this cluster's secret");
  });
  BOOST_TEST(!stranger.transport->connected({1}));
  std::vector<Send> sends{{.to = {2}, .message = "known"}};
  one.transport->send(sends, 1);
  BOOST_TEST(two.wait_for(1)[0].bytes == "known");
}

BOOST_AUTO_TEST_CASE(a_peer_without_a_secret_is_refused_in_both_directions) {
  Station one{1, {}, "open sesame"};
  Station stranger{2};
  stranger.peers_at({one.server->address(), stranger.server->address()});
  one.peers_at({one.server->address(), stranger.server->address()});
  one.wait_until([&] { return one.said("node 2 does not know this cluster's secret"); });
  BOOST_TEST(!stranger.transport->connected({1}));
  BOOST_TEST(one.transport->counts().batches_refused >= 1U);
  one.wait_until([&] { return one.said("it does not know this cluster's secret"); });
  // This link is refused too, because node 2 could send messages back over it.
  BOOST_TEST(!one.transport->connected({2}));
}

BOOST_AUTO_TEST_CASE(
    a_caller_with_the_wrong_cluster_name_or_the_wrong_address_is_told_its_mistake) {
  Station one{1};
  Station other{2, {}, "", "elsewhere"};
  other.peers_at({one.server->address(), other.server->address(), other.server->address()});
  one.peers_at({one.server->address(), other.server->address(), other.server->address()});
  other.wait_until([&] {
    return other.said(
        "node 2 belongs to cluster elsewhere, but the replica that it called belongs to quintet");
  });
  Station third{3};
  third.peers_at({third.server->address(), one.server->address(), third.server->address()});
  third.wait_until(
      [&] { return third.said("node 3 expects node 2 at this address, but node 1 answers"); });
}

BOOST_AUTO_TEST_CASE(replicas_that_were_started_with_different_peers_refuse_each_other) {
  Station one{1, {}, "", "quintet", {}, {{1}, {2}}};
  Station other{2, {}, "", "quintet", {}, {{1}, {2}, {3}}};
  Station newcomer{3};  // not a founder, so its list of peers is not compared
  const auto addresses = {one.server->address(), other.server->address(),
                          newcomer.server->address()};
  for (Station* const each : {&one, &other, &newcomer}) {
    each->peers_at(addresses);
  }
  const std::string words =
      "node 2 was started with --peers of nodes 1,2,3, node 1 with 1,2: "
      "give all replicas the same";
  one.wait_until([&] { return one.said(words); });
  other.wait_until([&] { return other.said(words); });  // the caller is told too
  newcomer.wait_until(
      [&] { return newcomer.transport->connected({1}) && newcomer.transport->connected({2}); });
  BOOST_TEST(!one.transport->connected({2}));
}

BOOST_AUTO_TEST_CASE(a_caller_that_names_no_versions_is_refused_and_told_the_upgrade_step) {
  const Bytes its_hello{"\x07quintet\1\1\1\2\3\1\1\1\2\1\3\0", 20};  // of release 0.1.0
  Station two{2};
  rpc::RpcClient client{
      {.servers = {two.server->address()}, .drive = rpc::RpcClient::Drive::caller}, nullptr};
  const rpc::CallResult answer =
      client.call_and_wait({.method = 8, .body = its_hello}, std::chrono::seconds{30});
  const std::string refusal = wire::decode<PeerWelcome>(answer.body).value().refusal;
  BOOST_TEST(refusal.starts_with("node 1 runs an older version"), refusal);
  BOOST_TEST(refusal.ends_with("stop all replicas, then start all with the same version"), refusal);
  two.wait_until([&] { return two.said(refusal); });
}

BOOST_AUTO_TEST_CASE(the_transport_sends_no_messages_to_a_replica_that_names_no_versions) {
  std::atomic<int> messages{0};
  rpc::Dispatcher its_methods{[] { return host::run_now(); }, [](auto) { return false; }};
  its_methods.add(8, "peer.hello", rpc::Safety::idempotent, {.comes_first = true},
                  rpc::Dispatcher::Handler{[](const rpc::CallContext&, ByteView) {
                    return rpc::CallResult{.body = "\1\2"};  // the welcome of 0.1.0: "I am node 2"
                  }});
  its_methods.add(9, "peer.messages", rpc::Safety::never, {},
                  rpc::Dispatcher::Handler{[&](const rpc::CallContext&, ByteView) {
                    ++messages;
                    return rpc::CallResult{};
                  }});
  rpc::RpcServer old{{}, its_methods, [](Level, std::string_view) {}};
  BOOST_REQUIRE_EQUAL(old.start(), "");
  Station one{1};
  one.peers_at({one.server->address(), old.address()});
  std::vector<Send> sends{{.to = {2}, .message = "m"}};
  one.transport->send(sends, 1);
  one.wait_until([&] { return one.said("it runs an older version"); });
  BOOST_TEST(!one.transport->connected({2}));
  old.stop(Duration::zero());
  BOOST_TEST(messages == 0);
}

BOOST_AUTO_TEST_CASE(
    a_peer_of_a_newer_release_is_accepted_only_if_both_support_a_common_message_version) {
  Station one{1};
  one.peers_at({one.server->address(), one.server->address()});
  rpc::RpcClient client{
      {.servers = {one.server->address()}, .drive = rpc::RpcClient::Drive::caller}, nullptr};
  const auto refusal_of = [&](PeerVersions versions) {
    const Bytes hello = wire::encode(PeerHello{
                            .cluster = "quintet", .from = {2}, .to = {1}, .versions = versions}) +
                        "\3new";  // a field that only the newer version knows
    const rpc::CallResult answer =
        client.call_and_wait({.method = 8, .body = hello}, std::chrono::seconds{30});
    return wire::decode<PeerWelcome>(answer.body).value_or(PeerWelcome{.refusal = "?"}).refusal;
  };
  BOOST_TEST(refusal_of({.oldest = peer_versions.newest, .newest = 99}) == "");
  BOOST_TEST(refusal_of({.oldest = 98, .newest = 99})
                 .starts_with("node 2 runs a newer version of Quintet, which speaks message "
                              "versions 98 to 99"));
}

BOOST_AUTO_TEST_CASE(a_peer_that_cannot_be_dialled_is_answered_over_its_own_connection) {
  Station one{1};
  Station two{2};
  one.peers_at({one.server->address(), one.server->address()});
  two.peers_at({one.server->address(), two.server->address()});
  one.wait_until([&] { return one.transport->contacts().links.front().polled != Instant{}; });
  std::vector<Send> sends{{.to = {2}, .message = "a"},
                          {.to = {2}, .message = Bytes(1024 * 1024, 'b')},
                          {.to = {2}, .message = "c"}};
  one.transport->send(sends, 10);
  const auto heard = two.wait_for(3);
  BOOST_TEST((heard[0].from == NodeId{1}));
  BOOST_TEST(heard[0].bytes == "a");
  BOOST_TEST(heard[1].bytes.size() == 1024U * 1024U);
  BOOST_TEST(heard[2].msg == 12U);
  BOOST_TEST(one.transport->counts().connects == 0U);
  one.transport->stop();
  one.wait_until([&] { return one.dispatcher.in_flight() == 0; });
}

BOOST_AUTO_TEST_CASE(the_transport_connects_to_an_added_member_and_disconnects_from_a_removed_one) {
  Station one{1};
  Station two{2};
  Station three{3};
  connect_all({&one, &two});
  const auto member = [](const Station& station) {
    return Member{.node = station.self, .address = host::to_text(station.server->address())};
  };
  three.peers_at({one.server->address(), two.server->address(), three.server->address()});
  one.transport->meet({.members = {member(one), member(two), member(three)}});
  one.wait_until([&] { return one.transport->connected({3}) && three.transport->connected({1}); });
  std::vector<Send> sends{{.to = {3}, .message = "welcome"}, {.to = {2}, .message = "go on"}};
  one.transport->send(sends, 1);
  BOOST_TEST(three.wait_for(1).front().bytes == "welcome");
  BOOST_TEST(two.wait_for(1).front().bytes == "go on");
  one.transport->meet({.members = {member(one), member(three)}});
  BOOST_TEST(!one.transport->connected({2}));
  sends = {{.to = {2}, .message = "lost"}, {.to = {3}, .message = "again"}};
  one.transport->send(sends, 3);
  BOOST_TEST(three.wait_for(1).front().bytes == "again");
  std::vector<Send> refused{{.to = {1}, .message = "of one who left"}};
  two.transport->send(refused, 1);
  one.wait_until([&] { return one.transport->counts().batches_refused > 0; });
  BOOST_TEST(one.batches() == 0);
}

BOOST_AUTO_TEST_CASE(replicas_of_different_clusters_exchange_only_their_handshakes) {
  Station one{1};
  Station two{2};
  connect_all({&one, &two});
  const auto list = [&](std::uint64_t disk, std::uint64_t cluster) {
    MemberList members;
    for (const Station* const each : {&one, &two}) {
      members.members.push_back(
          {.node = each->self, .address = host::to_text(each->server->address())});
    }
    members.handshake = {.disk = disk,
                         .state = DiskMemberState::member,
                         .list = {.cluster = cluster, .version = 1, .members = {}}};
    return members;
  };
  one.transport->meet(list(11, 7));
  two.transport->meet(list(22, 8));
  Station stranger{2, {}, "", "quintet"};  // a second process that claims to be node 2
  stranger.peers_at({});                   // dial nobody until meet() has set the handshake
  stranger.transport->meet(list(22, 8));
  const auto heard = one.wait_for(1);
  const auto handshake = wire::handshake_in(heard.front().bytes);
  BOOST_REQUIRE(handshake.has_value());
  BOOST_TEST(handshake->disk == 22U);
  stranger.wait_until([&] { return stranger.said("they belong to different clusters"); });
  BOOST_TEST(!stranger.transport->connected({1}));
}

BOOST_AUTO_TEST_CASE(a_replica_with_an_outdated_member_list_accepts_a_new_member_of_its_cluster) {
  Station away{1};
  Station fresh{2};
  const auto list = [](std::uint64_t version, const std::vector<const Station*>& stations) {
    MemberList members{.handshake = {.disk = version,
                                     .state = DiskMemberState::member,
                                     .list = {.cluster = 7, .version = version}}};
    for (const Station* const each : stations) {
      members.members.push_back(
          {.node = each->self, .address = host::to_text(each->server->address())});
    }
    return members;
  };
  away.peers_at({away.server->address()});
  away.transport->meet(list(1, {&away}));
  fresh.peers_at({away.server->address(), fresh.server->address()});
  fresh.transport->meet(list(2, {&away, &fresh}));
  fresh.wait_until([&] { return fresh.transport->connected({1}); });
  BOOST_TEST(fresh.transport->connected({1}));
}

BOOST_AUTO_TEST_CASE(
    an_address_in_the_routes_flag_takes_precedence_over_the_address_in_the_member_list) {
  Station two{2};
  rpc::Dispatcher dispatcher{[] { return host::run_now(); }, [](auto) { return false; }};
  RpcPeerTransport::Options options;
  options.self = {1};
  options.routes = {{.node = {2}, .rpc = two.server->address()}};
  RpcPeerTransport transport{options, dispatcher, [](Level, std::string_view) {}};
  two.peers_at({two.server->address(), two.server->address()});
  transport.start([](std::vector<host::PeerMessage>&) {});
  transport.meet({.members = {{.node = {2}, .address = "127.0.0.1:1"}}});
  two.wait_until([&] { return transport.counts().connects == 1; });
  BOOST_TEST(transport.connected({2}));
}

BOOST_AUTO_TEST_CASE(a_message_that_is_damaged_or_names_the_wrong_sender_or_receiver_is_refused) {
  Station one{1};
  one.peers_at({one.server->address(), one.server->address(), one.server->address()});
  rpc::RpcClient client{
      {.servers = {one.server->address()}, .drive = rpc::RpcClient::Drive::caller}, nullptr};
  const auto code_of = [&](const Bytes& body) {
    return client.call_and_wait({.method = 9, .body = body}, std::chrono::seconds{10}).code;
  };
  const auto frame = [](std::uint32_t from, std::uint32_t to) {
    Bytes bytes;
    wire::append_frame(bytes, {.from = {from}, .to = {to}, .msg = 1, .body = "m"});
    return bytes;
  };
  BOOST_TEST((code_of(frame(2, 1)) == rpc::Code::data_loss));  // before the hello
  const Bytes hello = wire::encode(
      PeerHello{.cluster = "quintet", .from = {2}, .to = {1}, .versions = peer_versions});
  client.call_and_wait({.method = 8, .body = hello}, std::chrono::seconds{10});
  BOOST_TEST((code_of(frame(2, 1)) == rpc::Code::ok));
  BOOST_TEST((code_of(frame(3, 1)) == rpc::Code::data_loss));
  BOOST_TEST((code_of(frame(2, 1) + frame(3, 1)) == rpc::Code::data_loss));
  BOOST_TEST((code_of(frame(1, 1)) == rpc::Code::data_loss));
  BOOST_TEST((code_of(frame(2, 3)) == rpc::Code::data_loss));
  BOOST_TEST((code_of(frame(9, 1)) == rpc::Code::data_loss));
  Bytes damaged = frame(2, 1);
  damaged.back() ^= 1;
  BOOST_TEST((code_of(damaged) == rpc::Code::data_loss));
  BOOST_TEST(one.wait_for(1).size() == 1U);
}

BOOST_AUTO_TEST_SUITE_END()

}  // namespace kv::server
