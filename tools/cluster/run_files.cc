#include "tools/cluster/run_files.h"

#include <array>
#include <cstdint>
#include <fstream>
#include <string>

#include "tools/cluster/cluster_plan.h"
#include "tools/logs/steps/scene_text.h"
#include "tools/logs/steps/server_text.h"

namespace kv::cluster {
namespace {

namespace fs = std::filesystem;

constexpr std::array<std::string_view, 2> run_subfolders{"logs", "data"};

/// Whether the run had this node. Otherwise a name with its number is a user's, such as a copy of
/// node 1's. Only a run makes the error file, and a data directory names its node.
bool had_node(const fs::path& folder, const Plan& plan, NodeId node) {
  std::string owner;
  std::getline(std::ifstream{folder / data_folder(plan, node) / "owner"}, owner);
  return node.value == 1 || fs::exists(folder / error_file(plan, node)) ||
         owner.contains(" node=" + std::to_string(node.value) + " ");
}

void remove_empty_subfolders(const fs::path& folder) {
  for (const std::string_view name : run_subfolders) {
    remove_if_empty(folder / name);
  }
}

}  // namespace

std::vector<fs::path> run_files_in(const fs::path& folder) {
  std::vector<fs::path> files;
  const auto add = [&](const fs::path& name) {
    const bool exists = fs::exists(fs::symlink_status(folder / name));
    if (exists) {
      files.push_back(name.lexically_normal());
    }
    return exists;
  };
  Plan plan;
  plan.dir = ".";
  for (const std::string_view name :
       {by_hand_mark, idle_mark, client_log_name, logs::server_file_name, logs::steps_file_name}) {
    add(name);
  }
  add(members_file(plan));
  add(cluster_log_file(plan));
  for (std::uint32_t number = 1; number <= replicas_max; ++number) {
    const NodeId node{number};
    if (!had_node(folder, plan, node)) {
      continue;
    }
    add(log_file(plan, node));
    add(error_file(plan, node));
    add(data_folder(plan, node));
    int count = 1;
    while (add(left_data_folder(plan, node, count))) {
      ++count;
    }
  }
  // A subfolder may be a link to another disk, to which no file can be renamed. So the link stands
  // for the files behind it, and these are never deleted.
  for (const std::string_view name : run_subfolders) {
    if (fs::is_symlink(folder / name)) {
      std::erase_if(files, [name](const fs::path& file) { return file.parent_path() == name; });
      add(name);
    }
  }
  return files;
}

void move_run_files(const fs::path& from, const fs::path& to) {
  for (const fs::path& name : run_files_in(from)) {
    fs::create_directories((to / name).parent_path());
    fs::rename(from / name, to / name);
  }
  remove_empty_subfolders(from);
}

void remove_run_files(const fs::path& folder) {
  for (const fs::path& name : run_files_in(folder)) {
    if (name.parent_path() == "data") {
      fs::remove_all(folder / name);
    } else {
      fs::remove(folder / name);
    }
  }
  remove_empty_subfolders(folder);
}

void remove_if_empty(const fs::path& folder) {
  if (fs::is_directory(fs::symlink_status(folder)) && fs::is_empty(folder)) {
    fs::remove(folder);
  }
}

}  // namespace kv::cluster
