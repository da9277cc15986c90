// Roles on their own threads, under real hosts: what the simulator's LateRoles can't show.
#include "phase4_paxos/threads/role_threads.h"

#include <algorithm>
#include <array>
#include <atomic>
#include <future>
#include <memory>
#include <semaphore>
#include <string>
#include <thread>
#include <vector>

#include <boost/test/unit_test.hpp>

#include "common/replica/threads/memory_transport.h"
#include "common/replica/threads/replica_host.h"
#include "phase4_paxos/messages.h"
#include "phase4_paxos/roles/local_messages.h"
#include "tests/common/storage/memory_disk.h"
#include "tests/eventually.h"
#include "tests/must.h"

namespace kv::paxos {
BOOST_AUTO_TEST_SUITE(phase4_role_threads)

namespace {

using std::chrono::milliseconds;

constexpr std::uint32_t nodes = 3;

/// Three replicas in one process, each with its own disk, and a fourth one that may join.
struct World {
  explicit World(milliseconds its_timeout = milliseconds{100}) : timeout(its_timeout) {
    for (std::uint32_t node = 1; node <= nodes; ++node) {
      start({node});
    }
  }

  void start(NodeId node, std::vector<host::RoleFailure> failures = {}) {
    MemberMachine& machine = at(node);
    machine.transport = network.join(node);
    machine.host = must(host::ReplicaHost::start(
        std::make_unique<RoleThreads>(node, std::vector<NodeId>{{1}, {2}, {3}},
                                      PaxosOptions{.seed = node.value,
                                                   .log_level = Level::error,
                                                   .election_min = timeout,
                                                   .election_max = 2 * timeout,
                                                   .beat_every = timeout / 5}),
        *machine.disk, *machine.transport, *log,
        {.self = node,
         .directory = "d",
         .segment_bytes = 64 * 1024,
         .snapshot_every_bytes = 10'000,
         .snapshot_ask_again = milliseconds{1},
         .failures = std::move(failures),
         .roles = {"proposer", "acceptor", "learner"},
         .failure_seed = node.value}));
  }
  void stop(NodeId node) { at(node).host.reset(); }

  Reply ask(NodeId node, const Command& command) {
    const auto promise = std::make_shared<std::promise<Reply>>();
    at(node).host->submit(command, [promise](const Reply& reply) { promise->set_value(reply); });
    return promise->get_future().get();
  }
  /// Sends a request to all running replicas until one has done it: the others say that they do not
  /// lead.
  void change(MemberVerb verb, NodeId node) {
    std::size_t next = 0;
    BOOST_REQUIRE(eventually([&] {
      MemberMachine& machine = machines[next++ % machines.size()];
      if (!machine.host) {
        return false;
      }
      const auto promise = std::make_shared<std::promise<Reply>>();
      machine.host->change_members({.verb = verb, .node = node, .address = {}},
                                   [promise](const Reply& reply) { promise->set_value(reply); });
      const Reply reply = promise->get_future().get();
      BOOST_REQUIRE_MESSAGE(reply.status == Status::ok || reply.status == Status::unavailable,
                            reply.why);
      return reply.status == Status::ok;
    }));
  }
  std::vector<std::uint32_t> voters(NodeId node) {
    std::vector<std::uint32_t> voters;
    for (const Member& member : at(node).host->members().members) {
      voters.push_back(member.node.value);
    }
    return voters;
  }
  std::uint64_t snapshots() const {
    std::uint64_t sum = 0;
    for (const MemberMachine& machine : machines) {
      sum += machine.host ? machine.host->counts().snapshots.read() : 0;
    }
    return sum;
  }

  struct MemberMachine {
    std::unique_ptr<host::MemoryDisk> disk = std::make_unique<host::MemoryDisk>();
    std::unique_ptr<host::PeerTransport> transport;
    std::unique_ptr<host::ReplicaHost> host;
  };
  MemberMachine& at(NodeId node) { return machines[node.value - 1]; }

