#include "tools/logs/steps/usual_operations.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <tuple>
#include <utility>

#include "common/core/joined.h"
#include "common/core/text/wrapping.h"
#include "common/core/transformed.h"
#include "common/kv/names.h"
#include "tools/logs/files/log_lines.h"
#include "tools/logs/files/seen_lines.h"
#include "tools/logs/model/intervals.h"
#include "tools/logs/steps/operation_scene.h"
#include "tools/logs/steps/step_words.h"

namespace kv::logs {
namespace {

// An operation's connection may be logged up to `usual_lead` before the operation. Late answers may
// be logged up to `usual_trail` after it. Phases 1 and 2 have no replicas, and use the shorter
// `usual_trail_min`.
constexpr Micros usual_lead = 100'000;
constexpr Micros usual_trail = 1'000'000;
constexpr Micros usual_trail_min = 50'000;
constexpr std::size_t outline_indent = 11;
constexpr std::size_t outline_end = comparison_columns - std::string_view{" messages syncs"}.size();
constexpr std::size_t faults_named_max = 3;
/// The search stops trying further operations after it has examined this many log lines.
constexpr std::size_t lines_tried_max = 10 * UsualOperations::lines_max;

/// Returns the faults during `when`. A command to kill a role is left out, because the role's own
/// server logs more exactly when the role was dead.
std::vector<Trouble> faults_during(const Interval& when, const RunLog& run) {
  std::vector<Trouble> faults = run.timeline().troubles(when);
  std::erase_if(faults, [](const Trouble& each) {
    return each.fault.kind == Fault::Kind::kill && !each.is_dead_role;
  });
  return faults;
}

std::string clause_of(const Trouble& trouble) {
  switch (trouble.fault.kind) {
    case Fault::Kind::crash:
      return fmt::format("node {} was down", trouble.node);
    case Fault::Kind::pause:
      return fmt::format("node {} was paused", trouble.node);
    case Fault::Kind::kill:
      return fmt::format("the {} of node {} was dead", name_of(trouble.fault.role), trouble.node);
    default:
      return fmt::format("it met the fault \"{}\"", trouble.what);
  }
}

/// Whether the message is needed only because the client did not ask the leader or coordinator.
bool is_forwarding(const Claim& claim) {
  using enum MessageKind;
  return claim.fact == Fact::news || claim.message == forward || claim.message == forward_reply ||
         claim.message == read_query || claim.message == read_grant;
}

/// Returns the name of each of the protocol's own steps, with its number of messages.
std::vector<std::pair<std::string, std::uint32_t>> message_counts_of(const Scene& scene) {
  std::vector<std::pair<std::string, std::uint32_t>> steps;
  for (const SceneRow& row : rows_of(scene)) {
    const bool is_told = scene.phase <= 2 || row.messages > 0 || row.name == "read";
    if (!is_told || row.to.contains(0) || row.name == "connect" ||
        is_forwarding(row.claims.front())) {
      continue;
    }
    const auto same = std::ranges::find(steps, row.name, &decltype(steps)::value_type::first);
    (same == steps.end() ? steps.emplace_back(row.name, 0) : *same).second += row.messages;
  }
  return steps;
}

/// Whether each of `nodes` replicas has taken part in each step once. A fault need not change that.
bool has_usual_cost(const Scene& scene, std::size_t nodes) {
  return (scene.syncs == 0 || scene.syncs >= nodes) &&
         std::ranges::all_of(message_counts_of(scene), [nodes](const auto& step) {
           return step.second == 0 || step.second + 1 == nodes;
         });
}

/// Says why the cost of this scene is not the usual one. Returns an empty string if it is usual.
std::string fault_text(const Scene& scene, const Interval& when, const RunLog& run) {
  const auto& lists = run.timeline().member_lists();
  const std::size_t founders = lists.empty() ? run.facts().nodes : lists.begin()->second.size();
  if (has_usual_cost(scene, founders)) {
    return "";
  }
  std::vector<std::string> clauses = transformed(faults_during(when, run), clause_of);
  if (clauses.size() > faults_named_max) {
    clauses.resize(faults_named_max);
    clauses.emplace_back("and more");
  }
  if (!clauses.empty()) {
    return joined(clauses, ", ");
  }
  for (const Trouble& next : run.timeline().faults({when.end, when.end + usual_trail_min})) {
    if (next.fault.kind == Fault::Kind::crash) {
      return fmt::format("node {} went down right after it, and may have lost log lines",
                         next.node);
    }
  }
  if (!scene.is_usual) {
    const auto silent = std::ranges::find(scene.claims, Fact::silent, &Claim::fact);
    return silent == scene.claims.end() ? "a step failed or was repeated"
                                        : fmt::format("no answer came from node {}", silent->from);
  }
  const std::size_t size = run.timeline().members_at(scene.at, 0).size();
  return size == 0 || size == founders
             ? ""
             : fmt::format("the members had changed from {} to {}", founders, size);
}

struct Candidate {
  LoggedOperation operation;
  bool writes = false;
  bool is_calm = true;  // no fault was active during the operation
  // The position among the server's candidates with the same `writes` and `is_calm`.
  std::size_t rank = 0;
};

/// Adds the first answered writes and reads in a server's log.
Result<> add_candidates(const std::string& file, const RunLog& run, std::vector<Candidate>& found) {
  RunFacts facts;  // the facts about the run from the lines read so far
  // How many candidates were found so far, as counts[is_calm][writes].
  std::array<std::array<std::size_t, 2>, 2> counts{};
  return read_timed_lines({file}, [&](Micros at, std::string_view line) {
    if (std::ranges::min(counts[1]) >= UsualOperations::candidates_max) {
      return;
    }
    const LineHead head = head_of(fields_of(line));
    if (head.author != Author::server || head.phase != run.facts().phase) {
      return;
    }
    facts.observe(head, head.rest);
    const std::string verb = head.id == Event::answer ? text_in(head.rest, "verb") : "";
    const bool writes = is_write_verb(verb);
    if ((!writes && !names_read_of_key(verb)) ||
        counts[1][writes] >= UsualOperations::candidates_max) {
      return;
    }
    const std::string result = text_in(head.rest, "result");
    const Interval when{at - static_cast<Micros>(number_in(head.rest, "us")), at};
    const bool is_calm = faults_during(when, run).empty();
    std::size_t& count = counts[is_calm][writes];
    if ((result == "ok" || (!writes && result == "not_found")) &&
        count < UsualOperations::candidates_max) {
      found.push_back({{text_in(head.rest, "op"), when, facts}, writes, is_calm, count++});
    }
  });
}

Interval around(const LoggedOperation& operation) {
  return {operation.when.begin - usual_lead,
          operation.when.end + (operation.run.phase > 2 ? usual_trail : usual_trail_min)};
}

Result<> add_lines_around(const std::vector<Candidate>& candidates,
                          const std::vector<std::string>& files, RunLog& run) {
  const std::vector<Interval> times =
      merged(transformed(candidates, [](const Candidate& each) { return around(each.operation); }));
  SeenLines seen;
  for (const std::string& file : files) {
    std::size_t lines = 0;
    const std::size_t lines_max = UsualOperations::lines_max / files.size();
    const auto keep = [&](Micros at, std::string_view line) {
      if (lines <= lines_max && covers(times, {at, at}) && !seen.again(line)) {
        ++lines > lines_max ? run.miss({at, INT64_MAX}) : run.add(line);
      }
    };
    if (Result<> read = read_timed_lines({file}, keep); !read) {
      return read;
    }
  }
  run.take_until(INT64_MAX);
  return {};
}

/// Sets the time of the operation's steps. Returns the nodes that have applied or decided it.
NodeSet follow_steps(const OperationSteps& steps, UsualOperation& usual) {
  std::vector<const Step*> own = steps.own;
  for (const LoggedAttempt& attempt : steps.attempts) {
    own.append_range(attempt.lines);
  }
  usual.when = steps.at_server;
  NodeSet applied;
  for (const Step* const step : own) {
    usual.when.end = std::max(usual.when.end, step->at);
    applied.insert(step->duty == Duty::applies || step->duty == Duty::decides ? step->node : 0);
  }
  for (const Claim& claim : usual.scene.claims) {
    usual.when.end = std::max(usual.when.end, claim.fact == Fact::message ? claim.at : 0);
  }
  return applied;
}

constexpr int candidate_score_max = 15;

/// Scores how typical an operation is: 8 points if no fault affected it, 4 if it is a PUT or a GET,
/// 2 if no replica's `apply` is missing, and 1 if its client asked the leader or coordinator. In
/// phase 2 that point is given for using RPC instead, because RPC is what the phase teaches.
int candidate_score(const UsualOperation& usual, const NodeSet& members, const NodeSet& applied) {
  const Scene& scene = usual.scene;
  const bool is_plain = !scene.writes || scene.title.starts_with("PUT ");
  const bool is_direct = scene.phase == 2 ? scene.transport == "RPC" : usual.forwarding == 0;
  const bool is_whole =
      !scene.writes || scene.phase <= 2 || std::ranges::includes(applied, members);
  const bool is_calm = usual.fault.empty();
  return (is_calm ? 8 : 0) + (is_plain ? 4 : 0) + (is_whole ? 2 : 0) + (is_direct ? 1 : 0);
}

/// Summarizes the scene's steps in a few words: "accept ×4, accepted ×4".
std::string outline_of(const Scene& scene) {
  const auto text_of = [](const auto& step) {
    return step.first + (step.second > 1 ? " ×" + std::to_string(step.second) : "");
  };
  return joined(transformed(message_counts_of(scene), text_of), ", ");
}

std::string usual_lines(std::uint32_t phase, const std::optional<UsualOperation>& usual) {
  const std::string name = fmt::format("  phase {}  ", phase);
  if (!usual) {
    return name + (phase > 2 ? "no such operation, or its steps are not logged (--log-steps)\n"
                             : "the run had no such operation\n");
  }
  // The numbers are narrower than their heading, so the steps may extend under that heading.
  constexpr std::size_t overhang = 2;
  const std::string outline =
      wrapped(name, outline_of(usual->scene), outline_indent, outline_end + overhang);
  const std::size_t first_end = outline.find('\n');
  const std::string forwarding = usual->forwarding > 0 ? fmt::format("+{}", usual->forwarding) : "";
  std::string text = fmt::format("{:<{}}{:>4} {:<3}{:>5}{}", outline.substr(0, first_end),
                                 outline_end + overhang, usual->scene.messages - usual->forwarding,
                                 forwarding, usual->scene.syncs, outline.substr(first_end));
  if (!usual->fault.empty()) {
    text += wrapped(std::string(outline_indent, ' '), "not the usual cost: " + usual->fault,
                    outline_indent, comparison_columns);
  }
  return text;
}

}  // namespace

Result<UsualOperations> usual_operations_in(const std::vector<std::string>& files, RunLog run) {
  std::vector<Candidate> candidates;
  for (const std::string& file : files) {
    if (const Result<> read = add_candidates(file, run, candidates); !read) {
      return read.error();
    }
  }
  const Result<> kept = candidates.empty() ? Result<>{} : add_lines_around(candidates, files, run);
  if (!kept) {
    return kept.error();
  }
  std::ranges::sort(candidates, {}, [](const Candidate& each) {
    return std::tuple{!each.is_calm, each.rank, each.operation.when.begin};
  });
  UsualOperations usual{.phase = run.facts().phase};
  std::size_t lines_tried = 0;
  for (Candidate& each : candidates) {
    std::optional<UsualOperation>& best = each.writes ? usual.write : usual.read;
    const Interval when = each.operation.when;
    const bool seeks_puts = each.writes && lines_tried < UsualOperations::lines_max;
    if ((best && best->score == candidate_score_max && !seeks_puts) ||
        lines_tried > lines_tried_max || run.has_gap(0, {when.begin, when.end + usual_trail_min})) {
      continue;
    }
    each.operation.lines_until = around(each.operation).end;
    // Begin earlier, because a server logs a request just before it starts to time it.
    each.operation.when.begin -= usual_lead;
    lines_tried += run.between(around(each.operation)).size();
    UsualOperation found{.scene = scene_of(each.operation, run)};
    found.fault = fault_text(found.scene, when, run);
    found.forwarding = sum_of(found.scene.claims, [](const Claim& claim) {
      return is_forwarding(claim) ? claim.cost : 0;
    });
    const NodeSet applied = follow_steps(steps_of(each.operation, run), found);
    found.score = candidate_score(found, run.timeline().members_at(when.end, 0), applied);
    if (found.scene.has_cost && found.scene.title.starts_with("PUT ") &&
        found.score > usual.puts[found.scene.title].score) {
      usual.puts[found.scene.title] = found;
    }
    if (found.scene.has_cost && (!best || found.score > best->score)) {
      best = std::move(found);
    }
  }
  return usual;
}

std::string shared_put_of(const std::vector<UsualOperations>& runs) {
  std::map<std::string, std::pair<int, int>> ranks;  // how many runs, and the sum of their scores
  for (const UsualOperations& run : runs) {
    for (const auto& [title, put] : run.puts) {
      ranks[title] = {ranks[title].first + 1, ranks[title].second + put.score};
    }
  }
  const auto best = std::ranges::max_element(ranks, {}, &decltype(ranks)::value_type::second);
  return best != ranks.end() && best->second.first > 1 ? best->first : "";
}

std::string usual_operations_text(const std::vector<UsualOperations>& runs) {
  std::string writes;
  std::string reads;
  for (const UsualOperations& run : runs) {
    if (run.phase != 0) {
      writes += usual_lines(run.phase, run.write);
      reads += usual_lines(run.phase, run.read);
    }
  }
  const auto head = [](std::string_view title) {
    return fmt::format("{:<{}} messages syncs\n", title, outline_end);
  };
  const bool forwards = (writes + reads).contains(" +");
  return writes.empty() ? ""
                        : head("one write") + writes + head("one read") + reads +
                              (forwards ? "+: forwarding, because the client did not ask the "
                                          "leader or coordinator\n\n"
                                        : "\n");
}

}  // namespace kv::logs
