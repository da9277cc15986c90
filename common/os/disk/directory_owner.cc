#include "common/os/disk/directory_owner.h"

#include <algorithm>
#include <filesystem>
#include <memory>
#include <vector>

namespace kv::host {
namespace {

constexpr std::size_t line_bytes_max = 32 * 1024;

/// The line in the directory's file `name`. If there is no file, writes `line` into a new one.
Result<std::string> keep_line(Disk& disk, const std::string& directory, const std::string& name,
                              std::string line) {
  const std::string path = directory + "/" + name;
  std::vector<std::string> names;
  std::error_code error = disk.list(directory, names);
  const bool there = !error && std::ranges::contains(names, name);
  if (!error) {
    error = there ? read_line(disk, path, line) : write_line(disk, directory, name, line);
  }
  if (error) {
    return Error{"cannot read or write " + path + ": " + error.message(), error};
  }
  return line;
}

/// No claim is empty, and none has control characters or bytes that UTF-8 never uses.
bool is_damaged_claim(const std::string& line) {
  return line.empty() ||
         std::ranges::any_of(line, [](unsigned char byte) { return byte < 0x20 || byte >= 0xf8; });
}

}  // namespace

std::error_code read_line(Disk& disk, const std::string& path, std::string& line) {
  std::unique_ptr<File> file;
  Bytes bytes;
  auto error = disk.open(path, Disk::Open::read, file);
  if (!error) {
    error = file->read_at(0, line_bytes_max, bytes);
  }
  line = bytes.substr(0, bytes.find('\n'));
  return error;
}

/// Writes to another name first, so that a crash leaves the whole line or no file.
std::error_code write_line(Disk& disk, const std::string& directory, const std::string& name,
                           const std::string& line) {
  const std::string path = directory + "/" + name;
  const std::string fresh = path + ".new";
  std::unique_ptr<File> file;
  auto error = disk.open(fresh, Disk::Open::create, file);
  if (!error) {
    error = file->write_at(0, line + "\n");
  }
  if (!error) {
    error = file->sync();
  }
  if (!error) {
    error = disk.rename(fresh, path);
  }
  return error ? error : disk.sync_directory(directory);
}

bool holds_data(const std::string& directory) {
  std::error_code none;  // an unreadable file is noticed when it is opened
  return std::filesystem::directory_iterator{directory, none} !=
         std::filesystem::directory_iterator{};
}

bool has_owner(const std::string& directory) {
  std::error_code none;  // an unreadable directory is noticed when it is opened
  return std::filesystem::exists(directory + "/owner", none);
}

Result<> claim_directory(Disk& disk, const std::string& directory, const DirectoryClaims& claims) {
  const struct {
    std::string name;
    const std::string& line;
    std::string stands;  // after the directory's name
    std::string advice;
  } all[] = {
      {"owner", claims.owner, " belongs to ",
       ": give this replica its own directory with --data, or correct --node and --cluster"},
      {"founders", claims.founders, " was first started with --peers of ",
       ": start it with the same nodes as the first time, and with --join if it had that. If the "
       "first start was a mistake, delete the directory with all its data"},
      {"choices", claims.choices, " was first started with ",
       ": this can't change while the disk is used. If the first start was a mistake, delete the "
       "directory with all its data"}};
  for (const auto& claim : all) {
    if (claim.line.empty()) {
      continue;
    }
    const auto there = keep_line(disk, directory, claim.name, claim.line);
    if (!there) {
      return there.error();
    }
    if (*there != claim.line && is_damaged_claim(*there)) {
      return Error{directory + "/" + claim.name +
                   " is damaged. If this is the replica's own directory, delete only that file, "
                   "and start once with the flags of the first start"};
    }
    if (*there != claim.line) {
      return Error{directory + claim.stands + *there + ", and this is " + claim.line +
                   claim.advice};
    }
  }
  return {};
}

}  // namespace kv::host
