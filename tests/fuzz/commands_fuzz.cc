// A conversation with Redis's or memcached's client, by the first byte: however its bytes are cut,
// and whether the store answers at once, late, gives views, or is at hand, the answers are the
// same.
#include <cstddef>
#include <cstdint>
#include <set>
#include <sstream>
#include <string>

#include "common/core/check.h"
#include "common/core/random.h"
#include "common/dialects/memcache_conversation.h"
#include "tests/common/dialects/command_world.h"

namespace kv::commands {
namespace {

enum class Way : std::uint8_t { at_once, late, viewed, near };

class Fuzzed {
 public:
  Fuzzed(bool redis, Way way) : redis_(redis), store_(way == Way::late || way == Way::viewed) {
    store_.is_near = way == Way::near;
    store_.is_replica = way == Way::viewed;
    store_.store.put("h", stored({.value = "\1a\1b", .kind = ItemKind::hash}));
  }

  void feed(ByteView bytes) { out += redis_ ? resp_.ask(bytes) : memcache_.ask(bytes); }

  Bytes out;

 private:
  const bool redis_;
  dialects::Server server_;
  dialects::WorldStore store_;
  dialects::RespTalk resp_{store_, server_};
  dialects::Talk<dialects::MemcacheConversation> memcache_{store_, server_};
};

/// KEYS and SCAN promise no order. Ours depends on how the writes were grouped.
std::multiset<Bytes> lines_of(const Bytes& answers) {
  std::multiset<Bytes> lines;
  std::istringstream text{answers};
  for (Bytes line; std::getline(text, line);) {
    lines.insert(line);
  }
  return lines;
}

void converse(ByteView input) {
  const bool redis = input.front() % 2 == 0;
  Random random{static_cast<std::uint8_t>(input.front())};
  input.remove_prefix(1);
  const std::string words = in_small_letters(input);
  const bool lists = words.contains("keys") || words.contains("scan");
  Fuzzed whole{redis, Way::at_once};
  whole.feed(input);
  Fuzzed late{redis, Way::late};
  Fuzzed viewed{redis, Way::viewed};
  Fuzzed near{redis, Way::near};
  while (!input.empty()) {
    const ByteView chunk = input.substr(0, 1 + random.below(40));
    late.feed(chunk);
    viewed.feed(chunk);
    near.feed(chunk);
    input.remove_prefix(chunk.size());
  }
  for (const Bytes* const other : {&late.out, &viewed.out, &near.out}) {
    check(lists ? lines_of(whole.out) == lines_of(*other) : whole.out == *other);
  }
}

}  // namespace
}  // namespace kv::commands

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  if (size > 0) {
    kv::commands::converse({reinterpret_cast<const char*>(data), size});
  }
  return 0;
}
