// The store's RPC methods, declared once for client and server. The Reply tells what the store
// found. The call's Code only tells about the call.
#pragma once

#include <algorithm>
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

/// The method that verb_table declares for `verb`. `Ask` must fit the verb's arguments.
template <typename Ask, typename Answer = Reply>
constexpr Method<Ask, Answer> method_of(Verb verb) {
  return {.id = spec_of(verb).method.id,
          .name = spec_of(verb).method.name,
          .safety = changes_something(verb) ? Safety::once : Safety::idempotent};
}

inline constexpr auto kv_get = method_of<Get>(Verb::get);
inline constexpr auto kv_put = method_of<Put>(Verb::put);
inline constexpr auto kv_delete = method_of<Erase>(Verb::erase);
inline constexpr auto kv_cas = method_of<CompareAndSet>(Verb::compare_and_set);
inline constexpr auto kv_batch = method_of<Batch>(Verb::batch);
inline constexpr auto kv_scan = method_of<ScanRequest, KeyPage>(Verb::scan);
inline constexpr Method<WatchRequest, WatchReply> kv_watch{
    .id = 22, .name = "kv.watch", .safety = Safety::idempotent};

static_assert(!std::ranges::contains(verb_table, kv_watch.id,
                                     [](const VerbSpec& spec) { return spec.method.id; }),
              "kv.watch has this ID");

}  // namespace kv::rpc
