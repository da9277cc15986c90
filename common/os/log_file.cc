#include "common/os/log_file.h"

#include <fcntl.h>
#include <poll.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <climits>
#include <cstring>
#include <filesystem>
#include <utility>

#include "common/os/clock.h"
#include "common/os/process/standard_output.h"

namespace kv::host {
namespace {

constexpr int writable_poll_ms = 50;
constexpr int turn_poll_ms = 1;

/// These are not opened again: that fails for a socket, and for the pipe of another user.
int standard_descriptor_of(const std::string& path) {
  if (path == "-" || path == "/dev/stderr") {
    return STDERR_FILENO;
  }
  return path == "/dev/stdout" ? STDOUT_FILENO : -1;
}

off_t size_of_file(int file) {
  struct stat status{};
  return ::fstat(file, &status) == 0 ? status.st_size : -1;
}

/// A crash may have cut the last line.
void end_last_line(const std::string& path, int log, off_t size) {
  const Descriptor reader{size > 0 ? ::open(path.c_str(), O_RDONLY | O_CLOEXEC) : -1};
  char last = '\n';
  if (!reader.open() || ::pread(reader.number(), &last, 1, size - 1) != 1 || last == '\n') {
    return;
  }
  // Or another server is in the middle of a write. An empty write waits for the end of that.
  if (::write(log, "", 0) == 0 && size_of_file(log) == size) {
    [[maybe_unused]] const ssize_t written = ::write(log, "\n", 1);  // the next line reports errors
  }
}

/// The file may be older than the server's password, or logrotate or a script may have made it.
void hide_from_others(const std::string& path, int log, mode_t forbidden) {
  struct stat status{};
  if (::fstat(log, &status) == 0 && S_ISREG(status.st_mode) && (status.st_mode & forbidden) != 0 &&
      ::fchmod(log, status.st_mode & ACCESSPERMS & ~forbidden) != 0) {
    print_warning({"log: cannot hide ", path, " from other users: ", std::strerror(errno)});
  }
}

Result<Descriptor> open_to_append(const std::string& path, mode_t mode) {
  const auto folder = std::filesystem::path{path}.parent_path();
  std::error_code error;
  if (!folder.empty() && !std::filesystem::create_directories(folder, error) && error) {
    return Error{"cannot make the log's folder " + folder.string() + ": " + error.message(), error};
  }
  // Without O_NONBLOCK, opening a pipe would wait for a reader.
  constexpr int flags = O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC | O_NONBLOCK | O_NOCTTY;
  Descriptor file{::open(path.c_str(), flags, mode)};
  if (!file.open()) {
    const char* const reason = errno == ENXIO ? "nothing reads this pipe" : std::strerror(errno);
    return Error{"cannot open log " + path + ": " + reason};
  }
  return file;
}

/// The lines that a pipe takes in one piece, or the first line if that is longer.
std::string_view first_chunk(std::string_view lines) {
  const std::size_t last = lines.substr(0, PIPE_BUF).rfind('\n');
  return lines.substr(0, (last != std::string_view::npos ? last : lines.find('\n')) + 1);
}

/// Removes the last bytes that we wrote, unless another process has written since.
bool take_back(int file, std::size_t bytes) {
  const off_t end = ::lseek(file, 0, SEEK_CUR);
  const off_t begin = end - static_cast<off_t>(bytes);
  return end == size_of_file(file) && ::ftruncate(file, begin) == 0 &&
         ::lseek(file, begin, SEEK_SET) == begin;
}

const char* why_not_written(ssize_t result) {
  return result < 0 ? std::strerror(errno) : "nothing was written";
}

}  // namespace

Result<Descriptor> LogFile::open(const std::string& path, bool for_owner_alone,
                                 bool hidden_from_others) {
  if (standard_descriptor_of(path) >= 0) {
    return Descriptor{};
  }
  auto file = open_to_append(path, for_owner_alone ? 0600 : hidden_from_others ? 0640 : 0644);
  if (file && (for_owner_alone || hidden_from_others)) {
    hide_from_others(path, file->number(), for_owner_alone ? S_IRWXG | S_IRWXO : S_IRWXO);
  }
  return file;
}

void LogFile::use(Descriptor file, const std::string& path) {
  opened_ = std::move(file);
  number_ = opened_.open() ? opened_.number() : standard_descriptor_of(path);
  struct stat status{};
  on_disk_ = ::fstat(number_, &status) == 0 && S_ISREG(status.st_mode);
  has_reader_ = S_ISFIFO(status.st_mode) || S_ISSOCK(status.st_mode) || ::isatty(number_) == 1;
  if (on_disk_ && opened_.open()) {
    end_last_line(path, number_, status.st_size);
    torn_ = false;
  } else if (on_disk_) {
    // After `2>FILE` in several shells, each server would write over the lines of the others.
    ::fcntl(number_, F_SETFL, ::fcntl(number_, F_GETFL) | O_APPEND);
  }
}

std::optional<LogLimit::Space> LogFile::space() const {
  const off_t size = on_disk_ ? size_of_file(number_) : -1;
  if (size < 0) {
    return std::nullopt;
  }
  LogLimit::Space space{.file_bytes = static_cast<std::uint64_t>(size)};
  if (struct statvfs volume{}; ::fstatvfs(number_, &volume) == 0 && volume.f_blocks > 0) {
    space.volume_bytes = volume.f_blocks * volume.f_frsize;
    space.free_bytes = volume.f_bavail * volume.f_frsize;
  }
  return space;
}

bool LogFile::is_deleted() const {
  struct stat ours{};
  return on_disk_ && opened_.open() && ::fstat(number_, &ours) == 0 && ours.st_nlink == 0;
}

bool LogFile::is_renamed(const std::string& path) const {
  struct stat ours{};
  struct stat named{};
  return on_disk_ && opened_.open() && ::fstat(number_, &ours) == 0 &&
         (::stat(path.c_str(), &named) != 0 || named.st_ino != ours.st_ino ||
          named.st_dev != ours.st_dev);
}

std::size_t LogFile::write(std::string_view lines, const GivesUp& gives_up, const char*& why) {
  const auto put = [&](std::string_view text) {
    return has_reader_ ? write_in_chunks(text, gives_up, why) : write_to_disk(text, why);
  };
  if (lines.empty() || (torn_ && put("\n") != 1)) {
    return 0;
  }
  const std::size_t done = put(lines);
  const std::size_t whole = lines.substr(0, done).rfind('\n') + 1;  // npos + 1 is 0
  torn_ = done > whole && !(on_disk_ && take_back(number_, done - whole));
  return whole;
}

/// One write, which the system does not mix with those of other processes.
std::size_t LogFile::write_to_disk(std::string_view lines, const char*& why) {
  std::size_t done = 0;
  while (done < lines.size()) {
    const ssize_t written = ::write(number_, lines.data() + done, lines.size() - done);
    if (written <= 0) {
      why = why_not_written(written);
      break;
    }
    done += static_cast<std::size_t>(written);
  }
  return done;
}

/// A pipe keeps up to PIPE_BUF bytes together. For longer lines, and for terminals and sockets that
/// take a part, our processes take turns: each holds a lock until its line has ended.
std::size_t LogFile::write_in_chunks(std::string_view lines, const GivesUp& gives_up,
                                     const char*& why) {
  std::size_t done = 0;
  bool within_line = false;
  while (done < lines.size()) {
    if (!take_turn(gives_up, within_line)) {
      why = "no program reads it";
      break;
    }
    const std::string_view chunk = first_chunk(lines.substr(done));
    held_since_ = run_now();
    const ssize_t written = ::write(number_, chunk.data(), chunk.size());
    held_since_ = never;
    if (written > 0) {
      done += static_cast<std::size_t>(written);
      within_line = lines[done - 1] != '\n';
      last_progress_ = run_now();
    } else if (written == 0 || (errno != EAGAIN && errno != EINTR)) {
      why = why_not_written(written);
      break;
    }
    if (!within_line) {
      lock(F_UNLCK);
    }
  }
  if (done < lines.size()) {
    lock(F_UNLCK);
  }
  return done;
}

/// Waits for buffer space and for the lock. False if the caller gives up.
bool LogFile::take_turn(const GivesUp& gives_up, bool within_line) {
  pollfd polled{.fd = number_, .events = POLLOUT, .revents = 0};
  while (true) {
    const bool is_writable = ::poll(&polled, 1, 0) > 0;
    if (gives_up(is_writable, within_line)) {
      return false;
    }
    if (!is_writable) {
      locked_out_ = never;
      ::poll(&polled, 1, writable_poll_ms);
    } else if (lock(F_WRLCK)) {
      locked_out_ = never;
      return true;
    } else {
      locked_out_ = std::min(locked_out_, run_now());
      if (run_now() - locked_out_ >= turn_timeout) {
        return true;
      }
      ::poll(nullptr, 0, turn_poll_ms);
    }
  }
}

/// False only if another process has the lock. Where locks don't work, we write without.
bool LogFile::lock(short type) const {
  struct flock all{};
  all.l_type = type;
  all.l_whence = SEEK_SET;
  return ::fcntl(number_, F_SETLK, &all) == 0 || (errno != EAGAIN && errno != EACCES);
}

}  // namespace kv::host