  const milliseconds timeout;  // of requests that wait for a leader
  std::unique_ptr<host::Log> log = must(host::Log::open({.path = "/dev/null"}));
  host::MemoryNetwork network;
  std::array<MemberMachine, nodes + 1> machines;
};

/// A client of one replica. It counts in its own key, and remembers the acknowledged number.
class Counter {
 public:
  Counter(World& world, NodeId node, std::string name)
      : world_(world), node_(node), name_(std::move(name)) {}

  /// Writes the next numbers, each until it is acknowledged. False if one never is.
  bool count(int times = 1) {
    for (int i = 0; i < times; ++i) {
      const std::uint64_t next = acknowledged_ + 1;
      const Command put{.verb = Verb::put,
                        .origin = {.client = name_, .sequence = next, .first_outstanding = next},
                        .key = name_,
                        .value = std::to_string(next)};
      if (!eventually([&] { return world_.ask(node_, put).status == Status::ok; })) {
        return false;
      }
      acknowledged_ = next;
    }
    return true;
  }
  /// Whether the first value that `node` gives is the last acknowledged one.
  bool stands(NodeId node) {
    Reply reply;
    const bool answered = eventually([&] {
      reply = world_.ask(node, {.verb = Verb::get, .key = name_});
      return reply.status == Status::ok || reply.status == Status::not_found;
    });
    return answered && reply.value == std::to_string(acknowledged_);
  }
  std::uint64_t acknowledged() const { return acknowledged_; }

