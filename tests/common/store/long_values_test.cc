// Short commands about long strings.
#include <algorithm>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include <boost/algorithm/string/split.hpp>
#include <boost/test/unit_test.hpp>

#include "common/core/hash.h"
#include "common/core/random.h"
#include "common/core/varint.h"
#include "common/kv/program.h"
#include "common/store/backup/snapshot_chunk.h"
#include "common/store/store.h"
#include "common/store/views/store_view.h"

namespace kv {
BOOST_AUTO_TEST_SUITE(kv_long_values)

namespace {

using Texts = std::vector<std::string>;

Texts split_at(char separator, const std::string& text) {
  Texts parts;
  return boost::split(parts, text, [separator](char byte) { return byte == separator; });
}

/// Semicolons make a MULTI. A command in lower case is memcached's, and ends with its data.
Bytes request_of(const std::string& text) {
  const Texts commands = split_at(';', text);
  Bytes request;
  begin_request(request, {.dialect = text.front() >= 'a' ? Dialect::memcache : Dialect::resp2,
                          .is_multi = commands.size() > 1});
  for (const std::string& command : commands) {
    const Texts words = split_at(' ', command);
    append_words(request, std::vector<ByteView>{words.begin(), words.end()});
  }
  return request;
}

struct LongStrings {
  /// Returns how many of the requests the store has executed.
  std::uint64_t run(const Texts& texts, Verb verb = Verb::update) {
    Bytes requests;
    for (const std::string& text : texts) {
      write_string(requests, request_of(text));
    }
    ++stamp.now_ms;
    Command command{.verb = verb, .stamp = stamp};
    append_program(command.value, {.requests = requests});
    digest = store.apply_with_digest(command, reply);
    return program_reply_of(reply.value).value_or(ProgramReply{}).done;
  }
  ByteView value() const { return item_of(store.get("k").value_or("")).value; }

