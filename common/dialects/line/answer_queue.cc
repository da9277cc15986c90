#include "common/dialects/line/answer_queue.h"

#include <algorithm>
#include <utility>

#include "common/core/check.h"
#include "common/core/hash.h"
#include "common/kv/command_bytes.h"

namespace kv::dialects {

// --- when the next request may begin -------------------------------------------------------------

bool AnswerQueue::conflicts(const wire::LineRequest& request) const {
  using Kind = wire::LineRequest::Kind;
  if (last_writes_ != nullptr && has_write_in_flight(request.command.key)) {
    return true;
  }
  if (request.kind != Kind::command && request.kind != Kind::exec) {
    return false;
  }
  const Verb verb = request.kind == Kind::exec ? Verb::batch : request.command.verb;
  return verb != Verb::ping && changes_something(verb) != has_writes_in_flight_;
}

bool AnswerQueue::has_write_in_flight(ByteView key) const {
  const auto last = last_writes_->find(hash_of(key));
  return last != last_writes_->end() && last->second + waiting() >= next_number_;
}

void AnswerQueue::remember_keys(const Command& write) {
  if (last_writes_ == nullptr) {
    last_writes_ = std::make_unique<decltype(last_writes_)::element_type>();
  }
  const auto remember = [this](ByteView key) { (*last_writes_)[hash_of(key)] = next_number_; };
  if (write.verb != Verb::batch) {
    return remember(write.key);
  }
  std::ranges::for_each(write.guards, remember, &Guard::key);
  std::ranges::for_each(write.writes, remember, &Write::key);
}

// --- the order of answers ------------------------------------------------------------------------

void AnswerQueue::add_request(std::uint64_t number, const Command& command, Instant now,
                              wire::Dialect dialect) {
  check(empty() || number == next_number_);
  next_number_ = number;
  if (order_ == Service::Order::none && changes_something(command.verb)) {
    remember_keys(command);
  }
  Waiting& waiting = waiting_.emplace_back();
  waiting.command.verb = command.verb;
  waiting.command.origin = command.origin;
  waiting.command.key = command.key;  // also for the log, if the request fails or is slow
  waiting.may_be_deferred = reads_one_key(command.verb);
  if (dialect == wire::Dialect::legacy || waiting.may_be_deferred) {
    waiting.command.wants_revision = command.wants_revision;
    waiting.command.value = command.value;
  }
  waiting.at = now;
  waiting.asked_bytes = waiting.may_be_deferred ? 0 : static_cast<std::uint32_t>(bytes_of(command));
  asked_bytes_ += waiting.asked_bytes;
  has_writes_in_flight_ =
      command.verb == Verb::ping ? has_writes_in_flight_ : changes_something(command.verb);
  ++unanswered_;
  ++next_number_;
}

void AnswerQueue::add_answer(Bytes&& answer, Bytes& out) {
  if (empty()) {
    out += answer;
    return;
  }
  parked_bytes_ += answer.size();
  waiting_.push_back(
      {.command = {}, .at = {}, .answer = std::move(answer), .state = Waiting::State::answered});
  ++next_number_;
}

AnswerQueue::Asked AnswerQueue::asked(std::uint64_t number) const {
  const Waiting& waiting = waiting_[index_of(number)];
  return {.command = waiting.command, .at = waiting.at};
}

void AnswerQueue::complete(std::uint64_t number, std::size_t value_bytes, Bytes&& answer,
                           Bytes& out) {
  Waiting& waiting = waiting_[index_of(number)];
  waiting.state = Waiting::State::answered;
  --unanswered_;
  asked_bytes_ -= waiting.asked_bytes;
  if (waiting.may_be_deferred) {
    adapt_read_limit(value_bytes);
  }
  if (answer.empty()) {
    check(is_first(number));
    ++waiting_begin_;
  } else {
    parked_bytes_ += answer.size();
    waiting.answer = std::move(answer);
  }
  flush_answered(out);
}

void AnswerQueue::flush_answered(Bytes& out) {
  while (waiting() > 0 && waiting_[waiting_begin_].state == Waiting::State::answered) {
    Bytes& answer = waiting_[waiting_begin_].answer;
    out += answer;
    parked_bytes_ -= answer.size();
    free_bytes(answer);
    ++waiting_begin_;
  }
  if (waiting() == 0) {
    waiting_ = std::vector<Waiting>{};
    waiting_begin_ = 0;
    last_writes_.reset();
  } else if (waiting_begin_ >= in_flight_max) {
    waiting_.erase(waiting_.begin(),
                   waiting_.begin() + static_cast<std::ptrdiff_t>(waiting_begin_));
    waiting_begin_ = 0;
    if (last_writes_ != nullptr) {
      std::erase_if(*last_writes_,
                    [this](const auto& last) { return last.second + waiting() < next_number_; });
    }
  }
}

std::size_t AnswerQueue::index_of(std::uint64_t number) const {
  check(number < next_number_ && number + waiting() >= next_number_);
  const std::size_t index = waiting_.size() - static_cast<std::size_t>(next_number_ - number);
  check(waiting_[index].state == Waiting::State::asked);
  return index;
}

// --- deferred reads ------------------------------------------------------------------------------

/// After a long answer we expect more long ones for a while, so fewer reads may wait.
void AnswerQueue::adapt_read_limit(std::size_t answer_bytes) {
  constexpr std::size_t decay = 32;
  longest_answer_bytes_ =
      std::max(answer_bytes, longest_answer_bytes_ - longest_answer_bytes_ / decay);
  const std::size_t fitting =
      answer_bytes_wanted_ / std::max<std::size_t>(longest_answer_bytes_, 1);
  reads_max_ = static_cast<std::uint16_t>(
      std::min(reads_max_ + 1UZ, std::clamp(fitting, in_flight_min, in_flight_max)));
}

void AnswerQueue::defer(std::uint64_t number) {
  const std::size_t index = index_of(number);
  check(waiting_[index].may_be_deferred);
  waiting_[index].state = Waiting::State::deferred;
  --unanswered_;
  ++deferred_;
  drop_answers_from(index);
}

void AnswerQueue::drop_answers_from(std::size_t index) {
  for (; index < waiting_.size(); ++index) {
    Waiting& waiting = waiting_[index];
    if (waiting.may_be_deferred && waiting.state == Waiting::State::answered) {
      parked_bytes_ -= waiting.answer.size();
      free_bytes(waiting.answer);
      waiting.state = Waiting::State::deferred;
      ++deferred_;
    }
  }
}

bool AnswerQueue::overtakes(std::uint64_t number) const {
  const std::size_t index = index_of(number);
  const Waiting& get = waiting_[index];
  if (!get.may_be_deferred || (deferred_ == 0 && !needs_replies_in_order())) {
    return false;
  }
  const auto is_overtaken = [&](const Waiting& before) {
    if (before.state != Waiting::State::asked || !before.may_be_deferred) {
      return before.state == Waiting::State::deferred;
    }
    return order_ == Service::Order::of_writes ||
           (order_ == Service::Order::none && before.command.key == get.command.key);
  };
  return std::any_of(waiting_.begin() + static_cast<std::ptrdiff_t>(waiting_begin_),
                     waiting_.begin() + static_cast<std::ptrdiff_t>(index), is_overtaken);
}

void AnswerQueue::resubmit_deferred(std::size_t space_bytes, const Resubmit& resubmit) {
  if (deferred_ == 0 || unanswered_ > 0) {
    return;
  }
  // All answers before the first deferred get have left, so that get is at the front.
  const std::uint64_t front = next_number_ - waiting();
  const std::size_t likely = space_bytes / std::max<std::size_t>(longest_answer_bytes_, 1);
  const std::uint64_t end = front + std::clamp<std::size_t>(likely, 1, waiting());
  for (std::uint64_t number = front; number < end; ++number) {
    if (next_number_ - number > waiting()) {
      continue;  // its answer has left already, behind an earlier one that came at once
    }
    Waiting& waiting = waiting_[waiting_.size() - static_cast<std::size_t>(next_number_ - number)];
    if (waiting.state == Waiting::State::deferred) {
      waiting.state = Waiting::State::asked;
      --deferred_;
      ++unanswered_;
      Command command = waiting.command;  // a copy: an immediate answer destroys the original
      resubmit(number, command, number == front ? Position::front : Position::behind);
    }
  }
}

}  // namespace kv::dialects
