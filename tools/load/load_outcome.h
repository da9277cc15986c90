// The results of a load run.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "common/core/bytes.h"
#include "common/kv/command.h"
#include "common/wire/json_object.h"
#include "tools/load/histogram/load_histogram.h"
#include "tools/load/load_target.h"

namespace kv::load {

struct Outcome {
  std::uint64_t ops = 0;         // correct answers; the latencies are theirs
  std::uint64_t errors = 0;      // wrong answers, or none
  std::uint64_t unanswered = 0;  // errors without any answer
  /// Open loop: requests that were due, but no client was free until the end.
  std::uint64_t not_started = 0;
  std::uint64_t retransmissions = 0;  // UDP; for recorded runs: repeated attempts
  std::uint64_t unsolicited = 0;      // answers that match no request; UDP: also late ones
  std::uint64_t reconnects = 0;       // TCP
  // Parts of `errors`, by the answer in the line protocol or over RPC. For a recorded run, `ops`
  // are all operations with a definite answer, and these are the others:
  std::uint64_t aborted = 0;      // certainly not executed
  std::uint64_t unavailable = 0;  // certainly not executed
  std::uint64_t unknown = 0;      // it is not known whether it was executed
  // For the end of a recorded run only: keys that were read at a target.
  std::uint64_t read_back = 0;
  std::uint64_t read_back_failed = 0;
  double seconds = 0;  // from the first request to the last answer
  double busy = 0;     // how much of one core the generator used: near 1, it is the bottleneck
  Histogram latency;
  std::optional<std::string> first_error;  // for people
  bool history_lost = false;               // some of it could not be written

  void count_error(std::uint64_t times, std::string why);
  void count_wrong_answer(ByteView got, ByteView wanted);
  /// The same for a raw answer. In the line protocol, its status is counted too.
  void count_wrong_answer(Dialect dialect, ByteView got, ByteView wanted);
  /// Counts the kind of an error.
  void count_status(Status status);

  /// From `seconds` to `errors`, with the latencies.
  void add_to(wire::JsonObject& json) const;
};

}  // namespace kv::load
