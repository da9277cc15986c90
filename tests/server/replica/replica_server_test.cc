// Tests whole replica servers in this process, with their client ports, RPC, peer links and a
// journal on a real disk.
#include "server/replica/replica_server.h"

#include <atomic>

#include <boost/test/unit_test.hpp>

#include "common/sim/journaling_replica.h"
#include "examples/sixth_protocol/primary_backup.h"
#include "phase2_rpc/client/rpc_client.h"
#include "phase2_rpc/kv_methods.h"
#include "phase2_rpc/server/server_methods.h"
#include "server/replica/operator/operator_methods.h"
#include "tests/eventually.h"
#include "tests/server/replica/replica_world.h"

namespace kv::server {
BOOST_AUTO_TEST_SUITE(phase2_replica_server)

namespace {

std::unique_ptr<Replica> journaling(const ReplicaSettings&) {
  return std::make_unique<sim::JournalingReplica>();
}

std::unique_ptr<Replica> primary_backup(const ReplicaSettings& settings) {
  return std::make_unique<example::PrimaryBackup>(settings.self);
}

std::string parse(const ReplicaProgram& program, const std::vector<std::string>& arguments) {
  ReplicaFlags settings;
  host::Flags flags{program.name, program.purpose};
  declare(flags, program, settings);
  std::string output;
  std::string error;
  const auto exit_code = flags.parse(arguments, output, error);
  return exit_code ? std::to_string(*exit_code) + " " + error : "";
}

}  // namespace

BOOST_AUTO_TEST_CASE(
    a_single_replica_serves_tcp_and_rpc_clients_and_keeps_its_data_after_a_restart) {
  ReplicaWorld world{1, journaling};
  world.start(1);
  BOOST_TEST(world.ask(1, "PUT k v") == "OK");
  rpc::RpcClient client{
      {.servers = {world.ports[0].endpoint()}, .drive = rpc::RpcClient::Drive::caller}, {}};
  const auto put = client.call_and_wait(rpc::kv_put, rpc::Put{.key = "r", .value = "over RPC"}, {},
                                        std::chrono::seconds{10});
  BOOST_REQUIRE(put.answer.has_value());
  BOOST_TEST((put.answer->status == Status::ok));
  BOOST_TEST(world.ask(1, "GET r") == "VALUE over RPC");
  world.at(1).stop();
  world.servers[0].reset();
  world.start(1);
  BOOST_TEST(world.ask(1, "GET k") == "VALUE v");
  BOOST_TEST(world.ask(1, "GET r") == "VALUE over RPC");
}

BOOST_AUTO_TEST_CASE(two_replicas_replicate_over_sockets_and_continue_after_either_one_restarts) {
  ReplicaWorld world{2, primary_backup};
  world.start(1);
  world.start(2);
  BOOST_TEST(world.ask(1, "PUT k 1") == "OK");
  BOOST_TEST(world.ask(2, "PUT k 2") == "UNAVAILABLE ask the primary, node 1");
  world.servers[1].reset();
  sockets::TcpTalk waits{world.at(1).door().tcp()};
  waits.send("PUT k 3\n");
  world.start(2);
  BOOST_TEST(waits.receive_line() == "OK\n");
  world.servers[0].reset();
  world.start(1);
  BOOST_TEST(world.ask(1, "GET k") == "VALUE 3");
  BOOST_TEST(world.ask(1, "PUT k 4") == "OK");
}

BOOST_AUTO_TEST_CASE(a_replica_without_the_cluster_secret_receives_no_messages) {
  ReplicaWorld world{2, primary_backup};
  std::ofstream{world.file("secret")} << "open sesame\n";
  ReplicaFlags knows = world.flags(1);
  knows.secret_file = world.file("secret");
  knows.answer_timeout = std::chrono::milliseconds{200};
  BOOST_REQUIRE(world.start(1, knows));
  world.start(2);
  BOOST_TEST(world.ask(1, "PUT k v") == "UNKNOWN no answer in time");
  world.servers[1].reset();
  knows = world.flags(2);
  knows.secret_file = world.file("secret");
  BOOST_REQUIRE(world.start(2, knows));
  BOOST_REQUIRE(
      eventually([&] { return world.at(1).connected({2}) && world.at(2).connected({1}); }));
  std::string answer;
  BOOST_REQUIRE(eventually([&] {
    answer = world.ask(1, "PUT k v");
    return !answer.starts_with("UNKNOWN");
  }));
  BOOST_TEST(answer == "OK");
}

BOOST_AUTO_TEST_CASE(a_replica_with_fixed_members_refuses_to_restart_with_other_peers) {
  ReplicaWorld world{2, journaling};
  world.start(1);
  world.servers[0].reset();
  ReplicaFlags other = world.flags(1);
  other.server.peers.push_back({.node = {3}, .rpc = other.server.peers.back().rpc});
  BOOST_TEST(!world.start(1, other));
  BOOST_TEST(world.why.contains("was founded with --peers of nodes 1,2, but"), world.why);
  // An earlier release may have begun the directory without --found.
  BOOST_REQUIRE(std::filesystem::remove(other.server.data + "/founded"));
  BOOST_TEST(!world.start(1, other));
  BOOST_TEST(world.why.contains(
                 "was first started with --peers of nodes 1,2, and this is nodes 1,2,3: start "
                 "it with the same nodes as the first time"),
             world.why);
  world.start(1);
}

// Node 2 starts with another --presumed than node 1, and is refused. Then node 1 tries to restart
// with the new value, and fails.
BOOST_AUTO_TEST_CASE(a_replica_is_refused_if_its_value_of_a_cluster_wide_flag_differs) {
  ReplicaWorld world{2, primary_backup};
  world.program.choices = [] { return "--presumed abort"; };
  world.start(1);
  BOOST_TEST(!world.log_of(1).contains("--presumed"));
  world.program.choices = [] { return "--presumed commit"; };
  world.start(2);
  const std::string refusal =
      "node 2 was started with --presumed commit, node 1 with --presumed abort: give all replicas "
      "the same";
  BOOST_REQUIRE(eventually([&] { return world.log_of(2).contains(refusal); }));
  world.servers[0].reset();
  BOOST_TEST(!world.start(1, world.flags(1)));
  BOOST_TEST(world.why.contains("was first started with --presumed abort, and this is --presumed "
                                "commit: this can't change while the disk is used"),
             world.why);
}

BOOST_AUTO_TEST_CASE(a_replica_whose_members_are_fixed_refuses_a_change_of_members_over_rpc) {
  ReplicaWorld world{1, journaling};
  world.start(1);
  rpc::RpcClient client{
      {.servers = {world.ports[0].endpoint()}, .drive = rpc::RpcClient::Drive::caller}, {}};
  const auto change = client.call_and_wait(
      members_change, MemberChange{.verb = MemberVerb::add, .node = {2}, .address = "127.0.0.1:1"},
      {}, std::chrono::seconds{10});
  BOOST_REQUIRE(change.answer.has_value());
  BOOST_TEST((change.answer->status == Status::bad_request));
  BOOST_TEST(change.answer->why.contains("cannot change"));
  const auto list =
      client.call_and_wait(members_list, rpc::Nothing{}, {}, std::chrono::seconds{10});
  BOOST_REQUIRE(list.answer.has_value());
  BOOST_TEST(list.answer->members.empty());
}

BOOST_AUTO_TEST_CASE(a_failed_start_gives_its_reason_in_one_line) {
  ReplicaWorld world{2, journaling};
  world.start(1);
  ReplicaFlags flags = world.flags(2);
  flags.server.data = world.flags(1).server.data;
  BOOST_TEST(!world.start(2, flags));
  BOOST_TEST(world.why.contains("is in use by another process"), world.why);
  flags = world.flags(2);
  flags.server.joins = true;  // so the world founds no directory
  flags.server.rpc = world.flags(1).server.rpc;
  BOOST_TEST(!world.start(2, flags));
  BOOST_TEST(world.why.starts_with("cannot serve RPC at 127.0.0.1:"), world.why);
  // The failed start has not even created the data directory.
  BOOST_TEST(!std::filesystem::exists(flags.server.data));
  flags = world.flags(2);
  flags.server.joins = true;
  flags.server.tcp.port = world.at(1).door().tcp().port();
  BOOST_TEST(!world.start(2, flags));
  BOOST_TEST(world.why.contains("in use"), world.why);
  BOOST_TEST(!std::filesystem::exists(flags.server.data));
  flags = world.flags(2);
  flags.secret_file = world.file("missing");
  BOOST_TEST(!world.start(2, flags));
  BOOST_TEST(world.why == "--cluster-secret: " + world.file("missing") +
                              " cannot be read: No such file or directory");
  world.servers[0].reset();
  flags = world.flags(2);
  flags.server.data = world.flags(1).server.data;
  BOOST_TEST(!world.start(2, flags));
  BOOST_TEST(world.why.contains("belongs to phase=3 node=1 cluster=quintet, and this is phase=3 "
                                "node=2 cluster=quintet"),
             world.why);
  BOOST_TEST(world.log_of(2).contains("error phase=3 node=2 event=not_started"));
}

BOOST_AUTO_TEST_CASE(a_damaged_journal_keeps_its_replica_from_starting) {
  ReplicaWorld world{1, journaling};
  world.start(1);
  for (int i = 0; i < 20; ++i) {
    world.ask(1, "PUT k " + std::string(1000, 'v'));
  }
  world.servers[0].reset();
  for (const auto& entry : std::filesystem::directory_iterator(world.flags(1).server.data)) {
    if (entry.path().filename().string().starts_with("segment-")) {
      std::fstream segment{entry.path(), std::ios::in | std::ios::out | std::ios::binary};
      segment.seekp(3000);
      segment.write("damage", 6);
    }
  }
  BOOST_TEST(!world.start(1, world.flags(1)));
  BOOST_TEST(world.why.contains("acknowledged records may be lost"), world.why);
}

BOOST_AUTO_TEST_CASE(the_http_pages_show_requests_peers_protocol_gauges_and_health) {
  ReplicaWorld world{2, primary_backup};
  world.program.gauges = {{"places", "Places of the log", [](const Replica& replica) {
                             const auto& log =
                                 static_cast<const example::PrimaryBackup&>(replica).log();
                             return static_cast<double>(log.size());
                           }}};
  const auto serves = std::make_shared<std::atomic<bool>>(true);
  world.program.serving = [serves](const Replica&) { return serves->load(); };
  world.start(1);
  world.start(2);
  // A successful write doesn't prove that node 1 has connected: it can use node 2's connection.
  BOOST_REQUIRE(eventually([&] { return world.at(1).connected({2}); }));
  BOOST_TEST(world.ask(1, "PUT k v") == "OK");
  const std::string metrics = world.get_page(1, "/metrics");
  for (const char* line :
       {"\nquintet_replica_requests_total 1\n",
        "\nquintet_replica_answers_total{status=\"ok\"} 1\n", "\nquintet_records_total 1\n",
        "\nquintet_peer_connected{peer=\"2\"} 1\n", "\n# TYPE quintet_places gauge\n"}) {
    BOOST_TEST(metrics.contains(line), line << " is not in\n" << metrics);
  }
  BOOST_TEST(world.get_page(1, "/status").contains("\"messages_sent_total\": {\"2\": "));
  *serves = false;
  // The write makes the host's loop run once more, after which the host calls `serving`.
  BOOST_TEST(world.ask(1, "PUT k w") == "OK");
  BOOST_TEST(eventually([&] { return world.get_page(1, "/healthz").contains(" 503 "); }));
}

BOOST_AUTO_TEST_CASE(wrong_flags_are_refused_with_a_message_that_says_what_is_allowed) {
  ReplicaProgram program{.name = "test_server", .purpose = "For tests.", .make = journaling};
  program.roles = {"participant", "coordinator"};
  BOOST_TEST(parse(program, {"--fail", "participant=5s:1s,all=9s:1s"}) == "");
  BOOST_TEST(parse(program, {"--fail", "acceptor=5s:1s"}) ==
             "2 test_server: --fail: test_server has no role acceptor; choose from participant, "
             "coordinator, all (see --help)\n");
  BOOST_TEST(parse(program, {"--node", "3", "--peers", "1=a:1,2=b:2"}) ==
             "2 test_server: --peers: does not name --node 3: add 3=HOST:PORT, or give this "
             "replica's number with --node (see --help)\n");
}

BOOST_AUTO_TEST_SUITE_END()

}  // namespace kv::server
