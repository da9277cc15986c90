// The program around the library may have set a locale with a decimal comma, other letters, or
// another order of words. Answers and stored values must not depend on that.
#pragma once

#include <clocale>

namespace kv {

/// While it exists, the C library uses the locale "C" on the calling thread.
class PlainLocale {
 public:
  PlainLocale() = default;
  PlainLocale(const PlainLocale&) = delete;
  PlainLocale& operator=(const PlainLocale&) = delete;
  ~PlainLocale() { uselocale(before_); }

 private:
  static locale_t plain() {
    static const auto locale = newlocale(LC_ALL_MASK, "C", nullptr);
    return locale;
  }

  locale_t before_ = uselocale(plain());
};

}  // namespace kv
