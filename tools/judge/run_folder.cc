#include "tools/judge/run_folder.h"

#include <fcntl.h>
#include <sys/file.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <fstream>

#include "common/os/disk/file_system_errors.h"
#include "tools/judge/orphans.h"
#include "tools/judge/run_files.h"
#include "tools/logs/compare/close_up.h"
#include "tools/logs/compare/compare_command.h"
#include "tools/logs/compare/run_finder.h"

namespace kv::judge {
namespace {

namespace fs = std::filesystem;

/// Returns the runs under load that are next to `dir`, those of `make demo`, and then `dir` itself.
std::vector<std::string> folders_to_compare(const fs::path& dir) {
  std::vector<std::string> folders;
  std::error_code unknown;
  for (const fs::path& above : {dir / "..", dir / ".." / logs::demo_folder}) {
    for (const auto& entry : fs::directory_iterator{above, unknown}) {
      const std::string name = entry.path().filename();
      if ((name.starts_with("phase") || name == "etcd") &&
          fs::exists(entry.path() / "history.jsonl", unknown) &&
          !fs::equivalent(entry.path(), dir, unknown)) {
        folders.push_back(entry.path().lexically_normal());
      }
    }
  }
  std::ranges::sort(
      folders, {}, [](const std::string& each) { return std::pair{each.ends_with("etcd"), each}; });
  folders.push_back(dir);
  return folders;
}

/// Deletes only the names that a run makes, since people keep notes and copies beside them.
Result<> remove_last_run(const fs::path& dir) {
  std::vector<std::string> names{"cluster.log", "history.jsonl", "messages.txt", "report.html",
                                 "report.txt"};
  names.emplace_back(logs::proof_steps_file);
  names.emplace_back(Programs::bad_line_file);
  names.emplace_back(results_file);
  for (std::uint32_t node = 0; node < sim::nodes_max; ++node) {
    names.push_back("n" + std::to_string(node) + ".err");
    names.push_back("data/n" + std::to_string(node));
  }
  for (const std::string& name : names) {
    std::error_code failure;
    if (fs::remove_all(dir / name, failure); failure) {
      return Error{(dir / name).string() + ": " + failure.message()};
    }
  }
  return {};
}

}  // namespace

Result<host::Descriptor> claim_folder(const fs::path& dir) {
  std::error_code failure;
  fs::create_directories(dir, failure);
  if (!failure && !fs::is_empty(dir, failure) &&
      !fs::exists(dir / logs::judge_lock_file, failure)) {
    return Error{dir.string() +
                 " has other files, which are not from the judge: give an empty folder as --dir"};
  }
  host::Descriptor lock{
      ::open((dir / logs::judge_lock_file).c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0644)};
  if (!lock.open()) {
    return Error{dir.string() + ": " + (failure ? failure.message() : std::strerror(errno))};
  }
  if (::flock(lock.number(), LOCK_EX | LOCK_NB) != 0) {
    const std::error_code error = host::lock_error(errno);
    return Error{error == std::errc::operation_would_block
                     ? "another judge runs in " + dir.string() + ": give another --dir"
                     : dir.string() + ": " + error.message()};
  }
  if (const Result<> removed = remove_last_run(dir); !removed) {
    return removed.error();
  }
  return lock;
}

Result<Record> play_in_folder(const RunOptions& options) {
  const Orphans orphans;
  const auto guard = host::ProcessGuard::start();
  if (!guard) {
    return guard.error();
  }
  const auto loop = host::EventLoop::open();
  if (!loop) {
    return loop.error();
  }
  const auto log = host::Log::open(
      {.path = options.programs.dir + "/cluster.log", .context = "process=cluster"});
  if (!log) {
    return log.error();
  }
  return run_judged(**loop, **guard, **log, options);
}

Result<> append_to(const fs::path& path, const std::string& text) {
  std::ofstream file{path, std::ios::app};
  file << text << std::flush;
  return file ? Result<>{} : Error{path.string() + ": cannot be written: " + std::strerror(errno)};
}

Result<std::string> write_run_files(const Programs::Options& programs, const Record& record,
                                    const Verdict& verdict) {
  const fs::path dir = programs.dir;
  Result<> written = append_to(dir / "history.jsonl", history_text(record));
  written = written ? append_to(dir / "messages.txt", messages_text(record)) : written;
  if (written && verdict.wrong != nullptr) {
    written = append_to(dir / logs::proof_steps_file, proof_steps_text(record, verdict));
  }
  if (written && verdict.kind == checker::Verdict::cannot_tell) {
    written = append_to(dir / "cluster.log", doubt_line(verdict));
  }
  const fs::path report = dir / (record.requests.empty() ? "report.txt" : "report.html");
  if (written && record.requests.empty()) {
    written = append_to(report, verdict.sentence + "\n" + details_text(record, verdict));
  } else if (written) {
    const Result<tools::JudgedRuns> runs = tools::read_groups(folders_to_compare(dir));
    written = runs ? tools::write_report(report, *runs, subject_of(record, verdict, programs))
                   : runs.error();
  }
  return written ? Result<std::string>{"The report: " + report.string() + "\n"} : written.error();
}

}  // namespace kv::judge
