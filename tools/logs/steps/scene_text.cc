#include "tools/logs/steps/scene_text.h"

#include <fmt/format.h>

#include <algorithm>
#include <cctype>
#include <charconv>
#include <ctime>
#include <utility>
#include <vector>

#include "tools/logs/steps/step_words.h"

namespace kv::logs {
namespace {

// The terminal's columns.
constexpr std::size_t name_column = 18;
constexpr std::size_t remark_column = 34;
constexpr std::size_t source_column = 78;
constexpr std::size_t terminal_columns = 100;

std::size_t columns_of(std::string_view text) {
  return static_cast<std::size_t>(
      std::ranges::count_if(text, [](unsigned char byte) { return (byte & 0xc0) != 0x80; }));
}

/// At least one blank follows.
void pad_to(std::size_t column, std::string& line) {
  line.append(column - std::min(column - 1, columns_of(line)), ' ');
}

/// `line` and then `words`, in lines of at most `columns`. Further lines have `indent` blanks. No
/// byte of a log reaches the terminal as a control character.
std::string wrapped(std::string line, std::string_view words, std::size_t indent,
                    std::size_t columns) {
  std::string text;
  const auto end_line = [&] {
    line.erase(line.find_last_not_of(' ') + 1);
    std::ranges::replace_if(
        line, [](unsigned char byte) { return byte < ' ' || byte == 0x7f; }, '?');
    text += line + "\n";
    line.assign(indent, ' ');
  };
  while (!words.empty()) {
    const std::string_view word = words.substr(0, words.find(' '));
    words.remove_prefix(std::min(word.size() + 1, words.size()));
    if (columns_of(line) > indent && columns_of(line) + columns_of(word) > columns) {
      end_line();
    }
    line.append(word).append(" ");
  }
  end_line();
  return text;
}

std::string counted(std::uint32_t count, std::string_view noun) {
  return fmt::format("{} {}{}", count, noun, count == 1 ? "" : "s");
}

std::string numbers_of(const NodeSet& nodes, std::uint32_t phase) {
  std::string text;
  for (const std::uint32_t node : nodes) {
    text += text.empty() ? "" : " ";
    text += node == 0 ? "client" : phase <= 2 ? "server" : std::to_string(node);
  }
  return text;
}

std::string joined_by_colon(const std::string& facts, const std::string& remark) {
  return facts + (facts.empty() || remark.empty() ? "" : ": ") + remark;
}

/// A row with a source stays one line: its remark gives way to its facts.
std::string terminal_row(const SceneRow& row, std::uint32_t phase) {
  std::string line = "  " + numbers_of(row.from, phase);
  line += row.to.empty() ? "" : " → " + numbers_of(row.to, phase);
  pad_to(name_column, line);
  line += row.name;
  pad_to(remark_column, line);
  const std::string copies =
      row.resent == 0 || row.to.empty() ? "" : fmt::format(" ({} sent again)", row.resent);
  if (row.facts == late_facts) {
    return wrapped(std::move(line), row.facts + copies, remark_column, terminal_columns);
  }
  std::string words = joined_by_colon(row.facts, row.remark) + copies;
  const auto fits = [&] { return columns_of(line) + columns_of(words) < source_column; };
  if (!row.source.empty() && !fits() && !row.facts.empty() && !row.to.empty()) {
    words = row.facts + copies;
  }
  if (row.source.empty() || !fits()) {
    return wrapped(std::move(line), words, remark_column, terminal_columns);
  }
  line += words;
  pad_to(source_column, line);
  return wrapped(std::move(line), row.source, source_column, terminal_columns);
}

std::string local_time_of(Micros at) {
  const auto second = static_cast<std::time_t>(at / 1'000'000);
  std::tm local{};
  ::localtime_r(&second, &local);
  return fmt::format("{:02}:{:02}:{:02} ", local.tm_hour, local.tm_min, local.tm_sec);
}

std::string place_of(const Scene& scene) {
  const std::string transport = scene.transport.empty() ? "" : "over " + scene.transport;
  return scene.phase <= 2 || scene.asked == 0
             ? transport
             : transport + (transport.empty() ? "" : ", ") + fmt::format("at node {}", scene.asked);
}

bool is_digit_at(std::string_view text, std::size_t at) {
  return at < text.size() && std::isdigit(static_cast<unsigned char>(text[at])) != 0;
}

/// Removes "2", "1, 2" or "3, 4 and 5" from the front of `text`.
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

}  // namespace

std::string cost_text(const Scene& scene) {
  return counted(scene.messages, "message") + " between replicas, " + counted(scene.syncs, "sync");
}

std::string terminal_text(const Scene& scene) {
  if (scene.kind != Scene::Kind::operation && scene.kind != Scene::Kind::messages) {
    const std::string time = local_time_of(scene.at);
    return wrapped(time, scene.title + scene.postscript, time.size(), terminal_columns);
  }
  std::string title = scene.title;
  pad_to(source_column, title);
  std::string text = wrapped(title, place_of(scene), source_column, terminal_columns);
  for (const SceneRow& row : scene.rows) {
    text += terminal_row(row, scene.phase);
  }
  return scene.has_cost && scene.phase > 2 ? text + "  cost: " + cost_text(scene) + "\n" : text;
}

// --- steps.txt -----------------------------------------------------------------------------------

std::string StepsText::letter_of(std::uint32_t node) const {
  const std::uint32_t rank = node == first_lead_ ? 0 : node < first_lead_ ? node : node - 1;
  return rank < 26 ? std::string(1, static_cast<char>('A' + rank)) : std::to_string(node);
}

/// "leader", "follower B", "followers B C", "leader and follower B"
std::string StepsText::names_of(const NodeSet& nodes, std::string_view role) const {
  const PhaseWords& words = phase_words(phase_);
  if (nodes.contains(0) || phase_ <= 2) {
    return nodes.contains(0) ? "client" : "server";
  }
  std::set<std::string> letters;
  for (const std::uint32_t node : nodes) {
    if (node != lead_) {
      letters.insert(letter_of(node));
    }
  }
  std::string text{!nodes.contains(lead_) ? "" : is_leaderless_ ? "proposer" : words.lead};
  if (!letters.empty()) {
    text.append(text.empty() ? "" : " and ").append(role.empty() ? words.others : role);
    text += letters.size() > 1 ? "s" : "";
  }
  for (const std::string& letter : letters) {
    text += " " + letter;
  }
  return text;
}

/// Replaces "node 2" and "replicas 1, 2" by roles, and leaves addresses out.
std::string StepsText::with_roles(std::string_view sentence) const {
  std::string text;
  while (!sentence.empty()) {
    const std::string_view word = sentence.substr(0, sentence.find(' '));
    sentence.remove_prefix(word.size());
    const bool counts =
        word == "node" || word == "nodes" || word == "replica" || word == "replicas";
    const std::size_t port_end = word.find_last_of("0123456789");
    if (counts && is_digit_at(sentence, 1)) {
      sentence.remove_prefix(1);
      const NodeSet nodes = take_numbers(sentence);
      std::string names = names_of(nodes, {});
      if (phase_ > 2 && nodes.contains(lead_)) {  // it may have another role later
        names.insert(std::min(names.find(' '), names.size()), " " + letter_of(lead_));
      }
      text += (phase_ <= 2 ? "the " : "") + names;
    } else if (port_end != std::string_view::npos && word.rfind(':', port_end) < port_end) {
      text.append("its address").append(word.substr(port_end + 1));
    } else {
      text += word;
    }
    if (sentence.starts_with(' ')) {
      text += ' ';
      sentence.remove_prefix(1);
    }
  }
  return text;
}

std::vector<StepsText::Line> StepsText::joined_lines_of(const Scene& scene) const {
  std::vector<SceneRow> rows;
  for (SceneRow row : scene.rows) {
    row.facts.clear();
    add_row(rows, std::move(row));
  }
  std::vector<Line> lines;
  for (const SceneRow& row : rows) {
    const std::string to = row.to.empty() ? "" : " → " + names_of(row.to, row.receiver);
    lines.push_back({names_of(row.from, row.sender) + to, row.name, with_roles(row.remark)});
  }
  return lines;
}

std::vector<StepsText::Line> StepsText::lines_of(const Scene& scene) {
  StepsText text;
  text.phase_ = scene.phase;
  text.is_leaderless_ = scene.is_leaderless;
  text.lead_ = scene.lead;
  text.first_lead_ = scene.lead == 0 ? scene.asked : scene.lead;
  return text.joined_lines_of(scene);
}

std::string StepsText::rows_of(const Scene& scene) const {
  std::string text;
  for (const Line& line : joined_lines_of(scene)) {
    text += wrapped("  ", line.nodes + ": " + line.name, 4, columns_max);
    text += line.remark.empty() ? "" : wrapped("      ", line.remark, 6, columns_max);
  }
  Scene without_copies{.title = {}, .syncs = scene.syncs};
  for (const SceneRow& row : scene.rows) {
    if (row.to.empty() && row.messages > 0) {
      return text;  // how many ask each other, and how often, is left to chance
    }
    without_copies.messages += row.messages - row.resent;
  }
  return scene.has_cost ? text + "  cost: " + cost_text(without_copies) + "\n" : text;
}

std::string StepsText::of(const Scene& scene) {
  const bool is_own_act = scene.kind == Scene::Kind::operation || scene.kind == Scene::Kind::fault;
  if (!has_begun_ && !is_own_act) {
    lead_ = scene.lead == 0 ? lead_ : scene.lead;
    return {};
  }
  std::string text;
  if (scene.kind == Scene::Kind::operation && scene.lead != 0) {
    lead_ = scene.lead;
    is_leaderless_ = scene.is_leaderless;
  }
  if (!std::exchange(has_begun_, true)) {
    phase_ = scene.phase;
    first_lead_ = lead_;
    text = std::string{phase_words(phase_).title} + "\n";
  }
  if (scene.kind == Scene::Kind::leader) {
    const std::string name = with_roles(fmt::format("node {}", scene.lead));
    const bool stays = std::exchange(lead_, scene.lead) == scene.lead;
    return "\n" + name + (stays ? " is elected again\n" : " becomes the leader\n");
  }
  if (scene.kind != Scene::Kind::operation) {
    const bool has_nodes = scene.kind != Scene::Kind::notice;  // it may have a client's text
    return text + "\n" +
           wrapped("", has_nodes ? with_roles(scene.title) : scene.title, 2, columns_max) +
           rows_of(scene);
  }
  // The title is the same in all phases, so that diff keeps the operations side by side.
  const std::string transport = scene.transport.empty() ? "" : " (over " + scene.transport + ")";
  text += "\n" + wrapped("", scene.title + transport, 4, columns_max);
  if (phase_ > 2 && scene.first_asked != 0) {
    text += "  client → " + names_of({scene.first_asked}, {}) + ": request\n";
  }
  return text + rows_of(scene);
}

}  // namespace kv::logs
