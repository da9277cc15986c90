#include "tools/judge/grade/progress_check.h"

namespace kv::judge {
namespace {

constexpr Duration request_pause = std::chrono::milliseconds{50};
/// If no further key is read for this time, the clients' reads of the last keys probably obstruct
/// each other. The clients then stop, and only this check's own requests continue.
constexpr Duration crowded_read_max = std::chrono::milliseconds{150};

Duration called_at(const Request& request) {
  return std::chrono::duration_cast<Duration>(request.operation.call.time_since_epoch());
}

}  // namespace

ProgressCheck::ProgressCheck(Clients& clients, Nodes group, Demand demand, Duration limit,
                             Duration now)
    : clients_(clients),
      group_(std::move(group)),
      demand_(demand),
      limit_(limit),
      began_(now),
      since_(now),
      is_alone_(demand.is_alone) {
  clients_.begin_review(0);
  clients_.take_new_keys();
}

bool ProgressCheck::is_quiet(Duration now) const {
  return is_alone_ || (needed_ == Verb::get && now - since_ > crowded_read_max);
}

Request* ProgressCheck::tick(Duration now) {
  const Duration waited = now - since_;
  if (!is_alone_ && waited > limit_ / 5) {
    is_alone_ = true;
    next_request_ = since_ + limit_ / 3;
  }
  if (now < next_request_ || is_met() || standstill_) {
    return nullptr;
  }
  if (is_alone_) {
    return ask_alone(now);
  }
  // Send an extra request, because all ordinary clients may be waiting for lost requests.
  next_request_ = now + std::max(request_pause, waited / 16);
  return clients_.begin_probe(now, group_[node_index_++ % group_.size()]);
}

Request* ProgressCheck::ask_alone(Duration now) {
  if (open_ == nullptr) {
    // A new leader may need a write before it can read.
    Request* const request = clients_.begin_alone(now, group_[node_index_ % group_.size()],
                                                  has_written_here_ ? needed_ : Verb::put);
    open_ = request;
    return request;
  }
  // The timeout grows with the time without progress. If the client gave up too soon, its old
  // request could compete with its next request, and neither might succeed.
  const Duration waited = now - since_;
  const Duration timeout = waited < limit_ ? std::min(waited / 2, limit_ / 5) : Duration{};
  if (now - called_at(*open_) > std::max(timeout, Clients::timeout)) {
    try_next_node(now);
  }
  return nullptr;
}

void ProgressCheck::try_next_node(Duration now) {
  const Duration asked_after = called_at(*open_) - since_;
  if (asked_after >= limit_ / 3) {
    failed_nodes_.insert(open_->node);
  }
  if (asked_after >= limit_ && failed_nodes_.size() == group_.size()) {
    standstill_ = {group_, needed_, since_, stalled_, limit_};
  }
  open_ = nullptr;
  has_written_here_ = false;
  ++node_index_;
  next_request_ = now + request_pause;
}

void ProgressCheck::on_answer(Duration now, const Request& request) {
  const bool is_served = request.operation.result <= Status::conflict;
  const bool counts = called_at(request) >= began_ && std::ranges::contains(group_, request.node) &&
                      (needed_ == Verb::put ? request.has_written()
                                            : is_served && request.operation.verb == needed_);
  if (needed_ == Verb::get ? clients_.unread_keys() < unread_keys_ : counts) {
    advance(now);
  }
  if (&request == open_ && is_served) {
    open_ = nullptr;
    has_written_here_ = true;
  } else if (&request == open_) {
    try_next_node(now);
  }
}

void ProgressCheck::advance(Duration now) {
  if (needed_ == Verb::put && demand_.swaps) {
    needed_ = Verb::compare_and_set;
  } else if (needed_ != Verb::get) {
    needed_ = Verb::get;
    clients_.begin_review(demand_.keys);
    clients_.stop_waiting(now);
  }
  unread_keys_ = clients_.unread_keys();
  since_ = now;
  stalled_ = {};
  failed_nodes_.clear();
  standstill_.reset();
}

}  // namespace kv::judge
