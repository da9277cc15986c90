#include "common/store/commands/collections/sorted_set.h"

#include <algorithm>
#include <cmath>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include <boost/test/unit_test.hpp>

#include "common/core/random.h"
#include "tests/common/store/commands/in_workspace.h"

namespace kv::commands {
BOOST_AUTO_TEST_SUITE(kv_sorted_set)

namespace {

using Scores = std::map<std::string, double>;
using Ranking = std::vector<std::pair<double, std::string>>;

Ranking ranking_of(const Scores& scores) {
  Ranking ranking;
  for (const auto& [name, score] : scores) {
    ranking.emplace_back(score, name);
  }
  std::ranges::sort(ranking);
  return ranking;
}

Ranking ranking_of(const SortedSet::Members& members) {
  Ranking ranking;
  for (const auto& [name, score] : members) {
    ranking.emplace_back(score, name);
  }
  return ranking;
}

/// Some are long, so that a few members make several levels.
std::string any_name(Random& random) {
  const std::uint64_t number = random.below(200);
  return std::to_string(number) + std::string(number % 50 == 0 ? 5'000 : number * 2, '\xff');
}

double any_score(Random& random) {
  const double score = random.chance(0.05) ? HUGE_VAL : static_cast<double>(random.below(20)) / 4;
  return random.chance(0.5) ? score : -score;
}

/// Without a score it erases the member. Returns the old score.
std::optional<double> change_a_member(SortedSet& members, const std::string& name,
                                      std::optional<double> score) {
  const std::optional<double> old = members.find(name);
  if (old) {
    members.erase({name, *old});
  }
  if (score) {
    members.insert({name, *score});
  }
  return old;
}

/// As one command.
void change_members(Workspace& items, Scores& scores, Random& random, double growth) {
  SortedSet members{items, "z"};
  for (std::uint64_t i = random.below(30); i > 0; --i) {
    const std::string name = any_name(random);
    const auto score = random.chance(growth) ? std::optional{any_score(random)} : std::nullopt;
    const auto old = scores.extract(name);
    BOOST_REQUIRE((change_a_member(members, name, score) ==
                   (old ? std::optional{old.mapped()} : std::nullopt)));
    if (score) {
      scores[name] = *score;
    }
  }
  members.write();
}

void expect_ranking(Workspace& items, const Ranking& ranking, Random& random) {
  SortedSet members{items, "z"};
  BOOST_REQUIRE(members.size() == ranking.size());
  BOOST_REQUIRE((ranking_of(members.members({0, UINT64_MAX})) == ranking));
  const Ranking::value_type from{any_score(random), any_name(random)};
  const double last_score = std::max(from.first, any_score(random));
  const SortedSet::Ranks ranks{members.rank_of({from.second, from.first}),
                               members.rank_after(last_score)};
  Ranking part = ranking;
  std::erase_if(part, [&](const auto& each) { return each < from || each.first > last_score; });
  BOOST_REQUIRE((ranking_of(members.members(ranks)) == part));
}

void fill_ranks(Store& store, int from, int to) {
  in_workspace(store, [=](Workspace& items) {
    SortedSet members{items, "z"};
    for (int i = from; i < to; ++i) {
      members.insert({std::to_string(i), static_cast<double>(i)});
    }
    members.write();
  });
}

void erase_lowest(Store& store, std::uint64_t count) {
  in_workspace(store, [count](Workspace& items) {
    SortedSet members{items, "z"};
    for (const SortedSet::Member& member : members.members({0, count})) {
      members.erase(member);
    }
    members.write();
  });
}

std::uint32_t pages_of_z(const Store& store) {
  return item_of(store.get("z").value_or("")).pages;
}

}  // namespace

BOOST_AUTO_TEST_CASE(it_keeps_the_order_and_leaves_no_page_behind) {
  for (std::uint64_t seed = 1; seed <= 3; ++seed) {
    Random random{seed};
    Store store;
    Scores scores;
    for (int round = 0; round < 120; ++round) {
      in_workspace(store, [&](Workspace& items) {
        for (std::uint64_t commands = random.between(1, 3); commands > 0; --commands) {
          if (random.chance(0.02)) {
            scores.clear();
            items.erase("z");
          }
          change_members(items, scores, random, round % 60 < 20 ? 0.9 : 0.01);
        }
      });
      in_workspace(store,
                   [&](Workspace& items) { expect_ranking(items, ranking_of(scores), random); });
      BOOST_REQUIRE(store.entries() == (scores.empty() ? 0 : 1 + pages_of_z(store)));
    }
  }
}

BOOST_AUTO_TEST_CASE(a_change_of_a_large_set_writes_a_few_pages) {
  Store store;
  fill_ranks(store, 0, 10'000);
  const std::size_t written = in_workspace(store, [](Workspace& items) {
    SortedSet members{items, "z"};
    change_a_member(members, "5000", -1);
    members.write();
  });
  BOOST_TEST(written < 8 * PageTree::node_bytes_max);
  BOOST_TEST(store.used_bytes() < 10'000U * 80);
}

BOOST_AUTO_TEST_CASE(a_sliding_window_uses_its_pages_again) {
  Store store;
  fill_ranks(store, 0, 500);
  const std::uint32_t pages = pages_of_z(store);
  for (int first = 500; first < 5'000; first += 100) {
    fill_ranks(store, first, first + 100);
    erase_lowest(store, 100);
  }
  BOOST_TEST(pages_of_z(store) < 2 * pages);
  erase_lowest(store, 498);
  BOOST_TEST(store.entries() == 1U);
}

BOOST_AUTO_TEST_CASE(the_longest_names_fit_and_a_longer_one_is_refused) {
  Store store;
  for (char letter = 'a'; letter <= 'z'; ++letter) {
    in_workspace(store, [letter](Workspace& items) {
      SortedSet members{items, "z"};
      members.insert({std::string(SortedSet::name_bytes_max, letter), 0});
      members.write();
    });
  }
  Budget budget;
  Workspace items{store, store.basis()};
  items.begin(budget);
  SortedSet members{items, "z"};
  BOOST_TEST(members.size() == 26U);
  members.insert({std::string(SortedSet::name_bytes_max + 1, 'a'), 0});
  BOOST_TEST(!items.end());
}

BOOST_AUTO_TEST_CASE(a_scan_gives_each_lasting_member_once_while_scores_change) {
  Store store;
  fill_ranks(store, 0, 500);
  std::multiset<std::string> seen;
  std::uint64_t cursor = 0;
  do {
    in_workspace(store, [&](Workspace& items) {
      SortedSet members{items, "z"};
      SortedSet::Members found;
      cursor = members.scan(cursor, 7, found);
      for (const auto& [name, score] : found) {
        change_a_member(members, *seen.emplace(name), score + 1000);
      }
      members.write();
    });
  } while (cursor != 0);
  BOOST_TEST(seen.size() == 500U);
  BOOST_TEST(std::set(seen.begin(), seen.end()).size() == 500U);
}

/// As a script can see them. The sanitizers judge this too.
BOOST_AUTO_TEST_CASE(commands_end_on_pages_of_different_moments) {
  for (std::uint64_t seed = 1; seed <= 20; ++seed) {
    Random random{seed};
    Store store;
    Scores scores;
    for (int round = 0; round < 8; ++round) {
      in_workspace(store, [&](Workspace& items) { change_members(items, scores, random, 0.9); });
    }
    const std::uint32_t pages = pages_of_z(store);
    BOOST_REQUIRE(pages > 10U);
    in_workspace(store, [&](Workspace& items) {
      const auto any_page = [&] { return static_cast<std::uint32_t>(random.below(pages + 3)); };
      for (int i = 0; i < 10; ++i) {
        const Bytes content{items.page("z", any_page())};
        items.put_page("z", any_page(), content);
      }
      SortedSet members{items, "z"};
      SortedSet::Members found;
      members.scan(0, 50, found);
      for (const SortedSet::Member& member : members.members({0, UINT64_MAX})) {
        change_a_member(members, any_name(random), any_score(random));
        members.erase(member);
      }
      members.write();
    });
  }
}

BOOST_AUTO_TEST_SUITE_END()
}  // namespace kv::commands
