// Recognizes the clients' requests in the messages between nodes, without knowing their protocol.
//
// A message carries a write if its line contains the written value anywhere. It carries a read if
// its line contains the client's name. A small value such as 0 could be a term or an index, so such
// a value counts only next to its key.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string_view>
#include <unordered_map>
#include <utility>
#include <vector>

#include "tools/maelstrom/message.h"

namespace kv::judge {

/// A set of request indexes. It takes one bit for each index from its lowest to its highest. That
/// keeps it small for programs that send their whole log in every message.
class RequestSet {
 public:
  RequestSet() = default;
  explicit RequestSet(const std::vector<std::size_t>& indexes);

  bool contains(std::size_t index) const {
    return index >= first_ && index - first_ < bits_.size() && bits_[index - first_];
  }
  std::size_t bytes() const { return bits_.size() / 8; }

 private:
  std::size_t first_ = 0;
  std::vector<bool> bits_;
};

class CarriedRequests {
 public:
  /// Registers a client's request under the next free index, so that find_in() looks for it.
  /// Messages that don't come from a client are ignored.
  void add(const maelstrom::Message& request);
  std::optional<std::size_t> index_of(std::uint64_t client, std::int64_t msg_id) const;

  /// Returns the requests, among those added so far, that `message` carries. `line` is the whole
  /// text of `message`.
  RequestSet find_in(const maelstrom::Message& message, std::string_view line) const;

 private:
  using Indexes = std::vector<std::size_t>;
  using Pair = std::pair<std::int64_t, std::int64_t>;

  void find_in_text(std::string_view line, Indexes& found) const;
  void find_small_in(const boost::json::object& object, Indexes& found) const;
  void find_small_in(const boost::json::value& value, Indexes& found) const;
  void find_small(std::optional<std::int64_t> key, const boost::json::value& value,
                  Indexes& found) const;

  /// Each request's index, by client and msg_id.
  std::map<std::pair<std::uint64_t, std::int64_t>, std::size_t> indexes_;
  /// Each write's index, by the written value.
  std::unordered_map<std::uint64_t, std::size_t> writes_;
  /// The index of each write of a small value, by key and value.
  std::multimap<Pair, std::size_t> small_writes_;
  std::unordered_map<std::uint64_t, std::size_t> reads_;  // the index of each client's latest read
};

}  // namespace kv::judge
