#include "common/checker/history.h"

#include <algorithm>
#include <charconv>
#include <cmath>
#include <concepts>
#include <optional>
#include <string_view>

#include <boost/json/monotonic_resource.hpp>
#include <boost/json/parse.hpp>
#include <boost/json/serialize.hpp>

#include "common/checker/json_break.h"
#include "common/core/utf8.h"
#include "common/kv/names.h"

namespace kv::checker {
namespace {

namespace json = boost::json;

char lower_case(char letter) {
  return letter >= 'A' && letter <= 'Z' ? static_cast<char>(letter - 'A' + 'a') : letter;
}

constexpr const char* verbs = "get, put, append, delete or cas";
constexpr const char* results =
    "ok, not_found, conflict, aborted, unavailable, bad_request or unknown";

bool is_same_but_for_case(std::string_view one, std::string_view other) {
  return std::ranges::equal(one, other, {}, lower_case, lower_case);
}

constexpr double exact_max = 9007199254740992.0;  // 2^53: larger doubles are not exact

/// The fields of one line. `why` keeps the first error.
class Fields {
 public:
  explicit Fields(const json::object& object) : object_(object) {}

  /// Has the first mistake.
  const Result<>& result() const { return result_; }
  void wrong(std::string_view name, std::string_view what) {
    if (result_) {
      result_ = Error{std::string{'"'}.append(name).append("\" ").append(what)};
    }
  }

  /// Ignores case, since some languages write "Call". Null if there is none.
  const json::value* find_any(std::string_view name) const {
    const json::value* const found = object_.if_contains(name);
    if (found != nullptr) {
      return found;
    }
    const auto similar = std::ranges::find_if(
        object_, [name](const auto& each) { return is_same_but_for_case(each.key(), name); });
    return similar == object_.end() ? nullptr : &similar->value();
  }
  /// As find_any(), but a JSON null counts as missing.
  const json::value* find(std::string_view name) const {
    const json::value* const found = find_any(name);
    return found == nullptr || found->is_null() ? nullptr : found;
  }

  void read(std::string_view name, std::string& text, std::string_view what) {
    const json::value* const found = find(name);
    if (found == nullptr || !found->is_string()) {
      return wrong(name, (found == nullptr ? "is missing: " : "must be ") + std::string{what});
    }
    text = std::string_view{found->get_string()};
  }

  /// A key or a value. A whole number counts as its digits.
  void read_datum(std::string_view name, std::string& text) {
    const json::value* const found = find(name);
    if (std::int64_t number = 0;
        found != nullptr && found->is_number() && read_whole(*found, number)) {
      text = std::to_string(number);
    } else {
      read(name, text, "a text or a whole number");
    }
  }

  void read(std::string_view name, bool& truth) {
    const json::value* const found = find(name);
    if (found != nullptr && !found->is_bool()) {
      return wrong(name, "must be true or false");
    }
    truth = found != nullptr && found->get_bool();
  }

  void read(std::string_view name, HistoryTime& time) {
    std::int64_t count = 0;
    read(name, count);
    time = HistoryTime{std::chrono::nanoseconds{count}};
  }

  template <std::integral Number>
  void read(std::string_view name, Number& number) {
    const json::value* const found = find(name);
    if (found == nullptr || !read_whole(*found, number)) {
      wrong(name, found == nullptr ? "is missing: it must be a whole number"
                                   : "must be a whole number in its range");
    }
  }

 private:
  /// 2000.0 is a whole number too. Languages with smaller numbers write 64 bits as text.
  template <std::integral Number>
  static bool read_whole(const json::value& value, Number& number) {
    if (value.is_string()) {
      const std::string_view text{value.get_string()};
      const auto [end, failure] = std::from_chars(text.data(), text.data() + text.size(), number);
      return !text.empty() && failure == std::errc{} && end == text.data() + text.size();
    }
    boost::system::error_code error;
    number = value.to_number<Number>(error);
    return !error && (!value.is_double() || std::abs(value.get_double()) <= exact_max);
  }

