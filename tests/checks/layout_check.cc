#include "tests/checks/layout_check.h"

#include <algorithm>
#include <cctype>
#include <map>
#include <set>

#include "tests/checks/class_sizes.h"
#include "tests/checks/folder_rules.h"
#include "tests/checks/library_rules.h"

namespace kv::tools {
namespace {

bool is_word(char byte) {
  return std::isalnum(static_cast<unsigned char>(byte)) != 0 || byte == '_';
}

// --- comments and literals -----------------------------------------------------------------------

/// Replaces text[from, to) with blanks, except line ends.
void blank(std::string& text, std::size_t from, std::size_t to) {
  for (std::size_t i = from; i < std::min(to, text.size()); ++i) {
    text[i] = text[i] == '\n' ? '\n' : ' ';
  }
}

/// The position after the closing quote of the literal at `from`, or after its line.
std::size_t end_of_quoted(std::string_view text, std::size_t from) {
  for (std::size_t i = from + 1; i < text.size() && text[i] != '\n'; ++i) {
    if (text[i] == '\\') {
      ++i;
    } else if (text[i] == text[from]) {
      return i + 1;
    }
  }
  return std::min(text.find('\n', from), text.size());
}

/// The position after R"tag( … )tag", whose quote is at `from`.
std::size_t end_of_raw(std::string_view text, std::size_t from) {
  const std::size_t open = std::min(text.find('(', from), text.size());
  const std::string close = ")" + std::string{text.substr(from + 1, open - from - 1)} + "\"";
  const std::size_t at = text.find(close, open);
  return at == std::string_view::npos ? text.size() : at + close.size();
}

/// Whether the quote at `at` separates digits, as in 1'000.
bool parts_digits(std::string_view text, std::size_t at) {
  std::size_t begin = at;
  while (begin > 0 && (is_word(text[begin - 1]) || text[begin - 1] == '\'')) {
    --begin;
  }
  return begin < at && std::isdigit(static_cast<unsigned char>(text[begin])) != 0;
}

/// The end of the comment or literal at `i`; `i` if there is none.
std::size_t end_of_prose(std::string_view text, std::size_t i) {
  const std::string_view rest = text.substr(i);
  if (rest.starts_with("//")) {
    return std::min(text.find('\n', i), text.size());
  }
  if (rest.starts_with("/*")) {
    const std::size_t close = text.find("*/", i + 2);
    return close == std::string_view::npos ? text.size() : close + 2;
  }
  if (rest.starts_with('"')) {
    return i > 0 && text[i - 1] == 'R' ? end_of_raw(text, i) : end_of_quoted(text, i);
  }
  return rest.starts_with('\'') && !parts_digits(text, i) ? end_of_quoted(text, i) : i;
}

// --- lines and words -----------------------------------------------------------------------------

std::vector<std::string_view> lines_of(std::string_view text) {
  std::vector<std::string_view> lines;
  while (!text.empty()) {
    const std::size_t end = std::min(text.find('\n'), text.size());
    lines.push_back(text.substr(0, end));
    text.remove_prefix(std::min(end + 1, text.size()));
  }
  return lines;
}

/// In characters, not bytes.
std::size_t columns(std::string_view line) {
  return static_cast<std::size_t>(
      std::ranges::count_if(line, [](char byte) { return (byte & 0xc0) != 0x80; }));
}

/// Whether `line` has `token`, and not only as a part of a longer name.
bool has_token(std::string_view line, std::string_view token) {
  for (std::size_t at = line.find(token); at != std::string_view::npos;
       at = line.find(token, at + 1)) {
    const std::size_t end = at + token.size();
    const bool begins = at == 0 || !is_word(token.front()) || !is_word(line[at - 1]);
    const bool ends = end == line.size() || !is_word(token.back()) || !is_word(line[end]);
    if (begins && ends) {
      return true;
    }
  }
  return false;
}

/// The path in an #include; empty if the line is none.
struct Include {
  std::string_view path;
  bool ours = false;  // in quotes
};

Include include_of(std::string_view line) {
  const std::size_t hash = line.find_first_not_of(" \t");
  if (hash == std::string_view::npos || line[hash] != '#') {
    return {};
  }
  const std::size_t word = line.find_first_not_of(" \t", hash + 1);
  if (word == std::string_view::npos || !line.substr(word).starts_with("include")) {
    return {};
  }
  const std::size_t open = line.find_first_of("<\"", word);
  if (open == std::string_view::npos) {
    return {};
  }
  const bool ours = line[open] == '"';
  const std::size_t close = line.find(ours ? '"' : '>', open + 1);
  return {.path = line.substr(open + 1, close - open - 1), .ours = ours};
}

bool is_cpp(std::string_view path) {
  return path.ends_with(".h") || path.ends_with(".cc");
}

// --- the rules -----------------------------------------------------------------------------------

struct Impurity {
  std::string_view
      token;  // in code; or a header, or the beginning of its path if it ends with a slash
  std::string_view kind;
};

constexpr Impurity impure_headers[] = {
    {"thread", "a thread"},     {"mutex", "a lock"},
    {"shared_mutex", "a lock"}, {"condition_variable", "a lock"},
    {"atomic", "a lock"},       {"semaphore", "a lock"},
    {"latch", "a lock"},        {"barrier", "a lock"},
    {"future", "a thread"},     {"stop_token", "a thread"},
    {"pthread.h", "a thread"},  {"random", "unseeded chance"},
    {"ctime", "a clock"},       {"time.h", "a clock"},
    {"fstream", "a file"},      {"iostream", "a file"},
    {"filesystem", "a file"},   {"fcntl.h", "a file"},
    {"unistd.h", "a file"},     {"csignal", "a signal"},
    {"signal.h", "a signal"},   {"poll.h", "a socket"},
    {"netdb.h", "a socket"},    {"sys/", "a socket or file"},
    {"netinet/", "a socket"},   {"arpa/", "a socket"},
    {"event2/", "a socket"},    {"boost/asio", "a socket"},
    {"spdlog/", "a log"},
};

constexpr Impurity impure_tokens[] = {
    {"steady_clock", "a clock"},
    {"system_clock", "a clock"},
    {"high_resolution_clock", "a clock"},
    {"utc_clock", "a clock"},
    {"clock_gettime", "a clock"},
    {"gettimeofday", "a clock"},
    {"time(nullptr)", "a clock"},
    {"time(NULL)", "a clock"},
    {"random_device", "unseeded chance"},
    {"rand(", "unseeded chance"},
    {"srand(", "unseeded chance"},
    {"drand48(", "unseeded chance"},
    {"getrandom(", "unseeded chance"},
    {"std::thread", "a thread"},
    {"std::jthread", "a thread"},
    {"std::async", "a thread"},
    {"thread_local", "a thread"},
    {"std::mutex", "a lock"},
    {"Mutex", "a lock"},
    {"SharedMutex", "a lock"},
    {"std::atomic", "a lock"},
    {"sleep_for", "a wait"},
    {"sleep_until", "a wait"},
    {"usleep(", "a wait"},
    {"nanosleep(", "a wait"},
    {"fopen(", "a file"},
    {"std::cout", "a file"},
    {"std::cerr", "a file"},
    {"std::cin", "a file"},
    {"printf(", "a file"},
    {"fprintf(", "a file"},
    {"std::ofstream", "a file"},
    {"std::ifstream", "a file"},
    {"getenv(", "the environment"},
};

constexpr std::string_view sleeps[] = {"sleep_for", "sleep_until", "usleep", "nanosleep", "sleep"};

constexpr std::string_view busy_waits[] = {"this_thread::yield", "sched_yield", "do :; done"};

constexpr std::string_view may_sleep[] = {
    "tests/eventually.h",          // `eventually` pauses between two looks at a condition
    "tests/harness/waiting.py",    // the same
    "tests/e2e/network_chaos.py",  // each fault lasts for a drawn time
};

// Split, so that this file and its test do not match.
constexpr std::string_view postponed[] = {
    "TO"
    "DO",
    "FIX"
    "ME",
    "XX"
    "X",
    "HA"
    "CK"};

constexpr std::string_view junk_drawers[] = {"util",    "utils",    "helper", "helpers",
                                             "manager", "managers", "misc",   "base"};

/// In a line of Python. A program's name and an argument may have that word too.
bool calls_sleep(std::string_view line) {
  line.remove_prefix(std::min(line.find_first_not_of(' '), line.size()));
  return line.starts_with("time.sleep(") || line.starts_with("from time import");
}

// --- one file ------------------------------------------------------------------------------------

class FileCheck {
 public:
  FileCheck(const SourceFile& file, const LibraryTable& libraries)
      : file_{file},
        libraries_{libraries},
        code_{is_cpp(file.path) ? code_of(file.content) : std::string{}},
        lines_{lines_of(file.content)},
        code_lines_{lines_of(code_)} {}

