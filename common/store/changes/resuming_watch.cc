#include "common/store/changes/resuming_watch.h"

#include <algorithm>
#include <utility>

namespace kv {
namespace {

constexpr std::size_t first_keys_at_once = 16;
constexpr std::size_t bytes_at_once = 4 * watch_bytes_enough;

WatchReply failure_of(Status status, const std::string& why) {
  return {.status = status == Status::bad_request ? status : Status::unavailable, .why = why};
}

}  // namespace

ResumingWatch::ResumingWatch(Calls calls, std::string key, bool is_prefix,
                             std::optional<Position> after)
    : calls_(std::move(calls)),
      request_{.key = std::move(key), .is_prefix = is_prefix, .after = after} {}

WatchReply ResumingWatch::next(std::uint64_t wait_ms) {
  if (is_loading_) {
    return load_some();
  }
  // First it needs a position. Otherwise a failed call would lose the changes until the next.
  request_.wait_ms = request_.after ? wait_ms : 0;
  WatchReply reply = calls_.watch(request_);
  if (reply.status == Status::not_found) {
    return begin_loading();
  }
  if (reply.status == Status::ok) {
    request_.after = reply.position;
    drop_known(reply.changes);
  }
  return reply;
}

WatchReply ResumingWatch::begin_loading() {
  const WatchReply now = calls_.watch({.key = request_.key, .is_prefix = request_.is_prefix});
  if (now.status != Status::ok) {
    return failure_of(now.status, now.why);
  }
  request_.after = now.position;
  is_loading_ = true;
  page_ = 0;
  keys_at_once_ = first_keys_at_once;
  read_.clear();
  return {.position = beginning, .changes = {{beginning, ChangeKind::reload}}};
}

/// After a failure it continues with the same page or keys.
WatchReply ResumingWatch::load_some() {
  // A server stops its history for a watch that stays away. If it has, it learns how long to wait.
  if (request_.is_prefix) {
    const WatchReply reminded = calls_.watch(
        {.key = request_.key, .is_prefix = true, .after = request_.after, .changes_max = 1});
    if (reminded.status > Status::not_found) {
      return failure_of(reminded.status, reminded.why);
    }
  }
  if (unread_.empty()) {
    KeyPage page = request_.is_prefix ? calls_.scan(request_.key, page_.value_or(0))
                                      : KeyPage{.keys = {request_.key}};
    if (page.status != Status::ok) {
      return failure_of(page.status, page.why);
    }
    unread_ = std::move(page.keys);
    // Only Redis's clients can read the empty key.
    std::erase_if(unread_,
                  [this](const std::string& key) { return key.empty() || read_.contains(key); });
    page_ = page.next != 0 ? std::optional{page.next} : std::nullopt;
  }
  WatchReply reply = read_keys();
  if (unread_.empty() && !page_) {
    is_loading_ = false;
    reply.position = request_.after.value_or(beginning);
    reply.changes.push_back({reply.position, ChangeKind::loaded});
  }
  return reply;
}

WatchReply ResumingWatch::read_keys() {
  WatchReply reply{.position = beginning};
  for (std::size_t bytes = 0; !unread_.empty() && bytes < watch_bytes_enough;) {
    const auto keys =
        std::span{unread_}.first(std::min(unread_.size(), calls_.read_many ? keys_at_once_ : 1));
    std::vector<Reply> replies =
        calls_.read_many ? calls_.read_many(keys) : std::vector{calls_.read(keys.front())};
    std::size_t done = 0;
    std::size_t longest = 1;
    for (; done < keys.size(); ++done) {
      Reply& found = replies.at(done);
      if (found.status > Status::not_found && found.reason != FailureReason::other_kind) {
        break;
      }
      read_.emplace(keys[done], found.revision);
      read_highest_ = std::max(read_highest_, found.revision);
      bytes += found.value.size();
      longest = std::max(longest, found.value.size());
      if (found.status != Status::not_found) {
        const ChangeKind kind = found.status == Status::ok ? ChangeKind::put : ChangeKind::modify;
        reply.changes.push_back({beginning, kind, keys[done], std::move(found.value)});
      }
    }
    unread_.erase(unread_.begin(), unread_.begin() + static_cast<std::ptrdiff_t>(done));
    if (done < replies.size()) {
      keys_at_once_ = std::max<std::size_t>(done, 1);  // so many may be too much for a server
      return reply.changes.empty() ? failure_of(replies[done].status, replies[done].why) : reply;
    }
    keys_at_once_ = std::clamp<std::size_t>(bytes_at_once / longest, 1,
                                            std::min(4 * keys_at_once_, keys_at_once_max));
  }
  return reply;
}

void ResumingWatch::drop_known(std::vector<Change>& changes) {
  std::erase_if(changes, [this](const Change& change) {
    if (change.kind == ChangeKind::flush) {
      read_.clear();  // the caller forgets those keys, so it needs their next changes
    }
    const auto known = read_.find(change.key);
    return known != read_.end() && change.position.revision <= known->second;
  });
  if (request_.after >= Position{read_highest_}) {
    read_.clear();
  }
}

}  // namespace kv
