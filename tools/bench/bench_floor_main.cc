// Measures the lower limits for a durable, replicated write on this machine, in the same run as the
// systems that are compared with them: one round trip over loopback between two threads in recv(),
// on the same core or on two; and one append to a preallocated file with its fdatasync, alone and
// with as many others as a cluster has replicas.
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sched.h>
#include <sys/socket.h>

#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "common/core/bytes.h"
#include "common/os/disk/disk.h"
#include "common/os/flags.h"
#include "common/os/process/descriptor.h"
#include "common/wire/json_object.h"
#include "tools/bench/give_up.h"
#include "tools/load/clients/load_socket.h"
#include "tools/load/histogram/load_histogram.h"
#include "tools/load/load_pacer.h"

namespace {

using kv::Bytes;
using kv::host::Descriptor;
using kv::host::Disk;
using kv::host::File;
using kv::load::Clock;
using kv::load::give_up;
using kv::load::Histogram;
using kv::load::must;
using kv::load::send_whole;

constexpr std::uint64_t file_bytes = 8 * 1024 * 1024;

bool receive_whole(int socket, Bytes& bytes) {
  return recv(socket, bytes.data(), bytes.size(), MSG_WAITALL) ==
         static_cast<ssize_t>(bytes.size());
}

struct Pair {
  Descriptor near;
  Descriptor far;
};

void without_delay(const Descriptor& socket) {
  const int on = 1;
  setsockopt(socket.number(), IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
}

Pair connected_pair() {
  const Descriptor listener{::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0)};
  sockaddr_in any{};
  any.sin_family = AF_INET;
  any.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  socklen_t length = sizeof any;
  auto* const address = reinterpret_cast<sockaddr*>(&any);
  Pair pair{Descriptor{::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0)}, Descriptor{}};
  if (bind(listener.number(), address, length) != 0 || listen(listener.number(), 1) != 0 ||
      getsockname(listener.number(), address, &length) != 0 ||
      connect(pair.near.number(), address, length) != 0) {
    give_up(kv::load::errno_text("cannot connect over loopback"));
  }
  pair.far = Descriptor{accept(listener.number(), nullptr, nullptr)};
  without_delay(pair.near);
  without_delay(pair.far);
  return pair;
}

/// Binds the calling thread to one of the process's cores: the `index`-th, or the last.
void stay_on_core(int index) {
  cpu_set_t allowed;
  CPU_ZERO(&allowed);
  if (sched_getaffinity(0, sizeof allowed, &allowed) != 0) {
    give_up(kv::load::errno_text("cannot read the list of cores"));
  }
  cpu_set_t one;
  CPU_ZERO(&one);
  for (int core = 0, seen = 0; core < CPU_SETSIZE && seen <= index; ++core) {
    if (CPU_ISSET(core, &allowed)) {
      CPU_ZERO(&one);
      CPU_SET(core, &one);
      ++seen;
    }
  }
  if (sched_setaffinity(0, sizeof one, &one) != 0) {
    give_up(kv::load::errno_text("cannot stay on a core"));
  }
}

void time_round_trips(const Pair& pair, std::uint64_t times, std::size_t bytes, Histogram& taken) {
  Bytes message(bytes, 'x');
  for (std::uint64_t i = 0; i < times; ++i) {
    const auto begun = Clock::now();
    if (!send_whole(pair.near.number(), message) || !receive_whole(pair.near.number(), message)) {
      give_up(kv::load::errno_text("a round trip failed"));
    }
    taken.record(Clock::now() - begun);
  }
}

/// Between a thread on the first core and one on core `far_core`.
Histogram round_trips(std::uint64_t times, std::size_t bytes, int far_core) {
  const Pair pair = connected_pair();
  std::thread echo{[&pair, bytes, far_core] {
    stay_on_core(far_core);
    Bytes message(bytes, '\0');
    while (receive_whole(pair.far.number(), message) && send_whole(pair.far.number(), message)) {
    }
  }};
  Histogram taken;
  std::thread near{[&] {
    stay_on_core(0);
    time_round_trips(pair, times, bytes, taken);
  }};
  near.join();
  shutdown(pair.near.number(), SHUT_RDWR);
  echo.join();
  return taken;
}

Histogram syncs(const std::string& path, std::uint64_t times, std::size_t bytes) {
  kv::host::SystemDisk disk;
  std::unique_ptr<File> file;
  must(disk.open(path, Disk::Open::create, file), "cannot make a file");
  must(file->reserve(file_bytes), "cannot reserve");
  const Bytes zeros(file_bytes, '\0');
  must(file->write_at(0, zeros), "cannot write");
  must(file->sync(), "cannot sync");
  Histogram taken;
  const Bytes record(bytes, 'x');
  for (std::uint64_t i = 0; i < times; ++i) {
    const auto begun = Clock::now();
    must(file->write_at(i * bytes % (file_bytes - bytes), record), "cannot write");
    must(file->sync(), "cannot sync");
    taken.record(Clock::now() - begun);
  }
  file.reset();
  std::error_code failure;
  std::filesystem::remove(path, failure);
  return taken;
}

/// For one of `writers` threads that append and sync at the same time, each to its own file.
Histogram syncs_at_once(const std::string& directory, std::uint64_t times, std::size_t bytes,
                        std::size_t writers) {
  std::vector<Histogram> taken(writers);
  std::vector<std::jthread> threads;
  threads.reserve(writers);
  for (std::size_t i = 0; i < writers; ++i) {
    threads.emplace_back([&, i] {
      taken[i] = syncs(directory + "/bench_floor." + std::to_string(i) + ".tmp", times, bytes);
    });
  }
  threads.clear();  // joins them
  return taken.front();
}

double microseconds(kv::load::Nanoseconds time) {
  return static_cast<double>(time.count()) * 1e-3;
}

}  // namespace

int main(int argc, char** argv) {
  std::string directory = ".";
  std::uint64_t times = 2000;
  std::uint64_t bytes = 128;
  std::uint64_t writers = 5;
  kv::host::Flags flags{"bench_floor", "Times a loopback round trip, and an append with its sync."};
  flags.add("--dir", directory, "where the file is made, and removed", "DIR");
  flags.add("--times", times, {1, 1'000'000}, "how often each");
  flags.add("--bytes", bytes, {1, 65'536}, "of each message and each append");
  flags.add("--writers", writers, {1, 64}, "that sync at once, for the last figure");
  if (const auto exit_code = flags.parse(argc, argv)) {
    return *exit_code;
  }
  const Histogram near = round_trips(times, bytes, 0);
  const Histogram far = round_trips(times, bytes, 1);
  const Histogram alone = syncs_at_once(directory, times, bytes, 1);
  const Histogram together = syncs_at_once(directory, times, bytes, writers);
  kv::wire::JsonObject json;
  json.add("round_trip_us", microseconds(far.quantile(0.5)));
  json.add("round_trip_p99_us", microseconds(far.quantile(0.99)));
  json.add("same_core_round_trip_us", microseconds(near.quantile(0.5)));
  json.add("sync_us", microseconds(alone.quantile(0.5)));
  json.add("sync_p99_us", microseconds(alone.quantile(0.99)));
  json.add("sync_at_once_us", microseconds(together.quantile(0.5)));
  std::printf("%s\n", json.text().c_str());
  return EXIT_SUCCESS;
}
