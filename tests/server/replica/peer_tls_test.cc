// Tests TLS between replicas: which peers are accepted and which are refused, and whole servers
// that use TLS.
#include <string>

#include <boost/test/unit_test.hpp>

#include "common/os/log.h"
#include "examples/sixth_protocol/primary_backup.h"
#include "phase2_rpc/client/rpc_client.h"
#include "phase2_rpc/kv_methods.h"
#include "tests/common/os/certificates.h"
#include "tests/server/replica/peer_world.h"
#include "tests/server/replica/replica_world.h"

namespace kv::server {
namespace {

std::unique_ptr<Replica> primary_backup(const ReplicaSettings& settings) {
  return std::make_unique<example::PrimaryBackup>(settings.self);
}

}  // namespace

BOOST_AUTO_TEST_SUITE(phase2_peer_tls)

BOOST_AUTO_TEST_CASE(
    peers_with_certificates_from_one_authority_receive_each_others_messages_in_order) {
  host::Certificates certificates;
  certificates.authority("ours");
  Station one{1, {}, "", "quintet", certificates.signed_by("ours", "one")};
  Station two{2, {}, "", "quintet", certificates.signed_by("ours", "two")};
  connect_all({&one, &two});
  const std::uint64_t count = 40;
  for (std::uint64_t msg = 1; msg <= count; ++msg) {  // more than a socket accepts at once
    std::vector<Send> sends{
        {.to = {2}, .message = Bytes(100'000, static_cast<char>('a' + msg % 26))}};
    one.transport->send(sends, msg);
    std::vector<Send> back{{.to = {1}, .message = std::to_string(msg)}};
    two.transport->send(back, msg);
  }
  const auto heard = two.wait_for(count);
  const auto heard_back = one.wait_for(count);
  for (std::uint64_t msg = 1; msg <= count; ++msg) {
    BOOST_TEST(heard[msg - 1].msg == msg);
    BOOST_TEST((heard[msg - 1].bytes == Bytes(100'000, static_cast<char>('a' + msg % 26))));
    BOOST_TEST(heard_back[msg - 1].bytes == std::to_string(msg));
  }
}

BOOST_AUTO_TEST_CASE(the_cluster_secret_is_also_required_over_tls) {
  host::Certificates certificates;
  certificates.authority("ours");
  const host::TlsFiles files = certificates.signed_by("ours", "all");
  Station one{1, {}, "open sesame", "quintet", files};
  Station two{2, {}, "open sesame", "quintet", files};
  Station guest{3, {}, "", "quintet", files};
  connect_all({&one, &two});
  guest.peers_at({one.server->address(), two.server->address(), guest.server->address()});
  guest.wait_until([&] { return one.said("node 3 does not know this cluster's secret"); });
  BOOST_TEST(!guest.transport->connected({1}));
}

BOOST_AUTO_TEST_CASE(
    a_peer_with_a_foreign_certificate_or_without_tls_is_refused_and_both_sides_log_it) {
  host::Certificates certificates;
  const std::string ours = certificates.authority("ours");
  certificates.authority("theirs");
  Station one{1, {}, "", "quintet", certificates.signed_by("ours", "one")};
  host::TlsFiles theirs = certificates.signed_by("theirs", "stranger");
  theirs.authority = ours;
  Station stranger{2, {}, "", "quintet", theirs};
  Station plain{3};
  const std::vector<host::Endpoint> addresses{one.server->address(), stranger.server->address(),
                                              plain.server->address()};
  for (Station* station : {&one, &stranger, &plain}) {
    station->peers_at(addresses);
  }
  one.wait_until([&] {
    return one.said("event=peer_unreachable peer=2") && one.said("event=peer_unreachable peer=3") &&
           one.said("event=rpc_dropped") && stranger.said("event=peer_unreachable peer=1") &&
           plain.said("event=peer_unreachable peer=1");
  });
  BOOST_TEST(one.said("certificate verify failed"));
  for (const std::uint32_t node : {2U, 3U}) {
    BOOST_TEST(!one.transport->connected({node}));
  }
  BOOST_TEST(!stranger.transport->connected({1}));
  BOOST_TEST(!plain.transport->connected({1}));
}

BOOST_AUTO_TEST_CASE(replicas_replicate_over_tls_and_serve_only_rpc_clients_that_use_tls) {
  host::Certificates certificates;
  certificates.authority("ours");
  ReplicaWorld world{2, primary_backup};
  const auto flags = [&](std::uint32_t node) {
    ReplicaFlags with = world.flags(node);
    with.server.security.tls = certificates.signed_by("ours", "node" + std::to_string(node));
    with.server.tls_ports.tcp = false;  // for the plain client below
    with.server.security.insecure = true;
    return with;
  };
  BOOST_REQUIRE_MESSAGE(world.start(1, flags(1)), world.why);
  sockets::TcpTalk waits{world.at(1).door().tcp()};
  waits.send("PUT k 1\n");
  BOOST_REQUIRE_MESSAGE(world.start(2, flags(2)), world.why);
  BOOST_TEST(waits.receive_line() == "OK\n");
  const auto get_with = [&](const host::TlsFiles& files, Duration timeout) {
    rpc::RpcClient client{{.servers = {world.ports[0].endpoint()},
                           .drive = rpc::RpcClient::Drive::caller,
                           .tls = files},
                          [](Level, std::string_view) {}};
    return client.call_and_wait(rpc::kv_get, rpc::Get{.key = "k"}, {}, timeout);
  };
  const auto got = get_with(certificates.signed_by("ours", "client"), std::chrono::seconds{30});
  BOOST_REQUIRE_MESSAGE(got.answer.has_value(), got.result.why);
  BOOST_TEST(got.answer->value == "1");
  BOOST_TEST(!get_with({}, std::chrono::milliseconds{200}).answer);
  BOOST_TEST(world.log_of(1).contains("event=started"));
  world.servers.clear();
  BOOST_TEST(world.log_of(1).contains(" tls=mutual "));
}

BOOST_AUTO_TEST_CASE(a_replica_with_an_unreadable_tls_file_does_not_start_and_names_the_file) {
  host::Certificates certificates;
  certificates.authority("ours");
  ReplicaWorld world{1, primary_backup};
  ReplicaFlags flags = world.flags(1);
  flags.server.security.tls = certificates.signed_by("ours", "node");
  flags.server.security.tls.authority = certificates.file("nowhere.pem");
  BOOST_TEST(!world.start(1, flags));
  BOOST_TEST(world.why.contains("nowhere.pem"), world.why);
}

BOOST_AUTO_TEST_SUITE_END()

}  // namespace kv::server
