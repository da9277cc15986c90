// The store's server stub. It passes RPC calls to a Service: a store in this process, or a replica.
#pragma once

#include "common/kv/service.h"
#include "phase2_rpc/server/dispatcher.h"
#include "phase2_rpc/server/open_watches.h"

namespace kv::rpc {

class AccessLog;

/// Adds the kv.* methods of verb_table, such as kv.get and kv.put. The service gets each call's
/// origin, and makes sure that the call is executed once. A key has 1 to key_bytes_max bytes.
/// `where` is the thread for submit(); the service answers on any thread. The service must outlive
/// the dispatcher, and answer every command before the dispatcher ends. `steps` is null, or a log
/// of level debug that is told when a handler begins.
void serve_service(Dispatcher& dispatcher, Service& service, Where where = Where::reading_thread,
                   AccessLog* steps = nullptr);

/// Adds kv.watch. `watches` must outlive the calls.
void serve_watches(Dispatcher& dispatcher, OpenWatches& watches);

}  // namespace kv::rpc
