// Executes commands on etcd. It keeps nothing that another gateway would need.
//
// PUT, DELETE and CAS are one call (one_call.h). Each other command reads at one revision, runs
// execute(), and commits its changes by a transaction that compares the revisions of all that it
// has read (plan.h). After a conflict it starts again.
//
// A call whose outcome is unknown is repeated only if that can do no harm: a read, or a request
// with an ID (outcome.h).
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <list>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "common/kv/service.h"
#include "tools/gateway/leases.h"
#include "tools/gateway/outcome.h"
#include "tools/gateway/plan.h"
#include "tools/gateway/shared_calls.h"

namespace kv::etcd {

inline constexpr const char* why_etcd_is_corrupt =
    "etcd has raised its alarm CORRUPT: replace the damaged member, then run `etcdctl alarm "
    "disarm`";
inline constexpr const char* why_etcd_was_replaced =
    "another etcd cluster has replaced the old one";

/// Use it from the thread of its Etcd. Destroy it only when it is idle.
class Gateway {
 public:
  /// A call that may be repeated waits no longer: etcd can lose it when its leader changes.
  static constexpr Duration repeatable_call_timeout = std::chrono::milliseconds{1500};
  static constexpr Duration retry_pause = std::chrono::milliseconds{30};
  static constexpr std::size_t usual_read_bytes_max = std::size_t{256} * 1024 * 1024;

  /// Each command is answered within about `timeout`. All open ones together hold at most
  /// `read_bytes_max` from etcd.
  Gateway(Etcd& etcd, std::string prefix, Duration timeout,
          std::size_t read_bytes_max = usual_read_bytes_max)
      : etcd_(etcd),
        layout_(std::move(prefix)),
        calls_(etcd),
        leases_(etcd),
        timeout_(timeout),
        read_bytes_max_(read_bytes_max) {}

  /// Writes to one key happen in the order of these calls, as a pipeline of the line protocol needs
  /// it. The caller limits the number of open commands.
  void submit(Command command, Service::Done done);
  /// From now on no command goes on. Each is answered when its open call ends.
  void stop() { is_stopped_ = true; }

  bool is_idle() const { return jobs_.empty(); }
  /// Commits that found their reads outdated.
  std::uint64_t conflicts() const { return conflicts_; }

 private:
  struct Job {
    Command command;
    Service::Done done;
    Instant deadline{};
    std::uint64_t replacements = 0;   // Health's, when it came
    std::vector<std::string> keys{};  // for which it stands in line
    std::size_t lines_ahead = 0;      // in which another job is before it
    bool tries_one_call = false;
    bool may_have_written = false;
    /// Its answer when the time is over.
    Reply failure{.status = Status::unavailable, .why = "it waited too long for its turn"};
    // Of this attempt.
    std::optional<ReadItems> items{};
    std::optional<Outcome> outcome{};
    Step step{};
  };
  using JobIterator = std::list<Job>::iterator;

  std::optional<Reply> reply_without_etcd(const Command& command) const;
  std::vector<std::string> keys_to_wait_for(const Command& command) const;
  void start_ready();
  void forget_reads(Job& job);
  void attempt(JobIterator job);
  void resume(JobIterator job);
  void fetch(JobIterator job);
  void commit(JobIterator job);
  void commit_despite_alarm(JobIterator job);
  void delete_if_any(JobIterator job, const Response& counted);
  void on_commit(JobIterator job, const Response& response);
  bool is_repeatable(const Job& job) const;
  bool is_from_old_cluster(const Job& job) const;
  bool fails_now(JobIterator job);
  void attempt_again(JobIterator job);
  Duration time_for_call(const Job& job, bool is_repeatable) const;
  void retry(JobIterator job, const Response& failed);
  void fail(JobIterator job, Reply reply);
  void finish(JobIterator job, const Reply& reply);

  Etcd& etcd_;
  const Layout layout_;
  SharedCalls calls_;
  Leases leases_;
  const Duration timeout_;
  const std::size_t read_bytes_max_;
  std::list<Job> jobs_;
  std::map<std::string, std::list<JobIterator>> lines_;  // by key
  std::deque<JobIterator> ready_;
  std::size_t read_bytes_ = 0;
  bool is_starting_ = false;
  bool is_stopped_ = false;
  std::uint64_t conflicts_ = 0;
};

}  // namespace kv::etcd
