#include "common/sim/scenario/scenario_text.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <iterator>
#include <optional>
#include <utility>
#include <vector>

#include "common/core/joined.h"
#include "common/sim/scenario/scenario_quotes.h"
#include "common/sim/scenario/scenario_settings.h"
#include "common/sim/scenario/scenario_values.h"
#include "common/wire/text/line.h"

namespace kv::sim {
namespace {

using text::read;
using text::read_node;

constexpr std::size_t line_bytes_max = 1000;
constexpr std::size_t asking_line_bytes_max = 32'000;  // each byte of a value may need an escape
constexpr std::array<std::string_view, 9> known_roles{"leader",      "follower", "coordinator",
                                                      "participant", "proposer", "acceptor",
                                                      "learner",     "raft",     "all"};

class Parser {
 public:
  /// If `roles` is empty, any word is allowed as a role.
  explicit Parser(std::vector<std::string_view> roles) : roles_(std::move(roles)) {}

  std::variant<Scenario, ScenarioError> parse(std::string_view text);

 private:
  void parse_line(std::string_view text);
  void parse_directive();
  void parse_nodes();
  void parse_disk();
  void parse_host();
  void parse_event();
  void parse_fault(Fault fault);
  Trigger parse_trigger();
  void parse_asked(Asked asked);
  void parse_fault_words(Fault& fault);
  void parse_partition(Fault& fault);
  void parse_expect();
  void check_whole();
  void apply_storms();
  bool is_first(const std::string& directive);
  void check_load(const Load& load);
  void check_fault(const Fault& fault);
  void check_weather(const NetworkConfig& weather);
  void check_who(const std::string& who);
  void check_role(const std::string& role);
  void remember(const std::vector<NodeId>& named);

  template <typename Settings, typename T>
  void parse_settings(T& target);

  bool at_end() const { return peek().empty(); }
  std::string_view peek() const;
  void skip(std::size_t bytes);
  std::string_view take(std::string_view what);
  std::string take_quoted(std::string_view what);
  Duration read_time(std::string_view word);
  bool accept(std::string_view word);
  void fail(std::string why);
  bool failed() const { return error_.has_value(); }

