#include "quintet/watch.h"

#include <algorithm>

#include "quintet/embedded_server.h"

namespace quintet {

Watch::Watch(const std::shared_ptr<EmbeddedServer>& server, const WatchOptions& options)
    : watch_({.watch = [server](const kv::WatchRequest& request) { return server->watch(request); },
              .scan =
                  [server](const std::string& prefix, std::uint64_t from) {
                    return kv::key_page_of(server->wait_for(kv::key_page_command(from)), prefix);
                  },
              .read =
                  [server](const std::string& key) {
                    return server->wait_for(
                        kv::Command{.verb = kv::Verb::get, .key = key, .wants_revision = true});
                  }},
             options.key, options.is_prefix,
             options.loads ? kv::ResumingWatch::beginning : options.after) {}

WatchReply Watch::next(std::chrono::milliseconds timeout) {
  return watch_.next(static_cast<std::uint64_t>(std::max<std::int64_t>(timeout.count(), 0)));
}

}  // namespace quintet
