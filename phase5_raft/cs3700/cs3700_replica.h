// A replica for the CS3700 simulator, on the same Raft as phase 5. It is told datagrams and time,
// and answers with datagrams. It needs no disk, since a replica that crashes there never returns.
//
// The course counts messages. So an entry goes to a bare majority (cs3700_raft), in a round
// (cs3700_post). Reads are answered under a lease. A new leader answers puts that it commits but
// that the old leader may not have answered. A request that was redirected or refused must never be
// answered again. So a put in a log is answered only when its result is certain.
//
// Requests to a crashed replica are lost, and clients believe any replica that names a leader. So
// if the leader is silent for longer than a heartbeat, this replica asks it for an answer with a
// message that names no leader. Clients then try other replicas, which keep the request until there
// is a leader. Clients are redirected only to a leader that was heard just now.
#pragma once

#include <map>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "phase5_raft/cs3700/cs3700_message.h"
#include "phase5_raft/cs3700/cs3700_post.h"
#include "phase5_raft/cs3700/cs3700_raft.h"

namespace kv::raft {

/// An object lives from the replica's hello to its end. Use it from one thread.
class Cs3700Replica {
 public:
  Cs3700Replica(Cs3700Name self, const std::vector<Cs3700Name>& others, std::uint64_t seed);

  /// Appends datagrams to `out`.
  void start(Instant now, std::vector<std::string>& out);
  void receive(Instant now, std::string_view datagram, std::vector<std::string>& out);
  void tick(Instant now, std::vector<std::string>& out);
  Instant wake_at() const;

  const Raft& raft() const { return raft_; }

 private:
  struct Request {
    Cs3700Name client;
    std::string mid;
    std::string key;
    bool put = false;
    std::string value;
    Instant came{};
    std::uint64_t round = 0;  // a get: this round must be confirmed first; 0: none was requested
    Instant asked{};          // when it was requested
  };
  struct Waiting {  // a put in our log
    Cs3700Name client;
    std::string mid;
    Instant since{};
  };

  void take_bag(Instant now, const Cs3700Message& message);
  void take_letter(Instant now, const Cs3700Letter& letter);
  void take_request(Instant now, const Cs3700Message& message, std::vector<std::string>& out);
  void advance(Instant now, std::vector<std::string>& out);
  bool settle(Instant now, Request& request, std::vector<std::string>& out);
  bool settle_get(Instant now, Request& request, std::vector<std::string>& out);
  void propose(Instant now, const Request& request);
  void apply_committed(std::vector<std::string>& out);
  void apply(Index index, const EntryView& entry, std::vector<std::string>& out);
  void watch_leadership();
  bool doubts_leader() const;
  void ask_leader(Instant now, std::vector<std::string>& out);
  void gather_letters(Instant now);
  void send_letters(std::vector<std::string>& out);
  void answer(const Request& request, const char* type, const std::string& value,
              std::vector<std::string>& out);
  Cs3700Name leader_name() const;
  void begin(Instant now);

  const Cs3700Name self_;
  std::unordered_map<std::uint32_t, Cs3700Name> names_;  // by node
  Cs3700Raft raft_;
  Effects effects_;
  Instant now_{};
  Instant begins_at_ = never;  // until then it waits for all hellos
  bool begun_ = false;
  std::unordered_map<std::string, std::string> store_;
  Index applied_;
  std::map<Index, Waiting> waiting_;
  std::vector<Request> held_;
  std::vector<Cs3700Letter> letters_;  // to be sent at the end of this turn
  std::vector<Cs3700Letter> passing_;  // the same, from others
  Instant leader_asked_{};             // when it was asked for an answer, …
  Duration ask_again_after_{};         // … and how long to wait before the next question
  Term led_by_;                        // the last term whose leader was heard
  bool led_before_ = false;            // a leader before that term was lost
  std::uint64_t puts_ = 0;             // puts of our leadership, …
  std::uint64_t late_puts_ = 0;        // … and how many of them lost a message
};

}  // namespace kv::raft
