#include "common/checker/jepsen_history.h"

#include <algorithm>
#include <array>
#include <charconv>

#include "common/core/utf8.h"

namespace kv::checker {
namespace {

constexpr std::array<std::string_view, 4> event_types{":invoke", ":ok", ":fail", ":info"};

template <typename Number>
std::optional<Number> number_in(const Edn& value) {
  Number number = 0;
  const char* const end = value.text.data() + value.text.size();
  const auto [stop, failure] = std::from_chars(value.text.data(), end, number);
  return value.kind == Edn::Kind::word && failure == std::errc{} && stop == end
             ? std::optional{number}
             : std::nullopt;
}

/// It tells EDN from JSON. 0 if there is none.
char first_in_braces(std::string_view text) {
  const std::size_t first = text.find_first_not_of("{ \t\n");
  return text.starts_with('{') && first != std::string_view::npos ? text[first] : '\0';
}

/// Whether the first two columns are a process and a type.
bool begins_with_columns(std::string_view text) {
  if (text.empty() || std::string_view{"{[("}.contains(text.front()) || !read_edn(text)) {
    return false;
  }
  const Result<Edn> type = read_edn(text);
  return type && std::ranges::count(event_types, type->text) == 1;
}

/// What follows the name of the logger that writes the events. Empty for other lines.
std::string_view columns_in_log(std::string_view line) {
  for (const std::string_view logger : {"jepsen.util", "jepsen.print"}) {
    if (const std::size_t at = line.find(logger); at != std::string_view::npos) {
      line.remove_prefix(at + logger.size());
      line.remove_prefix(std::min(line.find_first_not_of(" \t:-"), line.size()));
      return !line.empty() && line.front() >= '0' && line.front() <= '9' ? line : "";
    }
  }
  return {};
}

std::optional<Verb> verb_of(const Edn& function) {
  if (function.is(":write") || function.is(":put") || function.is(":append")) {
    return Verb::put;
  }
  if (function.is(":read") || function.is(":get")) {
    return Verb::get;
  }
  return function.is(":cas") ? std::optional{Verb::compare_and_set} : std::nullopt;
}

Error unknown_function(const Edn& function) {
  constexpr std::size_t shown_bytes_max = 40;
  std::string why = "f must be :read, :write, :cas, :get, :put or :append, and ";
  why += escaped_word(cut_utf8(plain_text_of(function), shown_bytes_max));
  return {why + " belongs to another model than a register"};
}

/// Whether the value of a read's invocation, such as `{:x nil}`, says what it shall read. Knossos
/// instead repeats the result there.
bool selects_parts(const std::string& asked, const std::string& found) {
  const auto is_collection = [](const std::string& text) { return text.find_first_of("[{") == 0; };
  return is_collection(asked) && is_collection(found) && asked.size() > 2 && asked != found;
}

/// `:fail` means "not done". For a cas, and for a read of an absent key, it can tell more.
void judge_failure(Operation& operation, const std::string& error) {
  const bool compares = operation.verb == Verb::compare_and_set;
  if (operation.verb != Verb::put && (error == ":key-does-not-exist" || error == ":not-found")) {
    operation.result = Status::not_found;
  } else if (compares && error == ":precondition-failed") {
    operation.result = Status::conflict;
    operation.or_absent = true;
  } else {
    operation.result = Status::unavailable;
  }
}

/// `[:timeout "words"]` is `:timeout`.
std::string name_of_error(const Edn& error) {
  return error.parts.empty() ? error.text : name_of_error(error.parts.front());
}

}  // namespace

struct JepsenReader::Event {
  Edn process;
  Edn type;
  Edn function;
  Edn value;
  std::optional<Edn> key{};  // Porcupine's
  std::string error = "nil";
  std::string_view clock = "line";
  std::optional<std::int64_t> time{};

