// Tells the values of a register from those of other models whose operations are called read and
// write too: a bank, a set of rows, a list, several registers at once.
//
// A register may hold a collection, but it returns one as it was written. Other models put their
// reads together from several writes.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <unordered_map>
#include <unordered_set>

#include "common/checker/edn.h"

namespace kv::checker {

/// Whether it is a list of steps such as `[:r key value]`.
bool is_transaction(const Edn& value);

/// For one history. It keeps a hash of each key, and of each distinct collection in it.
class RegisterValues {
 public:
  /// Also for a write that failed.
  void written(const std::string& key, const Edn& value, bool appends);
  void read(const std::string& key, const Edn& value, std::uint64_t line);

  /// Each key with a read of a collection that no write has written to it, by the first such line.
  /// If that collection and the key's writes have one shape, it is a wrong read of a register.
  std::multimap<std::uint64_t, std::string> keys_of_other_models() const;

 private:
  using Hash = std::size_t;
  struct Read {
    std::string key;
    std::uint64_t line = 0;
    Hash shape = 0;
  };
  static constexpr Hash no_shape = 0;

  std::unordered_set<Hash> written_;       // of key and value
  std::unordered_map<Hash, Read> read_;    // by key and value
  std::unordered_map<Hash, Hash> shapes_;  // by key: that of all its writes, or no_shape
};

}  // namespace kv::checker
