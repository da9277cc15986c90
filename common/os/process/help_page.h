// The text of --help: the purpose, the usage, and the flags by topic, within 100 columns or the
// width of a narrower terminal.
#pragma once

#include <cstddef>
#include <string>
#include <vector>

namespace kv::host {

class HelpPage {
 public:
  static constexpr std::size_t columns_max = 100;

  /// Each line of `purpose` is wrapped alone. An indented one is a list, and breaks at its commas.
  HelpPage(std::string program, std::string purpose);

  /// `usage`: as in the usage line, such as `[FILE...]`.
  void add_argument(const std::string& shape, const std::string& usage, const std::string& help);
  /// `value`: `SHAPE=default`, `SHAPE`, or empty for a switch.
  void add_flag(const std::string& name, const std::string& value, const std::string& help);

  /// For the flags that follow. Empty: they have no topic.
  void set_topic(const std::string& heading);
  // Both need a flag that was added.
  void show_first(const std::string& name);
  void hide(const std::string& name);

  /// Flags without a topic stand first, unless others are shown first: then they stand last.
  /// `window_columns` is 0 if the text is not for a terminal.
  std::string text(std::size_t window_columns) const;

 private:
  struct Entry {
    std::string name;
    std::string value;
    std::string help;
    std::string topic = {};
  };

  std::vector<Entry>::iterator find_flag(const std::string& name);
  static std::string section(const std::string& heading, const std::vector<Entry>& entries,
                             std::size_t columns);
  std::vector<Entry> flags_of(const std::string& topic) const;

  const std::string purpose_;
  std::string usage_;
  std::string topic_;
  std::vector<std::string> topics_;  // in the order of their first use
  std::vector<Entry> arguments_;
  std::vector<Entry> flags_;
  std::vector<std::string> first_;
};

}  // namespace kv::host
