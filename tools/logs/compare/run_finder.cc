#include "tools/logs/compare/run_finder.h"

#include <fmt/format.h>

#include <algorithm>
#include <filesystem>
#include <map>
#include <optional>
#include <ranges>
#include <set>
#include <string_view>
#include <tuple>
#include <utility>

#include "common/os/process/server_flags.h"
#include "tools/logs/compare/client_join.h"

namespace kv::logs {
namespace {

namespace fs = std::filesystem;

constexpr std::uint32_t no_run = ClientJoin::none;

std::string last_name_of(const fs::path& folder) {
  const fs::path plain = folder.lexically_normal();
  return plain.has_filename() ? plain.filename().string() : plain.parent_path().filename().string();
}

bool has_file(const fs::path& folder, std::string_view name) {
  std::error_code unknown;
  return fs::exists(folder / name, unknown);
}

bool is_run(const fs::path& folder) {
  const std::string name = last_name_of(folder);
  return name.starts_with("phase") ||
         ((name.starts_with("judge") || name == "etcd") && has_file(folder, "history.jsonl"));
}

/// Returns the sub-folders: first those of the phases, then the other runs, then the rest.
std::vector<fs::path> folders_in(const fs::path& folder) {
  std::vector<fs::path> inside;
  std::error_code failure;
  for (const auto& entry : fs::directory_iterator{folder, failure}) {
    if (entry.is_directory(failure)) {
      inside.push_back(entry.path());
    }
  }
  std::ranges::sort(inside, {}, [](const fs::path& each) {
    return std::tuple{!last_name_of(each).starts_with("phase"), !is_run(each), each};
  });
  return inside;
}

/// Lists the files of a folder. The sub-folders of a judge's run are skipped, because they hold the
/// judged program's own files, which can have any names.
Files files_of(const fs::path& folder) {
  return files_in(folder, has_file(folder, judge_lock_file) ? Depth::top : Depth::any);
}

void leave_out(const fs::path& folder, Files& files) {
  const std::string start = folder / "";
  std::erase_if(files.readable, [&](const std::string& path) { return path.starts_with(start); });
  std::erase_if(files.missed, [&](const MissedFile& file) { return file.path.starts_with(start); });
}

/// Copies the writes that no client's log shows (see ForeignWrite) into `share`. A write is added
/// once for every store whose servers were running at its time.
void add_foreign_writes(const ClientJoin::Servers& servers, RunShare& share) {
  // The write's times come from a server's clock, but are compared with clients' times. So widen
  // them by the difference between the clocks. The measured difference is only a lower bound, so
  // use twice as much.
  const Micros slack = 2 * servers.clock_skew;
  for (const ServerLife& life : servers.lives.all()) {
    // A lost line may hide a write. But a server without a disk forgets all keys when it is killed,
    // so its missing keys need no such excuse.
    if (const std::optional<Interval> gap = servers.lives.gap_at_end_of(life)) {
      const ForeignWrite write{.source = ForeignWrite::Source::kill,
                               .verb = servers.has_disks() ? Verb::update : Verb::put,
                               .visible_from = gap->begin - slack,
                               .done_at = gap->end + slack,
                               .concerns_histories = false};
      share.written_by_others.emplace_back(write, life.store);
    }
  }
  for (const ForeignWriteReader::Found& found : servers.foreign_writes.found()) {
    std::set<std::uint32_t> stores;
    for (const ServerLife& life : servers.lives.all()) {
      if (found.was_refused || life.writer.first == 0 || !life.when.has(found.logged_at) ||
          !stores.insert(life.store).second) {
        continue;
      }
      ForeignWrite& write = share.written_by_others.emplace_back(found.write, life.store).first;
      write.visible_from -= slack;
      // A server without a disk forgets the write when its process ends, so `done_at` is no later
      // than that end.
      write.done_at =
          std::min(write.done_at, servers.has_disks() ? INT64_MAX - slack : life.when.end) + slack;
    }
  }
}

class RunFinder {
 public:
  explicit RunFinder(const std::vector<std::string>& folders);
  FoundRuns find();

 private:
  enum class Kind : std::uint8_t {
    run,
    // The folder becomes a run only if its servers were used by a client whose log lies in another
    // folder.
    other,
    aside,  // the folder never becomes a run, and no note mentions its operations
  };
  struct Folder {
    std::string path;
    Kind kind = Kind::run;
    Files files;
    bool has_servers = false;
    std::optional<Micros> first_start;  // the first start of its servers, if their logs have it
    std::vector<std::uint32_t> runs;    // the indexes of the folder's runs: one run for each phase
  };
  struct FileUse {        // where the operations of one file went
    bool shared = false;  // some operations went to servers whose logs are in another folder
    bool answered = false;
  };
  using Operation = ClientJoin::Operation;

