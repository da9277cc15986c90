#include "common/os/process/start_failure.h"

#include <sys/eventfd.h>
#include <sys/mman.h>
#include <unistd.h>

#include <atomic>
#include <cerrno>
#include <cstdlib>
#include <cstring>
#include <exception>
#include <new>
#include <stdexcept>
#include <string_view>
#include <vector>

#include "common/os/process/descriptor.h"
#include "common/os/process/limits/memory_limit.h"
#include "common/os/process/standard_output.h"

namespace kv::host {
namespace {

constexpr const char* memory_lacks = "not enough memory; raise the limit (ulimit -v)";
constexpr std::size_t program_name_bytes_max = 64;

/// A line in three parts, because joining them needs memory.
struct Lack {
  std::string_view before;
  std::string_view what;
  std::string_view advice;
};

/// By its text, since the standard library and Boost have different types for the same error.
Lack lack_of(const std::runtime_error& error) {
  const std::string_view what = error.what();
  const auto names = [what](int number) { return what.find(std::strerror(number)) != what.npos; };
  if (names(EAGAIN)) {
    return {"cannot start a thread: ", what,
            "; raise the limit of threads (ulimit -u) or of memory (ulimit -v)"};
  }
  return {"", what, names(EMFILE) ? "; raise the limit of descriptors (ulimit -n)" : ""};
}

/// For the handler of std::terminate(), which has no arguments.
struct LastResort {
  char program[program_name_bytes_max] = {};
  int exit_code = 1;
  std::terminate_handler before = nullptr;
  std::atomic<bool> exiting{false};
} last_resort;

[[noreturn]] void exit_for(const Lack& lack) {
  while (last_resort.exiting.exchange(true)) {
    ::pause();  // another thread prints its line and exits
  }
  print_error({last_resort.program, ": ", lack.before, lack.what, lack.advice});
  std::_Exit(last_resort.exit_code);
}

[[noreturn]] void on_terminate() {
  try {
    if (std::current_exception()) {
      throw;
    }
    if (errno == ENOMEM) {  // there was no memory even for the exception
      exit_for({"", memory_lacks, ""});
    }
  } catch (const std::bad_alloc&) {
    exit_for({"", memory_lacks, ""});
  } catch (const std::runtime_error& error) {
    exit_for(lack_of(error));
  } catch (...) {
    last_resort.before();
  }
  std::abort();
}

}  // namespace

void exit_when_resources_lack(std::string_view program, int exit_code) {
  last_resort.program[program.copy(last_resort.program, program_name_bytes_max - 1)] = '\0';
  last_resort.exit_code = exit_code;
  if (const auto before = std::set_terminate(on_terminate); before != on_terminate) {
    last_resort.before = before;
  }
}

Result<> try_start(const std::function<Result<>()>& start) {
  try {
    return start();
  } catch (const std::bad_alloc&) {
    return Error{std::string{memory_lacks}};
  } catch (const std::runtime_error& error) {
    const Lack lack = lack_of(error);
    return Error{std::string{lack.before}.append(lack.what).append(lack.advice)};
  }
}

Result<> ensure_descriptors(std::size_t descriptors_to_come) {
  std::vector<Descriptor> taken;
  while (taken.size() <= descriptors_to_come) {
    taken.emplace_back(::eventfd(0, EFD_CLOEXEC));
    if (!taken.back().open() || !is_for_clients(taken.back().number())) {
      return Error{"no descriptors are left for clients; raise the limit (ulimit -n)"};
    }
  }
  return {};
}

Result<> ensure_memory(std::size_t threads_to_come) {
  const std::size_t bytes = spare_memory_bytes + threads_to_come * thread_stack_bytes();
  // Stacks are mostly unused, so only their addresses count.
  const int flags = MAP_PRIVATE | MAP_ANONYMOUS | (threads_to_come > 0 ? MAP_NORESERVE : 0);
  void* const spare = ::mmap(nullptr, bytes, PROT_READ | PROT_WRITE, flags, -1, 0);
  if (spare == MAP_FAILED) {
    return Error{std::string{memory_lacks}};
  }
  ::munmap(spare, bytes);
  return {};
}

}  // namespace kv::host
