#include "tools/logs/steps/usual_operations.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <iterator>
#include <map>
#include <tuple>
#include <utility>

#include "tools/logs/files/log_lines.h"
#include "tools/logs/steps/operation_scene.h"
#include "tools/logs/steps/step_words.h"
#include "tools/logs/steps/wrapping.h"

namespace kv::logs {
namespace {

// Around an operation: for its connection, and for late answers.
constexpr Micros usual_lead = 100'000;
constexpr Micros usual_trail = 1'000'000;
constexpr Micros usual_trail_least = 50'000;
constexpr std::size_t requests_open_max = 1024;
constexpr std::size_t outline_indent = 11;
constexpr std::size_t outline_end = comparison_columns - std::string_view{" messages syncs"}.size();
constexpr std::size_t faults_named_max = 3;
/// The scenes that are tried read at most so many lines together.
constexpr std::size_t lines_tried_max = 10 * UsualOperations::lines_max;

/// The lines of a role's own server say when it was dead, so the order to kill it is left out.
std::vector<Trouble> faults_among(const std::vector<Mark>& marks) {
  std::vector<Trouble> faults = troubles_of(marks, INT64_MAX);
  std::erase_if(faults, [](const Trouble& each) { return each.fault.kind == Fault::Kind::kill; });
  std::ranges::move(dead_roles_of(marks, INT64_MAX), std::back_inserter(faults));
  return faults;
}

bool meets(const Interval& time, const Trouble& fault) {
  return fault.when.begin <= time.end && time.begin < fault.when.end;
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

/// Why the cost of this scene is not the usual one. Empty: it is.
std::string fault_text(const Scene& scene, const Interval& when,
                       const std::vector<Trouble>& faults) {
  std::string text;
  std::size_t count = 0;
  for (const Trouble& fault : faults) {
    if (meets(when, fault) && ++count <= faults_named_max) {
      text += (text.empty() ? "" : ", ") + clause_of(fault);
    }
  }
  if (count > 0 || scene.is_usual) {
    return count > faults_named_max ? text + ", and more" : text;
  }
  const auto silent = std::ranges::find(scene.claims, Fact::silent, &Claim::fact);
  return silent == scene.claims.end() ? "a step failed or was repeated"
                                      : fmt::format("no answer came from node {}", silent->from);
}

/// Empty while the cluster has the size of its start.
std::string size_text(const MemberTimes& members, Micros at) {
  const auto founders = members.lists().upper_bound(INT64_MIN);
  const std::size_t size = members.at(at).size();
  return size == 0 || size == founders->second.size()
             ? ""
             : fmt::format("the members had changed from {} to {}", founders->second.size(), size);
}

struct Candidate {
  LoggedOperation operation;
  bool writes = false;
  std::size_t rank = 0;  // among those of its server
  bool is_calm = true;   // it met no fault
};

/// Finds the first answered writes and reads in a server's log.
class CandidateFinder {
 public:
  CandidateFinder(std::uint32_t phase, std::vector<Trouble> faults, std::vector<Candidate>& found)
      : phase_(phase), faults_(std::move(faults)), found_(found) {}

  void take(std::string_view line) {
    if (std::ranges::min(calm_) == UsualOperations::candidates_max) {
      return;
    }
    const std::string_view fields = fields_of(line);
    const LineHead head = head_of(fields);
    const auto field = [fields](std::string_view name) {
      return find_field(fields, name).value_or("");
    };
    const auto at = time_.read(line);
    if (!at || head.author != Author::server || (phase_ != 0 && head.phase != phase_)) {
      return;
    }
    run_.see(head, fields);
    if (head.id == Event::request && open_.size() < requests_open_max) {
      open_.try_emplace(std::string{field("op")}, *at);
    } else if (const auto request = open_.find(field("op"));
               head.id == Event::answer && request != open_.end()) {
      const bool writes = is_write_verb(field("verb"));
      const bool counts = (writes || field("verb") == "get") &&
                          (field("result") == "ok" || (!writes && field("result") == "not_found"));
      if (counts) {
        add({request->first, {request->second, *at}, run_}, writes);
      }
      open_.erase(request);
    }
  }

 private:
  void add(LoggedOperation operation, bool writes) {
    const std::size_t kind = writes ? 1 : 0;
    if (calm_[kind] == UsualOperations::candidates_max) {
      return;
    }
    const bool is_calm = std::ranges::none_of(
        faults_, [&operation](const Trouble& fault) { return meets(operation.when, fault); });
    if (std::size_t& count = (is_calm ? calm_ : troubled_)[kind];
        count < UsualOperations::candidates_max) {
      found_.push_back({std::move(operation), writes, count++, is_calm});
    }
  }

  const std::uint32_t phase_;
  const std::vector<Trouble> faults_;
  std::vector<Candidate>& found_;
  TimeReader time_;
  RunFacts run_;
  std::map<std::string, Micros, std::less<>> open_;
  std::array<std::size_t, 2> calm_{};  // reads, writes
  std::array<std::size_t, 2> troubled_{};
};

Interval around(const LoggedOperation& operation) {
  return {operation.when.begin - usual_lead,
          operation.when.end + (operation.run.phase > 2 ? usual_trail : usual_trail_least)};
}

struct Surroundings {
  RunLog log;
  Micros whole_until = INT64_MAX;  // later lines may be missing
};

Result<Surroundings> lines_around(const std::vector<Candidate>& candidates,
                                  const std::vector<std::string>& files) {
  std::map<Micros, Micros> ends;  // by beginning: the latest end so far
  for (const Candidate& each : candidates) {
    const Interval when = around(each.operation);
    ends[when.begin] = std::max(ends[when.begin], when.end);
  }
  Micros latest = INT64_MIN;
  for (auto& [begin, end] : ends) {
    latest = end = std::max(latest, end);
  }
  Surroundings found;
  TimeReader time;
  for (const std::string& file : files) {
    std::size_t room = UsualOperations::lines_max / files.size();
    const auto keep = [&](std::string_view line) {
      const Micros at = time.read(line).value_or(INT64_MAX);
      const auto next = ends.upper_bound(at);
      if (next == ends.begin() || at > std::prev(next)->second) {
        return;
      }
      if (room == 0 || head_of(fields_of(line)).id == Event::skips_lines) {
        found.whole_until = std::min(found.whole_until, at);
        return;
      }
      --room;
      found.log.add(line);
    };
    FileTally tally;
    if (Result<> read = read_log_lines(file, keep, tally); !read) {
      return read.error();
    }
  }
  found.log.take_until(INT64_MAX);
  return found;
}

constexpr int merit_max = 3;

/// Phase 2's lesson is RPC.
int merit_of(const Scene& scene, std::string_view fault) {
  const bool is_direct =
      scene.phase == 2 ? scene.transport == "RPC" : scene.lead == 0 || scene.lead == scene.asked;
  return (fault.empty() ? 2 : 0) + (is_direct ? 1 : 0);
}

/// Its steps in a few words: "accept ×4, accepted ×4".
std::string outline_of(const Scene& scene) {
  std::vector<std::pair<std::string, std::uint32_t>> steps;  // with their messages
  for (const SceneRow& row : rows_of(scene)) {
    const bool is_told = scene.phase <= 2 || row.messages > 0 || row.name == "read";
    if (!is_told || row.to.contains(0) || row.name == "connect") {
      continue;
    }
    const auto same = std::ranges::find(steps, row.name, &decltype(steps)::value_type::first);
    (same == steps.end() ? steps.emplace_back(row.name, 0) : *same).second += row.messages;
  }
  std::string text;
  for (const auto& [name, messages] : steps) {
    text += (text.empty() ? "" : ", ") + name;
    text += messages > 1 ? " ×" + std::to_string(messages) : "";
  }
  return text;
}

std::string usual_lines(std::uint32_t phase, const std::optional<Scene>& scene,
                        const std::string& fault) {
  const std::string name = fmt::format("  phase {}  ", phase);
  if (!scene) {
    return name + (phase > 2 ? "none was made, or its steps are not logged (--log-steps)\n"
                             : "none was made\n");
  }
  // The figures are short, so the steps may reach below their heading.
  constexpr std::size_t overhang = 5;
  const std::string outline =
      wrapped(name, outline_of(*scene), outline_indent, outline_end + overhang);
  const std::size_t first_end = outline.find('\n');
  std::string text =
      fmt::format("{:<{}}{:>4}{:>6}{}", outline.substr(0, first_end), outline_end + overhang,
                  scene->messages, scene->syncs, outline.substr(first_end));
  if (!fault.empty()) {
    text += wrapped(std::string(outline_indent, ' '), "not the usual cost: " + fault,
                    outline_indent, comparison_columns);
  }
  return text;
}

}  // namespace

Result<UsualOperations> usual_operations_in(const std::vector<std::string>& files,
                                            std::uint32_t phase, const std::vector<Mark>& marks) {
  const std::vector<Trouble> faults = faults_among(marks);
  std::vector<Candidate> candidates;
  for (const std::string& file : files) {
    CandidateFinder finder{phase, faults, candidates};
    FileTally tally;
    const auto take = [&finder](std::string_view line) { finder.take(line); };
    if (Result<> read = read_log_lines(file, take, tally); !read) {
      return read.error();
    }
  }
  if (candidates.empty()) {
    return UsualOperations{.phase = phase};
  }
  const Result<Surroundings> near = lines_around(candidates, files);
  if (!near) {
    return near.error();
  }
  std::ranges::sort(candidates, {}, [](const Candidate& each) {
    return std::tuple{!each.is_calm, each.rank, each.operation.when.begin};
  });
  UsualOperations usual{.phase = phase};
  const MemberTimes members{marks, 0};
  std::size_t lines_tried = 0;
  for (Candidate& each : candidates) {
    std::optional<Scene>& best = each.writes ? usual.write : usual.read;
    std::string& best_fault = each.writes ? usual.write_fault : usual.read_fault;
    const int best_merit = best ? merit_of(*best, best_fault) : -1;
    if (best_merit == merit_max || lines_tried > lines_tried_max ||
        each.operation.when.end + usual_trail_least > near->whole_until) {
      continue;
    }
    each.operation.lines_until = around(each.operation).end;
    lines_tried += near->log.between(around(each.operation)).size();
    Scene scene = scene_of(each.operation, near->log);
    std::string fault = fault_text(scene, each.operation.when, faults);
    fault = fault.empty() ? size_text(members, scene.at) : fault;
    if (scene.has_cost && merit_of(scene, fault) > best_merit) {
      best_fault = std::move(fault);
      best = std::move(scene);
    }
  }
  return usual;
}

std::string usual_operations_text(const std::vector<UsualOperations>& runs) {
  std::string writes;
  std::string reads;
  for (const UsualOperations& run : runs) {
    if (run.phase != 0) {
      writes += usual_lines(run.phase, run.write, run.write_fault);
      reads += usual_lines(run.phase, run.read, run.read_fault);
    }
  }
  const auto head = [](std::string_view title) {
    return fmt::format("{:<{}} messages syncs\n", title, outline_end);
  };
  const bool differ = (writes + reads).find("forward") != std::string::npos ||
                      reads.find("read_query") != std::string::npos;
  return writes.empty() ? ""
                        : head("one write") + writes + head("one read") + reads +
                              (differ ? "forward, read_query: the client did not ask the leader, "
                                        "which costs more\n\n"
                                      : "\n");
}

}  // namespace kv::logs
