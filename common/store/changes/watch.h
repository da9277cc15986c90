// Asks a server for the changes of a key or a prefix after some position: each once, in order.
//
// A request needs nothing from the one before. The reply has the position for the next one, which
// any replica can answer. Changes come from the server's own ChangeFeed. Only to learn what "now"
// is, or to judge a position outside of that history, it reads the store.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/kv/service.h"
#include "common/store/changes/change_feed.h"

namespace kv {

class AwaitedReply;

inline constexpr std::uint32_t watch_changes_max = 1000;
/// A reply gets no further change when it has so many bytes.
inline constexpr std::size_t watch_bytes_enough = 256 * 1024;

struct WatchRequest {
  std::string key{};
  bool is_prefix = false;
  std::optional<Position> after{};  // nothing: from now on
  std::uint32_t changes_max = watch_changes_max;
  std::uint64_t wait_ms = 0;  // for the first change
  unsigned database = 0;

  static void fields(auto& self, auto& visit) {
    visit("key", self.key);
    visit("is_prefix", self.is_prefix);
    visit("after", self.after);
    visit("changes_max", self.changes_max);
    visit("wait_ms", self.wait_ms);
    visit("database", self.database);
  }
};

struct WatchReply {
  /// `not_found`: the history does not reach that position. `unavailable`: ask another replica.
  Status status = Status::ok;
  std::string why{};
  /// ok: the next request's `after`. It is a whole revision unless that has more for this watch.
  Position position{};
  std::vector<Change> changes{};

  static void fields(auto& self, auto& visit) {
    visit("status", self.status);
    visit("why", self.why);
    visit("position", self.position);
    visit("changes", self.changes);
  }
};

/// One request, until its reply. It has no clock: the caller minds wait_ms. Use it from one thread.
class Watch {
 public:
  /// `service` must outlive it. `wake` asks for the next poll(). Any thread may call it, also
  /// during a poll(), but not after the destructor. It must not wait.
  Watch(Service& service, WatchRequest request, std::function<void()> wake);
  Watch(const Watch&) = delete;
  Watch& operator=(const Watch&) = delete;
  ~Watch();

  /// The reply, once. Nothing: `wake` will be called. Without `may_wait` it replies as soon as it
  /// knows that there is no change.
  std::optional<WatchReply> poll(bool may_wait);

 private:
  using Found = ChangeFeed::Reader::Found;

  std::optional<std::string_view> refusal() const;
  Topic topic() const { return Topic::of_key(request_.database, request_.key, request_.is_prefix); }
  std::optional<WatchReply> seek();
  std::optional<WatchReply> judge(const Reply& reply);
  WatchReply fall_behind();
  std::optional<WatchReply> collect(bool may_wait);
  bool take(const ChangeView& change);
  void end_revision();
  bool wants(const ChangeView& change) const;

  Service& service_;
  WatchRequest request_;  // `after` advances
  const std::function<void()> wake_;
  std::optional<ChangeFeed::Reader> reader_;
  std::shared_ptr<AwaitedReply> reading_;  // of the store's revisions
  bool is_positioned_ = false;             // the reader shows all changes after request_.after
  bool is_behind_ = false;                 // request_.after is before the history
  bool is_ordered_ = true;                 // see ChangeOrder
  Revision newest_at_seek_ = 0;
  Revision open_revision_ = 0;   // it is reading this one; 0: none that can become its position
  std::vector<Change> changes_;  // for the reply
  std::size_t bytes_ = 0;
  bool has_enough_ = false;
};

}  // namespace kv
