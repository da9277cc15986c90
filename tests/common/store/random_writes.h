// Random commands that write a few keys of all kinds. Hashes and sorted sets grow to many pages,
// and shrink again.
#pragma once

#include <algorithm>
#include <array>
#include <string>
#include <vector>

#include "common/core/random.h"
#include "common/core/varint.h"
#include "common/kv/program.h"

namespace kv {

class RandomWrites {
 public:
  RandomWrites(std::uint64_t seed, bool has_ends) : random_(seed), has_ends_(has_ends) {}

  /// Without a stamp. A program has up to so many requests.
  Command next(std::uint64_t requests_max) {
    if (random_.below(10) == 0) {
      return plain();
    }
    Bytes requests;
    for (std::uint64_t left = random_.between(1, requests_max); left > 0; --left) {
      write_string(requests, request());
    }
    Command command{.verb = Verb::update};
    append_program(command.value, {.requests = requests});
    return command;
  }

 private:
  Command plain() {
    constexpr std::array verbs{Verb::put, Verb::erase, Verb::compare_and_set, Verb::batch};
    Command command{.verb = verbs.at(random_.below(verbs.size()))};
    command.key = word('k');
    command.value = word('v');
    command.expected = word('n');
    command.lives_ms = has_ends_ ? random_.below(2) * 20 : 0;
    for (int i = 0; i < 3 && command.verb == Verb::batch; ++i) {
      command.writes.push_back({word('k'), word('v'), random_.below(3) == 0});
    }
    return command;
  }

  Bytes request() {
    const bool is_memcache = random_.below(20) == 0;
    Request head{.dialect = is_memcache ? Dialect::memcache : Dialect::resp2};
    head.database = !is_memcache && random_.below(10) == 0 ? 1 : 0;
    head.seed = random_.next();
    head.is_multi = !is_memcache && random_.below(10) == 0;
    Bytes bytes;
    begin_request(bytes, head);
    if (is_memcache) {
      append_command(bytes, random_.below(2) == 0 ? "set $s 7 0 1 5" : "incr $s 2 -");
    }
    for (int left = is_memcache ? 0 : head.is_multi ? 4 : 1; left > 0; --left) {
      append_command(bytes, form());
    }
    return bytes;
  }

  /// A word with `$` is drawn. The words after `*` come up to 40 times.
  ByteView form() {
    static const std::vector<ByteView> usual{"SET $s $v",
                                             "set $s $n NX",
                                             "SET $s $v GET",
                                             "INCR $s",
                                             "DECRBY $s $n",
                                             "APPEND $s $v",
                                             "GETDEL $s",
                                             "GET $k",
                                             "MSET * $s $v",
                                             "DEL $s $s",
                                             "HSET $h $m $v",
                                             "HSET $h * $m $v",
                                             "HDEL $h * $m",
                                             "HINCRBY $h $m $n",
                                             "HGET $h $m",
                                             "SADD $e $m",
                                             "SADD $e * $m",
                                             "SREM $e * $m",
                                             "SPOP $e 3",
                                             "SMOVE $e $e $m",
                                             "ZADD $z $n $m",
                                             "ZADD $z * $n $m",
                                             "ZADD $z GT CH * $n $m",
                                             "ZINCRBY $z 1.5 $m",
                                             "ZREM $z * $m",
                                             "ZPOPMIN $z 9",
                                             "ZRANK $z $m",
                                             "ZRANGE $z $n $n WITHSCORES",
                                             "ZCOUNT $z $n $n",
                                             "PERSIST $k",
                                             "SET $s $n",
                                             "decr $s",
                                             "IncrBy $s $n"};
    static const std::vector<ByteView> rare{"DEL $k",
                                            "SET $k $v",
                                            "RENAME $k $k",
                                            "ZREMRANGEBYRANK $z 5 -5",
                                            "DBSIZE",
                                            "ZREMRANGEBYSCORE $z $n $n",
                                            "SUNIONSTORE $e $e $e",
                                            "SPOP $e 300",
                                            "HGETALL $h",
                                            "NOSUCH",
                                            "INCR $k",
                                            "INCRBY $s $v",
                                            "SET $s",
                                            "INCR $s $n",
                                            "INCRBY $s 9223372036854775807",
                                            "DECRBY $s -9223372036854775808"};
    static const std::vector<ByteView> with_ends{"SET $s $v PX 15", "PSETEX $s 40 $n",
                                                 "PEXPIRE $s 10", "PEXPIRE $k $n", "PEXPIRE $s 0"};
    const std::uint64_t choice = random_.below(2000);
    const auto& forms = choice < 60 ? rare : has_ends_ && choice < 260 ? with_ends : usual;
    return choice == 0 ? "FLUSHDB" : forms.at(random_.below(forms.size()));
  }

  void append_command(Bytes& out, ByteView pattern) {
    const std::size_t star = pattern.find('*');
    std::vector<std::string> words;
    add_words(pattern.substr(0, star), words);
    for (auto left = star == ByteView::npos ? 0 : random_.between(1, 40); left > 0; --left) {
      add_words(pattern.substr(star + 2), words);
    }
    append_words(out, std::vector<ByteView>{words.begin(), words.end()});
  }

  void add_words(ByteView pattern, std::vector<std::string>& words) {
    while (!pattern.empty()) {
      const ByteView each = pattern.substr(0, pattern.find(' '));
      words.push_back(each.starts_with('$') ? word(each[1]) : std::string{each});
      pattern.remove_prefix(std::min(pattern.size(), each.size() + 1));
    }
  }

  std::string word(char kind) {
    const std::uint64_t number = random_.below(1500);
    const std::string digits = std::to_string(number);
    switch (kind) {
      case 'n':
        return digits;
      case 'v':
        return number % 50 == 0 ? Bytes{head_mark} + digits : Bytes(number % 7 * 20, 'v') + digits;
      case 'm':
        return Bytes(number % 5 == 0 ? 300 : number % 24, 'm') + digits;
      case 'k':
        return word(ByteView{"ssshez"}.at(number % 6));
      default:
        return kind + std::to_string(number % (kind == 's' ? 24 : 2));
    }
  }

  Random random_;
  const bool has_ends_;
};

}  // namespace kv
