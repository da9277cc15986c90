// Plays a judged run in its folder, and writes the files that it leaves there.
#pragma once

#include <filesystem>
#include <string>

#include "common/os/process/descriptor.h"
#include "tools/judge/judged_run.h"
#include "tools/judge/verdict.h"

namespace kv::judge {

inline constexpr const char* results_file = "results.json";

/// Locks the folder, and removes the files of the last run. The lock lasts while the returned
/// descriptor is open.
Result<host::Descriptor> claim_folder(const std::filesystem::path& dir);
/// Plays a run. The caller must have locked the folder with claim_folder(). A returned error is a
/// failure of the machine; a failure of the program is in the record.
Result<Record> play_in_folder(const RunOptions& options);
/// Writes the history, the messages and the report. Returns a line that names the report.
Result<std::string> write_run_files(const Programs::Options& programs, const Record& record,
                                    const Verdict& verdict);
/// Appends `text` to the file, and creates the file if it is missing.
Result<> append_to(const std::filesystem::path& path, const std::string& text);

}  // namespace kv::judge
