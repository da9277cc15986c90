#include <boost/test/unit_test.hpp>

#include "phase4_paxos/replica/paxos_replica.h"
#include "tests/phase4_paxos/described.h"
#include "tests/transcripts/test_player.h"

namespace kv::paxos {
namespace {

std::unique_ptr<Replica> make(NodeId self, const std::vector<NodeId>& nodes,
                              const test::Cast::Settings& settings) {
  PaxosOptions replica_options;
  replica_options.seed = self.value;
  replica_options.log_level = Level::debug;
  if (settings.contains("leader")) {
    replica_options.leadership = Leadership::none;
  }
  return std::make_unique<PaxosReplica>(self, nodes, replica_options);
}

}  // namespace

BOOST_AUTO_TEST_SUITE(phase4_transcripts)

BOOST_AUTO_TEST_CASE(every_transcript_is_what_happens) {
  test::play_transcripts("tests/transcripts/paxos", {.make = make, .describe = described});
}

BOOST_AUTO_TEST_SUITE_END()

}  // namespace kv::paxos
