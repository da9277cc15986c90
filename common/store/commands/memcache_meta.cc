// The meta commands: two letters, a key, and flags of one letter each, some with a token.
//
// This file has its own base64 decoder. Libraries differ in the padding and blanks that they
// accept, but replicas and replays must decode exactly the same keys, and refuse the same ones.
#include <algorithm>
#include <array>

#include "common/core/number_text.h"
#include "common/store/commands/memcache_commands.h"

namespace kv::commands {
namespace {

using wire::append_integer;
using wire::memcache_number_of;

std::optional<Bytes> from_base64(ByteView text) {
  constexpr ByteView digits = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
  const ByteView data = text.substr(0, text.find_last_not_of('=') + 1);
  if (text.size() % 4 != 0 || data.empty() || text.size() - data.size() > 2 ||
      data.find_first_not_of(digits) != ByteView::npos) {
    return std::nullopt;
  }
  Bytes bytes;
  std::size_t pending = 0;
  unsigned bits = 0;
  for (const char digit : data) {
    pending = pending << 6 | digits.find(digit);
    bits += 6;
    if (bits >= 8) {
      bits -= 8;
      bytes.push_back(static_cast<char>(pending >> bits));
    }
  }
  return bytes;
}

/// A parsed meta request.
struct Meta {
  ByteView key_word;  // as it came, for the answer
  Bytes key;          // as it is stored
  std::vector<ByteView> flags;

  bool has(char flag) const { return find(flag) != nullptr; }
  /// The text after the flag's letter; empty without this flag.
  ByteView token(char flag) const {
    const ByteView* const found = find(flag);
    return found == nullptr ? ByteView{} : found->substr(1);
  }
  template <typename Number>
  std::optional<Number> number(char flag, Number otherwise) const {
    return has(flag) ? memcache_number_of<Number>(token(flag)) : std::optional{otherwise};
  }
  /// For an item that N creates: the later one of N and T.
  std::int64_t seconds_of_new() const {
    return number<std::int64_t>(has('T') && find('T') > find('N') ? 'T' : 'N', 0).value_or(0);
  }

