// phase2_server: one store behind RPC and behind the front door of phase 1.
#include <functional>
#include <memory>
#include <string>

#include "common/core/mutex.h"
#include "common/host/process/before_main.h"
#include "common/host/process/server_process.h"
#include "common/host/process/this_thread.h"
#include "common/service/backend.h"
#include "common/wire/hop_fields.h"
#include "phase2_rpc/service_program.h"

namespace kv::rpc {
namespace {

/// Logs the locks that clients' operations take, at level debug. Thread-safe. All writers share one
/// batch at that level, so these lines leave with the operation's answer.
class LockLog {
 public:
  explicit LockLog(host::Log& log) : writer_(log) {}

  void write(const ShardedStore::LockTaken& taken) {
    const std::string_view op = host::OperationScope::op();
    if (op.empty()) {
      return;  // it has no request line: the expiry of keys, or a client of Redis or memcached
    }
    std::string line = "event=lock op=";
    line.append(op).append(" shard=").append(std::to_string(taken.shard));
    line.append(" shards=").append(std::to_string(taken.shards));
    line.append(taken.is_ordered ? " ordered=yes" : "");
    line.append(taken.has_waited ? " waited=yes" : "");
    line.append(" thread=").append(host::logged_thread_name());
    const MutexLock lock{mutex_};
    writer_.write(Level::debug, line);
  }

 private:
  Mutex mutex_;
  host::LogWriter writer_ QUINTET_GUARDED_BY(mutex_);
};

}  // namespace
}  // namespace kv::rpc

int main(int argc, char** argv) {
  using namespace kv;
  host::prepare_server_process("phase2_server");
  rpc::ServiceSettings settings;
  host::Flags flags{"phase2_server", "A key-value store over RPC, TCP and UDP, multi-threaded."};
  rpc::add_service_flags(flags, settings);
  if (const auto exit_code = flags.parse(argc, argv)) {
    return *exit_code;
  }
  const auto open = [&server = settings.server](host::Log& log, std::uint64_t seed) {
    const auto backend =
        std::make_shared<sockets::Backend>(16 * server.threads, seed, server.memory_max.value,
                                           sockets::WhenFull::refuse, server.history_max.value);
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
