#include "common/dialects/runner.h"

#include <algorithm>
#include <utility>

#include "common/core/turn_budget.h"
#include "common/dialects/fetched_items.h"
#include "common/dialects/items/viewed_items.h"
#include "common/store/commands/commit_size.h"
#include "common/store/commands/replay.h"
#include "common/store/store.h"

namespace kv::dialects {
namespace {

constexpr ReplyView too_much_read{.status = Status::bad_request,
                                  .why = "one request reads at most 16 MiB: ask for less at once"};
constexpr ReplyView too_much_viewed{
    .status = Status::bad_request,
    .why = "one request touches at most 256 MiB of values and pages: do less at once"};
constexpr ReplyView too_much_written{.status = Status::bad_request,
                                     .why = commands::why_too_much_is_written};
constexpr ReplyView too_late = ReplyView::failure(Status::conflict, FailureReason::waited_too_long);
static_assert(Runner::job_time_max == std::chrono::seconds{10});

struct RunCost {
  std::uint64_t work = 0;
  bool has_written = false;
};

RunCost run_once(Job& job, commands::Workspace& items, Duration utc) {
  job.answer.clear();
  job.failure.reset();
  commands::Budget budget = commands::Budget::of_front_door();
  items.begin(budget, job.database, job.seed);
  items.refine_time(utc);
  job.run(items, job.answer);
  const bool has_written = items.has_events();
  if (!items.end()) {
    job.failure = {
        .status = Status::bad_request, .why = budget.refusal(), .reason = budget.reason()};
  }
  return {.work = budget.work(), .has_written = has_written};
}

/// As run_once(), and ends the job's part of the workspace's recording. A job that has failed or
/// has changed nothing leaves no commands there.
RunCost run_and_mark(Job& job, commands::Workspace& items, Duration utc) {
  Bytes* const recording = items.recording();
  const std::size_t recorded_bytes = recording != nullptr ? recording->size() : 0;
  const Revision revision = items.revision();
  const RunCost cost = run_once(job, items, utc);
  if (recording != nullptr && items.revision() == revision) {
    recording->resize(recorded_bytes);
  } else if (recording != nullptr) {
    commands::record_end_of_job(*recording);
  }
  return cost;
}

/// Returns all jobs of the pipelines that begin with these.
std::vector<Job*> with_followers(const std::vector<Job*>& firsts) {
  std::vector<Job*> jobs;
  for (Job* job : firsts) {
    for (; job != nullptr; job = job->next) {
      jobs.push_back(job);
    }
  }
  return jobs;
}

bool are_scripts(const std::vector<Job*>& firsts) {
  return std::ranges::all_of(with_followers(firsts), &Job::is_eval);
}

/// Cuts each pipeline before a later job for which `leaves` is true. Returns whether it cut any.
bool cut_pipelines(const std::vector<Job*>& firsts, bool (*leaves)(const Job&)) {
  bool has_cut = false;
  for (Job* job : with_followers(firsts)) {
    if (job->next != nullptr && leaves(*job->next)) {
      job->next = nullptr;
      has_cut = true;
    }
  }
  return has_cut;
}

/// A commit with many guards would likely fail again. Jobs on the same few keys stay together,
/// because they fail no more often than one. Returns whether it has cut a pipeline.
bool cut_after_conflict(const std::vector<Job*>& firsts, std::size_t guards) {
  if (2 * guards > with_followers(firsts).size()) {
    return cut_pipelines(firsts, [](const Job&) { return true; });
  }
  return cut_pipelines(firsts, [](const Job& job) { return job.is_builtin; });
}

std::vector<Bytes> written_items(const Changes& changes) {
  std::vector<Bytes> keys;
  for (const Changes::Write& write : changes.writes) {
    if (keys.size() < Runner::held_lines_max && parts_of(write.key).space == KeySpace::item) {
      keys.push_back(write.key);
    }
  }
  return keys;
}

bool only_keeps_scripts(const Changes& changes) {
  return changes.flushed == 0 && changes.events.empty() && !changes.erases_expired &&
         !changes.settles_time && std::ranges::all_of(changes.writes, [](const auto& write) {
           return space_of(write.key) == databases;
         });
}

}  // namespace

bool Runner::run(Job& job) {
  using Key = std::optional<ByteView>;
  if (run_alone(job, {.may_lock_all = job.is_eval || job.is_long_command,
                      .only_key = job.only_publishes ? Key{job.keys.front()} : Key{}})) {
    return true;
  }
  job.began = loop_.now();
  const auto group = groups_.insert(groups_.end(), {.jobs = {&job}});
  start_anew(*group);
  const bool will_write = collect_keys(job);
  if ((!will_write || hold_keys(*group, job.keys)) && !advance(group)) {
    return false;
  }
  const bool has_ended = !group->jobs.empty();
  lines_.release(group->keys);  // nobody has come meanwhile
  groups_.erase(group);
  return has_ended;
}

void Runner::abandon() {
  const auto fail = [](const std::vector<Job*>& firsts, Status status) {
    for (Job* job : with_followers(firsts)) {
      job->failure = {.status = status, .why = "the server stops"};
    }
    for (Job* job : firsts) {
      job->on_end({});
    }
  };
  queued_.clear();
  for (const Group& group : std::exchange(groups_, {})) {
    fail(group.jobs, Status::unknown);
  }
  fail(lines_.clear(), Status::unavailable);
}

/// Nobody else uses the items meanwhile, so the job needs no guards.
LocalService::Work Runner::work_of(Job& job) {
  return [this, &job](Items& store, Basis basis, Changes& changes) {
    if (basis.script_bytes_max == 0) {  // a cache has set it already
      basis.script_bytes_max = script_bytes_max_for(basis.memory_max);
    }
    commands::Workspace items{store, basis, commands::Workspace::Location::door};
    run_once(job, items, clock_.reserve(1, loop_.utc(), basis.time().utc_ms(), {}));
    changes = items.take_changes();
    if (job.failure && job.failure->reason == FailureReason::store_is_full) {
      job.failure->status = Status::unavailable;
    }
  };
}

/// False if the service is not local, or declines.
bool Runner::run_alone(Job& job, const LocalService::Reach& reach) {
  using enum LocalService::Alone;
  LocalService* const local = service_.local();
  const auto result = local != nullptr ? local->run_alone(work_of(job), reach) : declined;
  if (result == store_is_full) {
    job.failure = Reply::failure(Status::unavailable, FailureReason::store_is_full);
  }
  return result != declined;
}

// --- groups and lines ----------------------------------------------------------------------------

/// Gives the first job of a pipeline the keys of all its jobs. Returns whether it will likely
/// write.
bool Runner::collect_keys(Job& first) {
  bool writes = false;
  for (const Job* job = &first; job != nullptr; job = job->next) {
    writes = writes || (job->is_eval ? writer_like(*job) == job->script : !job->keys.empty());
    if (job != &first) {
      first.keys.append_range(job->keys);
    }
  }
  return writes;
}

/// Forgets what the group has read.
void Runner::start_anew(Group& group) {
  using enum ViewedItems::Sees;
  if (service_.gives_views()) {
    group.items =
        std::make_unique<ViewedItems>(are_scripts(group.jobs) ? values : revisions, loop_.seed);
  } else {
    group.items = std::make_unique<FetchedItems>(service_);
  }
  group.has_news = false;
  group.utc = {};
  group.attempt_began = loop_.now();
}

/// The other jobs go back to the front of their lines. Only a group from the lines has several.
void Runner::postpone(Group& group, std::size_t jobs_kept) {
  for (; group.jobs.size() > jobs_kept; group.jobs.pop_back()) {
    lines_.put_back(*group.jobs.back());
  }
}

/// Returns whether the group may write these keys now. If not, its jobs wait in the lines.
bool Runner::hold_keys(Group& group, std::span<const Bytes> keys) {
  std::vector<Bytes> busy = lines_.hold(keys, group.keys);
  const Job& oldest = *group.jobs.front();
  if (busy.empty() || !oldest.may_share || loop_.now() - oldest.began > line_entry_age_max) {
    return true;
  }
  if (group.attempts.next().id != 0) {
    return true;  // it may have a reservation in the store, and the others wait for that to end
  }
  busy.resize(std::min(busy.size(), further_lines_max));
  for (Job* job : std::exchange(group.jobs, {})) {
    job->keys.append_range(busy);
    lines_.wait(*job);
  }
  return false;
}

void Runner::end(GroupIterator group) {
  for (Job* job : group->jobs) {
    job->on_end({});
  }
  lines_.release(group->keys);
  groups_.erase(group);
}

void Runner::start_waiting_jobs() {
  for (;;) {
    const auto group = groups_.emplace(groups_.end());
    group->jobs = lines_.take(jobs_together_max, group->keys);
    if (group->jobs.empty()) {
      return end(group);
    }
    start_anew(*group);
    if (advance(group)) {
      end(group);
    }
  }
}

// --- attempts ------------------------------------------------------------------------------------

/// True: the group has ended. False: a command is under way.
bool Runner::advance(GroupIterator group) {
  while (plan(*group)) {
    ReplyView reply;
    if (service_.gives_views() && group->items->bytes() > ViewedItems::bytes_max) {
      reply = too_much_viewed;
    } else if (!service_.gives_views() &&
               group->items->bytes() > commands::Budget::read_bytes_max) {
      reply = too_much_read;
    } else if (group->command.value.size() > program_bytes_max) {
      if (group->jobs.size() == 1 && run_alone(*group->jobs.front())) {
        break;
      }
      reply = too_much_written;
    } else if (loop_.now() - group->jobs.front()->began > job_time_max) {
      reply = too_late;
    } else if (service_.local() != nullptr && !group->attempts.has_failed()) {
      reply = service_.local()->execute(group->command);
    } else {
      // After a failure it lets the loop serve others, since it may wait for one of them.
      service_.gather(group->command, [this, group](const Reply& late) {
        loop_.post([this, group, late] { on_reply(group, late); });
      });
      return false;
    }
    if (hear(*group, reply, nullptr)) {
      break;
    }
  }
  return true;
}

/// A burst of scripts gets its views at once. Between their runs, the loop must serve its sockets.
void Runner::on_reply(GroupIterator group, const Reply& reply) {
  if (!reply.view || work_ < turn_work_default) {
    return resume(group, reply);
  }
  if (queued_.empty()) {
    loop_.post([this] { resume_queued(); });
  }
  queued_.emplace_back(group, reply);
}

void Runner::resume_queued() {
  for (work_ = 0; !queued_.empty() && work_ < turn_work_default; queued_.pop_front()) {
    auto& [group, reply] = queued_.front();
    if (loop_.now() - group->jobs.front()->began > job_time_max) {
      reply = Reply::copy_of(too_late);
    }
    resume(group, reply);
  }
  if (!queued_.empty()) {
    loop_.post([this] { resume_queued(); });
  }
}

void Runner::resume(GroupIterator group, const Reply& reply) {
  if (hear(*group, reply, reply.view) || advance(group)) {
    end(group);
    start_waiting_jobs();
  }
}

/// Further fetches keep the time, because a script may name a key after it.
Duration Runner::time_of_run(Group& group, const Basis& basis) {
  if (basis.now_ms != Stamp::time_unknown && (service_.gives_views() || group.utc == Duration{})) {
    const std::size_t jobs = std::min(with_followers(group.jobs).size(), jobs_together_max);
    const Duration age = loop_.now() - group.jobs.front()->began;
    group.utc = clock_.reserve(jobs, loop_.utc(), basis.time().utc_ms(), age);
  }
  return group.utc;
}

/// Nothing if the run does not count.
std::optional<Changes> Runner::run_jobs(Group& group) {
  Basis basis = group.items->begin_run();
  basis.script_bytes_max = script_bytes_max_;
  commands::Workspace items{*group.items, basis, commands::Workspace::Location::door};
  group.recording.clear();
  if (service_.gives_views() && has(service_.store_level(), Feature::commits_with_commands)) {
    items.record_in(&group.recording);
  }
  const bool records_all_jobs = has(service_.store_level(), Feature::shortest_commits);
  group.may_choose_commands = records_all_jobs && !group.needs_writes;
  commands::CommitSize commit_size{group.items->guard_bytes(),
                                   {.may_hold_commands = items.recording() != nullptr,
                                    .is_of_one_command = group.jobs.front()->is_long_command}};
  if (service_.gives_views()) {  // any other service may offer to run a large job alone
    items.count_commit_in(&commit_size);
  }
  Duration utc = time_of_run(group, items.basis());
  std::uint64_t work = 0;
  std::size_t jobs_left = jobs_together_max - group.jobs.size();  // for followers
  for (std::size_t i = 0; i < group.jobs.size(); ++i) {
    std::size_t answer_bytes = 0;
    for (Job* job = group.jobs[i]; job != nullptr; job = job->next) {
      if (job != group.jobs.front()) {
        items.count_commit_in(nullptr);  // alone, this job may fit
        if (!records_all_jobs) {
          items.record_in(nullptr);
          group.recording.clear();
        }
      }
      const RunCost cost =
          records_all_jobs ? run_and_mark(*job, items, utc++) : run_once(*job, items, utc++);
      if (job->is_eval && !items.misses()) {
        writer_like(*job) = cost.has_written ? job->script : 0;
      }
      work += cost.work;
      answer_bytes += job->answer.size();
      if (jobs_left == 0 || work >= work_together_enough || answer_bytes >= answer_bytes_enough) {
        job->next = nullptr;
      }
      jobs_left -= job->next != nullptr ? 1 : 0;
    }
    if (work >= work_together_enough) {
      postpone(group, i + 1);
    }
  }
  if (group.recording.find_first_not_of('\0') == Bytes::npos) {
    group.recording.clear();  // it has only the ends of jobs, and no command
  }
  work_ += work;
  group.work = work;
  group.items->end_run();
  return items.misses() ? std::nullopt : std::optional{items.take_changes()};
}

/// Runs the jobs. Returns whether the store must execute group.command before they have ended.
bool Runner::plan(Group& group) {
  // A script always needs the store. Only a fetch needs to know for what.
  const bool lacks_view = !std::exchange(group.has_news, false) && service_.gives_views() &&
                          group.jobs.front()->is_eval;
  std::optional<Changes> changes = lacks_view ? std::nullopt : run_jobs(group);
  group.commits = changes.has_value();
  if (!changes) {
    if (group.jobs.size() == 1 && run_alone(*group.jobs.front())) {
      return false;
    }
    plan_command(group, group.items->wanted());
    return true;
  }
  const Attempt& attempt = group.attempts.next();
  const bool is_valid = group.items->is_of_one_moment();
  const bool may_have_reservation = !attempt.keys_to_reserve.empty() || attempt.wants_all_keys;
  if (is_valid && changes->empty() && !may_have_reservation) {
    return false;
  }
  group.is_optional = is_valid && only_keeps_scripts(*changes) && are_scripts(group.jobs);
  if (!hold_keys(group, written_items(*changes))) {
    return false;
  }
  std::vector<Question> guards = group.items->guards();
  if (group.is_optional) {
    std::erase_if(guards, [](const Question& guard) {
      return guard.kind == Question::Kind::list || space_of(guard.text) != databases;
    });
  }
  plan_command(group, {.attempt = attempt,
                       .is_guarded = true,
                       .questions = std::move(guards),
                       .changes = std::move(*changes),
                       .run_ms = group.items->run_ms(),
                       .run_ahead_ms = group.items->run_ahead_ms()});
  return true;
}

/// Every replica must run the commands of such a commit. So a run that has worked long for few
/// bytes, such as the intersection of large sets, sends its writes.
bool Runner::prefers_commands(const Group& group, const Changes& changes) {
  constexpr std::size_t frame_bytes = 12;  // the length of the commands, and the hash of the writes
  constexpr std::uint64_t little_work = commands::Budget::work_max / 64;
  constexpr std::uint64_t work_of_a_sent_byte = 16;
  if (!group.may_choose_commands || group.recording.empty()) {
    return false;
  }
  const std::size_t write_bytes = commands::replaced_bytes_of(changes);
  const std::size_t command_bytes = frame_bytes + group.recording.size();
  return command_bytes < write_bytes && group.recording.size() <= program_bytes_max &&
         group.work <= little_work + work_of_a_sent_byte * (write_bytes - command_bytes);
}

void Runner::plan_command(Group& group, Program program) const {
  const bool writes = !program.changes.empty() || !program.attempt.keys_to_reserve.empty() ||
                      program.attempt.wants_all_keys;
  group.command.verb = writes ? Verb::update : Verb::view;
  group.command.value.clear();
  group.has_chosen_commands = prefers_commands(group, program.changes);
  if (!group.has_chosen_commands) {
    append_program(group.command.value, program);
  }
  if (group.has_chosen_commands || (group.command.value.size() > loop_.replay_above_bytes &&
                                    !group.recording.empty() && !program.changes.empty())) {
    commands::replace_writes(program, group.recording);
    free_bytes(group.command.value);
    append_program(group.command.value, program);
  }
  group.asked = std::move(program.questions);
}

/// Returns whether the jobs have ended.
bool Runner::hear(Group& group, const ReplyView& reply, const std::shared_ptr<StoreView>& view) {
  if (reply.status != Status::ok) {
    return hear_refusal(group, reply);
  }
  const ProgramReply answer = program_reply_of(reply.value).value_or(ProgramReply{});
  if (group.commits && answer.done > 0) {
    return true;
  }
  if (group.commits && cut_after_conflict(group.jobs, group.asked.size())) {
    start_anew(group);
    return false;
  }
  if (group.commits) {
    const Instant now = loop_.now();
    if (!group.attempts.after_conflict(answer, draw(), now)) {
      return hear_refusal(group, {.status = Status::conflict, .why = Attempts::why_given_up});
    }
    group.attempts.ask_for_reservation(
        group.asked, answer, service_.gives_views() ? replica_reserved_keys_max : reserved_keys_max,
        now - std::exchange(group.attempt_began, now));
    group.utc = {};
    // A run without a new view would need guards for all that the script has read.
    if (group.is_optional && service_.gives_views()) {
      return false;
    }
  }
  if (view) {
    script_bytes_max_ = script_bytes_max_for(view->facts().basis.memory_max);
  }
  group.items->learn(group.asked, answer, view);
  group.has_news = true;
  return false;
}

bool Runner::hear_refusal(Group& group, const ReplyView& reply) {
  if (group.commits && group.is_optional) {
    return true;
  }
  if (reply.status == Status::bad_request && group.has_chosen_commands) {
    group.needs_writes = true;  // the commands may have given other writes
    start_anew(group);
    return false;
  }
  if (reply.status == Status::aborted && group.attempts.after_abort(reply, loop_.now())) {
    return false;
  }
  // The first job of a pipeline may succeed alone, for example if it only reads.
  const bool may_be_done = group.commits && reply.status == Status::unknown;
  if (!may_be_done && cut_pipelines(group.jobs, [](const Job&) { return true; })) {
    start_anew(group);
    return false;
  }
  const bool may_be_of_one = reply.status == Status::bad_request ||
                             reply.reason == FailureReason::store_is_full ||
                             reply.reason == FailureReason::waited_too_long;
  if (may_be_of_one && group.jobs.size() > 1) {
    postpone(group, 1);
    start_anew(group);
    return false;
  }
  for (Job* job : with_followers(group.jobs)) {
    if (!job->failure || !group.commits) {
      job->failure = {.status = reply.status, .why = Bytes{reply.why}, .reason = reply.reason};
    }
  }
  return true;
}

}  // namespace kv::dialects
