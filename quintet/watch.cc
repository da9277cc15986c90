#include "quintet/watch.h"

#include <algorithm>

#include "common/store/changes/resuming_watch.h"
#include "quintet/embedded_server.h"

namespace quintet {

namespace {

kv::ResumingWatch::Calls calls_to(const std::shared_ptr<EmbeddedServer>& server) {
  const auto scan = [server](const std::string& prefix, std::uint64_t from) {
    return kv::key_page_of(server->wait_for(kv::prefix_page_command(prefix, from)), prefix);
  };
  const auto read_many = [server](std::span<const std::string> keys) {
    std::vector<kv::Command> gets;
    for (const std::string& key : keys) {
      gets.push_back({.verb = kv::Verb::get, .key = key, .wants_revision = true});
    }
    return server->wait_for_all(gets);
  };
  return {.watch = [server](const kv::WatchRequest& request) { return server->watch(request); },
          .scan = scan,
          .read_many = read_many};
}

}  // namespace

Watch::Watch(const std::shared_ptr<EmbeddedServer>& server, const WatchOptions& options)
    : watch_(std::make_unique<kv::ResumingWatch>(
          calls_to(server), options.key, options.is_prefix,
          options.loads ? kv::ResumingWatch::beginning : options.after)) {}

Watch::Watch(Watch&&) noexcept = default;
Watch& Watch::operator=(Watch&&) noexcept = default;
Watch::~Watch() = default;

WatchReply Watch::next(std::chrono::milliseconds timeout) {
  return watch_->next(static_cast<std::uint64_t>(std::max<std::int64_t>(timeout.count(), 0)));
}

}  // namespace quintet
