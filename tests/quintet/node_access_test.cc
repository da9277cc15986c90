// A Node with a password and TLS, and its reload.
#include <fstream>
#include <string>

#include <boost/test/unit_test.hpp>

#include "phase2_rpc/client/rpc_client.h"
#include "phase2_rpc/server/server_methods.h"
#include "tests/common/os/certificates.h"
#include "tests/quintet/nodes.h"

namespace quintet {
BOOST_AUTO_TEST_SUITE(node_access)

BOOST_AUTO_TEST_CASE(a_node_asks_for_its_password_and_reloads_it) {
  kv::host::Certificates certificates;
  const std::string authority = certificates.authority("ours");
  const kv::host::TlsFiles files = certificates.signed_by("ours", "node");
  Nodes world{Protocol::raft, 2};
  Options options = world.options(1);
  options.tls = {files.certificate, files.key, files.authority, "", true};
  options.password_file = certificates.file("password");
  options.secret_file = certificates.file("secret");
  std::ofstream{options.password_file} << "old";
  std::ofstream{options.secret_file} << "of the cluster";
  Node& node = world.open(options);
  const auto lets_in = [&](const std::string& password) {
    kv::rpc::RpcClient::Options caller{
        .servers = {{}}, .tls = {.authority = authority, .name = "node"}, .password = password};
    caller.servers[0] = kv::host::read_endpoint(options.peers.at(1)).value();
    kv::rpc::RpcClient client{caller, [](kv::Level, std::string_view) {}};
    const auto result = client
                            .call_and_wait(kv::rpc::server_methods, kv::rpc::Nothing{}, {},
                                           std::chrono::seconds{30})
                            .result;
    BOOST_TEST((result.code == kv::rpc::Code::ok || result.code == kv::rpc::Code::unauthenticated),
               result.why);
    return result.code == kv::rpc::Code::ok;
  };
  BOOST_TEST(!lets_in(""));
  std::ofstream{options.password_file} << "\n";
  BOOST_TEST(node.reload().error().message.ends_with("is empty"));
  BOOST_TEST(lets_in("old"));
  std::ofstream{options.password_file} << "new";
  BOOST_TEST(node.reload().has_value());
  BOOST_TEST((lets_in("new") && !lets_in("old")));
  node.close();
  BOOST_TEST(!node.reload().has_value());
}

BOOST_AUTO_TEST_CASE(a_node_with_peers_refuses_a_certificate_that_is_only_for_servers) {
  kv::host::Certificates certificates;
  certificates.authority("ours");
  const kv::host::TlsFiles files = certificates.signed_by("ours", "node");
  Nodes world{Protocol::raft, 2};
  Options options = world.options(1);
  options.tls = {files.certificate, files.key, files.authority};
  Node& node = world.open(options);
  certificates.signed_by("ours", "node", "serverAuth");
  const auto refused = node.reload();
  BOOST_REQUIRE(!refused.has_value());
  BOOST_TEST(refused.error().message.contains("lacks client authentication"));
  certificates.signed_by("ours", "node", "serverAuth,clientAuth");
  BOOST_TEST(node.reload().has_value());
}

BOOST_AUTO_TEST_SUITE_END()
}  // namespace quintet
