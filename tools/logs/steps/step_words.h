// What each claim means, for a student. All words of the rows of the five phases are here.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "tools/logs/steps/scene.h"

namespace kv::logs {

/// Its claims in words. Those with the same words share a row.
std::vector<SceneRow> rows_of(const Scene& scene);
/// The same without what differs from run to run. So a late reply joins the others.
std::vector<SceneRow> rows_without_facts(const Scene& scene);

/// For a claim that stands alone, such as a malformed packet.
std::string sentence_of(const Claim& claim);

/// A key or value, with escapes only for what is not printable.
std::string as_typed(std::string_view bytes);

struct PhaseWords {
  std::string_view title;
  std::string_view lead;  // what the node is called that asks the others
};
const PhaseWords& phase_words(std::uint32_t phase);

}  // namespace kv::logs
