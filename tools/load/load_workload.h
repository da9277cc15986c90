// All requests of the clients with their correct answers, prepared before the measurement.
//
// The value of a key depends only on the key. So all answers of a batch are known in advance, and
// one memcmp checks them: this is both the fastest and the strictest test. (It can't find stale
// values, because values never change. `quintet check` does that.)
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "common/core/bytes.h"
#include "tools/load/clients/load_dialect.h"
#include "tools/load/load_keys.h"

namespace kv::load {

/// Requests and their answers, one after another.
struct Exchange {
  Bytes requests;
  Bytes answers;
  std::vector<std::size_t> request_ends;
  std::vector<std::size_t> answer_ends;

  std::size_t count() const { return request_ends.size(); }
  void clear();
  void end_one();  // everything appended since the last call is one request with its answer
};

/// `count` consecutive requests of an Exchange.
struct Batch {
  const Exchange* exchange = nullptr;
  std::size_t first = 0;
  std::size_t count = 0;

  ByteView request(std::size_t i) const;
  ByteView answer(std::size_t i) const;
  ByteView requests() const;
  ByteView answers() const;
};

struct Mix {
  Dialect dialect = Dialect::line;
  Transport transport = Transport::tcp;
  std::uint64_t keys = 10'000;
  KeySkew skew = KeySkew::even;
  std::size_t value_bytes = 64;
  unsigned gets_percent = 50;
  unsigned deletes_percent = 0;  // only for recorded runs, like the next one:
  unsigned swaps_percent = 0;    // compare-and-set
  bool with_ids = false;         // line and udp: each request has a unique ID
  std::uint64_t seed = 1;
};

/// One client's position in the prepared requests, and buffers for its own batches.
struct ClientState {
  std::string id;  // the first part of its request IDs
  std::uint64_t sequence = 0;
  std::size_t next = 0;
  Exchange scratch;
  std::uint64_t sessions = 1;
  bool expired = false;  // its next request begins a new session

  /// Call it with each wrong answer, which may say that the session has expired.
  void record_wrong_answer(ByteView answer);
};

class Workload {
 public:
  /// Takes some megabytes. If the values are very long, it prepares only a few hundred requests.
  explicit Workload(const Mix& mix);

  ClientState client(std::uint64_t index);

  /// How many requests the client's next draw() can return; at least one.
  std::size_t drawable(const ClientState& client) const { return script_.count() - client.next; }

  /// `count` requests of the mix. Valid until the client's next batch.
  Batch draw(ClientState& client, std::size_t count) const;

  /// Puts for the keys [first, first + count). Valid as long.
  Batch fill(ClientState& client, std::uint64_t first, std::size_t count) const;

  static std::string key(std::uint64_t number);  // has key_bytes bytes
  static constexpr std::size_t key_bytes = 16;

 private:
  bool is_made_for_each() const {
    return mix_.with_ids || (mix_.transport == Transport::udp && mix_.dialect == Dialect::memcache);
  }
  ByteView value(std::uint64_t number) const;
  void append(Exchange& out, std::uint64_t number, bool get) const;
  void begin_marked(ClientState& client) const;
  Batch mark(ClientState& client, const Batch& plain) const;

  Mix mix_;
  std::string run_;  // part of every ID, so that no request looks like a retry from another run
  Bytes noise_;      // values are pieces of it
  Exchange script_;
};

}  // namespace kv::load
