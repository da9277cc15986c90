#include "common/storage/journal_format.h"

#include <algorithm>

#include "common/core/check.h"
#include "common/wire/checksum.h"
#include "common/wire/fixed.h"

namespace kv::wire {
namespace {

constexpr std::uint32_t version = 2;
constexpr std::size_t unit_blocks = journal_unit_bytes / journal_block_bytes;
constexpr ByteView header_magic = "QTJOURN1";
constexpr std::size_t block_head_bytes = 24;
constexpr std::size_t block_data_bytes = journal_block_bytes - block_head_bytes;
constexpr std::size_t batch_head_bytes = 24;
constexpr std::size_t record_head_bytes = 4;
/// The number of records in the marker of a following segment.
constexpr std::uint32_t records_in_marker = UINT32_MAX;

constexpr std::size_t round_up(std::size_t number, std::size_t unit) {
  return (number + unit - 1) / unit * unit;
}

/// In units of `unit` blocks.
constexpr std::size_t blocks_for(std::size_t record_bytes, std::size_t unit) {
  return round_up((batch_head_bytes + record_bytes + block_data_bytes - 1) / block_data_bytes,
                  unit);
}

/// The longest batch: one record of maximum length, or many short ones.
constexpr std::size_t batch_blocks_max =
    blocks_for(record_head_bytes + record_bytes_max, unit_blocks);
static_assert(journal_batch_bytes_max / journal_block_bytes <= batch_blocks_max);

std::size_t bytes_of(std::span<const Bytes> records) {
  std::size_t bytes = 0;
  for (const Bytes& record : records) {
    bytes += record_head_bytes + record.size();
  }
  return bytes;
}

std::uint64_t checksum_of_block(ByteView block) {
  return checksum(block.substr(8, journal_block_bytes - 8));
}

/// Writes the data areas of consecutive blocks.
class BlockDataWriter {
 public:
  explicit BlockDataWriter(char* blocks) : at_(blocks + block_head_bytes) {}

  void write(ByteView bytes) {
    while (!bytes.empty()) {
      if (left_ == 0) {
        at_ += block_head_bytes;
        left_ = block_data_bytes;
      }
      const std::size_t count = std::min(left_, bytes.size());
      std::memcpy(at_, bytes.data(), count);
      at_ += count;
      left_ -= count;
      bytes.remove_prefix(count);
    }
  }

  /// The blocks' headers are written later.
  void fill_up(const char* end) { std::memset(at_, 0, static_cast<std::size_t>(end - at_)); }

