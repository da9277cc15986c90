#include "tools/maelstrom/message.h"

#include <algorithm>
#include <iterator>
#include <map>
#include <utility>

namespace kv::maelstrom {
namespace {

namespace json = boost::json;

enum Code : std::int64_t {
  timeout = 0,
  no_node = 1,
  not_supported = 10,
  temporarily_unavailable = 11,
  malformed_request = 12,
  abort = 14,
  key_does_not_exist = 20,
  key_already_exists = 21,
  precondition_failed = 22,
  txn_conflict = 30,
};

std::optional<std::int64_t> whole_number(const json::value* value) {
  boost::system::error_code failure;
  const auto number = value == nullptr ? 0 : value->to_number<std::int64_t>(failure);
  return value == nullptr || failure ? std::nullopt : std::optional{number};
}

const json::string* string_in(const json::object& object, std::string_view field) {
  const json::value* const value = object.if_contains(field);
  return value == nullptr ? nullptr : value->if_string();
}

/// Whole numbers have no fraction, and fields are sorted.
json::value in_one_form(const json::value& value) {
  if (const json::object* const object = value.if_object()) {
    std::map<std::string_view, json::value> sorted;
    for (const auto& field : *object) {
      sorted.emplace(field.key(), in_one_form(field.value()));
    }
    return json::object(sorted.begin(), sorted.end());
  }
  if (const json::array* const array = value.if_array()) {
    json::array parts;
    std::ranges::transform(*array, std::back_inserter(parts), in_one_form);
    return parts;
  }
  const std::optional<std::int64_t> number = whole_number(&value);
  return number ? json::value(*number) : value;
}

std::optional<std::string> odd_field_in(const json::object& message) {
  for (const auto& field : message) {
    const std::string_view name{field.key()};
    const bool is_id = name == "id" && (field.value().is_int64() || field.value().is_uint64());
    if (!is_id && name != "src" && name != "dest" && name != "body") {
      return json::serialize(field.key()) + ":" + json::serialize(field.value());
    }
  }
  return std::nullopt;
}

Code code_of(Status status) {
  switch (status) {
    case Status::not_found:
      return key_does_not_exist;
    case Status::conflict:
      return precondition_failed;
    case Status::bad_request:
      return malformed_request;
    case Status::aborted:
      return abort;
    case Status::unavailable:
      return temporarily_unavailable;
    default:
      return timeout;
  }
}

}  // namespace

std::string_view Message::type() const {
  const json::string* const type = string_in(body, "type");
  return type == nullptr ? std::string_view{} : std::string_view{*type};
}

std::optional<std::int64_t> Message::number(std::string_view field) const {
  return whole_number(body.if_contains(field));
}

std::optional<std::string> Message::datum(std::string_view field) const {
  const json::value* const value = body.if_contains(field);
  return value == nullptr ? std::nullopt : std::optional{datum_text(*value)};
}

Result<Message> parse_message(std::string_view line) {
  boost::system::error_code failure;
  json::parse_options options;
  options.max_depth = json_depth_max;
  json::value value = json::parse({line.data(), line.size()}, failure, {}, options);
  json::object* const object = value.if_object();
  if (failure || object == nullptr) {
    return Error{line.starts_with("{'") ? "is no JSON object (JSON has double quotes)"
                                        : "is no JSON object"};
  }
  const json::string* const src = string_in(*object, "src");
  const json::string* const dest = string_in(*object, "dest");
  json::value* const body = object->if_contains("body");
  if (src == nullptr || dest == nullptr) {
    return Error{R"(needs "src" and "dest" as strings)"};
  }
  if (body == nullptr || !body->is_object()) {
    return Error{R"(needs an object as "body")"};
  }
  return Message{.src = std::string{std::string_view{*src}},
                 .dest = std::string{std::string_view{*dest}},
                 .body = std::move(body->get_object()),
                 .has_id = object->contains("id"),
                 .odd_field = odd_field_in(*object)};
}

std::string format_message(const Message& message) {
  return json::serialize(
      json::object{{"src", message.src}, {"dest", message.dest}, {"body", message.body}});
}

Message reply_to(const Message& request, std::string_view from, json::object body) {
  if (const json::value* const id = request.body.if_contains("msg_id")) {
    body["in_reply_to"] = *id;
  }
  return {.src = std::string{from}, .dest = request.src, .body = std::move(body)};
}

std::string datum_text(const json::value& value) {
  return json::serialize(in_one_form(value));
}

Result<Command> command_of(const Message& request) {
  for (const Verb verb : {Verb::get, Verb::put, Verb::compare_and_set}) {
    if (request.type() != type_of(verb)) {
      continue;
    }
    const bool compares = verb == Verb::compare_and_set;
    auto key = request.datum("key");
    auto value = verb == Verb::get ? "" : request.datum(compares ? "to" : "value");
    auto expected = compares ? request.datum("from") : "";
    if (!key || !value || !expected) {
      return Error{
          "a field of the request is missing: read needs key, write needs key and value, and cas "
          "needs key, from and to"};
    }
    return Command{.verb = verb, .key = *key, .value = *value, .expected = *expected};
  }
  return Error{"the type must be read, write or cas"};
}

json::object body_of(Verb verb, const ReplyView& reply) {
  if (reply.status != Status::ok) {
    return {{"type", "error"},
            {"code", static_cast<std::int64_t>(code_of(reply.status))},
            {"text", reply.why.empty() ? name_of(reply.status) : reply.why}};
  }
  json::object body{{"type", std::string{type_of(verb)} + "_ok"}};
  if (boost::system::error_code never_fails; verb == Verb::get) {
    json::parse_options options;
    options.max_depth = json_depth_max;
    body["value"] = json::parse({reply.value.data(), reply.value.size()}, never_fails, {}, options);
  }
  return body;
}

Status status_of_error(Verb verb, std::optional<std::int64_t> code) {
  switch (code.value_or(timeout)) {
    case key_does_not_exist:
      return verb == Verb::put ? Status::unavailable : Status::not_found;
    case precondition_failed:
      return verb == Verb::compare_and_set ? Status::conflict : Status::unavailable;
    case not_supported:
    case malformed_request:
      return Status::bad_request;
    case abort:
    case txn_conflict:
      return Status::aborted;
    case no_node:
    case temporarily_unavailable:
    case key_already_exists:
      return Status::unavailable;
    default:
      return Status::unknown;
  }
}

std::string_view type_of(Verb verb) {
  return verb == Verb::get ? "read" : verb == Verb::put ? "write" : "cas";
}

}  // namespace kv::maelstrom