 private:
  const ByteView* find(char flag) const {
    const auto found =
        std::ranges::find_if(flags, [flag](ByteView word) { return word.front() == flag; });
    return found == flags.end() ? nullptr : &*found;
  }
};

/// False if the key is invalid or a flag is not `known`: it has answered with the error.
bool read(MemcacheCall& call, std::size_t first_flag, std::string_view known, Meta& meta) {
  if (call.size() < first_flag) {
    call.line(bad_format);
    return false;
  }
  meta.key_word = call[1];
  meta.flags.assign(call.words.begin() + static_cast<std::ptrdiff_t>(first_flag), call.words.end());
  for (const ByteView flag : meta.flags) {
    if (!known.contains(flag.front())) {
      call.line("CLIENT_ERROR invalid flag");
      return false;
    }
    if (meta.token(flag.front()).data() != flag.data() + 1) {
      call.line("CLIENT_ERROR duplicate flag");
      return false;
    }
  }
  std::optional<Bytes> key = meta_key_of(call.words);
  if (!is_memcache_key(call[1]) || !key) {
    call.line(bad_format);
    return false;
  }
  meta.key = std::move(*key);
  return true;
}

/// Appends `flag` if it is one that names the request: the key, or the client's token.
void append_name(Bytes& out, const Meta& meta, ByteView flag) {
  if (flag.front() == 'k') {
    out.append(" k").append(meta.key_word).append(meta.has('b') ? " b" : "");
  } else if (flag.front() == 'O') {
    out.append(" ").append(flag);
  }
}

/// Appends the flags for which the client asked, in its order.
void append_flags(MemcacheCall& call, const Meta& meta, const Item& item) {
  Bytes& out = call.out;
  const auto add_number = [&out](char flag, auto number) {
    out.append(1, ' ').append(1, flag);
    append_integer(out, number);
  };
  for (const ByteView flag : meta.flags) {
    switch (flag.front()) {
      case 'c':
        add_number('c', call.unique_of(meta.key));
        break;
      case 'f':
        add_number('f', item.flags);
        break;
      case 's':
        add_number('s', item.value.size());
        break;
      case 't':
        if (item.ends_ms == 0) {
          out += " t-1";
        } else {
          const std::uint64_t ends_ms = call.items.basis().time().to_utc(item.ends_ms);
          add_number('t', (ends_ms - std::min(ends_ms, call.items.utc_ms()) + 500) / 1000);
        }
        break;
      default:
        append_name(out, meta, flag);
        break;
    }
  }
}

/// Answers HD, or VA with the value if the request has `v`. `more`: flags about the result.
void answer_item(MemcacheCall& call, const Meta& meta, const Item& item,
                 std::string_view more = "") {
  const bool with_value = meta.has('v');
  if (with_value) {
    call.out += "VA ";
    append_integer(call.out, item.value.size());
  } else {
    call.out += "HD";
  }
  append_flags(call, meta, item);
  call.out.append(more).append("\r\n");
  if (with_value) {
    call.out.append(item.value).append("\r\n");
  }
}

/// Answers that nothing was done (EN, NF, NS, EX), with the flags that identify the request.
void answer_without(MemcacheCall& call, const Meta& meta, std::string_view why) {
  call.out += why;
  for (const ByteView flag : meta.flags) {
    call.out += flag.front() == 'c' && call[0] == "ms" ? " c0" : "";
    append_name(call.out, meta, flag);
  }
  call.out += "\r\n";
}

/// With `q` the usual answer is left out.
void answer_usual(MemcacheCall& call, const Meta& meta, const Item& item) {
  if (!meta.has('q')) {
    answer_item(call, meta, item);
  }
}

void meta_get(MemcacheCall& call) {
  Meta meta;
  if (!read(call, 2, "bcfkNOqstTv", meta)) {
    return;
  }
  const auto touched = meta.number<std::int64_t>('T', 0);
  const auto made = meta.number<std::int64_t>('N', 0);
  if (!touched || !made) {
    return call.line("CLIENT_ERROR bad token in command line format");
  }
  std::optional<Item> item = call.get(meta.key);
  if (!item && meta.has('N')) {  // this client makes the value, while others find an empty one
    const Item empty{.ends_ms = ends_ms_of(meta.seconds_of_new(), call.items), .is_awaited = true};
    call.items.put_with_marks(meta.key, empty);
    return answer_item(call, meta, empty, " W");
  }
  if (!item) {
    return meta.has('q') ? void() : answer_without(call, meta, "EN");
  }
  if (meta.has('T')) {
    item->ends_ms = ends_ms_of(*touched, call.items);
  }
  answer_item(call, meta, *item, item->is_awaited ? " Z" : "");
  if (meta.has('T')) {
    call.touch(meta.key, *item, item->ends_ms);
  }
}

/// ms KEY BYTES FLAG…; M says how: set, add, replace, append, prepend.
void meta_set(MemcacheCall& call) {
  Meta meta;
  if (!read(call, 3, "bcCFkMOqsT", meta)) {
    return;
  }
  const auto flags = meta.number<std::uint32_t>('F', 0);
  const auto seconds = meta.number<std::int64_t>('T', 0);
  const auto unique = meta.number<std::uint64_t>('C', 0);
  const char mode = meta.has('M') && !meta.token('M').empty()
                        ? static_cast<char>(meta.token('M').front() | 0x20)
                        : 's';
  if (!flags || !seconds || !unique || !memcache_number_of<std::uint32_t>(call[2])) {
    return call.line("CLIENT_ERROR bad token in command line format");
  }
  if (!std::string_view{"searp"}.contains(mode)) {
    return call.line("CLIENT_ERROR invalid mode for ms");
  }
  std::optional<Item> old;
  if (mode != 's' || meta.has('C')) {
    old = call.get(meta.key);
  }
  if (meta.has('C') && (!old || call.unique_of(meta.key) != *unique)) {
    return answer_without(call, meta, old ? "EX" : mode == 'a' || mode == 'p' ? "NS" : "NF");
  }
  if (mode != 's' && old.has_value() == (mode == 'e')) {
    return answer_without(call, meta, "NS");
  }
  Item item{.value = call.data, .ends_ms = ends_ms_of(*seconds, call.items), .flags = *flags};
  bool fits = item.value.size() <= value_bytes_max;
  if (old && (mode == 'a' || mode == 'p')) {
    fits = call.insert_data(meta.key, *old, mode == 'a' ? old->value.size() : 0);
    if (meta.has('s')) {  // no other flag of the answer looks at the item
      item = call.items.without_cost([&] { return call.items.get(meta.key).value_or(Item{}); });
    }
  } else if (fits) {
    call.items.put(meta.key, item);
  }
  if (!fits) {
    return has(call.items.basis().feature_level, Feature::long_append_not_stored)
               ? answer_without(call, meta, "NS")
               : call.line("SERVER_ERROR object too large for cache");
  }
  answer_usual(call, meta, item);
}

void meta_delete(MemcacheCall& call) {
  Meta meta;
  if (!read(call, 2, "bCkOq", meta)) {
    return;
  }
  const auto unique = meta.number<std::uint64_t>('C', 0);
  if (!unique) {
    return call.line("CLIENT_ERROR bad token in command line format");
  }
  const std::optional<Item> item = call.items.get(meta.key);
  if (!item) {
    return answer_without(call, meta, "NF");
  }
  if (meta.has('C') && call.unique_of(meta.key) != *unique) {
    return answer_without(call, meta, "EX");
  }
  answer_usual(call, meta, *item);
  call.items.erase(meta.key);
}

/// D is the amount and M the direction. N creates a missing key with that time to live; J is
/// its first value.
void meta_count(MemcacheCall& call) {
  Meta meta;
  if (!read(call, 2, "bcCDJkMNOqtTv", meta)) {
    return;
  }
  const auto delta = meta.number<std::uint64_t>('D', 1);
  const auto first = meta.number<std::uint64_t>('J', 0);
  const auto seconds = meta.number<std::int64_t>('T', 0);
  const auto made = meta.number<std::int64_t>('N', 0);
  const auto unique = meta.number<std::uint64_t>('C', 0);
  const ByteView mode = meta.token('M');
  const bool down = mode == "D" || mode == "d" || mode == "-";
  if (!delta || !first || !seconds || !made || !unique) {
    return call.line("CLIENT_ERROR bad token in command line format");
  }
  if (!down && !mode.empty() && mode != "I" && mode != "i" && mode != "+") {
    return call.line("CLIENT_ERROR invalid mode for ma");
  }
  const std::optional<Item> old = call.get(meta.key);
  if (!old && !meta.has('N')) {
    return answer_without(call, meta, "NF");
  }
  if (old && meta.has('C') && call.unique_of(meta.key) != *unique) {
    return answer_without(call, meta, "EX");
  }
  const std::optional<std::uint64_t> sum = old ? add_to(*old, *delta, !down) : first;
  if (!sum) {
    return call.line("CLIENT_ERROR cannot increment or decrement non-numeric value");
  }
  Bytes text;
  append_integer(text, *sum);
  Item item{.value = text,
            .ends_ms = old ? old->ends_ms : ends_ms_of(meta.seconds_of_new(), call.items)};
  item.flags = old ? old->flags : 0;
  if (old && meta.has('T')) {
    item.ends_ms = ends_ms_of(*seconds, call.items);
  }
  call.items.put(meta.key, item);
  old ? answer_usual(call, meta, item) : answer_item(call, meta, item);
}

}  // namespace

bool is_meta(ByteView name) {
  constexpr std::array<ByteView, 6> names{"mg", "ms", "md", "ma", "mn", "me"};
  return std::ranges::contains(names, name);
}

std::optional<Bytes> meta_key_of(const std::vector<ByteView>& words) {
  const std::size_t first_flag = std::min<std::size_t>(words[0] == "ms" ? 3 : 2, words.size());
  const bool is_encoded =
      std::any_of(words.begin() + static_cast<std::ptrdiff_t>(first_flag), words.end(),
                  [](ByteView flag) { return flag.starts_with('b'); });
  return is_encoded ? from_base64(words[1]) : std::optional{Bytes{words[1]}};
}

void call_meta(MemcacheCall& call) {
  if (call[0] == "mn") {
    call.line("MN");
  } else if (call[0] == "me") {
    call.line("EN");  // there is nothing to tell of an item but what mg tells
  } else if (call[0] == "mg") {
    meta_get(call);
  } else if (call[0] == "ms") {
    meta_set(call);
  } else if (call[0] == "md") {
    meta_delete(call);
  } else if (call[0] == "ma") {
    meta_count(call);
  } else {
    call.line("ERROR");
  }
}

}  // namespace kv::commands
