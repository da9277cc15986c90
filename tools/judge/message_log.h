// The latest messages of a judged run, with the times at which they were sent and delivered.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <utility>

#include "common/core/ids.h"
#include "common/core/time.h"
#include "tools/judge/diagnosis/carried_requests.h"

namespace kv::judge {

struct LoggedMessage {
  std::uint64_t number = 0;
  Instant sent{};
  /// When the message was put into the receiver's input. It is absent if the message was lost.
  std::optional<Instant> arrived{};
  NodeId from;  // 0 if the sender is a client or a service
  NodeId to;
  std::string sender;  // the real sender, which may differ from the message's `src`
  std::string receiver;
  std::string type;
  std::string gist;      // the body's numbers and booleans: " term=3 vote_granted=true"
  std::string text;      // the beginning of the message's line, without control characters
  RequestSet carried{};  // for a message between nodes: the client requests that it carries
};

class MessageLog {
 public:
  static constexpr std::size_t text_bytes_max = 1024;
  static constexpr std::size_t bytes_max = std::size_t{64} * 1024 * 1024;

  /// Returns the message's number. The numbers begin at 1.
  std::uint64_t add(LoggedMessage message) {
    message.number = ++count_;
    bytes_ += bytes_of(message);
    messages_.push_back(std::move(message));
    for (; bytes_ > bytes_max; messages_.pop_front()) {
      bytes_ -= bytes_of(messages_.front());
    }
    return count_;
  }

  void arrived(std::uint64_t number, Instant at) {
    if (const std::uint64_t later = count_ - number; later < messages_.size()) {
      std::optional<Instant>& arrived = messages_[messages_.size() - 1 - later].arrived;
      arrived = arrived.value_or(at);
    }
  }

  const std::deque<LoggedMessage>& all() const { return messages_; }

 private:
  static std::size_t bytes_of(const LoggedMessage& message) {
    return sizeof message + message.gist.size() + message.text.size() + message.carried.bytes();
  }

  std::deque<LoggedMessage> messages_;
  std::uint64_t count_ = 0;
  std::size_t bytes_ = 0;
};

}  // namespace kv::judge
