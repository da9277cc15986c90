// Tells the values of a register from those of other models whose operations are called read and
// write too: a bank, a set of rows, a list, several registers at once.
//
// A register may hold a collection, but it returns one as it was written. Other models put their
// reads together from several writes.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>

#include "common/sim/checker/edn.h"

namespace kv::sim {

/// Whether it is a list of steps such as `[:r key value]`.
bool is_transaction(const Edn& value);

/// For one history. It keeps each distinct collection.
class RegisterValues {
 public:
  /// Also for a write that failed.
  void written(const Edn& value, bool appends);
  void read(const Edn& value, std::uint64_t line);

  /// The first line that reads a collection which no write has written. If that collection and all
  /// writes have one shape, the line does not count: it is a wrong read of a register.
  std::optional<std::uint64_t> first_line_of_another_model() const;

 private:
  struct Read {
    std::uint64_t line = 0;
    std::string shape;
  };

  std::set<std::string> written_;
  std::map<std::string, Read> read_;  // by the value
  std::optional<std::string> shape_;  // of all writes; empty: they differ
};

}  // namespace kv::sim
