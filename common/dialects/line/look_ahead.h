// Makes pipelines of plain lines fast: `GET key` and `PUT key value`, without an ID. The answers
// are the same without it.
//
// It finds and parses up to 32 lines in one pass (common/wire/text/line_ahead.h). If only this
// thread uses the store, it tells the store their keys. The processor then loads those items from
// memory in parallel. If the log does not want single requests either, they take a shortcut: from
// the input directly to the store, and from there to the output.
#pragma once

#include <array>
#include <cstddef>

#include "common/dialects/line/line_buffer.h"
#include "common/store/store.h"
#include "common/wire/text/line_ahead.h"

namespace kv::dialects {

class LookAhead {
 public:
  /// Says how many requests may take the shortcut.
  struct Shortcut {
    bool open = false;              // a closed one stays closed until begin()
    std::size_t requests_more = 0;  // in addition to the first one
    /// When the output has this size, the next request waits until some of it has left.
    std::size_t answer_bytes = 0;
  };
  struct Served {
    std::size_t gets = 0;
    std::size_t puts = 0;
  };

  /// Forgets the lines that it has found. `near_store` is null unless only this thread uses it.
  void begin(Store* near_store) {
    store_ = near_store;
    may_take_shortcut_ = near_store != nullptr;
    lines_.next = lines_.count = 0;
  }

  /// Returns true if the next line is whole and plain: then serve() or parse_next() takes it.
  /// Otherwise the caller consumes that line before it asks again.
  bool has_plain_line(const LineBuffer& input) {
    if (lines_.empty() && (input.unread().starts_with('@') || !find_lines(input))) {
      return false;
    }
    if (lines_.front().kind == wire::LineAhead::Kind::other) [[unlikely]] {
      ++lines_.next;
      return false;
    }
    return true;
  }

  bool may_take_shortcut() const { return may_take_shortcut_; }
  /// Executes, answers and consumes as many plain lines as the shortcut allows, perhaps none.
  Served serve(const Shortcut& shortcut, LineBuffer& input, Bytes& out);

  /// Sets `request` to the next line, and returns how many bytes the caller must consume.
  std::size_t parse_next(wire::LineRequest& request) {
    const wire::LineAhead& line = lines_.lines[lines_.next++];
    wire::parse_line_ahead({}, line, request);  // it needs no text for a plain line
    return line.bytes;
  }

 private:
  bool find_lines(const LineBuffer& input);

  Store* store_ = nullptr;
  bool may_take_shortcut_ = false;
  wire::LinesAhead lines_;
  std::array<HashedKey, wire::LinesAhead::lines_max> keys_;  // of lines_, hashed by store_
};

}  // namespace kv::dialects
