#include "tools/copy/key_writer.h"

#include <algorithm>
#include <string>
#include <utility>

#include "tools/copy/safe_text.h"

namespace kv::copy {
namespace {

/// It exists only inside a MULTI.
constexpr ByteView small_key_staging = "quintet-copy:new";

/// Returns the index of the answer that tells the outcome, among those of EXEC.
std::size_t add_write(Requests& requests, const Route& route, const KeyWrite& write) {
  const KeyState& key = *write.key;
  if (key.has_fields()) {
    requests.add({"DEL", small_key_staging});
    add_fields(requests, key.collection(), small_key_staging, key.fields);
    add_rename(requests, route, small_key_staging, write);
    return requests.count() - 3;
  }
  std::vector<ByteView> options;
  const std::optional<std::int64_t> expires_ms = route.expiry_at_target(key);
  const std::string time = std::to_string(expires_ms.value_or(0));
  if (expires_ms) {
    options.emplace_back("PXAT");
    options.emplace_back(time);
  }
  if (!write.replaces) {
    options.emplace_back("NX");
  }
  requests.add({"SET", key.name, key.value}, options);
  return requests.count() - 2;
}

/// Finds the keys that the target refuses.
Result<std::vector<Outcome>> write_in_halves(const Route& route, std::span<const KeyWrite> writes) {
  auto first = write_keys(route, writes.first(writes.size() / 2));
  if (!first) {
    return first;
  }
  auto second = write_keys(route, writes.subspan(writes.size() / 2));
  if (second) {
    second->insert(second->begin(), first->begin(), first->end());
  }
  return second;
}

}  // namespace

Result<std::vector<Outcome>> write_keys(const Route& route, std::span<const KeyWrite> writes) {
  std::vector<Outcome> outcomes;
  if (writes.empty()) {
    return outcomes;
  }
  Requests requests;
  requests.add({"MULTI"});
  std::vector<std::size_t> answer_indexes;
  for (const KeyWrite& write : writes) {
    answer_indexes.push_back(add_write(requests, route, write));
  }
  const auto done = commit(route.target, requests);
  if (!done) {
    return done.error();
  }
  if (done->is_error() && writes.size() > 1) {
    return write_in_halves(route, writes);
  }
  for (std::size_t i = 0; i < writes.size(); ++i) {
    outcomes.push_back(
        outcome_of(writes[i], done->elements.empty() ? *done : done->elements[answer_indexes[i]]));
  }
  return outcomes;
}

void add_fields(Requests& requests, const Collection& collection, ByteView key,
                std::span<const Fields::value_type> fields) {
  std::vector<ByteView> words;
  for (const auto& [name, value] : fields) {
    if (collection.kind == ItemKind::sorted_set) {
      words.emplace_back(value);
    }
    words.emplace_back(name);
    if (collection.kind == ItemKind::hash) {
      words.emplace_back(value);
    }
  }
  requests.add({collection.add, key}, words);
}

void add_expiry(Requests& requests, ByteView key, std::optional<std::int64_t> expires_ms) {
  if (expires_ms) {
    requests.add({"PEXPIREAT", key, std::to_string(*expires_ms)});
  } else {
    requests.add({"PERSIST", key});
  }
}

void add_rename(Requests& requests, const Route& route, ByteView staging, const KeyWrite& write) {
  add_expiry(requests, staging, route.expiry_at_target(*write.key));
  requests.add({write.replaces ? "RENAME" : "RENAMENX", staging, write.key->name});
  requests.add({"DEL", staging});
}

Outcome outcome_of(const KeyWrite& write, const RespAnswer& answer) {
  using enum Outcome::Kind;
  if (answer.is_error() && !answer.is_error("ERR no such key")) {  // that one has just expired
    return {left, "the target refuses it: " + safe_text(answer.text)};
  }
  if (answer.kind != RespAnswer::Kind::status && answer.number != 1) {
    return {again};
  }
  return {write.replaces ? replaced : copied};
}

Result<RespAnswer> commit(Side& target, Requests& requests) {
  auto answers = target.ask(requests.add({"EXEC"}));
  if (!answers) {
    return answers.error();
  }
  if (answers->front().is_error()) {
    return target.unexpected("MULTI", answers->front());
  }
  const auto refused =
      std::ranges::find_if(*answers, [](const RespAnswer& each) { return each.is_error(); });
  RespAnswer& done = refused != answers->end() ? *refused : answers->back();
  if (!done.is_error() && done.kind != RespAnswer::Kind::null &&
      done.elements.size() + 2 != requests.count()) {
    return target.unexpected("EXEC", done);
  }
  return std::move(done);
}

}  // namespace kv::copy