 private:
  World& world_;
  const NodeId node_;
  const std::string name_;
  std::uint64_t acknowledged_ = 0;
};

const std::vector<host::RoleFailure> all_often{
    {.role = "all", .up = milliseconds{800}, .down = milliseconds{20}}};

}  // namespace

BOOST_AUTO_TEST_CASE(while_roles_die_on_every_replica_nothing_acknowledged_is_lost) {
  World world;
  for (std::uint32_t node = 1; node <= nodes; ++node) {
    world.stop({node});
    world.start({node}, all_often);
  }
  std::atomic<int> lost = 0;
  std::vector<std::thread> clients;
  for (std::uint32_t i = 0; i < 4; ++i) {
    clients.emplace_back([&world, &lost, i] {
      Counter counter{world, {i % nodes + 1}, "c" + std::to_string(i)};
      while (counter.acknowledged() < 50 || world.snapshots() < 2) {
        if (!counter.count() || !counter.stands({(i + 1) % nodes + 1})) {
          ++lost;
          return;
        }
      }
    });
  }
  for (std::thread& client : clients) {
    client.join();
  }
  BOOST_TEST(lost == 0);
}

BOOST_AUTO_TEST_CASE(a_restarted_replica_has_what_its_roles_wrote_down) {
  World world;
  Counter counter{world, {1}, "c"};
  BOOST_REQUIRE(counter.count(100));
  for (std::uint32_t node = 1; node <= nodes; ++node) {
    world.stop({node});
  }
  for (std::uint32_t node = 1; node <= nodes; ++node) {
    world.start({node});
  }
  BOOST_TEST(counter.stands({2}));
}

// Under a sanitizer, a leader takes longer than 100 ms for the window of no-ops after a change.
constexpr milliseconds timeout_with_changes{1000};

BOOST_AUTO_TEST_CASE(members_come_and_go_while_roles_have_threads_of_their_own) {
  World world{timeout_with_changes};
  Counter counter{world, {1}, "c"};
  BOOST_REQUIRE(counter.count(50));
  world.start({4});
  world.change(MemberVerb::add, {4});
  BOOST_REQUIRE(counter.count());
  BOOST_TEST(counter.stands({4}));
  world.change(MemberVerb::remove, {3});
  world.stop({3});
  BOOST_REQUIRE(counter.count());
  BOOST_TEST(counter.stands({2}));
  BOOST_TEST((world.voters({2}) == std::vector<std::uint32_t>{1, 2, 4}));
}

BOOST_AUTO_TEST_CASE(a_member_that_lost_its_disk_is_let_in_on_its_new_one) {
  World world{timeout_with_changes};
  Counter counter{world, {1}, "c"};
  BOOST_REQUIRE(counter.count(20));
  world.stop({3});
  world.at({3}).disk = std::make_unique<host::MemoryDisk>();
  world.start({3});
  const Reply lost = world.ask({3}, {.verb = Verb::get, .key = "c"});
  BOOST_TEST((lost.status == Status::unavailable));
  BOOST_REQUIRE(counter.count());
  Reply reply;
  // The leader may not know that it waits, or it may not know that it is a member.
  BOOST_REQUIRE(eventually([&] {
    world.change(MemberVerb::add, {3});
    reply = world.ask({3}, {.verb = Verb::get, .key = "c"});
    return reply.status != Status::unavailable;
  }));
  BOOST_TEST(reply.value == std::to_string(counter.acknowledged()));
}

BOOST_AUTO_TEST_CASE(what_a_restarted_role_did_not_find_on_the_disk_is_never_said) {
  RoleThreads replica{{1}, {{1}}, {.seed = 1, .log_level = Level::error}};
  std::counting_semaphore<> news{0};
  replica.set_on_news([&news] { news.release(); });
  const Instant now{};
  Effects out;
  replica.start(now, out);
  replica.tick(now + std::chrono::seconds{1}, out);  // nobody objects to the new cluster
  replica.kill_role("proposer");
  replica.kill_role("learner");
  for (std::uint64_t round = 1; round <= 20; ++round) {
    replica.tick(now, out);
    while (news.try_acquire()) {
    }
    const Prepare prepare{.ballot = {.round = round, .node = 1, .boot = 1}, .from = {1}};
    replica.receive(now, {1}, pack(prepare), out);
    BOOST_REQUIRE(news.try_acquire_for(std::chrono::seconds{10}));
    replica.kill_role("acceptor");
    out.clear();
    replica.start_role("acceptor", now, out);
    replica.tick(now, out);
    for (const Bytes& record : out.records) {
      BOOST_TEST((kind_of(record) != Kind::promised));
    }
  }
}

/// The learner applies a slot when the acceptor has recorded it. Then a crash must not leave a disk
/// that says "all up to here is applied" and lacks a value.
BOOST_AUTO_TEST_CASE(no_record_says_that_a_slot_is_applied_before_its_value_is_recorded) {
  RoleThreads replica{{1}, {{1}}, {.seed = 1, .log_level = Level::error}};
  Effects out;
  replica.start(Instant{}, out);
  replica.tick(Instant{std::chrono::seconds{1}}, out);
  replica.kill_role("proposer");
  const Bytes value(1'000'000, '\0');  // so that the acceptor is busy for a while
  Slot written;
  for (int burst = 0; burst < 4; ++burst) {
    const Slot end = written + 30;
    for (Slot slot = written + 1; slot <= end; slot = slot + 1) {
      const Accept accept{{.round = 1, .node = 2, .boot = 1}, slot, /*chosen=*/slot};
      replica.receive(Instant{}, {2}, pack(accept, value), out);
    }
    BOOST_REQUIRE(eventually([&] {
      replica.receive(Instant{}, {1}, pack(Ask{}), out);  // the learner records how far it is
      out.clear();
      replica.tick(Instant{}, out);
      for (const Bytes& record : out.records) {
        if (const auto accepted = unpack_with_body<Accept>(record)) {
          written = std::max(written, accepted->first.slot);
        } else if (const auto told = unpack<Applied>(record)) {
          BOOST_REQUIRE(told->slot <= written);
        }
      }
      return written >= end;
    }));
  }
}

BOOST_AUTO_TEST_CASE(a_role_dies_alone_and_all_may) {
  RoleThreads replica{{1}, {{1}}, {.seed = 1, .log_level = Level::error}};
  Effects out;
  replica.start(Instant{}, out);
  replica.tick(Instant{std::chrono::seconds{1}}, out);
  for (const char* role : {"proposer", "acceptor", "learner"}) {
    BOOST_TEST(replica.plays(role));
  }
  replica.kill_role("acceptor");
  BOOST_TEST(!replica.plays("acceptor"));
  BOOST_TEST(replica.plays("learner"));
  BOOST_TEST(!replica.begin_snapshot());
  replica.kill_role("all");
  for (const char* role : {"proposer", "acceptor", "learner"}) {
    BOOST_TEST(!replica.plays(role));
  }
}

BOOST_AUTO_TEST_SUITE_END()

}  // namespace kv::paxos