  std::vector<Finding> run() {
    check_name();
    check_sizes();
    check_postponed();
    if (is_cpp(file_.path)) {
      check_class_sizes();
      check_header();
      check_includes();
      check_purity();
    }
    check_sleeps();
    std::ranges::stable_sort(findings_, {}, &Finding::line);
    return std::move(findings_);
  }

  /// Headers of this tree. The paths are parts of the file's content.
  std::vector<Include> our_includes() const {
    std::vector<Include> all;
    for (std::size_t i = 0; i < code_lines_.size(); ++i) {
      if (const Include include = include_in(i); include.ours) {
        all.push_back(include);
      }
    }
    return all;
  }

 private:
  void add(std::size_t index, std::string what, std::string rule, std::string remedy) {
    findings_.push_back(
        {file_.path, index + 1, std::move(what), std::move(rule), std::move(remedy)});
  }

  void check_name() {
    if (!file_.path.starts_with("common/")) {
      return;
    }
    std::string word;
    for (const char byte : file_.path + "/") {
      if (byte != '/' && byte != '_' && byte != '.') {
        word += byte;
        continue;
      }
      if (std::ranges::find(junk_drawers, word) != std::end(junk_drawers)) {
        add(0, "'" + word + "' in a name", "no_junk_drawer", "name the one thing that it is");
      }
      word.clear();
    }
  }

