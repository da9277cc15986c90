// What a LineConversation asks of its owner. LineConnection is the owner in the servers. The
// simulator has one without a socket.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>

#include "common/kv/command.h"
#include "common/kv/local_service.h"

namespace kv::dialects {

class LineOwner {
 public:
  /// The conversation asks before each request. False pauses it.
  virtual bool may_continue() = 0;
  /// Executes a request. LineConversation::answer() must follow, at once or later.
  virtual void submit(std::uint64_t number, Command& command) = 0;
  /// Reports an invalid request of this length. It has its ERROR already.
  virtual void malformed(std::size_t bytes) = 0;

  // These are for the short way (line_plain.cc).

  struct ShortWay {
    LocalService* store = nullptr;  // null: the next request must go through submit()
    std::size_t requests_more = 0;  // so many may follow the first one
    /// When the output has this size, the next request waits until some of it has left.
    std::size_t answer_bytes = 0;
  };
  /// The conversation asks after may_continue().
  virtual ShortWay short_way() { return {}; }
  /// These requests took the short way, and have their answers. There is at least one.
  virtual void served(std::span<const PlainRequest> /*requests*/) {}

 protected:
  ~LineOwner() = default;
};

}  // namespace kv::dialects
