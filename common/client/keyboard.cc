#include "common/client/keyboard.h"

#include <poll.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include <atomic>
#include <cerrno>

#include "common/core/check.h"

namespace kv::client {
namespace {

/// The data for signal handlers, which any thread may run.
struct Signalled {
  int terminal = -1;
  std::atomic<int> changes = -1;  // an eventfd
  termios found{};
  std::atomic<bool> continued = false;
  std::atomic<bool> was_stopped = false;
};
Signalled signalled;

void on_change() {
  const int error = errno;
  eventfd_write(signalled.changes, 1);
  errno = error;
}

void on_resize(int) {
  on_change();
}

void on_continue(int) {
  signalled.continued = true;
  signalled.was_stopped = true;
  on_change();
}

void handle(int signal, void (*handler)(int), int flags, struct sigaction* before) {
  struct sigaction action{};
  action.sa_handler = handler;
  action.sa_flags = flags;
  sigemptyset(&action.sa_mask);
  check(sigaction(signal, &action, before) == 0);
}

bool is_in_front(int terminal) {
  const pid_t front = tcgetpgrp(terminal);
  return front < 0 || front == getpgrp();  // no shell controls a terminal of another session
}

/// Ctrl-Z: restores the terminal for the shell, and then stops the process as usual.
void on_suspend(int) {
  const int error = errno;
  termios mode{};
  const bool was_in_front =
      is_in_front(signalled.terminal) && tcgetattr(signalled.terminal, &mode) == 0;
  if (was_in_front) {
    tcsetattr(signalled.terminal, TCSANOW, &signalled.found);
  }
  handle(SIGTSTP, SIG_DFL, 0, nullptr);
  raise(SIGTSTP);  // the signal is not blocked here: the process stops in this line
  handle(SIGTSTP, on_suspend, SA_RESTART | SA_NODEFER, nullptr);
  if (was_in_front && is_in_front(signalled.terminal)) {  // now: the kernel would cut a line that
                                                          // is pasted during an operation
    tcsetattr(signalled.terminal, TCSANOW, &mode);
  }
  errno = error;
}

}  // namespace

Keyboard::Keyboard(int terminal, int stop) : terminal_(terminal), stop_(stop) {
  check(signalled.terminal < 0);
  signalled.terminal = terminal;
  signalled.changes = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
  tcgetattr(terminal, &signalled.found);
  handle(SIGWINCH, on_resize, SA_RESTART, &resize_before_);
  handle(SIGCONT, on_continue, 0,
         &continue_before_);  // after a stop, first check whether the client should end
  sigaction(SIGTSTP, nullptr, &suspend_before_);
  if (suspend_before_.sa_handler != SIG_IGN) {
    handle(SIGTSTP, on_suspend, SA_RESTART | SA_NODEFER, nullptr);
  }
}

Keyboard::~Keyboard() {
  if (is_ours()) {
    tcsetattr(terminal_, TCSANOW, &signalled.found);
  }
  sigaction(SIGWINCH, &resize_before_, nullptr);
  sigaction(SIGCONT, &continue_before_, nullptr);
  sigaction(SIGTSTP, &suspend_before_, nullptr);
  close(signalled.changes);
  signalled.terminal = -1;
  signalled.changes = -1;
}

bool Keyboard::is_ours() const {
  return is_in_front(terminal_);
}

bool Keyboard::wait_until_ours() const {
  while (!is_ours()) {
    pollfd stop{.fd = stop_, .events = POLLIN, .revents = 0};
    if (poll(&stop, 1, 0) > 0) {
      return false;
    }
    signalled.continued = false;
    kill(0, SIGTTIN);
    if (!signalled.continued) {
      return false;
    }
    tcgetattr(terminal_, &signalled.found);  // until now it was in the shell's mode
    take_changes();
  }
  return true;
}

void Keyboard::listen(bool quoting) const {
  termios mode = signalled.found;
  mode.c_lflag &= ~static_cast<tcflag_t>(ICANON | ECHO | IEXTEN | (quoting ? ISIG : 0));
  mode.c_iflag &= ~static_cast<tcflag_t>(INLCR | IGNCR | ISTRIP | (quoting ? IXON : 0));
  mode.c_iflag |= ICRNL;
  mode.c_cc[VMIN] = 1;
  mode.c_cc[VTIME] = 0;
  tcsetattr(terminal_, TCSANOW, &mode);
}

int Keyboard::changes() const {
  return signalled.changes;
}

bool Keyboard::take_changes() const {
  eventfd_t count = 0;
  eventfd_read(signalled.changes, &count);
  return signalled.was_stopped.exchange(false);
}

const termios& Keyboard::found() const {
  return signalled.found;
}

}  // namespace kv::client
