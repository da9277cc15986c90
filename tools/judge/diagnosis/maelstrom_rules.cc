#include "tools/judge/diagnosis/maelstrom_rules.h"

#include <fmt/format.h>

#include <utility>

#include "tools/judge/excerpt.h"
#include "tools/judge/names.h"
#include "tools/judge/services.h"

namespace kv::judge {
namespace {

std::string quoted_name(std::string_view name) {
  constexpr std::size_t name_bytes_max = 40;
  return '"' + excerpt_of(name, name_bytes_max) + '"';
}

bool is_json_integer(const boost::json::value& value) {
  return value.is_int64() || value.is_uint64();
}

}  // namespace

void MaelstromRules::record_request(const maelstrom::Message& request) {
  if (number_after('c', request.src)) {
    last_msg_ids_[request.src] = request.number("msg_id").value_or(0);
  }
}

void MaelstromRules::check_line(const Line& line, const maelstrom::Message* message) {
  if (message == nullptr) {
    return count(line, {Rule::empty_line, "it is empty"});
  }
  if (line.text.starts_with(maelstrom::byte_order_mark)) {
    count(line, {Rule::byte_order_mark, "it begins with a byte order mark"});
  }
  if (message->odd_field) {
    count(line, {Rule::envelope, "it has " + excerpt_of(*message->odd_field, 60) +
                                     R"( beside "body", where only "src", "dest" and an integer )"
                                     R"("id" are allowed)"});
  }
  if (!exists(message->src)) {
    count(line, {Rule::source, "its src " + quoted_name(message->src) + " does not exist"});
  }
  if (!exists(message->dest)) {
    count(line, {Rule::destination, "its dest " + quoted_name(message->dest) + " does not exist"});
  }
  const std::string_view type = message->type();
  const bool is_kv_request = type == "read" || type == "write" || type == "cas";
  if (Services::has(message->dest) &&
      (message->dest == "lin-tso" ? type != "ts" : !is_kv_request)) {
    count(line, {Rule::service_type,
                 message->dest + " never answers requests of the type " + quoted_name(type)});
  }
  if (const auto client = last_msg_ids_.find(message->dest); client != last_msg_ids_.end()) {
    check_answer(line, *message, client->second);
  }
}

void MaelstromRules::check_answer(const Line& line, const maelstrom::Message& answer,
                                  std::int64_t last_msg_id) {
  const std::optional<std::int64_t> asked = answer.number("in_reply_to");
  if (!asked) {
    return;  // the judge itself ends the run for such an answer
  }
  if (*asked < 1 || *asked > last_msg_id) {
    count(line, {Rule::in_reply_to, fmt::format(R"(its "in_reply_to" is {}, and {} has sent no )"
                                                R"(such "msg_id")",
                                                *asked, answer.dest)});
  }
  // Maelstrom allows no extra fields in these three types. It has no schema for errors and init_ok.
  const std::string_view type = answer.type();
  const bool has_schema = type == "read_ok" || type == "write_ok" || type == "cas_ok";
  for (const auto& field : answer.body) {
    const std::string_view name{field.key()};
    const bool is_value = name == "value" && type == "read_ok";
    const bool is_id = name == "in_reply_to" || (has_schema && name == "msg_id");
    // Maelstrom's checker treats 3.0 and 3 as different values.
    if (is_id ? !is_json_integer(field.value()) : is_value && field.value().is_double()) {
      count(
          line,
          {Rule::whole_number,
           "its " + quoted_name(name) +
               " is not a plain integer: write it without quotes, a decimal point or an exponent"});
    } else if (has_schema && !is_value && !is_id && name != "type") {
      count(line, {Rule::extra_field,
                   fmt::format("{} must not have a field {}", type, quoted_name(name))});
    }
  }
}

bool MaelstromRules::exists(std::string_view name) const {
  const std::optional<std::uint64_t> node = number_after('n', name);
  return (node && *node < nodes_ && name == "n" + std::to_string(*node)) || Services::has(name) ||
         last_msg_ids_.contains(name);
}

void MaelstromRules::count(const Line& line, Breach breach) {
  Tally& tally = tallies_[breach.rule];
  if (tally.lines == 0) {
    tally.location = fmt::format("line {} of {}'s output", line.number, node_name(line.node));
    tally.why = std::move(breach.why);
    tally.excerpt = breach.rule == Rule::empty_line ? "" : "    " + excerpt_of(line.text) + "\n";
  }
  const std::pair location{line.node, line.number};
  tally.lines += std::exchange(tally.last, location) == location ? 0 : 1;
}

std::string MaelstromRules::report() const {
  std::string text;
  for (const auto& [rule, tally] : tallies_) {
    const std::string more =
        tally.lines > 1 ? fmt::format(", and {} more like it", tally.lines - 1) : "";
    text += fmt::format("Maelstrom would reject {}{}: {}.\n{}", tally.location, more, tally.why,
                        tally.excerpt);
  }
  return text;
}

}  // namespace kv::judge
