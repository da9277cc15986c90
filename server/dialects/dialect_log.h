// Logs when the Redis and memcached clients of one event loop write, and which keys. Their requests
// have no lines, so without these `quintet compare` would blame the store for their changes.
//
//   event=dialect_write span=3 verb=delete key=colour
//   event=dialect_done span=3
//
// A span lasts while any such write is under way. A line without a key stands for all keys. Under
// load, one such line stands for all writes until the clients pause. Only the loop's thread uses
// it.
#pragma once

#include <cstdint>
#include <string_view>

#include "phase1_sockets/loop/request_log.h"

namespace kv::server {

class DialectLog {
 public:
  /// It names so many keys between two pauses of the writes.
  static constexpr std::uint32_t keys_max = 64;
  static constexpr Duration pause_min = std::chrono::seconds{1};

  /// The writes of one client. The log must outlive it.
  class Client {
   public:
    explicit Client(DialectLog& log) : log_(log) {}
    Client(const Client&) = delete;
    Client& operator=(const Client&) = delete;
    ~Client() { log_.writers_ -= is_writing_ ? 1 : 0; }

    /// See commands::Owner.
    void write_begins(Verb verb, std::string_view key) {
      log_.writers_ += is_writing_ ? 0 : 1;
      is_writing_ = log_.has_news_ = true;
      if (log_.keys_left_ > 0) {
        log_.log_write(verb, key);
      }
    }
    void write_is_unknown() { log_.is_unknown_ |= is_writing_; }
    /// None of its requests is under way.
    void on_quiet();

   private:
    DialectLog& log_;
    bool is_writing_ = false;
  };

  DialectLog(host::EventLoop& loop, sockets::RequestLog& log);

 private:
  void log_write(Verb verb, std::string_view key);
  void end_span();
  void check_for_pause();

  sockets::RequestLog& log_;
  std::uint32_t keys_left_;  // including the line for all keys
  std::uint32_t writers_ = 0;
  std::uint64_t span_ = 0;   // 0: none is open
  bool is_unknown_ = false;  // a write of the span may still take effect
  bool has_news_ = false;    // a write has begun since check_for_pause()
  host::Alarm pause_check_;
};

}  // namespace kv::server
