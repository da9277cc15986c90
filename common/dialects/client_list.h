// The Redis clients of a server, as CLIENT INFO and CLIENT LIST show them.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "common/core/mutex.h"
#include "common/core/time.h"

namespace kv::dialects {

/// What can change with each request of a client. Its connection and its conversation write it
/// without a lock, and any thread reads it.
struct ClientActivity {
  template <typename Value>
  class Relaxed {
   public:
    explicit Relaxed(Value value = {}) : value_(value) {}
    void set(Value value) { value_.store(value, std::memory_order_relaxed); }
    Value get() const { return value_.load(std::memory_order_relaxed); }

   private:
    std::atomic<Value> value_;
  };

  explicit ClientActivity(Instant now = {}) : connected_at(now), input_at(now) {}

  const Instant connected_at;
  Relaxed<Instant> input_at;                 // when its latest bytes came
  Relaxed<std::size_t> input_bytes;          // that wait to be executed
  Relaxed<std::size_t> output_bytes;         // that the socket has not taken yet
  Relaxed<const std::string_view*> command;  // the latest one's name, which is static; null: none
  Relaxed<std::int32_t> queued{-1};          // commands since MULTI; -1: outside of one
  Relaxed<std::uint32_t> queued_bytes;
  Relaxed<std::uint32_t> channels;
  Relaxed<std::uint32_t> patterns;
  Relaxed<bool> follows_sentinel;  // it has subscriptions, and all are Sentinel's

  bool is_subscribed() const { return channels.get() > 0 || patterns.get() > 0; }
};

/// The client of a conversation.
struct Client {
  std::uint64_t id = 0;
  std::string address;
  int version = 2;  // of the protocol
  std::string name;
  bool trusted = false;       // it gave the password, or there is none
  bool leaves = false;        // it said QUIT
  std::uint64_t request = 0;  // rises with each
  std::string library;        // of CLIENT SETINFO
  std::string library_version;
  unsigned database = 0;
  bool is_listed = false;  // the ClientList has a current copy
  std::string reached{};   // the server's end of its connection, as HOST:PORT
  int descriptor = -1;
  std::shared_ptr<ClientActivity> activity = std::make_shared<ClientActivity>();  // never null

  /// As in CLIENT INFO and CLIENT LIST: with the fields of Redis 7.0, and those of CLIENT SETINFO.
  std::string line(Instant now) const;
};

/// Thread-safe.
class ClientList {
 public:
  /// `conversation` only identifies the client.
  void set(const void* conversation, const Client& client);
  void erase(const void* conversation);
  /// The lines of the clients that `is_wanted`, oldest first. It leaves clients out once the text
  /// has more than `bytes_max`.
  std::string text(const std::function<bool(const Client&)>& is_wanted, Instant now,
                   std::size_t bytes_max) const;

 private:
  mutable Mutex mutex_;
  std::map<const void*, Client> clients_ QUINTET_GUARDED_BY(mutex_);
};

}  // namespace kv::dialects
