// INFO, and the other commands that ask what kind of server this is. A field that Quintet does not
// count is left out, because a 0 would mislead.
#include <algorithm>
#include <array>
#include <charconv>
#include <utility>

#include "common/dialects/command_table.h"

namespace kv::dialects {
namespace {

/// The sections of INFO: those that Redis has in its order, then any others.
class InfoSections {
 public:
  InfoSections() {
    for (const char* const name : {"Server", "Clients", "Memory", "Persistence", "Stats",
                                   "Replication", "CPU", "Cluster", "Keyspace"}) {
      sections_.emplace_back(name, "");
    }
  }

  /// The following fields go into this section.
  void open(ByteView name) {
    const auto found = std::ranges::find(sections_, name, &Section::first);
    current_ = static_cast<std::size_t>(found - sections_.begin());
    if (found == sections_.end()) {
      sections_.emplace_back(name, "");
    }
    if (std::string& text = sections_[current_].second; text.empty()) {
      text.append("# ").append(name).append("\r\n");
    }
  }
  void add(ByteView field, ByteView value) {
    sections_[current_].second.append(field).append(":").append(value).append("\r\n");
  }
  void add(ByteView field, std::uint64_t value) { add(field, std::to_string(value)); }
  /// See Server::info.
  void add_lines(ByteView lines) {
    while (!lines.empty()) {
      const ByteView line = lines.substr(0, lines.find("\r\n"));
      lines.remove_prefix(std::min(line.size() + 2, lines.size()));
      if (line.starts_with("# ")) {
        open(line.substr(2));
      } else if (!line.empty()) {
        sections_[current_].second.append(line).append("\r\n");
      }
    }
  }

  /// Of the sections that the request names.
  std::string text_for(const commands::Call& call) const {
    const auto is_asked = [&call](std::string_view name) {
      return std::any_of(call.words.begin() + 1, call.words.end(), [name](ByteView word) {
        return word.size() == name.size() && commands::in_small_letters(word) == name;
      });
    };
    const bool wants_all =
        call.size() == 1 || is_asked("all") || is_asked("default") || is_asked("everything");
    std::string chosen;
    for (const auto& [name, text] : sections_) {
      if (!text.empty() && (wants_all || is_asked(commands::in_small_letters(name)))) {
        chosen.append(chosen.empty() ? "" : "\r\n").append(text);
      }
    }
    return chosen;
  }

 private:
  using Section = std::pair<std::string, std::string>;  // its name, and its text with the heading

  std::vector<Section> sections_;
  std::size_t current_ = 0;
};

void add_store_fields(const Totals& totals, InfoSections& sections) {
  sections.open("Memory");
  sections.add("used_memory", totals.memory_bytes);
  sections.add("used_memory_human", human_bytes(totals.memory_bytes));
  sections.add("used_memory_dataset", totals.used_bytes);
  sections.add("number_of_cached_scripts", totals.scripts);
  sections.open("Keyspace");
  for (unsigned database = 0; database < databases; ++database) {
    if (totals.keys[database] > 0) {
      sections.add("db" + std::to_string(database),
                   "keys=" + std::to_string(totals.keys[database]) +
                       ",expires=" + std::to_string(totals.expiring[database]) + ",avg_ttl=0");
    }
  }
}

void info(DoorCall& call) {
  const ServerHealth health = call.server.health();
  InfoSections sections;
  sections.open("Server");
  sections.add("redis_version", redis_version);
  sections.add("quintet_version", call.server.version);
  sections.add("redis_mode", "standalone");
  sections.open("Persistence");
  sections.add("loading", "0");
  sections.open("Replication");
  sections.add("role", health.offer == ServerHealth::Offer::writes ? "master" : "slave");
  sections.add("connected_slaves", "0");
  sections.add("quintet_health", health.why.value_or("ok"));
  sections.open("Cluster");
  sections.add("cluster_enabled", "0");
  if (!health.is_out) {  // the store would refuse, and an operator needs the rest
    add_store_fields(call.items.totals(), sections);
  }
  // Last, because redis-cli takes the first field that begins with `used_memory`.
  sections.add_lines(call.server.info());
  call.answer(sections.text_for(call));
}

/// As a Redis that has never written a dump file: the time of its start.
void lastsave(DoorCall& call) {
  call.out.integer(static_cast<std::int64_t>(call.server.started_s));
}

/// Libraries take exactly this error to mean that every server has all keys.
void refuse_cluster(commands::Call& call) {
  call.out.error("ERR This instance has cluster support disabled");
}

void module_list(commands::Call& call) {
  call.out.array(0);
}

void acl_whoami(commands::Call& call) {
  call.out.bulk("default");
}

}  // namespace

std::string human_bytes(std::uint64_t bytes) {
  constexpr std::string_view units = "KMGTPE";
  if (bytes < 1024) {
    return std::to_string(bytes) + "B";
  }
  double amount = static_cast<double>(bytes) / 1024;
  std::size_t unit = 0;
  while (amount >= 1024) {
    amount /= 1024;
    ++unit;
  }
  std::array<char, 16> text{};
  const auto written =
      std::to_chars(text.data(), text.data() + text.size(), amount, std::chars_format::fixed, 2);
  return std::string{text.data(), written.ptr} + units[unit];
}

std::vector<commands::CommandInfo> info_commands() {
  using enum commands::Access;
  return {
      {"info", -1, at_door<info>, server},
      {"lastsave", 1, at_door<lastsave>, server},
      {"cluster", -2, refuse_cluster, server},
      {"module", -2, nullptr, server},
      {"module|help", 2, help, server},
      {"module|list", 2, module_list, connection},
      {"acl", -2, nullptr, server},
      {"acl|help", 2, help, server},
      {"acl|whoami", 2, acl_whoami, connection},
  };
}

}  // namespace kv::dialects
