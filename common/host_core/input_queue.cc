#include "common/host_core/input_queue.h"

#include <utility>

#include "common/core/check.h"
#include "common/kv/command_bytes.h"

namespace kv::host {
namespace {

/// Clients that wait for a dead member must not keep out the request that removes it.
constexpr std::size_t places_for_changes = 8;

}  // namespace

const char* InputQueue::add(WaitingRequest& request) {
  const std::size_t bytes = bytes_of(request.command);
  if (waiting_.stopping) {
    return "this replica is stopping";
  }
  if (requests_open_ >= limits_.requests_max + (request.change ? places_for_changes : 0)) {
    return "too many requests wait for an answer";
  }
  if (request_bytes_ + bytes > limits_.request_bytes_max && request_bytes_ > 0 && !request.change) {
    return "too many bytes of requests wait";
  }
  ++requests_open_;
  request_bytes_ += bytes;
  waiting_.requests.push_back(std::move(request));
  return nullptr;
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
}

void InputQueue::make_room(const InputUsed& used) {
  check(used.answered <= requests_open_ && used.request_bytes <= request_bytes_ &&
        used.message_bytes <= message_bytes_);
  requests_open_ -= used.answered;
  request_bytes_ -= used.request_bytes;
  message_bytes_ -= used.message_bytes;
}

}  // namespace kv::host
