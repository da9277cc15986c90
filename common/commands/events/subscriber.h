// The subscriptions of one of Redis's clients: it turns the server's ChangeFeed into messages.
//
// Messages and keyspace notifications go through the log like writes. So each replica's subscribers
// get all of them, in the same order. Use it from one thread.
#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <set>
#include <string_view>
#include <utility>

#include "common/commands/events/channels.h"
#include "common/kv/builtin/call.h"
#include "common/kv/changes/change_feed.h"

namespace kv::commands {

class Subscriber {
 public:
  /// Of all its channels and patterns. Each counts name_overhead_bytes more.
  static constexpr std::size_t names_bytes_max = 4 * 1024 * 1024;
  static constexpr std::size_t name_overhead_bytes = 64;

  /// `feed` and `channels` must outlive it. `wake`: see ChangeFeed::Reader.
  Subscriber(ChangeFeed& feed, Channels& channels, std::function<void()> wake)
      : channels_(channels), reader_(feed, std::move(wake)) {}
  Subscriber(const Subscriber&) = delete;
  Subscriber& operator=(const Subscriber&) = delete;
  ~Subscriber();

  /// These execute and answer SUBSCRIBE and UNSUBSCRIBE, or the same for patterns.
  void subscribe(Subscription kind, Call& call);
  void unsubscribe(Subscription kind, Call& call);
  std::size_t size() const { return names_.size() + patterns_.size(); }
  std::size_t size(Subscription kind) const {
    return (kind == Subscription::channel ? names_ : patterns_).size();
  }

  /// Writes messages while `has_room`. After `gap` or `suspended` the client would miss some. The
  /// same holds if its patterns take too long.
  ChangeFeed::Reader::Found push(wire::RespWriter& out, const std::function<bool()>& has_room);

 private:
  using Names = std::set<Bytes, std::less<>>;

  Names& names_of(Subscription kind) { return kind == Subscription::channel ? names_ : patterns_; }
  void count_topics(Subscription kind, ByteView name, bool comes);
  void deliver(ByteView channel, ByteView message, wire::RespWriter& out, Budget& budget) const;
  void confirm(std::string_view verb, std::optional<ByteView> name, wire::RespWriter& out) const;

  Channels& channels_;
  ChangeFeed::Reader reader_;
  Names names_;
  Names patterns_;
  std::size_t bytes_ = 0;
  bool has_missed_ = false;                               // its patterns took too long
  std::map<std::pair<Bytes, bool>, std::size_t> topics_;  // how many subscriptions need each
};

}  // namespace kv::commands
