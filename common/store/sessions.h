// Executes each operation once. It keeps the reply to each operation until the client has received
// that reply.
//
// A client's first change opens its session. There is no registration, since the dialects have
// none. So each client needs a name of its own, and a restarted client takes a new name. A session
// ends when its client changed nothing for `idle_max` of log time, or when a limit is reached and
// this client has been idle longest. The store then remembers the name as expired, and refuses its
// operations with "session expired". That is how it tells an expired client from a new one.
//
// This rule has a limit: the list of expired names holds at most `forgotten_max`. An operation is
// executed twice only if it is retried after its session expired and after that many other sessions
// expired too. Bounded memory without registration allows no better rule. (To open sessions only
// for sequence 1 would not help: a retry of sequence 1 is exactly what must not be executed.)
//
// An operation with sequence 0 is a session of its own. Those sessions have a separate table, so
// that a flood of them can't expire clients' sessions.
//
// Reads are not recorded: executing a read again changes nothing, and its second answer is as
// correct as the first. So a protocol can serve reads without a log entry.
//
// The class is deterministic: only the operations and their time stamps matter.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <list>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "common/core/bytes.h"
#include "common/core/time.h"
#include "common/kv/command.h"
#include "common/store/store.h"

namespace kv {

/// These bounds must be the same on all replicas of a cluster.
struct SessionBounds {
  /// A session expires if its client changes nothing for longer than this.
  Duration idle_max = std::chrono::hours{1};
  /// The most sessions in each of the two tables. At the limit, the session that was idle longest
  /// expires.
  std::size_t sessions_max = 16'384;
  /// The most replies of one session. At the limit the older half is forgotten, and its operations
  /// are refused. So a client may have at most half as many operations outstanding.
  std::size_t session_replies_max = 1'024;
  /// The most replies in one table. At the limit, the session that was idle longest expires.
  std::size_t replies_max = 131'072;
  /// The most names of expired sessions in each of the two tables. The oldest are dropped.
  std::size_t forgotten_max = 131'072;
};

/// A hash of everything except origin and stamp. It shows when an ID returns with another
/// operation.
std::uint32_t fingerprint_of(const Command& command);

class Sessions {
 public:
  explicit Sessions(SessionBounds bounds = {});

  /// True if `command`, a write with a client's ID, must not be executed. Then `reply` is:
  ///   - the reply that it had, if it is a retry and the reply is kept;
  ///   - unknown, if the reply is no longer kept or the session expired;
  ///   - bad_request, if its ID belonged to another operation, or is too long.
  bool refuses(const Command& command, LogTime now, Reply& reply);
  /// Keeps the reply of a command that was just executed, after refuses() returned false.
  void save(const Command& command, LogTime now, Status outcome, Revision revision = 0);

  std::size_t size() const { return numbered_.by_use.size() + single_.by_use.size(); }
  std::size_t replies() const { return numbered_.replies + single_.replies; }

  /// Writes everything. With the default bounds that is at most about 9 MiB.
  void encode_to(Bytes& out) const;
  /// About how many bytes encode_to() would write, usually a few more. It takes constant time.
  std::uint64_t encoded_bytes() const;
  /// Reads what encode_to() wrote. False if it is damaged; then the table is empty.
  bool decode(ByteView bytes);
  void clear();

 private:
  struct Saved {
    std::uint64_t sequence;
    std::uint32_t fingerprint;  // the command's hash, which shows that an ID was used twice
    Status outcome;
    Revision revision;
  };
  struct Session {
    std::string client;
    LogTime last_used;
    std::uint64_t floor = 0;     // replies of lower sequences are forgotten
    std::vector<Saved> replies;  // by sequence
  };
  using SessionIterator = std::list<Session>::iterator;
  struct Table {
    std::list<Session> by_use;  // the session idle longest comes first
    std::unordered_map<std::string_view, SessionIterator> by_name;
    std::size_t replies = 0;                       // of all sessions
    std::size_t name_bytes = 0;                    // of all sessions
    Store forgotten;                               // fingerprints of names
    std::deque<std::uint64_t> forgotten_in_order;  // the oldest comes first
  };

  Table& table_of(const Origin& origin) { return origin.sequence == 0 ? single_ : numbered_; }
  void expire_idle(Table& table, LogTime now);
  void expire_oldest(Table& table);
  void forget(Table& table, std::uint64_t name);
  static void drop_below(Table& table, Session& session, std::uint64_t floor);
  static void encode_table(const Table& table, Bytes& out);
  bool decode_table(Table& table, ByteView& bytes);
  bool decode_session(Session& session, ByteView& bytes) const;
  bool decode_forgotten(Table& table, ByteView& bytes);

  SessionBounds bounds_;
  Table numbered_;
  Table single_;
};

}  // namespace kv
