#include "tools/copy/key_reader.h"

#include <fmt/format.h>

#include <algorithm>

#include "common/core/transformed.h"
#include "common/kv/command.h"
#include "common/store/commands/collections/sorted_set.h"
#include "tools/copy/safe_text.h"

namespace kv::copy {
namespace {

static_assert(value_bytes_max == 1024 * 1024, "the messages name it");

constexpr std::int64_t ttl_of_absent_key = -2;

ByteView expiry_command(const Side& side) {
  return side.has_expiry_times() ? "PEXPIRETIME" : "PTTL";
}

std::optional<std::int64_t> expiry_in(const Side& side, const RespAnswer& answer) {
  if (answer.number < 0) {
    return std::nullopt;
  }
  const std::int64_t from_ms = side.has_expiry_times() ? 0 : side.now_ms();
  return std::min(answer.number, INT64_MAX - from_ms) + from_ms;
}

/// Servers write the same score with different digits.
Bytes usual_score(ByteView text) {
  const std::optional<double> score = commands::read_score(text);
  return score ? fmt::format("{}", *score == 0 ? 0.0 : *score) : Bytes{text};
}

void add_content_request(Requests& requests, const KeyState& key) {
  if (!key.has_fields()) {
    requests.add({"GET", key.name});
  } else if (key.collection().kind == ItemKind::sorted_set) {
    requests.add({key.collection().read_all, key.name, "0", "-1", "WITHSCORES"});
  } else {
    requests.add({key.collection().read_all, key.name});
  }
}

Result<> read_types(Side& side, KeyStates keys) {
  Requests requests;
  for (const KeyState* key : keys) {
    requests.add({"TYPE", key->name});
  }
  const auto answers = side.ask(requests);
  if (!answers) {
    return answers.error();
  }
  for (std::size_t i = 0; i < keys.size(); ++i) {
    if ((*answers)[i].kind != RespAnswer::Kind::status) {
      return side.unexpected("TYPE", (*answers)[i]);
    }
    keys[i]->type = (*answers)[i].text;
  }
  return {};
}

/// `answers` are its expiry, its content, and its expiry again. If the two differ, the content may
/// belong to either.
Result<> take_content(const Side& side, std::span<RespAnswer> answers, KeyState& key) {
  using enum RespAnswer::Kind;
  for (const RespAnswer* expiry : {&answers[0], &answers[2]}) {
    if (expiry->kind != integer) {
      return side.unexpected(expiry_command(side), *expiry);
    }
  }
  RespAnswer& content = answers[1];
  key.expires_ms = expiry_in(side, answers[2]);
  key.content = KeyState::Content::changed;
  if (answers[0].number == ttl_of_absent_key || answers[2].number == ttl_of_absent_key ||
      !is_same_expiry(expiry_in(side, answers[0]), key.expires_ms) ||
      content.is_error("WRONGTYPE")) {
    return {};
  }
  if (!key.has_fields() && content.is_error()) {
    return side.unexpected("GET", content);
  }
  if (!key.has_fields() && content.kind == bulk && !content.is_cut()) {
    key.value = std::move(content.text);
    key.content = KeyState::Content::read;
  } else if (key.has_fields() && content.kind != array) {  // dropped here, or refused by Quintet
    key.content = KeyState::Content::too_large;
  } else if (key.has_fields() && !content.elements.empty()) {
    take_fields(content, key);
    key.content = KeyState::Content::read;
  }
  return {};
}

}  // namespace

bool is_same_expiry(std::optional<std::int64_t> one_ms, std::optional<std::int64_t> other_ms,
                    std::int64_t tolerance_ms) {
  if (!one_ms || !other_ms) {
    return !one_ms && !other_ms;
  }
  return std::max(*one_ms, *other_ms) - std::min(*one_ms, *other_ms) <= tolerance_ms;
}

Result<> read_shapes(Side& side, KeyStates keys) {
  if (auto typed = read_types(side, keys); !typed) {
    return typed;
  }
  Requests requests;
  std::vector<KeyState*> asked;
  for (KeyState* key : keys) {
    if (key->has_fields() || key->type == "string") {
      requests.add({key->has_fields() ? key->collection().count : "STRLEN", key->name});
      asked.push_back(key);
    } else if (!key->is_absent()) {
      key->obstacle = "the type is " + safe_text(key->type, 40);
    }
  }
  const auto sizes = side.ask(requests);
  if (!sizes) {
    return sizes.error();
  }
  for (std::size_t i = 0; i < asked.size(); ++i) {
    const RespAnswer& size = (*sizes)[i];
    if ((size.kind != RespAnswer::Kind::integer || size.number < 0) &&
        !size.is_error("WRONGTYPE")) {
      return side.unexpected("a request for a key's size", size);
    }
    asked[i]->size = size.number;
    if (!asked[i]->has_fields() && std::cmp_greater(size.number, value_bytes_max)) {
      asked[i]->obstacle = "the value is longer than 1 MiB";
    }
  }
  return {};
}

Result<> read_contents(Side& side, KeyStates keys) {
  Requests requests;
  for (const KeyState* key : keys) {
    requests.add({expiry_command(side), key->name});
    add_content_request(requests, *key);
    requests.add({expiry_command(side), key->name});
  }
  auto answers = side.ask(requests);
  if (!answers) {
    return answers.error();
  }
  for (std::size_t i = 0; i < keys.size(); ++i) {
    if (auto taken = take_content(side, std::span{*answers}.subspan(3 * i, 3), *keys[i]); !taken) {
      return taken;
    }
  }
  return find_field_expiry(side, keys);
}

Result<bool> read_expiry(Side& side, KeyState& key) {
  const auto answer = side.ask_for(RespAnswer::Kind::integer, {expiry_command(side), key.name});
  if (!answer) {
    return answer.error();
  }
  key.expires_ms = expiry_in(side, *answer);
  return answer->number != ttl_of_absent_key;
}

void take_fields(RespAnswer& array, KeyState& key) {
  RespAnswers& words = array.elements;
  const ItemKind kind = key.collection().kind;
  if (std::ranges::any_of(words, &RespAnswer::is_cut)) {
    key.obstacle = kind == ItemKind::hash ? "a field's name or value is longer than 1 MiB"
                                          : "a member is longer than 1 MiB";
    return;
  }
  const std::size_t step = kind == ItemKind::set ? 1 : 2;
  for (std::size_t i = 0; i + step <= words.size(); i += step) {
    Bytes& value = key.fields.emplace_back(std::move(words[i].text), Bytes{}).second;
    if (kind == ItemKind::hash) {
      value = std::move(words[i + 1].text);
    } else if (kind == ItemKind::sorted_set) {
      value = usual_score(words[i + 1].text);
    }
  }
  std::ranges::sort(key.fields);
}

bool confirms(const Collection& collection, const RespAnswer& answer, ByteView value) {
  if (collection.kind == ItemKind::set) {
    return answer.kind == RespAnswer::Kind::integer && answer.number == 1;
  }
  return answer.kind == RespAnswer::Kind::bulk && !answer.is_cut() &&
         (collection.kind == ItemKind::hash ? answer.text == value
                                            : usual_score(answer.text) == value);
}

Result<> find_field_expiry(Side& side, KeyStates keys) {
  Requests requests;
  std::vector<KeyState*> asked;
  for (KeyState* hash : keys) {
    if (!side.has_field_expiry() || hash->type != name_of(ItemKind::hash) || hash->fields.empty()) {
      continue;
    }
    const std::vector<ByteView> names =
        transformed(hash->fields, [](const auto& field) { return ByteView{field.first}; });
    requests.add({"HPTTL", hash->name, "FIELDS", std::to_string(names.size())}, names);
    asked.push_back(hash);
  }
  const auto answers = side.ask(requests);
  if (!answers) {
    return answers.error();
  }
  for (std::size_t i = 0; i < asked.size(); ++i) {
    const RespAnswer& times = (*answers)[i];
    if (times.kind != RespAnswer::Kind::array && !times.is_error("WRONGTYPE")) {
      return side.unexpected("HPTTL", times);
    }
    const auto has = [&times](auto holds) {
      return std::ranges::any_of(times.elements, holds, &RespAnswer::number);
    };
    if (has([](std::int64_t ttl) { return ttl >= 0; })) {
      asked[i]->obstacle = "a field has an expiry time of its own";
    } else if (has([](std::int64_t ttl) { return ttl == ttl_of_absent_key; })) {
      asked[i]->content = KeyState::Content::changed;  // that field may have expired just now
    }
  }
  return {};
}

}  // namespace kv::copy
