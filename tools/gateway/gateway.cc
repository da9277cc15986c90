#include "tools/gateway/gateway.h"

#include <algorithm>
#include <utility>

#include "common/store/commands/execute.h"
#include "common/store/store.h"
#include "tools/gateway/one_call.h"
#include "tools/gateway/quota.h"

namespace kv::etcd {

// --- the line ------------------------------------------------------------------------------------

void Gateway::submit(Command command, Service::Done done) {
  if (const std::optional<Reply> reply = reply_without_etcd(command)) {
    return done(*reply);
  }
  const auto job = jobs_.emplace(jobs_.end());
  job->command = std::move(command);
  job->done = std::move(done);
  job->deadline = etcd_.now() + timeout_;
  job->replacements = etcd_.health().replacements;
  job->tries_one_call = is_one_call(job->command);
  job->keys = keys_to_wait_for(job->command);
  for (const std::string& key : job->keys) {
    std::list<JobIterator>& line = lines_[key];
    job->lines_ahead += line.empty() ? 0 : 1;
    line.push_back(job);
  }
  if (job->lines_ahead == 0) {
    ready_.push_back(job);
    start_ready();
  }
}

std::optional<Reply> Gateway::reply_without_etcd(const Command& command) const {
  if (const char* const why = refusal_of(command)) {
    return Reply{.status = Status::bad_request, .why = why};
  }
  if (command.verb == Verb::scan && scan_of(command)->which == Scan::Which::due) {
    Reply nothing_is_due;  // the front door asks for expired items, but leases erase those
    begin_page(nothing_is_due.value, 0, 0, 0);
    return nothing_is_due;
  }
  if (command.verb == Verb::scan || command.verb == Verb::backup) {
    return Reply{.status = Status::bad_request,
                 .why = "a gateway to etcd has no " + std::string{name_of(command.verb)}};
  }
  return command.verb == Verb::ping ? std::optional{Reply{}} : std::nullopt;
}

/// The line keeps this gateway's commands from conflicting. A client sends its next program only
/// after the answer. So a program that reads nothing needs the line only if others stand in it.
std::vector<std::string> Gateway::keys_to_wait_for(const Command& command) const {
  if (!changes_something(command.verb)) {
    return {};
  }
  std::vector<std::string> keys = owners_of(command);
  const auto has_line = [this](const std::string& key) { return lines_.contains(key); };
  if (command.verb != Verb::update || std::ranges::any_of(keys, has_line)) {
    return keys;
  }
  ReadItems nothing_yet{layout_, etcd_.wall_ms()};
  execute(command, nothing_yet, {.now_ms = nothing_yet.now_ms()});
  return nothing_yet.misses() ? keys : std::vector<std::string>{};
}

/// A loop, since a long line may fail job after job.
void Gateway::start_ready() {
  if (std::exchange(is_starting_, true)) {
    return;
  }
  for (; !ready_.empty(); ready_.pop_front()) {
    attempt(ready_.front());
  }
  is_starting_ = false;
}

void Gateway::finish(JobIterator job, const Reply& reply) {
  for (const std::string& key : job->keys) {
    const auto line = lines_.find(key);
    line->second.pop_front();
    if (line->second.empty()) {
      lines_.erase(line);
    } else if (--line->second.front()->lines_ahead == 0) {
      ready_.push_back(line->second.front());
    }
  }
  job->done(reply);
  forget_reads(*job);
  jobs_.erase(job);
  start_ready();
}

// --- one attempt ---------------------------------------------------------------------------------

void Gateway::forget_reads(Job& job) {
  read_bytes_ -= job.items ? job.items->bytes() : 0;
  job.items.reset();
}

void Gateway::attempt(JobIterator job) {
  forget_reads(*job);
  const std::uint64_t now_ms = etcd_.wall_ms();
  job->outcome.emplace(job->command, layout_, now_ms);
  if (job->command.verb == Verb::erase && etcd_.health().is_full) {
    job->tries_one_call = false;  // exempt_deletion() needs plain operations
  }
  if (!job->tries_one_call) {
    job->items.emplace(layout_, now_ms);
    return resume(job);
  }
  job->step = {.kind = Step::Kind::commit,
               .txn = one_call_of(job->command, *job->outcome, layout_)};
  job->outcome->guard(job->step.txn);
  commit(job);
}

void Gateway::resume(JobIterator job) {
  Step& step = job->step = next_step(job->command, *job->items, layout_);
  switch (step.kind) {
    case Step::Kind::fetch:
      return fetch(job);
    case Step::Kind::refuse:
      return fail(job, step.reply);
    case Step::Kind::restart:
      return commit(job);
    case Step::Kind::commit:
      break;
  }
  // Even a request that changes nothing stores its outcome. Otherwise a late copy could change
  // something.
  step.txn.then = job->outcome->after(std::move(step.txn.then), step.reply);
  job->outcome->guard(step.txn);
  // During an alarm, nothing can keep an expired item. So a read need not erase it.
  if (!step.txn.then.empty() &&
      (changes_something(job->command.verb) || !etcd_.health().has_alarm())) {
    return commit(job);
  }
  if (step.reply.revision == revision_of_commit) {
    step.reply.revision = std::max(job->items->revision(), oldest_revision);
  }
  finish(job, step.reply);
}

void Gateway::fetch(JobIterator job) {
  if (fails_now(job)) {
    return;
  }
  job->failure = {.status = Status::unavailable, .why = "it takes too long to read it from etcd"};
  const auto learn = [this, job](Response response) {
    if (response.status != Status::ok) {
      return retry(job, response);
    }
    if (is_from_old_cluster(*job)) {
      return fail(job, {.status = Status::unavailable, .why = why_etcd_was_replaced});
    }
    const std::size_t before = job->items->bytes();
    const Result<> learnt = job->items->learn(std::move(response));
    read_bytes_ += job->items->bytes() - before;
    if (!learnt) {
      return fail(job, {.status = Status::bad_request, .why = learnt.error().message});
    }
    if (read_bytes_ > read_bytes_max_) {
      return fail(job, {.status = Status::unavailable, .why = "too many long reads are open"});
    }
    resume(job);
  };
  Txn wanted = job->items->wanted();
  if (wanted.ifs.empty()) {
    calls_.txn(std::move(wanted), time_for_call(*job, true), learn);
  } else {  // a shared call would nest it, and etcd writes each nested transaction to its log
    etcd_.txn(wanted, time_for_call(*job, true), learn);
  }
}

void Gateway::commit(JobIterator job) {
  if (etcd_.health().has_alarm()) {
    return commit_despite_alarm(job);
  }
  if (fails_now(job)) {
    return;
  }
  if (const std::uint64_t lease = leases_.missing_in(job->step.txn); lease != 0) {
    return leases_.grant(lease, time_for_call(*job, true), [this, job](const Response& response) {
      if (response.status != Status::ok) {
        return retry(job, response);
      }
      commit(job);
    });
  }
  calls_.txn(std::move(job->step.txn), time_for_call(*job, is_repeatable(*job)),
             [this, job](const Response& response) { on_commit(job, response); });
}

/// A deletion shares no call, because etcd would refuse it for the puts of the others.
void Gateway::commit_despite_alarm(JobIterator job) {
  if (etcd_.health().is_corrupt) {
    return fail(job, {.status = Status::unavailable, .why = why_etcd_is_corrupt});
  }
  if (!exempt_deletion(job->step.txn, layout_)) {
    return fail(job, Reply::failure(Status::unavailable, FailureReason::etcd_is_full));
  }
  if (!fails_now(job)) {
    etcd_.txn(count_of_erased(job->step.txn), time_for_call(*job, true),
              [this, job](const Response& counted) { delete_if_any(job, counted); });
  }
}

/// No quota limits the put of a cell, so only a deletion that frees something may write it.
void Gateway::delete_if_any(JobIterator job, const Response& counted) {
  if (counted.status != Status::ok) {
    return retry(job, counted);
  }
  if (fails_now(job)) {
    return;
  }
  const auto is_empty = [](const OpResult& range) { return range.count == 0; };
  if (std::ranges::all_of(counted.result.results, is_empty)) {
    on_commit(job, counted);
  } else {
    etcd_.txn(job->step.txn, time_for_call(*job, is_repeatable(*job)),
              [this, job](const Response& response) { on_commit(job, response); });
  }
}

void Gateway::on_commit(JobIterator job, const Response& response) {
  const bool is_the_write = job->step.kind == Step::Kind::commit;
  if (response.status == Status::unknown && is_the_write && changes_something(job->command.verb)) {
    job->may_have_written = true;
    if (!job->outcome->is_kept()) {
      return fail(job, {.why = response.why, .reason = response.reason});
    }
  }
  if (response.status != Status::ok) {
    leases_.doubt_all();
    return retry(job, response);
  }
  if (const std::optional<Reply> earlier = job->outcome->earlier_in(response.result)) {
    return finish(job, *earlier);
  }
  if (!response.result.succeeded) {
    ++conflicts_;
    job->failure = {.status = Status::aborted,
                    .why = "other clients kept changing the same keys: try again"};
  }
  if (response.result.succeeded && job->step.take_further()) {
    return commit(job);
  }
  if (!response.result.succeeded || !is_the_write) {
    return attempt_again(job);
  }
  Reply& reply = job->step.reply;
  if (std::exchange(job->tries_one_call, false)) {
    const std::optional<Status> status = status_of_one_call(job->command, response.result);
    return status ? finish(job, {.status = *status}) : attempt(job);
  }
  reply.revision = reply.revision == revision_of_commit ? response.revision : reply.revision;
  finish(job, reply);
}

// --- failures ------------------------------------------------------------------------------------

/// Whether the job's transaction may be sent twice. That of a read only erases what has expired.
bool Gateway::is_repeatable(const Job& job) const {
  return job.outcome->is_kept() || !changes_something(job.command.verb) ||
         job.step.kind == Step::Kind::restart;
}

/// The revisions that such a job has read or watches mean nothing in the new cluster.
bool Gateway::is_from_old_cluster(const Job& job) const {
  return job.replacements != etcd_.health().replacements;
}

Duration Gateway::time_for_call(const Job& job, bool is_repeatable) const {
  const Duration left = job.deadline - etcd_.now();
  return is_repeatable ? std::min(left, repeatable_call_timeout) : left;
}

/// Ends the job if it may begin no further call. With almost no time left, a write would only end
/// as unknown.
bool Gateway::fails_now(JobIterator job) {
  if (is_stopped_) {
    job->failure = {.status = Status::unavailable, .why = "the gateway stops"};
  } else if (is_from_old_cluster(*job)) {
    job->failure = {.status = Status::unavailable, .why = why_etcd_was_replaced};
  } else if (etcd_.now() + timeout_ / 20 < job->deadline) {
    return false;
  }
  fail(job, job->failure);
  return true;
}

void Gateway::attempt_again(JobIterator job) {
  if (!fails_now(job)) {
    attempt(job);
  }
}

/// An election is worth waiting for, but a long outage is not.
void Gateway::retry(JobIterator job, const Response& failed) {
  const Health& health = etcd_.health();
  const bool is_refused = failed.status == Status::bad_request;
  job->failure = {.status = is_refused ? Status::bad_request : Status::unavailable,
                  .why = failed.why,
                  .reason = failed.reason};
  if (is_refused || (health.why_out && etcd_.now() - health.out_since > timeout_)) {
    return fail(job, job->failure);
  }
  etcd_.after(retry_pause, [this, job] { attempt_again(job); });
}

void Gateway::fail(JobIterator job, Reply reply) {
  reply.status = job->may_have_written ? Status::unknown : reply.status;
  finish(job, reply);
}

}  // namespace kv::etcd
