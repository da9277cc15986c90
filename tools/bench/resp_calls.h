// Redis's SET and GET over one connection, without the socket. A SET may be followed by WAIT.
#pragma once

#include <cstdint>
#include <deque>
#include <vector>

#include "common/core/bytes.h"

namespace kv::load {

class RespCalls {
 public:
  using Stream = std::uint32_t;

  struct Answer {
    Stream stream = 0;
    bool answered = false;  // false: an error, or too few replicas have the write
    Bytes value;            // the requested value; empty if there is none
  };

  /// A put is done when so many of the server's replicas have it. With 0, no WAIT is sent.
  explicit RespCalls(std::uint64_t replicas) : replicas_(replicas) {}

  Stream put(ByteView key, ByteView value);
  Stream get(ByteView key);

  /// Processes bytes from the server and appends the completed answers. False if the connection
  /// can't be used any more; then open calls never end.
  bool receive(ByteView bytes, std::vector<Answer>& answers);

  /// The output. Erase what you have sent.
  Bytes& output() { return output_; }

 private:
  struct Call {
    Answer answer;
    int replies_missing = 1;
  };

  Stream begin(int replies);
  void take_reply(ByteView reply, Answer& answer) const;

  std::uint64_t replicas_;
  Bytes output_;
  Bytes input_;  // an incomplete reply
  Stream next_stream_ = 1;
  std::deque<Call> under_way_;
};

}  // namespace kv::load
