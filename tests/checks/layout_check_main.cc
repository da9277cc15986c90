// layout_check: checks the rules in layout_check.h; exits with 0 if the tree keeps them, else
// with 1.
#include <algorithm>
#include <cstdio>
#include <filesystem>
#include <fstream>

#include "common/os/flags.h"
#include "tests/checks/class_sizes.h"
#include "tests/checks/layout_check.h"
#include "tests/checks/library_rules.h"

namespace {

namespace fs = std::filesystem;

bool is_source(const fs::path& path) {
  const std::string ending = path.extension();
  const std::string folder = path.parent_path().filename();
  const bool is_e2e_test = ending == ".py" && (folder == "e2e" || folder == "harness");
  return is_e2e_test || ending == ".h" || ending == ".cc" || ending == ".sh" ||
         path.filename() == "run" || path.string().ends_with(kv::tools::library_table_path);
}

bool is_source_folder(const std::string& name) {
  return name == "common" || name == "tools" || name == "tests" || name == "deploy" ||
         name == "cmake" || name == "quintet" || name == "server" || name.starts_with("phase");
}

std::vector<kv::tools::SourceFile> read_tree(const fs::path& root) {
  std::vector<kv::tools::SourceFile> files;
  for (const auto& folder : fs::directory_iterator{root}) {
    if (!folder.is_directory() || !is_source_folder(folder.path().filename())) {
      continue;
    }
    for (const auto& entry : fs::recursive_directory_iterator{folder}) {
      if (entry.is_regular_file() && is_source(entry.path())) {
        std::ifstream stream{entry.path(), std::ios::binary};
        files.push_back({entry.path().lexically_relative(root).string(),
                         std::string{std::istreambuf_iterator<char>{stream}, {}}});
      }
    }
  }
  std::ranges::sort(files, {}, &kv::tools::SourceFile::path);
  return files;
}

/// Returns whether a class has this name.
bool print_class_sizes(const std::vector<kv::tools::SourceFile>& files, const std::string& name) {
  bool found = false;
  for (const auto& file : files) {
    if (!file.path.ends_with(".h") && !file.path.ends_with(".cc")) {
      continue;
    }
    for (const auto& size : kv::tools::class_sizes(kv::tools::code_of(file.content))) {
      if (name == "all" || name == size.name) {
        found = true;
        std::printf("%s:%zu: %s methods=%zu private_methods=%zu fields=%zu\n", file.path.c_str(),
                    size.line, size.name.c_str(), size.methods, size.private_methods, size.fields);
      }
    }
  }
  if (!found) {
    std::fprintf(stderr, "layout_check: no class is named %s. Leave out its namespace.\n",
                 name.c_str());
  }
  return found;
}

}  // namespace

int main(int argc, char** argv) {
  kv::host::Flags flags{"layout_check", "Checks the layout rules of the source tree."};
  std::string root = ".";
  flags.add("--root", root, "the root of the tree", "DIR");
  std::string class_name;
  flags.add("--class", class_name, "only prints the counts of this class, or of `all`", "NAME");
  if (const auto exit_code = flags.parse(argc, argv)) {
    return *exit_code;
  }
  const auto files = read_tree(root);
  if (!class_name.empty()) {
    return print_class_sizes(files, class_name) ? 0 : 1;
  }
  const auto findings = kv::tools::check_layout(files);
  for (const auto& finding : findings) {
    std::printf("%s\n", to_text(finding).c_str());
  }
  std::printf("layout_check: %zu files, %zu findings\n", files.size(), findings.size());
  return findings.empty() && !files.empty() ? 0 : 1;
}
