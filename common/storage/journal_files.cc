#include "common/storage/journal_files.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <utility>

#include "common/core/check.h"

namespace kv::storage {
namespace {

using Names = std::vector<std::string>;

constexpr std::string_view advice_on_damage =
    "; acknowledged records may be lost, so this replica must not continue with its ID: move its "
    "directory away and let it join again as a new member";

Error damage(const std::string& path, std::uint64_t offset, std::string_view what) {
  return {fmt::format("journal: {} at offset {} {}{}", path, offset, what, advice_on_damage)};
}

std::string without_advice(const Error& error) {
  return error.message.substr(0, error.message.rfind(advice_on_damage));
}

/// Reads the segment's header and length.
Result<SegmentFile> read_header(const JournalDirectory& directory, const std::string& path) {
  std::unique_ptr<File> file;
  std::uint64_t bytes = 0;
  Bytes block;
  auto error = directory.disk().open(path, Disk::Open::read, file);
  error = error ? error : file->size(bytes);
  error = error ? error : file->read_at(0, wire::journal_block_bytes, block);
  if (error) {
    return journal_error("read", path, error);
  }
  const auto header = wire::decode_segment_header(block);
  if (!header) {
    return damage(path, 0, header.error().message);
  }
  return SegmentFile{.path = path,
                     .header = *header,
                     .trimmed_bytes = header->bytes - std::min(header->bytes, bytes)};
}

/// The last unit of a segment whose batches end at `position`.
Bytes marker_at(const wire::JournalPosition& position) {
  Bytes marker(wire::journal_unit_bytes, '\0');
  wire::write_segment_marker(marker.data(), position);
  return marker;
}

/// A companion that is a word, such as `owner`, does not stand for `owners.txt` or `owner.txt`.
bool is_named_by(std::string_view name, std::string_view companion) {
  const auto is_letter = [](char each) { return each >= 'a' && each <= 'z'; };
  if (!name.starts_with(companion) || name == companion || companion.empty()) {
    return name == companion;
  }
  const char next = name[companion.size()];
  return !is_letter(companion.back()) || !(is_letter(next) || next == '.');
}

/// The first segment is created before any other file. So a companion without a segment shows that
/// the journal was lost.
Result<> refuse_companions(const JournalDirectory& directory, const Names& names,
                           const Names& companions) {
  for (const std::string& name : names) {
    if (std::ranges::any_of(companions,
                            [&](const auto& begins) { return is_named_by(name, begins); })) {
      return Error{fmt::format(
          "journal: {} has {}, but the journal's files ({}…) are gone, and with them acknowledged "
          "writes: put them back, or all of the directory as it was when this replica last ended; "
          "if they are lost, move the directory away and let this replica join again as a new "
          "member",
          directory.path(), name, segment_prefix)};
    }
  }
  return {};
}

}  // namespace

// --- opening -------------------------------------------------------------------------------------

Result<JournalFiles> JournalFiles::open(const JournalDirectory& directory, const Options& options) {
  check(options.segment_bytes % wire::journal_unit_bytes == 0);
  check(options.first_segment_bytes % wire::journal_unit_bytes == 0);
  Disk& disk = directory.disk();
  if (const auto error = disk.make_directory(directory.path())) {
    return journal_error("make", directory.path(), error);
  }
  auto lock = disk.lock(directory.path_of("lock"));
  if (!lock) {
    return Error{
        fmt::format("journal: {} is in use by another process, or {} cannot be written: "
                    "give each replica its own directory with --data",
                    directory.path(), directory.path_of("lock"))};
  }
  Names names;
  if (const auto error = disk.list(directory.path(), names)) {
    return journal_error("read", directory.path(), error);
  }
  auto found = find_segments(directory, names);
  if (!found) {
    return found.error();
  }
  JournalFiles files{directory, options, std::move(*found), std::move(lock)};
  if (files.segments_.empty()) {
    const auto is_new = refuse_companions(directory, names, options.companions);
    if (const auto begun = is_new ? files.begin_first_segment() : is_new; !begun) {
      return begun.error();
    }
  }
  return files;
}

/// Reads the headers of the segments among `names`. The journal begins after the last damaged one.
Result<JournalFiles::Found> JournalFiles::find_segments(const JournalDirectory& directory,
                                                        const Names& names) {
  Found found;
  SegmentList& segments = found.segments;
  for (const std::string& name : names) {
    if (!name.starts_with(segment_prefix)) {
      continue;
    }
    const std::string path = directory.path_of(name);
    auto segment = read_header(directory, path);
    if (!segment && (may_pass(segment.error().code) || !is_numbered_name(name, segment_prefix))) {
      return segment.error();
    }
    if (!segment) {
      segments = {};
      found.damage = segment.error();
      continue;
    }
    if (directory.segment_path(segment->header.start.block) != path) {
      return damage(path, 0, "belongs under another name");
    }
    if (found.id.value_or(segment->header.journal) != segment->header.journal) {
      return damage(path, 0, "belongs to another journal");
    }
    found.id = segment->header.journal;
    segments.add(std::move(*segment));
  }
  if (segments.empty() && found.damage) {
    return *found.damage;
  }
  return found;
}

JournalFiles::JournalFiles(const JournalDirectory& directory, const Options& options, Found found,
                           std::unique_ptr<DirectoryLock> lock)
    : directory_(directory),
      lock_(std::move(lock)),
      id_(found.id.value_or(options.id)),
      sizes_(options.first_segment_bytes, options.segment_bytes),
      segments_(std::move(found.segments)),
      damage_(std::move(found.damage)),
      writer_(directory, id_, options.first_record),
      spares_(directory, sizes_.bytes_max()) {}

Result<> JournalFiles::begin_first_segment() {
  auto spare = spares_.make(sizes_.first_bytes());
  if (!spare) {
    return spare.error();
  }
  const auto first = writer_.begin_segment(*spare, {});
  if (!first) {
    return first.error();
  }
  segments_.add(*first);
  return {};
}

void JournalFiles::close() {
  writer_.close();
  lock_.reset();
}

// --- recovery ------------------------------------------------------------------------------------

/// It changes no file until it has read all that it needs. So a refused start destroys nothing.
Result<JournalFiles::Recovery> JournalFiles::recover(std::uint64_t from,
                                                     const OnRecord& on_record) {
  if (from < segments_.first_record()) {
    return damage_.value_or(Error{fmt::format(
        "journal: {} begins at record {} but is needed from record {} on: the snapshot for the "
        "earlier records is missing or damaged; let this replica join again as a new member, or "
        "restore a backup",
        directory_.path(), segments_.first_record(), from)});
  }
  Recovery recovery;
  auto open_ends = read_needed_segments(from, on_record, recovery);
  if (!open_ends) {
    return open_ends.error();
  }
  if (const std::uint64_t end = open_ends->back().end.position.record; end < from) {
    return Error{
        fmt::format("journal: {} ends at record {}, before the snapshot at record {}: its "
                    "end is lost; let this replica join again as a new member",
                    directory_.path(), end, from)};
  }
  recovery.torn_bytes = open_ends->back().end.torn_bytes;
  recovery.damage = damage_ ? std::optional{without_advice(*damage_)} : std::nullopt;
  Result<> done = remove_leftovers();  // first, because the repairs may need their space
  done = done ? repair(*open_ends) : done;
  return done ? Result<Recovery>{recovery} : done.error();
}

/// Returns the segments that end without a marker. The last segment is always one of them.
Result<std::vector<JournalFiles::ReadSegment>> JournalFiles::read_needed_segments(
    std::uint64_t from, const OnRecord& on_record, Recovery& recovery) {
  // A segment that ends just at `from` is read too, because it may lack its marker.
  const std::vector<SegmentFile> needed =
      segments_.from(from > segments_.first_record() ? from - 1 : from);
  std::vector<ReadSegment> open_ends;
  for (const SegmentFile& segment : needed) {
    const SegmentFile* const next = &segment == &needed.back() ? nullptr : &segment + 1;
    bool is_spare_copy = next != nullptr && from > 0 && next->header.start.record == from;
    const auto pass_on = [&](ByteView record) {
      is_spare_copy = false;
      on_record(record);
    };
    auto read = recover_segment(segment, next, from, pass_on, recovery);
    if (!read && (!is_spare_copy || may_pass(read.error().code))) {
      return read.error();
    }
    if (!read) {
      damage_ = read.error();
      segments_.take_before(from);
      open_ends.clear();
    } else if (!read->end.has_marker) {
      open_ends.push_back(std::move(*read));
    }
  }
  return open_ends;
}

Result<JournalFiles::ReadSegment> JournalFiles::recover_segment(const SegmentFile& segment,
                                                                const SegmentFile* next,
                                                                std::uint64_t from,
                                                                const OnRecord& on_record,
                                                                Recovery& recovery) {
  std::unique_ptr<File> file;
  std::uint64_t bytes = 0;
  Bytes content;
  auto error = directory_.disk().open(segment.path, Disk::Open::read, file);
  error = error ? error : file->size(bytes);
  error = error ? error : file->read_at(0, static_cast<std::size_t>(bytes), content);
  if (error) {
    return journal_error("read", segment.path, error);
  }
  const bool last = next == nullptr;
  if (!last && segment.trimmed_bytes > 0 && content.ends_with(marker_at(next->header.start))) {
    content.resize(static_cast<std::size_t>(segment.header.bytes));  // see trim()
  }
  wire::SegmentReader reader{content};
  std::uint64_t record = segment.header.start.record;
  std::optional<std::uint64_t> begin;  // of the batches that were passed on
  while (const auto body = reader.next()) {
    if (record == reader.batch_position().record) {
      bookmark(reader.batch_position());
    }
    if (record++ >= from) {
      begin = begin.value_or(reader.batch_offset());
      on_record(*body);
    }
  }
  const wire::SegmentEnd& end = reader.end();
  if (end.verdict == wire::SegmentVerdict::damaged) {
    return damage(segment.path, end.offset, end.what);
  }
  if (last && end.has_marker) {
    return damage(segment.path, end.offset, "is not the last segment, but those after it are gone");
  }
  if (!last && next->header.start != end.position) {  // a torn end was dropped before `next` began
    return damage(next->path, 0,
                  fmt::format("does not follow the segment before it, which ends at record {}",
                              end.position.record));
  }
  recovery.bytes += end.offset - begin.value_or(end.offset);
  const auto batch_bytes = static_cast<std::size_t>(last ? end.offset - end.last_batch : 0);
  return ReadSegment{segment, end,
                     content.substr(static_cast<std::size_t>(end.last_batch), batch_bytes)};
}

/// Removes the spares of earlier runs, and the segments that damage has cut off from the journal.
Result<> JournalFiles::remove_leftovers() const {
  Names names;
  if (const auto error = directory_.disk().list(directory_.path(), names)) {
    return journal_error("read", directory_.path(), error);
  }
  for (const std::string& name : names) {
    const std::string path = directory_.path_of(name);
    const bool is_cut_off = is_numbered_name(name, segment_prefix) && path < segments_.front().path;
    if (!is_cut_off && !is_name_of_spare(name)) {
      continue;
    }
    if (const auto error = directory_.disk().remove(path)) {
      return journal_error("remove", path, error);
    }
  }
  return {};
}

/// The writer continues the last of them. The others lack their marker, because a crash came before
/// it, or because an older release wrote none.
Result<> JournalFiles::repair(const std::vector<ReadSegment>& open_ends) {
  for (const ReadSegment& read : open_ends) {
    std::unique_ptr<File> file;
    auto error = directory_.disk().open(read.segment.path, Disk::Open::write, file);
    if (!error && &read == &open_ends.back()) {
      error = make_end_durable(*file, read);
      writer_.resume(read.segment, std::move(file), read.end);
    } else if (!error) {
      error = mark_that_another_follows(directory_, *file, read.segment, read.end.position);
    }
    if (error) {
      return journal_error("write", read.segment.path, error);
    }
  }
  return {};
}

/// Makes sure that the end of the last segment is on the disk. The last batch may exist only in the
/// page cache, if its sync failed before the restart. Then it was never acknowledged, and it is
/// written again.
std::error_code JournalFiles::make_end_durable(File& file, const ReadSegment& read) const {
  const auto& [segment, end, batch] = read;
  std::error_code error;
  if (directory_.syncs() && !batch.empty()) {
    Bytes on_disk;
    error = file.read_synced(end.last_batch, batch.size(), on_disk);
    if (!error && on_disk != batch) {
      error = file.write_at(end.last_batch, batch);
    }
  }
  if (!error && end.torn_bytes > 0 && segment.has_current_format()) {
    error = file.write_at(end.offset, Bytes(static_cast<std::size_t>(end.torn_bytes), '\0'));
  }
  error = error ? error : directory_.sync(file);
  return error ? error : directory_.sync_names();
}

// --- reading again -------------------------------------------------------------------------------

Result<> JournalFiles::read(const SegmentList& segments, Range range,
                            const OnRecord& on_record) const {
  if (range.from < segments.first_record()) {
    return Error{fmt::format("journal: {} no longer has record {}", directory_.path(), range.from)};
  }
  const std::vector<SegmentFile> needed = segments.from(range.from);
  for (std::size_t i = 0; i + 1 < needed.size(); ++i) {
    const Range all{.from = range.from,
                    .until = needed[i + 1].header.start.record,
                    .last_bytes = needed[i].header.bytes};
    if (auto done = read_segment(needed[i], all, on_record); !done) {
      return done;
    }
  }
  return read_segment(needed.back(), range, on_record);
}

/// Reads one part between bookmarks at a time. Each part gets a header, so that SegmentReader
/// accepts it.
Result<> JournalFiles::read_segment(const SegmentFile& segment, Range range,
                                    const OnRecord& on_record) const {
  std::unique_ptr<File> file;
  if (const auto error = directory_.disk().open(segment.path, Disk::Open::read, file)) {
    return journal_error("read", segment.path, error);
  }
  const std::vector<wire::JournalPosition>& bookmarks = segment.bookmarks;
  Bytes content;
  for (std::size_t i = 0; i <= bookmarks.size(); ++i) {
    const bool is_last = i == bookmarks.size();
    const wire::JournalPosition& start = i == 0 ? segment.header.start : bookmarks[i - 1];
    const std::uint64_t until = is_last ? range.until : std::min(range.until, bookmarks[i].record);
    if (until <= std::max(range.from, start.record)) {
      continue;
    }
    const std::uint64_t begin = segment.offset_of(start) - wire::journal_unit_bytes;
    const std::uint64_t end = is_last ? range.last_bytes : segment.offset_of(bookmarks[i]);
    if (const auto error = file->read_at(begin, static_cast<std::size_t>(end - begin), content)) {
      return journal_error("read", segment.path, error);
    }
    if (i > 0) {
      content.replace(
          0, wire::journal_unit_bytes,
          wire::encode_segment_header({.journal = id_, .bytes = end - begin, .start = start}));
    }
    wire::SegmentReader reader{content, wire::SegmentReader::Extent::beginning};
    for (std::uint64_t record = start.record; record < until; ++record) {
      const auto body = reader.next();
      if (!body) {
        return damage(segment.path, begin + reader.end().offset,
                      fmt::format("ends before record {}", range.until));
      }
      if (record >= range.from) {
        on_record(*body);
      }
    }
  }
  return {};
}

// --- trimming ------------------------------------------------------------------------------------

/// The header keeps its length, because a loss of power could wipe it during a write. So the file
/// is shorter than its header says. Recovery accepts that only because it ends with the marker.
Result<> JournalFiles::trim(const SegmentFile& segment, const wire::JournalPosition& end) const {
  std::unique_ptr<File> file;
  Bytes unit;
  auto error = directory_.disk().open(segment.path, Disk::Open::write, file);
  error = error ? error : file->read_synced(segment.offset_of(end), wire::journal_unit_bytes, unit);
  if (!error && unit == marker_at(end)) {
    error = file->resize(segment.file_bytes());
    error = error ? error : directory_.sync(*file);
  }
  return error == std::errc::not_supported ? Result<>{}
                                           : journal_result("trim", segment.path, error);
}

}  // namespace kv::storage
