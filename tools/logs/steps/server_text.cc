#include "tools/logs/steps/server_text.h"

#include <fmt/chrono.h>

#include <algorithm>
#include <csignal>
#include <map>
#include <optional>
#include <set>
#include <unordered_map>
#include <utility>

#include "common/core/joined.h"
#include "common/core/text/capitals.h"
#include "common/core/utf8.h"
#include "common/kv/names.h"
#include "common/wire/log_events.h"
#include "tools/logs/model/clock_steps.h"
#include "tools/logs/model/operation_finder.h"
#include "tools/logs/steps/link_words.h"
#include "tools/logs/steps/scene_notes.h"
#include "tools/logs/steps/step_words.h"

namespace kv::logs {
namespace {

/// A line is held back this long, because a later log line can add to it or come before it.
constexpr Micros held_for = SideScenes::copy_within;
/// A replica has caught up if it applies a write this long after the first replica.
constexpr Micros behind_min = 250'000;
/// A record that its node has not confirmed within this time is forgotten.
constexpr Micros record_timeout = 60'000'000;

/// Returns `words` and the value of the line's field `name`, or nothing if the line has no value.
std::string suffix(const Step& step, const char* words, std::string_view name) {
  const std::string value = escaped(text_in(step.rest, name));
  return value.empty() ? "" : words + value;
}

std::string position_suffix(const Step& step, std::uint64_t index) {
  return step.phase == 3 ? ", in transaction " + escaped(step.round)
                         : fmt::format(", {} {}", step.phase == 4 ? "in slot" : "at index", index);
}

class ServerText {
 public:
  explicit ServerText(TextSink take) : take_(std::move(take)) {}

  /// Pass all lines to learn(). Then, for each run, call begin(), pass its lines to describe(), and
  /// call finish().
  void learn(const Step& step);
  void begin(const RunLines& run, std::string_view name);
  void describe(const Step& step);
  void warn_of_clock(const Interval& when) {
    lines_.emplace(when.begin, Line{0, "clock",
                                    set_back_text(when) + ", so the lines of that much time from "
                                                          "here on may be out of order"});
  }
  void finish(Micros at);

 private:
  struct Line {
    std::uint32_t node = 0;
    std::string_view word;
    std::string text;
    NodeSet to{};  // the receivers of a message
    std::string details{};
    std::uint32_t resent = 0;  // how many copies of the message followed
  };
  using Lines = std::multimap<Micros, Line>;
  struct Told {  // the latest line with the same words
    Micros at = INT64_MIN / 2;
    NodeSet to{};
    Lines::iterator line{};
    Micros line_at = INT64_MIN / 2;
  };
  struct Call {             // what the logs say about one operation ID
    std::string typed{};    // the client's title, with its value; empty if the ID has several
    std::string subject{};  // the verb and key of `typed`
    std::string asked{};    // the server's title
    std::optional<std::string> value{};
    std::uint32_t results = 0;  // how many answers had the result `ok`
    bool has_arrived = false;   // a request was told; false for a server's number, such as .7
    bool is_queued = false;     // its forward has a line, but the message has not left yet
    Micros locked_at = 0;
    Micros executed_at = -1;
  };
  struct Record {  // written, but not known to be on disk yet
    Micros at = 0;
    std::string round;
    std::uint64_t index = 0;
    std::string text;
    MessageKind reply = MessageKind::accepted;  // the message that waits for the record's sync
  };
  struct Node {
    bool runs = false;
    Micros started_at = 0;
    Micros synced_at = 0;
    Micros synced_before = 0;  // the sync before the latest one
    std::uint64_t applied = 0;
    std::uint64_t applied_before_start = 0;
    std::uint64_t applied_before_role = 0;  // `applied` at the latest restart of a role
    std::uint64_t latest_reply = 0;  // the number of the latest forward_reply that has arrived
    std::vector<Record> records{};
  };

