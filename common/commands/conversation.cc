#include "common/commands/conversation.h"

#include <algorithm>
#include <array>
#include <span>
#include <utility>

#include "common/core/check.h"

namespace kv::commands {

Conversation::State Conversation::feed(ByteView bytes, Bytes& out, Owner& owner) {
  take(bytes);
  State state = State::hungry;
  Store* const store = owner.near_store();
  do {
    if (store != nullptr && quiet() && ending_.empty()) {
      serve_near(*store, out, owner);
    }
  } while (serve_next(out, owner, state));
  keep_rest();
  return state;
}

void Conversation::close_input() {
  if (!running_) {  // it reads its words there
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

/// Copies the rest, because the caller's bytes end. A running request reads its words there.
void Conversation::keep_rest() {
  if (unread_.empty()) {
    free_bytes(held_);
  } else if (held_.empty() || unread_.size() < held_.size()) {
    Bytes{unread_}.swap(held_);
  }
  unread_ = held_;
}

/// False if there is nothing to do now. Then `state` is the result of feed().
bool Conversation::serve_next(Bytes& out, Owner& owner, State& state) {
  if (running_) {
    state = State::full;
    return false;
  }
  if (ending_.empty() && input_ended_ && unread_.empty()) {
    finish("client_closed");
  }
  if (!ending_.empty()) {
    unread_ = {};
    state = State::finished;
    return false;
  }
  Bytes last_words;
  const Found found = unread_.empty() ? Found::partial : look(unread_, last_words);
  if (found == Found::partial) {
    if (input_ended_) {
      finish("client_closed");
      return true;
    }
    state = State::hungry;
    return false;
  }
  if (found == Found::broken && quiet()) {
    owner.malformed(unread_.size());
    out += last_words;
    finish("malformed");
    return true;
  }
  if (found == Found::broken) {
    state = State::full;
    return false;
  }
  const bool plain = is_plain(unread_, plain_);
  const bool reads = plain && !changes_something(plain_.command.verb);
  const bool joins = plain && !waiting_.empty() && waiting_.back().reads == reads &&
                     waiting_.size() < (reads ? reads_most_ : plain_most);
  if (!quiet() && !joins) {
    state = State::full;
    return false;
  }
  if (!owner.may_go_on()) {
    state = State::paused;
    return false;
  }
  if (plain) {
    const bool goes_on = serve_plain(plain_, out, owner);
    if (plain_.command.value.capacity() > repeated_bytes_max) {
      free_bytes(plain_.command.value);  // the connection may be idle from now on
    }
    return goes_on;
  }
  running_.emplace(owner);
  run_on(out, owner);
  return true;
}

void Conversation::consume() {
  unread_.remove_prefix(std::min(request_bytes(), unread_.size()));
  next_request();
}

// --- short requests ------------------------------------------------------------------------------

/// Executes gets and sets directly in a store of this thread. Reads several at once, so that the
/// CPU fetches their entries together. After a request that it can't execute, it reads one at a
/// time again.
void Conversation::serve_near(Store& store, Bytes& out, Owner& owner) {
  // Static, because initializing them for each call would take longer than a request.
  static thread_local std::array<wire::ShortRequest, short_most> requests;
  static thread_local std::array<HashedKey, short_most> keys;
  for (;;) {
    std::size_t count = 0;
    for (ByteView ahead = unread_; count < look_ahead_ && read_short(ahead, requests[count]);) {
      keys[count].key = requests[count].key;
      ahead.remove_prefix(requests[count].bytes);
      ++count;
    }
    store.expect(std::span{keys}.first(count));
    for (std::size_t i = 0; i < count; ++i) {
      if (!serve_short(requests[i], keys[i], store, out, owner)) {
        look_ahead_ = 1;
        return;
      }
    }
    if (count < look_ahead_) {
      return;
    }
    look_ahead_ = std::min(2 * look_ahead_, short_most);
  }
}

bool Conversation::serve_short(const wire::ShortRequest& request, const HashedKey& key,
                               Store& store, Bytes& out, Owner& owner) {
  if (key.key.empty() || key.key.size() > key_bytes_max || request.value.size() > value_bytes_max ||
      has_head(request.value)) {
    return false;
  }
  const std::optional<ByteView> found = request.gets ? store.get(key) : std::nullopt;
  if ((found && has_head(*found)) || !owner.may_go_on()) {
    return false;
  }
  if (!request.gets) {
    store.put(key, request.value);
  }
  answer_short(request, found, out);
  unread_.remove_prefix(request.bytes);
  next_request();
  return true;
}

// --- plain requests ------------------------------------------------------------------------------

bool Conversation::serve_plain(const Plain& plain, Bytes& out, Owner& owner) {
  Service& service = plain.through_values ? owner.values() : owner.items();
  if (ReplyView reply; quiet() && service.try_now(plain.command, reply)) {
    plain.format(reply, plain.version, out);
    consume();
    return true;
  }
  Waiting& waiting = waiting_.emplace_back();
  waiting.format = plain.format;
  waiting.version = plain.version;
  waiting.reads = !changes_something(plain.command.verb);
  waiting.through_values = plain.through_values;
  if (!waiting.reads) {
    waiting.write.verb = plain.command.verb;
    waiting.write.key = plain.command.key;
    const bool is_long = plain.command.value.size() > repeated_bytes_max;
    waiting.write.value = is_long ? std::string{} : plain.command.value;
    waiting.runs = is_long ? runs_max : 0;
  }
  ++unanswered_;
  owner.ask(service, next_number_++, plain.command);
  consume();
  return true;
}

void Conversation::answer_plain(std::uint64_t number, const ReplyView& reply, Bytes& out,
                                Owner& owner) {
  const std::size_t place = waiting_.size() - static_cast<std::size_t>(next_number_ - number);
  check(place < waiting_.size() && waiting_[place].stage == Waiting::Stage::asked);
  const bool may_repeat = reply.status == Status::aborted && !waiting_[place].reads;
  if (!may_repeat || !begin_again(place, owner)) {
    end_plain(place, reply);
  }
  while (!waiting_.empty() && waiting_.front().stage == Waiting::Stage::answered) {
    out += waiting_.front().answer;
    parked_bytes_ -= waiting_.front().answer.size();
    waiting_.pop_front();
  }
}

/// A store aborts a write that waited too long for others of the same key. The write is sent again,
/// unless a later write of this client to the same key is under way or done: the order would be
/// wrong then. In that case it counts as done just before the later one, which overwrote it, so
/// nobody can see a difference. False: it was not done, and the client is told so.
bool Conversation::begin_again(std::size_t place, Owner& owner) {
  Waiting& waiting = waiting_[place];
  const auto later = std::find_if(
      waiting_.begin() + static_cast<std::ptrdiff_t>(place) + 1, waiting_.end(),
      [&waiting](const Waiting& other) {
        const bool may_be_done = other.stage != Waiting::Stage::answered ||
                                 other.status == Status::ok || other.status == Status::unknown;
        return may_be_done && other.write.key == waiting.write.key;
      });
  if (later != waiting_.end() && later->stage != Waiting::Stage::answered) {
    waiting.stage = Waiting::Stage::overtaken;
    ++overtaken_;
    return true;
  }
  if (later != waiting_.end()) {
    if (later->status == Status::ok) {
      end_plain(place, {});
    }
    return later->status == Status::ok;
  }
  if (++waiting.runs >= runs_max) {
    return false;
  }
  ++unanswered_;
  owner.ask(waiting.through_values ? owner.values() : owner.items(),
            next_number_ - (waiting_.size() - place), waiting.write);
  return true;
}

/// Also ends the earlier writes that this one has overtaken.
void Conversation::end_plain(std::size_t place, const ReplyView& reply) {
  for (std::size_t i = 0; overtaken_ > 0 && i < place; ++i) {
    if (waiting_[i].stage == Waiting::Stage::overtaken &&
        waiting_[i].write.key == waiting_[place].write.key) {
      --overtaken_;
      waiting_[i].stage = Waiting::Stage::asked;
      end_plain(i, reply);
    }
  }
  Waiting& waiting = waiting_[place];
  waiting.stage = Waiting::Stage::answered;
  waiting.status = reply.status;
  waiting.format(reply, waiting.version, waiting.answer);
  parked_bytes_ += waiting.answer.size();
  if (waiting.reads) {
    limit_reads(waiting.answer.size());
  }
}

/// The longer the answers, the fewer reads may wait, so that all answers together have about the
/// wanted size. A long answer counts for a while, because others often follow.
void Conversation::limit_reads(std::size_t answer_bytes) {
  constexpr std::size_t fade = 32;
  longest_ = std::max(answer_bytes, longest_ - longest_ / fade);
  const std::size_t room = answer_bytes_wanted_ / std::max<std::size_t>(longest_, 1);
  reads_most_ = std::min(reads_most_ + 1, std::clamp<std::size_t>(room, 2, plain_most));
}

// --- requests that run ---------------------------------------------------------------------------

/// Runs the request until it must wait, or is answered.
void Conversation::run_on(Bytes& out, Owner& owner) {
  Transaction& transaction = running_->transaction;
  for (;;) {
    running_->answer.clear();
    transaction.begin(owner.now_ms());
    run(unread_, transaction, running_->answer);
    if (const std::optional<Reply> failure = transaction.failure()) {
      running_->answer.clear();
      fail(*failure, running_->answer);
      return end_request(out);
    }
    if (transaction.misses() && read_more(owner)) {
      return;
    }
    if (!commit(out, owner)) {
      return;
    }
  }
}

/// False if there is nothing to wait for.
bool Conversation::read_more(Owner& owner) {
  Running& running = *running_;
  if (running.asked_unanswered == 0) {
    running.first = next_number_;
    running.asked.clear();
  }
  for (Command command;
       running.asked_unanswered < reads_at_once && running.transaction.next_read(command);) {
    running.asked.push_back(command);
    ++running.asked_unanswered;
    ++unanswered_;
    owner.ask(owner.items(), next_number_++, running.asked.back());
  }
  return running.asked_unanswered > 0;
}

/// True: the request must run again. False: it is answered, or its commit is under way.
bool Conversation::commit(Bytes& out, Owner& owner) {
  Running& running = *running_;
  Command command;
  if (!running.transaction.commit(command)) {
    if (!running.transaction.guessed()) {
      return committed({}, out);
    }
    running.transaction.guess_no_more();
    return true;
  }
  if (ReplyView reply; owner.items().try_now(command, reply)) {
    return committed(reply, out);
  }
  running.commit_number = owner.pending().add(command);
  running.commit = std::move(command);
  ++unanswered_;
  owner.ask(owner.items(), next_number_++, *running.commit);
  return false;
}

/// Whether this reply belongs to a commit.
bool Conversation::end_commit(const ReplyView& reply, Owner& owner) {
  if (!running_ || !running_->commit) {
    return false;
  }
  owner.pending().remove(*running_->commit, running_->commit_number, reply.status == Status::ok);
  running_->commit.reset();
  return true;
}

bool Conversation::committed(const ReplyView& reply, Bytes& out) {
  Running& running = *running_;
  if (reply.status == Status::ok) {
    if (done()) {
      end_request(out);
      return false;
    }
    running.runs = 0;
    running.transaction.forget();
    running.transaction.budget().renew();
    return true;
  }
  const bool changed = reply.status == Status::conflict || reply.status == Status::aborted;
  if (changed && ++running.runs < runs_max) {
    running.transaction.forget();
    return true;
  }
  running.answer.clear();
  fail(reply, running.answer);
  end_request(out);
  return false;
}

void Conversation::end_request(Bytes& out) {
  out += running_->answer;
  running_.reset();
  consume();
}

// --- replies -------------------------------------------------------------------------------------

void Conversation::answer(std::uint64_t number, const ReplyView& reply, Bytes& out, Owner& owner) {
  --unanswered_;
  const bool was_commit = end_commit(reply, owner);
  if (abandoned_) {
    return;
  }
  if (!running_) {
    return answer_plain(number, reply, out, owner);
  }
  Running& running = *running_;
  if (was_commit) {
    if (committed(reply, out)) {
      run_on(out, owner);
    }
    return keep_rest();
  }
  running.transaction.budget().resume();
  running.transaction.learn(running.asked[static_cast<std::size_t>(number - running.first)], reply);
  --running.asked_unanswered;
  if (!read_more(owner)) {
    run_on(out, owner);
    keep_rest();
  }
}

}  // namespace kv::commands
