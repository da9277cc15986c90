#include "server/dialects/redis_info.h"

#include <sys/resource.h>
#include <sys/utsname.h>
#include <unistd.h>

#include <chrono>
#include <climits>
#include <fstream>
#include <locale>
#include <utility>

#include "common/core/transformed.h"
#include "common/dialects/command_table.h"
#include "common/dialects/script.h"
#include "common/os/clock.h"

namespace kv::server {
namespace {

constexpr std::array<std::string_view, 6> stat_names{
    "evicted_keys",          "total_connections_received", "total_commands_processed",
    "total_net_input_bytes", "total_net_output_bytes",     "rejected_connections"};

std::string info_field(std::string_view name, std::string_view value) {
  return std::string{name}.append(":").append(value).append("\r\n");
}

std::string info_field(std::string_view name, std::uint64_t value) {
  return info_field(name, std::to_string(value));
}

std::string size_fields(const std::string& name, std::uint64_t bytes) {
  return info_field(name, bytes) + info_field(name + "_human", dialects::human_bytes(bytes));
}

std::string system_field() {
  utsname names{};
  if (::uname(&names) != 0) {
    return "";
  }
  return info_field("os", std::string{names.sysname} + " " + names.release + " " + names.machine);
}

/// The result is empty without /proc.
std::string resident_fields() {
  std::ifstream sizes{"/proc/self/statm"};
  sizes.imbue(std::locale::classic());  // in others, a blank can separate thousands
  std::uint64_t all_pages = 0;
  std::uint64_t resident_pages = 0;
  if (!(sizes >> all_pages >> resident_pages)) {
    return "";
  }
  return size_fields("used_memory_rss",
                     resident_pages * static_cast<std::uint64_t>(::sysconf(_SC_PAGESIZE)));
}

std::string cpu_section() {
  rusage usage{};
  if (::getrusage(RUSAGE_SELF, &usage) != 0) {
    return "";
  }
  const auto in_seconds = [](const timeval& time) {
    return std::to_string(time.tv_sec) + "." + std::to_string(1'000'000 + time.tv_usec).substr(1);
  };
  return "# CPU\r\n" + info_field("used_cpu_sys", in_seconds(usage.ru_stime)) +
         info_field("used_cpu_user", in_seconds(usage.ru_utime));
}

const char* memory_policy_of(const RedisInfo::Options& options) {
  return options.evicted ? "allkeys-lru" : "noeviction";
}

}  // namespace

RedisInfo::RedisInfo(Options options, std::vector<const sockets::LoopCounters*> loops)
    : options_(std::move(options)),
      loops_(std::move(loops)),
      started_(host::run_now()),
      started_s_(static_cast<std::uint64_t>(
          std::chrono::floor<std::chrono::seconds>(host::wall_now().time_since_epoch()).count())),
      run_id_(dialects::sha1_of(std::to_string(options_.port) + " " + std::to_string(::getpid()) +
                                " " +
                                std::to_string(host::wall_now().time_since_epoch().count()))) {}

std::uint64_t RedisInfo::sum(host::Counter sockets::LoopCounters::* counter) const {
  return sum_of(loops_,
                [counter](const sockets::LoopCounters* loop) { return (loop->*counter).read(); });
}

RedisInfo::Stats RedisInfo::stats() const {
  std::uint64_t executed = sum(&sockets::LoopCounters::commands);
  for (const sockets::LoopCounters* const loop : loops_) {
    executed += sum_of(loop->requests, &host::Counter::read);
  }
  return {options_.evicted ? options_.evicted() : 0,
          sum(&sockets::LoopCounters::connections_total),
          executed,
          sum(&sockets::LoopCounters::bytes_in),
          sum(&sockets::LoopCounters::bytes_out),
          sum(&sockets::LoopCounters::connections_refused)};
}

void RedisInfo::reset() {
  const MutexLock lock{mutex_};
  at_reset_ = stats();
}

std::string RedisInfo::stats_section() const {
  const MutexLock lock{mutex_};
  const Stats now = stats();
  std::string text = "# Stats\r\n";
  for (std::size_t i = 0; i < now.size(); ++i) {
    text += info_field(stat_names[i], now[i] - at_reset_[i]);
  }
  return text;
}

std::string RedisInfo::lines() const {
  constexpr std::uint64_t day_s = 86'400;
  const auto uptime_s = static_cast<std::uint64_t>(
      std::chrono::floor<std::chrono::seconds>(host::run_now() - started_).count());
  std::string text = "# Server\r\n" + system_field();
  text += info_field("arch_bits", CHAR_BIT * sizeof(void*));
  text += info_field("process_id", std::to_string(::getpid()));
  text += info_field("run_id", run_id_);
  text += info_field("tcp_port", options_.port);
  text += info_field("uptime_in_seconds", uptime_s);
  text += info_field("uptime_in_days", uptime_s / day_s);

  text +=
      "# Clients\r\n" + info_field("connected_clients", sum(&sockets::LoopCounters::connections));
  text += info_field("blocked_clients", "0");
  text += info_field("maxclients", options_.connections_max);

  text += "# Memory\r\n" + resident_fields() + size_fields("maxmemory", options_.memory_max);
  text += info_field("maxmemory_policy", memory_policy_of(options_));

  text += "# Persistence\r\n" + info_field("rdb_bgsave_in_progress", "0");
  text += info_field("rdb_last_save_time", started_s_);
  text += info_field("aof_enabled", options_.has_journal ? "1" : "0");
  text += info_field("aof_rewrite_in_progress", "0");
  return text + stats_section() + cpu_section();
}

std::map<std::string, std::string> RedisInfo::settings() const {
  const auto idle_s = std::chrono::ceil<std::chrono::seconds>(options_.idle_timeout).count();
  return {{"appendfsync", options_.has_journal && options_.syncs_journal ? "always" : "no"},
          {"appendonly", options_.has_journal ? "yes" : "no"},
          {"bind", options_.host},
          {"maxclients", std::to_string(options_.connections_max)},
          {"maxmemory", std::to_string(options_.memory_max)},
          {"maxmemory-policy", memory_policy_of(options_)},
          {"port", std::to_string(options_.port)},
          {"timeout", std::to_string(idle_s)}};
}

}  // namespace kv::server
