#include "common/dialects/conversation.h"

#include <algorithm>
#include <array>
#include <functional>
#include <span>
#include <utility>

#include "common/core/check.h"
#include "common/core/varint.h"
#include "common/dialects/parsers/resp.h"
#include "common/store/commands/request.h"

namespace kv::dialects {
namespace {

/// What an idle connection or a thread keeps of a buffer.
constexpr std::size_t kept_bytes_max = 1024;
/// After a program was too large, so many must succeed before a larger one is tried. The gateway to
/// etcd would refuse it again.
constexpr std::uint8_t programs_after_refusal = 8;

void shrink(Bytes& bytes) {
  if (bytes.capacity() > kept_bytes_max) {
    free_bytes(bytes);
  }
}

Request take_request(ByteView& requests) {
  Request request;
  check(read_request(read_string(requests).value_or(""), request));
  return request;
}

bool has_unknown_outcome(const Job& job) {
  return job.failure && job.failure->status == Status::unknown;
}

}  // namespace

Conversation::State Conversation::feed(ByteView bytes, Bytes& out, Owner& owner) {
  take(bytes);
  const State state = serve(out, owner);
  keep_rest();
  return state;
}

void Conversation::answer(const ReplyView& reply, Bytes& out, Owner& owner) {
  if (reply.status == Status::unknown || (job_ && has_unknown_outcome(*job_)) ||
      std::ranges::any_of(queued_jobs_, has_unknown_outcome)) {
    owner.outcome_is_unknown();
  }
  if (job_) {
    end_job(out);
    return keep_rest();
  }
  if (queued_jobs_.empty()) {
    hear(reply, out, owner.runner());
  } else {
    end_queued_jobs(out);
  }
  if (input_closed_) {
    drop(queued_.size());
  }
}

void Conversation::close_input() {
  input_closed_ = true;
  if (sent_ == 0) {
    drop(queued_.size());
  }
  if (!job_) {  // it reads its words there
    free_bytes(held_);
    unread_ = {};
  }
  if (ending_.empty()) {
    finish("client_closed");
  }
}

void Conversation::take(ByteView bytes) {
  if (held_.empty()) {
    unread_ = bytes;
  } else {
    held_.append(bytes);
    unread_ = held_;
  }
}

/// Copies the rest, because the caller's bytes end. A job reads its words there.
void Conversation::keep_rest() {
  if (unread_.empty()) {
    free_bytes(held_);
  } else if (held_.empty() || unread_.size() < held_.size()) {
    // A long rest is mostly the beginning of a long request. The next append would move it.
    constexpr std::size_t long_bytes_min = 16 * 1024;
    Bytes rest;
    rest.reserve(unread_.size() < long_bytes_min ? unread_.size() : 2 * unread_.size());
    rest.append(unread_).swap(held_);
  }
  unread_ = held_;
}

Conversation::State Conversation::serve(Bytes& out, Owner& owner) {
  LocalService* const local = owner.runner().service().local();
  while (unanswered() == 0) {
    if (const auto state = is_listening() ? serve_listener(out, owner) : std::nullopt) {
      return *state;
    }
    if (!queued_.empty()) {
      if (!owner.has_output_space()) {
        return State::paused;
      }
      queued_.front().is_job ? begin_queued_jobs(out, owner) : send(out, owner);
      continue;
    }
    if (local != nullptr && ending_.empty()) {
      serve_plain(*local, out, owner);
    }
    if (const std::optional<State> state = take_requests(out, owner); state && queued_.empty()) {
      return *state;
    }
  }
  return State::full;
}

/// Returns the state if no request can begin now. While one waits, input is still read: so the
/// client's end is noticed.
std::optional<Conversation::State> Conversation::serve_listener(Bytes& out, Owner& owner) {
  if (!ending_.empty()) {
    return std::nullopt;
  }
  if (!owner.has_output_space()) {
    return State::paused;
  }
  const bool has_much_input = unread_.size() > blocked_bytes_max;
  const Listening listening = listen(
      out, owner, {.may_wait = !input_ended_ && !has_much_input, .has_input = !unread_.empty()});
  if (listening == Listening::is_lost) {
    finish("subscription_lost");
  }
  if (listening != Listening::blocks) {
    return std::nullopt;
  }
  return has_much_input || input_ended_ ? State::full : State::need_input;
}

/// Queues requests for the store, or begins a job. Returns the state if no further request can
/// begin now.
std::optional<Conversation::State> Conversation::take_requests(Bytes& out, Owner& owner) {
  Service& service = owner.runner().service();
  const LocalService* const local = service.local();
  const std::size_t most =
      local == nullptr || local->wants_pipelines() ? requests_together_max : single_requests_max;
  while (queued_.size() < most && requests_.size() + early_answers_.size() < program_bytes_enough) {
    if (PlainRequest next; local != nullptr && !queued_.empty() && read_short(unread_, next) &&
                           !next.has_attributes()) {
      break;  // serve_plain() is faster
    }
    Bytes last_words;
    const Found found =
        unread_.empty() || !ending_.empty() ? Found::partial : look(unread_, last_words);
    if (found == Found::partial && ending_.empty() && !input_ended_) {
      unread_.remove_prefix(unread_.empty() ? 0 : skip(unread_.size()));
      return State::need_input;
    }
    const Route route = found == Found::whole ? route_of_request(service) : Route::single_job;
    if (route == Route::single_job && !queued_.empty()) {
      break;
    }
    if (found == Found::broken) {
      owner.malformed(unread_.size());
      out += last_words;
      finish("malformed");
    }
    if (found != Found::whole) {
      finish(ending_.empty() ? "client_closed" : ending_);
      unread_ = {};
      return State::finished;
    }
    if (!owner.may_continue()) {
      return State::paused;
    }
    announce_writes(unread_, owner);
    if (route == Route::single_job) {
      begin_job(out, owner);
      break;
    }
    route == Route::job_ahead ? run_ahead(owner) : queue(route == Route::pipelined_job);
  }
  return std::nullopt;
}

Conversation::Route Conversation::route_of_request(const Service& service) {
  if (is_builtin(unread_)) {
    return Route::store;
  }
  // Without this feature, the jobs of one commit would share a revision.
  if (!service.gives_views() || !has(service.store_level(), Feature::revision_per_script)) {
    return Route::single_job;
  }
  if (is_pipelined_job(unread_)) {
    return Route::pipelined_job;
  }
  return !queued_.empty() && may_run_ahead(unread_) ? Route::job_ahead : Route::single_job;
}

/// Builds the request where it stays, so that a long value is copied once. Its length comes first,
/// and nearly always takes as many bytes as the length of the client's text.
void Conversation::queue(bool is_job) {
  const std::size_t before = requests_.size();
  write_varint(requests_, request_bytes());
  const std::size_t first = requests_.size();
  const bool writes = append_builtin(unread_, requests_);
  Bytes length;
  write_varint(length, requests_.size() - first);
  if (length.size() == first - before) [[likely]] {
    length.copy(requests_.data() + before, length.size());
  } else {
    requests_.replace(before, first - before, length);
  }
  queued_.push_back({requests_.size() - before, writes, is_job});
  consume();
}

void Conversation::consume() {
  unread_.remove_prefix(std::min(request_bytes(), unread_.size()));
  next_request();
}

// --- plain requests ------------------------------------------------------------------------------

class Conversation::Answers final : public PlainAnswers {
 public:
  Answers(Conversation& conversation, Bytes& out, Owner& owner)
      : conversation_(conversation), out_(out), owner_(owner) {}

