// Redis's commands for hashes (hash.h).
#include "common/core/number_text.h"
#include "common/store/commands/call.h"
#include "common/store/commands/collections/hash.h"
#include "common/store/commands/foreseen_writes.h"
#include "common/store/commands/glob.h"

namespace kv::commands {
namespace {

Hash hash_at(const Call& call) {
  return {call.items, call[1]};
}

/// For a command that names so many fields.
Hash hash_at(const Call& call, std::size_t names) {
  Hash hash = hash_at(call);
  call.items.budget().foresee(names, Hash::work_of_a_search());
  return hash;
}

// --- reading -------------------------------------------------------------------------------------

void hget(Call& call) {
  call.answer(hash_at(call).find(call[2]));
}

void hmget(Call& call) {
  Hash hash = hash_at(call, call.size() - 2);
  call.out.array(call.size() - 2);
  for (std::size_t i = 2; i < call.size(); ++i) {
    call.answer(hash.find(call[i]));
  }
}

void hexists(Call& call) {
  call.out.integer(hash_at(call).find(call[2]) ? 1 : 0);
}

void hstrlen(Call& call) {
  call.out.integer(static_cast<std::int64_t>(hash_at(call).find(call[2]).value_or("").size()));
}

void hlen(Call& call) {
  call.out.integer(static_cast<std::int64_t>(hash_at(call).size()));
}

void hgetall(Call& call) {
  Hash hash = hash_at(call);
  call.foresee_answers(hash.work_of_fields(), 2 * hash.size(), hash.bytes());
  const Hash::Fields fields = hash.fields();
  call.out.map(fields.size());
  for (const auto& [name, value] : fields) {
    call.answer(name);
    call.answer(value);
  }
}

/// For a command that answers with one half of each field.
Hash::Fields fields_for_halves(Call& call) {
  Hash hash = hash_at(call);
  call.foresee_answers(hash.work_of_fields(), hash.size(), 0);
  return hash.fields();
}

void hkeys(Call& call) {
  const Hash::Fields fields = fields_for_halves(call);
  call.out.array(fields.size());
  for (const auto& [name, value] : fields) {
    call.answer(name);
  }
}

void hvals(Call& call) {
  const Hash::Fields fields = fields_for_halves(call);
  call.out.array(fields.size());
  for (const auto& [name, value] : fields) {
    call.answer(value);
  }
}

void hscan(Call& call) {
  const std::optional<ScanRequest> request = read_scan_request(call, call[2]);
  if (!request) {
    return;
  }
  Hash::Fields found;
  const std::uint64_t next = hash_at(call).scan(request->cursor, request->count, found);
  std::erase_if(found, [&](const auto& field) {
    return !matches_glob(request->pattern, field.first, call.items.budget());
  });
  begin_scan_answer(call, next, 2 * found.size());
  for (const auto& [name, value] : found) {
    call.answer(name);
    call.answer(value);
  }
}

// --- writing -------------------------------------------------------------------------------------

/// Returns how many fields are new. Nothing: it has answered with an error.
std::optional<std::int64_t> set_fields(Call& call) {
  if (call.size() % 2 != 0) {
    call.out.error(wrong_count_error(call[0]));
    return std::nullopt;
  }
  Hash hash = hash_at(call, call.size() / 2 - 1);
  const auto pairs = std::span{call.words}.subspan(2);
  foresee_writes(call.items, {pairs, 2}, [pairs](std::size_t number) {
    return Hash::bytes_min_of(pairs[2 * number], pairs[2 * number + 1]);
  });
  std::int64_t added = 0;
  for (std::size_t i = 2; i < call.size(); i += 2) {
    added += hash.set(call[i], call[i + 1]) ? 1 : 0;
  }
  hash.write();
  return added;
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
  Hash hash = hash_at(call);
  if (hash.find(call[2])) {
    return call.out.integer(0);
  }
  hash.set(call[2], call[3]);
  hash.write();
  call.out.integer(1);
}

void hdel(Call& call) {
  Hash hash = hash_at(call, call.size() - 2);
  std::int64_t erased = 0;
  for (std::size_t i = 2; i < call.size(); ++i) {
    erased += hash.erase(call[i]) ? 1 : 0;
  }
  if (erased > 0) {
    hash.write();
  }
  call.out.integer(erased);
}

void hincrby(Call& call) {
  const std::optional<std::int64_t> amount = call.integer(3);
  if (!amount) {
    return call.out.error(integer_error);
  }
  Hash hash = hash_at(call);
  const auto sum = sum_of_integers(call, hash.find(call[2]).value_or("0"), *amount,
                                   "ERR hash value is not an integer");
  if (!sum) {
    return;
  }
  hash.set(call[2], *sum);
  hash.write();
  call.out.integer(*wire::integer_of(*sum));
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
      {"hget", 3, hget, reads, a_hash},
      {"hmget", -3, hmget, reads, a_hash},
      {"hgetall", 2, hgetall, reads, a_hash},
      {"hkeys", 2, hkeys, reads, a_hash},
      {"hvals", 2, hvals, reads, a_hash},
      {"hlen", 2, hlen, reads, a_hash},
      {"hstrlen", 3, hstrlen, reads, a_hash},
      {"hexists", 3, hexists, reads, a_hash},
      {"hscan", -3, hscan, reads, a_hash, content_scan_options},
  };
}

}  // namespace kv::commands
