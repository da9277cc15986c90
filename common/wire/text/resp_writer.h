// Answers in Redis's protocol, RESP2 and RESP3. common/dialects/parsers/resp.h reads the requests.
#pragma once

#include <cstddef>
#include <cstdint>
#include <initializer_list>
#include <span>
#include <string_view>

#include "common/core/bytes.h"

namespace kv::wire {

/// Appends answers in the protocol version that the client wants.
class RespWriter {
 public:
  explicit RespWriter(Bytes& out, int version = 2) : out_(out), version_(version) {}

  void simple(std::string_view text);  // without CR and LF
  void ok() { out_ += "+OK\r\n"; }
  /// `text` begins with a word in capitals, as in "ERR no such key". Line ends become blanks.
  void error(std::string_view text);
  void integer(std::int64_t number);
  void bulk(ByteView bytes);
  /// An array of bulk strings, which is also the form of a client's request.
  void bulks(std::initializer_list<ByteView> words, std::span<const ByteView> more_words = {});
  void null();
  void null_array();
  /// Begins an array, a set or a map. So many elements or pairs must follow.
  void array(std::size_t elements);
  void set(std::size_t elements);
  void map(std::size_t pairs);
  /// What a client gets without asking. An array in RESP2.
  void push(std::size_t elements);
  void boolean(bool value);
  /// As a string in RESP2.
  void number(double value);
  /// The same with 17 digits, as Redis 7.0 writes it.
  void number_in_full(double value);

  int version() const { return version_; }
  void set_version(int version) { version_ = version; }
  Bytes& out() { return out_; }

 private:
  void head(char kind, std::int64_t number);
  void digits(ByteView text);

  Bytes& out_;
  int version_;
};

}  // namespace kv::wire