  void check_sizes() {
    if (lines_.size() > file_lines_max) {
      add(file_lines_max, "a file of " + std::to_string(lines_.size()) + " lines", "file_size",
          "split it by what it does; " + std::to_string(file_lines_max) + " is the most");
    }
    for (std::size_t i = 0; i < lines_.size(); ++i) {
      if (is_cpp(file_.path) && columns(lines_[i]) > line_columns_max) {
        add(i, "a line of " + std::to_string(columns(lines_[i])) + " columns", "line_size",
            "wrap it; " + std::to_string(line_columns_max) + " is the most");
      }
    }
  }

  void check_class_sizes() {
    for (const ClassSize& size : class_sizes(code_)) {
      const auto check_count = [&](std::size_t count, std::size_t limit, const char* what) {
        if (count > limit) {
          add(size.line - 1, size.name + " has " + std::to_string(count) + " " + what, "class_size",
              "move a part of its state, with the methods that use it, into a class of its own; " +
                  std::to_string(limit) + " is the most");
        }
      };
      const ClassLimits limits = limits_of(file_.path, size.name);
      check_count(size.private_methods, limits.private_methods, "private methods");
      check_count(size.fields, limits.fields, "fields");
    }
  }

  void check_postponed() {
    for (std::size_t i = 0; i < lines_.size(); ++i) {
      for (const std::string_view word : postponed) {
        if (has_token(lines_[i], word)) {
          add(i, std::string{word}, "nothing_postponed", "do it now, or open an issue");
        }
      }
    }
  }

  void check_header() {
    if (!file_.path.ends_with(".h")) {
      return;
    }
    std::size_t i = 0;
    std::string first_paragraph;
    while (i < lines_.size() && lines_[i].starts_with("// ")) {
      first_paragraph += lines_[i++];
    }
    if (!first_paragraph.contains('.')) {
      add(0, "no sentence at the top", "header_opens_with_a_sentence",
          "say in a // comment what the file is for");
    }
    while (i < lines_.size() && (lines_[i].starts_with("//") || lines_[i].empty())) {
      ++i;
    }
    if (i == lines_.size() || lines_[i] != "#pragma once") {
      add(std::min(i, lines_.size()), "no #pragma once below the opening comment", "pragma_once",
          "put it there");
    }
  }

  void check_includes() {
    for (std::size_t i = 0; i < code_lines_.size(); ++i) {
      const Include include = include_in(i);
      if (include.ours && !may_include(file_.path, include.path)) {
        const bool rooted = has_rule(include.path);
        add(i, "includes " + std::string{include.path}, "include_arrow",
            rooted ? "it may not know that folder: hand over what it needs, or move it"
                   : "name it from the root of the tree");
      } else if (include.ours) {
        check_library_of(i, include.path);
      }
    }
  }

  void check_library_of(std::size_t i, std::string_view header) {
    const std::string user = libraries_.owner_of(file_.path);
    const std::string library = libraries_.owner_of(header);
    if (!user.empty() && !library.empty() && !libraries_.reaches(user, library)) {
      add(i, "includes " + std::string{header}, "library_arrow",
          user + " does not use the library " + library + ": see cmake/libraries.cmake");
    }
  }

  /// The include in this line, unless it is in a comment.
  Include include_in(std::size_t i) const {
    const bool in_code = code_lines_[i].contains('#');
    return in_code ? include_of(lines_[i]) : Include{};
  }

  void check_purity() {
    if (!is_pure(file_.path)) {
      return;
    }
    for (std::size_t i = 0; i < code_lines_.size(); ++i) {
      const Include include = include_in(i);
      if (!include.path.empty() && !include.ours) {
        check_pure_include(i, include.path);
      }
      for (const auto& [token, kind] : impure_tokens) {
        if (has_token(code_lines_[i], token) && !is_last_words(token)) {
          add_impure(i, token, kind);
        }
      }
    }
  }

  void check_pure_include(std::size_t i, std::string_view path) {
    for (const auto& [header, kind] : impure_headers) {
      const bool is_prefix = header.ends_with('/') || header == "boost/asio";
      if (path == header || (is_prefix && path.starts_with(header))) {
        add_impure(i, "<" + std::string{path} + ">", kind);
      }
    }
  }

