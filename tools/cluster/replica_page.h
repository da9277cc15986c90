// Requests a page from a replica's HTTP port without blocking.
#pragma once

#include <functional>
#include <string>

#include "common/os/net/event_loop.h"
#include "tools/cluster/replica_process.h"

namespace kv::cluster {

/// Receives the HTTP status and the body; no_page if there was no answer in time.
using OnPage = std::function<void(int status, const std::string& body)>;
inline constexpr int no_page = 0;

/// Calls `answered` once. It does so at once if the replica is not ready or has no HTTP port.
void ask_page(host::EventLoop& loop, const ReplicaProcess& replica, const char* path,
              Duration timeout, OnPage answered);

}  // namespace kv::cluster
