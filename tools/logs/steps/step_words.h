// Turns claims (statements that the logs prove) into rows of text for a student. step_words.cc has
// the texts for all five phases.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "tools/logs/steps/scene.h"

namespace kv::logs {

SceneRow row_of(const Claim& claim, const Scene& scene);
/// Returns what a claim is about, such as "slot 2, ballot 2.5.1" or "transaction 4.1.1".
std::string position_text(const Claim& claim, const Scene& scene);
/// Turns the scene's claims into rows. Claims with the same words share a row.
std::vector<SceneRow> rows_of(const Scene& scene);
/// Like rows_of(), but without the details that differ between runs, such as slots, ballots and
/// whether a reply was late. So a late reply shares the row of the other replies.
std::vector<SceneRow> rows_without_facts(const Scene& scene);

/// Returns the sentence for a claim that stands alone, such as a malformed packet.
std::string sentence_of(const Claim& claim);

/// Returns the words and fields of a server's line, if the table of events has a `note` for it.
/// Otherwise the text is empty.
std::string note_of(const Step& step);

/// Formats a key or value. Only unprintable bytes are escaped.
std::string as_typed(std::string_view bytes);

struct PhaseWords {
  std::string_view title;
  std::string_view lead;  // the name of the role that asks the other replicas
};
const PhaseWords& phase_words(std::uint32_t phase);

}  // namespace kv::logs
