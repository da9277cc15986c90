// How a Group reads the files of Jepsen, Maelstrom and Porcupine.
#include <algorithm>
#include <functional>
#include <utility>

#include "common/checker/edn.h"
#include "tools/logs/compare/compare_group.h"

namespace kv::logs {
namespace {

/// Appends the file's number to the key, so that different Jepsen files share no keys. Each file is
/// a separate history: it has its own clock, and begins with an empty store.
std::string key_in_jepsen_file(std::string key, std::uint64_t file) {
  if (file > 1) {
    key += " (file " + std::to_string(file) + ")";
  }
  return key;
}

/// Whether a line that has no line end still holds a whole map, or a read's whole answer.
bool has_whole_event(std::string_view text, checker::JepsenReader::Form form) {
  if (form == checker::JepsenReader::Form::maps) {
    return text.find('}') != text.npos;
  }
  text.remove_prefix(std::min(text.find(":ok"), text.size()));
  if (!checker::read_edn(text)) {
    return false;
  }
  const Result<checker::Edn> function = checker::read_edn(text);
  return function && (function->is(":read") || function->is(":get")) && checker::read_edn(text);
}

}  // namespace

/// Starts the Jepsen reader if this line is in one of Jepsen's formats. A file that is already
/// known to be a Quintet log or history never starts the reader, because a stored value may quote a
/// Jepsen line.
bool Group::begins_jepsen(std::string_view text) {
  const auto form =
      file_.is_log || file_.is_history ? std::nullopt : checker::JepsenReader::form_of(text);
  if (!form || time_.read(from_time(text))) {
    return false;
  }
  file_.jepsen.emplace(*form, std::bind_front(&Group::add_jepsen, this));
  if (form == checker::JepsenReader::Form::log) {
    // The earlier lines were other output, such as a build tool's, so they are not errors.
    file_.first_odd.reset();
  }
  ++jepsen_files_;
  return true;
}

void Group::jepsen_line(std::string_view text) {
  if (const Result<> read = file_.jepsen->read(text, tally_.lines); !read) {
    ++not_understood_;
    const bool may_be_cut = tally_.unfinished && !has_whole_event(text, file_.jepsen->form());
    histories_.doubt(
        {.why = file_and_line() +
                (may_be_cut ? " was left out, and may be cut off before its end: " : ": ") +
                read.error().message,
         .hides = !may_be_cut});
  }
}

void Group::end_jepsen() {
  if (const Result<> ended = file_.jepsen->finish(); !ended) {
    histories_.doubt({.why = file_and_line() + ": " + ended.error().message,
                      .hides = !tally_.unfinished || file_.jepsen->open_map_has_several_events()});
  }
  for (const auto& [line, key] : file_.jepsen->keys_of_other_models()) {
    histories_.doubt(
        {.why = file_.path + ": line " + std::to_string(line - file_.lines_before) +
                ": this read returns a collection that no write has written, as in tests of a "
                "bank, a set or a list. Only registers can be checked",
         .key = key_in_jepsen_file(key, jepsen_files_),
         .hides = true});
  }
  file_.jepsen.reset();
}

void Group::add_jepsen(checker::Operation operation, std::uint64_t line) {
  operation.key = key_in_jepsen_file(std::move(operation.key), jepsen_files_);
  if (tally_.unfinished && line == tally_.lines &&
      file_.jepsen->form() != checker::JepsenReader::Form::maps) {
    const std::string why = file_and_line() + " may be cut off before its end, because no " +
                            "newline follows it. If the line is complete, add a newline";
    if (operation.verb == Verb::get) {
      histories_.may_be_cut(operation.value, {.why = why, .key = operation.key});
    } else if (operation.result == Status::conflict) {  // the line's error may be cut off
      histories_.doubt({.why = why, .key = operation.key});
    }
  }
  histories_.add(operation, line, std::to_string(operation.client));
}

}  // namespace kv::logs
