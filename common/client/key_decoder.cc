#include "common/client/key_decoder.h"

#include <string_view>
#include <utility>

namespace kv::client {
namespace {

/// `sequence` is complete, without its Esc: "[A", "OH", "[3~", or with Ctrl or Alt "[1;5D".
Key key_of_sequence(std::string_view sequence) {
  const bool modified = sequence.contains(';');
  if (sequence.starts_with("[[")) {
    return unknown_key;
  }
  switch (sequence.back()) {
    case 'A':
      return ctrl('P');
    case 'B':
      return ctrl('N');
    case 'C':
      return modified ? with_alt | 'f' : ctrl('F');
    case 'D':
      return modified ? with_alt | 'b' : ctrl('B');
    case 'H':
      return ctrl('A');
    case 'F':
      return ctrl('E');
    default:
      break;
  }
  if (sequence == "[1~" || sequence == "[7~") {
    return ctrl('A');
  }
  if (sequence == "[4~" || sequence == "[8~") {
    return ctrl('E');
  }
  return sequence == "[3~" ? delete_key : unknown_key;
}

}  // namespace

std::optional<Key> KeyDecoder::feed(char typed) {
  const auto byte = static_cast<unsigned char>(typed);
  if (!sequence_.empty() && byte >= ' ' && byte < 0x7f) {
    return continue_sequence(byte);
  }
  sequence_.clear();  // no sequence has this byte, so it is a key of its own
  const Key prefix = std::exchange(prefix_, 0);
  if (prefix == quoted_key) {
    return quoted_key | byte;
  }
  if (byte == ctrl('[')) {
    prefix_ = with_alt;
  } else if (prefix == with_alt && (byte == '[' || byte == 'O')) {
    sequence_ = typed;
  } else if (prefix != 0 && byte != '\n' && byte < 0x80) {
    return prefix | (byte >= 'A' && byte <= 'Z' ? byte - 'A' + 'a' : byte);
  } else if (byte == ctrl('V') || byte == ctrl('X')) {
    prefix_ = byte == ctrl('V') ? quoted_key : with_ctrl_x;
  } else {
    return byte;
  }
  return std::nullopt;
}

/// ECMA-48: a sequence ends with a byte from @ on. The Linux console sends F1 as Esc [ [ A.
std::optional<Key> KeyDecoder::continue_sequence(unsigned char byte) {
  sequence_ += static_cast<char>(byte);
  if ((byte < '@' || sequence_ == "[[") && sequence_.size() < sequence_bytes_max) {
    return std::nullopt;
  }
  return key_of_sequence(std::exchange(sequence_, {}));
}

}  // namespace kv::client
