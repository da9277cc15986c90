#include "common/kv/changes/resuming_watch.h"

#include <algorithm>
#include <utility>

namespace kv {
namespace {

WatchReply failure_of(Status status, const std::string& why) {
  return {.status = status == Status::bad_request ? status : Status::unavailable, .why = why};
}

}  // namespace

ResumingWatch::ResumingWatch(Calls calls, std::string key, bool is_prefix,
                             std::optional<Position> after)
    : calls_(std::move(calls)),
      request_{.key = std::move(key), .is_prefix = is_prefix, .after = after} {}

WatchReply ResumingWatch::next(std::uint64_t wait_ms) {
  if (page_) {
    return load_page();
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
  page_ = 0;
  read_.clear();
  return {.position = beginning, .changes = {{beginning, ChangeKind::reload}}};
}

/// After a failure it begins the page again, and skips the keys that it has reported.
WatchReply ResumingWatch::load_page() {
  const KeyPage page = request_.is_prefix ? calls_.scan(request_.key, page_.value_or(0))
                                          : KeyPage{.keys = {request_.key}};
  if (page.status != Status::ok) {
    return failure_of(page.status, page.why);
  }
  WatchReply reply{.position = beginning};
  std::size_t bytes = 0;
  for (const std::string& key : page.keys) {
    if (key.empty() || read_.contains(key)) {  // only Redis's clients can read the empty key
      continue;
    }
    if (bytes >= watch_bytes_enough) {
      return reply;
    }
    Reply found = calls_.read(key);
    if (found.status > Status::not_found && found.why != why_other_kind) {
      return reply.changes.empty() ? failure_of(found.status, found.why) : reply;
    }
    read_.emplace(key, found.revision);
    read_highest_ = std::max(read_highest_, found.revision);
    bytes += found.value.size();
    if (found.status != Status::not_found) {
      const ChangeKind kind = found.status == Status::ok ? ChangeKind::put : ChangeKind::modify;
      reply.changes.push_back({beginning, kind, key, std::move(found.value)});
    }
  }
  page_ = page.next != 0 ? std::optional{page.next} : std::nullopt;
  if (!page_) {
    reply.position = request_.after.value_or(beginning);
    reply.changes.push_back({reply.position, ChangeKind::loaded});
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
