#include "common/os/process/help_page.h"

#include <algorithm>
#include <iterator>
#include <sstream>
#include <string_view>
#include <utility>

#include "common/core/check.h"
#include "common/core/text/wrapping.h"
#include "common/core/transformed.h"

namespace kv::host {
namespace {

constexpr std::size_t help_column = 32;
constexpr std::size_t columns_least = 60;

std::string wrapped_purpose(const std::string& purpose, std::size_t columns) {
  std::string text;
  std::istringstream lines{purpose};
  for (std::string line; std::getline(lines, line);) {
    const std::size_t indent = std::min(line.find_first_not_of(' '), line.size());
    text += wrapped(line.substr(0, indent), line.substr(indent), indent, columns,
                    indent > 0 ? ", " : " ");
  }
  return text;
}

}  // namespace

HelpPage::HelpPage(std::string program, std::string purpose)
    : purpose_(std::move(purpose)), usage_(std::move(program) + " [OPTIONS]") {}

void HelpPage::add_argument(const std::string& shape, const std::string& usage,
                            const std::string& help) {
  arguments_.push_back({.name = shape, .value = {}, .help = help});
  usage_ += " " + usage;
}

void HelpPage::add_flag(const std::string& name, const std::string& value,
                        const std::string& help) {
  flags_.push_back({.name = name, .value = value, .help = help, .topic = topic_});
}

void HelpPage::set_topic(const std::string& heading) {
  topic_ = heading;
  if (!heading.empty() && std::ranges::find(topics_, heading) == topics_.end()) {
    topics_.push_back(heading);
  }
}

std::vector<HelpPage::Entry>::iterator HelpPage::find_flag(const std::string& name) {
  const auto flag = std::ranges::find(flags_, name, &Entry::name);
  check(flag != flags_.end());
  return flag;
}

void HelpPage::show_first(const std::string& name) {
  if (std::ranges::find(first_, find_flag(name)->name) == first_.end()) {
    first_.push_back(name);
  }
}

void HelpPage::hide(const std::string& name) {
  flags_.erase(find_flag(name));
  std::erase(first_, name);
}

std::string HelpPage::section(const std::string& heading, const std::vector<Entry>& entries,
                              std::size_t columns) {
  std::string text = entries.empty() ? "" : "\n" + heading + ":\n";
  for (const Entry& entry : entries) {
    std::string head = "  " + entry.name + (entry.value.empty() ? "" : " " + entry.value);
    if (head.size() >= help_column) {
      text.append(head).append("\n");
      head.clear();
    }
    head.append(help_column - head.size(), ' ');
    text += wrapped(head, entry.help, help_column, columns);
  }
  return text;
}

std::vector<HelpPage::Entry> HelpPage::flags_of(const std::string& topic) const {
  std::vector<Entry> entries;
  std::ranges::copy_if(flags_, std::back_inserter(entries), [&](const Entry& flag) {
    return flag.topic == topic && std::ranges::find(first_, flag.name) == first_.end();
  });
  return entries;
}

std::string HelpPage::text(std::size_t window_columns) const {
  const std::size_t columns =
      window_columns == 0 ? columns_max : std::clamp(window_columns, columns_least, columns_max);
  std::vector<Entry> common = transformed(first_, [this](const std::string& name) {
    return *std::ranges::find(flags_, name, &Entry::name);
  });
  std::vector<Entry> others = flags_of({});
  others.push_back({.name = "-h,--help", .value = {}, .help = "print this and exit"});
  others.push_back({.name = "--version", .value = {}, .help = "print the version and exit"});

  constexpr std::string_view label = "Usage: ";
  std::string page = wrapped_purpose(purpose_, columns) +
                     wrapped(std::string{label}, usage_, label.size(), columns);
  page += section("Arguments", arguments_, columns);
  page +=
      common.empty() ? section("Flags", others, columns) : section("Common flags", common, columns);
  for (const std::string& topic : topics_) {
    page += section(topic, flags_of(topic), columns);
  }
  return common.empty() ? page : page + section("Other flags", others, columns);
}

}  // namespace kv::host