  const std::vector<std::string_view> roles_;
  Scenario scenario_;
  std::optional<ScenarioError> error_;
  std::uint32_t line_ = 0;
  std::string_view rest_;           // the rest of the current line, from its next word on
  std::uint32_t trigger_line_ = 0;  // the last line with `when` or `until`
  std::vector<std::string> seen_;   // the directives seen so far that may appear only once
  bool says_something_ = false;     // the text has more than a title
  struct Named {
    NodeId node;
    std::uint32_t line;
  };
  // The node numbers in the text; checked at the end, because the line `nodes` may come later.
  std::vector<Named> named_;
  struct Storm {
    std::size_t fault;
    std::string_view settings;
  };
  // A storm changes the settings of the line `network`, which may come later too.
  std::vector<Storm> storms_;
};

std::variant<Scenario, ScenarioError> Parser::parse(std::string_view text) {
  scenario_.expect = {.linearizable = false, .answers_within = std::nullopt, .answers_from = {}};
  while (!text.empty() && !failed()) {
    const std::size_t end = std::min(text.find('\n'), text.size());
    ++line_;
    parse_line(text.substr(0, end));
    text.remove_prefix(std::min(end + 1, text.size()));
  }
  if (!failed()) {
    check_whole();
  }
  if (failed()) {
    return *error_;
  }
  apply_storms();
  return scenario_;
}

void Parser::parse_line(std::string_view text) {
  const bool may_ask = text.contains("ask");
  const std::size_t bytes_max = may_ask ? asking_line_bytes_max : line_bytes_max;
  if (text.size() > bytes_max) {
    return fail("this line is too long: it may have at most " + std::to_string(bytes_max) +
                " bytes");
  }
  rest_ = text;
  skip(0);
  if (at_end()) {
    return;
  }
  if (accept("scenario") && is_first("scenario")) {
    const std::string_view title = rest_.substr(0, rest_.find('#'));
    scenario_.title = title.substr(0, title.find_last_not_of(" \t\r") + 1);
    return;
  }
  says_something_ = true;
  parse_directive();
  if (!failed() && !at_end()) {
    fail("unexpected word '" + std::string{peek()} + "': the line should end before it");
  }
}

void Parser::parse_directive() {
  const std::string word{take("a directive")};
  if (word == "at") {
    return parse_event();
  }
  if (word == "expect") {
    return parse_expect();
  }
  if (!is_first(word)) {
    return;
  }
  if (word == "nodes") {
    parse_nodes();
  } else if (word == "end") {
    scenario_.ends = read_time(take("a time"));
  } else if (word == "load") {
    parse_settings<Load>(scenario_.load);
    check_load(scenario_.load);
  } else if (word == "network") {
    parse_settings<NetworkConfig>(scenario_.weather);
    check_weather(scenario_.weather);
  } else if (word == "disk") {
    parse_disk();
  } else if (word == "host") {
    parse_host();
  } else if (word == "default_timeouts") {
    scenario_.has_default_timeouts = true;
  } else if (word == "after_restore") {
    scenario_.follows_restore = true;
  } else {
    fail("'" + word +
         "' is not a directive; the directives are scenario, nodes, load, network, disk, host, "
         "at, end, expect, default_timeouts, after_restore");
  }
}

/// Fails if the text has had this directive before.
bool Parser::is_first(const std::string& directive) {
  if (std::ranges::contains(seen_, directive)) {
    fail("'" + directive + "' appears twice; a scenario may have only one such line");
    return false;
  }
  seen_.push_back(directive);
  return true;
}

void Parser::parse_disk() {
  DiskSpec& disk = scenario_.disk;
  parse_settings<DiskSpec>(disk);
  if (disk.segment_bytes < 4096) {
    fail("segment_bytes must be at least 4096");
  } else if (disk.snapshot_min != 0 && disk.snapshot_min < 65536) {
    fail("snapshot_least must be 0, or at least 65536");
  } else if (disk.planned > Share{} && (disk.snapshot_min == 0 || disk.volume_bytes > 0)) {
    fail(
        "the disk setting 'planned' needs 'snapshot_least' too, and can't be combined with "
        "'volume_bytes'");
  } else if (disk.limit != SpaceLimit::volume && !has_volumes(disk)) {
    fail("a quota needs a size: set planned or volume_bytes too");
  }
}

void Parser::parse_host() {
  HostSpec& host = scenario_.host;
  parse_settings<HostSpec>(host);
  if (std::min({host.requests, host.input_bytes, host.journal_bytes, host.turn_requests,
                host.turn_bytes, host.window_bytes}) == 0 ||
      host.timeout == Duration{}) {
    fail(
        "the host settings requests, input_bytes, journal_bytes, turn_requests, turn_bytes, "
        "window_bytes and timeout must all be above 0");
  } else if (host.outages > percent(100)) {
    fail("the setting 'outages' must be at most 100%");
  } else if (host.compares_every != Duration{} &&
             (host.compares_every < std::chrono::milliseconds{10} ||
              host.compares_every > std::chrono::milliseconds{500})) {
    fail("compares_every must be 0s, or from 10ms to 500ms");
  }
}

void Parser::parse_nodes() {
  const std::string_view word = take("the number of nodes");
  if (!failed() &&
      (!read(word, scenario_.nodes) || scenario_.nodes == 0 || scenario_.nodes > nodes_max)) {
    fail("nodes must be from 1 to " + std::to_string(nodes_max) + ", not '" + std::string{word} +
         "'");
  }
}

void Parser::parse_event() {
  Fault fault;
  fault.at = read_time(take("a time"));
  if (accept("when")) {
    fault.when = parse_trigger();
  }
  if (accept("for")) {
    fault.lasts = read_time(take("a time"));
  } else if (accept("until")) {
    fault.until = parse_trigger();
  } else if (accept("ask")) {
    return parse_asked({.at = fault.at, .when = std::move(fault.when)});
  }
  parse_fault(std::move(fault));
}

Trigger Parser::parse_trigger() {
  Trigger trigger;
  do {
    std::vector<std::string>& fields = trigger.lines.emplace_back();
    while (peek().contains('=')) {
      fields.emplace_back(take("a field"));
    }
    if (fields.empty()) {
      fail("a trigger needs the fields of a log line, such as node=5 event=leader");
    }
  } while (accept("then"));
  if (peek().starts_with('+')) {
    trigger.delay = read_time(take("a time").substr(1));
  }
  trigger_line_ = line_;
  return trigger;
}

void Parser::parse_asked(Asked asked) {
  if (scenario_.asked.size() == asked_max) {
    return fail("a scenario may have at most " + std::to_string(asked_max) + " lines with 'ask'");
  }
  asked.who = take("a node");
  const bool is_quoted = accept("quoted");
  const auto take_text = [&](std::string_view what) {
    return is_quoted ? take_quoted(what) : std::string{take(what)};
  };
  const std::string_view verb = take("the operation (get, put or delete)");
  asked.key = take_text("a key");
  if (verb == name_of(Verb::put)) {
    asked.verb = Verb::put;
    asked.value = take_text("a value");
  } else if (verb == name_of(Verb::erase)) {
    asked.verb = Verb::erase;
  } else if (verb != name_of(Verb::get)) {
    fail("the operation after 'ask' must be get, put or delete, not '" + std::string{verb} + "'");
  }
  if (!is_quoted && !at_end() && (asked.key.starts_with('"') || asked.value.starts_with('"'))) {
    fail(R"(quotes need the word 'quoted', as in: ask 2 quoted put "colour" "deep blue")");
  }
  if (asked.verb == Verb::put && peek().starts_with("bytes=")) {
    parse_settings<PutSettings>(asked);
  }
  if (!failed()) {
    check_who(asked.who);
  }
  if (asked.key.empty()) {
    fail("a key must have at least one byte");
  } else if (asked.key.size() > wire::line_key_bytes_max) {
    fail("a key may have at most " + std::to_string(wire::line_key_bytes_max) + " bytes");
  } else if (asked.value.size() > asked_value_bytes_max) {
    fail("a value may have at most " + std::to_string(asked_value_bytes_max) + " bytes");
  } else if (asked.padded_bytes > asked_padded_bytes_max) {
    fail("a put may be padded to at most " + std::to_string(asked_padded_bytes_max) + " bytes");
  }
  scenario_.asked.push_back(std::move(asked));
}

void Parser::parse_fault(Fault fault) {
  if (scenario_.faults.size() == faults_max) {
    return fail("a scenario may have at most " + std::to_string(faults_max) + " faults");
  }
  const std::string_view kind = take("a fault");
  if (!failed() && !read(kind, fault.kind)) {
    return fail("'" + std::string{kind} +
                "' is not a fault; the faults are crash, pause, clock, cut, partition, slow, "
                "storm, disk, kill, busy, burst, damage, flood");
  }
  parse_fault_words(fault);
  parse_settings<FaultSettings>(fault);
  check_fault(fault);
  scenario_.faults.push_back(std::move(fault));
}

void Parser::parse_fault_words(Fault& fault) {
  switch (fault.kind) {
    case FaultKind::crash:
    case FaultKind::pause:
    case FaultKind::clock:
    case FaultKind::busy:
    case FaultKind::burst:
    case FaultKind::damage:
    case FaultKind::flood:
      fault.who = take("a node");
      return;
    case FaultKind::cut:
    case FaultKind::slow:
      fault.who = take("a node");
      fault.one_way = fault.kind == FaultKind::cut && accept("to");
      fault.to = take("a second node");
      return;
    case FaultKind::partition:
      parse_partition(fault);
      return;
    case FaultKind::storm:
      storms_.push_back({scenario_.faults.size(), rest_});
      return;
    case FaultKind::disk: {
      fault.who = take("a node");
      const std::string_view state =
          take("the disk's fault (slow, hung, full, read_only, small or crowded)");
      if (!failed() && (!read(state, fault.state) || fault.state == DiskState::healthy)) {
        fail("a disk's fault must be slow, hung, full, read_only, small or crowded, not '" +
             std::string{state} + "'");
      }
      return;
    }
    case FaultKind::kill:
      fault.role = take("a role");
      if (!accept("of")) {
        fail("the word 'of' is missing; write kill ROLE of NODE");
      }
      fault.who = take("a node");
      return;
  }
}

void Parser::parse_partition(Fault& fault) {
  const std::string_view word =
      take("the partition's list of groups (such as 1,2|3) or shape (such as halves)");
  if (failed()) {
    return;
  }
  if (word.front() >= '0' && word.front() <= '9') {
    if (!read(word, fault.groups)) {
      fail("'" + std::string{word} + "' is not a list of groups; write it like 1,2|3,4,5");
    }
    return;
  }
  if (!read(word, fault.shape) || fault.shape == Shape::groups) {
    return fail("'" + std::string{word} +
                "' is not a shape; write alone, halves, ring, bridge, one_way, or groups such as "
                "1,2|3,4,5");
  }
  if (accept("of")) {
    fault.who = take("a node");
  }
}

void Parser::parse_expect() {
  const std::string word{
      take("the word after 'expect' (linearizable, answers, same_leader or successes)")};
  if (word != "linearizable" && !is_first("expect " + word)) {
    return;
  }
  if (word == "linearizable") {
    scenario_.expect.linearizable = true;
  } else if (word == "answers") {
    scenario_.expect.answers_within = Duration{};
    parse_settings<ExpectSettings>(scenario_.expect);
    if (!failed() && *scenario_.expect.answers_within == Duration{}) {
      fail("'expect answers' needs a time above 0, as in: expect answers within=5s");
    }
    remember(scenario_.expect.answers_from);
  } else if (word == "same_leader" || word == "successes") {
    if (!accept("after")) {
      return fail("the word 'after' is missing; write, for example: expect " + word + " after 2s");
    }
    Expectations& expect = scenario_.expect;
    (word == "successes" ? expect.successes_after : expect.same_leader_after) =
        read_time(take("a time"));
  } else if (!failed()) {
    fail("the word after 'expect' must be linearizable, answers, same_leader or successes, not '" +
         word + "'");
  }
}

template <typename Settings, typename T>
void Parser::parse_settings(T& target) {
  std::vector<std::string_view> named;
  while (!failed() && !at_end()) {
    const std::string_view word = take("a setting");
    const std::size_t equals = word.find('=');
    const std::string_view name = word.substr(0, equals);
    const std::string_view value =
        equals == std::string_view::npos ? std::string_view{} : word.substr(equals + 1);
    SettingReader reader{name, value};
    Settings::fields(target, reader);
    if (!reader.found()) {
      return fail("'" + std::string{name} + "' is not a setting here; " +
                  (reader.known().empty() ? "this fault has no settings"
                                          : "the settings are: " + reader.known()));
    }
    if (!reader.good()) {
      return fail("'" + std::string{value} + "' is not a valid value for " + std::string{name} +
                  "; try " + std::string{name} + "=" + reader.example());
    }
    if (std::ranges::contains(named, name)) {
      return fail("'" + std::string{name} + "' appears twice; a line may set it only once");
    }
    named.push_back(name);
  }
}

namespace {

/// Returns a node that appears twice in the groups, or 0 if there is none.
NodeId twice_in(const std::vector<std::vector<NodeId>>& groups) {
  std::vector<NodeId> all;
  for (const auto& group : groups) {
    all.append_range(group);
  }
  std::ranges::sort(all);
  const auto twice = std::ranges::adjacent_find(all);
  return twice == all.end() ? NodeId{} : *twice;
}

}  // namespace

void Parser::check_weather(const NetworkConfig& weather) {
  for (const Share share : {weather.loss, weather.repeat, weather.flip, weather.late}) {
    if (!failed() && share > percent(100)) {
      fail(
          "no more than 100% of the messages can be lost, repeated, flipped or late; set each of "
          "loss, repeat, flip and late to at most 100%");
    }
  }
}

void Parser::check_fault(const Fault& fault) {
  if (!failed() && !fault.who.empty()) {
    check_who(fault.who);
  }
  if (!failed() && !fault.to.empty()) {
    check_who(fault.to);
  }
  if (!failed() && !fault.role.empty()) {
    check_role(fault.role);
  }
  if (failed()) {
    return;
  }
  if (const NodeId node = twice_in(fault.groups); node.value != 0) {
    return fail("node " + std::to_string(node.value) +
                " is in two groups of the partition, but may be in only one");
  }
  std::ranges::for_each(fault.groups, [this](const auto& group) { remember(group); });
  check_weather(fault.weather);
  if (fault.kind == FaultKind::clock && (fault.rate < percent(1) || fault.rate > percent(1000))) {
    fail("a clock's rate must be from 1% to 1000%");
  } else if (fault.kind == FaultKind::disk && (fault.factor < 1 || fault.factor > 100'000)) {
    fail("a disk's factor must be from 1 to 100000");
  } else if (fault.state != DiskState::slow && fault.factor != Fault{}.factor) {
    fail("only a slow disk has a factor; remove that setting");
  } else if (fault.reads > asked_max) {
    fail("the setting 'reads' must be at most " + std::to_string(asked_max));
  } else if (fault.kind == FaultKind::flood && !is_playable_flood(fault)) {
    fail(why_flood_is_wrong);
  } else if (fault.refusals > percent(100)) {
    fail("the setting 'refusals' must be at most 100%");
  } else if (fault.size > percent(100)) {
    fail("the setting 'size' must be at most 100%");
  } else if (takes_space(fault) && !has_volumes(scenario_.disk)) {
    fail(
        "this fault takes disk space away, so an earlier 'disk' line must limit that space with "
        "planned= or volume_bytes=");
  }
}

void Parser::check_who(const std::string& who) {
  NodeId node;
  const bool word =
      std::ranges::all_of(who, [](char c) { return (c >= 'a' && c <= 'z') || c == '_'; });
  if (!word && !read_node(who, node)) {
    fail("'" + who + "' is not a node; write its number, a role such as leader, or any");
  } else if (!word) {
    remember({node});
  } else if (who != "any") {
    check_role(who);
  }
}

void Parser::check_role(const std::string& role) {
  if (roles_.empty() || std::ranges::contains(roles_, role)) {
    return;
  }
  fail(fmt::format("no node has the role '{}'; the roles are {}", role, joined(roles_, ", ")));
}

void Parser::check_load(const Load& load) {
  if (load.clients == 0 || load.clients > clients_max) {
    fail("clients must be from 1 to " + std::to_string(clients_max));
  } else if (load.operations > operations_max) {
    fail("operations must be at most " + std::to_string(operations_max));
  } else if (load.keys == 0 || load.keys > keys_max) {
    fail("keys must be from 1 to " + std::to_string(keys_max));
  } else if (std::max({load.gets, load.puts, load.deletes, load.swaps}) == 0) {
    fail("at least one of gets, puts, deletes and swaps must be above 0");
  } else if (std::max({load.once, load.batches, load.reuses}) > percent(100)) {
    fail("each of the settings once, batches and reuses must be at most 100%");
  } else if (load.value_bytes > value_bytes_max) {
    fail("value_bytes must be at most " + std::to_string(value_bytes_max));
  } else if (load.timeout == Duration{}) {
    fail("the clients' timeout must be above 0");
  }
}

void Parser::remember(const std::vector<NodeId>& named) {
  for (const NodeId node : named) {
    named_.push_back({node, line_});
  }
}

/// Makes the checks that need the whole text.
void Parser::check_whole() {
  if (!says_something_) {
    line_ = 1;
    return fail("the scenario is empty; write lines such as 'nodes 5' and 'expect linearizable'");
  }
  if (trigger_line_ != 0 && !scenario_.ends) {
    line_ = trigger_line_;
    return fail(
        "'when' and 'until' wait for an event that may never come, so the scenario needs an end "
        "time: add a line such as 'end 5s'");
  }
  for (const auto& [node, line] : named_) {
    if (node.value > scenario_.nodes) {
      line_ = line;
      return fail("node " + std::to_string(node.value) + " does not exist: the cluster has " +
                  std::to_string(scenario_.nodes) + (scenario_.nodes == 1 ? " node" : " nodes"));
    }
  }
}

/// Gives each storm the values of the line `network` for the settings that the storm does not name.
void Parser::apply_storms() {
  for (const auto& [fault, settings] : storms_) {
    NetworkConfig& weather = scenario_.faults[fault].weather;
    weather = scenario_.weather;
    rest_ = settings;
    parse_settings<NetworkConfig>(weather);
  }
}

/// Returns the next word. The result is empty at the end of the line, and before a comment.
std::string_view Parser::peek() const {
  return rest_.substr(0, rest_.find_first_of(" \t\r#"));
}

void Parser::skip(std::size_t bytes) {
  rest_.remove_prefix(std::min(rest_.find_first_not_of(" \t\r", bytes), rest_.size()));
}

std::string_view Parser::take(std::string_view what) {
  const std::string_view word = peek();
  if (word.empty()) {
    fail(std::string{what} + " is missing");
  }
  skip(word.size());
  return word;
}

std::string Parser::take_quoted(std::string_view what) {
  std::string text;
  const std::size_t bytes = read_quoted(rest_, text);
  if (bytes == 0) {
    fail(std::string{what} +
         R"( in quotes is missing or malformed; write it between two " characters, and use only)"
         R"( the escapes \" \\ \n \r \t and \u00NN)");
  }
  skip(bytes);
  return text;
}

Duration Parser::read_time(std::string_view word) {
  Duration time{};
  if (!failed() && !read(word, time)) {
    fail("'" + std::string{word} + "' is not a time; write it like 250us, 20ms or 1.5s");
  }
  return time;
}

bool Parser::accept(std::string_view word) {
  if (peek() != word) {
    return false;
  }
  skip(word.size());
  return true;
}

void Parser::fail(std::string why) {
  if (!failed()) {
    error_ = ScenarioError{.line = line_, .why = std::move(why)};
  }
}

}  // namespace

std::variant<Scenario, ScenarioError> parse_scenario(std::string_view text) {
  return Parser{{}}.parse(text);
}

std::variant<Scenario, ScenarioError> parse_scenario(std::string_view text,
                                                     const std::vector<std::string_view>& more) {
  std::vector<std::string_view> roles{known_roles.begin(), known_roles.end()};
  std::ranges::copy_if(more, std::back_inserter(roles), [&roles](std::string_view role) {
    return !std::ranges::contains(roles, role);
  });
  return Parser{std::move(roles)}.parse(text);
}

}  // namespace kv::sim
