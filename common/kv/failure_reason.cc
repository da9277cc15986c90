#include "common/kv/failure_reason.h"

#include <cerrno>
#include <cstring>
#include <string>
#include <utility>

#include "common/core/lasting.h"
#include "common/core/result.h"

namespace kv {
namespace {

constexpr std::pair<FailureReason, int> system_errors[] = {
    {FailureReason::connection_refused, ECONNREFUSED},
    {FailureReason::address_is_taken, EADDRINUSE},
    {FailureReason::address_is_foreign, EADDRNOTAVAIL},
};

bool has_wording(std::string_view sentence, const FailureWording& wording) {
  switch (wording.part) {
    case FailureWording::whole:
      return sentence == wording.words;
    case FailureWording::start:
      return sentence.starts_with(wording.words);
    case FailureWording::end:
      return sentence.ends_with(wording.words);
    case FailureWording::anywhere:
      return sentence.contains(wording.words);
  }
  return false;
}

struct FailureCategory final : std::error_category {
  const char* name() const noexcept override { return "quintet"; }
  std::string message(int reason) const override {
    return words_of(static_cast<FailureReason>(reason));
  }
};

}  // namespace

std::error_code make_error_code(FailureReason reason) {
  static const Lasting<FailureCategory> category;
  return reason == FailureReason::other ? std::error_code{}
                                        : std::error_code{static_cast<int>(reason), *category};
}

Error error_of(FailureReason reason, std::string_view subject) {
  return {std::string{subject} + words_of(reason), reason};
}

FailureReason reason_in(std::string_view sentence) {
  if (sentence.empty()) {
    return FailureReason::other;
  }
  for (const FailureWording& wording : failure_wordings) {
    if (has_wording(sentence, wording)) {
      return wording.reason;
    }
  }
  for (const auto& [reason, number] : system_errors) {
    if (sentence.ends_with(std::strerror(number))) {
      return reason;
    }
  }
  const auto has = [sentence](const char* word) { return sentence.find(word) != sentence.npos; };
  return has("closed") || has("reset") ? FailureReason::connection_ended : FailureReason::other;
}

}  // namespace kv
