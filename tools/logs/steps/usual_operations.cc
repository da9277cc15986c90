#include "tools/logs/steps/usual_operations.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <map>
#include <tuple>
#include <utility>

#include "tools/logs/files/log_lines.h"
#include "tools/logs/steps/operation_scene.h"
#include "tools/logs/steps/step_words.h"

namespace kv::logs {
namespace {

// Around an operation: for its connection, and for late answers.
constexpr Micros usual_lead = 100'000;
constexpr Micros usual_trail = 1'000'000;
constexpr Micros usual_trail_least = 50'000;
constexpr std::size_t requests_open_max = 1024;
constexpr std::size_t outline_columns = 73;
/// The scenes that are tried read at most so many lines together.
constexpr std::size_t lines_tried_max = 10 * UsualOperations::lines_max;

struct Candidate {
  LoggedOperation operation;
  bool writes = false;
  std::size_t rank = 0;  // among those of its server
};

/// Finds the first answered writes and reads in a server's log.
class CandidateFinder {
 public:
  CandidateFinder(std::uint32_t phase, std::vector<Candidate>& found)
      : phase_(phase), found_(found) {}

  void take(std::string_view line) {
    if (std::ranges::min(counts_) == UsualOperations::candidates_max) {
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
      if (counts && counts_[writes ? 1 : 0] < UsualOperations::candidates_max) {
        found_.push_back(
            {{request->first, {request->second, *at}, run_}, writes, counts_[writes ? 1 : 0]++});
      }
      open_.erase(request);
    }
  }

 private:
  const std::uint32_t phase_;
  std::vector<Candidate>& found_;
  TimeReader time_;
  RunFacts run_;
  std::map<std::string, Micros, std::less<>> open_;
  std::array<std::size_t, 2> counts_{};  // reads, writes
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

/// 2 is the best. Phase 2's lesson is RPC.
int merit_of(const Scene& scene) {
  if (scene.phase == 2 && scene.transport != "RPC") {
    return 1;
  }
  return !scene.is_usual ? 0 : scene.lead == 0 || scene.lead == scene.asked ? 2 : 1;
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

std::string usual_line(std::uint32_t phase, const std::optional<Scene>& scene) {
  if (!scene) {
    return fmt::format("  phase {}  none was made{}\n", phase,
                       phase > 2 ? ", or its steps are not logged (--log-steps)" : "");
  }
  return fmt::format("  phase {}  {:<{}} {:>8} {:>5}\n", phase, outline_of(*scene), outline_columns,
                     scene->messages, scene->syncs);
}

}  // namespace

Result<UsualOperations> usual_operations_in(const std::vector<std::string>& files,
                                            std::uint32_t phase) {
  std::vector<Candidate> candidates;
  for (const std::string& file : files) {
    CandidateFinder finder{phase, candidates};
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
    return std::tuple{each.rank, each.operation.when.begin};
  });
  UsualOperations usual{.phase = phase};
  std::size_t lines_tried = 0;
  for (Candidate& each : candidates) {
    std::optional<Scene>& best = each.writes ? usual.write : usual.read;
    if ((best && merit_of(*best) == 2) || lines_tried > lines_tried_max ||
        each.operation.when.end + usual_trail_least > near->whole_until) {
      continue;
    }
    each.operation.lines_until = around(each.operation).end;
    lines_tried += near->log.between(around(each.operation)).size();
    Scene scene = scene_of(each.operation, near->log);
    if (scene.has_cost && (!best || merit_of(scene) > merit_of(*best))) {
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
      writes += usual_line(run.phase, run.write);
      reads += usual_line(run.phase, run.read);
    }
  }
  const auto head = [](std::string_view title) {
    return fmt::format("{:<{}} messages syncs\n", title, outline_columns + 11);
  };
  const bool differ = (writes + reads).find("forward") != std::string::npos ||
                      reads.find("read_query") != std::string::npos;
  return writes.empty() ? ""
                        : head("one write") + writes + head("one read") + reads +
                              (differ ? "forward, read_query: it was sent to another node than the "
                                        "leader, which costs more\n\n"
                                      : "\n");
}

}  // namespace kv::logs
