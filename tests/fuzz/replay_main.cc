// Stands in for libFuzzer outside `make fuzz`: gives the fuzz target each file once. An argument is
// a file, or a folder of files. A finding ends the program, and the last line names its file.
#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <span>
#include <vector>

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size);

namespace {

namespace fs = std::filesystem;

std::vector<fs::path> files_named(std::span<char* const> arguments) {
  std::vector<fs::path> files;
  for (const char* const argument : arguments) {
    if (fs::is_directory(argument)) {
      files.insert(files.end(), fs::directory_iterator{argument}, {});
    } else {
      files.emplace_back(argument);
    }
  }
  std::ranges::sort(files);
  return files;
}

}  // namespace

int main(int argc, char** argv) {
  const std::vector<fs::path> files = files_named({argv + 1, argv + argc});
  if (files.empty()) {
    std::fprintf(stderr, "%s: name a file, or a folder with files\n", argv[0]);
    return EXIT_FAILURE;
  }
  for (const fs::path& file : files) {
    std::ifstream stream{file, std::ios::binary};
    if (!stream) {
      std::perror(file.c_str());
      return EXIT_FAILURE;
    }
    std::fprintf(stderr, "replaying %s\n", file.c_str());
    const std::vector<std::uint8_t> input(std::istreambuf_iterator<char>{stream}, {});
    LLVMFuzzerTestOneInput(input.data(), input.size());
  }
  return EXIT_SUCCESS;
}
