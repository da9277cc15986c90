// The store's RPC methods, declared once for client and server. The Reply tells what the store
// found. The call's Code only tells about the call.
#pragma once

#include <string>
#include <vector>

#include "common/kv/command.h"
#include "common/kv/program.h"
#include "common/store/changes/watch.h"
#include "phase2_rpc/method.h"

namespace kv::rpc {

// The fields of a request have the same names as in Command. So `Put::fields(command, visit)`
// visits the fields that a Put sends.

void visit_wants_revision(auto& self, auto& visit) {
  if (!ends_here(self, !self.wants_revision)) {
    visit("wants_revision", self.wants_revision);
  }
}

struct Get {
  std::string key;
  bool wants_revision = false;

  static void fields(auto& self, auto& visit) {
    visit("key", self.key);
    visit_wants_revision(self, visit);
  }
};

struct Put {
  std::string key;
  std::string value;
  std::uint64_t lives_ms = 0;  // 0: for ever
  bool wants_revision = false;

  static void fields(auto& self, auto& visit) {
    visit("key", self.key);
    visit("value", self.value);
    visit("lives_ms", self.lives_ms);
    visit_wants_revision(self, visit);
  }
};

struct Erase {
  std::string key;
  bool wants_revision = false;

  static void fields(auto& self, auto& visit) {
    visit("key", self.key);
    visit_wants_revision(self, visit);
  }
};

struct CompareAndSet {
  std::string key;
  std::string expected;
  std::string value;
  bool wants_revision = false;

  static void fields(auto& self, auto& visit) {
    visit("key", self.key);
    visit("expected", self.expected);
    visit("value", self.value);
    visit_wants_revision(self, visit);
  }
};

struct Batch {
  std::vector<Guard> guards;
  std::vector<Write> writes;
  bool wants_revision = false;
  std::uint64_t lives_ms = 0;  // of the values that it writes; 0: for ever

  static void fields(auto& self, auto& visit) {
    visit("guards", self.guards);
    visit("writes", self.writes);
    if (ends_here(self, self.lives_ms == 0)) {
      return visit_wants_revision(self, visit);
    }
    visit("wants_revision", self.wants_revision);
    visit("lives_ms", self.lives_ms);
  }
};

struct ScanRequest {
  std::string prefix;
  std::uint64_t from = 0;  // 0: the beginning; else `next` of the page before, from any replica

  static void fields(auto& self, auto& visit) {
    visit("prefix", self.prefix);
    visit("from", self.from);
  }
};

inline constexpr Method<Get, Reply> kv_get{
    .id = 16, .name = "kv.get", .safety = Safety::idempotent};
inline constexpr Method<Put, Reply> kv_put{.id = 17, .name = "kv.put", .safety = Safety::once};
inline constexpr Method<Erase, Reply> kv_delete{
    .id = 18, .name = "kv.delete", .safety = Safety::once};
inline constexpr Method<CompareAndSet, Reply> kv_cas{
    .id = 19, .name = "kv.cas", .safety = Safety::once};
inline constexpr Method<Batch, Reply> kv_batch{
    .id = 20, .name = "kv.batch", .safety = Safety::once};
inline constexpr Method<ScanRequest, KeyPage> kv_scan{
    .id = 21, .name = "kv.scan", .safety = Safety::idempotent};
inline constexpr Method<WatchRequest, WatchReply> kv_watch{
    .id = 22, .name = "kv.watch", .safety = Safety::idempotent};

}  // namespace kv::rpc
