// A number that a server reports on /metrics and /status.
#pragma once

#include <cstdint>
#include <string>

namespace kv::host {

struct Metric {
  enum class Kind : std::uint8_t {
    counter,
    gauge,
    histogram,  // a bucket, the sum or the count of a histogram: see the end of its name
  };
  Kind kind = Kind::counter;
  std::string name;
  std::string help;
  std::string label;  // `verb="get"`, or empty; keep metrics with the same name together
  double value = 0;
};

}  // namespace kv::host
