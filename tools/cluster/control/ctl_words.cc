#include "tools/cluster/control/ctl_words.h"

#include <algorithm>
#include <span>
#include <string_view>

#include "common/core/joined.h"
#include "common/core/transformed.h"
#include "common/os/flags.h"

namespace kv::tools {
namespace {

constexpr std::size_t any_number = SIZE_MAX;

struct CtlVerb {
  std::string_view name;
  std::string_view shape;  // the arguments, for people
  std::size_t least;       // number of words without `=`
  std::size_t most;
  bool is_fault = false;  // allowed after `for TIME`, and with settings

  std::string usage() const { return std::string{name}.append(shape); }
};

constexpr CtlVerb verbs[] = {
    {"add", " NODE", 1, 1},
    {"remove", " NODE", 1, 1},
    {"replace", " NODE", 1, 1},
    {"transfer", " NODE", 1, 1},
    {"upgrade", " [LEVEL]", 0, 1},
    {"raise", " LEVEL", 1, 1},
    {"kill", " NODE [ROLE]", 1, 2, true},
    {"crash", " NODE", 1, 1, true},
    {"pause", " NODE", 1, 1, true},
    {"resume", " NODE", 1, 1},
    {"restart", " NODE [ROLE]", 1, 2},
    {"partition", " 1,2 3,4,5", 1, any_number, true},
    {"cut", " 1 to 2", 2, 3, true},
    {"slow", " 1 2 delay=20ms", 2, 2, true},
    {"storm", " loss=5%", 0, 0, true},
    {"heal", "", 0, 0},
    {"status", "", 0, 0},
    {"play", " FILE", 1, 1},
    {"stop", "", 0, 0},
};

bool is_setting(const std::string& word) {
  return word.contains('=');
}

}  // namespace

std::string list_of_verbs() {
  return joined(transformed(verbs, &CtlVerb::usage), ", ");
}

bool is_ctl_verb(const std::string& word) {
  return word == "for" || std::ranges::find(verbs, word, &CtlVerb::name) != std::end(verbs);
}

Result<> check_ctl_words(const std::vector<std::string>& words) {
  std::span<const std::string> rest{words};
  const bool timed = !rest.empty() && rest.front() == "for";
  if (timed) {
    const auto lasts = rest.size() < 2 ? Error{"the duration is missing, such as 2s"}
                                       : host::read_duration(rest[1]);
    if (!lasts) {
      return Error{"for: " + lasts.error().message};
    }
    rest = rest.subspan(2);
  }
  if (rest.empty()) {
    return Error{"say what to do: " + list_of_verbs()};
  }
  const auto verb = std::ranges::find(verbs, rest.front(), &CtlVerb::name);
  if (verb == std::end(verbs)) {
    return Error{"'" + rest.front() + "' is not a verb; the verbs are " + list_of_verbs()};
  }
  if (timed && !verb->is_fault) {
    return Error{std::string{verb->name} +
                 ": only a fault can follow `for`, and this verb is not a fault"};
  }
  rest = rest.subspan(1);
  const auto settings = static_cast<std::size_t>(std::ranges::count_if(rest, is_setting));
  const std::size_t named = rest.size() - settings;
  const bool setting_unknown = settings > 0 && !verb->is_fault;
  const bool role_is_number = verb->shape.ends_with("[ROLE]") && named == 2 &&
                              rest[1].find_first_not_of("0123456789") == std::string::npos;
  if (named < verb->least || named > verb->most || setting_unknown || role_is_number) {
    return Error{std::string{verb->name} + ": say " + verb->usage()};
  }
  if (verb->is_fault && verb->shape.starts_with(" NODE") && rest.front() == "all") {
    return Error{std::string{verb->name} +
                 ": name one node at a time; only restart and resume take all"};
  }
  const bool lacks_delay =
      verb->name == "slow" && std::ranges::none_of(rest, [](const std::string& word) {
        return word.starts_with("delay=");
      });
  return lacks_delay ? Error{"slow: the delay is missing: write " + verb->usage()} : Result<>{};
}

}  // namespace kv::tools
