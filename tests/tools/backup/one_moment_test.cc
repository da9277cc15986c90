// A backup is one moment of the history. Each seed drives three pure replicas through lost and
// reordered messages, crashes and partitions, while clients write keys of their own.
// BACKUP_SEEDS=1000 plays more seeds.
#include <algorithm>
#include <chrono>
#include <cstdlib>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include <boost/test/unit_test.hpp>

#include "common/core/random.h"
#include "common/store/backup/backup_source.h"
#include "common/store/backup/snapshot_chunk.h"
#include "phase3_2pc/replica/two_phase_replica.h"
#include "phase4_paxos/replica/paxos_replica.h"
#include "phase5_raft/replica/raft_replica.h"
#include "tests/common/kv/replica_cluster.h"

namespace kv {
BOOST_AUTO_TEST_SUITE(backup_one_moment)

namespace {

constexpr int steps_of_a_run = 600;

using Keys = std::set<std::string>;

std::unique_ptr<Replica> replica_of(int phase, NodeId node, std::uint64_t seed) {
  const std::vector<NodeId> founders{{1}, {2}, {3}};
  const auto seeded = [seed](auto options) {
    options.seed = seed;
    return options;
  };
  if (phase == 3) {
    return std::make_unique<two_phase::TwoPhaseReplica>(node, founders,
                                                        seeded(two_phase::TwoPhaseOptions{}));
  }
  if (phase == 4) {
    return std::make_unique<paxos::PaxosReplica>(node, founders, seeded(paxos::PaxosOptions{}));
  }
  return std::make_unique<raft::RaftReplica>(node, founders, seeded(raft::RaftReplicaOptions{}));
}

/// Returns whether it was the last chunk.
bool add_keys(const Reply& reply, Keys& keys) {
  const BackupChunk chunk = backup_chunk_of(reply.value).value_or(BackupChunk{.entries = "bad"});
  BOOST_REQUIRE(read_snapshot_chunk(
      chunk.entries, [&keys](ByteView key, ByteView, Revision) { keys.emplace(key); },
      [](ByteView) { return true; }));
  return chunk.is_last;
}

class BackupRun {
 public:
  BackupRun(int phase, std::uint64_t seed)
      : phase_(phase),
        random_(seed),
        cluster_(3, [this](NodeId node) { return replica_of(phase_, node, random_.next()); }) {
    cluster_.start_all();
    cluster_.pass(std::chrono::seconds{2});
    cluster_.storm(0.02, seed);
  }

  void step() {
    ++step_;
    if (random_.below(3) == 0) {
      const std::string key = "k" + std::to_string(step_);
      writes_[key] = {ask(any_node(), {.verb = Verb::put, .key = key, .value = "v"}), step_};
    }
    for (std::uint64_t count = random_.below(12); count > 0 && !cluster_.mail().empty(); --count) {
      cluster_.deliver_one();
    }
    cluster_.idle(std::chrono::milliseconds{2});
    for (const NodeId node : cluster_.ids()) {
      cluster_.tick_if_due(node);
    }
    cause_fault();
    record_answers();
    continue_backup();
    if (step_ % 100 == 0) {
      back_up_disk(any_node());
    }
  }

  int backups() const { return backups_; }

 private:
  struct Written {
    RequestId request;
    int asked = 0;
    std::optional<int> acknowledged{};
    bool is_denied = false;
  };
  struct Running {
    NodeId node;
    BackupStep step;
    RequestId request;
    int begun = 0;
    int frozen = 0;
    Keys keys{};
  };

  NodeId any_node() { return {static_cast<std::uint32_t>(1 + random_.below(3))}; }

  Command stamped(Command command) const {
    command.stamp.now_ms = 1'000'000 + 2 * static_cast<std::uint64_t>(step_);
    return command;
  }
  RequestId ask(NodeId node, const Command& command) {
    return cluster_.ask(node, stamped(command));
  }

  void cause_fault() {
    const std::uint64_t draw = random_.below(400);
    if (draw == 0) {
      const NodeId node = any_node();
      cluster_.restart(node);
      if (running_ && running_->node == node) {
        running_.reset();  // its request is never answered
      }
    } else if (draw == 1) {
      cluster_.isolate(any_node());
    } else if (draw < 6) {
      cluster_.heal();
    } else if (draw < 10) {
      cluster_.snapshot(any_node());
    }
  }

