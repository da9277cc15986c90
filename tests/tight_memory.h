// Makes is_memory_tight() true, as in a server that has no spare memory.
#pragma once

#include "common/store/table/value_memory.h"

namespace kv {

struct TightMemory {
  TightMemory() {
    values_lack_memory = [] { return true; };
  }
  TightMemory(const TightMemory&) = delete;
  TightMemory& operator=(const TightMemory&) = delete;
  ~TightMemory() { values_lack_memory = nullptr; }
};

}  // namespace kv
