#include "server/replica/admin/role_method.h"

#include <chrono>
#include <functional>
#include <utility>

#include "server/replica/operator/operator_methods.h"

namespace kv::rpc {

void serve_roles(Dispatcher& dispatcher, host::ReplicaHost& host, Callers callers) {
  dispatcher.serve_late(roles_change, {.callers = callers},
                        [&host](const CallContext&, const RoleChange& change,
                                std::function<void(const Reply&)> answer) {
                          if (change.kills && change.down_ms > 0) {
                            host.fail_role(change.role, std::chrono::milliseconds{change.down_ms},
                                           std::move(answer));
                          } else if (change.kills) {
                            host.kill_role(change.role, std::move(answer));
                          } else {
                            host.restart_role(change.role, std::move(answer));
                          }
                        });
}

}  // namespace kv::rpc
