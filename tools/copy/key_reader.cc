#include "tools/copy/key_reader.h"

#include <algorithm>

#include "common/kv/command.h"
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
  if (!key.is_hash() && content.is_error()) {
    return side.unexpected("GET", content);
  }
  if (!key.is_hash() && content.kind == bulk && !content.is_cut()) {
    key.value = std::move(content.text);
    key.content = KeyState::Content::read;
  } else if (key.is_hash() && content.kind != array) {  // dropped here, or refused by Quintet
    key.content = KeyState::Content::too_large;
  } else if (key.is_hash() && content.elements.size() >= 2) {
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
    if (key->is_hash() || key->type == "string") {
      requests.add({key->is_hash() ? "HLEN" : "STRLEN", key->name});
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
      return side.unexpected("STRLEN or HLEN", size);
    }
    asked[i]->size = size.number;
    if (!asked[i]->is_hash() && std::cmp_greater(size.number, value_bytes_max)) {
      asked[i]->obstacle = "the value is longer than 1 MiB";
    }
  }
  return {};
}

Result<> read_contents(Side& side, KeyStates keys) {
  Requests requests;
  for (const KeyState* key : keys) {
    requests.add({expiry_command(side), key->name});
    requests.add({key->is_hash() ? "HGETALL" : "GET", key->name});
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
  if (std::ranges::any_of(words, &RespAnswer::is_cut)) {
    key.obstacle = "a field's name or value is longer than 1 MiB";
    return;
  }
  for (std::size_t i = 0; i + 1 < words.size(); i += 2) {
    key.fields.emplace_back(std::move(words[i].text), std::move(words[i + 1].text));
  }
  std::ranges::sort(key.fields);
}

Result<> find_field_expiry(Side& side, KeyStates hashes) {
  Requests requests;
  std::vector<KeyState*> asked;
  for (KeyState* hash : hashes) {
    if (!side.has_field_expiry() || hash->fields.empty()) {
      continue;
    }
    std::vector<ByteView> names;
    names.reserve(hash->fields.size());
    for (const auto& [name, value] : hash->fields) {
      names.emplace_back(name);
    }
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
