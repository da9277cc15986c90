#include "common/sim/dialects/watchers.h"

#include <algorithm>
#include <array>
#include <map>

namespace kv::dialects_sim {
namespace {

constexpr int watcher_count = 4;
constexpr int steps_in_a_run = 60;

bool is_list(const std::string& key) {
  return key.starts_with("list") || key == "changes";
}

Change change_in(const Answer& answer) {
  Change change{.position = position_of(answer.elements.at(0).text).value_or(Position{}),
                .key = answer.elements.at(2).text,
                .value = answer.elements.at(3).text};
  while (name_of(change.kind) != answer.elements[1].text && changes_keys(change.kind)) {
    change.kind = static_cast<ChangeKind>(static_cast<int>(change.kind) + 1);
  }
  return change;
}

std::string described(const Change& change) {
  return to_text(change.position) + " " + std::string{name_of(change.kind)} + " " + change.key +
         " " + change.value;
}

/// Whether `next` can be the very next change of the key.
bool can_follow(const Change& last, const Change& next) {
  if (is_list(next.key)) {
    return next.kind == ChangeKind::put && next.value.starts_with(last.value) &&
           std::ranges::count(next.value.substr(last.value.size()), ',') == 1;
  }
  if (next.key == "lock") {
    return next.kind == (last.kind == ChangeKind::put ? ChangeKind::expire : ChangeKind::put);
  }
  return next.kind != ChangeKind::erase || last.kind != ChangeKind::erase;
}

}  // namespace

Watchers::Watchers(sim::World& world, Doors& doors, std::uint32_t nodes, Duration duration)
    : world_(world),
      doors_(doors),
      random_(world.random_for("watchers", 0)),
      step_(duration / steps_in_a_run),
      until_(world.now() + duration) {
  for (int i = 0; i < watcher_count; ++i) {
    Watcher& watcher = watchers_.emplace_back();
    watcher.key = i % 2 == 0 ? "" : any_key();
    for (std::uint32_t node = 1; node <= nodes; ++node) {
      watcher.connections.push_back(&doors.connect({node}));
      doors.ask(*watcher.connections.back(), {{"SELECT", "1"}}, [](const auto&) {});
    }
    doors.after(step_, [this, &watcher] { plan_step(watcher); });
  }
  begin_polling({static_cast<std::uint32_t>(random_.between(1, nodes))});
}

std::string Watchers::any_key() {
  constexpr std::array keys{"list0", "list1", "list2", "changes", "lock", "flag"};
  return keys[random_.below(keys.size())];
}

// --- the clients' steps --------------------------------------------------------------------------

void Watchers::begin_polling(NodeId node) {
  poller_ = {node, &doors_.connect(node)};
  world_.publish = [this, pass_on = world_.publish](NodeId at, bool is_first,
                                                    std::vector<ChangeBatch>& changes) {
    const auto begins = [](const ChangeBatch& batch) { return batch.begins_after != 0; };
    if (at == poller_.node && (is_first || std::ranges::any_of(changes, begins))) {
      ++poller_.histories;
    }
    pass_on(at, is_first, changes);
  };
  doors_.after(step_, [this] { poll(); });
}

void Watchers::poll() {
  Words words{"CHANGES", "quiet/", "PREFIX"};
  if (!poller_.position.empty()) {
    words.insert(words.end(), {"AFTER", poller_.position});
  }
  const auto on_answers = [this, asked_in = poller_.histories](const std::vector<Answer>& answers) {
    const Answer& answer = answers.front();
    if (answer.kind != '-') {
      poller_.position = answer.elements.at(0).text;
      poller_.asked_in = asked_in;
    } else if (answer.text.starts_with("GONE")) {
      if (poller_.asked_in == poller_.histories) {
        world_.fail("other_keys_end_no_watch",
                    "a watch of keys that nobody writes was ended at position " + poller_.position +
                        ": " + answer.text + "; writes to other keys must not end a watch");
      }
      poller_.position.clear();
    }
    if (world_.now() < until_ && !answer.text.starts_with("ERR two-phase")) {
      doors_.after(random_.between(Duration{}, 12 * step_), [this] { poll(); });
    }
  };
  doors_.ask(*poller_.connection, {words}, on_answers);
}

void Watchers::plan_step(Watcher& watcher) {
  if (world_.now() >= until_) {
    return;
  }
  if (watcher.connection == nullptr || random_.chance(0.3)) {
    watcher.connection = watcher.connections[random_.below(watcher.connections.size())];
  }
  const Duration pause = random_.between(Duration{}, random_.chance(0.1) ? 8 * step_ : step_ / 8);
  doors_.after(pause, [this, &watcher] { random_.chance(0.15) ? read(watcher) : ask(watcher); });
}

/// Reads a key with its revision. A watcher of that one key may then watch from this revision.
void Watchers::read(Watcher& watcher) {
  const std::string key = watcher.key.empty() ? any_key() : watcher.key;
  const auto on_answers = [this, &watcher, key](const std::vector<Answer>& answers) {
    if (const std::vector<Answer>& found = answers.back().elements; !found.empty()) {
      const Position position = position_of(found[1].text).value_or(Position{});
      if (found[0].kind != 0) {
        reads_.push_back({position, ChangeKind::put, key, found[0].text});
      }
      if (watcher.span == nullptr && key == watcher.key) {
        watcher.span = &spans_.emplace_back(Span{key, position, position});
      }
    }
    plan_step(watcher);
  };
  doors_.ask(*watcher.connection, {{"MULTI"}, {"GET", key}, {"REVISION", key}, {"EXEC"}},
             on_answers);
}

void Watchers::ask(Watcher& watcher) {
  Words words{"CHANGES", watcher.key, "COUNT", random_.chance(0.3) ? "2" : "1000"};
  if (watcher.key.empty()) {
    words.emplace_back("PREFIX");
  }
  if (watcher.span != nullptr) {
    const auto block = std::chrono::ceil<std::chrono::milliseconds>(2 * step_);
    words.insert(words.end(),
                 {"AFTER", to_text(watcher.span->to), "BLOCK", std::to_string(block.count())});
  }
  doors_.ask(*watcher.connection, {words}, [this, &watcher](const std::vector<Answer>& answers) {
    handle_changes(watcher, answers.front());
    plan_step(watcher);
  });
}

void Watchers::handle_changes(Watcher& watcher, const Answer& answer) {
  world_.witness(answer.text);
  if (answer.text.starts_with("GONE") && !answer.text.contains("never")) {
    world_.marks.emplace("a watcher fell behind;");
    watcher.span = nullptr;
  } else if (answer.text.starts_with("ERR two-phase") && watcher.key.empty()) {
    watcher.key = any_key();
  } else if (answer.text.starts_with("CLUSTERDOWN")) {
    watcher.connection = nullptr;
  } else if (answer.kind == '-') {
    world_.fail("no_command_is_called_bad",
                "a valid CHANGES command got an unexpected error: " + answer.text);
  } else {
    const Position position = position_of(answer.elements.at(0).text).value_or(Position{});
    if (watcher.span == nullptr) {
      watcher.span = &spans_.emplace_back(Span{watcher.key, position, position});
      return;
    }
    watcher.span->to = position;
    for (const Answer& each : answer.elements.at(1).elements) {
      const Change& change = watcher.span->changes.emplace_back(change_in(each));
      world_.marks.emplace(change.kind == ChangeKind::expire ? "a watcher saw an expiry;"
                                                             : "a watcher saw a write;");
    }
  }
}

// --- the verdict ---------------------------------------------------------------------------------

std::optional<std::string> Watchers::judge() const {
  for (const Span& span : spans_) {
    std::optional<std::string> wrong = find_broken_chain(span);
    if (wrong = wrong ? wrong : find_missed(span); wrong) {
      return "the watcher of '" + span.key + "' from " + to_text(span.from) + " to " +
             to_text(span.to) + " " + *wrong;
    }
  }
  return std::nullopt;
}

std::optional<std::string> Watchers::find_broken_chain(const Span& span) const {
  std::map<std::string, Change> last;
  for (const Change& read : reads_) {
    if (read.key == span.key && read.position == span.from) {
      last[read.key] = read;
    }
  }
  Position position = span.from;
  for (const Change& change : span.changes) {
    if (change.position <= std::exchange(position, change.position) || position > span.to) {
      return "got this change out of order: " + described(change);
    }
    if (const auto before = last.find(change.key);
        before != last.end() && !can_follow(before->second, change)) {
      return "got the change `" + described(change) + "` right after `" +
             described(before->second) +
             "`, so a change of that key is missing, repeated or out of order";
    }
    // A transaction appends to a list only once. So two changes of a list with the same revision
    // come from two transactions, which is an error.
    if (const auto before = last.find(change.key);
        before != last.end() && is_list(change.key) && !doors_.has_met_first_level() &&
        before->second.position.revision == change.position.revision) {
      return "got the changes of two transactions with the same revision: " + described(change);
    }
    last[change.key] = change;
  }
  return std::nullopt;
}

/// Describes a change that the span's watcher has missed, if any. If any watcher has seen or read a
/// change between the span's first and last position, the span must contain that change.
std::optional<std::string> Watchers::find_missed(const Span& span) const {
  const auto is_inside = [&span](const Change& change) {
    return (span.key.empty() || span.key == change.key) && change.position > span.from &&
           change.position <= span.to;
  };
  for (const Span& other : spans_) {
    for (const Change& change : other.changes) {
      const auto own =
          std::ranges::lower_bound(span.changes, change.position, {}, &Change::position);
      if (is_inside(change) && (own == span.changes.end() || *own != change)) {
        return "missed a change that another watcher got: " + described(change);
      }
    }
  }
  for (const Change& read : reads_) {
    const auto shows_it = [&read](const Change& own) {
      return own.position.revision == read.position.revision && own.key == read.key &&
             own.value == read.value;
    };
    if (is_inside(read) && span.from.revision < read.position.revision &&
        std::ranges::none_of(span.changes, shows_it)) {
      return "missed a change that a read has shown: " + described(read);
    }
  }
  return std::nullopt;
}

}  // namespace kv::dialects_sim
