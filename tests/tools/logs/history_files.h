// A temporary folder for history files, which is removed at the end of the test.
#pragma once

#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <string>

#include <boost/test/unit_test.hpp>

namespace kv::tools {

class HistoryFiles {
 public:
  HistoryFiles() {
    std::string name = (std::filesystem::temp_directory_path() / "quintet-check-XXXXXX").string();
    BOOST_REQUIRE(::mkdtemp(name.data()) != nullptr);
    folder_ = name;
  }
  HistoryFiles(const HistoryFiles&) = delete;
  HistoryFiles& operator=(const HistoryFiles&) = delete;
  ~HistoryFiles() {
    std::error_code ignored;  // a file that remains in a temporary folder does no harm
    std::filesystem::remove_all(folder_, ignored);
  }

  std::string add(const std::string& name, const std::string& text) const {
    const std::string path = (folder_ / name).string();
    std::ofstream{path, std::ios::binary} << text;
    return path;
  }

 private:
  std::filesystem::path folder_;
};

}  // namespace kv::tools
