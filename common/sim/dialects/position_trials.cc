#include "common/sim/dialects/position_trials.h"

#include <algorithm>
#include <array>

#include "common/core/number_text.h"
#include "common/kv/replica.h"

namespace kv::dialects_sim {
namespace {

constexpr int asks_in_a_run = 8;
constexpr int races_in_a_run = 4;
constexpr int reads_in_a_race = 3;  // how often each node is read in one race
/// Each run pretends that an earlier cluster existed. If that cluster was at feature level 1, it
/// had reached this revision. No run writes enough to reach this revision, so old and new revisions
/// can't be confused.
constexpr Revision counted_in_the_past = 1'000'000;

constexpr const char* unchanged_key = "past:unchanged";
constexpr const char* contested_key = "contested";
constexpr std::array past_keys{unchanged_key, "past:other"};

/// The result of a MULTI that ends with EXISTS and REVISION.
struct KeyState {
  bool exists = false;
  Revision revision = 0;  // 0 if the transaction failed
};

KeyState state_in(const std::vector<Answer>& answers) {
  const std::vector<Answer>& all = answers.back().elements;
  if (all.size() < 2) {
    return {};
  }
  return {all[all.size() - 2].text == "1", wire::integer_of<Revision>(all.back().text).value_or(0)};
}

/// Returns one transaction that runs the command `first`, if there is one, and then reads the key.
std::vector<Words> reading(const char* key, const Words& first = {}) {
  std::vector<Words> commands{{"MULTI"}, first, {"EXISTS", key}, {"REVISION", key}, {"EXEC"}};
  std::erase(commands, Words{});
  return commands;
}

}  // namespace

std::vector<std::string> neighbours_of(ByteView key) {
  constexpr Revision revision = oldest_revision + 1;
  Store store;
  std::vector<std::string> neighbours;
  const auto raises = [&](const std::string& other) {
    store.commit({.revision = revision, .writes = {{other, std::nullopt, revision}}});
    return store.find(key).revision == revision;
  };
  // A store remembers erasures in a small hash table, in which each key has several cells. An
  // absent key's revision rises only when all its cells have risen. Each round finds another key
  // whose erasure raises one more of these cells.
  while (std::ranges::none_of(neighbours, raises)) {
    int number = 0;
    while (!raises("n" + std::to_string(number))) {
      ++number;
    }
    neighbours.push_back("n" + std::to_string(number));
    store.clear();
  }
  return neighbours;
}

PositionTrials::PositionTrials(sim::World& world, Doors& doors, std::uint32_t nodes,
                               Duration duration)
    : world_(world),
      doors_(doors),
      random_(world.random_for("positions", 0)),
      duration_(duration),
      neighbours_(neighbours_of(contested_key)) {
  draw_past(nodes);
  for (Connections* const each : {&askers_, &readers_, &creators_, &erasers_}) {
    for (std::uint32_t node = 1; node <= nodes; ++node) {
      each->push_back(&doors.connect({node}));
    }
  }
  doors.after(any_pause(asks_in_a_run), [this] { ask_after_past(asks_in_a_run); });
  doors.after(any_pause(races_in_a_run), [this] { race(races_in_a_run); });
}

Doors::Connection& PositionTrials::any_of(const Connections& connections) {
  return *connections[random_.below(connections.size())];
}

// --- positions from earlier clusters -------------------------------------------------------------

void PositionTrials::draw_past(std::uint32_t nodes) {
  Stamp stamp{.now_ms = static_cast<std::uint64_t>(doors_.clocks().utc_at(world_.now()) /
                                                   std::chrono::milliseconds{1})};
  const std::uint64_t step_ms = random_.chance(0.5) ? 50 : 3'600'000;
  stamp.now_ms -= 3 * step_ms;
  stamp.feature_level = random_.chance(0.3) ? first_feature_level : newest_feature_level;
  Store lost;
  lost.raise_revision_to(has(stamp.feature_level, Feature::revision_epochs) ? 0
                                                                            : counted_in_the_past);
  write_past(lost, stamp);

  stamp.now_ms += step_ms;
  lost.begin_snapshot();
  for (Bytes chunk; lost.next_snapshot_piece(chunk, snapshot_chunk_bytes_max);) {
    backup_chunks_.push_back(chunk);
  }
  backup_ = {
      .founders = first_nodes(nodes),
      .feature_level = stamp.feature_level,
      .revision = restored_revision({.time_ms = stamp.now_ms, .revision = lost.revision()}, 0),
      .entries = lost.entries(),
      .read_backup = [this](const OnChunk& on_chunk) {
        std::ranges::for_each(backup_chunks_, on_chunk);
      }};
  write_past(lost, stamp);

  stamp.now_ms += step_ms;
  Store restored;
  backup_.write_store([&restored](ByteView chunk) { check(restored.restore_chunk(chunk)); });
  write_past(restored, stamp);
  is_restored_ = random_.chance(0.4);
}

void PositionTrials::write_past(Store& store, const Stamp& stamp) {
  for (const char* const key : past_keys) {
    Command put{.verb = Verb::put, .key = key, .value = "past", .wants_revision = true};
    put.stamp = stamp;
    past_.push_back(store.apply(put).revision);
  }
}

void PositionTrials::ask_after_past(int asks_left) {
  const std::string position = std::to_string(past_[random_.below(past_.size())]);
  Words words{"CHANGES", past_keys[random_.below(past_keys.size())], "AFTER", position};
  if (random_.chance(0.3)) {
    words.emplace_back("PREFIX");
  }
  doors_.ask(any_of(askers_), {words}, [=, this](const std::vector<Answer>& answers) {
    world_.witness(answers.front().text);
    if (answers.front().kind != '-') {
      world_.fail("a_position_belongs_to_one_history",
                  "a watch of " + words[1] +
                      " was not refused with GONE, although it resumes from a position of an "
                      "earlier cluster: " +
                      position);
    } else if (answers.front().text.starts_with("GONE")) {
      world_.marks.emplace("a position of the past is gone;");
    }
    ask_after_unchanged(asks_left);
  });
}

/// Watches `unchanged_key` from its current revision, which must never get GONE, because the watch
/// has missed no change. The key is written only once: by the backup, or by the first call of this
/// function.
void PositionTrials::ask_after_unchanged(int asks_left) {
  const auto ask_again = [=, this] {
    if (asks_left > 1) {
      doors_.after(any_pause(asks_in_a_run), [=, this] { ask_after_past(asks_left - 1); });
    }
  };
  const auto watch = [=, this](const std::vector<Answer>& read) {
    const KeyState state = state_in(read);
    if (!state.exists) {
      return ask_again();
    }
    const Words words{"CHANGES", unchanged_key, "AFTER", std::to_string(state.revision)};
    doors_.ask(any_of(askers_), {words}, [=, this](const std::vector<Answer>& answers) {
      if (answers.front().text.starts_with("GONE")) {
        world_.fail(
            "an_unchanged_key_is_never_gone",
            "a watch from a key's current revision has missed no change, but was refused: " +
                answers.front().text);
      }
      ask_again();
    });
  };
  doors_.ask(any_of(askers_), reading(unchanged_key, {"SET", unchanged_key, "now", "NX"}), watch);
}

// --- the revision of an absent key while other keys are erased -----------------------------------

/// Runs one race: a client creates `contested_key`, while another client erases the keys that raise
/// its revision (`neighbours_`). Then the key is read at all replicas.
void PositionTrials::race(int races_left) {
  const auto end = [=, this] {
    if (--racers_ == 0) {
      judge_race(races_left);
    }
  };
  absent_highest_ = 0;
  racers_ = 1 + readers_.size();
  doors_.ask(any_of(creators_), {{"SET", contested_key, "1", "NX"}}, [=](const auto&) { end(); });

  std::vector<Words> erasure;
  for (const std::string& key : neighbours_) {
    erasure.insert(erasure.end(), {{"SET", key, "1"}, {"DEL", key}});
  }
  doors_.ask(any_of(erasers_), erasure, [=, this](const auto&) {
    for (std::size_t node = 0; node < readers_.size(); ++node) {
      read_contested(node, reads_in_a_race, end);
    }
  });
}

void PositionTrials::read_contested(std::size_t node, int reads_left,
                                    const std::function<void()>& then) {
  doors_.ask(*readers_[node], reading(contested_key), [=, this](const auto& answers) {
    const KeyState state = state_in(answers);
    if (!state.exists) {
      absent_highest_ = std::max(absent_highest_, state.revision);
    }
    state.exists || reads_left == 1 ? then() : read_contested(node, reads_left - 1, then);
  });
}

/// Checks the contested key's revision, and erases the key for the next race. If that DEL has no
/// certain outcome, the races end, because the DEL could take effect at any later time.
void PositionTrials::judge_race(int races_left) {
  const auto next = [=, this](const std::vector<Answer>& answers) {
    if (answers.front().kind != '-' && races_left > 1) {
      doors_.after(any_pause(races_in_a_run), [=, this] { race(races_left - 1); });
    }
  };
  doors_.ask(any_of(creators_), reading(contested_key), [=, this](const auto& answers) {
    const KeyState state = state_in(answers);
    world_.witness(state.revision);
    // At feature level 1, a new cluster counts its revisions from 1. So its revisions need not
    // exceed those of the earlier clusters in `past_`.
    const Revision least = std::max(
        absent_highest_, state.revision < counted_in_the_past ? Revision{0} : past_.back());
    if (state.exists && state.revision <= least) {
      world_.fail("a_revision_rises", "a key was created with revision " +
                                          std::to_string(state.revision) +
                                          ", but its revision must be above the earlier revision " +
                                          std::to_string(least));
    }
    doors_.ask(any_of(creators_), {{"DEL", contested_key}}, next);
  });
}

}  // namespace kv::dialects_sim