  void add(const Step& step, std::string_view word, std::string text) {
    lines_.emplace(step.at, Line{step.node, word, std::move(text)});
  }
  void add_once(const Step& step, Line line, std::string_view about, std::uint32_t to = 0);
  void print_until(Micros until);
  std::string title(const Step& step) const;
  void describe_changes(const Step& step);
  void describe_log(const Step& step);
  void describe_election(const Step& step, bool has_led);
  void describe_request(const Step& step);
  void describe_forward_reply(const Step& step);
  void follow_forwards(const Step& step, const Message& message);
  void describe_answer(const Step& step);
  void describe_write(const Step& step);
  void describe_apply(const Step& step);
  void describe_heartbeat(const Step& step, const Message& message);
  void describe_message(const Step& step, const Message& message);
  bool describe_records(const Step& step, const std::function<bool(const Record&)>& is_confirmed);

  const TextSink take_;
  OperationFinder finder_;
  RunLog log_;
  RunLog preview_;                                       // learn() follows the cluster in it
  std::set<SceneNotes::NodeAndTime> stopping_failures_;  // of roles that are dead while writes stop
  FaultWords faults_;
  SceneNotes notes_;  // its heading waits for the run's first line
  std::unordered_map<std::string, Call> calls_;
  std::unordered_map<std::string, Told> told_;
  std::unordered_map<std::uint64_t, Micros> first_applied_;  // by slot or index
  std::map<std::uint32_t, Node> nodes_;
  Lines lines_;
  Micros day_ = -1;
};

void ServerText::learn(const Step& step) {
  finder_.follow(step);
  if (step.author != Author::client && !preview_.observe(step).empty() &&
      preview_.cluster().availability().value_or(Availability{}).stops_all_writes()) {
    for (const Trouble& each : preview_.timeline().troubles({step.at, step.at})) {
      stopping_failures_.emplace(each.node, each.when.begin);
    }
  }
  if (step.op.empty() || (step.duty != Duty::request && step.duty != Duty::answer)) {
    return;
  }
  Call& call = calls_[step.op];
  const std::string subject = fmt::format("{} {}", field_of(step, "verb"), field_of(step, "key"));
  if (step.author == Author::server && step.duty == Duty::request) {
    call.asked = title_of(step);
    call.typed = call.subject == subject ? call.typed : "";
  } else if (step.author == Author::server) {
    call.results += field_of(step, "result") == "ok" ? 1 : 0;
  } else if (call.asked.empty()) {
    // An answer without a request at our servers has come from another cluster.
    call = step.duty == Duty::request ? Call{title_of(step), subject}
           : step.id == Event::answer ? Call{}
                                      : call;
  } else if (step.duty == Duty::request) {
    call.typed = call.typed == title_of(step) ? call.typed : "";
  } else if (const auto value = find_field(step.rest, "value"); value && !call.typed.empty()) {
    call.value = as_typed(unquoted(*value));
  }
}

// --- lines ---------------------------------------------------------------------------------------

/// Only counts the repetition of a line that is `about` the same thing, and joins the messages of a
/// broadcast in one line.
void ServerText::add_once(const Step& step, Line line, std::string_view about, std::uint32_t to) {
  if (told_.size() >= SideScenes::remembered_max) {
    told_.clear();
  }
  Told& told = told_[fmt::format("{} {} {} {}", step.node, line.text, line.details, about)];
  if (step.at - std::exchange(told.at, step.at) >= SideScenes::copy_within) {
    told.to.clear();
  }
  if (told.to.insert(to).second) {
    if (step.at - told.line_at >= broadcast_time_max) {
      told.line = lines_.emplace(told.line_at = step.at, std::move(line));
    }
    told.line->second.to.insert(to);
  } else if (!line.details.empty() && step.at - told.line_at < held_for) {
    ++told.line->second.resent;
  }
}

void ServerText::print_until(Micros until) {
  constexpr Micros day = 86'400'000'000;
  for (; !lines_.empty() && lines_.begin()->first < until; lines_.erase(lines_.begin())) {
    const auto& [at, line] = *lines_.begin();
    const std::tm utc = fmt::gmtime(static_cast<std::time_t>(at / 1'000'000));
    const auto print = [this, &utc, ms = at / 1000 % 1000](const Line& each) {
      const bool is_message = !each.to.empty() && !each.to.contains(0);
      take_(fmt::format("{:%T}.{:03}  {:<6}  {:<7}  {}{}{}{}{}\n", utc, ms,
                        each.node == 0 ? "all" : node_text(each.node), each.word, each.text,
                        is_message ? " to " + joined(each.to, " ") : "",
                        each.details.empty() ? "" : ": ", each.details,
                        each.resent == 0 ? "" : fmt::format(" ({} sent again)", each.resent)));
    };
    for (std::string& text : std::exchange(notes_.heading, {})) {
      print({0, "log", std::move(text)});
    }
    if (std::exchange(day_, at / day) != at / day) {
      print({0, "log", fmt::format("The date is {:%F}, and times are in UTC.", utc)});
    }
    print(line);
  }
}

void ServerText::begin(const RunLines& run, std::string_view name) {
  notes_ = notes_of(run);
  faults_ = {};
  day_ = -1;
  notes_.heading.front().insert(0, name);
}

std::string ServerText::title(const Step& step) const {
  const auto call = calls_.find(step.op);
  const bool has_key = find_field(step.rest, "key").has_value();
  if (call != calls_.end() && !call->second.typed.empty()) {
    return call->second.typed;
  }
  return has_key && find_field(step.rest, "verb")              ? title_of(step)
         : call != calls_.end() && !call->second.asked.empty() ? call->second.asked
         : has_key ? "a request for " + as_typed(text_in(step.rest, "key"))
                   : "a request";
}

void ServerText::describe(const Step& step) {
  if (step.author == Author::client || is_address_probe(step.op, step.rest)) {
    return;
  }
  print_until(step.at - held_for);
  const bool has_led = log_.cluster().leads(step.node);
  describe_changes(step);
  if (step.author != Author::server) {
    return;
  }
  if (std::string note = note_of(step); !note.empty()) {
    add(step, "note", std::move(note));
  }
  if (const std::optional<Message> message = log_.message_with_reason(step)) {
    describe_heartbeat(step, *message);
    follow_forwards(step, *message);
    std::string_view transactions = step.phase == 3 ? field_of(step, "txns") : "";
    do {
      describe_message(step, message->item_about(take_item(transactions, ',')).value_or(*message));
    } while (!transactions.empty());
  } else {
    describe_log(step);
    describe_election(step, has_led);
    describe_request(step);
    describe_write(step);
  }
}

// --- faults, gaps and elections ------------------------------------------------------------------

void ServerText::describe_changes(const Step& step) {
  using enum Change::Kind;
  const std::vector<Change> changes = log_.observe(step);
  if (!changes.empty()) {
    told_.clear();  // a resent message may arrive now
  }
  const bool matters = notes_.failures.contains({step.node, step.at}) ||
                       stopping_failures_.contains({step.node, step.at});
  for (const Scene& scene : faults_.describe(step, changes, log_, matters)) {
    const Change change = scene.change.value_or(Change{.kind = fault_begins});
    const auto is = [&change](auto... kinds) { return ((change.kind == kinds) || ...); };
    Node& node = nodes_[change.node];
    Line line{change.node,
              scene.availability                          ? "status"
              : is(down, paused, role_stopped, role_died) ? "down"
              : is(up, resumed, role_born)                ? "up"
              : is(added, removed)                        ? "members"
                                                          : "fault",
              scene.title};
    if (change.node != 0) {  // "node 2: its acceptor failed" loses its first two words
      line.text.erase(0, line.text.find(' ', node_text(change.node).size()) + 1);
    }
    if (step.id == Event::replica_ended && is(down)) {
      const std::string how = text_in(step.rest, "how");
      line.text = how == wire::words::by_signal(SIGKILL) ? "killed" : "ended with " + escaped(how);
    } else if (step.id == Event::replica_ready && is(up)) {
      line.text = node.runs ? "ready for clients" : "ready, but its own log is missing";
    }
    if (scene.kind != Scene::Kind::warning) {
      lines_.emplace(step.at, std::move(line));
    }
    if (is(down) && std::exchange(node.runs, false)) {
      lines_.emplace(step.at, Line{change.node, "gap", "its log file may lack its last lines"});
    }
    node.records.resize(is(down) ? 0 : node.records.size());
  }
}

void ServerText::describe_log(const Step& step) {
  Node& node = nodes_[step.node];
  const auto count = [&step](std::string_view name) { return number_in(step, name); };
  const std::string_view of = field_of(step, "of");
  const char* const lines = of == "debug" ? "steps"
                            : of == "all" ? "operations"
                                          : "requests and answers";
  if (step.id == Event::started || step.id == Event::start) {
    if (node.runs) {
      add(step, "gap", "its log file has no stop, and may lack its last lines");
    }
    node = {.runs = step.id == Event::started,
            .started_at = step.at,
            .applied_before_start = std::max(node.applied, node.applied_before_start)};
    told_.clear();
    if (node.runs) {  // a simulated start is a Change
      add(step, "up", "started");
    }
  } else if (step.id == Event::role_born) {
    node.applied_before_role = node.applied;
  } else if (step.id == Event::recovered && count("records") > 0) {
    add(step, "up", fmt::format("has read {} records from its disk", count("records")));
  } else if (step.id == Event::stopped && std::exchange(node.runs, false)) {
    add(step, "down", "stopped");
  } else if (step.id == Event::sync) {
    node.synced_before = std::exchange(node.synced_at, step.at);
  } else if (step.id == Event::skips_lines) {
    add(step, "gap",
        fmt::format("begins: {} skips {}",
                    of == "all" ? "its log is full, and" : "under load, its log", lines));
  } else if (step.id == Event::skipped_lines) {
    add(step, "gap", fmt::format("ends: its log lacks {} lines of {}", count("count"), lines));
  } else if (step.id == Event::dropped_lines) {
    add(step, "gap", fmt::format("its log has lost {} earlier lines", count("count")));
  }
}

void ServerText::finish(Micros at) {
  for (const Scene& sum : faults_.sum_up(INT64_MAX)) {
    lines_.emplace(at, Line{0, "fault", sum.title});
  }
  for (auto& [number, node] : nodes_) {
    if (std::exchange(node.runs, false)) {
      lines_.emplace(at, Line{number, "gap", "its log ends here, without a stop"});
    }
  }
  told_.clear();
  print_until(INT64_MAX);
}

void ServerText::describe_election(const Step& step, bool has_led) {
  const auto round = [&step] { return (step.phase == 4 ? "ballot " : "term ") + step.round; };
  const char* const votes = step.phase == 4 ? "promises" : "votes";
  if (log_.cluster().is_stopping()) {
    return;
  }
  // Without a leader, each write may have a ballot. Its prepare and promises say enough.
  const bool elects = !log_.facts().is_leaderless;
  if (elects && step.duty == Duty::campaign && is_campaign(step.id, step.rest)) {
    add(step, "elect", "is a candidate in " + escaped(round()));
  } else if (elects && step.duty == Duty::leads) {
    add(step, "leader",
        fmt::format("wins {}, with {} {}", escaped(round()), number_in(step, votes), votes));
  } else if ((has_led && (step.id == Event::step_down || step.id == Event::follow)) ||
             step.id == Event::adopt || step.id == Event::truncate) {
    const SceneRow row =
        row_of(claim_of_election(step), {.phase = step.phase, .is_leaderless = !elects});
    add(step, step.id == Event::truncate ? "discard" : "elect",
        row.name + (row.facts.empty() ? "" : " ") + row.facts + (row.remark.empty() ? "" : ": ") +
            row.remark);
  }
}

// --- operations ----------------------------------------------------------------------------------

void ServerText::describe_request(const Step& step) {
  const auto text = [&step](std::string_view name) { return escaped(text_in(step.rest, name)); };
  if (step.duty == Duty::request && !text("verb").empty()) {
    calls_[step.op].asked = title_of(step);
    const bool repeats = std::exchange(calls_[step.op].has_arrived, !step.op.starts_with('.'));
    add(step, "request",
        title(step) + (repeats ? ", repeated with the same ID" : "") +
            suffix(step, ", from ", "from") +
            (text("transport").empty() ? "" : " over " + in_capitals(text("transport"))));
  } else if (step.duty == Duty::answer && !calls_[step.op].asked.empty()) {
    describe_answer(step);
  } else if (step.id == Event::dialect_write) {
    add(step, "request", title_of(step) + ", from a client of Redis or memcached");
  } else if (step.id == Event::lock) {
    calls_[step.op].locked_at = step.at;
    add(step, "lock",
        fmt::format("{}: {} {} shard {}", title(step), text("thread"),
                    text("waited") == "yes" ? "has waited for" : "takes", text("shard")));
  } else if (step.id == Event::repetition) {
    add(step, "skip", title(step) + ": it was executed earlier");
  } else if (step.id == Event::malformed || text("malformed") == "yes") {
    add(step, "refuse",
        "a malformed packet" + (text("bytes").empty() ? "" : " of " + text("bytes") + " bytes") +
            suffix(step, ", from ", "from") + suffix(step, ": ", "why"));
  } else if (step.id == Event::forwarded || step.id == Event::read_query) {
    calls_[step.op].is_queued = true;
    add_once(
        step,
        {step.node, "send", step.id == Event::forwarded ? "forward" : step.event, {}, title(step)},
        step.op.empty() ? std::to_string(step.at) : step.op, node_at(OtherEnd::to, step.rest));
  } else if (step.id == Event::forward_reply) {
    describe_forward_reply(step);
  } else if (step.id == Event::read_grant) {
    add(step, "receive", fmt::format("read_grant from {}: {}", step.from, title(step)));
  }
}

/// In 2PC, one message can answer many copies of a forward, and each answer has a log line. In
/// Raft, only the first reply has one, so the write's scene supplies the number of the others.
void ServerText::describe_forward_reply(const Step& step) {
  Line line{step.node, "receive", fmt::format("forward_reply from {}", step.from), {}, title(step)};
  const std::string message = fmt::format("{} {}", line.text, nodes_[step.node].latest_reply);
  if (told_.try_emplace(fmt::format("{} {} {}", message, step.op, line.details)).second) {
    const auto resent = notes_.resent_replies.extract(step.op);
    line.resent = resent ? resent.mapped() : 0;
    add_once(step, std::move(line), step.op.empty() ? message : step.op);
  }
}

/// When 2PC forwards a write again, it logs only the message, with the IDs of its writes.
void ServerText::follow_forwards(const Step& step, const Message& message) {
  if (message.kind == MessageKind::forward_reply && step.id == Event::receive) {
    nodes_[step.node].latest_reply = message.number;
  } else if (message.kind == MessageKind::forward && step.id == Event::send) {
    const std::string ops = text_in(step.rest, "ops");
    for (std::string_view rest = ops; !rest.empty();) {
      Step copy;
      copy.op = take_item(rest, ',');
      if (!copy.op.empty() && !std::exchange(calls_[copy.op].is_queued, false)) {
        add_once(step, {step.node, "send", "forward", {}, title(copy)}, copy.op, message.to);
      }
    }
  }
}

/// In phases 1 and 2, only the answer shows that a write was executed. A later answer to the same
/// ID comes from the server's memory of results.
void ServerText::describe_answer(const Step& step) {
  Call& call = calls_[step.op];
  const bool is_ok = field_of(step, "result") == "ok";
  const std::string_view verb = field_of(step, "verb");
  if (step.phase <= 2 && is_ok && is_write_verb(verb) &&
      std::exchange(call.executed_at, step.at) < nodes_[step.node].started_at) {
    // Two threads can answer in another order than that in which they held the lock.
    const Micros at = call.locked_at > step.at - held_for ? call.locked_at : step.at;
    lines_.emplace(at, Line{step.node, "apply", title(step) + ", in memory"});
  }
  if (names_read_of_key(verb) && is_stores_answer(step)) {
    const auto known = notes_.reads.find({step.node, step.at});
    add(step, "read",
        title(step) + ": from its own memory; " +
            (step.phase <= 2   ? "no other copy exists"
             : step.phase == 3 ? "it has voted on every write, so it asks no other replica, but "
                                 "waits while the key is locked"
             : known == notes_.reads.end() ? "this text lacks its confirmation"
                                           : known->second));
  }
  const std::string result = is_ok && names_read_of_key(verb)
                                 ? "VALUE " + (call.results == 1 ? call.value.value_or("…") : "…")
                                 : in_capitals(escaped(field_of(step, "result")));
  const auto took = number_of(field_of(step, "us"));
  add(step, "answer",
      fmt::format("{}: {}", title(step), result) +
          (took ? fmt::format(", after {:.2f} ms", static_cast<double>(*took) * 1e-3) : "") +
          suffix(step, ": ", "why"));
}

void ServerText::describe_write(const Step& step) {
  const bool aborts = field_of(step, "decision") == "abort";
  std::vector<Record>& records = nodes_[step.node].records;
  if (is_proposal(step)) {
    const std::uint64_t index = indexes_in(step).last;
    add(step, "propose", title(step) + position_suffix(step, index));
    first_applied_.erase(index);
    for (auto& [number, node] : nodes_) {  // the cluster may have restarted with empty disks
      node.applied_before_start = std::min(node.applied_before_start, index - 1);
    }
    if (step.phase == 5) {
      records.push_back({step.at, step.round, index, title(step) + position_suffix(step, index)});
    }
  } else if (step.duty == Duty::agrees && step.from == step.node) {
    const IndexSet indexes = indexes_in(step);
    describe_records(step, [&](const Record& each) {
      // A proposer's own promise has a line only if it did not share its sync with the value.
      return each.round == step.round &&
             (each.index == 0 ? each.at <= nodes_[step.node].synced_before
                              : indexes.has(each.index));
    });
  } else if (step.id == Event::promise && log_.facts().is_leaderless) {  // part of a write's cost
    records.push_back({step.at, step.round, 0, "its promise for ballot " + escaped(step.round),
                       MessageKind::promise});
  } else if (step.duty == Duty::applies && step.phase != 3) {
    describe_apply(step);
  } else if (step.duty == Duty::stores || step.duty == Duty::decides ||
             step.duty == Duty::applies || step.id == Event::abort || step.id == Event::in_doubt) {
    for (const auto* const attempt : finder_.attempts_of(step)) {
      const std::string name = title(attempt->named);
      if (step.duty == Duty::stores) {
        records.push_back({step.at, step.round, attempt->index,
                           name + position_suffix(step, attempt->index),
                           step.phase == 3 ? MessageKind::vote_yes : MessageKind::accepted});
      } else if (step.duty == Duty::decides) {
        add(step, "decide",
            name + (step.phase == 4   ? ": chosen, a majority has accepted"
                    : step.phase == 5 ? ": commit, a majority has it"
                    : aborts          ? ": abort, a yes is missing"
                                      : ": commit, all have voted yes"));
      } else if (step.id == Event::in_doubt) {
        add_once(step, {step.node, "blocked", name + ": no decision, so the key stays locked"},
                 step.round);
      } else {
        add(step, step.id == Event::abort ? "discard" : "apply", name);
        records.push_back({step.at, step.round, 0,
                           fmt::format("the decision to {} {}", step.event, name),
                           MessageKind::ack});
      }
      if (step.phase == 3 && step.duty == Duty::decides && !aborts) {
        add(step, "apply", name + ", and keeps the key locked");
        records.push_back(
            {step.at, step.round, 0, "the decision to commit " + name, MessageKind::commit});
      }
    }
  }
}

void ServerText::describe_apply(const Step& step) {
  Node& node = nodes_[step.node];
  const std::uint64_t index = indexes_in(step).last;
  if (index <= node.applied_before_role) {  // a role's restart makes its replica replay the journal
    return;
  }
  const Micros first = first_applied_.try_emplace(index, step.at).first->second;
  const std::string_view skipped = field_of(step, "skipped");
  node.applied = index;
  add(step, skipped.empty() ? "apply" : "skip",
      title(step) + (skipped == "repetition" ? ": it was executed earlier"
                     : !skipped.empty()      ? ": its ID is too old, or was used before"
                     : index <= node.applied_before_start ? ", again, from its disk"
                     : first < std::max(node.started_at, step.at - behind_min) ? ", caught up"
                                                                               : ""));
}

/// A node confirms a record only after its sync. Returns whether the step confirms any record.
bool ServerText::describe_records(const Step& step,
                                  const std::function<bool(const Record&)>& is_confirmed) {
  Node& node = nodes_[step.node];
  const std::size_t before = lines_.size();
  std::erase_if(node.records, [&](const Record& each) {
    if (!is_confirmed(each)) {
      return each.at < step.at - record_timeout;
    }
    const bool is_synced = node.synced_at >= each.at && !log_.facts().is_diskless;
    add(step, is_synced ? "on disk" : "store", each.text);
    return true;
  });
  return lines_.size() > before;
}

/// Servers log a heartbeat's reply only where it arrives.
void ServerText::describe_heartbeat(const Step& step, const Message& message) {
  // A restarted process numbers its messages anew, so only notes since its start count.
  const auto& notes = notes_.heartbeats;
  const auto found =
      notes.lower_bound({message.from, message.number, nodes_[message.from].started_at});
  if (found == notes.end() || found->first > std::tuple{message.from, message.number, step.at}) {
    return;
  }
  const bool asks = message.kind == MessageKind::heartbeat;
  if (asks && step.id == Event::send) {
    add_once(step, {step.node, "send", "heartbeat", {}, found->second},
             std::to_string(message.heartbeat), message.to);
  } else if (!asks && step.id == Event::receive) {
    add(step, "receive", fmt::format("confirmed from {}", message.from));
  }
}

void ServerText::describe_message(const Step& step, const Message& message) {
  using enum MessageKind;
  const auto is = [&message](auto... kinds) { return ((message.kind == kinds) || ...); };
  // describe_request() shows a forward with its operation.
  if (step.id != Event::send || message.topic == StepTopic::idle || is(forward, forward_reply) ||
      (is(append_entries) &&
       message.indexes.last < std::max<std::uint64_t>(message.indexes.first, 1)) ||
      (log_.cluster().is_stopping() && message.topic != StepTopic::operation)) {
    return;
  }
  const bool confirms = describe_records(step, [&](const Record& each) {
    return each.reply == (is(appended) ? accepted : message.kind) && each.round == message.round &&
           (each.index == 0 || message.indexes.has(each.index));
  });
  if (confirms || !is(appended)) {  // the others answer heartbeats
    const Claim claim = claim_of(message);
    const Scene scene{.phase = step.phase};
    const SceneRow row = row_of(claim, scene);
    const bool has_reason = claim.reason != Reason::unknown && !row.remark.empty();
    add_once(step,
             {step.node,
              "send",
              escaped(row.name),
              {},
              escaped(position_text(claim, scene)) + (has_reason ? "; " + row.remark : "")},
             "", message.to);
  }
}

}  // namespace

void make_server_text(const std::vector<TimedLine>& lines, const TextSink& take) {
  ServerText text{take};
  for (const TimedLine& line : lines) {
    if (const Event event = head_of(fields_of(line.text)).id;
        event != Event::send && event != Event::receive && event != Event::sync) {
      text.learn(step_of(line.at, fields_of(line.text)));
    }
  }
  const std::vector<RunLines> runs = split_into_runs(lines);
  for (std::size_t i = 0; i < runs.size(); ++i) {
    text.begin(runs[i],
               runs.size() == 1 ? "" : fmt::format("==== Run {} of {} ==== ", i + 1, runs.size()));
    Micros end = 0;
    for (const TimedLine& line : runs[i].lines) {
      const Step step = step_of(line.at, fields_of(line.text));
      if (line.set_back > 0) {
        text.warn_of_clock({line.at, line.at + line.set_back});
      }
      text.describe(step);
      end = step.author == Author::client ? end : step.at;
    }
    text.finish(end);
  }
}

}  // namespace kv::logs
