// The feed alone: what its readers get after the history has dropped batches, and at what cost.
#include "common/store/changes/change_feed.h"

#include <deque>
#include <optional>
#include <string>
#include <vector>

#include <boost/test/unit_test.hpp>

#include "common/core/random.h"

namespace kv {
namespace {

using FeedFound = ChangeFeed::Reader::Found;

/// Writes batches to a feed, and remembers them.
struct FeedWriter {
  struct Written {
    Change change;
    Revision batch_end = 0;
  };

  FeedWriter(std::uint64_t history_bytes, std::uint64_t backlog_bytes)
      : feed(history_bytes, backlog_bytes) {
    std::vector<ChangeBatch> first{{.changes = {}, .begins_after = next.revision}};
    feed.add(first);
  }

  void write(ChangeKind kind, const std::string& key, const std::string& value,
             bool begins_revision = true) {
    next = begins_revision || open.empty() ? Position{next.revision + 1, 0}
                                           : Position{next.revision, next.index + 1};
    open.push_back({next, kind, key, value});
  }
  void end_batch() {
    std::vector<ChangeBatch> batches{{.changes = {}, .highest = next.revision}};
    for (const Change& each : std::exchange(open, {})) {
      append_change(
          batches[0].changes,
          {.position = each.position, .kind = each.kind, .key = each.key, .value = each.value});
      all.push_back({each, next.revision});
    }
    feed.add(batches);
  }
  void publish(const std::string& channel, std::size_t bytes, int times = 1) {
    for (int i = 0; i < times; ++i) {
      write(ChangeKind::message, channel, std::string(bytes, 'm'));
      end_batch();
    }
  }

  ChangeFeed feed;
  Position next{1, 0};
  std::vector<Change> open;
  std::vector<Written> all;
};

/// A reader of the channels that end with its letter, as with the pattern `*x`.
struct LetterReader {
  LetterReader(ChangeFeed& feed, char last)
      : letter(last),
        reader(feed, [] {}, [this](const ChangeView& each) { return needs(each.kind, each.key); }) {
    reader.add_topic(Topic::of_channel("", true));
    reader.add_topic(Topic::of_channel("a", true));  // so some messages fit twice
  }
  LetterReader(const LetterReader&) = delete;
  LetterReader& operator=(const LetterReader&) = delete;
  ~LetterReader() {
    reader.remove_topic(Topic::of_channel("", true));
    reader.remove_topic(Topic::of_channel("a", true));
  }

  bool needs(ChangeKind kind, ByteView key) const {
    return kind == ChangeKind::message && key.ends_with(letter);
  }
  /// Nothing after a gap.
  std::optional<int> count_rest() {
    int count = 0;
    FeedFound found = FeedFound::more;
    while (found == FeedFound::more) {
      found = reader
                  .read([&](const ChangeView& each) {
                    count += needs(each.kind, each.key) ? 1 : 0;
                    return true;
                  })
                  .found;
    }
    return found == FeedFound::end ? std::optional{count} : std::nullopt;
  }

  const char letter;
  ChangeFeed::Reader reader;
};

/// Readers and watches take random steps. Each must get exactly the model's changes. It may find a
/// gap only after its own unread changes have been over its limit.
class FeedModel {
 public:
  explicit FeedModel(std::uint64_t seed) : random_(seed) {
    for (const char letter : {'x', 'x', 'y'}) {
      subscribers_.push_back({std::make_unique<LetterReader>(writer_.feed, letter)});
    }
    for (Watcher& watcher : watchers_) {
      watch(watcher);
    }
  }

  void step() {
    const std::uint64_t choice = random_.below(10);
    if (choice < 5) {
      write();
    } else if (choice < 8) {
      listen(subscribers_[random_.below(subscribers_.size())]);
    } else {
      watch(watchers_[random_.below(watchers_.size())]);
    }
    BOOST_TEST_REQUIRE(writer_.feed.backlog_bytes() <=
                       history_bytes + ChangeFeed::full_backlogs_max * backlog_bytes);
  }

  int gaps = 0;
  int rescues = 0;  // changes that came from a backlog

 private:
  static constexpr std::uint64_t history_bytes = 12'000;
  static constexpr std::uint64_t backlog_bytes = 16'000;
  static constexpr std::uint64_t change_overhead_bytes = 250;

  struct Listener {
    std::unique_ptr<LetterReader> own;
    std::size_t next = 0;  // in the model
    bool may_lose = false;
  };
  struct Watcher {
    std::string prefix;
    Position after{1};
  };

