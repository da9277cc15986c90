#include "common/sim/dialects/resp_clients.h"

#include <algorithm>
#include <array>
#include <set>
#include <utility>

#include "common/core/number_text.h"
#include "common/sim/dialects/counters.h"
#include "common/sim/dialects/doors.h"
#include "common/sim/dialects/lifetime_trials.h"
#include "common/sim/dialects/line_pipelines.h"
#include "common/sim/dialects/position_trials.h"
#include "common/sim/dialects/script_trials.h"
#include "common/sim/dialects/serializability.h"
#include "common/sim/dialects/subscribers.h"
#include "common/sim/dialects/watchers.h"

namespace kv::dialects_sim {
namespace {

using std::chrono::milliseconds;
using Answers = std::vector<Answer>;
using Result = Observed::Result;

constexpr int clients = 5;
constexpr int rounds = 24;  // for each client
constexpr milliseconds lock_life{150};
constexpr Duration lock_slack = Clocks::skew_max + milliseconds{2};
constexpr std::size_t field_bytes = 300;  // so long that hashes and sets are split into pages

/// Reads KEYS[1] and the undeclared key ARGV[2], and then appends ARGV[1] to KEYS[1] by SET.
constexpr const char* append_script =
    "local old = redis.call('get', KEYS[1]) or '' local other = redis.call('get', ARGV[2]) "
    "redis.call('set', KEYS[1], old .. ARGV[1]) return {old, other}";
constexpr const char* read_script =
    "return {redis.call('get', KEYS[1]), redis.call('get', ARGV[1])}";
constexpr const char* seat_script =
    "local all = redis.call('keys', 'seat:*') redis.call('set', KEYS[1], 1) return all";
constexpr const char* hash_script =
    "local all = redis.call('hkeys', KEYS[1]) redis.call('hset', KEYS[1], ARGV[1], ARGV[2]) "
    "return all";
/// Reads one list, and then a second list whose name depends on the first list's value.
constexpr const char* pointer_script =
    "local old = redis.call('get', ARGV[1]) or '' local name = 'list' .. #old % 3 "
    "local other = redis.call('get', name) "
    "if ARGV[2] then redis.call('append', ARGV[1], ARGV[2]) end return {old, other, name}";
/// Reads the set and the sorted set, and adds to one of them.
constexpr const char* members_script =
    "local all = {redis.call('smembers', 'set'), redis.call('zrange', 'zset', 0, -1)} "
    "redis.call(unpack(ARGV)) return all";

/// Returns the text that the transaction with this number writes.
std::string token_of(std::size_t number) {
  return std::to_string(number) + ",";
}

std::vector<std::size_t> numbers_in(ByteView text) {
  std::vector<std::size_t> numbers;
  for (std::size_t end = 0; (end = text.find(',')) != ByteView::npos; text.remove_prefix(end + 1)) {
    numbers.push_back(wire::integer_of<std::size_t>(text.substr(0, end)).value_or(SIZE_MAX));
  }
  return numbers;
}

ObjectRead list_read(const std::string& key, const Answer& value) {
  return {key, numbers_in(value.text)};
}

/// Converts the member names that a read of a set returned into an ObjectRead. Each name ends with
/// the token (see token_of()) of the transaction that added the member.
ObjectRead set_read(const std::string& object, const Answer& names) {
  std::string tokens;
  for (const Answer& name : names.elements) {
    tokens += name.text.substr(name.text.find(':') + 1);
  }
  return {object, numbers_in(tokens), false};
}

class RespClients final : public sim::Guests {
 public:
  void start(sim::World& world, const sim::Scenario& scenario) override;
  const RestoredState* backup() const override {
    return positions_ ? positions_->backup() : nullptr;
  }
  void handle(const sim::Event& event) override { doors_->handle(event); }
  bool wind_down() override {
    const bool are_subscribers_done = !subscribers_ || subscribers_->wind_down();
    return doors_->wind_down() && are_subscribers_done;
  }
  std::optional<sim::Violation> judge() override;

