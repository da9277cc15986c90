// Hashes. One is a single item of the store: its fields, sorted by name, each a name and a value
// with their lengths in front. So equal hashes have equal bytes, and each change writes all of
// them.
#include <cmath>
#include <map>

#include "common/commands/command_table.h"
#include "common/commands/glob.h"
#include "common/core/varint.h"
#include "common/wire/number_text.h"

namespace kv::commands {
namespace {

/// The hash at the first key of a call. Names and values point into the call and its transaction.
class Hash {
 public:
  using Fields = std::map<ByteView, ByteView>;

  explicit Hash(Call& call) : call_(call), item_(call.items.get(call[1]).value_or(Item{})) {
    ByteView rest = item_.value;
    while (const auto name = read_string(rest)) {
      fields_.emplace_hint(fields_.end(), *name, read_string(rest).value_or(""));
    }
  }

  const Fields& fields() const { return fields_; }

  std::optional<ByteView> find(ByteView name) const {
    const auto found = fields_.find(name);
    return found == fields_.end() ? std::nullopt : std::optional{found->second};
  }

  /// Whether the field is new.
  bool set(ByteView name, ByteView value) { return fields_.insert_or_assign(name, value).second; }
  bool erase(ByteView name) { return fields_.erase(name) > 0; }

  /// Stores the hash, or erases the key if it has no fields. False: too large, answered as an
  /// error.
  bool write() {
    Bytes value;
    for (const auto& [name, content] : fields_) {
      write_string(value, name);
      write_string(value, content);
    }
    if (value.size() > value_bytes_max) {
      call_.out.error("ERR a hash takes up to 1048576 bytes, with its fields' names and lengths");
      return false;
    }
    if (fields_.empty()) {
      call_.items.erase(call_[1]);
    } else {
      item_.value = value;
      item_.kind = ItemKind::hash;
      call_.items.put(call_[1], item_);
    }
    return true;
  }

 private:
  Call& call_;
  Item item_;
  Fields fields_;
};

// --- reading -------------------------------------------------------------------------------------

void hget(Call& call) {
  call.answer(Hash{call}.find(call[2]));
}

void hmget(Call& call) {
  const Hash hash{call};
  call.out.array(call.size() - 2);
  for (std::size_t i = 2; i < call.size(); ++i) {
    call.answer(hash.find(call[i]));
  }
}

void hexists(Call& call) {
  call.out.integer(Hash{call}.find(call[2]) ? 1 : 0);
}

void hstrlen(Call& call) {
  call.out.integer(static_cast<std::int64_t>(Hash{call}.find(call[2]).value_or("").size()));
}

void hlen(Call& call) {
  call.out.integer(static_cast<std::int64_t>(Hash{call}.fields().size()));
}

void hgetall(Call& call) {
  const Hash hash{call};
  call.out.map(hash.fields().size());
  for (const auto& [name, value] : hash.fields()) {
    call.out.bulk(name);
    call.out.bulk(value);
  }
}

void hkeys(Call& call) {
  const Hash hash{call};
  call.out.array(hash.fields().size());
  for (const auto& [name, value] : hash.fields()) {
    call.out.bulk(name);
  }
}

void hvals(Call& call) {
  const Hash hash{call};
  call.out.array(hash.fields().size());
  for (const auto& [name, value] : hash.fields()) {
    call.out.bulk(value);
  }
}

constexpr std::array<Option, 2> hscan_options{{{"match", true}, {"count", true}}};

/// All of it in one page, as Redis does with small hashes.
void hscan(Call& call) {
  const std::optional<ScanRequest> request = read_scan_request(call, call[2]);
  if (!request) {
    return;
  }
  Hash::Fields found = Hash{call}.fields();
  std::erase_if(found, [&](const auto& field) {
    return !matches_glob(request->pattern, field.first, call.items.budget());
  });
  call.out.array(2);
  call.out.bulk("0");
  call.out.array(2 * found.size());
  for (const auto& [name, value] : found) {
    call.out.bulk(name);
    call.out.bulk(value);
  }
}

// --- writing -------------------------------------------------------------------------------------

/// Returns how many fields are new. Nothing: it has answered with an error.
std::optional<std::int64_t> set_fields(Call& call) {
  if (call.size() % 2 != 0) {
    call.out.error(wrong_count_error(call[0]));
    return std::nullopt;
  }
  Hash hash{call};
  std::int64_t added = 0;
  for (std::size_t i = 2; i < call.size(); i += 2) {
    added += hash.set(call[i], call[i + 1]) ? 1 : 0;
  }
  return hash.write() ? std::optional{added} : std::nullopt;
}

void hset(Call& call) {
  if (const std::optional<std::int64_t> added = set_fields(call)) {
    call.out.integer(*added);
  }
}

void hmset(Call& call) {
  if (set_fields(call)) {
    call.out.ok();
  }
}

void hsetnx(Call& call) {
  Hash hash{call};
  if (hash.find(call[2])) {
    return call.out.integer(0);
  }
  hash.set(call[2], call[3]);
  if (hash.write()) {
    call.out.integer(1);
  }
}

void hdel(Call& call) {
  Hash hash{call};
  std::int64_t erased = 0;
  for (std::size_t i = 2; i < call.size(); ++i) {
    erased += hash.erase(call[i]) ? 1 : 0;
  }
  if (erased == 0 || hash.write()) {
    call.out.integer(erased);
  }
}

void hincrby(Call& call) {
  const std::optional<std::int64_t> amount = call.integer(3);
  if (!amount) {
    return call.out.error(integer_error);
  }
  Hash hash{call};
  const auto sum = sum_of_integers(call, hash.find(call[2]).value_or("0"), *amount,
                                   "ERR hash value is not an integer");
  if (!sum) {
    return;
  }
  hash.set(call[2], *sum);
  if (hash.write()) {
    call.out.integer(*wire::integer_of(*sum));
  }
}

void hincrbyfloat(Call& call) {
  if (std::isinf(decimal_of(call[3]).value_or(0))) {
    return call.out.error("ERR value is NaN or Infinity");
  }
  Hash hash{call};
  const auto sum = sum_of_decimals(call, hash.find(call[2]).value_or("0"), call[3],
                                   "ERR hash value is not a float");
  if (!sum) {
    return;
  }
  hash.set(call[2], *sum);
  if (hash.write()) {
    call.out.bulk(*sum);
  }
}

}  // namespace

std::vector<CommandInfo> hash_commands() {
  using enum Access;
  using enum Keys;
  return {
      {"hset", -4, hset, writes, a_hash},
      {"hmset", -4, hmset, writes, a_hash},
      {"hsetnx", 4, hsetnx, writes, a_hash},
      {"hdel", -3, hdel, writes, a_hash},
      {"hincrby", 4, hincrby, writes, a_hash},
      {"hincrbyfloat", 4, hincrbyfloat, writes, a_hash},
      {"hget", 3, hget, reads, a_hash},
      {"hmget", -3, hmget, reads, a_hash},
      {"hgetall", 2, hgetall, reads, a_hash},
      {"hkeys", 2, hkeys, reads, a_hash},
      {"hvals", 2, hvals, reads, a_hash},
      {"hlen", 2, hlen, reads, a_hash},
      {"hstrlen", 3, hstrlen, reads, a_hash},
      {"hexists", 3, hexists, reads, a_hash},
      {"hscan", -3, hscan, reads, a_hash, hscan_options},
  };
}

}  // namespace kv::commands
