// Conversations with a store in the same thread, which answers at once or late.
#pragma once

#include <algorithm>
#include <deque>
#include <functional>
#include <string>
#include <utility>

#include "common/dialects/resp_conversation.h"
#include "common/dialects/script.h"
#include "common/store/store.h"

namespace kv::dialects {

/// A store behind a Service. Late: it answers what it was asked when it is told to, in that order.
class WorldStore final : public LocalService {
 public:
  explicit WorldStore(bool answers_late) : late(answers_late) {
    store.set_clock([this] { return now; });
  }

  void submit(const Command& command, Done done) override {
    waiting.emplace_back(command, std::move(done));
  }
  LocalService* local() override { return late && !is_near ? nullptr : this; }
  ReplyView execute(const Command& command) override {
    answered += late ? 1 : 0;
    return store.apply(command);
  }
  std::size_t execute_plain(std::span<const PlainRequest> requests,
                            PlainAnswers& answers) override {
    return is_near ? store.try_plain(requests, answers) : 0;
  }
  bool wants_pipelines() const override { return is_near; }
  Alone run_alone(const Work& work, const Reach& /*reach*/) override {
    if (!is_near) {
      return Alone::declined;
    }
    store.run_alone(work);
    return Alone::done;
  }
  bool gives_views() const override { return is_replica; }
  FeatureLevel store_level() const override { return level; }
  bool healthy() const override { return true; }

  /// Of one event loop.
  Runner::Loop loop() {
    return {.post = [this](std::function<void()> task) { tasks.push_back(std::move(task)); },
            .now = [this] { return Instant{std::chrono::milliseconds{now}}; },
            .seed = ++loops};
  }

  /// Then the loops do all that they can.
  void answer_next() {
    auto [command, done] = std::move(waiting.front());
    command.stamp.feature_level = level;
    waiting.pop_front();
    ++answered;
    now += tick_ms;
    Reply reply = refusal;
    if (refusal.status == Status::ok || (refuses_only_writes && command.verb == Verb::view)) {
      changes_something(command.verb) ? store.apply(command, reply) : store.read(command, reply);
    }
    done(reply);
    for (; !tasks.empty(); tasks.pop_front()) {
      tasks.front()();
    }
  }
  void answer_all() {
    while (!waiting.empty()) {
      answer_next();
    }
  }

  const bool late;
  bool is_near = false;     // requests go to the store directly, even if it is late
  bool is_replica = false;  // a late one that gives views
  FeatureLevel level = newest_feature_level;
  Store store;
  std::uint64_t now = 1'000'000;
  std::uint64_t tick_ms = 0;  // passes before each late answer
  Reply refusal;              // what is answered instead, unless it is ok
  bool refuses_only_writes = false;
  std::deque<std::pair<Command, Done>> waiting;
  std::size_t answered = 0;
  std::deque<std::function<void()>> tasks;
  std::uint64_t loops = 0;
};

/// One client of it, with a front door of its own.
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
    const Bytes out = send(bytes);
    store.answer_all();
    return out + std::exchange(answered, {});
  }

  Runner& runner() override { return *door; }
  Service::Done later() override {
    return [this](const Reply& reply) {
      store.tasks.emplace_back([this, reply] {
        conversation.answer(reply, answered, *this);
        answered += send({});
      });
    };
  }
  bool may_continue() override { return true; }
  bool has_output_space() override { return true; }
  void malformed(std::size_t) override { ++malformed_requests; }

  WorldStore& store;
  Runner own_door{store, store.loop()};
  Runner* door = &own_door;
  Protocol conversation;
  Conversation::State state = Conversation::State::need_input;
  Bytes answered;
  int malformed_requests = 0;
};

/// What a new client is answered, in chunks of `step` bytes.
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
      : Talk(its_store, server, Client{.id = 1, .address = "test"}) {}
};

/// A request whose words can be of any length.
inline std::string resp_request(const std::vector<std::string>& words) {
  Bytes request;
  wire::RespWriter writer{request};
  writer.array(words.size());
  for (const std::string& word : words) {
    writer.bulk(word);
  }
  return request;
}

}  // namespace kv::dialects