  /// It may have another name, but then it does nothing that a client does.
  bool is_of_nemesis() const {
    return process.is(":nemesis") || (process.text.starts_with(':') && !verb_of(function));
  }
};

std::optional<JepsenReader::Form> JepsenReader::form_of(std::string_view line) {
  const std::size_t begin = line.find_first_not_of(" \t[(");
  const std::string_view inside = line.substr(std::min(begin, line.size()));
  if (first_in_braces(inside) == ':' || inside.starts_with("#jepsen.") ||
      inside.starts_with("#knossos.") || inside.starts_with(';') || line == "[" || line == "(") {
    return Form::maps;
  }
  if (inside.starts_with('{')) {
    return std::nullopt;
  }
  if (line.contains("jepsen") && (line.contains("INFO") || line.contains("WARN"))) {
    return Form::log;
  }
  return begins_with_columns(line) ? std::optional{Form::columns} : std::nullopt;
}

Result<> JepsenReader::read(std::string_view line, std::uint64_t number) {
  line_ = number;
  if (form_ == Form::maps) {
    return read_maps(line);
  }
  if (form_ == Form::log) {
    // Porcupine's logs are old ones. In them, a cas fails only if it does not find its value.
    const bool is_old = line.contains("jepsen.util - ");
    line = columns_in_log(line);
    return line.empty() ? Result<>{} : read_columns(line, is_old ? ":precondition-failed" : "nil");
  }
  return read_columns(line, "nil");
}

Result<> JepsenReader::finish() {
  for (auto& [process, invoked] : std::exchange(open_, {})) {
    take_(std::move(invoked.operation), invoked.line);
  }
  return map_.empty() ? Result<>{} : Error{"the last map has no end, and was left out"};
}

bool JepsenReader::open_map_has_several_events() const {
  return map_.find(":process") != map_.rfind(":process");
}

// --- lines ---------------------------------------------------------------------------------------

/// The maps may stand in one list, and each may have many lines.
Result<> JepsenReader::read_maps(std::string_view line) {
  while (true) {
    if (map_.empty()) {
      line.remove_prefix(std::min(line.find_first_not_of(" \t,[]()"), line.size()));
      if (line.empty() || line.starts_with(';')) {
        return {};
      }
    }
    const std::size_t bytes = brackets_.pass(line);
    map_.append(line.substr(0, bytes)).append("\n");
    line.remove_prefix(bytes);
    if (brackets_.is_open() && map_.size() <= map_bytes_max) {
      return {};
    }
    brackets_ = {};
    if (Result<> read = read_map(std::exchange(map_, {})); !read) {
      return read;
    }
  }
}

Result<> JepsenReader::read_map(std::string_view text) {
  if (first_in_braces(text) == '"') {
    return Error{"this is a JSON array: a history is one JSON object a line"};
  }
  const Result<Edn> map = read_edn(text);
  if (!map) {
    return map.error();
  }
  const auto field = [&map](std::string_view keyword) {
    const Edn* const found = map->find(keyword);
    return found == nullptr ? Edn{} : *found;
  };
  Event event{field(":process"), field(":type"), field(":f"), field(":value")};
  if (const Edn* const key = map->find(":key")) {
    event.key = *key;
  }
  event.error = name_of_error(field(map->find(":error") != nullptr ? ":error" : ":exception"));
  for (const std::string_view clock : {":index", ":time"}) {
    if (const auto time = number_in<std::int64_t>(field(clock)); time && *time >= 0) {
      event.clock = clock;
      event.time = time;
    }
  }
  return take_event(event);
}

/// The error is printed for people, and need not be EDN.
Result<> JepsenReader::read_columns(std::string_view text, const char* usual_error) {
  Event event;
  event.error = usual_error;
  for (Edn* const column : {&event.process, &event.type, &event.function, &event.value}) {
    Result<Edn> read = read_edn(text);
    if (!read) {
      return Error{read.error().message + ": the columns are process, type, f and value"};
    }
    *column = std::move(*read);
    if (column == &event.function && event.is_of_nemesis()) {
      return {};
    }
  }
  text.remove_prefix(std::min(text.find_first_not_of(" \t["), text.size()));
  if (!text.empty()) {
    event.error = text.substr(0, text.find_first_of(" \t]"));
  }
  return take_event(event);
}

// --- events --------------------------------------------------------------------------------------

Result<> JepsenReader::take_event(const Event& event) {
  if (event.is_of_nemesis()) {
    return {};
  }
  const std::optional<std::uint64_t> process = number_in<std::uint64_t>(event.process);
  if (!process || !std::ranges::contains(event_types, event.type.text)) {
    return Error{"an event needs a number as its process, and :invoke, :ok, :fail or :info"};
  }
  if (clock_ = clock_.value_or(event.clock); clock_ != event.clock) {
    return Error{"some events have :time or :index, and others don't"};
  }
  const HistoryTime time{
      std::chrono::nanoseconds{event.time.value_or(static_cast<std::int64_t>(line_))}};
  auto earlier = open_.extract(*process);
  if (event.type.is(":invoke")) {
    if (earlier) {
      take_(std::move(earlier.mapped().operation), earlier.mapped().line);
    }
    Result<Operation> question = question_of(event);
    if (!question) {
      left_out_.insert(*process);
      return question.error();
    }
    question->client = *process;
    question->call = time;
    open_[*process] = {std::move(*question), line_};
    return {};
  }
  if (!earlier && left_out_.erase(*process) > 0) {
    return {};
  }
  if (!earlier || time < earlier.mapped().operation.call) {
    return Error{"process " + event.process.text +
                 " completes an operation that it has not invoked before"};
  }
  Operation& operation = earlier.mapped().operation;
  Result<> completed = complete(operation, event);
  operation.returned = operation.result == Status::unknown ? never_returned : time;
  take_(std::move(operation), line_);
  return completed;
}

/// For a read, `value` has what the event says of the result; empty for nil.
Result<Operation> JepsenReader::question_of(const Event& event) {
  const std::optional<Verb> verb = verb_of(event.function);
  if (!verb) {
    return unknown_function(event.function);
  }
  if (is_transaction(event.value) ||
      (event.value.is_pair() && is_transaction(event.value.parts[1]))) {
    return Error{"the value is a transaction, and only operations on one register can be checked"};
  }
  Operation operation{.verb = *verb, .appends = event.function.is(":append")};
  const bool compares = operation.verb == Verb::compare_and_set;
  const bool has_key =
      !event.key && event.value.is_pair() && (!compares || event.value.parts[1].is_pair());
  if (names_keys_ = names_keys_.value_or(has_key); names_keys_ != has_key) {
    return Error{
        "some values are [key value], and others are not, as in another model than a register"};
  }
  const Edn& value = has_key ? event.value.parts[1] : event.value;
  operation.key = event.key ? plain_text_of(*event.key)
                  : has_key ? plain_text_of(event.value.parts[0])
                            : std::string{only_key};
  if (compares && !value.is_pair()) {
    return Error{"the value of a :cas must be [from to]"};
  }
  const Edn& written = compares ? value.parts[1] : value;
  if (operation.verb != Verb::get &&
      (written.is("nil") || (compares && value.parts[0].is("nil")))) {
    return Error{"nil means that the key is absent: it can't be written or compared"};
  }
  operation.result = written.is("nil") ? Status::not_found : Status::ok;
  operation.expected = compares ? plain_text_of(value.parts[0]) : "";
  operation.value = written.is("nil") ? "" : plain_text_of(written);
  if (event.type.is(":invoke")) {
    operation.result = Status::unknown;
  }
  if (operation.verb != Verb::get) {
    values_.written(operation.key, written, operation.appends);
  } else if (event.type.is(":ok")) {
    values_.read(operation.key, written, line_);
  }
  return operation;
}

/// Only `:ok` repeats the question: the others may have `:timed-out` as their value.
Result<> JepsenReader::complete(Operation& operation, const Event& event) {
  if (event.type.is(":fail")) {
    judge_failure(operation, event.value.is(":timed-out") ? event.value.text : event.error);
  }
  if (!event.type.is(":ok")) {
    return {};
  }
  Result<Operation> answer = question_of(event);
  if (!answer) {
    return answer.error();
  }
  if (op_name(*answer) != op_name(operation) || answer->key != operation.key ||
      answer->expected != operation.expected ||
      (operation.verb != Verb::get && answer->value != operation.value)) {
    return Error{"process " + event.process.text +
                 " completes another operation than the one that it invoked"};
  }
  if (operation.verb == Verb::get && selects_parts(operation.value, answer->value)) {
    return Error{"this read has asked for parts of a collection, and a register is read whole"};
  }
  operation.result = answer->result;
  operation.value = std::move(answer->value);
  // In Porcupine's files, all keys begin with the empty string.
  operation.or_absent =
      event.function.is(":get") && operation.result == Status::ok && operation.value.empty();
  return {};
}

}  // namespace kv::checker
