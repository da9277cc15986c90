#include "tools/backup/stopped_replica.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/file.h>

#include <algorithm>
#include <cerrno>
#include <memory>
#include <optional>
#include <sstream>
#include <utility>
#include <vector>

#include "common/kv/program.h"
#include "common/os/clock.h"
#include "common/os/disk/directory_owner.h"
#include "common/os/disk/file_system_errors.h"
#include "common/os/process/descriptor.h"
#include "common/replica/loop/ailments/audit_marks.h"
#include "common/replica/members/member_rules.h"
#include "common/storage/journal_files.h"
#include "common/storage/snapshot_files.h"
#include "phase3_2pc/replica/choices.h"
#include "phase3_2pc/replica/two_phase_replica.h"
#include "phase4_paxos/replica/paxos_replica.h"
#include "phase5_raft/replica/raft_replica.h"
#include "server/replica/backup/restored_directory.h"
#include "server/replica/operator/founding.h"
#include "server/replica/second_cluster.h"
#include "tools/backup/locked_disk.h"

namespace kv::backup {
namespace {

/// What the small files of a directory say.
struct Owner {
  std::uint32_t phase = 0;
  NodeId node;
  std::string cluster;
  std::vector<NodeId> founders;  // empty: it joined later
  std::string choices;
};

/// A replica after its recovery, with the undecided writes.
struct Recovered {
  std::function<void(const Command&, Reply&)> read;  // owns the replica
  std::optional<std::size_t> undecided;              // nothing: the store is not whole
  DiskMemberState state = DiskMemberState::member;
  MemberList members;
  FeatureLevel feature_level = first_feature_level;
};

/// Gives a replica its snapshot and records.
using Recover = std::function<Result<>(Replica&)>;

/// Keeps replicas out, and creates no file. A copy of a directory may lack the lock's file.
Result<host::Descriptor> lock_unchanged(const std::string& directory) {
  host::Descriptor lock{::open((directory + "/lock").c_str(), O_RDONLY | O_CLOEXEC)};
  if (lock.open() ? ::flock(lock.number(), LOCK_SH | LOCK_NB) == 0 : errno == ENOENT) {
    return lock;
  }
  const std::error_code error = host::lock_error(errno);
  if (error == std::errc::operation_would_block) {
    return Error{directory + " is in use: stop its replica, or take the backup with --servers"};
  }
  return Error{"cannot read " + directory + ": " + error.message(), error};
}

Result<Owner> owner_in(host::Disk& disk, const std::string& directory) {
  if (const auto restored = server::restored_from(disk, directory); !restored) {
    return restored.error();
  }
  std::string line;
  if (!host::read_line(disk, directory + "/" + server::second_cluster_file, line)) {
    return Error{directory +
                 " has founded a second cluster, and lacks the first one's store: take the backup "
                 "from another replica"};
  }
  if (const std::error_code error = host::read_line(disk, directory + "/owner", line)) {
    return Error{fmt::format("{0} is no replica's data directory: cannot read {0}/owner: {1}",
                             directory, error.message()),
                 error};
  }
  Owner owner;
  std::istringstream words{line};
  const auto value = [&words]() -> std::istream& { return words.ignore(16, '='); };
  value() >> owner.phase;
  value() >> owner.node.value;
  std::getline(value(), owner.cluster);
  if (owner.phase < 3 || owner.phase > 5 || owner.node.value == 0 ||
      line != server::owner_line(owner.phase, owner.node, owner.cluster)) {
    return Error{directory + "/owner is damaged: it must be like `phase=5 node=1 cluster=quintet`"};
  }
  const std::error_code error = host::read_line(disk, directory + "/choices", owner.choices);
  if (error && error != std::errc::no_such_file_or_directory) {  // Raft has none
    return Error{"cannot read " + directory + "/choices: " + error.message(), error};
  }
  auto founders = server::founders_by_step(disk, directory);
  if (!founders) {
    return founders.error();
  }
  owner.founders =
      founders->empty() ? server::first_founders(disk, directory) : std::move(*founders);
  return owner;
}

Result<> recover_from(host::Disk& disk, const std::string& directory, Replica& replica,
                      std::vector<std::string>& remarks) {
  auto journal = storage::JournalFiles::open({disk, directory, storage::Sync::never},
                                             {.companions = {"owner"}});
  if (!journal) {
    return journal.error();
  }
  storage::SnapshotFiles snapshots{disk, directory, journal->id()};
  if (Result<> found = snapshots.find(); !found) {
    return found;
  }
  const auto from = snapshots.restore(
      [&replica](ByteView chunk) { replica.restore(chunk); },
      [&remarks](const std::string& why) { remarks.push_back(why + ". Older files replace it"); });
  if (!from) {
    return from.error();
  }
  const auto read =
      journal->recover(*from, [&replica](ByteView record) { replica.recover(record); });
  if (read && read->damage) {
    remarks.push_back(*read->damage + ". The backup does not need that file");
  }
  return read ? Result<>{} : read.error();
}

Result<Recovered> recover_two_phase(const Owner& owner, const Recover& recover) {
  const bool commits = owner.choices == "--presumed commit";
  const auto replica = std::make_shared<two_phase::TwoPhaseReplica>(
      owner.node, owner.founders,
      two_phase::options_of({.presumed = commits ? "commit" : "abort"}));
  if (const Result<> recovered = recover(*replica); !recovered) {
    return recovered.error();
  }
  return Recovered{
      .read = [replica](const Command& step, Reply& reply) { replica->read_stopped(step, reply); },
      .undecided = replica->apply_undecided(),
      .state = replica->identity().state(),
      .members = replica->members(),
      .feature_level = std::max(replica->feature_level(), replica->changes().now().feature_level)};
}

Result<Recovered> recover_paxos(const Owner& owner, const Recover& recover) {
  if (owner.choices == "--acceptor diskless") {
    return Error{
        "with --acceptor diskless, no disk has the acknowledged writes: take the backup from the "
        "running cluster, with --servers"};
  }
  const auto replica =
      std::make_shared<paxos::PaxosReplica>(owner.node, owner.founders, paxos::PaxosOptions{});
  if (const Result<> recovered = recover(*replica); !recovered) {
    return recovered.error();
  }
  paxos::Learner& learner = replica->recovered_learner();
  return Recovered{
      .read = [replica](const Command& step,
                        Reply& reply) { replica->recovered_learner().read_stopped(step, reply); },
      .undecided = learner.apply_undecided(),
      .state = replica->disk().identity().state(),
      .members = replica->members(),
      .feature_level = learner.feature_level()};
}

Result<Recovered> recover_raft(const Owner& owner, const Recover& recover) {
  const auto replica =
      std::make_shared<raft::RaftReplica>(owner.node, owner.founders, raft::RaftReplicaOptions{});
  if (const Result<> recovered = recover(*replica); !recovered) {
    return recovered.error();
  }
  raft::RaftStore& node = *replica->raft_store();
  return Recovered{
      .read = [replica](const Command& step,
                        Reply& reply) { replica->raft_store()->read_stopped(step, reply); },
      .undecided = node.apply_undecided(),
      .state = node.identity().state(),
      .members = replica->members(),
      .feature_level = std::max(replica->feature_level(), node.raft().membership().feature_level)};
}

std::vector<std::string> remarks_on(const Owner& owner, const Recovered& replica,
                                    std::size_t undecided) {
  const std::string node = node_text(owner.node);
  std::vector<std::string> remarks{owner.phase == 3
                                       ? "It has every write that a client got OK for while " +
                                             node + " was a member"
                                       : "It lacks the writes that " + node + " did not get"};
  if (undecided > 0) {
    const char* const one = owner.phase == 3 ? "transaction" : "log entry";
    const char* const many = owner.phase == 3 ? "transactions" : "log entries";
    remarks.push_back(fmt::format("It includes {} {} that the node did not know as committed",
                                  undecided, undecided == 1 ? one : many));
  }
  const auto stays = [&owner](const Member& member) {
    return member.node == owner.node && member.state != MemberState::leaving;
  };
  if (replica.state == DiskMemberState::waiting ||
      std::ranges::none_of(replica.members.members, stays)) {
    remarks.emplace_back("This disk was no member when it stopped, so its store may be old");
  }
  return remarks;
}

/// Returns the time at which the store would go on if it started on this machine now.
StoreTime time_of(const Recovered& replica) {
  const std::uint64_t utc_ms = host::wall_ms();
  Command question{.verb = Verb::view, .stamp = {.now_ms = utc_ms}};
  append_program(question.value, {.is_guarded = true});
  Reply reply;
  replica.read(question, reply);
  const std::uint64_t store_ms =
      std::max(program_reply_of(reply.value).value_or(ProgramReply{}).now_ms, utc_ms);
  return {std::chrono::milliseconds{store_ms}, std::chrono::milliseconds{store_ms - utc_ms}};
}

Result<FrozenStore> freeze_recovered(const std::string& directory, const Owner& owner,
                                     const Recovered& replica) {
  if (replica.feature_level > newest_feature_level) {
    return Error{directory + ": " + why_too_old(replica.feature_level, newest_feature_level)};
  }
  const StoreTime time = time_of(replica);
  const auto take = [read = replica.read, time](std::uint64_t number) -> Result<Bytes> {
    Command step = command_of(BackupStep{.id = 1, .number = number});
    step.stamp = {.now_ms = time.now_ms(), .ahead_ms = time.ahead_ms()};
    Reply reply;
    read(step, reply);
    return reply.status == Status::ok ? Result<Bytes>{std::move(reply.value)} : Error{reply.why};
  };
  const Result<Bytes> frozen = take(0);
  if (!frozen) {
    return frozen.error();
  }
  const BackupMoment moment = backup_chunk_of(*frozen).value_or(BackupChunk{}).moment;
  const bool is_member = replica.state == DiskMemberState::member;
  if (!replica.undecided || (!is_member && moment.entries == 0)) {
    return Error{directory +
                 " never got the cluster's store: take the backup from another replica"};
  }
  std::vector<std::string> remarks = remarks_on(owner, replica, *replica.undecided);
  if (time.ahead_ms() != 0) {
    remarks.push_back(
        fmt::format("The store's time is {:.1f} s ahead of this machine's clock, so keys keep the "
                    "lifetime that they had left. If this clock is wrong, correct it and take the "
                    "backup again",
                    static_cast<double>(time.ahead_ms()) / 1000));
  }
  return FrozenStore{.head = {.phase = owner.phase,
                              .cluster = owner.cluster,
                              .node = owner.node.value,
                              .feature_level = replica.feature_level,
                              .of_stopped_replica = true,
                              .moment = moment},
                     .take = take,
                     .remarks = std::move(remarks)};
}

}  // namespace

Result<FrozenStore> freeze_stopped(const std::string& directory) {
  const Result<host::Descriptor> lock = lock_unchanged(directory);
  if (!lock) {
    return lock.error();
  }
  LockedDisk disk{LockedDisk::Writes::discarded};
  const Result<Owner> owner = owner_in(disk, directory);
  if (!owner) {
    return owner.error();
  }
  const Result<host::AuditMarks> marks = host::read_marks(disk, directory);
  if (!marks) {
    return marks.error();
  }
  std::vector<std::string> remarks;
  if (!marks->disputes.empty()) {
    remarks.emplace_back("This replica's data was disputed when it stopped, so it may be damaged");
  }
  const Recover recover = [&](Replica& replica) {
    return recover_from(disk, directory, replica, remarks);
  };
  const Result<Recovered> replica = owner->phase == 3   ? recover_two_phase(*owner, recover)
                                    : owner->phase == 4 ? recover_paxos(*owner, recover)
                                                        : recover_raft(*owner, recover);
  if (!replica) {
    return replica.error();
  }
  Result<FrozenStore> store = freeze_recovered(directory, *owner, *replica);
  if (store) {
    store->head.was_outvoted = marks->is_damaged;
    store->remarks.append_range(remarks);
  }
  return store;
}

}  // namespace kv::backup
