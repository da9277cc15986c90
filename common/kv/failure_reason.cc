#include "common/kv/failure_reason.h"

#include <string>

#include "common/core/lasting.h"
#include "common/core/result.h"
#include "common/kv/repeated_refusal.h"

namespace kv {
namespace {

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

const FailureCategory& failure_category() {
  static const Lasting<FailureCategory> category;
  return *category;
}

}  // namespace

Error error_of(FailureReason reason, std::string_view subject) {
  return {std::string{subject} + words_of(reason), reason};
}

std::error_code make_error_code(FailureReason reason) {
  return reason == FailureReason::other
             ? std::error_code{}
             : std::error_code{static_cast<int>(reason), failure_category()};
}

FailureReason reason_of(std::error_code code) {
  return code.category() == failure_category() ? static_cast<FailureReason>(code.value())
                                               : FailureReason::other;
}

FailureReason reason_in(std::string_view sentence) {
  for (const FailureWording& wording : failure_wordings) {
    if (has_wording(sentence, wording)) {
      return wording.reason;
    }
  }
  return sentence == why_refusal_is_repeated ? FailureReason::store_is_full : FailureReason::other;
}

}  // namespace kv
