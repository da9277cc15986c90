// A front door on free ports with a service behind it, and its log.
#pragma once

#include <stdlib.h>

#include <condition_variable>
#include <filesystem>
#include <fstream>
#include <functional>
#include <memory>
#include <mutex>
#include <sstream>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include <boost/test/unit_test.hpp>

#include "server/front_door.h"
#include "server/http/status_pages.h"
#include "server/store/deduplicator.h"
#include "server/store/store_service.h"
#include "tests/must.h"

namespace kv::server {

/// A sweep for expired keys holds the lock of every shard and of its loop. TSan follows at most 64.
inline constexpr std::size_t shards_for_tsan = 60;

inline FrontDoorOptions on_free_ports(FrontDoorOptions options = {}) {
  options.tcp = {.host = "127.0.0.1", .port = 0, .off = false};
  options.udp = {.host = "127.0.0.1", .port = 0, .off = false};
  return options;
}

class LogFile {
 public:
  explicit LogFile(Level level) {
    std::string name = std::filesystem::temp_directory_path() / "door_test_XXXXXX";
    path_ = ::mkdtemp(name.data());
    log_ = must(host::Log::open({.path = path_ / "log", .context = "phase=1", .level = level}));
  }
  ~LogFile() {
    log_.reset();
    std::filesystem::remove_all(path_);
  }

  host::Log& log() { return *log_; }

  /// The whole log. Its writer must have ended.
  std::string close_and_read() {
    log_->close();
    std::ifstream file{path_ / "log"};
    std::ostringstream text;
    text << file.rdbuf();
    return text.str();
  }

 private:
  std::filesystem::path path_;
  std::unique_ptr<host::Log> log_;
};

/// A running front door. It stops when it is destroyed.
struct DoorWorld {
  explicit DoorWorld(const FrontDoorOptions& options = {}) : DoorWorld(nullptr, options) {}
  /// With `other` instead of a store.
  explicit DoorWorld(Service* other, const FrontDoorOptions& options = {},
                     Level level = Level::info)
      : file(level) {
    door = must(
        FrontDoor::open(other != nullptr ? *other : once, file.log(),
                        options.tcp.off && options.udp.off ? on_free_ports(options) : options));
    door->start();
  }

  std::string stop_and_read_log() {
    door.reset();
    return file.close_and_read();
  }

  /// The sum over all labels, as in /status.
  double metric(std::string_view name, std::string_view label = {}) const {
    double sum = 0;
    for (const Metric& metric : door->metrics()) {
      if (metric.name == name && (label.empty() || metric.label == label)) {
        sum += metric.value;
      }
    }
    return sum;
  }

  LogFile file;
  ShardedStore store{shards_for_tsan};
  ShardedStoreService service{store};
  Deduplicator once{service};
  std::unique_ptr<FrontDoor> door;
};

/// Keeps every request until the test answers it, on the test's thread.
class PatientService final : public Service {
 public:
  void submit(const Command& command, Done done) override {
    if (command.verb == Verb::scan) {  // the sweeper's, which comes at any time
      return done(executed(command));
    }
    const std::lock_guard lock{mutex_};
    waiting_.emplace_back(command, std::move(done));
    changed_.notify_all();
  }
  bool healthy() const override { return true; }

  void wait_for(std::size_t count) {
    std::unique_lock lock{mutex_};
    const bool there =
        changed_.wait_for(lock, std::chrono::minutes{1}, [&] { return waiting_.size() >= count; });
    BOOST_REQUIRE(there);
  }

  /// Answers the request at `index`, in the order of arrival, with its key. A program is executed.
  void answer(std::size_t index) {
    std::pair<Command, Done> one;
    {
      const std::lock_guard lock{mutex_};
      one = std::move(waiting_.at(index));
    }
    const bool is_program = one.first.verb == Verb::view || one.first.verb == Verb::update;
    one.second(is_program ? executed(one.first) : Reply{.value = one.first.key});
  }

  std::size_t count() const {
    const std::lock_guard lock{mutex_};
    return waiting_.size();
  }

 private:
  Reply executed(const Command& command) {
    Reply result;
    programs_.submit(command, [&result](const Reply& reply) { result = reply; });
    return result;
  }

  ShardedStore store_{shards_for_tsan};
  ShardedStoreService programs_{store_};
  mutable std::mutex mutex_;  // guards waiting_
  std::condition_variable changed_;
  std::vector<std::pair<Command, Done>> waiting_;
};

}  // namespace kv::server
