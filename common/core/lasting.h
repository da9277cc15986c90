// For statics that must stay usable while the program exits.
#pragma once

#include <utility>

namespace kv {

/// Holds a value, and never destroys it. A program may keep a node or a server in a global, whose
/// threads still work when exit() has destroyed all younger statics.
///
///   static const Lasting<Table> table{rows()};
///   return *table;
template <typename T>
class Lasting {
 public:
  template <typename... Arguments>
  explicit Lasting(Arguments&&... arguments)
      : value_(new T(std::forward<Arguments>(arguments)...)) {}
  Lasting(const Lasting&) = delete;
  Lasting& operator=(const Lasting&) = delete;

  T& operator*() { return *value_; }
  const T& operator*() const { return *value_; }
  T* operator->() { return value_; }
  const T* operator->() const { return value_; }

 private:
  T* const value_;
};

}  // namespace kv
