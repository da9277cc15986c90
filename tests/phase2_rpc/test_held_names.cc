#include <dlfcn.h>
#include <netdb.h>

#include <atomic>
#include <condition_variable>
#include <mutex>
#include <string_view>

#include "tests/phase2_rpc/held_names.h"

namespace kv::rpc {
namespace {

struct Hold {
  std::mutex mutex;  // guards what follows
  std::condition_variable changed;
  bool held = false;
  int asked = 0;
};

/// For the C function below.
Hold& the_hold() {
  static Hold hold;
  return hold;
}

}  // namespace

HeldName::HeldName() {
  const std::lock_guard lock{the_hold().mutex};
  the_hold().held = true;
  the_hold().asked = 0;
}

HeldName::~HeldName() {
  const std::lock_guard lock{the_hold().mutex};
  the_hold().held = false;
  the_hold().changed.notify_all();
}

void HeldName::wait_until_asked() const {
  std::unique_lock lock{the_hold().mutex};
  the_hold().changed.wait(lock, [] { return the_hold().asked > 0; });
}

}  // namespace kv::rpc

/// Replaces the C library's function, which still answers for all other names.
extern "C" int getaddrinfo(const char* name, const char* service, const addrinfo* wish,
                           addrinfo** list) {
  if (name != nullptr && std::string_view{name} == "held.invalid") {
    auto& hold = kv::rpc::the_hold();
    std::unique_lock lock{hold.mutex};
    ++hold.asked;
    hold.changed.notify_all();
    hold.changed.wait(lock, [&] { return !hold.held; });
    return EAI_NONAME;
  }
  using Function = int (*)(const char*, const char*, const addrinfo*, addrinfo**);
  static const auto next = reinterpret_cast<Function>(dlsym(RTLD_NEXT, "getaddrinfo"));
  const bool rotates =
      name != nullptr && std::string_view{name} == kv::rpc::name_of_rotating_addresses;
  if (rotates || (name != nullptr && std::string_view{name} == kv::rpc::name_of_two_addresses)) {
    static std::atomic<unsigned> rotations{0};
    const unsigned first = rotates ? rotations++ % 2 : 0;
    const char* const hosts[] = {"127.0.0.1", "127.0.0.2"};
    const addrinfo one{.ai_family = AF_INET, .ai_socktype = SOCK_STREAM};
    const int failed = next(hosts[first], service, &one, list);
    return failed != 0 ? failed : next(hosts[1 - first], service, &one, &(*list)->ai_next);
  }
  return next(name, service, wish, list);
}
