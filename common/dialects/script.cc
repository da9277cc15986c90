#include "common/dialects/script.h"

#include <openssl/evp.h>
#include <openssl/sha.h>

#include <array>
#include <deque>
#include <utility>

#include "common/core/check.h"
#include "common/core/hash.h"
#include "common/core/varint.h"

namespace kv::commands {

std::string sha1_of(ByteView text) {
  // SHA1() would look the method up again at each call. It stays, also while the program exits.
  static const EVP_MD* const method = EVP_MD_fetch(nullptr, "SHA1", nullptr);
  std::array<unsigned char, SHA_DIGEST_LENGTH> digest{};
  check(EVP_Digest(text.data(), text.size(), digest.data(), nullptr, method, nullptr) == 1);
  std::string name;
  name.reserve(2 * digest.size());
  for (const unsigned char byte : digest) {
    constexpr std::string_view digits = "0123456789abcdef";
    name.push_back(digits[byte >> 4]);
    name.push_back(digits[byte & 15]);
  }
  return name;
}

std::optional<ByteView> find_script(Workspace& items, ByteView name) {
  const bool is_name = name.size() == std::size_t{2} * SHA_DIGEST_LENGTH;
  const std::optional<ByteView> found =
      is_name ? items.find(script_key(name)).stored : std::nullopt;
  return found ? std::optional{item_of(*found).value} : std::nullopt;
}

/// A list has the name and the size of each of its scripts, oldest first.
void keep_script(Workspace& items, ByteView name, ByteView text) {
  if (text.size() > value_bytes_max) {
    return;
  }
  const Bytes list_key = script_list_key(static_cast<char>(hash_of(name)));
  std::deque<std::pair<ByteView, std::uint64_t>> scripts;
  std::uint64_t bytes = text.size();
  for (ByteView rest = items.find(list_key).stored.value_or("");
       const std::optional<ByteView> other = read_string(rest);) {
    bytes += scripts.emplace_back(*other, read_varint(rest).value_or(0)).second;
  }
  while (!scripts.empty() && (scripts.size() >= list_scripts_max || bytes > list_bytes_max)) {
    items.write(script_key(scripts.front().first), std::nullopt);
    bytes -= scripts.front().second;
    scripts.pop_front();
  }
  scripts.emplace_back(name, text.size());
  Bytes list;
  for (const auto& [each, size] : scripts) {
    write_string(list, each);
    write_varint(list, size);
  }
  items.write(list_key, std::move(list));
  items.write(script_key(name), stored({.value = text}));
}

}  // namespace kv::commands
