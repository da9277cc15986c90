// What a journal does before its threads start: it reads and checks the existing segments.
#include <algorithm>
#include <optional>
#include <utility>

#include "common/core/check.h"
#include "common/host/journal_state.h"

namespace kv::host {
namespace {

using wire::SegmentVerdict;

std::string damage(const std::string& path, std::uint64_t offset, const std::string& what) {
  return "journal: " + path + " at offset " + std::to_string(offset) + " " + what +
         "; acknowledged records may be lost, so this replica must not continue with its ID: "
         "move " +
         "its directory away and let it join again as a new member";
}

}  // namespace

bool Journal::State::open(std::string& why) {
  const std::string& directory = options.directory;
  if (const auto error = disk.make_directory(directory)) {
    why = failed("make", directory, error);
    return false;
  }
  directory_lock = disk.lock(path_of("lock"));
  if (!directory_lock) {
    why = "journal: " + directory + " is in use by another process, or " + path_of("lock") +
          " cannot be written: give each replica its own directory with --data";
    return false;
  }
  std::vector<std::string> names;
  if (const auto error = disk.list(directory, names)) {
    why = failed("read", directory, error);
    return false;
  }
  for (const std::string& name : names) {
    if (name.starts_with(spare_prefix)) {
      if (const auto error = disk.remove(path_of(name))) {
        why = failed("remove", path_of(name), error);
        return false;
      }
    }
  }
  return read_headers(names, why);
}

bool Journal::State::read_headers(const std::vector<std::string>& names, std::string& why) {
  for (const std::string& name : names) {
    if (!name.starts_with(segment_prefix)) {
      continue;
    }
    const std::string path = path_of(name);
    std::unique_ptr<File> segment;
    Bytes block;
    auto error = disk.open(path, Disk::Open::read, segment);
    if (!error) {
      error = segment->read_at(0, wire::journal_block_bytes, block);  // reports all other errors
    }
    if (error) {
      why = failed("read", path, error);
      return false;
    }
    std::string what;
    const auto header = wire::decode_segment_header(block, what);
    if (!header || segment_name(header->start.block) != name) {
      why = damage(path, 0, header ? "belongs under another name" : what);
      return false;
    }
    if (!segments.empty() && header->journal != journal_id) {
      why = damage(path, 0, "belongs to another journal");
      return false;
    }
    journal_id = header->journal;
    segments.push_back({path, *header});
  }
  return !segments.empty() || begin_first_segment(names, why);
}

/// Creates the first segment before any other file is in the directory. So if there are other files
/// but no journal, the journal was lost.
bool Journal::State::begin_first_segment(const std::vector<std::string>& names, std::string& why) {
  for (const std::string& name : names) {
    if (std::ranges::any_of(options.companions,
                            [&](const auto& begins) { return name.starts_with(begins); })) {
      why = "journal: " + options.directory + " has " + name + ", but the journal's files (" +
            std::string{segment_prefix} + "…) are gone, and with them acknowledged writes: put " +
            "them back, or all of the directory as it was when this replica last ended; if they " +
            "are lost, move the directory away and let this replica join again as a new member";
      return false;
    }
  }
  journal_id = options.id;
  place = {.record = 0, .block = 1, .chain = journal_id};
  if (const auto error = make_spare()) {
    why = failed("make a segment in", options.directory, error);
    return false;
  }
  const auto fatal = std::exchange(options.fatal, [&why](const std::string& what) { why = what; });
  const bool begun = begin_segment(std::move(*std::exchange(spare, nullptr)));
  options.fatal = fatal;
  return begun;
}

bool Journal::State::recover(std::uint64_t from, const std::function<void(ByteView)>& on_record,
                             std::string& why) {
  if (from < segments.front().header.start.record) {
    why = "journal: " + options.directory + " begins at record " +
          std::to_string(segments.front().header.start.record) + " but is needed from record " +
          std::to_string(from) +
          " on: the snapshot for the earlier records is missing or damaged; " +
          "let this replica join again as a new member";
    return false;
  }
  std::size_t first = 0;
  while (first + 1 < segments.size() && segments[first + 1].header.start.record <= from) {
    ++first;
  }
  place = segments[first].header.start;
  for (std::size_t i = first; i < segments.size(); ++i) {
    if (!recover_segment(i, from, on_record, why)) {
      return false;
    }
  }
  if (place.record < from) {
    why = "journal: " + options.directory + " ends at record " + std::to_string(place.record) +
          ", before the snapshot at record " + std::to_string(from) + ": its end is lost; let " +
          "this replica join again as a new member";
    return false;
  }
  handed_over = place.record;
  durable = place.record;
  start_threads();
  return true;
}

bool Journal::State::recover_segment(std::size_t number, std::uint64_t from,
                                     const std::function<void(ByteView)>& on_record,
                                     std::string& why) {
  const auto& [path, header] = segments[number];
  const bool last = number + 1 == segments.size();
  const bool is_old = !is_current(segments[number]);
  auto error = disk.open(path, last || is_old ? Disk::Open::write : Disk::Open::read, file);
  std::uint64_t bytes = 0;
  Bytes content;
  if (!error) {
    error = file->size(bytes);
  }
  if (!error) {
    error = file->read_at(0, bytes, content);
  }
  if (error) {
    why = failed("read", path, error);
    return false;
  }
  if (header.start != place) {
    why = damage(path, 0,
                 "does not follow the segment before it, which ends at record " +
                     std::to_string(place.record));
    return false;
  }
  wire::SegmentReader reader{content};
  std::uint64_t record = place.record;
  std::optional<std::size_t> begin;  // of the batches that were passed on
  while (const auto body = reader.next()) {
    if (record++ >= from) {
      begin = begin.value_or(reader.batch_offset());
      on_record(*body);
    }
  }
  const wire::SegmentEnd& end = reader.end();
  if (end.verdict == SegmentVerdict::damaged) {
    why = damage(path, end.offset, end.what);
    return false;
  }
  if (last && end.turns) {
    why = damage(path, end.offset, "is not the last segment, but those after it are gone");
    return false;
  }
  place = end.place;  // the next segment begins there: a torn end was dropped earlier
  bytes_written += end.offset - begin.value_or(end.offset);
  if (last) {
    error = settle_end(content, end);
  } else if (is_old && !end.turns) {
    error = end_old_segment(header);  // release 0.2.0 continued it without the marker
  }
  if (error) {
    why = failed("write", path, error);
  }
  return !error;
}

/// Makes sure that the end of the last segment is on the disk. The last batch may exist only in the
/// page cache, if its sync failed before the restart. Then it was never acknowledged, and it is
/// written again.
std::error_code Journal::State::settle_end(ByteView bytes, const wire::SegmentEnd& end) {
  file_path = segments.back().path;
  file_is_current = is_current(segments.back());
  options.segment_bytes = bytes.size() / wire::journal_unit_bytes * wire::journal_unit_bytes;
  offset = file_is_current ? end.offset : batches_end();  // an older format is not continued
  const ByteView batch = bytes.substr(end.last_batch, end.offset - end.last_batch);
  std::error_code error;
  if (options.sync == Sync::always && !batch.empty()) {
    Bytes stands;
    error = file->read_synced(end.last_batch, batch.size(), stands);
    if (!error && stands != batch) {
      error = file->write_at(end.last_batch, batch);
    }
  }
  if (!error && end.torn_bytes > 0 && file_is_current) {
    error = file->write_at(end.offset, Bytes(end.torn_bytes, '\0'));
  }
  if (!error) {
    error = sync_file(*file);
  }
  return error ? error : sync_directory();
}

bool Journal::State::read(std::uint64_t from, const std::function<void(ByteView)>& on_record,
                          std::string& why) {
  std::deque<Segment> to_read;
  const std::uint64_t until = durable.load();
  check(until == handed_over.load() && from <= until);
  std::size_t used = 0;  // of the last segment: mostly a small part
  {
    const std::lock_guard lock{mutex};
    being_read = true;
    to_read = segments;
    used = is_current(segments.back()) ? offset : segments.back().header.bytes;
  }
  bool good = from >= to_read.front().header.start.record;
  if (!good) {
    why = "journal: " + options.directory + " no longer has record " + std::to_string(from);
  }
  for (std::size_t i = 0; good && i < to_read.size(); ++i) {
    const bool last = i + 1 == to_read.size();
    if (last || to_read[i + 1].header.start.record > from) {
      const Stretch stretch{.from = from,
                            .until = last ? until : to_read[i + 1].header.start.record,
                            .bytes_max = last ? used : to_read[i].header.bytes};
      good = read_segment(to_read[i], stretch, on_record, why);
    }
  }
  const std::lock_guard lock{mutex};
  being_read = false;
  free_old_locked();
  return good;
}

bool Journal::State::read_segment(const Segment& segment, const Stretch& stretch,
                                  const std::function<void(ByteView)>& on_record,
                                  std::string& why) const {
  std::unique_ptr<File> opened;
  Bytes content;
  auto error = disk.open(segment.path, Disk::Open::read, opened);
  if (!error) {
    error = opened->read_at(0, stretch.bytes_max, content);
  }
  if (error) {
    why = failed("read", segment.path, error);
    return false;
  }
  wire::SegmentReader reader{content, wire::SegmentReader::Extent::beginning};
  std::uint64_t record = segment.header.start.record;
  while (record < stretch.until) {
    const auto body = reader.next();
    if (!body) {
      why = damage(segment.path, reader.end().offset,
                   "ends before record " + std::to_string(stretch.until));
      return false;
    }
    if (record++ >= stretch.from) {
      on_record(*body);
    }
  }
  return true;
}

}  // namespace kv::host
