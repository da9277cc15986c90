// Computes what a command does, as a pure function of the command, the items and the time.
//
// It changes nothing itself. The caller commits the changes: a store at once, two-phase commit
// after all replicas have promised them. An expired item counts as absent, and a command that meets
// one erases it. So even a read can have changes, and its reply is valid only if they are
// committed.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "common/kv/command.h"
#include "common/kv/items/items.h"
#include "common/kv/program.h"
#include "common/store/commands/workspace.h"

namespace kv {

struct Plan {
  Reply reply;
  Changes changes;
};

/// refusal_of() must accept `command`.
Plan execute(const Command& command, Items& items, const Basis& basis);

/// Executes many commands on the same items. It keeps its memory, so a short command allocates
/// nothing.
class Executor {
 public:
  using Edits = commands::Workspace::Edits;

  explicit Executor(Items& items, Edits edits = Edits::copied)
      : items_(items), workspace_(items, {}, commands::Workspace::Location::store, edits) {}

  /// A store passes these if its requests take effect as they end. Their basis must have the time.
  struct Shortcuts {
    /// See Workspace::hand_over().
    CommitRequest commit;
    /// May execute a request itself, and append its answer. Returns the bytes that it has touched,
    /// or 0. It is not called if a request could meet a reservation, or find the store full.
    std::function<std::size_t(const Request&, Bytes& answers)> write_in_place;
  };

  /// The plan has only the changes that took no shortcut.
  Plan execute(const Command& command, const Basis& basis, const Shortcuts* shortcuts = nullptr);
  /// Executes a request outside a program, and appends its answer. The basis must have the time,
  /// and no reservations. Returns the changes that `commit` has not taken; it may be empty.
  Changes execute_request(const Request& request, const Basis& basis, const CommitRequest& commit,
                          Bytes& answers);
  /// The units of commands::Budget that the last command's program has spent.
  std::uint64_t work() const { return work_; }
  /// See Workspace::restart().
  void want_notices(bool wants) { wants_notices_ = wants; }

 private:
  Reply run_program(const Command& command, const Shortcuts* shortcuts);
  std::uint64_t run_requests(const Program& program, Verb verb, const Shortcuts* shortcuts);
  bool write_in_place(const Shortcuts& shortcuts);
  void move_answer_to(Bytes& answers);
  void drop_absent_pages(Changes& changes);
  void trim();

  Items& items_;
  commands::Workspace workspace_;
  bool wants_notices_ = true;
  std::uint64_t work_ = 0;
  Request request_;
  std::vector<ByteView> words_;
  Bytes answer_;
  Bytes answers_;
};

/// The owners (stored_key.h) of all entries that `command` may read or write: sorted, each once.
/// The empty key stands for all keys. Totals are not covered, since they are only reported.
std::vector<std::string> owners_of(const Command& command);

}  // namespace kv
