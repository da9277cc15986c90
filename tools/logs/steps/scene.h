// A scene is one block of the text that `quintet run` shows: an operation with its messages, an
// election, or one sentence about a fault.
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "tools/logs/log_time.h"

namespace kv::logs {

/// Node 0 is the client.
using NodeSet = std::set<std::uint32_t>;

/// The facts of a reply that its receiver did not wait for.
inline constexpr std::string_view late_facts = "late";

/// Messages of one name from or to one node, or a step that nodes take alone.
struct SceneRow {
  Micros at = 0;
  NodeSet from;
  NodeSet to{};  // empty: it is no message
  std::string name;
  std::string facts{};        // what differs from run to run: "slot 2, ballot 2.5.1"
  std::string remark{};       // what the step means
  std::string_view source{};  // the rule's place in its paper
  // The roles of the nodes that don't lead. Empty: the phase's usual one.
  std::string_view sender{};
  std::string_view receiver{};
  std::string round{};         // its ballot, term or transaction
  std::uint32_t messages = 0;  // between replicas
  std::uint32_t resent = 0;    // of those
};

struct Scene {
  enum class Kind : std::uint8_t { operation, messages, fault, role, leader, notice };

  Kind kind = Kind::operation;
  Micros at = 0;
  std::uint32_t phase = 0;
  std::string title;         // "PUT colour blue"; or the sentence
  std::string postscript{};  // of a sentence, for the terminal only: ", in term 2"
  std::uint32_t lead = 0;    // the leader or coordinator; 0: not known
  std::vector<SceneRow> rows{};

  // Of an operation:
  std::string transport{};        // "TCP"
  std::uint32_t first_asked = 0;  // the first node that got its request; 0: none did
  std::uint32_t asked = 0;        // the node that its client asked last
  bool writes = false;
  bool is_leaderless = false;  // Paxos with --leader none
  bool has_succeeded = false;  // its client has the store's answer
  bool is_usual = false;       // it succeeded, all replicas answered, and nothing was sent twice
  bool has_cost = false;       // the logs have its steps
  std::uint32_t messages = 0;  // between replicas, and caused by it
  std::uint32_t syncs = 0;
};

/// Adds the row, or joins it with an earlier one that has the same words and one end in common.
void add_row(std::vector<SceneRow>& rows, SceneRow row);

}  // namespace kv::logs
