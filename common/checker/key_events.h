// One key's history in the form that the search uses: values as numbers, operations as what they
// must find and what they write, events in the order of time.
#pragma once

#include <cstdint>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "common/checker/history.h"

namespace kv::checker {

/// A value of the key: a number for each value that some result mentions.
using Held = std::uint32_t;
inline constexpr Held nothing = 0;  // the key is absent
inline constexpr Held unnamed = 1;  // any value that no result mentions
inline constexpr Held first_named = 2;

/// Numbers the values of one key. It keeps views of the texts that it gets.
class HeldValues {
 public:
  /// A result mentions this value. Call it before of().
  void name(std::string_view value);
  /// From now on, each beginning of a named value has a number too: appends can complete it.
  void name_beginnings();

  Held of(std::string_view value);
  /// The value after an append of `suffix`, which is a result of suffix_of().
  Held appended(Held found, Held suffix);
  Held suffix_of(std::string_view text) { return suffixes_.add(text); }
  /// All numbers so far are below it.
  Held end() const { return static_cast<Held>(values_.texts.size()); }

 private:
  struct Numbers {
    std::unordered_map<std::string_view, Held> by_text;
    std::vector<std::string_view> texts{first_named};

    Held add(std::string_view text);
  };

  Numbers values_;
  Numbers suffixes_;
  std::vector<std::string_view> sorted_;  // the named values; empty without name_beginnings()
  std::unordered_map<std::uint64_t, Held> appended_;  // by both arguments
};

/// What an operation must have found to get its result.
struct Need {
  enum class Kind : std::uint8_t { whatever, exactly, something, something_but };
  Kind kind = Kind::whatever;
  Held held = nothing;  // exactly, something_but
  bool or_nothing = false;

  bool is_one_value() const { return kind == Kind::exactly && !or_nothing; }
  bool met_by(Held found) const {
    if (or_nothing && found == nothing) {
      return true;
    }
    switch (kind) {
      case Kind::whatever:
        return true;
      case Kind::exactly:
        return found == held;
      case Kind::something:
        return found != nothing;
      case Kind::something_but:
        return found != nothing && found != held;
    }
    return false;
  }
  bool operator==(const Need&) const = default;
};

struct Step {
  Need need;
  bool writes = false;  // false: it changes nothing
  Held leaves = nothing;
  bool appends = false;  // then `leaves` is a suffix: HeldValues::suffix_of()

  bool operator==(const Step&) const = default;
};

/// A step that several unknown operations have in common. From their calls on, each may happen or
/// not.
using Kind = std::uint32_t;

struct KeyEvent {
  enum class What : std::uint8_t { call, may_happen, returned };
  HistoryTime at;
  What what = What::call;
  std::uint32_t which = 0;  // call, returned: index in `steps`; may_happen: index in `kinds`
};

struct KeyEvents {
  std::vector<Step> steps;  // of known operations
  std::vector<Step> kinds;  // of unknown operations
  std::vector<KeyEvent> events;
  std::vector<std::uint32_t> writers;  // for each value: how many operations may write it
  bool has_appends = false;            // then `writers` has no meaning
  HeldValues values;

  Held after(const Step& step, Held found) {
    return step.appends ? values.appended(found, step.leaves) : step.writes ? step.leaves : found;
  }
};

/// It has views of `operations`.
KeyEvents key_events(const std::vector<Operation>& operations);

/// Whether the result tells anything. It does not for a read without an answer, or an operation
/// that was certainly not executed.
bool says_something(const Operation& operation);

}  // namespace kv::checker
