// A conversation with Redis's or memcached's client, by the first byte: however its bytes are cut,
// and whether the store answers at once, late, or is at hand, the answers are the same.
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <utility>

#include "common/commands/memcache_conversation.h"
#include "common/commands/resp_conversation.h"
#include "common/commands/script.h"
#include "common/core/check.h"
#include "common/core/random.h"
#include "common/kv/store.h"
#include "phase1_sockets/value_service.h"

namespace kv::commands {
namespace {

constexpr std::uint64_t now = 1'000'000;

class FuzzedStore final : public Service {
 public:
  explicit FuzzedStore(bool late) : late_(late) {}

  void submit(const Command& command, Done done) override {
    waiting.emplace_back(command, std::move(done));
  }
  bool try_now(const Command& command, ReplyView& reply) override {
    if (!late_) {
      reply = store.apply(command);
    }
    return !late_;
  }
  bool healthy() const override { return true; }

  void answer_next() {
    const auto [command, done] = std::move(waiting.front());
    waiting.pop_front();
    Reply reply;
    store.apply(command, reply);
    done(reply);
  }

  std::deque<std::pair<Command, Done>> waiting;
  Store store;

 private:
  const bool late_;
};

enum class Way : std::uint8_t { at_once, late, near };

class Talk final : public Owner {
 public:
  Talk(bool redis, Way way) : store_(way == Way::late), near_(way == Way::near) {
    server_.scripts = &scripts_;
    store_.store.put("h", stored({.value = "\1a\1b", .kind = ItemKind::hash}));
    if (redis) {
      conversation_ = std::make_unique<RespConversation>(server_, Client{.id = 1}, 1024);
    } else {
      conversation_ = std::make_unique<MemcacheConversation>(server_, 1024);
    }
  }

  void feed(ByteView bytes) {
    conversation_->feed(bytes, out, *this);
    while (!store_.waiting.empty()) {
      store_.answer_next();
      conversation_->feed({}, out, *this);
    }
  }

  Service& items() override { return store_; }
  Service& values() override { return values_; }
  PendingItems& pending() override { return pending_; }
  Store* near_store() override { return near_ ? &store_.store : nullptr; }
  void ask(Service& service, std::uint64_t number, const Command& command) override {
    service.submit(command, [this, number](const Reply& reply) {
      conversation_->answer(number, reply, out, *this);
    });
  }
  bool may_go_on() override { return true; }
  void malformed(std::size_t) override {}
  std::uint64_t now_ms() override { return now; }
  Duration cpu_time() override { return used_ += std::chrono::milliseconds{1}; }

  Bytes out;

 private:
  ScriptCache scripts_;
  Server server_;
  FuzzedStore store_;
  const bool near_;
  Duration used_{};
  PendingItems pending_;
  sockets::ValueService values_{store_, [] { return now; }};
  std::unique_ptr<Conversation> conversation_;
};

void run(ByteView input) {
  const bool redis = input.front() % 2 == 0;
  Random random{static_cast<std::uint8_t>(input.front())};
  input.remove_prefix(1);
  Talk whole{redis, Way::at_once};
  whole.feed(input);
  Talk late{redis, Way::late};
  Talk near{redis, Way::near};
  while (!input.empty()) {
    const ByteView piece = input.substr(0, 1 + random.below(40));
    late.feed(piece);
    near.feed(piece);
    input.remove_prefix(piece.size());
  }
  check(whole.out == late.out);
  check(whole.out == near.out);
}

}  // namespace
}  // namespace kv::commands

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  if (size > 0) {
    kv::commands::run({reinterpret_cast<const char*>(data), size});
  }
  return 0;
}
