#include "phase4_paxos/catch_up/acceptor_recovery.h"

#include <algorithm>

#include "common/core/quorum.h"
#include "common/core/varint.h"
#include "common/wire/log_events.h"
#include "phase4_paxos/requests/operation_notes.h"
#include "phase4_paxos/roles/local_messages.h"

namespace kv::paxos {
namespace {

constexpr Duration say_every = std::chrono::seconds{5};

}  // namespace

AcceptorRecovery::AcceptorRecovery(NodeId self, const std::vector<NodeId>& members,
                                   const PaxosOptions& options, std::uint64_t boot)
    : self_(self), members_(members), options_(options), boot_(boot), told_(members.size()) {
  if (options.acceptor == AcceptorMemory::diskless) {
    boots_.resize(members.size());
    boots_[index_of_member(self, members)] = boot;
  }
}

bool AcceptorRecovery::receive(Instant now, NodeId from, ByteView message, RoleOutput& output) {
  if (const auto booted = unpack<Booted>(message)) {
    on_booted(now, booted->boot);
    return false;
  }
  if (const auto tell = unpack<RecoverTell>(message)) {
    on_tell(from, *tell, output);
  } else if (const auto progress = unpack<Progress>(message)) {
    applied_ = progress->applied;
  } else if (kind_of(message) != Kind::recover_ask) {
    return false;
  }
  if (complete() && floor_ > applied_) {
    output.send_before_sync(self_, pack(CatchUpTo{floor_}));
  }
  return complete() && floor_ <= applied_;
}

void AcceptorRecovery::on_booted(Instant now, std::uint64_t boot) {
  if (!booted_ && boot == boot_) {
    booted_ = true;
    ask_at_ = now;
    say_at_ = now + say_every;
  }
}

void AcceptorRecovery::tick(Instant now, RoleOutput& output) {
  if (!booted_ || now < ask_at_) {
    return;
  }
  ask_at_ = now + options_.resend_after;
  say_what_it_waits_for(now, output);
  for (std::size_t i = 0; i < members_.size(); ++i) {
    if (members_[i] != self_ && !told_[i].complete) {
      output.send_before_sync(members_[i], pack(RecoverAsk{boot_, told_[i].next}));
    }
  }
}

void AcceptorRecovery::on_tell(NodeId from, const RecoverTell& tell, RoleOutput& output) {
  const std::size_t index = index_of_member(from, members_);
  if (tell.boot != boot_ || tell.boots.size() != boots_.size()) {
    return;
  }
  merge(tell.boots);
  if (!boots_.empty() && tell.boots[index] < boots_[index]) {
    return;  // the sender has crashed since it answered
  }
  Told& told = told_[index];
  if (told.complete || tell.from != told.next) {
    return;
  }
  told.boot = boots_.empty() ? 0 : tell.boots[index];
  promised_ = std::max(promised_, tell.promised);
  floor_ = std::max(floor_, tell.floor);
  for (const Proposal& proposal : tell.accepted) {
    Proposal& best = accepted_[proposal.slot];
    if (best.ballot < proposal.ballot) {
      best = proposal;
    }
  }
  told.complete = tell.next <= tell.from;
  if (!told.complete) {
    told.next = tell.next;
    output.send_before_sync(from, pack(RecoverAsk{boot_, told.next}));
  }
}

/// Answers from an earlier boot of another acceptor don't count. (Using their content does no harm:
/// it is safe to know more than necessary.)
void AcceptorRecovery::merge(const Boots& boots) {
  for (std::size_t i = 0; i < boots.size(); ++i) {
    if (boots[i] > boots_[i]) {
      boots_[i] = boots[i];
      if (told_[i].boot < boots[i]) {
        told_[i] = {};
      }
    }
  }
}

std::size_t AcceptorRecovery::told_all() const {
  return static_cast<std::size_t>(std::ranges::count(told_, true, &Told::complete));
}

bool AcceptorRecovery::complete() const {
  return told_all() >= majority(members_.size());
}

void AcceptorRecovery::say_what_it_waits_for(Instant now, RoleOutput& output) {
  if (now < say_at_ || complete()) {
    return;
  }
  say_at_ = now + say_every;
  output.log_event(Level::warn,
                   event_of("acceptor", wire::Event::remembers_nothing)
                       .add("told_by", told_all())
                       .add("needs", majority(members_.size()))
                       .add("why",
                            "it has no stable storage, and asks the others what it promised. If no "
                            "majority remembers it, the cluster is lost: stop it, and start again "
                            "on empty directories")
                       .text());
}

void AcceptorRecovery::digest_to(Bytes& out) const {
  write_varint(out, boot_);
  for (const Told& told : told_) {
    write_varint(out, told.complete ? 1 : 0);
    write_varint(out, told.next.value);
    write_varint(out, told.boot);
  }
  wire::encode_to(promised_, out);
  for (const auto& [slot, proposal] : accepted_) {
    wire::encode_to(proposal, out);
  }
  for (const std::uint64_t boot : boots_) {
    write_varint(out, boot);
  }
}

}  // namespace kv::paxos
