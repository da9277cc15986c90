// library_user KIND FLAG VALUE…: a program that sets the library's security options, as the flags
// of a server would. KIND is node, rpc_server or rpc_client. A server prints `ready`, and serves
// until it is killed. A refusal ends the program with 1. See tests/e2e/security_table_test.py.
#include <unistd.h>

#include <cstdio>
#include <cstdlib>
#include <map>
#include <string>
#include <utility>

#include "common/os/disk/secret_file.h"
#include "phase2_rpc/client/rpc_client.h"
#include "phase2_rpc/kv_methods.h"
#include "phase2_rpc/server/rpc_server.h"
#include "quintet/node.h"

namespace kv {
namespace {

constexpr std::uint16_t trusted_method = 11;  // a replica lists its members there

std::map<std::string, std::string> given;

void refuse_if(const std::string& why) {
  if (!why.empty()) {
    std::fprintf(stderr, "library_user: %s\n", why.c_str());
    std::_Exit(1);
  }
}

template <typename Value>
Value value_of(Result<Value> result) {
  refuse_if(result ? "" : result.error().message);
  return std::move(*result);
}

/// Removes the flag, and returns its value. That is empty if the flag was not given.
std::string take(const std::string& flag) {
  const auto found = given.extract(flag);
  return found ? found.mapped() : "";
}

template <typename Files>
Files take_tls() {
  return {.certificate = take("--tls-cert"),
          .key = take("--tls-key"),
          .authority = take("--tls-ca"),
          .name = take("--tls-name"),
          .client_certificates_optional = take("--tls-client-certs") == "optional"};
}

std::string take_secret() {
  return value_of(host::read_secret_file("--cluster-secret", take("--cluster-secret")));
}

void refuse_other_flags() {
  refuse_if(given.empty() ? "" : "there is no flag " + given.begin()->first);
}

[[noreturn]] void serve(const std::string& addresses) {
  std::printf("ready %s\n", addresses.c_str());
  std::fflush(stdout);
  while (true) {
    ::pause();
  }
}

/// Flags without an option of their own become Options::flags.
[[noreturn]] void run_node() {
  const std::string addresses = "tcp=" + given["--tcp"] + " rpc=" + given["--rpc"];
  quintet::Options options{.peers = {{1, take("--rpc")}},
                           .data = take("--data"),
                           .tls = take_tls<quintet::Tls>(),
                           .insecure = take("--insecure") == "yes",
                           .password_file = take("--password-file"),
                           .secret_file = take("--cluster-secret")};
  for (const auto& [flag, value] : given) {
    options.flags.insert(options.flags.end(), {flag, value});
  }
  [[maybe_unused]] const auto node = value_of(quintet::Node::open(options));
  serve(addresses);
}

/// `--by-option tls,secret` names what the server gets by its own options. The rest comes by
/// `credentials`. Each method answers with the text of --value.
[[noreturn]] void run_rpc_server() {
  const std::string by_option = take("--by-option");
  const bool has_secret = given.contains("--cluster-secret");
  rpc::RpcServer::Options options{.listen = {.host = "127.0.0.1", .port = 0}};
  host::CredentialFiles files{.password = take("--password-file")};
  (by_option.find("tls") != by_option.npos ? options.tls : files.tls) = take_tls<host::TlsFiles>();
  options.secret = by_option.find("secret") != by_option.npos ? take_secret() : "";
  files.secret = take("--cluster-secret");
  options.credentials = value_of(host::Credentials::read(files));

  const rpc::Dispatcher::Handler answer = [value = take("--value")](const auto&, ByteView) {
    return rpc::CallResult{.body = value};
  };
  refuse_other_flags();
  rpc::Dispatcher dispatcher{nullptr, nullptr};
  dispatcher.add(rpc::kv_get.id, "get", rpc::Safety::never, {}, answer);
  dispatcher.add(trusted_method, "trusted", rpc::Safety::never,
                 {.callers = has_secret ? rpc::Callers::trusted : rpc::Callers::all}, answer);
  rpc::RpcServer server{options, dispatcher, {}};
  refuse_if(server.start());
  serve("rpc=" + host::to_text(server.address()));
}

/// Reads --key at --server.
void run_rpc_client() {
  const host::Endpoint server = value_of(host::read_endpoint(take("--server")));
  const rpc::RpcClient::Options options{
      .servers = {server},
      .tls = take_tls<host::TlsFiles>(),
      .secret = take_secret(),
      .password = value_of(host::read_password_file(take("--password-file")))};
  const rpc::Get get{.key = take("--key")};
  refuse_other_flags();
  rpc::RpcClient client{options, {}};
  refuse_if(client.call_and_wait(rpc::kv_get, get, {}, std::chrono::seconds{30}).result.why);
}

}  // namespace
}  // namespace kv

int main(int argc, char** argv) {
  const std::map<std::string, void (*)()> kinds{{"node", kv::run_node},
                                                {"rpc_server", kv::run_rpc_server},
                                                {"rpc_client", kv::run_rpc_client}};
  const bool is_valid = argc % 2 == 0 && kinds.contains(argv[1]);
  kv::refuse_if(is_valid ? "" : "give a kind, and then flags with their values");
  for (int i = 2; i < argc; i += 2) {
    kv::given[argv[i]] = argv[i + 1];
  }
  kinds.at(argv[1])();
}
