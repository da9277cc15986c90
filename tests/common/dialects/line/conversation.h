// A session with an owner that answers, for tests.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include <boost/test/unit_test.hpp>

#include "common/dialects/line/line_conversation.h"
#include "common/wire/text/legacy.h"
#include "tests/near_store.h"

namespace kv::sockets {

/// Owns a session like a connection does. The reply to a request is its key, so every answer shows
/// to which request it belongs.
struct Conversation final : dialects::LineOwner {
  static constexpr std::size_t bytes_wanted = 100'000;
  dialects::LineConversation session{bytes_wanted};
  dialects::LineConversation::Scratch scratch;
  Bytes out;
  std::vector<std::uint64_t> submitted;
  std::vector<std::size_t> malformed_bytes;
  std::map<std::uint64_t, std::string> keys;
  std::vector<std::string> again;  // number and key of repeated requests
  std::size_t fronts = 0;          // how many of these were at the front of the line
  std::size_t may_read = SIZE_MAX;
  bool answers_at_once = true;
  bool answers_again_at_once = false;
  Store store;
  NearStore service{store};
  ShortWay way;                  // closed
  std::vector<std::string> ran;  // how many gets and puts took it together

  dialects::LineConversation::State feed(ByteView bytes) {
    return session.feed(bytes, Instant{}, scratch, out, *this);
  }

  void answer(std::uint64_t number) {
    session.answer(number, {.status = Status::ok, .value = keys.at(number), .why = {}}, out);
  }

  Bytes take_output() { return std::exchange(out, {}); }

  void open_shortcut(std::size_t requests_more = SIZE_MAX, std::size_t answer_bytes = SIZE_MAX) {
    way = {.store = &service, .requests_more = requests_more, .answer_bytes = answer_bytes};
  }
  ShortWay short_way() override { return way; }
  void served(std::span<const PlainRequest> requests) override {
    const auto gets = std::ranges::count(requests, true, &PlainRequest::gets);
    ran.push_back(std::to_string(gets) + "+" + std::to_string(std::ssize(requests) - gets));
  }
  bool may_continue() override {
    if (may_read == 0) {
      return false;
    }
    --may_read;
    return true;
  }
  void submit(std::uint64_t number, Command& command) override {
    submitted.push_back(number);
    keys[number] = command.key;
    if (answers_at_once) {
      answer(number);
    }
  }
  void resubmit_deferred(std::size_t bytes) {
    session.queue().resubmit_deferred(bytes, [this](auto&&... get) { submit_again(get...); });
  }
  void submit_again(std::uint64_t number, const Command& command,
                    dialects::AnswerQueue::Position position) {
    again.push_back(std::to_string(number) + " " + command.key);
    fronts += position == dialects::AnswerQueue::Position::front ? 1U : 0U;
    if (answers_again_at_once) {
      answer(number);
    }
  }
  void malformed(std::size_t bytes) override { malformed_bytes.push_back(bytes); }
};

inline Bytes frame_of(ByteView text) {
  Bytes bytes;
  wire::append_legacy_frame(bytes, text);
  return bytes;
}

/// The same bytes, cut in two at every position.
inline void check_every_split(ByteView bytes, ByteView expected) {
  for (std::size_t at = 0; at <= bytes.size(); ++at) {
    Conversation talk;
    talk.feed(bytes.substr(0, at));
    talk.feed(bytes.substr(at));
    BOOST_REQUIRE_EQUAL(talk.out, expected);
    BOOST_REQUIRE(talk.session.held_bytes() == 0U);
  }
}

}  // namespace kv::sockets