  void add_folder(const fs::path& path);
  void add_default_logs_beside(const fs::path& run);
  void read();
  void classify_files();
  void add_runs_of(std::uint32_t folder);
  void describe_servers(RunShare& share, const ClientJoin::Servers& servers);
  bool stays_in_its_folder(std::uint32_t file) const;
  std::uint32_t run_of(const Operation& operation) const;
  void share_operations();
  void share_histories();
  void borrow(std::uint32_t run, std::uint32_t file);
  void report_left_out();

  std::vector<Folder> folders_;
  ClientJoin join_;
  std::vector<FileUse> uses_;  // one entry for each file of join_.files()
  bool defaults_are_shared_ = false;
  std::map<std::uint32_t, std::uint32_t> run_of_servers_;
  /// The operations that belong to no run, each with one of the files that have it.
  std::map<std::uint64_t, std::uint32_t> left_out_;
  FoundRuns found_;
};

RunFinder::RunFinder(const std::vector<std::string>& folders) {
  for (const std::string& folder : folders) {
    add_folder(folder);
  }
  for (const std::string& folder : folders) {
    if (last_name_of(folder).starts_with("phase")) {
      add_default_logs_beside(folder);
    }
  }
}

void RunFinder::add_folder(const fs::path& path) {
  std::vector<fs::path> unread{path / examples_folder};
  for (const fs::path& played : {path / "script", path / demo_folder}) {
    if (std::ranges::any_of(folders_in(played), is_run)) {
      unread.push_back(played);
      found_.passed_over.push_back(played);
    }
  }
  const std::vector<fs::path> inside = folders_in(path);
  if (std::ranges::none_of(inside, is_run)) {
    Files files = files_of(path);
    unread.push_back(path / before_folder);
    std::ranges::for_each(unread, [&files](const fs::path& each) { leave_out(each, files); });
    return folders_.push_back({.path = path, .files = std::move(files)});
  }
  for (const fs::path& each : inside) {
    const bool is_aside = each.filename() == before_folder || each.filename() == "close_up";
    const Kind kind = is_run(each) ? Kind::run : is_aside ? Kind::aside : Kind::other;
    if (!std::ranges::contains(unread, each)) {
      folders_.push_back({.path = each, .kind = kind, .files = files_of(each)});
    }
  }
  folders_.push_back({.path = path, .kind = Kind::other, .files = files_in(path, Depth::top)});
}

/// Adds the clients' default log files, which lie in the folders of phases 1 and 2 beside `run`. So
/// a run gets its clients' logs even if the user names only the run's own folder, such as
/// `logs/phase5_raft`.
void RunFinder::add_default_logs_beside(const fs::path& run) {
  for (const host::Phase phase : {host::Phase::sockets, host::Phase::rpc}) {
    const fs::path beside = (run / ".." / host::folder_of(phase)).lexically_normal();
    std::error_code unknown;
    if (std::ranges::none_of(folders_, [&](const Folder& each) {
          return fs::equivalent(each.path, beside, unknown);
        })) {
      Files files{.readable = files_in(beside, Depth::top).readable, .missed = {}};
      std::erase_if(files.readable,
                    [](const std::string& path) { return !is_default_client_log(path); });
      folders_.push_back({.path = beside, .kind = Kind::aside, .files = std::move(files)});
    }
  }
}

FoundRuns RunFinder::find() {
  read();
  classify_files();
  for (std::uint32_t folder = 0; folder < folders_.size(); ++folder) {
    add_runs_of(folder);
  }
  share_operations();
  share_histories();
  report_left_out();
  return std::move(found_);
}

/// Reads the clients' files, and then the servers' logs. Logs outside the runs are read only while
/// the server of some operation is still unknown.
void RunFinder::read() {
  for (std::uint32_t folder = 0; folder < folders_.size(); ++folder) {
    for (const std::string& path : folders_[folder].files.readable) {
      join_.read_clients(path, folder);
    }
  }
  const auto is_open = [this](const Operation& operation) {
    return !operation.logged && operation.client != ClientJoin::none &&
           folders_[join_.files()[operation.file].folder].kind != Kind::aside;
  };
  for (const Kind kind : {Kind::run, Kind::other, Kind::aside}) {
    const bool needed = kind == Kind::run || std::ranges::any_of(join_.operations(), is_open);
    for (std::uint32_t folder = 0; needed && folder < folders_.size(); ++folder) {
      if (folders_[folder].kind == kind) {
        join_.read_servers(folder);
      }
    }
  }
  join_.finish();
}

void RunFinder::classify_files() {
  uses_.resize(join_.files().size());
  for (const ClientJoin::Servers& servers : join_.servers()) {
    Folder& folder = folders_[servers.folder];
    folder.has_servers = true;
    if (const ServerLife& first = servers.lives.all().front(); first.start_logged) {
      folder.first_start = std::min(first.when.begin, folder.first_start.value_or(INT64_MAX));
    }
  }
  for (const Operation& operation : join_.operations()) {
    const ClientJoin::File& file = join_.files()[operation.file];
    FileUse& use = uses_[operation.file];
    use.answered |= operation.answered;
    if (operation.servers == no_run || join_.servers()[operation.servers].folder == file.folder) {
      continue;
    }
    defaults_are_shared_ =
        defaults_are_shared_ || (!use.shared && is_default_client_log(file.path));
    use.shared = true;
    Folder& served = folders_[join_.servers()[operation.servers].folder];
    if (served.kind == Kind::other && folders_[file.folder].kind != Kind::aside) {
      served.kind = Kind::run;
    }
  }
}

void RunFinder::add_runs_of(std::uint32_t number) {
  Folder& folder = folders_[number];
  if (folder.kind != Kind::run) {
    return;
  }
  const auto add = [&]() -> RunShare& {
    folder.runs.push_back(static_cast<std::uint32_t>(found_.runs.size()));
    return found_.runs.emplace_back(
        RunShare{.name = last_name_of(folder.path), .folder = folder.path, .files = folder.files});
  };
  std::map<std::uint32_t, std::uint32_t> by_phase;
  for (std::uint32_t i = 0; i < join_.servers().size(); ++i) {
    if (join_.servers()[i].folder == number) {
      by_phase[join_.servers()[i].phase] = i;
    }
  }
  for (const auto& [phase, servers] : by_phase) {
    RunShare& run = add();
    run_of_servers_[servers] = folder.runs.back();
    if (by_phase.size() > 1) {
      run.phase = phase;
      run.name = phase <= std::to_underlying(host::Phase::raft)
                     ? host::folder_of(static_cast<host::Phase>(phase))
                     : run.name;
    }
    describe_servers(run, join_.servers()[servers]);
  }
  if (by_phase.empty()) {
    add();
  }
}

void RunFinder::describe_servers(RunShare& share, const ClientJoin::Servers& servers) {
  share.switched_off = servers.lives.switched_off();
  share.unwatched = servers.lives.unwatched();
  for (const ServerLife& life : servers.lives.all()) {
    if (life.store == share.store_starts.size()) {
      share.store_starts.push_back(life.when.begin);
    }
  }
  add_foreign_writes(servers, share);
  if (share.store_starts.size() > 1) {
    found_.notes.push_back(
        fmt::format("{}: its servers started {} times with an empty store or with other data; each "
                    "store is judged alone",
                    share.name, share.store_starts.size()));
  }
}

/// Some operations in a client's log can't be matched with any server. Returns whether to assign
/// them to the run in whose folder the log lies. A client's default log file always lies in the
/// same folder, whichever server the client used. So for that file the result is true only if
/// nothing suggests that the client used other servers.
bool RunFinder::stays_in_its_folder(std::uint32_t file) const {
  const ClientJoin::File& log = join_.files()[file];
  const Folder& folder = folders_[log.folder];
  if (folder.runs.empty() || uses_[file].shared) {
    return false;
  }
  if (!is_default_client_log(log.path)) {
    return true;
  }
  return uses_[file].answered && !defaults_are_shared_ && !folder.first_start;
}

std::uint32_t RunFinder::run_of(const Operation& operation) const {
  const auto found = run_of_servers_.find(operation.servers);
  return found == run_of_servers_.end() ? no_run : found->second;
}

void RunFinder::share_operations() {
  std::vector<bool> stays(uses_.size());
  for (std::uint32_t file = 0; file < uses_.size(); ++file) {
    stays[file] = stays_in_its_folder(file);
  }
  // A run checks that no sequence number of a client's operations is missing. So the run must read
  // all log files of each client that used its servers, even files that hold only operations sent
  // elsewhere.
  std::set<std::pair<std::uint32_t, std::uint32_t>> runs_of_clients;
  std::set<std::pair<std::uint32_t, std::uint32_t>> files_of_clients;
  for (const Operation& operation : join_.operations()) {
    if (operation.client == ClientJoin::none) {
      continue;
    }
    const Folder& folder = folders_[join_.files()[operation.file].folder];
    const bool stays_here = operation.servers == no_run && stays[operation.file] &&
                            operation.at >= folder.first_start.value_or(INT64_MIN) &&
                            !join_.is_misaddressed(operation);
    const std::uint32_t run = stays_here ? folder.runs.front() : run_of(operation);
    for (const std::uint32_t other : folder.runs) {
      found_.runs[other].stores.try_emplace(operation.id, RunShare::elsewhere);
    }
    files_of_clients.emplace(operation.client, operation.file);
    if (run != no_run) {
      found_.runs[run].stores[operation.id] = operation.store;
      runs_of_clients.emplace(operation.client, run);
    } else if (folder.kind == Kind::run) {
      left_out_.emplace(operation.id, operation.file);
    }
  }
  for (const auto& [client, run] : runs_of_clients) {
    for (auto file = files_of_clients.lower_bound({client, 0});
         file != files_of_clients.end() && file->first == client; ++file) {
      borrow(run, file->second);
    }
  }
}

/// Assigns each history, as a whole, to one run.
void RunFinder::share_histories() {
  std::map<std::uint32_t, std::uint32_t> runs;  // maps each history file to its run
  for (const Operation& operation : join_.operations()) {
    if (operation.client == ClientJoin::none && run_of(operation) != no_run) {
      runs.emplace(operation.file, run_of(operation));
    }
  }
  for (std::uint32_t file = 0; file < uses_.size(); ++file) {
    const ClientJoin::File& history = join_.files()[file];
    const Folder& folder = folders_[history.folder];
    if (!history.is_history || history.has_servers || folder.kind == Kind::aside) {
      continue;
    }
    // A new run leaves a person's history in the folder, and its store lacks those writes.
    const bool is_older =
        !runs.contains(file) && history.wall_ns && folder.first_start &&
        *history.wall_ns / 1000 + history.last_call_ns / 1000 < *folder.first_start;
    if (is_older && !folder.runs.empty()) {
      found_.notes.push_back(history.path + " is left out: it ended before these servers started");
    }
    const std::uint32_t folder_run = folder.runs.empty() || is_older ? no_run : folder.runs.front();
    const std::uint32_t run = runs.contains(file) ? runs[file] : folder_run;
    for (const std::uint32_t other : folder.runs) {
      if (other != run) {
        std::erase(found_.runs[other].files.readable, history.path);
      }
    }
    if (run != no_run) {
      borrow(run, file);
    }
  }
}

void RunFinder::borrow(std::uint32_t run, std::uint32_t file) {
  const std::string& path = join_.files()[file].path;
  RunShare& share = found_.runs[run];
  if (!std::ranges::contains(share.files.readable, path)) {
    share.files.readable.push_back(path);
    share.borrowed.insert(path);
  }
}

/// Adds the notes about operations that were left out. Also drops each folder without servers whose
/// clients all talked to other runs.
void RunFinder::report_left_out() {
  std::set<std::string_view> paths;
  for (const auto& [id, file] : left_out_) {
    paths.insert(join_.files()[file].path);
  }
  if (const std::size_t count = left_out_.size(); count > 0) {
    found_.notes.push_back(
        fmt::format("{}: {} left out: from earlier runs, or sent to an address at which none of "
                    "these servers listened",
                    paths.size() == 1 ? std::string{*paths.begin()}
                                      : fmt::format("{} client logs", paths.size()),
                    count == 1 ? "1 operation is" : std::to_string(count) + " operations are"));
  }
  for (std::uint32_t number = 0; number < folders_.size(); ++number) {
    const Folder& folder = folders_[number];
    if (folder.has_servers || folder.runs.empty()) {
      continue;
    }
    RunShare& share = found_.runs[folder.runs.front()];
    const auto is_own = [](const auto& each) { return each.second != RunShare::elsewhere; };
    const auto is_own_history = [&](const ClientJoin::File& file) {
      return file.is_history && file.folder == number &&
             std::ranges::contains(share.files.readable, file.path);
    };
    if (std::ranges::any_of(share.stores, is_own)) {
      if (std::ranges::any_of(share.files.readable, is_default_client_log)) {
        found_.notes.push_back(last_name_of(folder.path) +
                               ": no server's log is here, so its clients may have talked to any "
                               "phase; also pass the folder with the servers' logs");
      }
    } else if (!share.stores.empty() && std::ranges::none_of(join_.files(), is_own_history)) {
      found_.notes.append_range(share.files.missed | std::views::transform(&MissedFile::why));
      share.files = {};
    }
  }
}

}  // namespace

FoundRuns find_runs(const std::vector<std::string>& folders) {
  return RunFinder{folders}.find();
}

}  // namespace kv::logs
