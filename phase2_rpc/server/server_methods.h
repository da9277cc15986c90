// Serves the methods of standard_methods.h.
#pragma once

#include <functional>

#include "phase2_rpc/server/dispatcher.h"
#include "phase2_rpc/standard_methods.h"

namespace kv::rpc {

/// Adds server.health and server.methods. `healthy` is called from any thread.
void serve_server_methods(Dispatcher& dispatcher, std::function<bool()> healthy);

}  // namespace kv::rpc
