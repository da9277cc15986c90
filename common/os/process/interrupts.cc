#include "common/os/process/interrupts.h"

#include <pthread.h>
#include <unistd.h>

#include <atomic>
#include <cstdlib>

namespace kv::sim {
namespace {

constexpr int exit_by_signal = 128;  // plus its number, as shells report it

std::atomic<bool> interrupt_noted{false};
std::atomic<bool> program_has_deadline{false};
std::atomic<int> first_interrupt{0};
std::atomic<Duration> extra_time{};

void set_handler(int signal, void (*handler)(int), struct sigaction* before = nullptr) {
  struct sigaction action{};
  action.sa_handler = handler;
  action.sa_flags = SA_RESTART | SA_NODEFER;
  ::sigaction(signal, &action, before);
}

void unblock_signal(int signal) {
  sigset_t one;
  sigemptyset(&one);
  sigaddset(&one, signal);
  ::pthread_sigmask(SIG_UNBLOCK, &one, nullptr);
}

void die_of_signal(int signal) {
  set_handler(signal, SIG_DFL);
  ::raise(signal);
  std::_Exit(exit_by_signal + signal);  // the first process of a container survives raise()
}

void on_interrupt(int signal) {
  interrupt_noted = true;
  if (int none = 0; program_has_deadline && first_interrupt.compare_exchange_strong(none, signal)) {
    set_handler(SIGALRM, [](int) { die_of_signal(first_interrupt); });
    const auto left = std::chrono::ceil<std::chrono::seconds>(results_timeout + extra_time.load());
    ::alarm(static_cast<unsigned>(left.count()));
  }
}

}  // namespace

Interrupts::Interrupts() {
  set_handler(SIGINT, on_interrupt, &interrupt_before_);
  set_handler(SIGTERM, on_interrupt, &terminate_before_);
  if (first_interrupt != 0) {
    interrupt_noted = true;  // it came at the very end of the previous run
  }
}

Interrupts::~Interrupts() {
  if (first_interrupt != 0) {
    return;  // the deadline runs, and a second signal must not cut the results
  }
  ::sigaction(SIGINT, &interrupt_before_, nullptr);
  ::sigaction(SIGTERM, &terminate_before_, nullptr);
  interrupt_noted = false;
}

bool Interrupts::came() const {
  return interrupt_noted.exchange(false);
}

void end_program_at_signals() {
  program_has_deadline = true;
  set_handler(SIGINT, die_of_signal);
  set_handler(SIGTERM, die_of_signal);
  for (const int signal : {SIGINT, SIGTERM, SIGALRM}) {
    unblock_signal(signal);
  }
}

void allow_after_interrupt(Duration time) {
  extra_time = time;
}

}  // namespace kv::sim
