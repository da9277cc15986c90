// A gateway on a FakeEtcd, and Redis's requests as commands.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include <boost/test/unit_test.hpp>

#include "common/core/varint.h"
#include "common/kv/program.h"
#include "tests/tools/gateway/fake_etcd.h"
#include "tools/gateway/gateway.h"

namespace kv::etcd {

using Words = std::vector<std::string>;

/// Several commands are a MULTI.
inline Command redis(const std::vector<Words>& commands,
                     const std::vector<WatchedKey>& watched = {}, unsigned database = 0) {
  Bytes request;
  begin_request(request, {.database = database,
                          .is_multi = commands.size() > 1 || !watched.empty(),
                          .watched = watched});
  for (const Words& words : commands) {
    append_words(request, std::vector<ByteView>(words.begin(), words.end()));
  }
  Bytes requests;
  write_string(requests, request);
  Command command{.verb = Verb::update};
  append_program(command.value, {.requests = requests});
  return command;
}

/// Each command is a request of its own.
inline Command pipeline(const std::vector<Words>& commands) {
  Bytes requests;
  for (const Words& words : commands) {
    const Command one = redis({words});
    requests += program_of(one.value)->requests;
  }
  Command command{.verb = Verb::update};
  append_program(command.value, {.requests = requests});
  return command;
}

/// As a front door sends commands that only read.
inline Command as_read(Command command) {
  command.verb = Verb::view;
  return command;
}

/// In Redis's protocol, or the reason of a failure.
inline std::string answer_in(const Reply& reply) {
  return reply.status == Status::ok ? std::string{program_reply_of(reply.value)->answers}
                                    : reply.why;
}

struct GatewayWorld {
  static constexpr Duration timeout = std::chrono::seconds{4};

  explicit GatewayWorld(std::uint64_t seed = 1) : etcd(seed) {}

  Reply ask(const Command& command) {
    std::optional<Reply> answer;
    gateway.submit(command, [&answer](const Reply& reply) { answer = reply; });
    etcd.run([&answer] { return answer.has_value(); });
    BOOST_REQUIRE(answer);
    return *answer;
  }
  std::string say(const Words& words) { return answer_in(ask(redis({words}))); }

  FakeEtcd etcd;
  Gateway gateway{etcd, "/q/", timeout};
};

}  // namespace kv::etcd
