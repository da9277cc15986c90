// Executes a call at most once: a retry with the same origin gets the first answer, and the call
// does not run again.
//
// A client numbers its operations, and tells with each one which is its first outstanding. Answers
// below that number have arrived and are dropped. If a limit requires it, answers are dropped
// earlier, in a safe way: the client's low mark rises, and operations below it are refused, never
// executed. Only a client that was forgotten completely (clients_max others came since) could have
// an operation executed again.
//
// Thread-safe: the table is divided by client, and each part has its own mutex.
#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <list>
#include <map>
#include <string>
#include <unordered_map>
#include <vector>

#include "common/core/mutex.h"
#include "common/kv/command.h"
#include "phase2_rpc/code.h"

namespace kv::rpc {

class AnswerTable {
 public:
  static constexpr std::size_t clients_max = 65'536;
  static constexpr std::size_t answers_per_client_max = 1'024;
  static constexpr std::size_t waiters_max = 64;  // retries that wait for one first run
  static constexpr std::size_t bytes_max = 256 * 1024 * 1024;        // for the answers …
  static constexpr std::size_t client_bytes_max = 64 * 1024 * 1024;  // … and for the clients' names

  using Respond = std::function<void(const CallResult&)>;

  /// If this returns true, the caller must run the call and then call finished(). Otherwise
  /// `respond` gets the answer, now or when the first run ends. `request_hash` shows if a number is
  /// reused for another request, which is refused.
  bool enter(const Origin& origin, std::uint64_t request_hash, Respond respond);

  /// The run after enter() has ended. The result is kept, unless the call was certainly not
  /// executed, so that a retry may run. Answers the retries that came meanwhile.
  void finished(const Origin& origin, const CallResult& result);

  /// The run after enter() waits for its own caller. Until resume(), a retry of the operation may
  /// run instead, and then `respond` gets that answer.
  void postpone(const Origin& origin, Respond respond);
  /// Returns true if the run may continue, as after enter(), and false if a retry has taken over.
  bool resume(const Origin& origin);

  std::size_t clients() const;
  /// An estimate, rounded up, of everything that is kept.
  std::size_t bytes() const;

 private:
  struct Entry {
    std::uint64_t request_hash = 0;
    bool finished = false;
    bool postponed = false;
    CallResult result = {};
    std::vector<Respond> waiters = {};
  };
  struct Client {
    std::map<std::uint64_t, Entry> entries;  // by sequence
    std::uint64_t low_mark = 0;              // lower numbers are not kept
    std::list<std::string>::iterator age;
  };
  static constexpr std::size_t part_count = 16;
  struct Part {
    mutable Mutex mutex;
    std::unordered_map<std::string, Client> clients QUINTET_GUARDED_BY(mutex);
    /// The client that was silent longest comes first.
    std::list<std::string> by_age QUINTET_GUARDED_BY(mutex);
    std::size_t bytes QUINTET_GUARDED_BY(mutex) = 0;         // of answers
    std::size_t client_bytes QUINTET_GUARDED_BY(mutex) = 0;  // with their names
  };

  Part& part_of(const std::string& client);
  static Client& client_of(Part& part, const std::string& name) QUINTET_REQUIRES(part.mutex);
  static void raise_low_mark(Part& part, Client& client, std::uint64_t mark)
      QUINTET_REQUIRES(part.mutex);
  static void keep_within_bounds(Part& part) QUINTET_REQUIRES(part.mutex);
  static void forget_first_answer(Part& part, Client& client) QUINTET_REQUIRES(part.mutex);
  static bool forget_oldest_answers(Part& part) QUINTET_REQUIRES(part.mutex);
  static bool forget_oldest_client(Part& part) QUINTET_REQUIRES(part.mutex);

  std::array<Part, part_count> parts_;
};

}  // namespace kv::rpc
