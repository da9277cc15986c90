// phase2_server: one store behind RPC and behind the front door.
#include <functional>
#include <memory>
#include <thread>

#include "common/os/process/before_main.h"
#include "common/os/process/port_argument.h"
#include "common/os/process/server_process.h"
#include "common/wire/hop_fields.h"
#include "phase2_rpc/server/program/lock_log.h"
#include "phase2_rpc/server/program/service_program.h"
#include "server/store/backend.h"

int main(int argc, char** argv) {
  using namespace kv;
  host::prepare_server_process("phase2_server");
  rpc::ServiceSettings settings;
  host::Flags flags{"phase2_server", "A key-value store over RPC, TCP and UDP, multi-threaded."};
  rpc::add_service_flags(flags, settings);
  Duration hold_locks{};
  flags.topic("Debugging");
  flags.add("--hold-locks", hold_locks,
            "each request keeps its shard's lock so long, so that you can see another one wait");
  flags.topic({});
  flags.finally([&] {
    return hold_locks == Duration{} || settings.server.log_level == Level::debug
               ? Result<>{}
               : Error{"--hold-locks needs --log-steps or --log-level debug, which show the wait"};
  });
  host::fit_memory_max(flags, host::Phase::rpc, settings.server);
  host::add_port_argument(flags, host::Phase::rpc, settings.server);
  if (const auto exit_code = flags.parse(argc, argv)) {
    return *exit_code;
  }
  const auto open = [&server = settings.server, hold_locks](host::Log& log, std::uint64_t seed) {
    const auto backend =
        std::make_shared<Backend>(ShardedStore::shards_default, seed, server.memory_max.value,
                                  WhenFull::refuse, server.history_max.value, &log);
    if (log.wants(Level::debug)) {
      backend->once->observe_repetitions([&log](const Origin& origin) {
        host::LogWriter{log}.write(Level::debug, wire::repetition_fields(origin));
      });
      const auto locks = std::make_shared<rpc::LockLog>(log);
      backend->sharded->observe_locks([locks, hold_locks](const ShardedStore::LockTaken& taken) {
        locks->write(taken);
        if (!host::OperationScope::op().empty()) {  // not for the server's own work
          std::this_thread::sleep_for(hold_locks);
        }
      });
    }
    return Result<rpc::Served>{
        rpc::Served{.service = {backend, backend->once.get()},
                    .add_metrics = std::bind_front(&Backend::add_metrics, backend)}};
  };
  return rpc::run_service("phase2_server", "phase=2", settings, open);
}
