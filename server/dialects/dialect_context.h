// What the Redis and memcached clients of one event loop share, besides the LoopContext.
#pragma once

#include <functional>
#include <utility>

#include "common/dialects/command_table.h"
#include "common/dialects/runner.h"
#include "common/os/process/server_process.h"
#include "phase1_sockets/loop/loop_context.h"
#include "server/dialects/dialect_log.h"

namespace kv::server {

/// Use it from the loop's thread. `context` and the server must outlive it.
struct DialectContext {
  DialectContext(sockets::LoopContext& context, const dialects::Server& its_server)
      : server(its_server),
        runner(context.service,
               {.post = [&loop = *context.loop](
                            std::function<void()> task) { loop.post(std::move(task)); },
                .now = host::run_now,
                .seed = host::seed_or_drawn({}),
                .utc = []() -> Duration { return host::wall_now().time_since_epoch(); }}),
        log(*context.loop, context.log) {}

  const dialects::Server& server;
  dialects::Runner runner;
  DialectLog log;
};

}  // namespace kv::server
