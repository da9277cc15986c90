// The events of Redis's keyspace notifications: what a command has done to a key.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace kv {

/// Journals have these numbers, so new ones go to the end.
enum class Notice : std::uint8_t {
  none,
  set,
  del,
  expire,
  persist,
  rename_from,
  rename_to,
  expired,
  evicted,
  append,
  setrange,
  incrby,
  incrbyfloat,
  hset,
  hincrby,
  hincrbyfloat,
  sadd,
  sinterstore,
  sunionstore,
  sdiffstore,
  zadd,
  zincr,
  hdel,
  srem,
  spop,
  zrem,
  zremrangebyscore,
  zremrangebyrank,
  zremrangebylex,
  zpopmin,
  zpopmax,
};
constexpr Notice last_of(Notice) {
  return Notice::zpopmax;
}
/// Whether it takes members away. If none is left, `del` follows it.
constexpr bool removes_members(Notice notice) {
  return notice >= Notice::hdel && notice <= Notice::zpopmax;
}

std::string_view name_of(Notice notice);
/// What the writes of this command cause, unless it says otherwise. The name is in lower case.
Notice notice_of_command(std::string_view command);

/// The value of Redis's setting notify-keyspace-events, such as `KEA`.
class NoticeChoice {
 public:
  static constexpr const char* rule = "takes the letters K, E, A, g, $, l, s, h, z, x, e, t and d";

  /// Nothing if a letter breaks the rule.
  static std::optional<NoticeChoice> of(std::string_view letters);
  std::string text() const;

  bool wants(Notice notice) const;
  bool by_key() const { return has('K'); }
  bool by_event() const { return has('E'); }

 private:
  bool has(char letter) const;

  std::uint32_t bits_ = 0;
};

}  // namespace kv
