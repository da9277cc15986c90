// Your own service over RPC: a poll. Server and client are in one process here.
#include <cstdio>
#include <map>

#include "common/os/clock.h"
#include "phase2_rpc/client/rpc_client.h"
#include "phase2_rpc/server/rpc_server.h"

namespace rpc = kv::rpc;

struct Vote {
  std::string name;
  static void fields(auto& self, auto& visit) { visit("name", self.name); }
};
struct Tally {
  std::uint64_t votes = 0;
  static void fields(auto& self, auto& visit) { visit("votes", self.votes); }
};
constexpr rpc::Method<Vote, Tally> vote{
    .id = 100, .name = "poll.vote", .safety = rpc::Safety::once};

int main() {
  std::map<std::string, std::uint64_t> votes;
  rpc::Dispatcher dispatcher{[] { return kv::host::run_now(); },
                             [](const std::function<void()>&) { return false; }};
  dispatcher.serve(vote, {}, [&votes](const rpc::CallContext&, const Vote& ask) {
    return Tally{++votes[ask.name]};
  });
  const auto notice = [](kv::Level, std::string_view) {};
  rpc::RpcServer server{{.listen = {.host = "127.0.0.1", .port = 0}}, dispatcher, notice};
  if (const std::string why = server.start(); !why.empty()) {
    std::fprintf(stderr, "%s\n", why.c_str());
    return 1;
  }

  rpc::RpcClient client{{.servers = {server.address()}}, notice};
  client.call_and_wait(vote, Vote{"ada"});
  const auto tally = client.call_and_wait(vote, Vote{"ada"}).answer;
  std::printf("ada has %llu votes\n", static_cast<unsigned long long>(tally ? tally->votes : 0));
  return tally && tally->votes == 2 ? 0 : 1;
}