  const json::object& object_;
  Result<> result_;
};

/// It should be one of `names`, in any case, with or without blanks around it.
std::string read_name(Fields& fields, std::string_view field, std::string_view names) {
  std::string name;
  fields.read(field, name, names);
  std::erase(name, ' ');
  std::ranges::transform(name, name.begin(), lower_case);
  return name;
}

/// Whether the result says what the key held. To treat it as unknown could hide a wrong answer.
bool shows_the_key(Verb verb, Status result) {
  return verb != Verb::put &&
         (result == Status::ok || result == Status::not_found || result == Status::conflict);
}

void read_result(Fields& fields, Operation& operation) {
  if (fields.find("return") != nullptr) {
    fields.read("return", operation.returned);
    // Some tools write 0 or -1 if no answer came.
    const auto ns = operation.returned.time_since_epoch().count();
    operation.returned = (ns == 0 || ns == -1) && operation.returned < operation.call
                             ? never_returned
                             : operation.returned;
  }
  if (fields.find("result") == nullptr) {
    const json::value* const seen = operation.verb == Verb::get ? fields.find("value") : nullptr;
    if (operation.returned != never_returned || (seen != nullptr && *seen != json::string{})) {
      fields.wrong("result", "is missing: " + std::string{results});
    }
    return;
  }
  const std::optional<Status> status = named<Status>(read_name(fields, "result", results));
  if (!status) {
    fields.wrong("result", "must be " + std::string{results});
  } else if ((status == Status::not_found && operation.verb == Verb::put) ||
             (status == Status::conflict && operation.verb != Verb::compare_and_set)) {
    fields.wrong("result", "is not possible for this op");
  }
  if (!status || *status == Status::unknown) {
    operation.returned = never_returned;
    return;
  }
  if (fields.find_any("return") == nullptr) {
    fields.wrong("return", "is missing: the time of the answer, or null if there was none");
  }
  if (operation.returned < operation.call) {
    fields.wrong("return", "is before \"call\"");
  }
  if (operation.returned == never_returned && shows_the_key(operation.verb, *status)) {
    fields.wrong("return",
                 R"(says that no answer came, but "result" has one: give the time of the answer, )"
                 R"(or the result "unknown")");
  }
  operation.result = operation.returned == never_returned ? Status::unknown : *status;
}

void read_fields(Fields& fields, Operation& operation) {
  const std::string op = read_name(fields, "op", verbs);
  operation.appends = op == "append";
  const std::optional<Verb> verb = operation.appends ? Verb::put : named<Verb>(op);
  if (!verb || !is_about_one_key(*verb)) {
    return fields.wrong("op", "must be " + std::string{verbs});
  }
  operation.verb = *verb;
  if (fields.find("client") != nullptr) {
    fields.read("client", operation.client);
  }
  fields.read_datum("key", operation.key);
  fields.read("call", operation.call);
  read_result(fields, operation);
  const bool reads = operation.verb == Verb::get && operation.result == Status::ok;
  if (operation.verb == Verb::put || operation.verb == Verb::compare_and_set || reads) {
    fields.read_datum("value", operation.value);
  }
  if (operation.verb == Verb::compare_and_set) {
    fields.read_datum("old", operation.expected);
  }
  if (reads || operation.result == Status::conflict) {
    fields.read("or_absent", operation.or_absent);
  }
}

/// Whether this field's number is too large for 64 bits with a sign, and may have lost digits.
bool has_long_number(const json::key_value_pair& field) {
  const json::value& value = field.value();
  return value.is_uint64() || (value.is_double() && std::abs(value.get_double()) > exact_max);
}

/// Turns each integer in the valid JSON `line` into a text, which keeps any number of digits.
std::string with_integers_as_texts(std::string_view line) {
  std::string result;
  for (bool is_in_text = false; !line.empty();) {
    const std::size_t number = is_in_text ? 0 : line.find_first_not_of("+-.0123456789Ee");
    const std::string_view part = line.substr(0, number > 0 ? number : line[0] == '\\' ? 2 : 1);
    const bool is_integer = number > 0 && part.find_first_of(".Ee") == part.npos;
    result.append(is_integer ? 1 : 0, '"').append(part).append(is_integer ? 1 : 0, '"');
    is_in_text = is_in_text != (part == "\"");
    line.remove_prefix(part.size());
  }
  return result;
}

std::string why_no_object(std::string_view line) {
  if (!is_utf8(line)) {
    return "is not UTF-8: save the file as UTF-8";
  }
  const std::optional<JsonBreak> found =
      json_break_in(line, "operation", json::parse_options{}.max_depth);
  if (!found || line.find('{') != line.find_first_not_of(" \t")) {
    return R"(no JSON object: a history is one JSON object a line, as {"op":"get","key":"k",)"
           R"("value":"v","call":10,"return":20,"result":"ok"})";
  }
  const auto characters = std::ranges::count_if(line.substr(0, found->offset), [](char byte) {
    return (static_cast<unsigned char>(byte) & 0xc0U) != 0x80U;
  });
  return "no JSON object: it breaks at column " + std::to_string(characters + 1) + ": " +
         found->cause;
}

}  // namespace

void append_json(Bytes& out, const Operation& operation) {
  json::object object;
  object["client"] = operation.client;
  object["op"] = op_name(operation);
  object["key"] = operation.key;
  const bool reads = operation.verb == Verb::get && operation.result == Status::ok;
  if (operation.verb == Verb::compare_and_set) {
    object["old"] = operation.expected;
  }
  if (operation.verb == Verb::put || operation.verb == Verb::compare_and_set || reads) {
    object["value"] = operation.value;
  }
  object["call"] = operation.call.time_since_epoch().count();
  if (operation.returned == never_returned) {
    object["return"] = nullptr;
  } else {
    object["return"] = operation.returned.time_since_epoch().count();
  }
  object["result"] = name_of(operation.result);
  if (operation.or_absent) {
    object["or_absent"] = true;
  }
  out += json::serialize(object);
  out += '\n';
}

Result<> read_operation(ByteView line, Operation& operation) {
  unsigned char buffer[4096];
  json::monotonic_resource memory{buffer, sizeof buffer};
  boost::system::error_code error;
  json::value read = json::parse({line.data(), line.size()}, error, &memory);
  if (error || !read.is_object()) {
    return Error{why_no_object(line)};
  }
  if (std::ranges::any_of(read.get_object(), has_long_number)) {
    read = json::parse(with_integers_as_texts(line), &memory);
  }
  operation = Operation{};
  Fields fields{read.get_object()};
  read_fields(fields, operation);
  return fields.result();
}

}  // namespace kv::checker
