#include "common/dialects/script.h"

#include <openssl/evp.h>
#include <openssl/sha.h>

#include <algorithm>
#include <array>
#include <iterator>
#include <utility>
#include <vector>

#include <boost/algorithm/hex.hpp>

#include "common/core/check.h"
#include "common/core/hash.h"
#include "common/core/varint.h"

namespace kv::dialects {
namespace {

constexpr unsigned lists = 256;
/// What the store counts for a script besides its text, with its entry in a list. Rounded down.
constexpr std::uint64_t entry_bytes = 120;

/// A list of scripts. Its stored form has the name and the size of each one, oldest first.
class ScriptList {
 public:
  ScriptList(commands::Workspace& items, ScriptSource source, std::uint8_t number)
      : items_(items), key_(script_list_key(source, number)) {
    for (ByteView rest = items.find(key_).stored.value_or("");
         const std::optional<ByteView> name = read_string(rest);) {
      add(*name, read_varint(rest).value_or(0));
    }
  }

  std::size_t size() const { return scripts_.size(); }
  std::uint64_t bytes() const { return bytes_; }
  bool has(ByteView name) const { return std::ranges::contains(scripts_, name, &Listed::name); }

  void add(ByteView name, std::uint64_t bytes) {
    scripts_.push_back({name, bytes});
    bytes_ += bytes;
  }
  /// The list must have the script. Its text stays in the store.
  void take_out(ByteView name) {
    const auto found = std::ranges::find(scripts_, name, &Listed::name);
    bytes_ -= found->bytes;
    scripts_.erase(found);
  }
  /// Erases the text too. Returns its size.
  std::uint64_t drop_oldest() {
    const Listed oldest = scripts_.front();
    items_.write(script_key(oldest.name), std::nullopt);
    take_out(oldest.name);
    return oldest.bytes;
  }
  /// This must be the last use of the object, because its names point into the old list.
  void save() {
    Bytes list;
    for (const Listed& each : scripts_) {
      write_string(list, each.name);
      write_varint(list, each.bytes);
    }
    items_.write(key_, list.empty() ? std::nullopt : std::optional{std::move(list)});
  }

 private:
  struct Listed {
    ByteView name;
    std::uint64_t bytes;
  };

  commands::Workspace& items_;
  const Bytes key_;
  std::vector<Listed> scripts_;
  std::uint64_t bytes_ = 0;
};

/// Drops scripts until a new one of `bytes` fits, and begins at the list `first`.
///
/// The total is a little old, because other requests add scripts meanwhile. Old data or a lowered
/// limit can also leave far too much. So each new script frees up to twice its size.
void make_space(commands::Workspace& items, std::uint8_t first, std::uint64_t bytes) {
  const std::uint64_t limit = items.basis().script_bytes_max;
  const std::uint64_t total = limit == 0 ? 0 : items.totals().script_bytes + bytes;
  std::uint64_t excess = std::min(total - std::min(total, limit), 2 * bytes);
  for (const ScriptSource source : {ScriptSource::eval, ScriptSource::load}) {
    // The texts of EVAL keep up to an eighth of the limit, so loaded scripts can't displace all.
    const std::uint64_t kept_bytes = source == ScriptSource::eval ? limit / 8 / lists : 0;
    for (unsigned step = 0; step < lists && excess > 0; ++step) {
      ScriptList list{items, source, static_cast<std::uint8_t>(first + step)};
      const std::size_t size = list.size();
      while (excess > 0 && list.bytes() > kept_bytes) {
        excess -= std::min(excess, entry_bytes + list.drop_oldest());
      }
      if (list.size() < size) {
        list.save();
      }
    }
  }
}

}  // namespace

std::string sha1_of(ByteView text) {
  // SHA1() would look the method up again at each call. It stays, also while the program exits.
  static const EVP_MD* const method = EVP_MD_fetch(nullptr, "SHA1", nullptr);
  std::array<unsigned char, SHA_DIGEST_LENGTH> digest{};
  check(EVP_Digest(text.data(), text.size(), digest.data(), nullptr, method, nullptr) == 1);
  std::string name;
  name.reserve(2 * digest.size());
  boost::algorithm::hex_lower(digest, std::back_inserter(name));
  return name;
}

std::optional<ByteView> find_script(commands::Workspace& items, ByteView name) {
  const bool is_name = name.size() == std::size_t{2} * SHA_DIGEST_LENGTH;
  const std::optional<ByteView> found =
      is_name ? items.find(script_key(name)).stored : std::nullopt;
  return found ? std::optional{item_of(*found).value} : std::nullopt;
}

void keep_script(commands::Workspace& items, ScriptSource source, ByteView name, ByteView text) {
  if (text.size() > value_bytes_max) {
    return;
  }
  const auto number = static_cast<std::uint8_t>(hash_of(name));
  const bool is_loaded = ScriptList{items, ScriptSource::load, number}.has(name);
  const bool is_stored = find_script(items, name).has_value();
  if (is_loaded && is_stored) {
    return;
  }
  if (!is_stored) {
    make_space(items, number, entry_bytes + text.size());
  }
  // It reads both lists, so an EVAL and a SCRIPT LOAD of one text conflict in a cluster.
  for (const ScriptSource each : {ScriptSource::eval, ScriptSource::load}) {
    if (ScriptList old{items, each, number}; old.has(name)) {
      old.take_out(name);
      old.save();
    }
  }
  ScriptList list{items, is_loaded ? ScriptSource::load : source, number};
  while (list.size() > 0 &&
         (list.size() >= list_scripts_max || list.bytes() + text.size() > list_bytes_max)) {
    list.drop_oldest();
  }
  list.add(name, text.size());
  list.save();
  // Also if it seems stored: a text has no guard, so another replica may have dropped it.
  items.write(script_key(name), stored({.value = text}));
}

}  // namespace kv::dialects
