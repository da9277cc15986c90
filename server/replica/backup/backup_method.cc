#include "server/replica/backup/backup_method.h"

#include <functional>
#include <utility>

namespace kv::rpc {

void serve_backups(Dispatcher& dispatcher, host::ReplicaHost& host, Callers callers,
                   const BackupAnswer& about) {
  const auto serve = [&host, about](const CallContext& /*context*/, const BackupStep& step,
                                    std::function<void(const BackupAnswer&)> answer) {
    host.submit(command_of(step), [&host, about, answer = std::move(answer)](const Reply& reply) {
      BackupAnswer whole = about;
      whole.reply = reply;
      // Read the feature level only after the backup has frozen the store. The level never falls,
      // so it is then high enough for all data in the backup.
      whole.feature_level = host.feature_level();
      answer(whole);
    });
  };
  dispatcher.serve_late(backup_read, {.callers = callers}, serve);
}

}  // namespace kv::rpc