  void write() {
    for (auto batches = random_.between(1, 6); batches > 0; --batches) {
      for (auto count = random_.between(1, random_.chance(0.1) ? 80 : 3); count > 0; --count) {
        const std::string name = {"abc"[random_.below(3)], "xyz"[random_.below(3)]};
        const std::string value(random_.below(40), 'v');
        const ChangeKind kind = random_.chance(0.01)  ? ChangeKind::flush
                                : random_.chance(0.5) ? ChangeKind::message
                                                      : ChangeKind::put;
        writer_.write(kind, name, value, random_.chance(0.5));
      }
      if (random_.chance(0.2)) {
        writer_.write(ChangeKind::put, "other", std::string(history_bytes, 'o'));
        overrun_at_ = writer_.next.revision;
      }
      writer_.end_batch();
    }
    for (Listener& each : subscribers_) {
      std::uint64_t bytes = 0;
      for (std::size_t i = each.next; i < writer_.all.size(); ++i) {
        const Change& change = writer_.all[i].change;
        bytes += each.own->needs(change.kind, change.key) ? change_overhead_bytes : 0;
      }
      each.may_lose = each.may_lose || bytes > backlog_bytes;
    }
  }

  /// Passes the model's changes up to the next one that is wanted. Null if there is none.
  const Change* expect(std::size_t& next, const std::function<bool(const Change&)>& wants) {
    while (next < writer_.all.size()) {
      if (const Change& change = writer_.all[next++].change; wants(change)) {
        return &change;
      }
    }
    return nullptr;
  }

  void compare(const ChangeView& got, const Change* wanted) {
    BOOST_TEST_REQUIRE(wanted != nullptr);
    BOOST_TEST_REQUIRE(
        (*wanted == Change{got.position, got.kind, Bytes{got.key}, Bytes{got.value}}));
    rescues += got.position.revision + 20 < overrun_at_ ? 1 : 0;
  }

  void listen(Listener& each) {
    const auto wants = [&](const Change& one) { return each.own->needs(one.kind, one.key); };
    const auto outcome = each.own->reader.read([&](const ChangeView& change) {
      if (random_.chance(0.005)) {
        write();  // as another thread would
      }
      if (each.own->needs(change.kind, change.key)) {
        compare(change, expect(each.next, wants));
      }
      return !random_.chance(0.02);
    });
    if (outcome.found == FeedFound::end) {
      BOOST_TEST_REQUIRE(expect(each.next, wants) == nullptr);
    } else if (outcome.found == FeedFound::gap) {
      BOOST_TEST_REQUIRE(each.may_lose);
      ++gaps;
      each = {std::make_unique<LetterReader>(writer_.feed, each.own->letter), writer_.all.size()};
    }
  }

  void watch(Watcher& watcher) {
    const auto fits = [&](ChangeKind kind, ByteView key) {
      return kind == ChangeKind::flush ||
             (kind == ChangeKind::put && key.starts_with(watcher.prefix));
    };
    const auto wants = [&](const Change& one) {
      return fits(one.kind, one.key) && one.position > watcher.after;
    };
    ChangeFeed::Reader reader{writer_.feed, Topic::of_key(0, watcher.prefix, true), [] {}};
    auto outcome = reader.seek(watcher.after);
    std::size_t next = 0;
    if (outcome.found == FeedFound::more) {
      outcome = reader.read([&](const ChangeView& change) {
        if (fits(change.kind, change.key) && change.position > watcher.after) {
          compare(change, expect(next, wants));
          watcher.after = change.position;
        }
        return !random_.chance(0.02);
      });
    }
    if (outcome.found == FeedFound::end) {
      BOOST_TEST_REQUIRE(expect(next, wants) == nullptr);
    } else if (outcome.found == FeedFound::gap) {
      const auto unread = std::ranges::count_if(writer_.all, [&](const FeedWriter::Written& one) {
        return fits(one.change.kind, one.change.key) && Position{one.batch_end} > watcher.after;
      });
      BOOST_TEST_REQUIRE(static_cast<std::uint64_t>(unread) * (change_overhead_bytes + 40) >
                         history_bytes / watchers_.size());
      ++gaps;
    }
    watcher.after = outcome.found == FeedFound::more ? watcher.after : Position{outcome.newest};
  }

