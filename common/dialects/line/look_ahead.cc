#include "common/dialects/line/look_ahead.h"

#include <algorithm>
#include <optional>

#include "common/kv/items/item.h"
#include "common/wire/text/line_answers.h"

namespace kv::dialects {

bool LookAhead::find_lines(const LineBuffer& input) {
  if (input.continues_line()) {
    return false;  // we would search a long line again after each recv()
  }
  wire::look_ahead(input.unread(), 0, lines_);
  if (store_ != nullptr) {
    for (std::size_t i = 0; i < lines_.count; ++i) {
      keys_[i].key = lines_.lines[i].key;
    }
    store_->expect({keys_.data(), lines_.count});
  }
  return !lines_.empty();
}

/// It stops at a value with a head (item.h), which only the service can interpret, and at a PUT
/// that the service may have to refuse.
LookAhead::Served LookAhead::serve(const Shortcut& shortcut, LineBuffer& input, Bytes& out) {
  using Kind = wire::LineAhead::Kind;
  if (!shortcut.open) {
    may_take_shortcut_ = false;
    return {};
  }
  Store& store = *store_;
  std::size_t next = lines_.next;
  const std::size_t last = next + std::min(lines_.count - next - 1, shortcut.requests_more);
  wire::LineAnswers answers{out};
  Served served;
  std::size_t bytes = 0;
  do {
    const wire::LineAhead& line = lines_.lines[next];
    if (line.kind == Kind::put) {
      if (store.is_full()) [[unlikely]] {
        break;
      }
      store.put(keys_[next], line.value);
      answers.add_ok();
      ++served.puts;
    } else if (const std::optional<ByteView> value = store.get(keys_[next])) {
      if (has_head(*value)) [[unlikely]] {
        break;
      }
      answers.add_value(*value);
      ++served.gets;
    } else {
      answers.add_not_found();
      ++served.gets;
    }
    bytes += line.bytes;
    ++next;
  } while (next <= last && lines_.lines[next].kind != Kind::other &&
           answers.bytes() < shortcut.answer_bytes);
  lines_.next = next;
  input.consume(bytes);
  return served;
}

}  // namespace kv::dialects
