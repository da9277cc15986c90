// A lock with a fencing token, on a single node. It prints `ok`.
//
// lock [FOLDER]: where the node keeps its data; lock-data by default.
#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <string>

#include "quintet/node.h"

using quintet::Reply;
using quintet::Status;
using quintet::Transaction;

namespace {

int fail(const std::string& why) {
  std::fprintf(stderr, "lock: %s\n", why.c_str());
  return EXIT_FAILURE;
}

}  // namespace

int main(int argc, char** argv) {
  const std::string folder = argc > 1 ? argv[1] : "lock-data";

  const auto opened = quintet::Node::open({.data = folder});
  if (!opened) {
    return fail(opened.error().message);
  }
  quintet::Node& node = **opened;

  const Reply lock = node.commit(
      Transaction{}.if_absent("lock").put("lock", "me").expire_after(std::chrono::seconds{10}));
  if (lock.status != Status::ok) {
    return fail(lock.status == Status::conflict ? "another client holds the lock" : lock.why);
  }
  // This writes only while the lock is ours, however long this thread was paused.
  const Reply done = node.commit(
      Transaction{}.if_revision("lock", lock.revision).put("colour", "red").erase("lock"));

  if (done.status != Status::ok) {
    return fail(done.status == Status::conflict ? "the lock has expired" : done.why);
  }
  std::puts("ok");
}
