#include "common/client/program/blocked_call_breaker.h"

#include <poll.h>
#include <sys/eventfd.h>

#include <csignal>
#include <system_error>

#include "common/client/program/call_deadline.h"
#include "common/core/check.h"
#include "common/os/clock.h"

namespace kv::client {

BlockedCallBreaker::BlockedCallBreaker(int stop) : done_(eventfd(0, EFD_CLOEXEC)) {
  struct sigaction action{};  // without SA_RESTART
  action.sa_handler = [](int) {};
  check(sigaction(SIGURG, &action, nullptr) == 0);
  try {
    if (done_.open()) {
      thread_ = std::thread{[this, stop] { watch(stop); }};
    }
  } catch (const std::system_error&) {
    return;  // the client works without it
  }
}

BlockedCallBreaker::~BlockedCallBreaker() {
  if (thread_.joinable()) {
    check(eventfd_write(done_.number(), 1) == 0);
    thread_.join();
  }
}

void BlockedCallBreaker::watch(int stop) const {
  sigset_t all;
  sigfillset(&all);
  pthread_sigmask(SIG_BLOCK, &all, nullptr);
  pollfd entries[] = {{.fd = done_.number(), .events = POLLIN, .revents = 0},
                      {.fd = stop, .events = POLLIN, .revents = 0}};
  while (poll(entries, 2, -1) <= 0) {
  }
  while (!CallDeadline{host::run_now() + interval, -1}.wait(done_.number(), POLLIN)) {
    pthread_kill(owner_, SIGURG);
  }
}

}  // namespace kv::client
