#include "common/commands/script.h"

#include <openssl/sha.h>

#include <array>

namespace kv::commands {

std::string sha1_of(ByteView text) {
  std::array<unsigned char, SHA_DIGEST_LENGTH> digest{};
  SHA1(reinterpret_cast<const unsigned char*>(text.data()), text.size(), digest.data());
  std::string name;
  for (const unsigned char byte : digest) {
    constexpr std::string_view digits = "0123456789abcdef";
    name.push_back(digits[byte >> 4]);
    name.push_back(digits[byte & 15]);
  }
  return name;
}

void ScriptCache::add(const std::string& name, ByteView script) {
  if (script.size() > bytes_max) {
    return;
  }
  const std::lock_guard lock{mutex_};
  if (!scripts_.emplace(name, std::make_shared<const std::string>(script)).second) {
    return;
  }
  by_age_.push_back(name);
  bytes_ += script.size();
  while (bytes_ > bytes_max || scripts_.size() > scripts_max) {
    const auto oldest = scripts_.find(by_age_.front());
    bytes_ -= oldest->second->size();
    scripts_.erase(oldest);
    by_age_.pop_front();
  }
}

std::shared_ptr<const std::string> ScriptCache::find(const std::string& name) const {
  const std::lock_guard lock{mutex_};
  const auto found = scripts_.find(name);
  return found == scripts_.end() ? nullptr : found->second;
}

std::size_t ScriptCache::size() const {
  const std::lock_guard lock{mutex_};
  return scripts_.size();
}

void ScriptCache::clear() {
  const std::lock_guard lock{mutex_};
  scripts_.clear();
  by_age_.clear();
  bytes_ = 0;
}

std::shared_ptr<const std::string> ScriptChanges::find(const ScriptCache& cache,
                                                       const std::string& name) const {
  if (const auto found = added_.find(name); found != added_.end()) {
    return found->second;
  }
  return clears_ ? nullptr : cache.find(name);
}

void ScriptChanges::apply_to(ScriptCache& cache) {
  if (clears_) {
    cache.clear();
  }
  for (const auto& [name, script] : added_) {
    cache.add(name, *script);
  }
  *this = {};
}

}  // namespace kv::commands
