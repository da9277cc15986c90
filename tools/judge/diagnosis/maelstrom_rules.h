// Finds output lines that the judge accepts, but that the original Maelstrom test tool would
// reject. Such lines are reported, and don't change the verdict.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <utility>

#include "common/core/ids.h"
#include "tools/maelstrom/message.h"

namespace kv::judge {

class MaelstromRules {
 public:
  struct Line {
    NodeId node;
    std::uint64_t number = 0;
    std::string_view text;  // the line, exactly as the node printed it
  };

  explicit MaelstromRules(std::uint32_t nodes) : nodes_(nodes) {}

  /// Call this for each request that a node gets. Each client numbers its requests from 1.
  void record_request(const maelstrom::Message& request);
  /// Checks one line of a node's output. `message` is the parsed line, or null if the line is
  /// empty.
  void check_line(const Line& line, const maelstrom::Message* message);

  /// For each broken rule, describes the first line that breaks it, and counts the further such
  /// lines. Returns an empty string if no rule is broken.
  std::string report() const;

 private:
  enum class Rule : std::uint8_t {
    empty_line,
    byte_order_mark,
    envelope,
    source,
    destination,
    service_type,
    in_reply_to,
    extra_field,
    whole_number
  };
  struct Breach {
    Rule rule = Rule::empty_line;
    std::string why;
  };
  struct Tally {
    std::string location;
    std::string why;
    std::string excerpt;
    std::uint64_t lines = 0;
    std::pair<NodeId, std::uint64_t> last;  // the node and number of the last line counted
  };

  void count(const Line& line, Breach breach);
  bool exists(std::string_view name) const;
  void check_answer(const Line& line, const maelstrom::Message& answer, std::int64_t last_msg_id);

  const std::uint32_t nodes_;
  std::map<std::string, std::int64_t, std::less<>> last_msg_ids_{{"c0", 1}};  // c0 sends init
  std::map<Rule, Tally> tallies_;
};

}  // namespace kv::judge
