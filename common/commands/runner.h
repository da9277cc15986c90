// Runs the requests that a store can't execute itself: scripts, and commands about the connection
// or the server. There is one for each event loop, and only that loop's thread uses it.
//
// A job takes effect at one moment. The service decides how:
//
//   a local store   the job runs while no other command does
//   a replica       it reads a view of the replica's store: items/viewed_items.h
//   any other       it fetches what it reads: fetched_items.h
//
// In the last two cases its writes are committed under guards, and it runs again if one fails. Jobs
// that write the same key wait in a line instead of making each other fail. Those that have
// collected run one after another, and share one commit. A job that only reads waits in no line.
#pragma once

#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <list>
#include <map>
#include <memory>
#include <optional>
#include <vector>

#include "common/commands/attempts.h"
#include "common/commands/items/door_items.h"
#include "common/core/bytes.h"
#include "common/core/random.h"
#include "common/core/time.h"
#include "common/kv/builtin/workspace.h"
#include "common/kv/service.h"

namespace kv::commands {

struct Job {
  /// Writes the answer. It may be called again; only the last run counts.
  std::function<void(Workspace& items, Bytes& answer)> run;
  unsigned database = 0;
  std::uint64_t seed = 0;  // of its random numbers
  Bytes key{};             // the stored key that it most likely changes; empty: none
  /// It is a script. It succeeds even if the store can't keep its text.
  bool is_eval = false;
  std::uint64_t script = 0;  // a hash of the script's text or name
  /// Called if it ends after Runner::run() has returned.
  Service::Done on_end{};

  Bytes answer{};
  std::optional<Reply> failure{};  // then there is no answer
  Instant began{};
};

class Runner {
 public:
  static constexpr std::size_t jobs_together_max = program_steps_max;
  /// Jobs that have collected run together until they have done so much work.
  static constexpr std::uint64_t work_together_enough = Budget::work_max / 4;
  /// After this time a job sends nothing more to the store, and fails.
  static constexpr Duration job_time_max = std::chrono::seconds{10};
  /// Of a turn at a replica. Beyond it a job asks for the whole store.
  static constexpr std::size_t replica_turn_keys_max = 1024;

  struct Loop {
    /// From any thread: runs the task later, on the loop's thread.
    std::function<void(std::function<void()>)> post;
    std::function<Instant()> now;
    std::uint64_t seed = 0;  // differs between loops, and between their starts
  };

  /// `service` must outlive it.
  Runner(Service& service, Loop loop)
      : service_(service), loop_(std::move(loop)), random_(loop_.seed) {}
  Runner(const Runner&) = delete;
  Runner& operator=(const Runner&) = delete;

  /// True: the job has ended. Otherwise it must live until its on_end() is called.
  bool run(Job& job);
  /// The loop has stopped: ends all jobs.
  void abandon();

  Service& service() const { return service_; }
  const Loop& loop() const { return loop_; }
  std::uint64_t draw() { return random_.next(); }

 private:
  using Lines = std::map<Bytes, std::deque<Job*>, std::less<>>;
  struct Group {
    std::vector<Job*> jobs;               // empty: its job has joined a line
    std::optional<Lines::iterator> line;  // of those that wait for it
    std::unique_ptr<DoorItems> items;
    Attempts attempts;
    Instant attempt_began{};
    Command command;  // under way
    std::vector<Question> asked;
    bool has_news = false;  // the store has given something for the next run
    bool commits = false;
    bool is_optional = false;  // the answers are right even if the commit fails
  };
  using Place = std::list<Group>::iterator;

  bool run_alone(Job& job);
  Place add_group(std::vector<Job*> jobs, std::optional<Lines::iterator> line);
  void start_anew(Group& group);
  static void postpone(Group& group, std::size_t jobs_kept);
  bool enter_line(Group& group);

  bool go_on(Place group);
  std::optional<Changes> run_jobs(Group& group);
  bool plan(Group& group);
  static void plan_command(Group& group, Program program);
  bool hear(Group& group, const ReplyView& reply, const std::shared_ptr<StoreView>& view);
  bool hear_refusal(Group& group, const ReplyView& reply);
  void resume(Place group, const Reply& reply);

  std::uint64_t& writer_like(const Job& job) { return writers_[job.script % writers_.size()]; }

  Service& service_;
  const Loop loop_;
  Random random_;
  std::list<Group> groups_;
  Lines lines_;  // for each key that a group writes
  /// Scripts that wrote in their last run. They enter their line at once, which saves a run.
  std::array<std::uint64_t, 256> writers_{};
};

}  // namespace kv::commands
