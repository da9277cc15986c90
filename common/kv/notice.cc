#include "common/kv/notice.h"

#include <algorithm>
#include <array>
#include <utility>

namespace kv {
namespace {

struct NoticeInfo {
  std::string_view name;
  char letter;  // of its class in a NoticeChoice
};

constexpr std::array<NoticeInfo, static_cast<std::size_t>(last_of(Notice{})) + 1> notices{
    {{"", ' '},
     {"set", '$'},
     {"del", 'g'},
     {"expire", 'g'},
     {"persist", 'g'},
     {"rename_from", 'g'},
     {"rename_to", 'g'},
     {"expired", 'x'},
     {"evicted", 'e'},
     {"append", '$'},
     {"setrange", '$'},
     {"incrby", '$'},
     {"incrbyfloat", '$'},
     {"hset", 'h'},
     {"hincrby", 'h'},
     {"hincrbyfloat", 'h'},
     {"sadd", 's'},
     {"sinterstore", 's'},
     {"sunionstore", 's'},
     {"sdiffstore", 's'},
     {"zadd", 'z'},
     {"zincr", 'z'},
     {"hdel", 'h'},
     {"srem", 's'},
     {"spop", 's'},
     {"zrem", 'z'},
     {"zremrangebyscore", 'z'},
     {"zremrangebyrank", 'z'},
     {"zremrangebylex", 'z'},
     {"zpopmin", 'z'},
     {"zpopmax", 'z'}}};

constexpr std::array<std::pair<std::string_view, Notice>, 11> other_names{
    {{"incr", Notice::incrby},
     {"decr", Notice::incrby},
     {"decrby", Notice::incrby},
     {"pexpire", Notice::expire},
     {"expireat", Notice::expire},
     {"pexpireat", Notice::expire},
     {"hmset", Notice::hset},
     {"hsetnx", Notice::hset},
     {"zincrby", Notice::zincr},
     {"rename", Notice::none},
     {"renamenx", Notice::none}}};

/// In the order in which Redis prints them. `A` stands for all classes.
constexpr std::string_view choice_letters = "g$lshzxetdKE";
constexpr std::uint32_t all_classes = (1U << choice_letters.find('K')) - 1;

}  // namespace

std::string_view name_of(Notice notice) {
  return notices[static_cast<std::size_t>(notice)].name;
}

Notice notice_of_command(std::string_view command) {
  for (const auto& [name, notice] : other_names) {
    if (name == command) {
      return notice;
    }
  }
  const auto own = std::ranges::find(notices, command, &NoticeInfo::name) - notices.begin();
  return own == std::ssize(notices) ? Notice::set : static_cast<Notice>(own);
}

std::optional<NoticeChoice> NoticeChoice::of(std::string_view letters) {
  NoticeChoice choice;
  for (const char letter : letters) {
    const std::size_t bit = choice_letters.find(letter);
    if (bit == std::string_view::npos && letter != 'A') {
      return std::nullopt;
    }
    choice.bits_ |= letter == 'A' ? all_classes : 1U << bit;
  }
  return choice;
}

std::string NoticeChoice::text() const {
  const bool has_all = (bits_ & all_classes) == all_classes;
  std::string text = has_all ? "A" : "";
  for (const char letter : choice_letters.substr(has_all ? choice_letters.find('K') : 0)) {
    text.append(has(letter) ? 1 : 0, letter);
  }
  return text;
}

bool NoticeChoice::wants(Notice notice) const {
  return notice != Notice::none && has(notices[static_cast<std::size_t>(notice)].letter);
}

bool NoticeChoice::has(char letter) const {
  return (bits_ >> choice_letters.find(letter) & 1) != 0;
}

}  // namespace kv
