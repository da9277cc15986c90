#include "tools/copy/resp_client_codec.h"

#include <algorithm>
#include <utility>

#include "common/core/number_text.h"
#include "common/wire/text/resp_reader.h"
#include "common/wire/text/resp_writer.h"

namespace kv::copy {

Requests& Requests::add(std::initializer_list<ByteView> words,
                        std::span<const ByteView> more_words) {
  wire::RespWriter{bytes_}.bulks(words, more_words);
  ++count_;
  return *this;
}

Result<> RespAnswerReader::feed(ByteView bytes) {
  bool is_resp = true;
  while (is_resp && !bytes.empty()) {
    if (bulk_missing_ > 0) {
      is_resp = take_bulk_bytes(bytes);
      continue;
    }
    const std::size_t taken = std::min(bytes.find('\n'), bytes.size() - 1) + 1;
    line_.append(bytes.substr(0, taken));
    bytes.remove_prefix(taken);
    is_resp = line_.size() <= line_bytes_max && ByteView{"+-:$*"}.contains(line_[0]);
    if (is_resp && line_.ends_with('\n')) {
      is_resp = take_line(line_);
      line_.clear();
    }
  }
  return is_resp ? Result<>{} : Error{"does not answer in Redis's protocol"};
}

bool RespAnswerReader::take_line(ByteView line) {
  using enum RespAnswer::Kind;
  const wire::RespPart part = wire::read_resp_line(line);
  if (!part.is_whole() || (part.mark == '*' && open_.size() == depth_max)) {
    return false;
  }
  if (part.mark == '+' || part.mark == '-') {
    complete({.kind = part.mark == '+' ? status : error, .text = Bytes{part.text}});
  } else if (part.mark == ':') {
    const std::optional<std::int64_t> number = wire::integer_of(part.text);
    if (!number) {
      return false;
    }
    complete({.kind = integer, .number = *number});
  } else if (part.length < 0) {
    complete({.kind = null});
  } else if (part.mark == '$') {
    bulk_ = {.kind = bulk, .number = part.length};
    bulk_missing_ = static_cast<std::uint64_t>(part.length) + 2;
  } else if (part.length == 0) {
    complete({.kind = array});
  } else {
    open_.push_back({.array = {.kind = array}, .missing = part.length});
  }
  return true;
}

bool RespAnswerReader::take_bulk_bytes(ByteView& bytes) {
  if (bulk_missing_ > 2) {
    const auto length = static_cast<std::size_t>(bulk_.number);
    const std::size_t wanted = length <= bulk_bytes_max ? length : cut_bytes;
    const ByteView part = bytes.substr(0, bulk_missing_ - 2);
    bulk_.text.reserve(wanted);
    bulk_.text.append(part.substr(0, wanted - bulk_.text.size()));
    bulk_missing_ -= part.size();
    bytes.remove_prefix(part.size());
    return true;
  }
  if (bytes[0] != (bulk_missing_ == 2 ? '\r' : '\n')) {
    return false;
  }
  bytes.remove_prefix(1);
  if (--bulk_missing_ == 0) {
    complete(std::exchange(bulk_, {}));
  }
  return true;
}

/// Also completes the arrays that it ends.
void RespAnswerReader::complete(RespAnswer answer) {
  using enum RespAnswer::Kind;
  kept_bytes_ += sizeof answer + answer.text.size();
  const bool is_within_limit = kept_bytes_ <= kept_bytes_max;
  while (!open_.empty()) {
    if (is_within_limit) {
      open_.back().array.elements.push_back(std::move(answer));
    }
    if (--open_.back().missing > 0) {
      return;
    }
    answer = std::move(open_.back().array);
    open_.pop_back();
  }
  const bool is_dropped = !is_within_limit && (answer.kind == bulk || answer.kind == array);
  answers_.push_back(is_dropped ? RespAnswer{.kind = dropped} : std::move(answer));
}

}  // namespace kv::copy
