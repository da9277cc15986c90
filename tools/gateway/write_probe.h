// Finds out whether etcd accepts a gateway's writes. etcd's status says nothing about permissions,
// a quota that has raised no alarm yet, or a leader that can't commit.
//
// The probe is a transaction with a put in the branch that is never taken. etcd checks, logs and
// applies it as a write, but it changes no key and no revision.
#pragma once

#include <optional>
#include <string>

#include "common/kv/server_health.h"
#include "tools/gateway/etcd.h"

namespace kv::etcd {

/// Use it from the thread of its Etcd. Destroy it only when no call is open.
class WriteProbe {
 public:
  static constexpr Duration pause = std::chrono::seconds{1};

  /// `prefix` ends with a slash. Writes count as failing once probes have failed for `timeout`.
  WriteProbe(Etcd& etcd, const std::string& prefix, Duration timeout);

  /// Sends a probe if one is due. Call it several times a second.
  void tick();
  /// By etcd's status and the probes. It is unhealthy until the first probe has succeeded.
  ServerHealth health() const;
  /// Whether the trouble is more than a start or an election.
  bool is_lasting() const;

 private:
  void on_answer(Instant sent, const Response& response);
  void probe_reads();
  bool has_lasting_outage() const;

  Etcd& etcd_;
  const Txn probe_;
  const Duration timeout_;
  Instant next_probe_{};
  Instant last_answered_{};  // when the newest probe with an answer was sent
  std::optional<Instant> failing_since_;
  std::optional<std::string> why_refused_;
  std::optional<std::string> why_failing_;
  bool has_succeeded_ = false;
  bool may_read_ = false;  // while writes are refused
};

}  // namespace kv::etcd