  void record_answers() {
    for (auto& [key, write] : writes_) {
      const Reply* const reply = write.acknowledged ? nullptr : cluster_.answer(write.request);
      if (reply != nullptr && reply->status == Status::ok) {
        write.acknowledged = step_;
      }
      write.is_denied =
          reply != nullptr && reply->status != Status::ok && reply->status != Status::unknown;
    }
  }

  void continue_backup() {
    if (!running_) {
      const BackupStep first{.id = random_.next() | 1};
      const NodeId node = any_node();
      running_ = Running{node, first, ask(node, command_of(first)), step_};
      return;
    }
    const Reply* const reply = cluster_.answer(running_->request);
    if (reply == nullptr) {
      return;
    }
    running_->frozen = running_->step.number == 0 ? step_ : running_->frozen;
    if (reply->status != Status::ok) {
      running_.reset();
    } else if (add_keys(*reply, running_->keys)) {
      judge(running_->keys, running_->begun, running_->frozen, true);
      ++backups_;
      running_.reset();
    } else {
      ++running_->step.number;
      running_->request = ask(running_->node, command_of(running_->step));
    }
  }

  /// As if the node stopped now. In phase 3 every disk has every acknowledged write.
  void back_up_disk(NodeId node) {
    const std::unique_ptr<Replica> replica = replica_of(phase_, node, 1);
    for (const Bytes& chunk : cluster_.node(node).snapshot) {
      replica->restore(chunk);
    }
    for (const Bytes& record : cluster_.records(node)) {
      replica->recover(record);
    }
    const auto keys_of = [this](auto& stopped) {
      static_cast<void>(stopped.apply_undecided());
      Keys keys;
      Reply reply;
      for (std::uint64_t number = 0; number == 0 || !add_keys(reply, keys); ++number) {
        stopped.read_stopped(stamped(command_of(BackupStep{1, number})), reply);
      }
      return keys;
    };
    const Keys keys =
        phase_ == 3   ? keys_of(dynamic_cast<two_phase::TwoPhaseReplica&>(*replica))
        : phase_ == 4 ? keys_of(dynamic_cast<paxos::PaxosReplica&>(*replica).recovered_learner())
                      : keys_of(*dynamic_cast<raft::RaftReplica&>(*replica).raft_store());
    judge(keys, phase_ == 3 ? step_ : 0, step_, phase_ == 3);
  }

  /// The moment lies after `begun`, and after the request of each write that it has.
  void judge(const Keys& keys, int begun, int frozen, bool lacks_denied) const {
    int passed = begun;  // the last step that is certainly before the moment
    for (const std::string& key : keys) {
      const Written& write = writes_.at(key);
      BOOST_REQUIRE_MESSAGE(write.asked <= frozen, key << " was written after the moment");
      BOOST_REQUIRE_MESSAGE(!(write.is_denied && lacks_denied), key << " was denied");
      passed = std::max(passed, write.asked - 1);
    }
    for (const auto& [key, write] : writes_) {
      if (write.acknowledged.value_or(passed + 1) <= passed && !keys.contains(key)) {
        BOOST_FAIL(key << " was acknowledged before the moment, and is missing");
      }
    }
  }

  const int phase_;
  Random random_;
  test::ReplicaCluster cluster_;
  int step_ = 0;
  std::map<std::string, Written> writes_;
  std::optional<Running> running_;
  int backups_ = 0;
};

void run_seeds(int phase) {
  const char* const wanted = std::getenv("BACKUP_SEEDS");
  const int seed_count = wanted != nullptr ? std::stoi(wanted) : 4;
  int backups = 0;
  for (int seed = 1; seed <= seed_count; ++seed) {
    BOOST_TEST_CONTEXT("seed " << seed) {
      BackupRun run{phase, static_cast<std::uint64_t>(seed)};
      for (int step = 0; step < steps_of_a_run; ++step) {
        run.step();
      }
      backups += run.backups();
    }
  }
  BOOST_TEST_MESSAGE("phase " << phase << ": " << backups << " backups");
  BOOST_TEST(backups >= 5 * seed_count);
}

}  // namespace

BOOST_AUTO_TEST_CASE(a_backup_of_two_phase_commit_is_one_moment) {
  run_seeds(3);
}

BOOST_AUTO_TEST_CASE(a_backup_of_paxos_is_one_moment) {
  run_seeds(4);
}

BOOST_AUTO_TEST_CASE(a_backup_of_raft_is_one_moment) {
  run_seeds(5);
}

BOOST_AUTO_TEST_SUITE_END()
}  // namespace kv
