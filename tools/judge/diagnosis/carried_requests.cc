#include "tools/judge/diagnosis/carried_requests.h"

#include <algorithm>
#include <cctype>
#include <ranges>

#include "tools/judge/clients.h"
#include "tools/judge/names.h"

namespace kv::judge {
namespace {

bool is_decimal_digit(char letter) {
  return letter >= '0' && letter <= '9';
}

bool is_small_value(std::int64_t value) {
  return value < static_cast<std::int64_t>(Clients::first_value);
}

/// Accepts both 7 and "7", because programs often keep keys as strings.
std::optional<std::int64_t> key_number_in(const boost::json::value& value) {
  return value.is_int64()    ? std::optional{value.get_int64()}
         : value.is_string() ? wire::integer_of<std::int64_t>(std::string_view{value.get_string()})
                             : std::nullopt;
}

/// Whether `name` contains `stem`, in any case: "Value" and "newValue" have the stem "val".
bool has_stem(std::string_view name, std::string_view stem) {
  const auto is_same = [](char one, char other) {
    return std::tolower(static_cast<unsigned char>(one)) == other;
  };
  return std::search(name.begin(), name.end(), stem.begin(), stem.end(), is_same) != name.end();
}

}  // namespace

RequestSet::RequestSet(const std::vector<std::size_t>& indexes) {
  if (indexes.empty()) {
    return;
  }
  first_ = std::ranges::min(indexes);
  bits_.resize(std::ranges::max(indexes) - first_ + 1);
  for (const std::size_t index : indexes) {
    bits_[index - first_] = true;
  }
}

void CarriedRequests::add(const maelstrom::Message& request) {
  const std::optional<std::uint64_t> client = number_after('c', request.src);
  if (!client) {
    return;
  }
  const std::size_t index = indexes_.size();
  indexes_[{*client, request.number("msg_id").value_or(0)}] = index;
  const auto value = request.number(request.type() == "cas" ? "to" : "value");
  if (!value) {
    reads_[*client] = index;
  } else if (is_small_value(*value)) {
    small_writes_.emplace(Pair{request.number("key").value_or(0), *value}, index);
  } else {
    writes_[static_cast<std::uint64_t>(*value)] = index;
  }
}

std::optional<std::size_t> CarriedRequests::index_of(std::uint64_t client,
                                                     std::int64_t msg_id) const {
  const auto found = indexes_.find({client, msg_id});
  return found == indexes_.end() ? std::nullopt : std::optional{found->second};
}

RequestSet CarriedRequests::find_in(const maelstrom::Message& message,
                                    std::string_view line) const {
  Indexes found;
  find_in_text(line, found);
  if (!small_writes_.empty()) {
    find_small_in(message.body, found);
  }
  return RequestSet{found};
}

/// Searches the raw text instead of the parsed JSON, because a program may put its commands into
/// strings.
void CarriedRequests::find_in_text(std::string_view line, Indexes& found) const {
  for (std::size_t at = 0; at < line.size(); ++at) {
    const std::size_t begin = at;
    while (at < line.size() && is_decimal_digit(line[at])) {
      ++at;
    }
    if (at == begin || begin < 2 || (line[begin - 1] == '.' && is_decimal_digit(line[begin - 2]))) {
      continue;  // not a number, or the digits after a decimal point
    }
    const auto& requests = line.substr(begin - 2, 2) == "\"c" ? reads_ : writes_;
    const auto number = wire::integer_of<std::uint64_t>(line.substr(begin, at - begin));
    if (const auto request = number ? requests.find(*number) : requests.end();
        request != requests.end()) {
      found.push_back(request->second);
    }
  }
}

/// Finds writes of small values, such as 0, in objects of the forms {"key": 7, "value": 0} and
/// {"7": 0}.
void CarriedRequests::find_small_in(const boost::json::object& object, Indexes& found) const {
  std::optional<std::int64_t> key;
  for (const auto& field : object) {
    if (const std::string_view name{field.key()}; name == "k" || has_stem(name, "key")) {
      key = key_number_in(field.value());
    }
  }
  for (const auto& field : object) {
    const std::string_view name{field.key()};
    const bool is_value = name == "v" || name == "to" || name == "To" || has_stem(name, "val");
    find_small(is_value ? key : wire::integer_of<std::int64_t>(name), field.value(), found);
    find_small_in(field.value(), found);
  }
}

/// Searches any JSON value for writes of small values, which could also be terms or indexes. In an
/// array, a small value counts if it follows its key: ["write", 7, 0] and ["cas", 7, 100001, 0]
/// both write the small value 0 to the key 7.
void CarriedRequests::find_small_in(const boost::json::value& value, Indexes& found) const {
  if (const boost::json::object* const object = value.if_object()) {
    find_small_in(*object, found);
  } else if (const boost::json::array* const array = value.if_array()) {
    std::optional<std::int64_t> key;
    for (const boost::json::value& part : *array) {
      find_small(key, part, found);
      find_small_in(part, found);
      const std::optional<std::int64_t> number = key_number_in(part);
      key = number && !is_small_value(*number) ? key : number;
    }
  }
}

void CarriedRequests::find_small(std::optional<std::int64_t> key, const boost::json::value& value,
                                 Indexes& found) const {
  if (!key || !value.is_int64()) {
    return;
  }
  const auto [begin, end] = small_writes_.equal_range({*key, value.get_int64()});
  found.append_range(std::ranges::subrange(begin, end) | std::views::values);
}

}  // namespace kv::judge
