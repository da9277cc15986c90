#include "tools/cluster/run_advice.h"

#include <fmt/format.h>

#include <cctype>
#include <system_error>
#include <vector>

#include "tools/cluster/control/control_server.h"

namespace kv::cluster {
namespace {

struct Clause {
  std::string_view separator;  // before it
  std::string_view text;
};

std::vector<Clause> clauses_of(std::string_view message) {
  std::vector<Clause> clauses;
  for (std::string_view before; !message.empty();) {
    std::size_t end = message.size();
    std::string_view after;
    for (const std::string_view separator : {". ", ": ", "; ", ", or "}) {
      if (const std::size_t at = message.find(separator); at < end) {
        end = at;
        after = separator;
      }
    }
    clauses.push_back({before, message.substr(0, end)});
    message.remove_prefix(end + after.size());
    before = after;
  }
  return clauses;
}

bool is_for_operators(std::string_view clause) {
  for (std::size_t at = clause.find("--"); at != clause.npos; at = clause.find("--", at + 2)) {
    const std::size_t end = clause.find_first_not_of("-abcdefghijklmnopqrstuvwxyz", at);
    const std::string flag{clause.substr(at, end - at)};
    if (flag == "--dir" || !check_server_flags({flag})) {
      return true;
    }
  }
  return clause.find("delete the directory") != clause.npos;
}

/// "run `quintet ctl replace 2`", or empty.
std::string ctl_advice_in(std::string_view clause) {
  const std::size_t begin = clause.find("`quintet ctl ");
  const std::size_t end = begin == clause.npos ? begin : clause.find('`', begin + 1);
  return end == clause.npos ? "" : fmt::format("run {}`", clause.substr(begin, end - begin));
}

/// Whether it only says who speaks: "node 1 did not start", "phase5_server", "journal".
bool is_speaker(const Clause& clause) {
  return !clause.text.contains(' ') ||
         (clause.separator.empty() && clause.text.starts_with("node "));
}

}  // namespace

std::string without_operators_advice(std::string_view message) {
  std::string kept;
  bool has_fact = false;
  std::string_view separator;  // a dropped clause leaves its own to the next in its sentence
  for (const Clause& clause : clauses_of(message)) {
    separator = separator.empty() || clause.separator == ". " ? clause.separator : separator;
    std::string text = has_fact && is_for_operators(clause.text) ? ctl_advice_in(clause.text)
                                                                 : std::string{clause.text};
    has_fact = has_fact || !is_speaker(clause);
    if (text.empty()) {
      continue;
    }
    if (separator == ". " && (separator != clause.separator || text != clause.text)) {
      text.front() = static_cast<char>(std::toupper(static_cast<unsigned char>(text.front())));
    }
    kept.append(separator).append(text);
    separator = {};
  }
  return kept;
}

std::string start_failure_by_hand(std::string_view why, const Plan& plan,
                                  const FolderState& folder) {
  constexpr std::string_view see_help = " (see --help)";
  if (why.ends_with(see_help)) {  // our own help lacks the server's flags
    why.remove_suffix(see_help.size());
    return fmt::format("{} (see {} --help)", without_operators_advice(why), plan.program);
  }
  // `why` is what the server's process has printed, so the system's error comes as its text.
  if (const std::string_view fact = why.substr(0, why.find(". "));
      fact.ends_with(std::make_error_code(std::errc::address_in_use).message())) {
    return fmt::format("{}. Take free ports with --base-port 0 (for make run: in FLAGS)", fact);
  }
  const bool is_about_data =
      why.starts_with(plan.dir + " ") || why.find(plan.dir + "/data") != why.npos;
  return without_operators_advice(why) +
         (folder.continues && is_about_data
              ? ". To start without the last run's data, add --fresh (for make run: to FLAGS)"
              : "");
}

std::string advice_on_cluster_in(const std::string& dir, std::string_view usual_advice) {
  const Result<host::Descriptor> socket = connect_control(dir);
  const pid_t suspended = socket ? suspended_process_at(*socket) : 0;
  if (suspended == 0) {
    return std::string{usual_advice};
  }
  return fmt::format(
      "it is suspended, as after Ctrl-Z. Type fg in its terminal, or kill -CONT {}. Then {}",
      suspended, usual_advice);
}

}  // namespace kv::cluster
