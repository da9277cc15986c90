#include "common/commands/runner.h"

#include <algorithm>
#include <utility>

#include "common/commands/fetched_items.h"
#include "common/commands/items/viewed_items.h"
#include "common/kv/store.h"

namespace kv::commands {
namespace {

constexpr ReplyView too_much_read{.status = Status::bad_request,
                                  .value = {},
                                  .why = "one request reads at most 16 MiB: ask for less at once"};
constexpr ReplyView too_much_written{
    .status = Status::bad_request,
    .value = {},
    .why = "one request writes at most 4 MiB, with the names of all keys that it has read"};
constexpr ReplyView too_late{.status = Status::conflict,
                             .value = {},
                             .why = "it has waited 10 s for its keys, or for the store"};
static_assert(Runner::job_time_max == std::chrono::seconds{10});

struct RunCost {
  std::uint64_t work = 0;
  bool has_written = false;
};

RunCost run_once(Job& job, Workspace& items) {
  job.answer.clear();
  job.failure.reset();
  Budget budget = Budget::of_front_door();
  items.begin(budget, job.database, job.seed);
  job.run(items, job.answer);
  const bool has_written = items.has_events();
  if (!items.end()) {
    job.failure = {.status = Status::bad_request, .why = budget.refusal()};
  }
  return {.work = budget.work(), .has_written = has_written};
}

/// Nobody else uses the items meanwhile, so the job needs no guards.
Service::Work work_of(Job& job) {
  return [&job](Items& store, const Basis& basis, Changes& changes) {
    Workspace items{store, basis, Workspace::Place::door};
    run_once(job, items);
    changes = items.take_changes();
    if (job.failure && job.failure->why == why_store_is_full) {
      job.failure->status = Status::unavailable;
    }
  };
}

bool only_keeps_scripts(const Changes& changes) {
  return changes.flushed == 0 && changes.events.empty() && !changes.erases_expired &&
         !changes.settles_time && std::ranges::all_of(changes.writes, [](const auto& write) {
           return space_of(write.key) == databases;
         });
}

}  // namespace

bool Runner::run(Job& job) {
  if (Store* const store = service_.near_store()) {
    store->run_alone(work_of(job));
    return true;
  }
  if (job.is_eval && run_alone(job)) {
    return true;
  }
  job.began = loop_.now();
  const auto group = add_group({&job}, std::nullopt);
  const bool will_write = !job.is_eval || writer_like(job) == job.script;
  if ((!will_write || enter_line(*group)) && !go_on(group)) {
    return false;
  }
  const bool has_ended = !group->jobs.empty();
  if (group->line) {
    lines_.erase(*group->line);  // nobody has come meanwhile
  }
  groups_.erase(group);
  return has_ended;
}

void Runner::abandon() {
  const auto end = [](Job* job, Status status) {
    job->failure = {.status = status, .why = "the server stops"};
    job->on_end({});
  };
  for (const Group& group : std::exchange(groups_, {})) {
    std::ranges::for_each(group.jobs, [&end](Job* job) { end(job, Status::unknown); });
  }
  for (const auto& [key, jobs] : std::exchange(lines_, {})) {
    std::ranges::for_each(jobs, [&end](Job* job) { end(job, Status::unavailable); });
  }
}

/// False if the service does not offer that.
bool Runner::run_alone(Job& job) {
  const Service::Alone result = service_.run_alone(work_of(job));
  if (result == Service::Alone::store_is_full) {
    job.failure = {.status = Status::unavailable, .why = why_store_is_full};
  }
  return result != Service::Alone::not_offered;
}

// --- groups and lines ----------------------------------------------------------------------------

Runner::Place Runner::add_group(std::vector<Job*> jobs, std::optional<Lines::iterator> line) {
  const auto group = groups_.insert(groups_.end(), {.jobs = std::move(jobs), .line = line});
  start_anew(*group);
  return group;
}

/// Forgets what the group has read.
void Runner::start_anew(Group& group) {
  using enum ViewedItems::Sees;
  if (service_.gives_views()) {
    const bool are_scripts = std::ranges::all_of(group.jobs, &Job::is_eval);
    group.items = std::make_unique<ViewedItems>(are_scripts ? values : revisions);
  } else {
    group.items = std::make_unique<FetchedItems>(service_);
  }
  group.has_news = false;
  group.attempt_began = loop_.now();
}

/// The other jobs go back to the front of the line. Only a group with a line has several.
void Runner::postpone(Group& group, std::size_t jobs_kept) {
  if (group.line && jobs_kept < group.jobs.size()) {
    std::deque<Job*>& later = (*group.line)->second;
    later.insert(later.begin(), group.jobs.begin() + static_cast<std::ptrdiff_t>(jobs_kept),
                 group.jobs.end());
    group.jobs.resize(jobs_kept);
  }
}

/// Returns whether the group may write now. If not, its job waits in the line.
bool Runner::enter_line(Group& group) {
  Job* const job = group.jobs.front();
  if (group.line || job->key.empty()) {
    return true;
  }
  const auto [line, is_first] = lines_.try_emplace(job->key);
  if (is_first) {
    group.line = line;
  } else {
    line->second.push_back(job);
    group.jobs.clear();
  }
  return is_first;
}

// --- attempts ------------------------------------------------------------------------------------

/// True: the group has ended. False: a command is under way.
bool Runner::go_on(Place group) {
  while (plan(*group)) {
    ReplyView reply;
    if (group->items->bytes() > Budget::read_bytes_max) {
      reply = too_much_read;
    } else if (group->command.value.size() > program_bytes_max) {
      reply = too_much_written;
    } else if (loop_.now() - group->jobs.front()->began > job_time_max) {
      reply = too_late;
    } else if (group->attempts.has_failed() || !service_.try_now(group->command, reply)) {
      // After a failure it lets the loop serve others, since it may wait for one of them.
      service_.gather(group->command, [this, group](const Reply& late) {
        loop_.post([this, group, late] { resume(group, late); });
      });
      return false;
    }
    if (hear(*group, reply, nullptr)) {
      break;
    }
  }
  return true;
}

void Runner::resume(Place group, const Reply& reply) {
  for (bool has_ended = hear(*group, reply, reply.view) || go_on(group); has_ended;
       has_ended = go_on(group)) {
    for (Job* job : group->jobs) {
      job->on_end({});
    }
    const std::optional<Lines::iterator> line = group->line;
    groups_.erase(group);
    if (!line) {
      return;
    }
    std::deque<Job*>& jobs = (*line)->second;
    if (jobs.empty()) {
      lines_.erase(*line);
      return;
    }
    const auto end =
        jobs.begin() + static_cast<std::ptrdiff_t>(std::min(jobs.size(), jobs_together_max));
    group = add_group({jobs.begin(), end}, line);
    jobs.erase(jobs.begin(), end);
  }
}

/// Nothing if the run does not count.
std::optional<Changes> Runner::run_jobs(Group& group) {
  Workspace items{*group.items, group.items->begin_run(), Workspace::Place::door};
  std::uint64_t work = 0;
  for (std::size_t i = 0; i < group.jobs.size(); ++i) {
    Job& job = *group.jobs[i];
    const RunCost cost = run_once(job, items);
    if (job.is_eval && !items.misses()) {
      writer_like(job) = cost.has_written ? job.script : 0;
    }
    work += cost.work;
    if (work >= work_together_enough) {
      postpone(group, i + 1);
    }
  }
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
  const bool may_have_turn = !attempt.turn_keys.empty() || attempt.wants_all_keys;
  if (is_valid && changes->empty() && !may_have_turn) {
    return false;
  }
  group.is_optional =
      is_valid && only_keeps_scripts(*changes) && std::ranges::all_of(group.jobs, &Job::is_eval);
  if (!group.is_optional && !changes->empty() && !enter_line(group)) {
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
                       .run_ms = group.items->run_ms()});
  return true;
}

