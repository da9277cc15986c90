// Collects ForeignWrites from the log lines of one run's servers.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "tools/logs/foreign_writes.h"
#include "tools/logs/model/event.h"

namespace kv::logs {

class ForeignWriteReader {
 public:
  /// One write of any key, and without an end, stands for all further ones.
  static constexpr std::size_t writes_max = 100'000;

  struct Found {
    Micros logged_at = 0;
    ForeignWrite write;
    bool was_refused = false;
  };

  /// For a `request` that writes. `write` has its verb and key, and says whom it concerns.
  void request(Micros at, std::uint32_t node, ForeignWrite write, std::string_view fields);
  /// For all other lines. Each server's lines must come in their order.
  void line(Micros at, std::uint32_t node, Event event, std::string_view fields);

  const std::vector<Found>& found() const { return found_; }

 private:
  using Name = std::pair<std::uint32_t, std::string>;  // the node; the operation or the span

  void begin(Micros at, const Name& name, ForeignWrite write);
  void end(Micros at, const Name& name, std::string_view result);

  std::vector<Found> found_;
  std::multimap<Name, std::size_t> open_;  // indexes of found_
};

}  // namespace kv::logs
