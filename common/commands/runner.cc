#include "common/commands/runner.h"

#include <algorithm>
#include <utility>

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

void run_once(Job& job, Workspace& items) {
  job.answer.clear();
  job.failure.reset();
  job.budget.resume();
  job.budget.free_bytes();
  items.begin(job.budget, job.database, job.seed);
  if (!job.budget.is_refused()) {
    job.run(items, job.answer);
  }
  if (!items.end()) {
    job.failure = {.status = Status::bad_request, .why = job.budget.refusal()};
  }
}

/// No other thread uses this store, so the job needs no guards.
void run_near(Job& job, Store& store) {
  Workspace items{store, store.basis(), Workspace::Place::door};
  run_once(job, items);
  if (const Changes changes = items.take_changes(); !changes.empty()) {
    store.carry_out(changes);
  }
}

bool only_keeps_scripts(const Changes& changes) {
  return changes.flushed == 0 && changes.events.empty() &&
         std::ranges::none_of(changes.writes, [](const auto& write) {
           return parts_of(write.key).space == KeySpace::item;
         });
}

}  // namespace

bool Runner::run(Job& job) {
  if (Store* const store = service_.near_store()) {
    run_near(job, *store);
    return true;
  }
  if (const auto busy = waiting_.find(job.key); busy != waiting_.end()) {
    busy->second.push_back(&job);
    return false;
  }
  const auto group = groups_.emplace(groups_.end(), service_, std::vector{&job});
  if (go_on(group)) {
    groups_.erase(group);
    return true;
  }
  if (!job.key.empty()) {
    waiting_[job.key];
  }
  return false;
}

void Runner::abandon() {
  const auto end = [](Job* job, Status status) {
    job->failure = {.status = status, .why = "the server stops"};
    job->on_end({});
  };
  for (const Group& group : std::exchange(groups_, {})) {
    std::ranges::for_each(group.jobs, [&end](Job* job) { end(job, Status::unknown); });
  }
  for (const auto& [key, jobs] : std::exchange(waiting_, {})) {
    std::ranges::for_each(jobs, [&end](Job* job) { end(job, Status::unavailable); });
  }
}

/// True: its jobs have ended. False: a command is under way.
bool Runner::go_on(Place group) {
  while (run_jobs(*group)) {
    ReplyView reply = too_much_written;
    // After a failure it lets the loop serve others, since it may wait for the turn of one of them.
    if (group->command.value.size() <= program_bytes_max &&
        (group->attempts.has_failed() || !service_.try_now(group->command, reply))) {
      service_.gather(group->command, [this, group](const Reply& late) {
        loop_.post([this, group, late] { resume(group, late); });
      });
      return false;
    }
    if (hear(*group, reply)) {
      break;
    }
  }
  return true;
}

void Runner::resume(Place group, const Reply& reply) {
  for (bool has_ended = hear(*group, reply) || go_on(group); has_ended; has_ended = go_on(group)) {
    const auto busy = waiting_.find(group->jobs.front()->key);
    for (Job* job : group->jobs) {
      job->on_end({});
    }
    groups_.erase(group);
    if (busy == waiting_.end()) {
      return;
    }
    std::deque<Job*>& jobs = busy->second;
    if (jobs.empty()) {
      waiting_.erase(busy);
      return;
    }
    const auto end =
        jobs.begin() + static_cast<std::ptrdiff_t>(std::min(jobs.size(), jobs_together_max));
    group = groups_.emplace(groups_.end(), service_, std::vector<Job*>{jobs.begin(), end});
    jobs.erase(jobs.begin(), end);
  }
}

/// Returns whether the store must execute group.command before the jobs have ended.
bool Runner::run_jobs(Group& group) {
  FetchedItems& fetched = *group.items;
  Workspace items{fetched, fetched.begin_run(), Workspace::Place::door};
  for (Job* job : group.jobs) {
    const Budget before = job->budget;
    run_once(*job, items);
    if (job->failure && (items.misses() || !fetched.is_of_one_moment()) &&
        job->pardons++ < pardons_max) {
      job->budget = before;
    }
  }
  Program program{.is_guarded = true};
  group.commits = !items.misses();
  if (group.commits) {
    program.attempt = group.attempts.next();
    program.changes = items.take_changes();
    const bool are_answers_valid = fetched.is_of_one_moment() && program.attempt.turn_keys.empty();
    if (are_answers_valid && program.changes.empty()) {
      return false;
    }
    group.is_optional = are_answers_valid && only_keeps_scripts(program.changes) &&
                        std::ranges::all_of(group.jobs, &Job::is_eval);
  }
  program.questions = group.commits ? fetched.guards() : fetched.wanted();
  const bool writes = !program.changes.empty() || !program.attempt.turn_keys.empty();
  group.command.verb = writes ? Verb::update : Verb::view;
  group.command.value.clear();
  append_program(group.command.value, program);
  group.asked = std::move(program.questions);
  return true;
}

/// Returns whether the jobs have ended.
bool Runner::hear(Group& group, const ReplyView& reply) {
  if (reply.status != Status::ok) {
    return hear_refusal(group, reply);
  }
  const ProgramReply answer = program_reply_of(reply.value).value_or(ProgramReply{});
  if (group.commits && answer.done > 0) {
    return true;
  }
  if (group.command.verb == Verb::update &&
      !group.attempts.after_conflict(group.command, answer, draw(), loop_.now())) {
    return hear_refusal(group, {.status = Status::conflict, .why = Attempts::why_given_up});
  }
  return !group.items->learn(group.asked, answer) && hear_refusal(group, too_much_read);
}

bool Runner::hear_refusal(Group& group, const ReplyView& reply) {
  if (group.commits && group.is_optional) {
    return true;
  }
  if (reply.status == Status::aborted && group.attempts.after_abort(reply, loop_.now())) {
    return false;
  }
  const bool may_be_of_one = reply.status == Status::bad_request || reply.why == why_store_is_full;
  if (may_be_of_one && group.jobs.size() > 1) {  // the others run later
    std::deque<Job*>& later = waiting_.at(group.jobs.front()->key);
    later.insert(later.begin(), group.jobs.begin() + 1, group.jobs.end());
    group.jobs.resize(1);
    group.items.emplace(service_);
    return false;
  }
  for (Job* job : group.jobs) {
    job->failure = job->failure.value_or(Reply{.status = reply.status, .why = Bytes{reply.why}});
  }
  return true;
}

}  // namespace kv::commands