void Runner::plan_command(Group& group, Program program) {
  const bool writes = !program.changes.empty() || !program.attempt.turn_keys.empty() ||
                      program.attempt.wants_all_keys;
  group.command.verb = writes ? Verb::update : Verb::view;
  group.command.value.clear();
  append_program(group.command.value, program);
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
  if (group.commits) {
    const Instant now = loop_.now();
    if (!group.attempts.after_conflict(answer, draw(), now)) {
      return hear_refusal(group, {.status = Status::conflict, .why = Attempts::why_given_up});
    }
    group.attempts.ask_for_turn(group.asked, answer,
                                service_.gives_views() ? replica_turn_keys_max : turn_keys_max,
                                now - std::exchange(group.attempt_began, now));
    // A run without a new view would need guards for all that the script has read.
    if (group.is_optional && service_.gives_views()) {
      return false;
    }
  }
  group.items->learn(group.asked, answer, view);
  group.has_news = true;
  return false;
}

bool Runner::hear_refusal(Group& group, const ReplyView& reply) {
  if (group.commits && group.is_optional) {
    return true;
  }
  if (reply.status == Status::aborted && group.attempts.after_abort(reply, loop_.now())) {
    return false;
  }
  const bool may_be_of_one = reply.status == Status::bad_request ||
                             reply.why == why_store_is_full || reply.why == too_late.why;
  if (may_be_of_one && group.jobs.size() > 1) {
    postpone(group, 1);
    start_anew(group);
    return false;
  }
  for (Job* job : group.jobs) {
    if (!job->failure || !group.commits) {
      job->failure = {.status = reply.status, .why = Bytes{reply.why}};
    }
  }
  return true;
}

}  // namespace kv::commands
