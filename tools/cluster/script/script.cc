#include "tools/cluster/script/script.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <iterator>
#include <sstream>
#include <utility>

#include "common/client/console.h"
#include "common/client/script_line.h"
#include "common/core/joined.h"
#include "common/core/text/capitals.h"
#include "common/os/disk/whole_file.h"
#include "common/wire/text_encoding.h"

namespace kv::cluster {
namespace {

using Kind = ScriptLine::Kind;

struct Directive {
  std::string_view words;
  Kind kind;
};

constexpr std::array directives{Directive{"TCP", Kind::tcp},
                                Directive{"UDP", Kind::udp},
                                Directive{"DEFAULT", Kind::default_transport},
                                Directive{"KILL", Kind::kill},
                                Directive{"KILL leader", Kind::kill_leader},
                                Directive{"KILL acceptor", Kind::kill_acceptor},
                                Directive{"RESTART", Kind::restart}};

constexpr std::string_view list_of_directives =
    "TCP, UDP, DEFAULT, KILL, KILL leader, KILL acceptor and RESTART";

/// In capitals, and without a comment. The quotes and separators of a spreadsheet's row count as
/// blanks.
std::vector<std::string> words_in(std::string_view line) {
  std::string text = in_capitals(line);
  for (const std::string_view mark : {",", ";", "\"", "'", "“", "”", "‘", "’"}) {
    for (std::size_t at = text.find(mark); at != text.npos; at = text.find(mark, at)) {
      text.replace(at, mark.size(), mark.size(), ' ');
    }
  }
  std::istringstream words{std::string{client::before_comment(text)}};
  return {std::istream_iterator<std::string>{words}, {}};
}

class ScriptReader {
 public:
  Result<> add(std::size_t number, const std::string& read);
  Script take() { return std::move(script_); }

 private:
  Result<> add_directive(std::size_t number, const std::vector<std::string>& words);

  Script script_;
  std::size_t kills_ = 0;  // that no RESTART has undone
  bool has_exited_ = false;
};

Result<> ScriptReader::add(std::size_t number, const std::string& read) {
  const std::string line = client::bare_line(read);
  if (line.empty()) {
    return {};
  }
  if (has_exited_) {
    return Error{"it comes after EXIT, which ends the script"};
  }
  if (client::asks_for_help(line)) {
    return {};
  }
  const Result<wire::LineRequest> request = client::request_in(line);
  if (!request) {
    const std::vector<std::string> words = words_in(line);
    const auto begins_line = [&words](const Directive& each) {
      return !words.empty() && each.words == words.front();
    };
    if (std::ranges::any_of(directives, begins_line)) {
      return add_directive(number, words);
    }
    const std::string& why = request.error().message;
    return Error{request.error().code == FailureReason::unknown_verb
                     ? fmt::format("{}. A script may also have {}", why, list_of_directives)
                     : why};
  }
  has_exited_ = request->kind == wire::LineRequest::Kind::exit;
  if (request->kind == wire::LineRequest::Kind::command) {
    const Command& command = request->command;
    script_.push_back({.number = number,
                       .text = read,
                       .key = command.key,
                       .verb = command.lives_ms > 0 ? fmt::format("PUTFOR {}", command.lives_ms)
                                                    : std::string{spec_of(command.verb).line.word},
                       .writes = changes_something(command.verb)});
  } else if (!has_exited_) {
    return Error{"a script can't have a batch"};
  }
  return {};
}

Result<> ScriptReader::add_directive(std::size_t number, const std::vector<std::string>& words) {
  const auto* const found =
      std::ranges::find(directives, joined(words, " "),
                        [](const Directive& each) { return in_capitals(each.words); });
  if (found == directives.end()) {
    return Error{fmt::format("the choices are {}. A script names no address and no node's number",
                             list_of_directives)};
  }
  if (found->kind == Kind::restart && kills_ == 0) {
    return Error{"RESTART has no KILL to undo"};
  }
  kills_ += found->words.starts_with("KILL") ? 1 : 0;
  kills_ -= found->kind == Kind::restart ? 1 : 0;
  script_.push_back({.kind = found->kind, .number = number, .text = std::string{found->words}});
  return {};
}

}  // namespace

Result<Script> read_script(const std::string& path) {
  const Result<Bytes> file = host::read_whole_file(path, script_bytes_max);
  if (!file) {
    return Error{path + " " + file.error().message};
  }
  ScriptReader reader;
  std::istringstream lines{wire::plain_text(*file)};
  std::size_t number = 0;
  for (std::string line; std::getline(lines, line);) {
    if (const Result<> added = reader.add(++number, line); !added) {
      return Error{fmt::format("{}: line {}: {}", path, number, added.error().message)};
    }
  }
  Script script = reader.take();
  if (!std::ranges::contains(script, Kind::operation, &ScriptLine::kind)) {
    return Error{path + " has no operation, such as PUT colour blue"};
  }
  return script;
}

}  // namespace kv::cluster
