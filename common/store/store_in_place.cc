// How a request takes effect before its program has ended.
//
// Most requests run in a Workspace, and the store commits their changes at once. Redis's SET
// without options and its counters need none: each writes one string, and can't fail once it has
// begun. Store and history end up as those in commands/ leave them.
#include <algorithm>

#include "common/core/number_text.h"
#include "common/kv/items/page_bytes.h"
#include "common/kv/program.h"
#include "common/store/store.h"
#include "common/wire/text/resp_writer.h"

namespace kv {
namespace {

struct StringRequest {
  ByteView key;
  ByteView value;
  std::optional<std::int64_t> amount;  // nothing: it sets the value
};

/// In any letter case.
bool has_name(ByteView word, std::string_view name) {
  return word.size() == name.size() &&
         std::equal(word.begin(), word.end(), name.begin(),
                    [](char one, char other) { return (one | 0x20) == other; });
}

/// False if it is another command, or a wrong one.
[[gnu::flatten]] bool read_string_request(ByteView words, StringRequest& request) {
  const bool has_value = words.starts_with('\3');
  if (!has_value && !words.starts_with('\2')) {
    return false;
  }
  words.remove_prefix(1);
  ByteView name;
  if (!take_string(words, name) || !take_string(words, request.key) ||
      (has_value && !take_string(words, request.value)) || !words.empty()) {
    return false;
  }
  if (has_name(name, "set")) {
    return has_value;
  }
  const bool adds = has_name(name, has_value ? "incrby" : "incr");
  if (!adds && !has_name(name, has_value ? "decrby" : "decr")) {
    return false;
  }
  const std::optional<std::int64_t> amount = has_value ? wire::integer_of(request.value) : 1;
  if (!amount || *amount == INT64_MIN) {
    return false;
  }
  request.amount = adds ? *amount : -*amount;
  return true;
}

}  // namespace

/// As record() and commit(). The sweep waits for the command's end, since it takes revisions.
void Store::commit_request(const RequestChanges& request) {
  if (request.splice != nullptr) [[unlikely]] {
    return commit_edit(request);
  }
  if (recorder_) {
    recorder_->add(request, *this);
  }
  const auto is_page = [](ByteView key) { return parts_of(key).space == KeySpace::page; };
  for (const auto& change : request.writes) {
    early_writes_ += change->content.exists || !is_page(change->key) || get(change->key) ? 1 : 0;
  }
  const Changing changing{*this};
  time_ms_ = std::max(time_ms_, request.now_ms);
  raise_revision_to(request.revision);
  for (const auto& change : request.writes) {
    const HashedKey key = table_.hashed(change->key);
    if (change->content.exists) {
      write(key, change->content.bytes, request.revision);
    } else if (!remove(key, request.revision) && !is_page(key.key)) {
      erasures_.add(key.hash, request.revision);  // it came and went in between
    }
  }
}

/// Only the table has the new value in one piece. So the history gets it afterwards.
void Store::commit_edit(const RequestChanges& request) {
  const PendingWrite& change = *request.writes.front();
  const Changing changing{*this};
  time_ms_ = std::max(time_ms_, request.now_ms);
  raise_revision_to(request.revision);
  ++early_writes_;
  const ByteView value =
      edit(table_.hashed(change.key), change.content.bytes, *request.splice, request.revision);
  if (recorder_) {
    recorder_->add_edit(request, value);
  }
}

/// Returns Workspace::touched_bytes() of the request; 0: it has done nothing.
std::size_t Store::apply_in_place(const Request& request, std::uint64_t now_ms, Bytes& answers) {
  StringRequest words;
  if (request.dialect == Dialect::memcache || request.is_multi || request.database != 0 ||
      !read_string_request(request.commands, words) || words.key.empty() ||
      words.key.size() > key_bytes_max || is_marked(words.key)) {
    return 0;
  }
  const HashedKey key = table_.hashed(words.key);
  if (!words.amount) {
    if (words.value.size() > value_bytes_max || has_head(words.value) ||
        (has_expired(now_ms) && has_head(get(key).value_or("")))) {
      return 0;
    }
    put_in_place(key, words.value, Notice::set, now_ms);
    wire::RespWriter{answers}.ok();
    return words.key.size() + words.value.size();
  }
  const std::optional<ByteView> old = get(key);
  const std::optional<std::int64_t> number = old ? wire::integer_of(*old) : 0;
  std::int64_t sum = 0;
  if (!number || __builtin_add_overflow(*number, *words.amount, &sum)) {
    return 0;  // also if it has a head
  }
  const std::size_t read_bytes = 2 * old.value_or("").size();  // first for its kind
  const wire::NumberText digits{sum};
  put_in_place(key, digits.text(), Notice::incrby, now_ms);
  wire::RespWriter{answers}.integer(sum);
  return read_bytes + words.key.size() + digits.text().size();
}

void Store::put_in_place(const HashedKey& key, ByteView value, Notice notice,
                         std::uint64_t now_ms) {
  time_ms_ = std::max(time_ms_, now_ms);
  raise_revision();
  ++early_writes_;
  if (recorder_) {
    recorder_->add_string(key.key, value, notice, revision_);
  }
  write(key, value, revision_);
}

}  // namespace kv
