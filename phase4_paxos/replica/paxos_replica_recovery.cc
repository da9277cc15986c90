// How a replica and its roles restart, and the snapshots that make a restart short.
// paxos_replica.cc has the normal work.
#include <algorithm>
#include <utility>

#include "common/core/check.h"
#include "common/core/hash.h"
#include "common/replica/members/fresh_id.h"
#include "phase4_paxos/messages.h"
#include "phase4_paxos/replica/paxos_replica.h"

namespace kv::paxos {

std::unique_ptr<Acceptor> PaxosReplica::new_acceptor() const {
  const bool vectors = options_.acceptor == AcceptorMemory::diskless;
  return std::make_unique<Acceptor>(options_, vectors ? Boots(members_.size()) : Boots{}, members_);
}

std::shared_ptr<Learner> PaxosReplica::new_learner() {
  auto learner = std::make_shared<Learner>(self_, members_, options_, random_.next());
  if (frontend_boot_ != 0) {  // clients may be waiting for what the last learner learned
    learner->answer_for(frontend_boot_, frontend_.first_open());
  }
  return learner;
}

// --- from what is durable ------------------------------------------------------------------------

void PaxosReplica::restore(ByteView snapshot_chunk) {
  disk_.identity().set_has_data();
  restore_into(recovering_, snapshot_chunk);
}

void PaxosReplica::recover(ByteView record) {
  if (kind_of(record) != Kind::booted) {  // a first start writes that one before the disk's ID
    disk_.identity().set_has_data();
  }
  recover_into(recovering_, record);
}

void PaxosReplica::restore_into(Recovering& roles, ByteView chunk) {
  if (halt_if_too_new()) {
    return;
  }
  if (const auto head = unpack_with_body<Head>(chunk)) {
    roles.boot = head->first.boot;
    if (roles.acceptor && durable()) {
      roles.acceptor->restore(head->first);
    }
    if (roles.learner) {
      roles.learner->restore(head->first, head->second);
    }
  } else if (const auto machine = unpack_with_body<Machine>(chunk)) {
    if (roles.learner) {
      roles.learner->restore_machine(machine->second);
    }
  } else {
    check(kind_of(chunk) == Kind::accept || kind_of(chunk) == Kind::learned ||
          kind_of(chunk) == Kind::disk_record);
    recover_into(roles, chunk);
  }
}

void PaxosReplica::recover_into(Recovering& roles, ByteView record) {
  if (halt_if_too_new()) {
    return;
  }
  if (const auto accept = unpack_with_body<Accept>(record)) {
    const auto value = std::make_shared<const Bytes>(accept->second);
    if (roles.acceptor && durable()) {
      roles.acceptor->recover(accept->first, value);
    }
    if (roles.learner && durable()) {  // otherwise a later value may have replaced it unrecorded
      roles.learner->recover(accept->first, value);
    }
  } else if (const auto learned = unpack<Learned>(record)) {
    if (roles.learner) {
      roles.learner->recover(*learned);
    }
  } else if (const auto applied = unpack<Applied>(record)) {
    if (roles.learner) {
      roles.learner->recover(*applied);
    }
  } else if (const auto chunk = unpack_with_body<SnapshotChunk>(record)) {
    if (roles.learner) {
      roles.learner->recover(chunk->first, chunk->second);
    }
  } else if (const auto promised = unpack<Promised>(record)) {
    if (roles.acceptor) {
      roles.acceptor->recover(*promised);
    }
  } else if (const auto founded = unpack<Founded>(record)) {
    if (roles.learner) {
      roles.learner->recover(*founded);
    }
  } else if (const auto disk_record = unpack<DiskRecord>(record)) {
    if (frontend_boot_ == 0) {  // the whole replica is starting, not only a role
      disk_.recover(*disk_record);
    }
  } else {
    const auto booted = unpack<Booted>(record);
    check(booted.has_value());  // the host has verified the bytes
    roles.boot = std::max(roles.boot, booted->boot);
  }
  if (roles.acceptor && roles.learner && durable()) {
    roles.acceptor->forget(Slot{roles.learner->kept_from().value - 1});
  }
}

void PaxosReplica::start(Instant now, Effects& out) {
  if (halt_if_too_new()) {
    return;
  }
  now_ = now;
  output_.begin(out);
  last_boot_ = recovering_.boot;
  const bool first = last_boot_ == 0;
  frontend_boot_ = next_boot();
  frontend_.start(now, frontend_boot_);
  has_voted_ = disk_.votes();
  disk_.start(now, fresh_id(random_, now));
  if (first && !founders().empty()) {
    output_.record(pack(Founded{Configurations{members_}}));
  }
  waiting_acceptor_ = std::move(recovering_.acceptor);
  start_learner(now);
  dispatch_local(now);  // the voters, if the learner knows them
  follow_disk_state(now);
  dispatch_local(now);
}

/// The learner has stopped reading at a feature level that this program does not support.
bool PaxosReplica::halt_if_too_new() {
  if (recovering_.learner) {
    disk_.identity().on_feature_level(recovering_.learner->feature_level());
  }
  diverged_ = diverged_ || disk_.identity().has_too_new_data();
  return disk_.identity().has_too_new_data();
}

/// Starts the proposer and the acceptor, unless they wait for start_role(). The disk is a known
/// member's, or has never voted.
void PaxosReplica::begin_voting(Instant now, Voted voted) {
  voting_incarnation_ = disk_.incarnation();
  frontend_.on_may_vote();
  if (!killed_.proposer) {
    start_proposer(now, frontend_boot_);
  }
  if (killed_.acceptor) {
    return;
  }
  if (durable() || voted == Voted::never) {  // then there is nothing to remember
    install_acceptor(waiting_acceptor_ ? std::move(waiting_acceptor_) : new_acceptor());
    if (options_.acceptor == AcceptorMemory::diskless) {
      acceptor_->store_votes_until(next_boot());
    }
  } else {
    start_acceptor(frontend_boot_);
  }
  witness_recovered();
}

/// The number of a boot must be durable before any message carries it.
std::uint64_t PaxosReplica::next_boot() {
  ++last_boot_;
  output_.record(pack(Booted{last_boot_}));
  output_.send_after_sync(self_, pack(Booted{last_boot_}));
  return last_boot_;
}

void PaxosReplica::start_proposer(Instant now, std::uint64_t boot) {
  // A node that joined may have lost the voters with its learner. The proposer waits for them.
  waiting_boot_ = configurations_.known() ? 0 : boot;
  if (waiting_boot_ != 0) {
    return;
  }
  proposer_ = std::make_unique<Proposer>(self_, configurations_, options_, boot, random_.next());
  if (frontend_.booted() && boot == frontend_boot_) {
    proposer_->on_booted(boot);
  }
  proposer_->start(now);
  proposer_->on_voters_changed({configurations_slot_, configurations_});
  output_.send_before_sync(self_, pack(Ask{}));
}

void PaxosReplica::install_acceptor(std::unique_ptr<Acceptor> acceptor) {
  acceptor_ = std::move(acceptor);
  acceptor_->start(now_);
  acceptor_->set_incarnation(disk_.incarnation());
}

/// Starts an acceptor that has no stable storage.
void PaxosReplica::start_acceptor(std::uint64_t boot) {
  install_acceptor(new_acceptor());
  if (options_.acceptor != AcceptorMemory::amnesia) {
    acceptor_->lose_memory({self_, members_, options_, boot});
    output_.send_before_sync(self_, pack(Ask{}));
  }
}

void PaxosReplica::start_learner(Instant now) {
  learner_ = std::move(recovering_.learner);
  learner_->answer_for(frontend_boot_, frontend_.first_open());
  if (verdict_) {
    learner_->on_verdict(*verdict_);
  }
  learner_->start(now);
  learner_->report(output_);
}

void PaxosReplica::witness_recovered() {
  if (!options_.watch_durability || acceptor() == nullptr) {
    return;
  }
  Stored stored{acceptor_->promised(), acceptor_->accepted_after({}), acceptor_->incarnation()};
  for (Proposal& proposal : stored.accepted) {
    proposal.value = std::to_string(hash_of(proposal.value));
  }
  witnessed_.push_back(std::move(stored));
}

// --- roles ---------------------------------------------------------------------------------------

namespace {

bool is_or_all(std::string_view role, std::string_view name) {
  return role == name || role == "all";
}

}  // namespace

bool PaxosReplica::plays(std::string_view role) const {
  if (role == "leader") {
    return !diverged_ && proposer_ && proposer_->leading();
  }
  return (role == "proposer" && proposer_) || (role == "acceptor" && acceptor_) ||
         (role == "learner" && learner_);
}

bool PaxosReplica::has_role(std::string_view role) const {
  return role == "proposer" || role == "acceptor" || role == "learner" || role == "all";
}

void PaxosReplica::kill_role(std::string_view role) {
  check(has_role(role));
  if (is_or_all(role, "proposer")) {
    end(Part::proposer);
    proposer_.reset();
    killed_.proposer = true;
    waiting_boot_ = 0;
  }
  // Without stable storage, the learner has what the acceptor no longer reports. If the learner
  // crashes, the acceptor must stop too.
  const bool both = !durable() && role == "learner";
  if (is_or_all(role, "acceptor") || both) {
    end(Part::acceptor);
    acceptor_.reset();
    killed_.acceptor = true;
    waiting_acceptor_.reset();
    recovering_.acceptor.reset();
  }
  if (is_or_all(role, "learner")) {
    end(Part::learner);
    learner_.reset();
    recovering_.learner.reset();
    applied_ = {};
    footprint_.reset();
  }
}

void PaxosReplica::restore_role(std::string_view role, ByteView snapshot_chunk) {
  check(has_role(role));
  create_recovering_roles(role);
  restore_into(recovering_, snapshot_chunk);
}

void PaxosReplica::recover_role(std::string_view role, ByteView record) {
  check(has_role(role));
  create_recovering_roles(role);
  recover_into(recovering_, record);
}

void PaxosReplica::create_recovering_roles(std::string_view role) {
  if (role == "proposer") {
    return;
  }
  if (!recovering_.acceptor) {
    recovering_.acceptor = new_acceptor();
  }
  if (!recovering_.learner) {
    recovering_.learner = new_learner();
  }
}

/// The acceptor and the learner restart together, each from the disk. A new learner lacks slots
/// that only the acceptor has, and the old learner may have applied values that only the old
/// acceptor had. (Without stable storage, the learner's memory is all there is, so it stays.)
Parts PaxosReplica::roles_to_start(std::string_view role) const {
  const bool memory = role != "proposer";
  return {.proposer = is_or_all(role, "proposer") && !proposer_,
          .acceptor = memory && (acceptor_ || !durable() || is_or_all(role, "acceptor")),
          .learner = memory && (learner_ ? durable() : is_or_all(role, "learner"))};
}

void PaxosReplica::start_role(std::string_view role, Instant now, Effects& out) {
  check(has_role(role));
  if (halt_if_too_new()) {
    return;
  }
  now_ = now;
  output_.begin(out);
  const Parts starting = roles_to_start(role);
  killed_.proposer = killed_.proposer && !starting.proposer;
  killed_.acceptor = killed_.acceptor && !starting.acceptor;
  for (const Part part : parts) {
    if (starting.has(part)) {
      end(part);
    }
  }
  create_recovering_roles(starting.learner || starting.acceptor ? "all" : "proposer");
  if (starting.learner) {
    start_learner(now);
  }
  if (!may_vote()) {
    if (recovering_.acceptor) {
      waiting_acceptor_ = std::move(recovering_.acceptor);
    }
    recovering_ = {};            // the next restart must read the disk into empty roles
    return dispatch_local(now);  // the other roles may not vote yet
  }
  if (!durable() && starting.acceptor) {
    start_acceptor(next_boot());
  } else if (starting.acceptor) {
    install_acceptor(std::move(recovering_.acceptor));
    witness_recovered();
  }
  recovering_ = {};
  if (starting.proposer) {
    start_proposer(now, next_boot());
  }
  dispatch_local(now);
}

// --- snapshots -----------------------------------------------------------------------------------

/// A snapshot covers all earlier records: the boot number, the promise, the applied slots, and
/// later values that were accepted or learned.
bool PaxosReplica::begin_snapshot() {
  // A diskless acceptor reads nothing from a snapshot, so it may still be recovering.
  if (learner_ && may_vote() && acceptor() == nullptr && durable()) {
    learner_->forgo_snapshot();
    return false;
  }
  // On a full disk, the rest of a peer's snapshot would take the space of this one.
  if (learner_ && !has_disk_space_) {
    learner_->drop_incoming_snapshot();
  }
  if (!learner_ || diverged_ || !learner_->begin_snapshot()) {
    return false;
  }
  snapshot_source_ = learner_;
  const Slot applied = snapshot_source_->applied();
  // A waiting acceptor counts on its recovered state being durable, so the snapshot keeps it.
  const Acceptor* const kept = may_vote() ? acceptor() : waiting_acceptor_.get();
  const Ballot promised = kept != nullptr ? kept->promised() : Ballot{};
  first_chunks_.clear();
  first_chunks_.push_back(pack(Head{.boot = last_boot_, .promised = promised, .applied = applied},
                               snapshot_source_->head_body()));
  for (const DiskRecord& disk_record : disk_.all()) {
    first_chunks_.push_back(pack(disk_record));
  }
  for (const Learned& learned : snapshot_source_->learned_ahead()) {
    first_chunks_.push_back(pack(learned));
  }
  if (kept == nullptr) {
    return true;
  }
  check(!may_vote() || kept->floor() <= applied);  // the learner saves the slots up to here
  for (const Proposal& proposal : kept->accepted_after(applied)) {
    first_chunks_.push_back(
        pack(Accept{.ballot = proposal.ballot, .slot = proposal.slot, .chosen = applied},
             proposal.value));
  }
  return true;
}

/// A start takes the highest boot number that it reads.
Bytes PaxosReplica::neutral_record() const {
  return diverged_ ? Bytes{} : pack(Booted{last_boot_});
}

/// The snapshot covers slot 1. So a learner that begins empty finds no value for it, and takes a
/// snapshot.
void PaxosReplica::write_first_snapshot(const RestoredState& state, const OnChunk& on_chunk) {
  const AppliedState founders{.configurations = {state.founders, state.feature_level}};
  on_chunk(pack(Head{.boot = 0, .promised = {}, .applied = Slot{1}}, founders.head_body()));
  StateMachine::write_first_snapshot(state,
                                     [&](ByteView chunk) { on_chunk(pack(Machine{}, chunk)); });
}

Bytes PaxosReplica::next_snapshot_piece() {
  if (!first_chunks_.empty()) {
    Bytes chunk = std::move(first_chunks_.front());
    first_chunks_.pop_front();
    return chunk;
  }
  if (!snapshot_source_) {
    return {};
  }
  const Bytes chunk = snapshot_source_->next_snapshot_piece();
  if (chunk.empty()) {
    snapshot_source_.reset();
    return {};
  }
  return pack(Machine{}, chunk);
}

}  // namespace kv::paxos
