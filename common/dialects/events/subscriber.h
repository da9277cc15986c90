// The subscriptions of one of Redis's clients: it turns the server's ChangeFeed into messages.
//
// Messages and keyspace notifications go through the log like writes. So each replica's subscribers
// get all of them, in the same order. Use it from one thread.
#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <utility>

#include "common/core/mutex.h"
#include "common/dialects/events/channels.h"
#include "common/dialects/events/sentinels.h"
#include "common/store/changes/change_feed.h"
#include "common/store/commands/call.h"

namespace kv::dialects {

class Subscriber {
 public:
  /// Of all its channels and patterns. Each counts name_overhead_bytes more.
  static constexpr std::size_t names_bytes_max = 4 * 1024 * 1024;
  static constexpr std::size_t name_overhead_bytes = 64;

  /// `feed` and `channels` must outlive it. `wake`: see ChangeFeed::Reader.
  Subscriber(ChangeFeed& feed, Channels& channels, std::function<void()> wake);
  Subscriber(const Subscriber&) = delete;
  Subscriber& operator=(const Subscriber&) = delete;
  ~Subscriber();

  using NameList = std::span<const ByteView>;

  /// These execute and answer SUBSCRIBE and UNSUBSCRIBE, or the same for patterns.
  void subscribe(Subscription kind, NameList names, wire::RespWriter& out);
  void unsubscribe(Subscription kind, NameList names, wire::RespWriter& out);
  void subscribe(Subscription kind, commands::Call& call) {
    subscribe(kind, NameList{call.words}.subspan(1), call.out);
  }
  void unsubscribe(Subscription kind, commands::Call& call) {
    unsubscribe(kind, NameList{call.words}.subspan(1), call.out);
  }
  /// The answer of UNSUBSCRIBE for a client that has no Subscriber.
  static void confirm_none(Subscription kind, NameList names, wire::RespWriter& out);

  bool has(Subscription kind, ByteView name) const { return names_of(kind).contains(name); }
  std::size_t size() const { return names_.size() + patterns_.size(); }
  std::size_t size(Subscription kind) const {
    return (kind == Subscription::channel ? names_ : patterns_).size();
  }

  /// Whether all its subscriptions are Sentinel's.
  bool has_only_sentinels() const { return sentinel_names_ == size(); }
  /// From now on push() also writes the switches that fit a subscription.
  void read_switches(Sentinels& sentinels, ClientVantage client, std::function<void()> wake) {
    switches_.emplace(sentinels, std::move(client), std::move(wake));
  }

  /// Writes messages while `has_output_space`. After `gap` or `suspended` the client would miss
  /// some. The same holds if its patterns take too long.
  ChangeFeed::Reader::Found push(wire::RespWriter& out,
                                 const std::function<bool()>& has_output_space);
  /// Notes how far the feed is at the next push().
  void set_mark() { mark_.reset(); }
  /// Whether push() has written all messages up to there.
  bool has_passed_mark() const { return mark_ && has_passed_mark_; }

 private:
  using Names = std::set<Bytes, std::less<>>;

  /// The feed's writer matches so many patterns at most. With more, it keeps all that may fit.
  static constexpr std::size_t writer_patterns_max = 64;

  Names& names_of(Subscription kind) { return kind == Subscription::channel ? names_ : patterns_; }
  const Names& names_of(Subscription kind) const {
    return kind == Subscription::channel ? names_ : patterns_;
  }
  bool add_name(Subscription kind, ByteView name);
  bool remove_name(Subscription kind, ByteView name);
  void start_listening(Subscription kind, ByteView name);
  void stop_listening(Subscription kind, ByteView name);
  bool needs(const ChangeView& change) const;
  void deliver(ByteView channel, ByteView message, wire::RespWriter& out,
               commands::Budget& budget) const;

  Channels& channels_;
  mutable Mutex names_mutex_;  // for changes of the names, and for the feed's writer
  Names names_;
  Names patterns_;
  std::size_t bytes_ = 0;
  std::size_t sentinel_names_ = 0;  // among channels and patterns
  std::optional<Sentinels::Reader> switches_;
  bool has_missed_ = false;                               // its patterns took too long
  std::map<std::pair<Bytes, bool>, std::size_t> topics_;  // how many subscriptions need each
  std::optional<Revision> mark_;
  bool has_passed_mark_ = false;
  ChangeFeed::Reader reader_;  // the last member, because it calls needs()
};

}  // namespace kv::dialects
