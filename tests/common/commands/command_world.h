// Conversations with a store in the same thread, which answers at once or late.
#pragma once

#include <algorithm>
#include <deque>
#include <string>
#include <utility>

#include "common/commands/resp_conversation.h"
#include "common/commands/script.h"
#include "common/kv/store.h"
#include "phase1_sockets/value_service.h"

namespace kv::commands {

/// A store behind a Service. Late: it answers what it was asked when it is told to, in that order.
class WorldStore final : public Service {
 public:
  explicit WorldStore(bool answers_late) : late(answers_late) {}

  void submit(const Command& command, Done done) override {
    waiting.emplace_back(command, std::move(done));
  }
  bool try_now(const Command& command, ReplyView& reply) override {
    if (late) {
      return false;
    }
    reply = store.apply(command);
    return true;
  }
  bool healthy() const override { return true; }

  void answer_next() {
    const auto [command, done] = std::move(waiting.front());
    waiting.pop_front();
    Reply reply;
    if (refusal.status == Status::ok) {
      store.apply(command, reply);
    } else {
      reply = refusal;
    }
    done(reply);
  }

  const bool late;
  bool is_near = false;  // plain reads and writes go to the store directly
  Store store;
  PendingItems pending;  // of all that talk to it
  Reply refusal;         // what is answered instead, unless it is ok
  std::deque<std::pair<Command, Done>> waiting;
};

/// One client of it.
template <typename Protocol>
class Talk : public Owner {
 public:
  template <typename... More>
  Talk(WorldStore& its_store, const Server& server, More&&... more)
      : store(its_store), conversation(server, std::forward<More>(more)...) {}

  /// What is answered by then; with a late store nothing, or what needs no store.
  std::string send(ByteView bytes) {
    Bytes out;
    state = conversation.feed(bytes, out, *this);
    return out;
  }
  /// Everything, until nothing waits any more.
  std::string ask(ByteView bytes) {
    Bytes out = send(bytes);
    while (!store.waiting.empty()) {
      store.answer_next();
      out += std::exchange(answered, {});
      out += send({});
    }
    return out;
  }

  Service& items() override { return store; }
  Service& values() override { return values_; }
  PendingItems& pending() override { return store.pending; }
  Store* near_store() override { return store.is_near ? &store.store : nullptr; }
  void ask(Service& service, std::uint64_t number, const Command& command) override {
    service.submit(command, [this, number](const Reply& reply) {
      conversation.answer(number, reply, answered, *this);
    });
  }
  bool may_go_on() override { return true; }
  void malformed(std::size_t) override { ++malformed_requests; }
  std::uint64_t now_ms() override { return now; }
  Duration cpu_time() override { return used += time_of_a_look; }

  WorldStore& store;
  Protocol conversation;
  Conversation::State state = Conversation::State::hungry;
  Bytes answered;
  std::uint64_t now = 1'000'000;
  Duration used{};
  Duration time_of_a_look{};  // the processor time that passes when it is read
  int malformed_requests = 0;

 private:
  sockets::ValueService values_{store, [this] { return now; }};
};

/// What a new client is answered, in pieces of `step` bytes.
template <typename World>
std::string answers_to(ByteView requests, std::size_t step, bool is_near) {
  World world;
  world.store.is_near = is_near;
  std::string answers;
  for (; !requests.empty(); requests.remove_prefix(std::min(step, requests.size()))) {
    answers += world.talk.ask(requests.substr(0, step));
  }
  return answers;
}

class RespTalk final : public Talk<RespConversation> {
 public:
  RespTalk(WorldStore& its_store, const Server& server)
      : Talk(its_store, server, Client{.id = 1, .address = "test"}, 1024 * 1024UL) {}
};

}  // namespace kv::commands
