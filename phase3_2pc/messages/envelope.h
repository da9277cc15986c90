// How messages and records are encoded. Each begins with one byte for its kind. Most are lists, so
// that all transactions of a turn share one message or one record.
#pragma once

#include <optional>
#include <utility>

#include "common/core/check.h"
#include "common/core/varint.h"
#include "phase3_2pc/messages/transaction.h"

namespace kv::two_phase {

/// Every message starts with the sender's state: its coordinator's boot and mark, its Lamport
/// clock, and its member list. All its transactions before the mark are finished at all members.
struct Header {
  std::uint64_t boot = 0;
  std::uint64_t mark_boot = 0;  // everything before (mark_boot, mark_sequence) is finished
  std::uint64_t mark_sequence = 0;
  std::uint64_t clock = 0;
  std::uint64_t list = 0;  // the version of the list: see MemberChanges
  // From feature level 2 on; see SharedRounds:
  std::uint64_t round = 0;  // the sender's last shared round; 0: it does not agree to share
  bool has_writes = false;  // its clients write, so it sends forwards in the next round

  static void fields(auto& self, auto& visit) {
    visit("boot", self.boot);
    visit("mark_boot", self.mark_boot);
    visit("mark_sequence", self.mark_sequence);
    visit("clock", self.clock);
    visit("list", self.list);
    if (!ends_here(self, self.round == 0)) {
      visit("round", self.round);
      visit("has_writes", self.has_writes);
    }
  }
};

enum class MessageKind : std::uint8_t {
  prepare = 1,
  vote,
  decide,
  ack,
  inquire,
  forward,
  forward_reply,
  heartbeat,
  durable,
  // These are about the members. Nodes that are not members send and receive them too:
  proposal,
  promise,
  list_news,
  snapshot_chunk,
  snapshot_ack,
  lease_request,
  lease_grant,
};

/// The body of prepare, vote, decide, ack, inquire, forward and forward_reply.
template <typename Item>
struct ListMessage {
  Header header;
  std::vector<Item> items;

  static void fields(auto& self, auto& visit) {
    visit("header", self.header);
    visit("items", self.items);
  }
};

/// A coordinator sends this to itself, after its records. It means that everything up to this flush
/// is on disk.
struct Durable {
  std::uint64_t boot = 0;
  std::uint64_t flush = 0;

  static void fields(auto& self, auto& visit) {
    visit("boot", self.boot);
    visit("flush", self.flush);
  }
};

template <typename Item>
struct ListRecord {
  std::vector<Item> items;

  static void fields(auto& self, auto& visit) { visit("items", self.items); }
};

/// The items of a ListRecord. The host has verified its checksum, so a record that can't be decoded
/// was written wrongly.
template <typename Item>
std::vector<Item> items_of(ByteView record) {
  auto list = wire::decode<ListRecord<Item>>(record);
  check(list.has_value());
  return std::move(list->items);
}

template <typename Kind, typename Body>
Bytes encode_as(Kind kind, const Body& body) {
  Bytes bytes(1, static_cast<char>(kind));
  wire::encode_to(body, bytes);
  return bytes;
}

/// Appends an encoded element to a list, so that each element is encoded only once.
template <typename Item>
void append_item(Bytes& list, const Item& item) {
  wire::FieldWriter{list}("item", item);
}
inline void append_item(Bytes& list, const Transaction& transaction) {
  if (transaction.encoded.empty()) {
    wire::FieldWriter{list}("item", transaction);
  } else {
    write_string(list, transaction.encoded);
  }
}

/// A ListMessage whose items are still encoded.
struct ListView {
  Header header;
  ByteView items;  // each with its length: see read_string()
};
/// Returns nothing if the header is malformed, or an item is truncated.
std::optional<ListView> list_in(ByteView body);

}  // namespace kv::two_phase