 private:
  char* at_;
  std::size_t left_ = block_data_bytes;
};

std::uint64_t seal_block(char* block, std::uint64_t number, std::uint64_t chain) {
  put_fixed(block + 8, number);
  put_fixed(block + 16, chain);
  const std::uint64_t sum = checksum_of_block({block, journal_block_bytes});
  put_fixed(block, sum);
  return sum;
}

void write_batch_head(BlockDataWriter& writer, std::uint32_t records, std::uint64_t first,
                      std::uint64_t record_bytes, std::uint32_t of_version = version) {
  char head[batch_head_bytes];
  put_fixed(head, of_version);
  put_fixed(head + 4, records);
  put_fixed(head + 8, first);
  put_fixed(head + 16, record_bytes);
  writer.write({head, sizeof head});
}

/// Writes the headers of the blocks at `at`, after `writer` has finished. Returns the checksum of
/// the last one.
std::uint64_t seal(BlockDataWriter& writer, char* at, std::size_t blocks,
                   const JournalPosition& position) {
  writer.fill_up(at + blocks * journal_block_bytes);
  std::uint64_t last = 0;
  for (std::size_t i = 0; i < blocks; ++i) {
    last = seal_block(at + i * journal_block_bytes, position.block + i, position.chain);
  }
  return last;
}

/// Whether all bytes of `block` are `byte`.
bool all_are(char byte, ByteView block) {
  return block.empty() || (block.front() == byte &&
                           std::memcmp(block.data(), block.data() + 1, block.size() - 1) == 0);
}

}  // namespace

Bytes encode_segment_header(const SegmentHeader& header) {
  Bytes block(8, '\0');
  block.append(header_magic);
  append_fixed(block, version);
  append_fixed(block, std::uint32_t{0});
  append_fixed(block, header.journal);
  append_fixed(block, header.bytes);
  append_fixed(block, header.start.block);
  append_fixed(block, header.start.record);
  append_fixed(block, header.start.chain);
  block.resize(journal_block_bytes);
  put_fixed(block.data(), checksum_of_block(block));
  block.resize(journal_unit_bytes);
  return block;
}

Result<SegmentHeader> decode_segment_header(ByteView block) {
  if (block.size() != journal_block_bytes) {
    return Error{"is shorter than a segment's header"};
  }
  if (get_fixed<std::uint64_t>(block, 0) != checksum_of_block(block)) {
    return Error{"the header's checksum does not match"};
  }
  if (block.substr(8, header_magic.size()) != header_magic) {
    return Error{"is not a journal segment"};
  }
  const auto written = get_fixed<std::uint32_t>(block, 16);
  if (written == 0 || written > version) {
    return Error{"has format version " + std::to_string(written) + ", this program reads up to " +
                 std::to_string(version)};
  }
  return SegmentHeader{.journal = get_fixed<std::uint64_t>(block, 24),
                       .bytes = get_fixed<std::uint64_t>(block, 32),
                       .start = {.record = get_fixed<std::uint64_t>(block, 48),
                                 .block = get_fixed<std::uint64_t>(block, 40),
                                 .chain = get_fixed<std::uint64_t>(block, 56)},
                       .version = written};
}

std::size_t journal_batch_bytes(std::span<const Bytes> records) {
  return blocks_for(bytes_of(records), unit_blocks) * journal_block_bytes;
}

void write_journal_batch(char* at, JournalPosition& position, std::span<const Bytes> records) {
  const std::size_t record_bytes = bytes_of(records);
  const std::size_t blocks = blocks_for(record_bytes, unit_blocks);
  check(blocks <= batch_blocks_max);
  BlockDataWriter writer{at};
  write_batch_head(writer, static_cast<std::uint32_t>(records.size()), position.record,
                   record_bytes);
  for (const Bytes& record : records) {
    check(record.size() <= record_bytes_max);
    char length[record_head_bytes];
    put_fixed(length, static_cast<std::uint32_t>(record.size()));
    writer.write({length, sizeof length});
    writer.write(record);
  }
  const std::uint64_t last = seal(writer, at, blocks, position);
  position = {
      .record = position.record + records.size(), .block = position.block + blocks, .chain = last};
}

void write_segment_marker(char* at, JournalPosition position) {
  BlockDataWriter writer{at};
  write_batch_head(writer, records_in_marker, position.record, 0);
  seal(writer, at, unit_blocks, position);
}

Bytes encode_segment_marker_of_version_1(JournalPosition position) {
  Bytes block(journal_block_bytes, '\0');
  BlockDataWriter writer{block.data()};
  write_batch_head(writer, records_in_marker, position.record, 0, 1);
  seal(writer, block.data(), 1, position);
  return block;
}

SegmentReader::SegmentReader(ByteView segment, Extent extent) : segment_(segment) {
  const auto header = decode_segment_header(segment.substr(0, journal_block_bytes));
  if (!header) {
    finish_damaged(0, header.error().message);
    return;
  }
  header_ = *header;
  position_ = header_->start;
  unit_ = header_->version == 1 ? 1 : unit_blocks;
  next_block_ = last_batch_ = unit_;
  const std::size_t unit_bytes = unit_ * journal_block_bytes;
  if ((segment.size() != header_->bytes && extent == Extent::whole) ||
      segment.size() % unit_bytes != 0) {
    finish_damaged(std::min<std::uint64_t>(segment.size(), header_->bytes),
                   "is " + std::to_string(segment.size()) + " bytes long and was made with " +
                       std::to_string(header_->bytes));
    header_.reset();
  } else if (!all_are('\0',
                      segment.substr(journal_block_bytes, unit_bytes - journal_block_bytes))) {
    finish_damaged(journal_block_bytes, "is not empty behind its header");
    header_.reset();
  }
}

std::optional<ByteView> SegmentReader::next() {
  while (!end_ && records_left_ == 0) {
    if (!read_batch()) {
      break;
    }
  }
  if (records_left_ == 0) {
    return std::nullopt;
  }
  const ByteView rest = ByteView{batch_}.substr(batch_at_);
  const auto length = get_fixed<std::uint32_t>(rest, 0);
  batch_at_ += record_head_bytes + length;
  --records_left_;
  return rest.substr(record_head_bytes, length);
}

const SegmentEnd& SegmentReader::end() const {
  check(end_.has_value() && records_left_ == 0);
  return *end_;
}

/// Reads the batch at next_block_ if all its blocks are there. Otherwise judges the end.
bool SegmentReader::read_batch() {
  const std::size_t first = next_block_;
  const std::size_t blocks = blocks_of_batch_at(first);
  if (end_) {
    return false;
  }
  if (blocks == 0 || !gather(first, blocks)) {
    judge_rest(first, blocks);
    return false;
  }
  const auto count = get_fixed<std::uint32_t>(batch_, 4);
  if (count == records_in_marker) {
    end_ = {.offset = first * journal_block_bytes,
            .last_batch = last_batch_ * journal_block_bytes,
            .position = position_,
            .has_marker = true};
    return false;
  }
  if (!check_records(first)) {
    return false;
  }
  records_left_ = count;
  batch_at_ = batch_head_bytes;
  last_batch_ = first;
  batch_position_ = position_;
  next_block_ += blocks;
  position_ = {.record = position_.record + count,
               .block = position_.block + blocks,
               .chain = get_fixed<std::uint64_t>(block_at(next_block_ - 1), 0)};
  return true;
}

/// Whether the batch's records have the stated length, and follow the ones before.
bool SegmentReader::check_records(std::size_t first) {
  const auto count = get_fixed<std::uint32_t>(batch_, 4);
  std::uint64_t left = get_fixed<std::uint64_t>(batch_, 16);
  std::size_t at = batch_head_bytes;
  for (std::uint32_t i = 0; i < count; ++i) {
    const std::uint64_t whole =
        left < record_head_bytes ? 0 : record_head_bytes + get_fixed<std::uint32_t>(batch_, at);
    if (whole == 0 || whole > left) {
      finish_damaged(first * journal_block_bytes, "a batch's records do not fill it");
      return false;
    }
    left -= whole;
    at += whole;
  }
  if (left != 0 || get_fixed<std::uint64_t>(batch_, 8) != position_.record) {
    finish_damaged(first * journal_block_bytes, "a batch does not follow the one before it");
    return false;
  }
  return true;
}

/// How many blocks the batch at `block` has, according to its header; 0 if no batch begins there.
std::size_t SegmentReader::blocks_of_batch_at(std::size_t block) {
  if (block * journal_block_bytes >= segment_.size() || classify(block) != Block::written) {
    return 0;
  }
  const ByteView block_data = block_at(block).substr(block_head_bytes);
  if (const auto written = get_fixed<std::uint32_t>(block_data, 0); written != header_->version) {
    finish_damaged(block * journal_block_bytes, "a batch has format version " +
                                                    std::to_string(written) + ", its segment " +
                                                    std::to_string(header_->version));
    return 0;
  }
  const auto record_bytes = get_fixed<std::uint64_t>(block_data, 16);
  if (record_bytes > segment_.size() - block * journal_block_bytes) {
    finish_damaged(block * journal_block_bytes, "a batch is longer than its segment");
    return 0;
  }
  return blocks_for(record_bytes, unit_);
}

/// Copies the data of `count` blocks to batch_. False if one of them is not as written.
bool SegmentReader::gather(std::size_t first, std::size_t count) {
  if (count > segment_.size() / journal_block_bytes - first) {
    return false;
  }
  batch_.resize(count * block_data_bytes);
  for (std::size_t i = 0; i < count; ++i) {
    if (classify(first + i) != Block::written) {
      return false;
    }
    std::memcpy(batch_.data() + i * block_data_bytes, block_at(first + i).data() + block_head_bytes,
                block_data_bytes);
  }
  return true;
}

SegmentReader::Block SegmentReader::classify(std::size_t block) const {
  const ByteView bytes = block_at(block);
  if (get_fixed<std::uint64_t>(bytes, 0) != checksum_of_block(bytes)) {
    return all_are('\0', bytes)     ? Block::before
           : all_are('\xff', bytes) ? Block::wiped
                                    : Block::rotten;
  }
  const auto number = get_fixed<std::uint64_t>(bytes, 8);
  if (number < header_->start.block) {
    return Block::before;  // from before the segment was reused
  }
  if (number != header_->start.block + block - unit_) {
    return Block::rotten;  // a valid block, but for another position
  }
  return get_fixed<std::uint64_t>(bytes, 16) == position_.chain ? Block::written : Block::foreign;
}

ByteView SegmentReader::block_at(std::size_t block) const {
  return segment_.substr(block * journal_block_bytes, journal_block_bytes);
}

/// Applies the rules of the header comment to the blocks from `tail` on, where no complete batch
/// begins. If its first block is there, `told` is the number of blocks in its header.
void SegmentReader::judge_rest(std::size_t tail, std::size_t told) {
  const std::size_t blocks = segment_.size() / journal_block_bytes;
  const std::size_t batch_end = tail + (told > 0 ? told : batch_blocks_max);
  std::size_t torn_end = tail;
  std::size_t missing = 0;
  for (std::size_t block = tail; block < blocks; ++block) {
    const Block is = classify(block);
    missing += (is == Block::before || is == Block::wiped) && block < batch_end ? 1 : 0;
    if (is == Block::before) {
      continue;
    }
    if (is == Block::rotten) {
      finish_damaged(block * journal_block_bytes, "has neither its old nor its new content");
      return;
    }
    if (is == Block::foreign || block >= batch_end) {
      finish_damaged(tail * journal_block_bytes,
                     "is missing, although later data is there, at offset " +
                         std::to_string(block * journal_block_bytes));
      return;
    }
    torn_end = block + 1;
  }
  if (torn_end > tail && missing == 0) {
    finish_damaged(tail * journal_block_bytes, "a whole batch is there but cannot be read");
    return;
  }
  end_ = {.verdict = torn_end > tail ? SegmentVerdict::torn : SegmentVerdict::whole,
          .offset = tail * journal_block_bytes,
          .torn_bytes = (torn_end - tail) * journal_block_bytes,
          .last_batch = last_batch_ * journal_block_bytes,
          .position = position_,
          .what = {}};
}

void SegmentReader::finish_damaged(std::size_t offset, std::string what) {
  records_left_ = 0;
  end_ = {.verdict = SegmentVerdict::damaged,
          .offset = offset,
          .torn_bytes = 0,
          .last_batch = offset,
          .position = position_,
          .what = std::move(what)};
}

}  // namespace kv::wire
