// The rules about libraries, which keep a program from compiling code that it does not use.
#pragma once

#include <functional>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

namespace kv::tools {

inline constexpr std::string_view library_table_path = "cmake/libraries.cmake";

/// The libraries and programs that cmake/libraries.cmake declares.
class LibraryTable {
 public:
  /// `text` is that file's content. With an empty text, no file belongs to a library.
  explicit LibraryTable(std::string_view text);

  /// The library or program that has this file; empty if none has it.
  std::string owner_of(std::string_view path) const;

  /// Whether `user` is `library`, or uses it, directly or through other libraries.
  bool reaches(const std::string& user, const std::string& library) const;

  struct Surplus {
    std::string program;
    std::string library;
    std::size_t line = 0;  // of the program's declaration
  };
  /// The libraries that a program uses although it must do without them.
  std::vector<Surplus> surplus_libraries() const;

 private:
  struct Target {
    std::size_t line = 0;
    std::set<std::string> uses;
  };

  std::map<std::string, Target, std::less<>> targets_;
  std::map<std::string, std::string> owners_;  // by folder, or by a program's main
};

}  // namespace kv::tools