  Random random_;
  FeedWriter writer_{history_bytes, backlog_bytes};
  Revision overrun_at_ = 0;
  std::vector<Listener> subscribers_;
  std::vector<Watcher> watchers_{{"a"}, {"ax"}, {"quiet"}};
};

}  // namespace

BOOST_AUTO_TEST_SUITE(kv_change_feed)

BOOST_AUTO_TEST_CASE(readers_get_the_changes_of_a_model_unless_their_own_backlog_is_too_long) {
  int gaps = 0;
  int rescues = 0;
  for (std::uint64_t seed = 1; seed <= 30; ++seed) {
    BOOST_TEST_CONTEXT("seed " << seed) {
      FeedModel model{seed};
      for (int i = 0; i < 200; ++i) {
        model.step();
      }
      gaps += model.gaps;
      rescues += model.rescues;
    }
  }
  BOOST_TEST(gaps > 10);
  BOOST_TEST(rescues > 1000);
}

BOOST_AUTO_TEST_CASE(only_its_own_backlog_gives_a_reader_a_gap) {
  FeedWriter writer{1000, 20'000};
  LetterReader few{writer.feed, 'x'};
  LetterReader many{writer.feed, 'y'};
  writer.publish("x", 1000, 10);
  writer.publish("y", 1000, 100);
  writer.publish("z", 1000, 100);
  BOOST_TEST(few.count_rest().value_or(0) == 10);
  BOOST_TEST(!many.count_rest());
  BOOST_TEST(writer.feed.backlog_bytes() == 0U);
}

BOOST_AUTO_TEST_CASE(slow_readers_share_their_copies_and_the_largest_backlogs_go_first) {
  constexpr std::uint64_t each_max = 20'000;
  FeedWriter writer{1000, each_max};
  std::deque<LetterReader> same;
  std::deque<LetterReader> large;
  for (char letter = 'A'; letter <= 'Z'; ++letter) {
    same.emplace_back(writer.feed, 'x');
    large.emplace_back(writer.feed, letter);
  }
  writer.publish("x", 1000, 10);
  for (const LetterReader& each : large) {
    writer.publish({each.letter}, 1000, 15);
    BOOST_TEST(writer.feed.backlog_bytes() <= ChangeFeed::full_backlogs_max * each_max);
  }
  for (LetterReader& each : same) {
    BOOST_TEST(each.count_rest().value_or(0) == 10);
  }
  const auto served =
      std::ranges::count_if(large, [](LetterReader& each) { return each.count_rest() == 15; });
  BOOST_TEST((served > 4 && served < 10), served);
}

BOOST_AUTO_TEST_CASE(the_feed_forgets_the_idlest_topic_and_keys_push_out_no_prefix) {
  FeedWriter writer{1000, 1000};
  const auto is_remembered = [&](const std::string& key, bool is_prefix) {
    ChangeFeed::Reader reader{writer.feed, Topic::of_key(0, key, is_prefix), [] {}};
    return reader.seek({1}).found == FeedFound::more;
  };
  BOOST_TEST(is_remembered("prefix", true));
  for (std::size_t i = 0; i <= ChangeFeed::idle_topics_max; ++i) {
    is_remembered(std::to_string(i), false);
  }
  writer.publish("other", 1000, 3);
  BOOST_TEST(is_remembered("prefix", true));
  BOOST_TEST(is_remembered("1", false));
  BOOST_TEST(!is_remembered("0", false));
}

BOOST_AUTO_TEST_CASE(reading_a_large_batch_in_small_steps_visits_each_change_about_once) {
  constexpr std::size_t count = 20'000;
  for (const bool has_many_revisions : {false, true}) {
    for (const bool is_dropped : {false, true}) {
      FeedWriter writer{1'000'000, 1000};
      const Topic topic = Topic::of_key(0, "k", true);
      {
        const ChangeFeed::Reader earlier{writer.feed, topic, [] {}};
      }
      for (std::size_t i = 0; i < count; ++i) {
        writer.write(ChangeKind::put, "k" + std::to_string(i), "v", has_many_revisions);
      }
      writer.end_batch();
      writer.publish("other", is_dropped ? 1'000'000 : 1);
      std::size_t visits = 0;
      for (std::size_t done = 0; done < count; done += 250) {
        const Position after = done == 0 ? Position{1} : writer.all[done - 1].change.position;
        const Position last = writer.all[done + 249].change.position;
        ChangeFeed::Reader reader{writer.feed, topic, [] {}};
        BOOST_TEST_REQUIRE((reader.seek(after).found == FeedFound::more));
        std::size_t got = 0;
        reader.read([&](const ChangeView& change) {
          ++visits;
          got += change.position > after ? 1 : 0;
          return change.position < last;
        });
        BOOST_TEST_REQUIRE(got == 250U);
      }
      BOOST_TEST(visits < count * 3 / 2);
    }
  }
}

BOOST_AUTO_TEST_SUITE_END()

}  // namespace kv
