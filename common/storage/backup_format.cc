#include "common/storage/backup_format.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "common/core/check.h"
#include "common/core/varint.h"
#include "common/store/backup/snapshot_chunk.h"
#include "common/wire/checksum.h"
#include "common/wire/fields.h"
#include "common/wire/fixed.h"

namespace kv::wire {
namespace {

constexpr ByteView backup_magic = "QTBACKUP";
constexpr std::size_t backup_preamble_bytes = backup_magic.size() + 4;
constexpr std::size_t backup_frame_head_bytes = 5;  // kind, length

enum class BackupKind : char { head = 'H', chunk = 'P', end = 'E' };

struct BackupFrame {
  BackupKind kind;
  Bytes body;
};

struct BackupEnd {
  std::uint64_t chunks = 0;

  static void fields(auto& self, auto& visit) { visit("pieces", self.chunks); }
};

Bytes backup_frame(BackupKind kind, ByteView body, std::uint64_t& chain) {
  check(body.size() <= backup_body_bytes_max);
  Bytes frame(1, static_cast<char>(kind));
  append_fixed(frame, static_cast<std::uint32_t>(body.size()));
  frame += body;
  chain = checksum(frame, chain);
  append_fixed(frame, chain);
  return frame;
}

/// Reads a file from its beginning, and verifies the checksums.
class BackupCursor {
 public:
  explicit BackupCursor(const ReadBytes& read) : read_(read) {}

  Result<> read_preamble() {
    const Result<Bytes> bytes = read_(0, backup_preamble_bytes);
    if (!bytes) {
      return bytes.error();
    }
    if (bytes->size() < backup_preamble_bytes || !bytes->starts_with(backup_magic)) {
      return Error{bytes->empty() ? "is empty" : "is not a Quintet backup"};
    }
    const auto version = get_fixed<std::uint32_t>(*bytes, backup_magic.size());
    if (version != backup_format_version) {
      return Error{"has format version " + std::to_string(version) +
                   ", and this program reads only " + std::to_string(backup_format_version) +
                   ": it is damaged, or needs a newer version of Quintet"};
    }
    chain_ = checksum(*bytes);
    offset_ = bytes->size();
    return {};
  }

  Result<BackupFrame> next() {
    frame_offset_ = offset_;
    const Result<Bytes> head = take(backup_frame_head_bytes);
    if (!head) {
      return head.error();
    }
    const auto length = get_fixed<std::uint32_t>(*head, 1);
    if (length > backup_body_bytes_max) {
      return damaged("is too long");
    }
    Result<Bytes> rest = take(length + sizeof chain_);
    if (!rest) {
      return rest.error();
    }
    const auto said = get_fixed<std::uint64_t>(*rest, length);
    rest->resize(length);
    chain_ = checksum(*head + *rest, chain_);
    if (said != chain_) {
      return damaged("does not match its checksum");
    }
    return BackupFrame{.kind = static_cast<BackupKind>(head->front()), .body = std::move(*rest)};
  }

  Result<> expect_no_more() const {
    const Result<Bytes> more = read_(offset_, 1);
    if (!more) {
      return more.error();
    }
    return more->empty() ? Result<>{} : damaged("ends the backup, but more bytes follow");
  }

  /// `what` is said of the latest frame.
  Error damaged(const std::string& what) const {
    return {"is damaged: the frame at byte " + std::to_string(frame_offset_) + " " + what};
  }
  std::uint64_t offset() const { return offset_; }
  std::uint64_t chain() const { return chain_; }

 private:
  Result<Bytes> take(std::size_t count) {
    Result<Bytes> bytes = read_(offset_, count);
    if (bytes && bytes->size() < count) {
      return Error{"is cut off or damaged: it ends at byte " +
                   std::to_string(offset_ + bytes->size()) + ", before the end of the backup"};
    }
    offset_ += count;
    return bytes;
  }

  const ReadBytes& read_;
  std::uint64_t offset_ = 0;
  std::uint64_t frame_offset_ = 0;
  std::uint64_t chain_ = 0;
};

/// Reads the frames after the head. They must hold what that says.
Result<> read_backup_chunks(BackupCursor& cursor, BackupSummary& summary, const OnChunk& on_chunk) {
  const BackupMoment& moment = summary.head.moment;
  BackupMoment found{.time_ms = moment.time_ms, .revision = moment.revision};
  const auto count = [&found](ByteView key, ByteView /*value*/, Revision revision) {
    ++found.entries;
    found.items += parts_of(key).space == KeySpace::item ? 1 : 0;
    found.revision = std::max(found.revision, revision);
  };
  const auto record_time = [&summary](ByteView state) {
    summary.last_write_ms = std::max(summary.last_write_ms, read_varint(state).value_or(0));
    return true;
  };
  for (std::uint64_t chunks = 0;; ++chunks) {
    const Result<BackupFrame> frame = cursor.next();
    if (!frame) {
      return frame.error();
    }
    if (frame->kind == BackupKind::end) {
      const std::optional<BackupEnd> end = decode<BackupEnd>(frame->body);
      return end && end->chunks == chunks && found == moment
                 ? cursor.expect_no_more()
                 : cursor.damaged("ends a backup with other entries than its head names");
    }
    if (frame->kind != BackupKind::chunk || !read_snapshot_chunk(frame->body, count, record_time)) {
      return cursor.damaged("is not a chunk of a store");
    }
    on_chunk(frame->body);
  }
}

}  // namespace

Bytes BackupWriter::head(const BackupHead& head) {
  Bytes preamble{backup_magic};
  append_fixed(preamble, backup_format_version);
  checksum_ = checksum(preamble);
  return preamble + backup_frame(BackupKind::head, encode(head), checksum_);
}

Bytes BackupWriter::chunk(ByteView entries) {
  ++chunks_;
  return backup_frame(BackupKind::chunk, entries, checksum_);
}

Bytes BackupWriter::end() {
  return backup_frame(BackupKind::end, encode(BackupEnd{chunks_}), checksum_);
}

Result<BackupSummary> read_backup(const ReadBytes& read, const OnChunk& on_chunk) {
  BackupCursor cursor{read};
  if (const Result<> known = cursor.read_preamble(); !known) {
    return known.error();
  }
  const Result<BackupFrame> first = cursor.next();
  if (!first) {
    return first.error();
  }
  const std::optional<BackupHead> head = decode<BackupHead>(first->body);
  if (first->kind != BackupKind::head || !head || head->feature_level < first_feature_level) {
    return cursor.damaged("is not a valid backup header");
  }
  if (head->feature_level > newest_feature_level) {
    return Error{"is of feature level " + std::to_string(head->feature_level) +
                 ", and this program supports only " + std::to_string(newest_feature_level) +
                 ": use a newer version of Quintet"};
  }
  BackupSummary summary{.head = *head};
  if (const Result<> whole = read_backup_chunks(cursor, summary, on_chunk); !whole) {
    return whole.error();
  }
  summary.bytes = cursor.offset();
  summary.checksum = cursor.chain();
  return summary;
}

}  // namespace kv::wire
