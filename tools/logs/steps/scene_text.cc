#include "tools/logs/steps/scene_text.h"

#include <fmt/chrono.h>

#include <algorithm>
#include <cctype>
#include <charconv>
#include <ctime>
#include <set>
#include <utility>
#include <vector>

#include "common/core/joined.h"
#include "common/core/quorum.h"
#include "common/core/text/wrapping.h"
#include "tools/logs/steps/scene_reader.h"
#include "tools/logs/steps/step_words.h"

namespace kv::logs {
namespace {

/// The columns at which the parts of a row begin.
struct Columns {
  std::size_t name = 0;
  std::size_t remark = 0;
  std::size_t source = 0;
  std::size_t end = 0;
};

Columns columns_within(std::size_t width) {
  constexpr std::size_t source_width = 22;
  width = std::clamp(width, terminal_columns_min, terminal_columns_max);
  const bool is_wide = width == terminal_columns_max;
  return {is_wide ? 18U : 15U, is_wide ? 34U : 30U, width - source_width, width};
}

std::string counted(std::uint64_t count, std::string_view noun) {
  return fmt::format("{} {}{}", count, noun, count == 1 ? "" : "s");
}

/// Returns a line such as "cost: 8 messages between replicas, 5 syncs", if the logs prove the cost.
/// On slow links, copies can still be in flight when the scene is made, so the text names that
/// time. If the client gave up, the replicas may work on the write for much longer.
std::string cost_text(const Scene& scene) {
  std::string text = fmt::format("  cost: {} between replicas, {}\n",
                                 counted(scene.messages, "message"), counted(scene.syncs, "sync"));
  const std::string until = fmt::format("until {} s after the", SceneReader::delay / 1e6);
  if (std::ranges::contains(scene.claims, Fact::gives_up, &Claim::fact)) {
    text += scene.resent == 0 ? "" : fmt::format("    including {} sent again\n", scene.resent);
    text += fmt::format("    counted only {} client gave up\n", until);
  } else if (scene.resent > 0) {
    text += fmt::format("    including {} sent again, {} answer\n", scene.resent, until);
  }
  return scene.has_cost ? text : "";
}

std::string numbers_of(const NodeSet& nodes, std::uint32_t phase) {
  return nodes.contains(0) ? "client" : phase <= 2 ? "server" : joined(nodes, " ");
}

std::string joined_by_colon(const std::string& facts, const std::string& remark) {
  return facts + (facts.empty() || remark.empty() ? "" : ": ") + remark;
}

/// Formats one row. Its `source`, the section of a paper, is shown only if the whole row fits on
/// one line. To make a message's row fit, its remark is dropped and only its facts are kept. If the
/// row is still too long, the source is dropped instead.
std::string terminal_row(const SceneRow& row, std::uint32_t phase, const Columns& columns) {
  std::string line = "  " + numbers_of(row.from, phase);
  line += row.to.empty() ? "" : " → " + numbers_of(row.to, phase);
  pad_to(columns.name, line);
  const std::string copies = row.to.empty() && row.messages > 0
                                 ? " (" + counted(row.messages, "message") + ")"
                             : row.resent > 0 ? fmt::format(" ({} sent again)", row.resent)
                                              : "";
  std::string words = joined_by_colon(row.facts, row.is_late ? "late" : row.remark) + copies;
  std::string text;
  if (row.name.starts_with("VALUE ") && columns_of(line + row.name) >= columns.remark) {
    text = wrapped(std::exchange(line, {}), row.name, columns.name, columns.end);
    if (words.empty()) {
      return text;
    }
  } else {
    line += row.name;
  }
  pad_to(columns.remark, line);
  const auto fits = [&](const std::string& some) {
    return !row.source.empty() && !row.is_late &&
           columns_of(line) + columns_of(some) < columns.source;
  };
  if (!fits(words) && !row.facts.empty() && !row.to.empty() && fits(row.facts + copies)) {
    words = row.facts + copies;
  }
  if (!fits(words)) {
    return text + wrapped(std::move(line), words, columns.remark, columns.end);
  }
  line += words;
  pad_to(columns.source, line);
  return text + wrapped(std::move(line), row.source, columns.source, columns.end);
}

/// Formats a scene's title. Without a terminal, the title stays one line, however long its value
/// is.
std::string title_lines(const Scene& scene, const std::string& location, const Columns& columns,
                        bool is_terminal) {
  std::string line = scene.title;
  pad_to(columns.source, line);
  if (!is_terminal || columns_of(line + location) <= columns.end) {
    return wrapped(line + location, "", 0, columns.end);
  }
  return wrapped("", scene.title, 0, columns.end) +
         (location.empty()
              ? ""
              : wrapped(std::string(columns.source, ' '), location, columns.source, columns.end));
}

std::string local_time_of(Micros at) {
  const auto second = static_cast<std::time_t>(at / 1'000'000);
  std::tm local{};
  ::localtime_r(&second, &local);
  return fmt::format("{:%T} ", local);
}

std::string location_text_of(const Scene& scene) {
  const std::string transport = scene.transport.empty() ? "" : "over " + scene.transport;
  return scene.phase <= 2 || scene.asked == 0
             ? transport
             : transport + (transport.empty() ? "" : ", ") + fmt::format("at node {}", scene.asked);
}

std::string left_out_line(const Scene& scene) {
  return scene.left_out == 0 ? "" : "  and " + counted(scene.left_out, "more message") + "\n";
}

bool is_digit_at(std::string_view text, std::size_t at) {
  return at < text.size() && std::isdigit(static_cast<unsigned char>(text[at])) != 0;
}

/// Removes a list of node numbers, such as "2", "1, 2" or "3, 4 and 5", from the front of `text`,
/// and returns these nodes.
NodeSet take_numbers(std::string_view& text) {
  NodeSet nodes;
  while (is_digit_at(text, 0)) {
    std::uint32_t node = 0;
    text = {std::from_chars(text.data(), text.data() + text.size(), node).ptr,
            text.data() + text.size()};
    nodes.insert(node);
    for (const std::string_view between : {", ", " and ", " or "}) {
      if (text.starts_with(between) && is_digit_at(text, between.size())) {
        text.remove_prefix(between.size());
      }
    }
  }
  return nodes;
}

/// Whether this row has enough of the replies that came before `decision`, and count for it.
bool has_quorum(const SceneRow& row, const Claim& decision) {
  using enum MessageKind;
  NodeSet in_time;
  for (const Claim& each : row.claims) {
    const bool counts = decision.fact == Fact::wins
                            ? each.message == promise || each.message == vote_granted
                        : decision.fact == Fact::confirmation ? each.message == confirmed
                                                              : each.last == decision.last;
    if (counts && each.to == decision.from && each.round == decision.round &&
        each.fate == Fate::untold && each.at <= decision.at) {
      in_time.insert(each.from);
    }
  }
  return decision.replies_needed > 0 && in_time.size() >= decision.replies_needed;
}

/// Splits the line of the replies into those that `decision` needs, and the others. Chance decides
/// which replies come first, and whether a leader's own copy comes in time. So the words name no
/// node, and hold for every order.
void split_replies(std::vector<StepsText::Line>& lines, std::size_t at, const SceneRow& replies,
                   StepsText::Line& first, const Claim& decision) {
  const std::size_t needed = decision.replies_needed;
  const std::size_t others = replies.from.size() - needed;
  lines[at].remark.insert(
      0, fmt::format("any {} of {} suffice{}; ", majority(decision.voters), decision.voters,
                     needed < majority(decision.voters) ? ", counting itself" : ""));
  if (others == 0) {
    return;
  }
  StepsText::Line rest{"the other " + (others == 1 ? "one" : std::to_string(others)) +
                           first.nodes.substr(first.nodes.find(" → ")),
                       first.name,
                       std::string{replies.claims.front().on_disk ? "on disk; " : ""} +
                           "may come later: a majority is enough"};
  first.nodes.insert(0, needed == 1 ? "the first of " : fmt::format("first {} of ", needed));
  const auto next = lines.begin() + static_cast<std::ptrdiff_t>(at) + 1;
  const auto answer = std::find_if(next, lines.end(), [&decision](const StepsText::Line& each) {
    return decision.fact != Fact::wins && each.nodes.ends_with("→ client");
  });
  lines.insert(answer == lines.end() ? next : answer + 1, std::move(rest));
}

}  // namespace

std::string rows_text(const std::vector<SceneRow>& rows, std::uint32_t phase, std::size_t width) {
  std::string text;
  for (const SceneRow& row : rows) {
    text += terminal_row(row, phase, columns_within(width));
  }
  return text;
}

std::string terminal_text(const Scene& scene, std::size_t width) {
  const Columns columns = columns_within(width == 0 ? terminal_columns_max : width);
  if (!scene.has_rows()) {
    const std::string time = local_time_of(scene.at);
    return wrapped(time, scene.title + scene.postscript, time.size(), columns.end);
  }
  std::string text = title_lines(scene, location_text_of(scene), columns, width != 0);
  const bool is_sent_again = std::ranges::contains(scene.claims, Fact::resend, &Claim::fact);
  for (const SceneRow& row : rows_of(scene)) {
    // Phases 3 to 5 hide the row of the client's request, unless the client resent it. The title
    // already names the node, and these phases teach what happens after the request.
    if (scene.phase <= 2 || row.name != "request" || is_sent_again) {
      text += terminal_row(row, scene.phase, columns);
    }
  }
  return text + left_out_line(scene) + (scene.phase > 2 ? cost_text(scene) : "");
}

// --- steps.txt -----------------------------------------------------------------------------------

std::string StepsText::letter_of(std::uint32_t node) const {
  const std::uint32_t rank = node == first_lead_ ? 0 : node < first_lead_ ? node : node - 1;
  return rank < 26 ? std::string(1, static_cast<char>('A' + rank)) : std::to_string(node);
}

/// Names the nodes by role and letter: "leader", "leader B" or "followers B C". The run's first
/// leader is called just "leader" as long as it leads.
std::string StepsText::names_of(const NodeSet& nodes, Role role) const {
  if (nodes.contains(0) || phase_ <= 2) {
    return numbers_of(nodes, phase_);
  }
  const bool leads = role == Role::leader || role == Role::coordinator;
  std::string text{!is_leaderless_          ? name_of(role)
                   : role == Role::leader   ? name_of(Role::proposer)
                   : role == Role::follower ? name_of(Role::replica)
                                            : name_of(role)};
  if (leads && nodes == NodeSet{first_lead_} && lead_ == first_lead_) {
    return text;
  }
  std::set<std::string> letters;
  for (const std::uint32_t node : nodes) {
    letters.insert(letter_of(node));
  }
  return text + (letters.size() > 1 ? "s " : " ") + joined(letters, " ");
}

/// Returns a text such as "leader A and followers B C".
std::string StepsText::names_in_sentence(const NodeSet& nodes, const Scene& scene) const {
  if (phase_ <= 2) {
    return "the server";
  }
  const NodeSet leaders = phase_ == 3 && lead_ != 0 ? NodeSet{lead_} : scene.leaders;
  if (leaders.empty() || is_leaderless_) {
    return names_of(nodes, Role::replica);
  }
  std::vector<std::string> parts;
  NodeSet others;
  for (const std::uint32_t node : nodes) {
    if (leaders.contains(node)) {
      parts.push_back(std::string{phase_words(phase_).lead} + " " + letter_of(node));
    } else {
      others.insert(node);
    }
  }
  if (!others.empty()) {
    parts.push_back(names_of(others, phase_ == 3 ? Role::participant : Role::follower));
  }
  return joined(parts, " and ");
}

/// Replaces node numbers in the sentence ("node 2", "nodes 1, 2") by roles and letters, and each
/// HOST:PORT by "its address".
std::string StepsText::with_roles(std::string_view sentence, const Scene& scene) const {
  std::string text;
  for (std::string_view rest = sentence; !rest.empty();) {
    const std::string_view word = rest.substr(0, rest.find(' '));
    rest.remove_prefix(word.size());
    const bool counts =
        word == "node" || word == "nodes" || word == "replica" || word == "replicas";
    const std::size_t port_end = word.find_last_of("0123456789");
    if (counts && is_digit_at(rest, 1)) {
      rest.remove_prefix(1);
      text += names_in_sentence(take_numbers(rest), scene);
    } else if (port_end != word.npos && word.rfind(':', port_end) < port_end) {
      text.append("its address").append(word.substr(port_end + 1));
    } else {
      text += word;
    }
    if (rest.starts_with(' ')) {
      text += ' ';
      rest.remove_prefix(1);
    }
  }
  return text;
}

std::vector<StepsText::Line> StepsText::joined_lines_of(const Scene& scene) const {
  const std::vector<SceneRow> rows = rows_without_facts(scene);
  std::vector<Line> lines;
  for (const SceneRow& row : rows) {
    const std::string to = row.to.empty() ? "" : " → " + names_of(row.to, row.receiver);
    lines.push_back({names_of(row.from, row.sender) + to,
                     row.name + (row.attempt == 0 ? "" : fmt::format(" (try {})", row.attempt)),
                     with_roles(row.remark, scene)});
  }
  // Go backwards, so that earlier lines keep their place.
  for (std::size_t at = rows.size(); at-- > 0;) {
    const Claim& decision = rows[at].claims.front();
    const auto replies =
        std::ranges::find_if(rows, [&](const SceneRow& row) { return has_quorum(row, decision); });
    if (const auto index = static_cast<std::size_t>(replies - rows.begin()); index < at) {
      split_replies(lines, at, *replies, lines[index], decision);
    }
  }
  return lines;
}

std::vector<StepsText::Line> StepsText::lines_of(const Scene& scene) {
  StepsText text;
  text.phase_ = scene.phase;
  text.is_leaderless_ = scene.is_leaderless;
  text.lead_ = scene.lead;
  text.first_lead_ = scene.lead == 0 ? scene.asked : scene.lead;
  std::vector<Line> lines = text.joined_lines_of(scene);
  if (scene.phase > 2 && !lines.empty()) {
    lines.erase(lines.begin());  // drops the request's row
  }
  return lines;
}

/// Formats the rows of a scene. A row with a value stays one line, however long it is.
std::string StepsText::text_of_rows(const Scene& scene) const {
  std::string text;
  for (const Line& line : joined_lines_of(scene)) {
    const std::string head = line.nodes + ": " + line.name;
    text +=
        line.name.starts_with("VALUE ") ? "  " + head + "\n" : wrapped("  ", head, 4, columns_max);
    text += line.remark.empty() ? "" : wrapped("      ", line.remark, 6, columns_max);
  }
  return text + left_out_line(scene) + cost_text(scene);
}

std::string StepsText::of(const Scene& scene) {
  const bool is_own_act = scene.kind == Scene::Kind::operation ||
                          scene.kind == Scene::Kind::fault || scene.kind == Scene::Kind::notice;
  const std::uint32_t last_lead = std::exchange(lead_, scene.lead == 0 ? lead_ : scene.lead);
  if ((!has_begun_ && !is_own_act) || scene.kind == Scene::Kind::warning) {
    return {};
  }
  std::string text;
  is_leaderless_ = scene.is_leaderless;
  if (!std::exchange(has_begun_, true)) {
    phase_ = scene.phase;
    first_lead_ = lead_;
    text = std::string{phase_words(phase_).title} + "\n";
  }
  if (scene.kind == Scene::Kind::leader) {
    return "\nreplica " + letter_of(lead_) +
           (last_lead == lead_ ? " is elected again\n" : " becomes the leader\n");
  }
  if (scene.kind == Scene::Kind::operation) {
    // The title is the same in all phases, so that diff keeps the operations side by side.
    const std::string transport = scene.transport.empty() ? "" : " (over " + scene.transport + ")";
    return text + "\n" + scene.title + transport + "\n" + text_of_rows(scene);
  }
  const bool has_clients_text =
      !scene.has_rows() && !scene.claims.empty() && scene.claims.front().fact == Fact::takes_effect;
  return text + "\n" +
         wrapped("", has_clients_text ? scene.title : with_roles(scene.title, scene), 2,
                 columns_max) +
         (scene.has_rows() ? text_of_rows(scene) : "");
}

}  // namespace kv::logs
