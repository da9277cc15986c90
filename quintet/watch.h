// The changes of a key or a prefix, each once and in order.
//
//   quintet::Watch watch = node.watch({.key = "config/", .is_prefix = true, .loads = true});
//   for (;;) {
//     for (const quintet::Change& change : watch.next(std::chrono::seconds{1}).changes) { … }
//   }
//
// docs/WATCH.md says what a change is, and what happens when the watch falls behind.
#pragma once

#include <chrono>
#include <memory>
#include <optional>
#include <string>

#include "common/store/changes/watch.h"

namespace kv {
class ResumingWatch;
}  // namespace kv

namespace quintet {

using kv::Change;
using kv::ChangeKind;
using kv::Position;
using kv::WatchReply;

struct WatchOptions {
  std::string key{};
  bool is_prefix = false;           // not with two-phase commit
  std::optional<Position> after{};  // of a reply, also from another node; or {revision}
  bool loads = false;               // instead of `after`: it begins with the current keys
};

class EmbeddedServer;

/// Use it from one thread at a time. It may outlive its node.
class Watch {
 public:
  Watch(Watch&&) noexcept;
  Watch& operator=(Watch&&) noexcept;
  ~Watch();

  /// Waits for changes, at most so long and at most a minute. It may return earlier without any.
  /// Without `after` and `loads`, the watch begins with the first call that returns ok.
  /// `unavailable`: call it again after a pause; nothing is lost. `bad_request`: the options are
  /// wrong, or the node is closed.
  WatchReply next(std::chrono::milliseconds timeout);

 private:
  friend class Node;
  Watch(const std::shared_ptr<EmbeddedServer>& server, const WatchOptions& options);

  std::unique_ptr<kv::ResumingWatch> watch_;
};

}  // namespace quintet
