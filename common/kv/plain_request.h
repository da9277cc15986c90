// A get or a put of one string in database 0, as a parser has found it in a client's input.
//
// Most requests are of this kind. A server's own store executes several of them with one call
// (LocalService::execute_plain()), and nobody builds a Command or a Reply for them.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>

#include "common/core/bytes.h"

namespace kv {

/// One call takes at most so many requests.
inline constexpr std::size_t plain_requests_max = 32;

/// Its strings point into the input.
struct PlainRequest {
  bool gets = false;
  ByteView key;
  std::size_t bytes = 0;  // of the whole request in the input

  // Only a put has these.
  ByteView value;
  std::uint32_t lives_ms = 0;  // 0: for ever
  std::uint32_t flags = 0;     // memcached's

  // Only the line protocol has IDs. A put with an ID has neither a lifetime nor flags.
  ByteView id_text;  // as the answer repeats it: "@c.7 "
  ByteView client;   // this and `sequence` are as in Origin
  std::uint64_t sequence = 0;

  /// Whether the stored value needs a head (items/item.h).
  bool has_attributes() const { return lives_ms != 0 || flags != 0; }
};

/// Writes the answers to plain requests.
class PlainAnswers {
 public:
  /// The store calls this when the request is certain to succeed, just before a put takes effect.
  /// `found` and `flags` are those of the string that a get has found, and are valid during the
  /// call. The store may hold the key's lock, so this must not call the store.
  ///
  /// Returns false to end the batch. Then this request has no answer, and has no effect.
  virtual bool add(const PlainRequest& request, const std::optional<ByteView>& found,
                   std::uint32_t flags) = 0;

 protected:
  ~PlainAnswers() = default;
};

}  // namespace kv
