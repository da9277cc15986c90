// The time of the stores without replicas in this process: see kv/items/store_time.h.
#pragma once

#include "common/kv/items/store_time.h"

namespace kv {

/// Follows this machine's clock, unless that was set back. Any thread may call it.
StoreTime local_time();

}  // namespace kv
