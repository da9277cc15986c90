// Conditions and writes that Node::commit() executes at one moment. If all conditions hold, the
// writes happen in their order. Otherwise nothing happens, and the status is `conflict`.
//
//   const Reply lock = node->commit(Transaction{}.if_absent("lock").put("lock", "me")
//                                                .expire_after(std::chrono::seconds{10}));
//   node->commit(Transaction{}.if_revision("lock", lock.revision).put("colour", "red"));
#pragma once

#include <chrono>
#include <cstdint>
#include <string_view>

#include "common/kv/command.h"

namespace quintet {

/// It copies its arguments. It may have 1,024 conditions and writes, with 4 MiB in all. Beyond
/// that, or after a wrong argument, commit() answers `bad_request`.
class Transaction {
 public:
  Transaction();

  Transaction& if_absent(std::string_view key);
  Transaction& if_value(std::string_view key, std::string_view value);
  /// The key exists, and has the revision that read() or commit() gave.
  Transaction& if_revision(std::string_view key, kv::Revision revision);
  /// The key is as Node::read() found it, present or absent. A change that was undone counts too.
  Transaction& if_unchanged(std::string_view key, const kv::Reply& read);

  Transaction& put(std::string_view key, std::string_view value);
  Transaction& erase(std::string_view key);
  /// All keys that it puts expire so long after the commit, by the cluster's clock.
  Transaction& expire_after(std::chrono::milliseconds time);

  /// With an ID it is executed once, however often and at whichever node it is committed. So it is
  /// safe to repeat after `unknown`. `client` has 1 to 64 bytes, and is new at each start of the
  /// program. `sequence` counts that client's transactions from 1.
  Transaction& id(std::string_view client, std::uint64_t sequence);

 private:
  friend class Node;

  Transaction& refuse(const char* why);

  kv::Command batch_;
  const char* refusal_ = nullptr;  // of the first wrong argument
};

}  // namespace quintet
