// phase2_server: one store behind RPC and behind the front door of phase 1.
#include <functional>
#include <memory>

#include "common/os/process/before_main.h"
#include "common/os/process/port_argument.h"
#include "common/os/process/server_process.h"
#include "common/store/service/backend.h"
#include "common/wire/hop_fields.h"
#include "phase2_rpc/program/lock_log.h"
#include "phase2_rpc/program/service_program.h"

int main(int argc, char** argv) {
  using namespace kv;
  host::prepare_server_process("phase2_server");
  rpc::ServiceSettings settings;
  host::Flags flags{"phase2_server", "A key-value store over RPC, TCP and UDP, multi-threaded."};
  rpc::add_service_flags(flags, settings);
  host::fit_memory_max(flags, host::Phase::rpc, settings.server);
  host::add_port_argument(flags, host::Phase::rpc, settings.server);
  if (const auto exit_code = flags.parse(argc, argv)) {
    return *exit_code;
  }
  const auto open = [&server = settings.server](host::Log& log, std::uint64_t seed) {
    const auto backend = std::make_shared<sockets::Backend>(
        ShardedStore::shards_default, seed, server.memory_max.value, sockets::WhenFull::refuse,
        server.history_max.value, server.resident_bytes_max);
    if (log.wants(Level::debug)) {
      backend->once->observe_repetitions([&log](const Origin& origin) {
        host::LogWriter{log}.write(Level::debug, wire::repetition_fields(origin));
      });
      backend->sharded->observe_locks(
          std::bind_front(&rpc::LockLog::write, std::make_shared<rpc::LockLog>(log)));
    }
    return Result<rpc::Served>{
        rpc::Served{.service = {backend, backend->once.get()},
                    .add_metrics = std::bind_front(&sockets::Backend::add_metrics, backend)}};
  };
  return rpc::run_service({.name = "phase2_server", .log_context = "phase=2", .open = open},
                          settings);
}
