#include "common/sim/checker/register_values.h"

#include <algorithm>

namespace kv::sim {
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

void RegisterValues::written(const Edn& value, bool appends) {
  std::string shape;
  if (is_collection(value)) {
    written_.insert(plain_text_of(value));
    shape = appends ? "" : plain_text_of(shape_of(value));
  }
  shape_ = shape_.value_or(shape) == shape ? shape : "";
}

void RegisterValues::read(const Edn& value, std::uint64_t line) {
  if (!is_collection(value)) {
    return;
  }
  if (std::string text = plain_text_of(value); !written_.contains(text)) {
    read_.try_emplace(std::move(text), Read{line, plain_text_of(shape_of(value))});
  }
}

std::optional<std::uint64_t> RegisterValues::first_line_of_another_model() const {
  std::optional<std::uint64_t> first;
  for (const auto& [text, each] : read_) {
    if (!written_.contains(text) && shape_ != each.shape) {
      first = std::min(first.value_or(each.line), each.line);
    }
  }
  return first;
}

}  // namespace kv::sim