  bool add(const PlainRequest& request, const std::optional<ByteView>& found,
           std::uint32_t flags) override {
    if (!owner_.may_continue()) {
      return false;
    }
    if (!request.gets) {
      owner_.write_begins(request.lives_ms == 0 ? Verb::put : Verb::update, request.key);
    }
    conversation_.answer_short(request, found, flags, out_);
    conversation_.unread_.remove_prefix(request.bytes);
    conversation_.next_request();
    return true;
  }

 private:
  Conversation& conversation_;
  Bytes& out_;
  Owner& owner_;
};

/// Passes gets and sets to the store in batches. After a request that the store has left out, it
/// reads one at a time again, so that few requests are read twice.
void Conversation::serve_plain(LocalService& store, Bytes& out, Owner& owner) {
  // Static, because initializing them for each call would take longer than a request.
  static thread_local std::array<PlainRequest, plain_requests_max> requests;
  Answers answers{*this, out, owner};
  for (;;) {
    std::size_t count = 0;
    for (ByteView ahead = unread_; count < look_ahead_ && read_short(ahead, requests[count]);) {
      ahead.remove_prefix(requests[count++].bytes);
    }
    if (count > 0 && store.execute_plain(std::span{requests}.first(count), answers) < count) {
      look_ahead_ = 1;
      return;
    }
    if (count < look_ahead_) {
      return;
    }
    look_ahead_ = std::min(2 * look_ahead_, plain_requests_max);
  }
}

// --- programs ------------------------------------------------------------------------------------

void Conversation::send(Bytes& out, Owner& owner) {
  Service& service = owner.runner().service();
  LocalService* const local = service.local();
  const bool goes_alone = local != nullptr && !local->wants_pipelines();
  if (goes_alone && !attempts_.has_failed()) {
    if (const std::size_t done = local->try_requests(requests_, out); done > 0) {
      return drop(done);
    }
  }
  const std::size_t most = goes_alone ? 1 : std::min(queued_.size(), sent_max_);
  sent_ = 1;
  while (sent_ < most && !queued_[sent_].is_job &&
         (may_mix_ || queued_[sent_].writes == queued_.front().writes)) {
    ++sent_;
  }
  static thread_local Command command;
  write_program(sent_, command);
  // After a failure it lets the loop serve others, since one of them may hold a reservation.
  if (local != nullptr && !attempts_.has_failed()) {
    hear(local->execute(command), out, owner.runner());
  } else {
    service.gather(command, owner.later());
  }
  shrink(command.value);
}

/// Of the first `count` requests.
void Conversation::write_program(std::size_t count, Command& command) const {
  std::size_t bytes = 0;
  bool writes = false;
  for (const Queued& each : std::span{queued_}.first(count)) {
    bytes += each.bytes;
    writes = writes || each.writes;
  }
  command.verb = writes ? Verb::update : Verb::view;
  command.value.clear();
  append_program(command.value,
                 {.attempt = attempts_.next(), .requests = ByteView{requests_}.substr(0, bytes)});
}

/// Ends the first `count` requests. Calls `write_answer` for each, in order.
template <typename WriteAnswer>
void Conversation::answer_queued(std::size_t count, Bytes& out, WriteAnswer write_answer) {
  ByteView early = early_answers_;
  for (const Queued& each : std::span{queued_}.first(count)) {
    write_answer();
    out += early.substr(0, each.early_bytes);
    early.remove_prefix(each.early_bytes);
  }
  drop(count);
}

/// The requests that get no answer here stay queued.
void Conversation::hear(const ReplyView& reply, Bytes& out, Runner& runner) {
  const std::size_t sent = std::exchange(sent_, 0);
  const ProgramReply answer = program_reply_of(reply.value).value_or(ProgramReply{});
  if (reply.status == Status::ok && answer.done > 0) {
    const auto count = static_cast<std::size_t>(std::min<std::uint64_t>(answer.done, sent));
    resize_programs(sent, count);
    may_mix_ = may_mix_ || queued_.front().writes;
    ByteView answers = answer.answers;
    if (!early_answers_.empty()) {
      return answer_queued(count, out, [&] { out += take_resp_answer(answers); });
    }
    out += answers;
    return drop(count);
  }
  const Instant now = runner.loop().now();
  const auto differs = [this](const Queued& each) { return each.writes != queued_.front().writes; };
  if (reply.status == Status::ok) {
    attempts_.ignore_stale_reservations(now);
    if (!attempts_.after_conflict(answer, runner.draw(), now)) {
      refuse(1, {.status = Status::conflict, .why = Attempts::why_given_up}, out);
    }
  } else if (reply.status == Status::bad_request && sent > 1) {
    sent_max_ = sent / 2;  // one of them may be too large
    programs_until_growth_ = programs_after_refusal;
  } else if (reply.status == Status::unavailable &&
             std::ranges::any_of(std::span{queued_}.first(sent), differs)) {
    may_mix_ = false;  // reads may still work
  } else if (reply.status != Status::aborted || !attempts_.after_abort(reply, now)) {
    programs_until_growth_ = 0;
    refuse(sent, reply, out);
  }
}

/// The store stops after a long request, and the rest is sent again. A service may also have
/// fetched the values of that rest. So each stop halves the programs, and a pipeline of long
/// requests is sent only a few times over. Each success doubles them, and short requests share
/// their round trips.
void Conversation::resize_programs(std::size_t sent, std::size_t done) {
  if (done < sent) {
    sent_max_ = std::min(sent_max_, queued_.size()) / 2;
  }
  if (programs_until_growth_ > 0) {
    --programs_until_growth_;
  } else {
    sent_max_ = std::max(sent_max_, 2 * done);
  }
}

/// The erasures go alone at first, because a service without space refuses a whole program.
void Conversation::refuse(std::size_t count, const ReplyView& reply, Bytes& out) {
  ByteView rest = requests_;
  Bytes erasures;
  std::vector<Queued> added;
  answer_queued(count, out, [&] {
    const Request request = take_request(rest);
    commands::append_failure(request, reply, out);
    if (const std::size_t before = erasures.size();
        commands::append_erasure_after(request, reply, count == 1, erasures)) {
      added.push_back({erasures.size() - before, true, false});
    }
  });
  if (!added.empty()) {
    requests_.insert(0, erasures);
    queued_.insert(queued_.begin(), added.begin(), added.end());
    sent_max_ = 1;
  }
}

void Conversation::drop(std::size_t count) {
  std::size_t bytes = 0;
  std::size_t early_bytes = 0;
  for (const Queued& each : std::span{queued_}.first(count)) {
    bytes += each.bytes;
    early_bytes += each.early_bytes;
  }
  early_answers_.erase(0, early_bytes);
  requests_.erase(0, bytes);
  queued_.erase(queued_.begin(), queued_.begin() + static_cast<std::ptrdiff_t>(count));
  attempts_ = {};
  if (queued_.empty()) {
    sent_max_ = requests_together_max;
    programs_until_growth_ = 0;
    jobs_max_ = Runner::jobs_together_max;
    may_mix_ = true;
    shrink(early_answers_);
    shrink(requests_);
    if (queued_.capacity() * sizeof(Queued) > kept_bytes_max) {
      queued_.shrink_to_fit();
    }
  }
}

// --- jobs ----------------------------------------------------------------------------------------

void Conversation::begin_job(Bytes& out, Owner& owner) {
  Runner& runner = owner.runner();
  job_ =
      std::make_unique<Job>(Job{.run = [this, &owner](commands::Workspace& items, Bytes& answer) {
        run(unread_, items, answer, owner);
      }});
  Job& job = *job_;
  describe(unread_, job);
  if (runner.run(job)) {
    end_job(out);
  } else {
    job.on_end = owner.later();
  }
}

void Conversation::end_job(Bytes& out) {
  if (!job_) {
    return;
  }
  if (job_->failure) {
    fail(*job_->failure, out);
  } else {
    out += job_->answer;
    done();
  }
  job_.reset();
  consume();
}

void Conversation::run_ahead(Owner& owner) {
  const std::size_t before = early_answers_.size();
  begin_job(early_answers_, owner);
  check(!job_);
  queued_.back().early_bytes += early_answers_.size() - before;
}

/// Builtin requests between two jobs run with them, which saves their round trips.
void Conversation::begin_queued_jobs(Bytes& out, Owner& owner) {
  ByteView rest = requests_;
  for (const Queued& each : std::span{queued_}.first(std::min(queued_.size(), jobs_max_))) {
    Job& job = queued_jobs_.emplace_back();
    job.is_builtin = !each.is_job;
    if (!make_job(take_request(rest), job)) {
      break;
    }
    sent_ = each.is_job ? queued_jobs_.size() : sent_;
  }
  queued_jobs_.resize(sent_);
  for (std::size_t i = 1; i < sent_; ++i) {
    queued_jobs_[i - 1].next = &queued_jobs_[i];
  }
  if (owner.runner().run(queued_jobs_.front())) {
    end_queued_jobs(out);
  } else {
    queued_jobs_.front().on_end = owner.later();
  }
}

/// The jobs that the Runner has cut off stay queued. After a cut, fewer go together at first.
void Conversation::end_queued_jobs(Bytes& out) {
  const std::vector<Job> jobs = std::exchange(queued_jobs_, {});
  std::size_t count = 1;
  while (jobs[count - 1].next != nullptr) {
    ++count;
  }
  const bool was_cut = count < std::exchange(sent_, 0);
  if (count == 1 && jobs.front().failure) {
    jobs_max_ = 1;  // the next job may fail too, and a list would cost it a second attempt
  } else {
    jobs_max_ = std::clamp(2 * count, was_cut ? 1 : jobs_max_, Runner::jobs_together_max);
  }
  const Job* job = jobs.data();
  answer_queued(count, out, [&] {
    if (const std::optional<Reply>& failure = job->failure) {
      commands::append_resp_error(*failure, out);
    } else {
      out += job->answer;
    }
    job = job->next;
  });
}

}  // namespace kv::dialects
