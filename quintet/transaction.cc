#include "quintet/transaction.h"

#include <string>

namespace quintet {

Transaction::Transaction() : batch_{.verb = kv::Verb::batch, .wants_revision = true} {}

Transaction& Transaction::if_absent(std::string_view key) {
  batch_.guards.push_back({.key = std::string{key}, .absent = true});
  return *this;
}

Transaction& Transaction::if_value(std::string_view key, std::string_view value) {
  batch_.guards.push_back({.key = std::string{key}, .value = std::string{value}});
  return *this;
}

Transaction& Transaction::if_revision(std::string_view key, kv::Revision revision) {
  return if_unchanged(key, {.status = kv::Status::ok, .revision = revision});
}

Transaction& Transaction::if_unchanged(std::string_view key, const kv::Reply& read) {
  if (read.revision == 0) {  // the guard would compare values
    return refuse("a condition has no revision: take it from a read() or commit() that succeeded");
  }
  batch_.guards.push_back({.key = std::string{key},
                           .absent = read.status == kv::Status::not_found,
                           .revision = read.revision});
  return *this;
}

Transaction& Transaction::put(std::string_view key, std::string_view value) {
  batch_.writes.push_back({.key = std::string{key}, .value = std::string{value}});
  return *this;
}

Transaction& Transaction::erase(std::string_view key) {
  batch_.writes.push_back({.key = std::string{key}, .erase = true});
  return *this;
}

Transaction& Transaction::expire_after(std::chrono::milliseconds time) {
  if (time.count() <= 0 || static_cast<std::uint64_t>(time.count()) > kv::lives_ms_max) {
    return refuse("expire_after: the time must be from 1 ms to 300 years");
  }
  batch_.lives_ms = static_cast<std::uint64_t>(time.count());
  return *this;
}

Transaction& Transaction::id(std::string_view client, std::uint64_t sequence) {
  if (client.empty() || client.size() > kv::origin_part_bytes_max || sequence == 0) {
    return refuse(
        "id: the client's name must have 1 to 64 bytes, and the sequence must be at least 1");
  }
  batch_.origin = {.client = std::string{client}, .sequence = sequence};
  return *this;
}

Transaction& Transaction::refuse(const char* why) {
  refusal_ = refusal_ == nullptr ? why : refusal_;
  return *this;
}

}  // namespace quintet
