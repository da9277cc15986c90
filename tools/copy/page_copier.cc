#include "tools/copy/page_copier.h"

#include <algorithm>
#include <span>
#include <utility>

#include "common/core/transformed.h"
#include "tools/copy/key_reader.h"
#include "tools/copy/key_writer.h"
#include "tools/copy/large_key.h"

namespace kv::copy {
namespace {

/// The commands that write a key.
constexpr std::size_t key_overhead_bytes = 512;
/// No command tells the bytes of the fields before they are read.
constexpr std::size_t guessed_field_bytes = 256;

std::size_t guessed_bytes(const KeyState& key) {
  return key_overhead_bytes + key.name.size() +
         static_cast<std::size_t>(key.size) * (key.has_fields() ? guessed_field_bytes : 1);
}

std::size_t field_bytes(const KeyState& key) {
  std::size_t bytes = 0;
  for (const auto& [name, value] : key.fields) {
    bytes += name.size() + value.size() + field_overhead_bytes;
  }
  return bytes;
}

std::vector<KeyState*> pointers_to(std::span<KeyState> keys) {
  return transformed(keys, [](KeyState& key) { return &key; });
}

/// One attempt at each key.
class PageAttempt {
 public:
  PageAttempt(const Route& route, const OutcomeListener& on_outcome)
      : route_(route), on_outcome_(on_outcome) {}

  /// Returns the keys that need another attempt.
  Result<std::vector<Bytes>> run(std::vector<Bytes> names);

 private:
  bool is_small(const KeyState& key);
  Result<> copy_group(std::vector<KeyState> group);
  Result<std::vector<KeyState>> read_at_target(std::span<const KeyState> group);
  bool needs_write(const KeyState& key, const KeyState& at_target);
  Result<> write(std::span<const KeyWrite> writes);
  void end(const Bytes& name, const Outcome& outcome);

  const Route& route_;
  const OutcomeListener& on_outcome_;
  std::vector<KeyState> large_;  // only names and types
  std::vector<Bytes> again_;
};

Result<std::vector<Bytes>> PageAttempt::run(std::vector<Bytes> names) {
  std::vector<KeyState> keys =
      transformed(names, [](Bytes& name) { return KeyState{.name = std::move(name)}; });
  if (const auto read = read_shapes(route_.source, pointers_to(keys)); !read) {
    return read.error();
  }
  std::ranges::stable_sort(keys, {}, &KeyState::has_fields);
  for (auto next = keys.begin(); next != keys.end();) {
    std::vector<KeyState> group;
    for (std::size_t bytes = 0; next != keys.end() && bytes < transaction_bytes_enough; ++next) {
      if (is_small(*next)) {
        bytes += guessed_bytes(*next);
        group.push_back(std::move(*next));
      }
    }
    if (const auto copied = copy_group(std::move(group)); !copied) {
      return copied.error();
    }
  }
  for (const KeyState& key : large_) {
    const auto outcome = copy_large_key(route_, key.name, key.collection());
    if (!outcome) {
      return outcome.error();
    }
    end(key.name, *outcome);
  }
  return std::move(again_);
}

/// Whether a key of the source stays in its group. If not, it has been passed on.
bool PageAttempt::is_small(const KeyState& key) {
  if (key.is_absent()) {
    end(key.name, {Outcome::Kind::gone});
  } else if (key.obstacle) {
    end(key.name, {Outcome::Kind::left, *key.obstacle});
  } else if (key.content == KeyState::Content::changed) {
    end(key.name, {Outcome::Kind::again});
  } else if (key.has_fields() &&
             (key.size > small_key_fields_max || key.content == KeyState::Content::too_large ||
              field_bytes(key) > transaction_bytes_enough)) {
    large_.push_back({.name = key.name, .type = key.type});
  } else {
    return true;
  }
  return false;
}

Result<> PageAttempt::copy_group(std::vector<KeyState> group) {
  if (auto read = read_contents(route_.source, pointers_to(group)); !read) {
    return read;
  }
  std::erase_if(group, [this](const KeyState& key) { return !is_small(key); });
  const auto at_target = read_at_target(group);
  if (!at_target) {
    return at_target.error();
  }
  for (std::size_t i = 0; i < group.size();) {
    std::vector<KeyWrite> writes;
    for (std::size_t bytes = 0; i < group.size() && bytes < transaction_bytes_enough; ++i) {
      const KeyState& key = group[i];
      if (needs_write(key, (*at_target)[i])) {
        writes.push_back({.key = &key, .replaces = !(*at_target)[i].is_absent()});
        bytes += key_overhead_bytes + key.name.size() + key.value.size() + field_bytes(key);
      }
    }
    if (auto written = write(writes); !written) {
      return written;
    }
  }
  return {};
}

/// It reads the content only of keys that may be equal.
Result<std::vector<KeyState>> PageAttempt::read_at_target(std::span<const KeyState> group) {
  std::vector<KeyState> keys =
      transformed(group, [](const KeyState& key) { return KeyState{.name = key.name}; });
  if (const auto read = read_shapes(route_.target, pointers_to(keys)); !read) {
    return read.error();
  }
  std::vector<KeyState*> alike;
  for (std::size_t i = 0; i < group.size(); ++i) {
    const std::size_t size = group[i].has_fields() ? group[i].fields.size() : group[i].value.size();
    if (keys[i].type == group[i].type && std::cmp_equal(keys[i].size, size)) {
      alike.push_back(&keys[i]);
    }
  }
  if (const auto read = read_contents(route_.target, alike); !read) {
    return read.error();
  }
  return keys;
}

/// If not, the key has been passed on.
bool PageAttempt::needs_write(const KeyState& key, const KeyState& at_target) {
  if (at_target.content == KeyState::Content::changed) {
    end(key.name, {Outcome::Kind::again});
  } else if (at_target.content == KeyState::Content::too_large) {
    large_.push_back({.name = key.name, .type = key.type});
  } else if (at_target.content == KeyState::Content::read && !at_target.obstacle &&
             at_target.value == key.value && at_target.fields == key.fields &&
             route_.has_same_expiry(key, at_target)) {
    end(key.name, {Outcome::Kind::equal});
  } else if (route_.expiry_at_target(key).value_or(INT64_MAX) <= route_.target.now_ms()) {
    end(key.name, {Outcome::Kind::gone});
  } else if (!at_target.is_absent() && !route_.replaces) {
    end(key.name, Outcome::differs());
  } else {
    return true;
  }
  return false;
}

Result<> PageAttempt::write(std::span<const KeyWrite> writes) {
  const auto outcomes = write_keys(route_, writes);
  if (!outcomes) {
    return outcomes.error();
  }
  for (std::size_t i = 0; i < writes.size(); ++i) {
    end(writes[i].key->name, (*outcomes)[i]);
  }
  return {};
}

void PageAttempt::end(const Bytes& name, const Outcome& outcome) {
  if (outcome.kind == Outcome::Kind::again) {
    again_.push_back(name);
  } else {
    on_outcome_(name, outcome);
  }
}

}  // namespace

Result<> copy_page(const Route& route, std::vector<Bytes> names,
                   const OutcomeListener& on_outcome) {
  for (int attempt = 0; attempt < key_attempts_max && !names.empty(); ++attempt) {
    auto again = PageAttempt{route, on_outcome}.run(std::exchange(names, {}));
    if (!again) {
      return again.error();
    }
    names = std::move(*again);
  }
  for (const Bytes& name : names) {
    on_outcome(name, {Outcome::Kind::left, "it changed during every attempt to copy it"});
  }
  return {};
}

}  // namespace kv::copy