  Stamp stamp{1'700'000'000'000, 0, newest_feature_level};
  Store store;
  Reply reply;
  std::uint64_t digest = 0;
};

Texts requests_about_long_strings() {
  std::string digits;
  for (int i = 0; digits.size() < 70'000; ++i) {
    digits += std::to_string(i);
  }
  std::string sets;
  for (int i = 0; i < 70; ++i) {
    sets += " s";
  }
  const std::string mark{head_mark};
  Texts all = split_at(
      '|',
      "EXPIRE k 900|PEXPIRE k 3|PEXPIRE k 0|PERSIST k|GETEX k EX 99999999999|GETEX k PERSIST|"
      "APPEND k x|APPEND k |SETRANGE k 0 y|SETRANGE k 4090 0123456789|SETRANGE k 70100 z|"
      "SETRANGE k 1048576 z|SET k v NX|touch k 50 |touch k 0 |gats 70 k k |mg k T30 s t c |"
      "append k 0 0 2 ab|prepend k 0 0 2 cd|ms k 2 MA s ef|ms k 2 MP c gh|append s 0 0 1 x|"
      "APPEND k 1;APPEND k 2|EXPIRE k 9;SET other 1|EXPIRE k 9;DEL k|APPEND k 3;KEYS k|"
      "APPEND k 4;FLUSHDB|PERSIST k;RENAME k other|SADD s a b c;SADD t b");
  all.insert(all.end(), {"SET k " + digits, "SET k " + digits.substr(0, 4095),
                         "SET k " + digits.substr(0, 5000) + " EX 9", "set k 7 0 1 " + digits,
                         "APPEND k " + digits.substr(0, 5000), "SETRANGE k 0 " + mark,
                         "SETRANGE k 0 " + mark.substr(0, 3), "SETRANGE k 3 " + mark.substr(3),
                         "prepend k 0 0 8 " + mark, "APPEND k 5;GET " + digits,
                         "SINTER" + sets + " t", "SDIFF t" + sets, "SUNIONSTORE u" + sets + " t"});
  return all;
}

/// Of all replies, digests, sizes, work and changes.
std::uint64_t hash_of_random_requests(FeatureLevel level) {
  const Texts choices = requests_about_long_strings();
  Random random{level};
  LongStrings world;
  world.stamp.feature_level = level;
  std::uint64_t hash = 0;
  for (int i = 0; i < 700; ++i) {
    Texts texts(random.between(1, 4));
    std::ranges::generate(texts, [&] { return choices[random.below(choices.size())]; });
    world.stamp.memory_max = i % 8 == 0 ? world.store.used_bytes() + random.below(2) : 0;
    world.run(texts);
    std::vector<ChangeBatch> batches;
    world.store.take_changes(batches);
    Bytes seen = world.reply.value;
    for (const ChangeBatch& batch : batches) {
      seen += batch.changes;
    }
    hash = hash_of(seen, hash + world.digest + world.store.used_bytes() + world.store.work());
  }
  return hash;
}

}  // namespace

BOOST_AUTO_TEST_CASE(each_level_executes_them_as_release_0_5_0_does) {
  BOOST_TEST(hash_of_random_requests(1) == 12400335640710234214U);
  BOOST_TEST(hash_of_random_requests(2) == 16973758507422537246U);
  BOOST_TEST(hash_of_random_requests(3) == 9612069680169183980U);
}

BOOST_AUTO_TEST_CASE(level_4_executes_them_as_release_0_7_0_does) {
  BOOST_TEST(hash_of_random_requests(4) == 8457407745158524567U);
}

BOOST_AUTO_TEST_CASE(from_level_4_on_the_digest_of_an_edit_covers_only_what_the_edit_changes) {
  const auto digest_of = [](FeatureLevel level, char last_byte, const std::string& edit) {
    LongStrings world;
    world.stamp.feature_level = level;
    world.run({"SET k " + Bytes(5000, 'v') + last_byte});
    world.run({edit});
    return world.digest;
  };
  BOOST_TEST(digest_of(3, 'a', "EXPIRE k 9") != digest_of(3, 'b', "EXPIRE k 9"));
  BOOST_TEST(digest_of(4, 'a', "EXPIRE k 9") == digest_of(4, 'b', "EXPIRE k 9"));
  std::set<std::uint64_t> digests;
  for (const char* edit :
       {"EXPIRE k 9", "EXPIRE k 8", "SETRANGE k 1 x", "SETRANGE k 2 x", "SETRANGE k 1 y"}) {
    BOOST_TEST(digests.insert(digest_of(4, 'a', edit)).second, edit);
  }
}

BOOST_AUTO_TEST_CASE(from_level_4_on_writes_share_a_program_until_they_have_written_2_mib) {
  LongStrings world;
  world.run({"SET k " + Bytes(500'000, 'v')});
  Texts scores;
  for (int i = 0; i < 20'000; ++i) {
    scores.push_back("ZADD z " + std::to_string(i * 7919 % 10'007) + " m" + std::to_string(i));
    if (scores.size() == 50) {
      BOOST_REQUIRE(world.run(std::exchange(scores, {})) == 50U);
    }
  }
  for (int i = 0; i < 1000; ++i) {
    scores.push_back("ZINCRBY z 5000 m" + std::to_string(i * 17));
  }
  BOOST_TEST(world.run(scores) > 150U);
  BOOST_TEST(world.run(Texts(50, "SET k v NX")) == 50U);
  BOOST_TEST(world.run(Texts(50, "EXPIRE k 900")) == 5U);
  BOOST_TEST(world.run(Texts(50, "GETEX k")) == 1U);  // its answer is long
  world.stamp.feature_level = 3;
  BOOST_TEST(world.run(scores) < 30U);
  BOOST_TEST(world.run(Texts(50, "SET k v NX")) == 1U);
}

BOOST_AUTO_TEST_CASE(from_level_4_on_a_scan_without_a_count_has_256_keys) {
  LongStrings world;
  Texts sets;
  for (int i = 0; i < 1000; ++i) {
    sets.push_back("SET " + std::to_string(i) + " v");
  }
  world.run(sets);
  const auto has_keys = [&world](const std::string& scan, const std::string& count) {
    world.run({scan});
    return world.reply.value.contains("\r\n*" + count + "\r\n");
  };
  BOOST_TEST(has_keys("SCAN 0", "256"));
  BOOST_TEST(has_keys("SCAN 0 COUNT 10", "10"));
  world.stamp.feature_level = 3;
  BOOST_TEST(has_keys("SCAN 0", "10"));
}

BOOST_AUTO_TEST_CASE(a_small_change_leaves_the_other_bytes_where_they_are) {
  LongStrings world;
  const auto moves = [&world](const std::string& request) {
    const void* const before = world.value().data();
    const Revision revision = world.store.revision();
    world.run({request});
    BOOST_TEST(world.store.revision() == revision + 1);
    return world.value().data() != before;
  };
  world.run({"SET k " + Bytes(500'000, 'v')});
  for (const char* request :
       {"EXPIRE k 9", "PERSIST k", "touch k 9 ", "SETRANGE k 7 x", "mg k T0 ", "GETEX k EX 9"}) {
    BOOST_TEST(!moves(request), request);
  }
  world.run({"APPEND k a"});
  for (const char* request : {"APPEND k b", "append k 0 0 1 c", "ms k 1 MA d"}) {
    BOOST_TEST(!moves(request), request);
  }
  BOOST_TEST((world.value() == Bytes(500'000, 'v').replace(7, 1, "x") + "abcd"));
}

BOOST_AUTO_TEST_CASE(an_open_snapshot_and_an_open_view_keep_the_old_value) {
  LongStrings world;
  const Bytes old(5000, 'v');
  world.run({"SET k " + old});
  const std::size_t memory_bytes = world.store.memory_bytes();
  world.store.begin_snapshot();
  Command ask{.verb = Verb::view, .stamp = world.stamp};
  append_program(ask.value, {.is_guarded = true, .wants_view = true});
  Reply opened;
  world.store.read(ask, opened);
  world.run({"SETRANGE k 1 x", "SETRANGE k 2 y"});
  BOOST_TEST((world.value() == "vxy" + old.substr(3)));
  BOOST_TEST((opened.view->find("k").value_or(StoreView::Entry{}).stored == old));
  Bytes saved;
  for (Bytes chunk; world.store.next_snapshot_piece(chunk, 1 << 20);) {
    BOOST_REQUIRE(read_snapshot_chunk(
        chunk, [&](ByteView, ByteView value, Revision) { saved += value; },
        [](ByteView) { return true; }));
  }
  BOOST_TEST((saved == old));
  world.store.end_snapshot();
  BOOST_TEST(world.store.memory_bytes() == memory_bytes);
}

BOOST_AUTO_TEST_CASE(reads_share_a_program_unless_their_answers_are_long) {
  LongStrings world;
  world.run({"SET k " + Bytes(500'000, 'v')});
  for (const char* request : {"STRLEN k", "EXISTS k", "TTL k", "GETRANGE k 0 5", "mg k s "}) {
    BOOST_TEST(world.run(Texts(50, request), Verb::view) == 50U, request);
  }
  BOOST_TEST(world.run(Texts(50, "GET k"), Verb::view) == 1U);
}

BOOST_AUTO_TEST_SUITE_END()
}  // namespace kv
