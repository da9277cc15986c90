#include "common/replica/loop/input_queue.h"

#include <utility>

#include "common/core/check.h"
#include "common/kv/command_bytes.h"
#include "common/kv/command_group.h"

namespace kv::host {
namespace {

/// When the queue has reached its limit of requests, it still accepts this many requests to change
/// the cluster's members. Otherwise the clients that wait for a dead member could fill the queue,
/// and keep out the request that removes that member.
constexpr std::size_t extra_requests_for_changes = 8;
constexpr std::size_t requesters_reserved = 16;

void make_group(WaitingRequest& request) {
  request.grouped_bytes = bytes_of(request.command);
  request.requesters.reserve(requesters_reserved);
  request.requesters.push_back({request.id, std::exchange(request.done, nullptr)});
  request.command = begin_group(request.command);
}

}  // namespace

std::size_t WaitingRequest::bytes() const {
  return is_group(command.verb) ? grouped_bytes : bytes_of(command);
}

std::optional<std::string_view> InputQueue::refusal(std::size_t bytes, bool is_change) const {
  if (waiting_.stopping) {
    return "this replica is stopping";
  }
  if (requests_open_ >= limits_.requests_max + (is_change ? extra_requests_for_changes : 0)) {
    return "too many requests wait for an answer at this replica: try again later";
  }
  if (request_bytes_ + bytes > limits_.request_bytes_max && request_bytes_ > 0 && !is_change) {
    return "too many bytes of requests wait in this replica's queue: try again later";
  }
  return std::nullopt;
}

std::optional<std::string_view> InputQueue::add(WaitingRequest& request) {
  const std::size_t bytes = bytes_of(request.command);
  if (const auto why = refusal(bytes, request.change != nullptr)) {
    waiting_.has_refused_requests = !waiting_.stopping;
    return why;
  }
  ++requests_open_;
  request_bytes_ += bytes;
  if (!request.change) {
    last_request_of_kind(request.command) = waiting_.requests.size();
  }
  waiting_.requests.push_back(std::move(request));
  return std::nullopt;
}

bool InputQueue::join(const Command& command, Requester& requester) {
  const std::optional<std::size_t> index = last_request_of_kind(command);
  if (!allows_groups_ || !may_be_grouped(command)) {
    return false;
  }
  // A read may join only the last waiting read, and a write only the last waiting write. So writes
  // keep their order.
  if (!index || !may_join(waiting_.requests[*index].command, command)) {
    return false;
  }
  // If the queue is full, the caller falls back to add(), which returns the reason for the refusal.
  const std::size_t bytes = bytes_of(command);
  if (refusal(bytes, false)) {
    return false;
  }
  WaitingRequest& last = waiting_.requests[*index];
  if (!is_group(last.command.verb)) {
    make_group(last);
  }
  add_to_group(last.command, command);
  last.requesters.push_back(std::move(requester));
  last.grouped_bytes += bytes;
  ++requests_open_;
  request_bytes_ += bytes;
  return true;
}

void InputQueue::add(PeerMessage message) {
  if (message_bytes_ + message.bytes.size() > limits_.message_bytes_max && message_bytes_ > 0) {
    ++waiting_.messages_dropped;
    return;
  }
  message_bytes_ += message.bytes.size();
  waiting_.messages.push_back(std::move(message));
}

void InputQueue::take(TurnInput& input) {
  input.requests.clear();
  input.messages.clear();
  std::swap(input, waiting_);
  waiting_.stopping = input.stopping;
  waiting_.messages_dropped = 0;
  waiting_.has_refused_requests = false;
  last_read_.reset();
  last_write_.reset();
}

void InputQueue::release_budget(const InputUsed& used) {
  check(used.answered <= requests_open_ && used.request_bytes <= request_bytes_ &&
        used.message_bytes <= message_bytes_);
  requests_open_ -= used.answered;
  request_bytes_ -= used.request_bytes;
  message_bytes_ -= used.message_bytes;
}

}  // namespace kv::host
