#include "phase5_raft/leader/candidacy.h"

#include <algorithm>

namespace kv::raft {
namespace {

constexpr std::uint32_t times_asked_max = 5;  // including the first

}  // namespace

void Candidacy::request_votes(Instant now, const RequestVote& request, const Membership& membership,
                              Effects& out) {
  begin(request);
  ask(now, membership, out);
  const Vote own{.term = request.term, .granted = true, .pre = request.pre};
  out.send_after_sync(self_, encode_message(own));
}

void Candidacy::begin(const RequestVote& request) {
  request_ = request;
  votes_.clear();
  refusals_.clear();
  times_asked_ = 0;
  pause_ = first_pause_;
}

/// Raft 5.1: servers retry RPCs if they do not receive a response in a timely manner, and they
/// issue RPCs in parallel. The request waits for the disk, so a server whose disk hangs can't lead.
void Candidacy::ask(Instant now, const Membership& membership, Effects& out) {
  const Bytes request = encode_message(request_);
  for (const NodeId other : membership.others(self_)) {
    const bool answered = has_vote_of(other) || std::ranges::contains(refusals_, other);
    if (membership.votes(other) && !answered) {
      out.send_after_sync(other, request);
    }
  }
  const bool again = pause_ > Duration{} && ++times_asked_ < times_asked_max;
  ask_again_at_ = again ? now + pause_ : never;
  pause_ *= 2;
}

void Candidacy::add_vote(NodeId voter) {
  if (!has_vote_of(voter)) {
    votes_.push_back(voter);
  }
}

bool Candidacy::has_vote_of(NodeId voter) const {
  return std::ranges::contains(votes_, voter);
}

}  // namespace kv::raft
