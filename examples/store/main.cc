// Only the store, in memory: no server, no thread, no file.
#include <cstdio>
#include <string>

#include "common/store/store.h"

int main() {
  kv::Store store;
  store.put("colour", "deep blue");
  store.compare_and_set("colour", "deep blue", "green");
  std::printf("%s, %zu item\n", std::string{*store.get("colour")}.c_str(), store.size());
  return store.erase("colour") == kv::Status::ok ? 0 : 1;
}
