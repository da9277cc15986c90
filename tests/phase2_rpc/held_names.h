// Host names whose look-up waits, as with a name server that does not answer, and one with two
// addresses.
#pragma once

#include <string>

namespace kv::rpc {

/// While this object exists, looking up its name waits. Then there is no such host. One at a time.
class HeldName {
 public:
  HeldName();
  HeldName(const HeldName&) = delete;
  HeldName& operator=(const HeldName&) = delete;
  ~HeldName();

  const std::string name = "held.invalid";

  /// Until a look-up has begun.
  void wait_until_asked() const;
};

/// The name of a host that is 127.0.0.1 and also 127.0.0.2.
inline constexpr const char* name_of_two_addresses = "two.invalid";
/// The same, but each look-up gives them in the other order.
inline constexpr const char* name_of_rotating_addresses = "rotating.invalid";

}  // namespace kv::rpc
