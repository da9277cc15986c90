// What a LineConversation asks of its owner. LineConnection is the owner in the servers. The
// simulator has one without a socket.
#pragma once

#include <cstddef>
#include <cstdint>

#include "common/dialects/line/look_ahead.h"
#include "common/kv/command.h"

namespace kv::dialects {

class LineOwner {
 public:
  /// The conversation asks before each request. False pauses it.
  virtual bool may_continue() = 0;
  /// Executes a request. LineConversation::answer() must follow, at once or later.
  virtual void submit(std::uint64_t number, Command& command) = 0;
  /// Reports an invalid request of this length. It has its ERROR already.
  virtual void malformed(std::size_t bytes) = 0;

  // These are for the LookAhead.

  /// Returns the store if only this thread uses it.
  virtual Store* near_store() { return nullptr; }
  /// The conversation asks only if there is a near store.
  virtual LookAhead::Shortcut shortcut() { return {}; }
  /// So many requests took the shortcut, and have their answers.
  virtual void served(const LookAhead::Served& /*served*/) {}

 protected:
  ~LineOwner() = default;
};

}  // namespace kv::dialects
