#include "common/sim/dialects/script_trials.h"

#include <functional>

#include "common/kv/program.h"

namespace kv::dialects_sim {
namespace {

constexpr int trials = 2;
constexpr int puts_max = 400;  // the most puts in one trial
/// The most reads that one script may send to the cluster. A script may need one read to make sure
/// that its replica is up to date (a read barrier). It may need three more for keys whose last
/// write is undecided, and a few more after a crash.
constexpr int reads_max = 7;
constexpr int losses_max = 20;

/// This script reads `trial:z`, the key that the puts change. Then it follows a chain of 40 keys,
/// each named by the value of the one before. `trial:z` sorts after all of these keys. With an
/// argument, the script also writes.
constexpr const char* chain_script =
    "local value = redis.call('get', 'trial:z') or '' "
    "for i = 1, 40 do value = redis.call('get', 'trial:' .. i .. ':' .. value) or value end "
    "if ARGV[1] then redis.call('set', 'trial:0', value) end return value";

}  // namespace

ScriptTrials::ScriptTrials(sim::World& world, Doors& doors, std::uint32_t nodes, Duration duration)
    : world_(world),
      doors_(doors),
      random_(world.random_for("trials", 0)),
      nodes_(nodes),
      duration_(duration),
      connection_(doors.connect_alone({static_cast<std::uint32_t>(random_.between(1, nodes))},
                                      std::bind_front(&ScriptTrials::observe, this))) {
  doors_.after(random_.between(Duration{}, duration_ / trials), [this] { begin_trial(); });
}

void ScriptTrials::begin_trial() {
  writes_ = random_.chance(0.6);
  puts_ = reads_ = losses_ = 0;
  for (std::uint32_t node = 1; node <= nodes_; ++node) {
    keep_putting({node}, trials_ended_);
  }
  Words words{"EVAL", chain_script, "0"};
  if (writes_) {
    words.emplace_back("write");
  }
  doors_.ask(connection_, {words}, [this](const std::vector<Answer>& answers) {
    world_.witness(answers.front().text);
    if (answers.front().kind != '-' && losses_ > 0) {
      world_.marks.emplace("a script has passed plain puts;");
    }
    if (answers.front().kind == '-' && writes_) {
      reserved_until_ = world_.now() + std::chrono::milliseconds{long_reservation_ms};
    }
    if (++trials_ended_ < trials) {
      doors_.after(random_.between(Duration{}, duration_ / trials), [this] { begin_trial(); });
    }
  });
}

/// Sends one put after another to this node, until the trial ends.
void ScriptTrials::keep_putting(NodeId node, int trial) {
  if (trial == trials_ended_ && ++puts_ <= puts_max) {
    doors_.submit(node, {.verb = Verb::put, .key = "trial:z", .value = std::to_string(puts_)},
                  [=, this](const Reply& reply) {
                    if (reply.status == Status::ok) {
                      keep_putting(node, trial);
                    }
                  });
  }
}

void ScriptTrials::observe(const Command& command, const Reply& reply) {
  if (reply.status != Status::ok) {
    return;
  }
  reads_ = command.verb == Verb::view ? reads_ + 1 : 0;
  if (reads_ > reads_max) {
    world_.fail("a_script_reads_its_own_replica", "one script has sent " + std::to_string(reads_) +
                                                      " reads to the cluster; the limit is " +
                                                      std::to_string(reads_max));
  }
  if (writes_ && world_.now() < reserved_until_) {
    return;
  }
  ByteView answers = program_reply_of(reply.value).value_or(ProgramReply{}).answers;
  for (const Question& guard : program_of(command.value).value_or(Program{}).questions) {
    const bool has_failed = !read_string(answers).value_or("").empty() && guard.version != 0;
    losses_ += has_failed && guard.text == "trial:z" ? 1 : 0;
  }
  if (losses_ > (writes_ ? losses_max : 0)) {
    world_.fail(writes_ ? "a_writing_script_gets_its_turn" : "a_reading_script_never_loses",
                "a script had to run again " + std::to_string(losses_) +
                    " times, because other clients' puts changed the keys that it had read; " +
                    (writes_ ? "a script that writes must succeed after at most " +
                                   std::to_string(losses_max) + " repeats"
                             : "a script that only reads must never have to run again"));
  }
}

}  // namespace kv::dialects_sim