 private:
  struct Client {
    Doors::Connection* connection = nullptr;
    int rounds_left = rounds;
  };
  /// The commands of one transaction. If the transaction succeeds, the callback gets its last
  /// answer.
  struct Step {
    std::size_t number;
    std::vector<Words> commands;
    std::function<void(const Answer&)> on_success = [](const Answer&) {};
  };
  /// An observation of the lock: a SET NX that succeeded, or a GET.
  struct LockSeen {
    std::size_t number;
    std::optional<std::size_t> holder;
  };

  void begin_round(Client& client);
  void send(Client& client, std::vector<Step> steps);
  void end(const Step& step, const Answer& answer);
  std::size_t open(std::vector<std::string> adds_to);
  std::string any_list() { return "list" + std::to_string(random_->below(3)); }
  auto reads(std::size_t number, std::vector<std::string> lists);
  auto reads_set(std::size_t number, std::string object);

  Step list_step();
  Step script_step();
  Step seat_step();
  Step hash_step();
  Step pointer_step();
  Step members_step();
  Step flag_step();
  Step lock_step();
  void watch(Client& client);
  std::optional<std::string> find_wrong_lock() const;

  sim::World* world_ = nullptr;
  std::optional<Random> random_;
  std::unique_ptr<Doors> doors_;
  std::unique_ptr<Watchers> watchers_;
  std::unique_ptr<ScriptTrials> trials_;
  std::unique_ptr<PositionTrials> positions_;
  std::unique_ptr<Subscribers> subscribers_;
  std::unique_ptr<LinePipelines> lines_;
  std::unique_ptr<Counters> counters_;
  std::unique_ptr<LifetimeTrials> lifetimes_;
  Duration pause_max_{};
  bool is_light_ = false;
  std::array<Client, clients> clients_;
  std::vector<Observed> history_;
  std::set<std::size_t> flag_erasers_;
  std::vector<LockSeen> locks_;
};

void RespClients::start(sim::World& world, const sim::Scenario& scenario) {
  world_ = &world;
  random_.emplace(world.random_for("resp", 0));
  const Duration faults_last = calm_after(scenario) - world.now().time_since_epoch();
  // If the scenario expects every request to succeed, the load stays light. A heavy load would
  // overrun the few KiB of log that a simulated leader keeps, and a follower behind a slow link
  // would then need a snapshot.
  is_light_ = scenario.expect.successes_after.has_value();
  doors_ = std::make_unique<Doors>(world, scenario.nodes, world.now() + faults_last);
  pause_max_ = 8 * std::max<Duration>(faults_last, std::chrono::seconds{1}) / rounds;
  watchers_ = std::make_unique<Watchers>(world, *doors_, scenario.nodes, pause_max_ * rounds / 6);
  trials_ = std::make_unique<ScriptTrials>(world, *doors_, scenario.nodes, pause_max_ * rounds / 8);
  counters_ = std::make_unique<Counters>(world, *doors_, scenario);
  lifetimes_ = std::make_unique<LifetimeTrials>(world, *doors_, scenario.nodes,
                                                world.now() + faults_last + 3 * Clocks::settles_in);
  // PositionTrials invent earlier clusters, which would contradict a real restore.
  if (!is_light_ && !scenario.follows_restore) {
    positions_ =
        std::make_unique<PositionTrials>(world, *doors_, scenario.nodes, pause_max_ * rounds / 8);
  }
  if (!is_light_) {
    subscribers_ = std::make_unique<Subscribers>(world, *doors_, scenario, pause_max_ * rounds / 6);
    lines_ =
        std::make_unique<LinePipelines>(world, *doors_, scenario.nodes, pause_max_ * rounds / 8);
  }
  for (Client& client : clients_) {
    client.connection =
        &doors_->connect({static_cast<std::uint32_t>(random_->between(1, scenario.nodes))});
    doors_->ask(*client.connection, {{"SELECT", "1"}},
                [this, &client](const Answers&) { begin_round(client); });
  }
}

/// Begins a client's next round. Rounds come in bursts. All clients begin a burst at the same time
/// and with the same kind of step, so that their transactions conflict.
void RespClients::begin_round(Client& client) {
  if (client.rounds_left-- == 0) {
    return;
  }
  const Duration grid = pause_max_ / 2;
  const bool is_first = client.rounds_left % 4 == 3;
  const Duration pause = is_first ? grid - world_->now().time_since_epoch() % grid : Duration{};
  doors_->after(pause, [this, &client, is_first, grid] {
    if (random_->chance(0.15)) {
      return watch(client);
    }
    constexpr std::array kinds{&RespClients::list_step,    &RespClients::list_step,
                               &RespClients::script_step,  &RespClients::script_step,
                               &RespClients::seat_step,    &RespClients::hash_step,
                               &RespClients::flag_step,    &RespClients::lock_step,
                               &RespClients::pointer_step, &RespClients::members_step};
    const auto burst = static_cast<std::uint32_t>(world_->now().time_since_epoch() / grid);
    const std::uint64_t first = is_first ? world_->random_for("burst", burst).below(kinds.size())
                                         : random_->below(kinds.size());
    std::vector<Step> steps{(this->*kinds[first])()};
    const double further_step_chance = !is_light_ && random_->chance(0.05) ? 0.85 : 0.4;
    while (random_->chance(further_step_chance)) {
      steps.push_back((this->*kinds[random_->below(kinds.size())])());
    }
    send(client, std::move(steps));
  });
}

std::size_t RespClients::open(std::vector<std::string> adds_to) {
  history_.push_back({.text = {}, .call = world_->now(), .adds_to = std::move(adds_to)});
  return history_.size() - 1;
}

void RespClients::send(Client& client, std::vector<Step> steps) {
  std::vector<Words> commands;
  for (std::size_t i = 0; i < steps.size(); ++i) {
    Observed& observed = history_[steps[i].number];
    observed.follows = i == 0 ? std::nullopt : std::optional{steps[i - 1].number};
    for (const Words& words : steps[i].commands) {
      commands.push_back(words);
      observed.text += (observed.text.empty() ? "" : " ") + words[0];
    }
  }
  doors_->ask(*client.connection, commands, [this, &client, steps](const Answers& answers) {
    std::size_t answered = 0;
    for (const Step& step : steps) {
      answered += step.commands.size();
      end(step, answers[answered - 1]);
    }
    begin_round(client);
  });
}

void RespClients::end(const Step& step, const Answer& answer) {
  Observed& observed = history_[step.number];
  observed.returned = world_->now();
  world_->witness(answer.text);
  if (answer.kind != '-') {
    observed.result = Result::done;
    step.on_success(answer);
  } else if (answer.text.starts_with("CLUSTERDOWN") || answer.text.starts_with("TRYAGAIN")) {
    observed.result = Result::not_done;
  } else if (!answer.text.starts_with("UNKNOWN")) {
    world_->fail("no_command_is_called_bad",
                 "the valid request " + observed.text + " got an unexpected error: " + answer.text);
  }
}

// --- what clients do -----------------------------------------------------------------------------

/// Returns a callback that records reads of these lists. The first elements of its answer must be
/// the lists' values.
auto RespClients::reads(std::size_t number, std::vector<std::string> lists) {
  return [this, number, lists = std::move(lists)](const Answer& answer) {
    for (std::size_t i = 0; i < lists.size(); ++i) {
      history_[number].reads.push_back(list_read(lists[i], answer.elements.at(i)));
    }
  };
}

auto RespClients::reads_set(std::size_t number, std::string object) {
  return [this, number, object = std::move(object)](const Answer& answer) {
    history_[number].reads.push_back(set_read(object, answer));
  };
}

RespClients::Step RespClients::list_step() {
  const std::string one = any_list();
  const std::string other = any_list();
  const std::uint64_t kind = random_->below(3);
  if (kind == 0) {
    const std::size_t number = open({});
    return {number, {{"MGET", one, other}}, reads(number, {one, other})};
  }
  if (kind == 1 || one == other) {
    const std::size_t number = open({one});
    return {number, {{"APPEND", one, token_of(number)}}};
  }
  const std::size_t number = open({one, other});
  const std::string third = any_list();
  return {number,
          {{"MULTI"},
           {"GET", third},
           {"APPEND", one, token_of(number)},
           {"APPEND", other, token_of(number)},
           {"EXEC"}},
          reads(number, {third})};
}

RespClients::Step RespClients::script_step() {
  const std::string one = any_list();
  const std::string other = any_list();
  if (random_->chance(0.3)) {
    const std::size_t number = open({});
    return {number, {{"EVAL_RO", read_script, "1", one, other}}, reads(number, {one, other})};
  }
  const std::size_t number = open({one});
  return {number,
          {{"EVAL", append_script, "1", one, token_of(number), other}},
          reads(number, {one, other})};
}

RespClients::Step RespClients::seat_step() {
  const std::uint64_t kind = random_->below(6);
  const std::size_t number = kind < 2 ? open({}) : open({"seats"});
  const std::string seat = "seat:" + token_of(number);
  if (kind == 0) {
    return {number, {{"KEYS", "seat:*"}}, reads_set(number, "seats")};
  }
  if (kind == 1) {
    return {number,
            {{"SCAN", "0", "COUNT", "1000", "MATCH", "seat:*"}},
            [this, number](const Answer& answer) {
              if (answer.elements.at(0).text == "0") {
                reads_set(number, "seats")(answer.elements.at(1));
              }
            }};
  }
  if (kind == 2) {
    return {number, {{"SET", seat, "1"}}};
  }
  return {number, {{"EVAL", seat_script, "1", seat}}, reads_set(number, "seats")};
}

RespClients::Step RespClients::hash_step() {
  const std::uint64_t kind = random_->below(3);
  const std::size_t number = kind == 0 ? open({}) : open({"hash"});
  const std::string field = "field:" + token_of(number);
  const std::string value(field_bytes, 'v');
  if (kind == 0) {
    return {number, {{"HKEYS", "hash"}}, reads_set(number, "hash")};
  }
  if (kind == 1) {
    return {number, {{"HSET", "hash", field, value}}};
  }
  return {number, {{"EVAL", hash_script, "1", "hash", field, value}}, reads_set(number, "hash")};
}

RespClients::Step RespClients::pointer_step() {
  const std::string one = any_list();
  const bool writes = random_->chance(0.5);
  const std::size_t number = writes ? open({one}) : open({});
  Words words{"EVAL", pointer_script, "0", one};
  if (writes) {
    words.push_back(token_of(number));
  }
  return {number, {words}, [this, number, one](const Answer& answer) {
            reads(number, {one, answer.elements.at(2).text})(answer);
          }};
}

RespClients::Step RespClients::members_step() {
  const bool is_sorted = random_->chance(0.5);
  const std::string key = is_sorted ? "zset" : "set";
  const std::uint64_t kind = random_->below(3);
  const std::size_t number = kind == 0 ? open({}) : open({key});
  if (kind == 0) {
    const Words read = is_sorted ? Words{"ZRANGE", key, "0", "-1"} : Words{"SMEMBERS", key};
    return {number, {read}, reads_set(number, key)};
  }
  const std::string member = std::string(field_bytes, 'm') + ":" + token_of(number);
  Words words = is_sorted ? Words{"ZADD", key, std::to_string(random_->below(100)), member}
                          : Words{"SADD", key, member};
  if (kind == 1) {
    return {number, {words}};
  }
  words.insert(words.begin(), {"EVAL", members_script, "0"});
  return {number, {words}, [this, number](const Answer& answer) {
            reads_set(number, "set")(answer.elements.at(0));
            reads_set(number, "zset")(answer.elements.at(1));
          }};
}

/// Returns a transaction that tests atomicity with two keys. Each writer appends its number to the
/// list `changes`, and sets the key `flag`. Some writers then erase `flag` in the same transaction.
/// So the last number in the list tells a reader whether `flag` must exist.
RespClients::Step RespClients::flag_step() {
  if (random_->chance(0.3)) {
    const std::size_t number = open({});
    return {number, {{"MGET", "changes", "flag"}}, [this, number](const Answer& answer) {
              reads(number, {"changes"})(answer);
              const std::vector<std::size_t> changes = numbers_in(answer.elements.at(0).text);
              const bool is_set = !changes.empty() && !flag_erasers_.contains(changes.back());
              if (is_set != (answer.elements.at(1).kind != 0)) {
                world_->fail("a_transaction_is_whole",
                             "the key `flag` is written together with the list `changes`, but does "
                             "not match that list: " +
                                 answer.elements[0].text);
              }
            }};
  }
  const std::size_t number = open({"changes"});
  Step step{number, {{"MULTI"}, {"SET", "flag", "1"}, {"APPEND", "changes", token_of(number)}}};
  if (random_->chance(0.5)) {
    flag_erasers_.insert(number);
    step.commands.push_back({"DEL", "flag"});
  }
  if (random_->chance(0.3)) {
    // With a PING in it, the transaction is run by the server's connection code, not by the store.
    step.commands.push_back({"PING"});
  }
  step.commands.push_back({"EXEC"});
  return step;
}

/// Reads a key after WATCH, and then runs a transaction. If EXEC succeeds, the value read was still
/// current. So the history counts that read as part of the transaction.
void RespClients::watch(Client& client) {
  const std::string list = any_list();
  const bool by_flag = random_->chance(0.5);
  const std::string read = by_flag ? "changes" : list;
  const auto run_transaction = [=, this, &client](const Answers& answers) {
    if (answers[0].kind == '-' || answers[1].kind == '-') {
      return doors_->ask(*client.connection, {{"UNWATCH"}},
                         [this, &client](const Answers&) { begin_round(client); });
    }
    const std::size_t number = open({list});
    const Words write = by_flag ? Words{"APPEND", list, token_of(number)}
                                : Words{"SET", list, answers[1].text + token_of(number)};
    const auto on_success = [this, number,
                             seen = list_read(read, answers[1])](const Answer& answer) {
      if (answer.kind == 0) {
        history_[number].result = Result::not_done;
        world_->marks.emplace("a watched key has changed;");
      } else {
        history_[number].reads.push_back(seen);
      }
    };
    std::vector<Step> steps{{number, {{"MULTI"}, write, {"EXEC"}}, on_success}};
    // With a PING in it, the transaction is run by the server's connection code, not by the store.
    // To test that path after earlier writes, a script precedes the transaction in the same
    // pipeline.
    if (random_->chance(0.5)) {
      steps[0].commands.insert(steps[0].commands.begin() + 1, Words{"PING"});
      steps.insert(steps.begin(), script_step());
    }
    send(client, std::move(steps));
  };
  doors_->ask(*client.connection, {{"WATCH", by_flag ? "flag" : list}, {"GET", read}},
              run_transaction);
}

RespClients::Step RespClients::lock_step() {
  const std::size_t number = open({});
  if (random_->chance(0.5)) {
    return {number, {{"GET", "lock"}}, [this, number](const Answer& answer) {
              const std::vector<std::size_t> holder = numbers_in(answer.text);
              locks_.push_back({number, holder.empty() ? std::nullopt : std::optional{holder[0]}});
            }};
  }
  return {number,
          {{"SET", "lock", token_of(number), "NX", "PX", std::to_string(lock_life.count())}},
          [this, number](const Answer& answer) {
            if (answer.kind != 0) {
              locks_.push_back({number, number});
            }
          }};
}

// --- the verdict ---------------------------------------------------------------------------------

std::optional<std::string> RespClients::find_wrong_lock() const {
  for (const auto& [taker, holder] : locks_) {
    if (holder != taker) {
      continue;
    }
    const Observed& taken = history_[taker];
    Instant gone = never;
    for (const LockSeen& seen : locks_) {
      if (seen.holder != taker && history_[seen.number].call > taken.returned) {
        gone = std::min(gone, history_[seen.number].returned);
        world_->marks.emplace("a lock has expired;");
      }
    }
    // LifetimeTrials judges how long lifetimes last after the clocks were ahead.
    const Clocks& clocks = doors_->clocks();
    const Instant due = taken.returned + lock_life + lock_slack;
    const Instant over = clocks.may_be_ahead(due) ? gone : std::min(gone, due);
    const bool is_early =
        gone < taken.call + lock_life - lock_slack && !clocks.may_jump(taken.call, gone);
    const auto is_late = [&, taker = taker](const LockSeen& seen) {
      return seen.holder == taker && history_[seen.number].call > over;
    };
    if (is_early || std::ranges::any_of(locks_, is_late)) {
      return "the lock that transaction " + std::to_string(taker) +
             " took has expired too early, or was still seen after its expiry";
    }
  }
  return std::nullopt;
}

std::optional<sim::Violation> RespClients::judge() {
  if (std::optional<std::string> wrong = find_wrong_lock()) {
    return sim::Violation{"a_lock_lasts_as_long_as_asked", std::move(*wrong)};
  }
  if (std::optional<std::string> wrong = find_anomaly(history_)) {
    return sim::Violation{"transactions_are_strictly_serializable", std::move(*wrong)};
  }
  if (std::optional<std::string> wrong = watchers_->judge()) {
    return sim::Violation{"watchers_see_the_committed_history", std::move(*wrong)};
  }
  if (std::optional<std::string> wrong = subscribers_ ? subscribers_->judge() : std::nullopt) {
    return sim::Violation{"subscribers_get_their_messages", std::move(*wrong)};
  }
  if (std::optional<std::string> wrong = lines_ ? lines_->judge() : std::nullopt) {
    return sim::Violation{"a_connection_keeps_its_order", std::move(*wrong)};
  }
  if (std::ranges::count(history_, Result::done, &Observed::result) >= clients * rounds) {
    world_->marks.emplace("most transactions were done;");
  }
  return std::nullopt;
}

}  // namespace

std::unique_ptr<sim::Protocol> with_resp_clients(std::unique_ptr<sim::Protocol> protocol,
                                                 bool wanted) {
  if (wanted) {
    protocol->guests = std::make_unique<RespClients>();
  }
  return protocol;
}

std::vector<sim::RareBranch> with_resp_branches(std::vector<sim::RareBranch> branches,
                                                bool wanted) {
  if (wanted) {
    branches.insert(branches.end(),
                    {{"most_done", "most transactions were done"},
                     {"conflict", "a conflict"},
                     {"line_pipeline", "a line client has pipelined"},
                     {"replayed_script", "a script's commands are replayed"},
                     {"reservation", "a reservation"},
                     {"reservation_for_all", "a reservation for all keys"},
                     {"script_passed_puts", "a script has passed plain puts"},
                     {"watch_failed", "a watched key has changed"},
                     {"lock_expired", "a lock has expired"},
                     {"time_ahead", "the store's time is ahead"},
                     {"expired_ahead", "a key has expired after the clocks were corrected"},
                     {"watched_write", "a watcher saw a write"},
                     {"watched_expiry", "a watcher saw an expiry"},
                     {"past_gone", "a position of the past is gone"},
                     {"counted_elsewhere", "a count had to include another"},
                     {"message_on_leaving", "a message came before an UNSUBSCRIBE"},
                     {"watcher_behind", "a watcher fell behind"}});
  }
  return branches;
}

}  // namespace kv::dialects_sim
