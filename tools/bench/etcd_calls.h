// Some of etcd's calls over one HTTP/2 connection, without the socket. This is the cheapest way for
// the benchmark to call etcd, for both sides.
//
// gRPC is HTTP/2 with a prefix of five bytes before each message. A request is a HEADERS and a DATA
// frame on a stream of its own. Header fields that all calls share are sent once and then
// referenced (HPACK's dynamic table), as gRPC libraries do. Of an answer, only the message matters:
// a failed call has none, so the trailers need no decoding.
#pragma once

#include <cstdint>
#include <deque>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "common/core/bytes.h"

namespace kv::load {

class EtcdCalls {
 public:
  using Stream = std::uint32_t;

  struct Answer {
    Stream stream = 0;
    bool answered = false;  // false: the call failed; it may have been executed
    Bytes value;            // the requested value; empty if there is none
    Bytes message{};        // as it came
  };

  /// `authority` is HOST:PORT. A new connection has output at once.
  explicit EtcdCalls(std::string_view authority);

  Stream put(ByteView key, ByteView value);
  /// A linearizable read, which is Range's default.
  Stream get(ByteView key);
  /// It stays open. Each of its messages is an answer; the first one confirms it. Call it once.
  Stream watch(ByteView key);
  Stream grant_lease(std::uint64_t id, std::uint64_t seconds);
  Stream lock(ByteView name, std::uint64_t lease);
  /// `taken` is the message that has answered lock().
  Stream unlock(ByteView taken);

  /// Processes bytes from the server and appends the completed answers. False if the connection
  /// can't be used any more; then open calls never end.
  bool receive(ByteView bytes, std::vector<Answer>& answers);

  /// The output. Erase what you have sent.
  Bytes& output() { return output_; }

 private:
  struct Frame;

  Stream call(std::string_view path, const Bytes& message);
  void append_headers(Stream stream, std::string_view path);
  void send_held();
  void on_settings(ByteView settings);
  void on_window_update(Stream stream, std::uint32_t bytes);
  bool on_frame(const Frame& frame, std::vector<Answer>& answers);
  bool on_data(const Frame& frame, std::vector<Answer>& answers);
  void end(Stream stream, std::vector<Answer>& answers);
  void give_credit(std::size_t bytes);

  struct Held {
    Stream stream;
    Bytes data;
    std::size_t sent = 0;
    std::int64_t credit = 0;  // the stream's window, beyond stream_window_
  };

  Bytes authority_;
  Bytes output_;
  Bytes input_;  // an incomplete frame
  Stream next_stream_ = 1;
  Stream watch_ = 0;
  std::unordered_map<Stream, Bytes>
      under_way_;                        // open calls, with the received part of each answer
  std::int64_t window_ = 65'535;         // how many bytes of DATA the server accepts now
  std::int64_t stream_window_ = 65'535;  // the same for a new stream
  std::deque<Held> held_;                // DATA that must wait
  std::size_t uncredited_ = 0;           // received bytes of DATA that are not acknowledged
};

/// The value of the first pair in an etcdserverpb.RangeResponse. Empty if there is none, or the
/// message is damaged.
ByteView range_value(ByteView message);

}  // namespace kv::load
