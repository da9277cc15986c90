// The reasons for a failure on which a program acts. Inside a process, a Reply or an Error has the
// reason as a code. Wires and disks have only its sentence, and their decoders find the code again.
// Other versions decode the same sentences, so don't reword one.
#pragma once

#include <algorithm>
#include <cstdint>
#include <string_view>
#include <system_error>
#include <type_traits>

namespace kv {

struct Error;

enum class FailureReason : std::uint8_t {
  other,  // the sentence is only for people, or empty
  // Replies of a store or a replica:
  store_is_full,
  etcd_is_full,
  time_is_needed,  // a stamp lacks the time, or a read has met an expired item: the host repeats it
  other_kind,
  answer_is_long,  // 2PC has aborted a forwarded program: send it again with Attempt::stays
  waited_too_long,
  reads_are_late,  // the read's deadline passed while it waited in the queue
  expired_at_repeat,
  session_expired,
  // Changes of the members:
  another_change_runs,
  leader_hands_over,
  another_leads,
  newcomer_is_silent,
  node_is_silent,
  node_blocks_change,
  // Connections:
  unknown_verb,
  server_is_full,
  no_hello,  // the server is frozen, or its port has another protocol
  secret_is_needed,
  secret_is_unknown,
  connection_closed,
  no_peer,
};

struct FailureWording {
  /// The part of the sentence that the words are. The rest has details, such as a node.
  enum Part : std::uint8_t { whole, start, end, anywhere };

  FailureReason reason;
  Part part;
  const char* words;
};

/// The first row that fits counts.
inline constexpr FailureWording failure_wordings[] = {
    {FailureReason::store_is_full, FailureWording::whole,
     "the store is full (--memory-max): this write would make it larger"},
    {FailureReason::etcd_is_full, FailureWording::whole,
     "etcd's quota is full: compact and defragment it, then run `etcdctl alarm disarm`"},
    {FailureReason::time_is_needed, FailureWording::whole, "too few replicas have told their time"},
    {FailureReason::other_kind, FailureWording::whole,
     "the key holds a hash or a set: only Redis's commands for those read it"},
    {FailureReason::answer_is_long, FailureWording::whole,
     "its answer is too long to be forwarded"},
    {FailureReason::waited_too_long, FailureWording::whole,
     "it has waited 10 s for its keys, or for the store"},
    {FailureReason::reads_are_late, FailureWording::whole,
     "this replica is too busy with other reads"},
    {FailureReason::expired_at_repeat, FailureWording::start,
     "session expired after a replica had passed the write on"},
    {FailureReason::session_expired, FailureWording::start, "session expired"},
    {FailureReason::another_change_runs, FailureWording::whole,
     "another change of the members is under way"},
    {FailureReason::leader_hands_over, FailureWording::whole,
     "the leader hands over before it leaves"},
    {FailureReason::another_leads, FailureWording::end, ": send the request there"},
    {FailureReason::newcomer_is_silent, FailureWording::end,
     " does not answer: start it on an empty disk, with --join"},
    {FailureReason::node_is_silent, FailureWording::end, " does not answer"},
    {FailureReason::node_blocks_change, FailureWording::end,
     " is dead for an unfinished change: remove it too"},
    {FailureReason::unknown_verb, FailureWording::whole,
     "an unknown verb: PUT, GET, DELETE, CAS, MULTI, PING or EXIT"},
    {FailureReason::server_is_full, FailureWording::whole, "too many connections"},
    {FailureReason::no_hello, FailureWording::whole, "it accepts connections, but sends no hello"},
    {FailureReason::secret_is_needed, FailureWording::end,
     "this method needs the cluster's secret"},
    {FailureReason::secret_is_unknown, FailureWording::end,
     "the client does not know this cluster's secret"},
    {FailureReason::connection_closed, FailureWording::end, "the server closed the connection"},
    {FailureReason::no_peer, FailureWording::anywhere, "it is not one of this replica's peers"},
};

/// Only for text that leaves the process or is for people. A reply comes from Reply::failure(), and
/// an Error from error_of(), so that each has the code too.
constexpr const char* words_of(FailureReason reason) {
  const auto* const row = std::ranges::find(failure_wordings, reason, &FailureWording::reason);
  return row != std::end(failure_wordings) ? row->words : "";
}

/// The message is `subject`, such as a node's name, and then the words of `reason`.
Error error_of(FailureReason reason, std::string_view subject = {});
/// Lets an Error's code be a FailureReason. `other` becomes the empty code.
std::error_code make_error_code(FailureReason reason);
/// The inverse. A code of the system becomes `other`.
FailureReason reason_of(std::error_code code);

/// Only for the decoder of a wire or a disk.
FailureReason reason_in(std::string_view sentence);

/// A decoder calls this after it has read `self.why`. For the writers of fields() it does nothing.
template <typename Self>
void decode_reason(Self& self) {
  if constexpr (!std::is_const_v<Self>) {
    self.reason = self.why.empty() ? FailureReason::other : reason_in(self.why);
  }
}

}  // namespace kv

template <>
struct std::is_error_code_enum<kv::FailureReason> : std::true_type {};
