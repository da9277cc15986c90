#include "phase3_2pc/messages.h"

#include "common/core/transformed.h"

namespace kv::two_phase {

std::string text_of(const TxnId& txn) {
  return std::to_string(txn.coordinator.value) + "." + std::to_string(txn.boot) + "." +
         std::to_string(txn.sequence);
}

std::vector<std::string> keys_of(const Transaction& transaction) {
  return transformed(transaction.parts, &Part::key);
}

std::optional<ListView> list_in(ByteView body) {
  const std::optional<ByteView> head = read_string(body);
  const std::optional<Header> header = head ? wire::decode<Header>(*head) : std::nullopt;
  const std::optional<std::uint64_t> count = read_varint(body);
  if (!header || !count) {
    return std::nullopt;
  }
  ByteView rest = body;
  for (std::uint64_t i = 0; i < *count; ++i) {
    if (!read_string(rest)) {
      return std::nullopt;
    }
  }
  return ListView{*header, body.substr(0, body.size() - rest.size())};
}

}  // namespace kv::two_phase
