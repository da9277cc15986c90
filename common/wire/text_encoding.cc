#include "common/wire/text_encoding.h"

#include <algorithm>

#include <boost/locale/utf.hpp>

#include "common/core/utf8.h"

namespace kv::wire {

ByteView TextDecoder::decode(ByteView chunk) {
  if (encoding_ == Encoding::unknown && !chunk.empty()) {
    encoding_ = Encoding::utf8;
    if (chunk.starts_with("\xff\xfe") || chunk.starts_with("\xfe\xff")) {
      encoding_ = chunk[0] == '\xff' ? Encoding::utf16_little : Encoding::utf16_big;
      chunk.remove_prefix(2);
    } else if (chunk.starts_with("\xef\xbb\xbf")) {
      chunk.remove_prefix(3);
    }
  }
  if (encoding_ == Encoding::utf8) {
    return chunk;
  }
  undecoded_ += chunk;
  const std::size_t high = encoding_ == Encoding::utf16_little ? 1 : 0;
  std::u16string units(undecoded_.size() / 2, 0);
  for (std::size_t i = 0; i < units.size(); ++i) {
    units[i] = static_cast<char16_t>(static_cast<unsigned char>(undecoded_[2 * i + high]) << 8 |
                                     static_cast<unsigned char>(undecoded_[2 * i + 1 - high]));
  }
  // utf_to_utf() would drop half a surrogate pair, and with it the next character or line end.
  namespace utf = boost::locale::utf;
  decoded_.clear();
  for (auto at = units.begin();;) {
    auto end = at;
    const utf::code_point code = utf::utf_traits<char16_t>::decode(end, units.end());
    if (code == utf::incomplete) {
      undecoded_.erase(0, 2 * static_cast<std::size_t>(at - units.begin()));
      return decoded_;
    }
    append_utf8(decoded_, code == utf::illegal ? replacement_character : code);
    at = code == utf::illegal ? at + 1 : end;
  }
}

Bytes plain_text(ByteView file) {
  Bytes text{TextDecoder{}.decode(file)};
  if (!text.contains('\n')) {
    std::ranges::replace(text, '\r', '\n');  // the old line end of Macs
  }
  return text;
}

}  // namespace kv::wire
