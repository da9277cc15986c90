#include "common/checker/register_values.h"

#include <algorithm>
#include <functional>
#include <string_view>

namespace kv::checker {
namespace {

bool is_collection(const Edn& value) {
  return value.kind == Edn::Kind::list || value.kind == Edn::Kind::map;
}

/// Only its brackets and the keys of its maps remain.
Edn shape_of(Edn value) {
  if (!is_collection(value)) {
    return {};
  }
  const std::size_t step = value.kind == Edn::Kind::map ? 2 : 1;
  for (std::size_t i = step - 1; i < value.parts.size(); i += step) {
    value.parts[i] = shape_of(std::move(value.parts[i]));
  }
  return value;
}

std::size_t hash_of_text(const std::string& text) {
  return std::hash<std::string>{}(text);
}

std::size_t hash_of_entry(const std::string& key, const Edn& value) {
  return hash_of_text(std::to_string(key.size()) + ' ' + key + plain_text_of(value));
}

bool is_step_of_transaction(const Edn& step) {
  if (step.kind != Edn::Kind::list || step.parts.size() != 3) {
    return false;
  }
  const Edn& verb = step.parts.front();
  return verb.is(":r") || verb.is(":w") || verb.is(":read") || verb.is(":write") ||
         verb.is(":append");
}

}  // namespace

bool is_transaction(const Edn& value) {
  return value.kind == Edn::Kind::list && !value.parts.empty() &&
         std::ranges::all_of(value.parts, is_step_of_transaction);
}

void RegisterValues::written(const std::string& key, const Edn& value, bool appends) {
  Hash shape = no_shape;
  if (is_collection(value)) {
    written_.insert(hash_of_entry(key, value));
    shape = appends ? no_shape : hash_of_text(plain_text_of(shape_of(value)));
  }
  Hash& of_all = shapes_.try_emplace(hash_of_text(key), shape).first->second;
  of_all = of_all == shape ? shape : no_shape;
}

void RegisterValues::read(const std::string& key, const Edn& value, std::uint64_t line) {
  if (!is_collection(value)) {
    return;
  }
  if (const Hash entry = hash_of_entry(key, value); !written_.contains(entry)) {
    read_.try_emplace(entry, Read{key, line, hash_of_text(plain_text_of(shape_of(value)))});
  }
}

std::multimap<std::uint64_t, std::string> RegisterValues::keys_of_other_models() const {
  std::map<std::string_view, std::uint64_t> first_lines;
  for (const auto& [entry, each] : read_) {
    const auto shape = shapes_.find(hash_of_text(each.key));
    if (!written_.contains(entry) && (shape == shapes_.end() || shape->second != each.shape)) {
      std::uint64_t& first = first_lines.try_emplace(each.key, each.line).first->second;
      first = std::min(first, each.line);
    }
  }
  std::multimap<std::uint64_t, std::string> keys;
  for (const auto& [key, line] : first_lines) {
    keys.emplace(line, key);
  }
  return keys;
}

}  // namespace kv::checker