  /// check() may print why the process ends.
  bool is_last_words(std::string_view token) const {
    return file_.path == "common/core/check.h" && token == "fprintf(";
  }

  void add_impure(std::size_t i, std::string_view what, std::string_view kind) {
    add(i, std::string{what} + " is " + std::string{kind}, "purity",
        "let the host or the simulator hand it in");
  }

  void check_sleeps() {
    if (!file_.path.starts_with("tests/") || std::ranges::contains(may_sleep, file_.path)) {
      return;
    }
    const bool shell = !is_cpp(file_.path);
    for (std::size_t i = 0; i < lines_.size(); ++i) {
      const std::string_view line = shell ? lines_[i].substr(0, lines_[i].find('#'))
                                    : i < code_lines_.size() ? code_lines_[i]
                                                             : std::string_view{};
      const auto sleeping = std::ranges::find_if(sleeps, [this, line](std::string_view token) {
        return has_token(line, token) && (!file_.path.ends_with(".py") || calls_sleep(line));
      });
      if (sleeping != std::end(sleeps)) {
        add(i, std::string{*sleeping} + " in a test", "no_sleep",
            "wait for the event itself, hand in the time, or use eventually");
      }
      if (std::ranges::any_of(busy_waits, [line](auto token) { return has_token(line, token); })) {
        add(i, "a busy loop in a test", "no_busy_loop", "use eventually");
      }
    }
  }

  const SourceFile& file_;
  const LibraryTable& libraries_;
  std::string code_;
  std::vector<std::string_view> lines_;
  std::vector<std::string_view> code_lines_;
  std::vector<Finding> findings_;
};

/// A module is a header and its source: the path without its ending.
std::string_view module_of(std::string_view path) {
  return path.substr(0, path.rfind('.'));
}

/// Files whose names continue a module's name are parts of it, in its folder or below: journal and
/// journal_state.
bool is_part_of(std::string_view module, std::string_view other) {
  const auto name_of = [](std::string_view path) { return path.substr(path.rfind('/') + 1); };
  return is_in(other, module.substr(0, module.rfind('/'))) &&
         name_of(other).starts_with(std::string{name_of(module)} + "_");
}

/// Tests are exempt: their folders are flat lists of cases.
std::vector<Finding> crowded_folders(const std::vector<SourceFile>& files) {
  std::map<std::string_view, std::size_t> counts;
  std::vector<Finding> findings;
  for (const SourceFile& file : files) {
    const auto folder = std::string_view{file.path}.substr(0, file.path.rfind('/'));
    if (++counts[folder] == folder_files_max + 1 && !is_in(file.path, "tests")) {
      findings.push_back({file.path, 1,
                          "more than " + std::to_string(folder_files_max) + " files in its folder",
                          "folder_size", "move a topic into a subfolder"});
    }
  }
  return findings;
}

}  // namespace

std::string code_of(std::string_view text) {
  std::string code{text};
  for (std::size_t i = 0; i < text.size();) {
    const std::size_t end = end_of_prose(text, i);
    blank(code, i, end);
    i = std::max(end, i + 1);
  }
  return code;
}

std::vector<Finding> check_layout(const std::vector<SourceFile>& files) {
  const auto table = std::ranges::find(files, library_table_path, &SourceFile::path);
  const LibraryTable libraries{table == files.end() ? "" : table->content};
  std::vector<Finding> all = crowded_folders(files);
  for (const LibraryTable::Surplus& surplus : libraries.surplus_libraries()) {
    all.push_back({std::string{library_table_path}, surplus.line,
                   surplus.program + " compiles the library " + surplus.library, "small_program",
                   "move what it needs into a library that it has"});
  }
  std::map<std::string_view, std::set<std::string_view>> included;  // by module
  for (const SourceFile& file : files) {
    FileCheck check{file, libraries};
    for (const Include& include : check.our_includes()) {
      included[module_of(file.path)].insert(module_of(include.path));
    }
    std::ranges::move(check.run(), std::back_inserter(all));
  }
  for (const auto& [module, others] : included) {
    for (const std::string_view other : others) {
      const auto found = included.find(other);
      if (module < other && !is_part_of(module, other) && !is_part_of(other, module) &&
          found != included.end() && found->second.contains(module)) {
        all.push_back({std::string{module} + ".h", 1,
                       "includes " + std::string{other} + ", and is included there",
                       "no_mutual_include", "move what both need to a header of its own"});
      }
    }
  }
  return all;
}

std::string to_text(const Finding& finding) {
  return finding.path + ":" + std::to_string(finding.line) + ": " + finding.what + " [" +
         finding.rule + "]: " + finding.remedy;
}

}  // namespace kv::tools
