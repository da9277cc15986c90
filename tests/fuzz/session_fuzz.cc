// A conversation. The output is the same however its bytes are cut, whenever its owner pauses, and
// in whatever order late answers come. It is also the same whether gets and puts are submitted or
// go directly to the store.
#include <cstddef>
#include <cstdint>
#include <map>
#include <string>

#include "common/core/check.h"
#include "common/core/random.h"
#include "common/dialects/line/line_conversation.h"
#include "tests/near_store.h"

namespace kv::sockets {
namespace {

/// Answers with the request itself, so every answer shows to which request it belongs.
Reply reply_to(const Command& command) {
  const auto status = static_cast<Status>(command.key.size() % 3);
  return {.status = status, .value = status == Status::ok ? command.key : "", .why = {}};
}

struct Prompt final : dialects::LineOwner {
  dialects::LineConversation session;
  dialects::LineConversation::Scratch scratch;
  Bytes out;

  bool may_continue() override { return true; }
  void submit(std::uint64_t number, Command& command) override {
    session.answer(number, reply_to(command), out);
  }
  void malformed(std::size_t) override {}
};

struct Late final : dialects::LineOwner {
  explicit Late(std::uint64_t seed) : random(seed) {}

  Random random;
  dialects::LineConversation session;
  dialects::LineConversation::Scratch scratch;
  Bytes out;
  struct Owed {
    Reply reply;
    bool may_be_deferred;
  };
  std::map<std::uint64_t, Owed> owed;

  bool may_continue() override { return !random.chance(0.1); }
  void submit(std::uint64_t number, Command& command) override {
    if (random.chance(0.3)) {
      session.answer(number, reply_to(command), out);
    } else {
      owed.emplace(number, Owed{reply_to(command), command.verb == Verb::get});
    }
  }
  void submit_again(std::uint64_t number, const Command& command,
                    dialects::AnswerQueue::Position position) {
    owed.emplace(number,
                 Owed{reply_to(command), position != dialects::AnswerQueue::Position::front});
  }
  void malformed(std::size_t) override {}

  /// Or delays it, as if there were no room.
  void answer_one() {
    session.queue().resubmit_deferred(random.below(100),
                                      [this](auto&&... get) { submit_again(get...); });
    if (owed.empty()) {
      return;
    }
    auto next = owed.begin();
    std::advance(next, static_cast<std::ptrdiff_t>(random.below(owed.size())));
    const auto [number, one] = *next;
    owed.erase(next);
    if (session.queue().overtakes(number) || (one.may_be_deferred && random.chance(0.3))) {
      session.queue().defer(number);
    } else {
      session.answer(number, one.reply, out);
    }
  }

  /// Until the session needs more input, or has ended.
  void feed(ByteView bytes) {
    dialects::LineConversation::State state = session.feed(bytes, Instant{}, scratch, out, *this);
    while (state == dialects::LineConversation::State::paused ||
           state == dialects::LineConversation::State::full) {
      answer_one();
      state = session.feed({}, Instant{}, scratch, out, *this);
    }
  }
};

/// With a store that can be used directly, or not.
struct Shop final : dialects::LineOwner {
  explicit Shop(std::uint64_t seed) : random(seed) {}

  Random random;
  Store store;
  NearStore service{store};
  bool near = false;
  std::size_t let_through = 0;
  dialects::LineConversation session;
  dialects::LineConversation::Scratch scratch;
  Bytes out;

  ShortWay short_way() override {
    let_through = 1 + random.below(5);
    return {.store = near && !random.chance(0.2) ? &service : nullptr,
            .requests_more = let_through - 1,
            .answer_bytes = out.size() + random.below(100)};
  }
  void served(std::span<const PlainRequest> requests) override {
    check(requests.size() <= let_through);
  }
  bool may_continue() override { return true; }
  void submit(std::uint64_t number, Command& command) override {
    session.answer(number, store.apply(command), out);
  }
  void malformed(std::size_t) override {}

  void feed_in_chunks(ByteView stream) {
    while (!stream.empty()) {
      const ByteView chunk = stream.substr(0, 1 + random.below(200));
      stream.remove_prefix(chunk.size());
      session.feed(chunk, Instant{}, scratch, out, *this);
    }
    session.end_input();
    check(session.feed({}, Instant{}, scratch, out, *this) ==
          dialects::LineConversation::State::finished);
  }
};

/// The shortcut changes nothing that clients see.
void run_near(ByteView stream, std::uint64_t seed) {
  Shop far{seed};
  far.feed_in_chunks(stream);
  Shop near{seed};
  near.near = true;
  near.feed_in_chunks(stream);
  check(near.out == far.out && near.store.size() == far.store.size());
}

void run(ByteView stream, std::uint64_t seed) {
  Prompt prompt;
  prompt.session.feed(stream, Instant{}, prompt.scratch, prompt.out, prompt);
  prompt.session.end_input();
  check(prompt.session.feed({}, Instant{}, prompt.scratch, prompt.out, prompt) ==
        dialects::LineConversation::State::finished);
  check(prompt.session.queue().empty() && prompt.session.held_bytes() == 0U);

  Late late{seed};
  while (!stream.empty()) {
    const ByteView chunk = stream.substr(0, 1 + late.random.below(40));
    stream.remove_prefix(chunk.size());
    late.feed(chunk);
  }
  late.session.end_input();
  late.feed({});
  check(late.session.queue().unanswered() == late.owed.size());
  while (!late.session.queue().empty()) {
    late.answer_one();
  }
  check(late.session.queue().empty() && late.session.ending() == prompt.session.ending());
  check(late.out == prompt.out);
}

}  // namespace
}  // namespace kv::sockets

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* bytes, std::size_t size) {
  if (size > 0) {
    const kv::ByteView stream{reinterpret_cast<const char*>(bytes) + 1, size - 1};
    kv::sockets::run(stream, bytes[0]);
    kv::sockets::run_near(stream, bytes[0]);
  }
  return 0;
}
