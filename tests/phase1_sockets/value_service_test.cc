#include "phase1_sockets/value_service.h"

#include <deque>
#include <optional>
#include <string>

#include <boost/test/unit_test.hpp>

#include "common/kv/item.h"
#include "phase1_sockets/store_service.h"

namespace kv::sockets {
BOOST_AUTO_TEST_SUITE(phase1_value_service)

namespace {

/// A store that answers when it is told to, as a replica does.
class LateStore final : public Service {
 public:
  void submit(const Command& command, Done done) override {
    waiting.push_back({command, std::move(done)});
  }
  bool healthy() const override { return true; }

  void answer_next() {
    const auto [command, done] = std::move(waiting.front());
    waiting.pop_front();
    Reply reply;
    store.apply(command, reply);
    done(reply);
  }

  Store store;
  std::deque<std::pair<Command, Done>> waiting;
};

constexpr std::uint64_t now = 1'000;

struct Late {
  LateStore items;
  ValueService values{items, [] { return now; }};
  std::optional<Reply> told;

  void submit(const Command& command) {
    values.submit(command, [this](const Reply& reply) { told = reply; });
  }
};

Command get() {
  return {.verb = Verb::get, .key = "k"};
}

}  // namespace

BOOST_AUTO_TEST_CASE(a_get_brings_the_value_alone) {
  Late late;
  late.items.store.put("k", stored({.value = "v", .ends_ms = now + 1, .flags = 3}));
  late.submit(get());
  late.items.answer_next();
  BOOST_TEST((late.told == Reply{.status = Status::ok, .value = "v"}));
}

BOOST_AUTO_TEST_CASE(a_get_of_a_hash_is_a_bad_request) {
  Late late;
  late.items.store.put("k", stored({.value = "", .kind = ItemKind::hash}));
  late.submit(get());
  late.items.answer_next();
  BOOST_TEST((late.told == Reply{.status = Status::bad_request, .why = why_other_kind}));
}

BOOST_AUTO_TEST_CASE(what_is_over_is_erased_before_a_get_says_so) {
  Late late;
  late.items.store.put("k", stored({.value = "v", .ends_ms = now}));
  late.submit(get());
  late.items.answer_next();
  BOOST_TEST(!late.told.has_value());
  late.items.answer_next();
  BOOST_TEST((late.told == Reply{.status = Status::not_found}));
  BOOST_TEST(late.items.store.size() == 0U);
}

BOOST_AUTO_TEST_CASE(what_was_renewed_in_that_moment_is_alive) {
  Late late;
  late.items.store.put("k", stored({.value = "v", .ends_ms = now}));
  late.submit(get());
  late.items.answer_next();
  late.items.store.put("k", stored({.value = "v", .ends_ms = now + 5}));
  late.items.answer_next();
  late.items.answer_next();
  BOOST_TEST((late.told == Reply{.status = Status::ok, .value = "v"}));
}

BOOST_AUTO_TEST_CASE(who_cannot_erase_what_is_over_says_no_such_thing) {
  Late late;
  late.items.store.put("k", stored({.value = "v", .ends_ms = now}));
  late.submit(get());
  late.items.answer_next();
  late.items.waiting.front().second({.status = Status::unknown, .value = {}, .why = "no answer"});
  BOOST_REQUIRE(late.told.has_value());
  BOOST_TEST((late.told->status == Status::unavailable));
}

BOOST_AUTO_TEST_CASE(at_once_and_late_are_the_same) {
  Store store;
  StoreService items{store};
  ValueService values{items, [] { return now; }};
  store.put("k", stored({.value = "v", .ends_ms = now + 1}));
  ReplyView reply;
  BOOST_TEST(values.try_now(get(), reply));
  BOOST_TEST(reply.value == "v");
  store.put("k", stored({.value = "v", .ends_ms = now}));
  BOOST_TEST(!values.try_now(get(), reply));
  std::optional<Reply> told;
  values.submit(get(), [&told](const Reply& came) { told = came; });
  BOOST_TEST((told == Reply{.status = Status::not_found}));
}

BOOST_AUTO_TEST_CASE(a_put_can_set_a_time_to_live) {
  Late late;
  late.submit({.verb = Verb::put, .key = "k", .value = "v", .lives_ms = 5});
  late.items.answer_next();
  BOOST_TEST((late.items.store.get("k") == stored({.value = "v", .ends_ms = now + 5})));
}

BOOST_AUTO_TEST_CASE(a_value_that_begins_as_a_head_is_a_value) {
  Late late;
  const Bytes tricky = stored({.value = "v", .ends_ms = 1});
  late.submit({.verb = Verb::put, .key = "k", .value = tricky});
  late.items.answer_next();
  late.submit(get());
  late.items.answer_next();
  BOOST_TEST((late.told == Reply{.status = Status::ok, .value = tricky}));
  late.submit({.verb = Verb::compare_and_set, .key = "k", .value = "w", .expected = tricky});
  late.items.answer_next();
  BOOST_TEST((late.told == Reply{.status = Status::ok}));
}

BOOST_AUTO_TEST_SUITE_END()
}  // namespace kv::sockets
