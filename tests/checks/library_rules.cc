#include "tests/checks/library_rules.h"

#include <algorithm>
#include <sstream>

namespace kv::tools {
namespace {

/// What the programs of `make run`, `make compare` and `make lesson` must do without. A library
/// also stands for all that use it: without `store` there is no journal, no protocol and no Lua.
struct SmallProgram {
  std::string_view name;
  std::string_view without;  // separated by spaces
};

constexpr SmallProgram small_programs[] = {
    {"tcp_client", "store net rpc scenario checker"},
    {"udp_client", "store net rpc scenario checker"},
    {"rpc_client", "store net scenario checker"},
    {"phase1_server", "storage rpc console scenario checker"},
    {"phase2_server", "storage console scenario checker"},
    {"phase3_server", "paxos raft console scenario checker"},
    {"phase4_server", "two_phase raft console scenario checker"},
    {"phase5_server", "two_phase paxos console scenario checker"},
    {"quintet_run", "store rpc_server checker logs"},
    {"quintet_logs", "store net rpc console"},
    {"quintet_lesson1", "storage rpc logs"},
    {"quintet_lesson2", "storage logs"},
    {"quintet_lesson3", "paxos raft net rpc console logs"},
    {"quintet_lesson4", "two_phase raft net rpc console logs"},
    {"quintet_lesson5", "two_phase paxos net rpc console logs"},
};

/// A line of CMake without its comment, and with blanks for its brackets.
std::string words_of_cmake(std::string line) {
  line.resize(std::min(line.find('#'), line.size()));
  std::ranges::replace(line, '(', ' ');
  std::ranges::replace(line, ')', ' ');
  return line;
}

}  // namespace

LibraryTable::LibraryTable(std::string_view text) {
  std::istringstream lines{std::string{text}};
  std::string name;
  std::string list;  // the keyword that the next words belong to
  std::size_t number = 0;
  for (std::string line; std::getline(lines, line);) {
    ++number;
    std::istringstream words{words_of_cmake(line)};
    for (std::string word; words >> word;) {
      if (word == "quintet_library" || word == "quintet_program") {
        words >> name;
        targets_[name].line = number;
        list = "HAS";  // a program has its main, which comes next
      } else if (word == "HAS" || word == "USES" || word == "FAST" || word == "OPTIONAL") {
        list = word;
      } else if (list == "HAS") {
        owners_[word] = name;
      } else if (list == "USES") {
        targets_[name].uses.insert(word);
      }
    }
  }
}

std::string LibraryTable::owner_of(std::string_view path) const {
  // Of two folders around it, the inner one sorts last.
  const auto owner = std::find_if(owners_.rbegin(), owners_.rend(), [path](const auto& each) {
    return path.starts_with(each.first);
  });
  return owner == owners_.rend() ? "" : owner->second;
}

bool LibraryTable::reaches(const std::string& user, const std::string& library) const {
  std::set<std::string_view> seen;
  for (std::vector<std::string_view> open{user}; !open.empty();) {
    const auto target = targets_.find(open.back());
    open.pop_back();
    if (target != targets_.end() && seen.insert(target->first).second) {
      open.append_range(target->second.uses);
    }
  }
  return seen.contains(library);
}

std::vector<LibraryTable::Surplus> LibraryTable::surplus_libraries() const {
  std::vector<Surplus> found;
  for (const SmallProgram& small : small_programs) {
    const std::string program{small.name};
    std::istringstream libraries{std::string{small.without}};
    for (std::string library; libraries >> library;) {
      if (reaches(program, library)) {
        found.push_back({program, library, targets_.at(program).line});
      }
    }
  }
  return found;
}

}  // namespace kv::tools
