// What each message and step of the five phases means, for a student. All such words are here.
#pragma once

#include <cstdint>
#include <string_view>

#include "tools/logs/steps/log_window.h"
#include "tools/logs/steps/scene.h"

namespace kv::logs {

enum class StepTopic : std::uint8_t {
  operation,  // for writes
  idle,       // heartbeats and the like: shown only if an operation waited for them
  election,
  members,
  catch_up,
  other,
};

struct StepWords {
  std::uint32_t phase = 0;  // 0: any
  std::string_view key;     // a message's name in the log, or a step's
  StepTopic topic = StepTopic::operation;
  std::string_view name{};  // empty: the key
  std::string_view remark{};
  std::string_view source{};
  std::string_view sender{};  // see SceneRow
  std::string_view receiver{};
};

/// An unknown key has the topic `other`, and no words.
const StepWords& words_for(std::uint32_t phase, std::string_view key);

/// A row without a time and without nodes.
SceneRow row_for(std::uint32_t phase, std::string_view key);
/// `transaction` picks an item of a message of 2PC; empty: its first.
SceneRow row_for(const LoggedMessage& message, std::string_view transaction = {});

/// Whether a message of 2PC has an item about this transaction, or forwards this operation.
bool is_about(const LoggedMessage& message, std::string_view transaction);
bool forwards_operation(const LoggedMessage& message, std::string_view id);

struct PhaseWords {
  std::string_view title;
  std::string_view lead;    // what the node is called that asks the others
  std::string_view others;  // what these are called
};
const PhaseWords& phase_words(std::uint32_t phase);

}  // namespace kv::logs
