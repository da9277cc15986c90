// Runs the requests that a store can't execute itself: scripts, and commands about the connection
// or the server. There is one for each event loop, and only that loop's thread uses it.
//
// A job takes effect at one moment. The service decides how:
//
//   a local store   the job runs while no other command does; a PUBLISH locks only one shard
//   a replica       it reads a view of the replica's store: items/viewed_items.h
//   any other       it fetches what it reads: fetched_items.h
//
// In the last two cases its writes are committed under guards, and it runs again if one fails. Jobs
// that write the same key wait in a line instead of making each other fail (jobs/job_lines.h).
// Those that have collected run one after another, and share one commit. So do the jobs of a
// pipeline. A job that only reads waits in no line.
#pragma once

#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <list>
#include <memory>
#include <optional>
#include <span>
#include <utility>
#include <vector>

#include "common/core/bytes.h"
#include "common/core/random.h"
#include "common/core/time.h"
#include "common/dialects/attempts.h"
#include "common/dialects/items/door_items.h"
#include "common/dialects/jobs/job.h"
#include "common/dialects/jobs/job_clock.h"
#include "common/dialects/jobs/job_lines.h"
#include "common/kv/local_service.h"

namespace kv::dialects {

class Runner {
 public:
  static constexpr std::size_t jobs_together_max = program_steps_max;
  /// Jobs that have collected run together until they have done so much work.
  static constexpr std::uint64_t work_together_enough = commands::Budget::work_max / 4;
  /// The jobs of a pipeline run together until their answers have this size.
  static constexpr std::size_t answer_bytes_enough = 256 * 1024;
  /// An older job enters no further line, because it would wait for younger jobs there.
  static constexpr Duration line_entry_age_max = std::chrono::seconds{2};
  /// After a run, a job enters at most so many further lines.
  static constexpr std::size_t further_lines_max = 256;
  /// A group holds the lines of so many of its written keys. Its guards cover all of them.
  static constexpr std::size_t held_lines_max = 10'000;
  /// After this time a job sends nothing more to the store, and fails.
  static constexpr Duration job_time_max = std::chrono::seconds{10};
  /// Of a reservation at a replica. Beyond it a job asks for the whole store.
  static constexpr std::size_t replica_reserved_keys_max = 1024;

  struct Loop {
    /// From any thread: runs the task later, on the loop's thread.
    std::function<void(std::function<void()>)> post;
    std::function<Instant()> now;
    std::uint64_t seed = 0;  // differs between loops, and between their starts
    /// This machine's UTC since 1970. The default leaves jobs the store's time.
    std::function<Duration()> utc = [] { return Duration{}; };
    /// A longer commit must hold its commands instead: see common/store/commands/replay.h.
    std::size_t replay_above_bytes = program_bytes_max;
  };

  /// `service` must outlive it.
  Runner(Service& service, Loop loop)
      : service_(service), loop_(std::move(loop)), random_(loop_.seed) {}
  Runner(const Runner&) = delete;
  Runner& operator=(const Runner&) = delete;

  /// True: the job has ended. Otherwise it must live until its on_end() is called. Job::next needs
  /// a service that gives views.
  bool run(Job& job);
  /// The loop has stopped: ends all jobs.
  void abandon();

  Service& service() const { return service_; }
  const Loop& loop() const { return loop_; }
  std::uint64_t draw() { return random_.next(); }

 private:
  struct Group {
    std::vector<Job*> jobs;  // the first of each pipeline; empty: they have entered lines
    JobLines::Held keys;
    std::unique_ptr<DoorItems> items;
    Attempts attempts;
    Instant attempt_began{};
    Duration utc{};          // what its first job sees; 0: not chosen yet
    Command command;         // under way
    Bytes recording;         // of the last run, if the store can replay it
    std::uint64_t work = 0;  // of the last run
    std::vector<Question> asked;
    bool has_news = false;  // the store has given something for the next run
    bool commits = false;
    bool may_choose_commands = false;  // as the shorter form of its commit
    bool has_chosen_commands = false;  // for the commit under way
    bool needs_writes = false;         // the store has refused such a commit
    bool is_optional = false;          // the answers are right even if the commit fails
  };
  using GroupIterator = std::list<Group>::iterator;

  LocalService::Work work_of(Job& job);
  bool run_alone(Job& job, const LocalService::Reach& reach = {.may_lock_all = true});
  bool collect_keys(Job& first);
  void start_anew(Group& group);
  void postpone(Group& group, std::size_t jobs_kept);
  bool hold_keys(Group& group, std::span<const Bytes> keys);
  void end(GroupIterator group);
  void start_waiting_jobs();

  bool advance(GroupIterator group);
  Duration time_of_run(Group& group, const Basis& basis);
  std::optional<Changes> run_jobs(Group& group);
  bool plan(Group& group);
  static bool prefers_commands(const Group& group, const Changes& changes);
  void plan_command(Group& group, Program program) const;
  bool hear(Group& group, const ReplyView& reply, const std::shared_ptr<StoreView>& view);
  bool hear_refusal(Group& group, const ReplyView& reply);
  void on_reply(GroupIterator group, const Reply& reply);
  void resume_queued();
  void resume(GroupIterator group, const Reply& reply);

  std::uint64_t& writer_like(const Job& job) { return writers_[job.script % writers_.size()]; }

  Service& service_;
  const Loop loop_;
  Random random_;
  std::list<Group> groups_;
  /// These groups have their views, and wait for a later turn of the loop.
  std::deque<std::pair<GroupIterator, Reply>> queued_;
  std::uint64_t work_ = 0;              // of all runs since the last such turn began
  std::uint64_t script_bytes_max_ = 0;  // by the memory limit in the latest view
  JobLines lines_;
  JobClock clock_;
  /// Scripts that wrote in their last run. They enter their line at once, which saves a run.
  std::array<std::uint64_t, 256> writers_{};
};

}  // namespace kv::dialects
