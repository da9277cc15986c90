#include "phase3_2pc/locks/lock_table.h"

#include <algorithm>
#include <memory>

#include <boost/test/unit_test.hpp>

#include "common/core/random.h"

namespace kv::two_phase {
namespace {

using Verdict = LockTable::Verdict;

Claim foreign(std::uint64_t clock, std::vector<std::string> keys, std::uint32_t coordinator) {
  return {.keys = std::move(keys), .age = {clock, {coordinator}}, .txn = {{coordinator}, 1, clock}};
}

Claim own(std::uint64_t clock, std::vector<std::string> keys, std::size_t bytes = 0) {
  return {.keys = std::move(keys), .age = {clock, {1}}, .ticket = clock, .bytes = bytes};
}

}  // namespace

BOOST_AUTO_TEST_SUITE(phase3_lock_table)

BOOST_AUTO_TEST_CASE(the_older_waits_and_the_younger_dies) {
  LockTable table{Conflict::wait_die};
  LockChanges changes;
  Claim holder = foreign(5, {"k"}, 2);
  Claim older = foreign(3, {"k"}, 3);
  Claim younger = foreign(7, {"k"}, 4);
  BOOST_TEST((table.take(holder, changes) == Verdict::granted));
  BOOST_TEST((table.take(older, changes) == Verdict::waits));
  BOOST_TEST((table.take(younger, changes) == Verdict::dies));
  table.release(holder, changes);
  BOOST_TEST(older.holds);
  BOOST_TEST((changes.granted == std::vector<Claim*>{&older}));
}

BOOST_AUTO_TEST_CASE(of_those_who_wait_the_youngest_goes_first_so_that_none_must_die) {
  LockTable table{Conflict::wait_die};
  LockChanges changes;
  Claim holder = foreign(9, {"k"}, 2);
  Claim oldest = foreign(3, {"k"}, 3);
  Claim middle = foreign(5, {"k"}, 4);
  table.take(holder, changes);
  table.take(oldest, changes);
  table.take(middle, changes);
  table.release(holder, changes);
  BOOST_TEST(middle.holds);
  table.release(middle, changes);
  BOOST_TEST(oldest.holds);
  BOOST_TEST(changes.died.empty());
}

BOOST_AUTO_TEST_CASE(an_own_claim_waits_for_anybody_and_is_served_by_age) {
  LockTable table{Conflict::home};
  LockChanges changes;
  Claim holder = foreign(1, {"k"}, 2);
  Claim late = own(9, {"k"});
  Claim early = own(4, {"k"});
  table.take(holder, changes);
  BOOST_TEST((table.take(late, changes) == Verdict::waits));
  BOOST_TEST((table.take(early, changes) == Verdict::waits));
  table.release(holder, changes);
  BOOST_TEST(early.holds);
  BOOST_TEST(!late.holds);
}

BOOST_AUTO_TEST_CASE(an_own_claim_of_many_keys_is_not_overtaken_by_younger_ones) {
  LockTable table{Conflict::home};
  LockChanges changes;
  Claim holder = foreign(1, {"b"}, 2);
  Claim many = own(4, {"a", "b"});
  Claim one = own(5, {"a"});
  Claim stranger = foreign(6, {"a"}, 3);
  table.take(holder, changes);
  BOOST_TEST((table.take(many, changes) == Verdict::waits));
  BOOST_TEST((table.take(one, changes) == Verdict::waits));
  BOOST_TEST((table.take(stranger, changes) == Verdict::dies));
  table.release(holder, changes);
  BOOST_TEST(many.holds);
  table.release(many, changes);
  BOOST_TEST(one.holds);
}

BOOST_AUTO_TEST_CASE(a_claim_that_goes_unblocks_those_behind_it) {
  LockTable table{Conflict::home};
  LockChanges changes;
  Claim holder = foreign(1, {"b"}, 2);
  Claim many = own(4, {"a", "b"});
  Claim one = own(5, {"a"});
  table.take(holder, changes);
  table.take(many, changes);
  table.take(one, changes);
  table.release(many, changes);  // its deadline passed
  BOOST_TEST(one.holds);
}

BOOST_AUTO_TEST_CASE(a_waiter_dies_when_an_older_one_is_let_in_before_it) {
  LockTable table{Conflict::wait_die};
  LockChanges changes;
  Claim holder = foreign(9, {"b"}, 2);
  Claim waiter = foreign(5, {"a", "b"}, 3);
  Claim older = foreign(2, {"a"}, 4);
  table.take(holder, changes);
  BOOST_TEST((table.take(waiter, changes) == Verdict::waits));
  BOOST_TEST((table.take(older, changes) == Verdict::granted));
  BOOST_TEST((changes.died == std::vector<Claim*>{&waiter}));
}

BOOST_AUTO_TEST_CASE(the_later_of_one_coordinator_waits_for_the_earlier_whose_decision_is_due) {
  LockTable table{Conflict::no_wait};
  LockChanges changes;
  Claim first = foreign(5, {"k"}, 2);
  Claim second = foreign(6, {"k"}, 2);
  table.take(first, changes);
  BOOST_TEST((table.take(second, changes) == Verdict::waits));
}

BOOST_AUTO_TEST_CASE(with_no_wait_every_conflicting_claim_dies) {
  LockTable table{Conflict::no_wait};
  LockChanges changes;
  Claim holder = foreign(5, {"k"}, 2);
  Claim older = foreign(3, {"k"}, 3);
  Claim mine = own(1, {"k"});
  table.take(holder, changes);
  BOOST_TEST((table.take(older, changes) == Verdict::dies));
  BOOST_TEST((table.take(mine, changes) == Verdict::dies));
}

BOOST_AUTO_TEST_CASE(a_busy_key_does_not_keep_the_budget_from_an_older_claim) {
  LockTable table{Conflict::home, 10};
  LockChanges changes;
  Claim holder = own(1, {"busy"}, 10);
  Claim other_key = own(2, {"quiet"}, 10);
  Claim same_key = own(3, {"busy"}, 10);
  table.take(holder, changes);
  table.take(other_key, changes);
  table.take(same_key, changes);
  table.release(holder, changes);
  BOOST_REQUIRE((changes.granted == std::vector<Claim*>{&other_key}));
  table.release(other_key, changes);
  BOOST_TEST(same_key.holds);
}

BOOST_AUTO_TEST_CASE(an_own_claim_without_budget_holds_no_key_and_is_passed_by_others) {
  LockTable table{Conflict::wait_die, 10};
  LockChanges changes;
  Claim large = own(1, {"a"}, 10);
  Claim older = own(2, {"b"}, 1);
  Claim younger = own(3, {"b"}, 1);
  Claim passes = foreign(4, {"b"}, 2);
  BOOST_TEST((table.take(large, changes) == Verdict::granted));
  BOOST_TEST((table.take(younger, changes) == Verdict::waits));
  BOOST_TEST((table.take(older, changes) == Verdict::waits));
  BOOST_TEST((table.take(passes, changes) == Verdict::granted));
  table.release(large, changes);
  BOOST_TEST(changes.granted.empty());  // the budget suffices, but another one has the key
  table.release(passes, changes);
  BOOST_TEST((changes.granted == std::vector<Claim*>{&older}));
  table.release(older, changes);
  table.release(younger, changes);
  BOOST_TEST(table.own_bytes() == 0);
}

BOOST_AUTO_TEST_CASE(whatever_comes_nobody_waits_for_an_older_one_and_in_the_end_nothing_is_held) {
  Random random{7};
  LockTable table{Conflict::wait_die, 2};
  std::vector<std::unique_ptr<Claim>> claims;
  std::vector<Claim*> inside;
  LockChanges changes;
  for (std::uint64_t step = 1; step < 3000; ++step) {
    if (random.chance(0.5) || inside.empty()) {
      std::vector<std::string> keys;
      for (const char* key : {"a", "b", "c", "d"}) {
        if (random.chance(0.4) || (keys.empty() && *key == 'd')) {
          keys.emplace_back(key);
        }
      }
      const std::uint64_t clock = random.below(100) * 3000 + step;
      claims.push_back(std::make_unique<Claim>(
          random.chance(0.3)
              ? own(clock, keys, 1)
              : foreign(clock, keys, 2 + static_cast<std::uint32_t>(random.below(4)))));
      if (table.take(*claims.back(), changes) != Verdict::dies) {
        inside.push_back(claims.back().get());
      }
    } else {
      const std::size_t which = random.below(inside.size());
      Claim* claim = inside[which];
      inside.erase(inside.begin() + static_cast<std::ptrdiff_t>(which));
      table.release(*claim, changes);
    }
    for (const Claim* died : changes.died) {
      std::erase(inside, died);
    }
    changes = {};
    table.check_invariants();
  }
  while (!inside.empty()) {
    const auto holder = std::ranges::find_if(inside, &Claim::holds);
    BOOST_REQUIRE((holder != inside.end()));  // otherwise those inside wait for each other
    Claim* claim = *holder;
    inside.erase(holder);
    table.release(*claim, changes);
    for (const Claim* died : changes.died) {
      std::erase(inside, died);
    }
    changes = {};
  }
  BOOST_TEST(table.locked() == 0);
}

BOOST_AUTO_TEST_CASE(a_wide_claim_waits_for_all_keys_and_own_claims_do_not_starve_it) {
  LockTable table{Conflict::home};
  LockChanges changes;
  Claim holder = own(5, {"a"});
  Claim wide = foreign(3, {"", "c"}, 2);
  Claim late = own(6, {"b"});
  Claim younger = foreign(7, {"d"}, 3);
  table.take(holder, changes);
  BOOST_TEST((table.take(wide, changes) == Verdict::waits));
  BOOST_TEST((table.take(late, changes) == Verdict::waits));
  table.release(holder, changes);
  BOOST_TEST((wide.holds && !late.holds));
  BOOST_TEST((table.take(younger, changes) == Verdict::dies));
  wide.prepared = true;
  BOOST_TEST(table.prepared("any key"));
  table.release(wide, changes);
  BOOST_TEST(late.holds);
}

BOOST_AUTO_TEST_SUITE_END()

}  // namespace kv::two_phase
