// Tests the promises of common/kv/roles.h in the simulator, with a replica whose role can crash
// alone.
#include "common/kv/roles.h"

#include <boost/test/unit_test.hpp>

#include "common/sim/scenario/scenario_text.h"
#include "common/sim/simulator.h"
#include "tests/common/sim/one_role.h"

namespace kv {
namespace {

class OneRoleProtocol final : public sim::Protocol {
 public:
  std::unique_ptr<Replica> make(NodeId, std::uint32_t, std::uint64_t) override {
    return std::make_unique<OneRole>();
  }
  std::optional<sim::Violation> check(std::span<const Replica* const>, NodeId) override {
    return std::nullopt;
  }
  bool serves_with(std::uint32_t up, std::uint32_t nodes) const override { return up == nodes; }
};

}  // namespace

BOOST_AUTO_TEST_SUITE(sim_roles)

BOOST_AUTO_TEST_CASE(a_killed_role_restarts_without_losing_any_acknowledged_write) {
  const auto scenario = sim::parse_scenario(
      "nodes 1\nload operations=2000 think=0s..1ms\n"
      "disk snapshot_after=0 sync=1ms..3ms\n"
      "at 50ms for 20ms kill keeper of 1\n"
      "at 150ms for 1ms kill keeper of leader\n"
      "at 250ms for 1ms kill keeper of any\n"
      "at 350ms for 1ms kill nobody of 1\n"
      "expect linearizable\nexpect answers within=1s\n");
  for (std::uint64_t seed = 1; seed <= 10; ++seed) {
    OneRoleProtocol protocol;
    struct Count final : sim::NoteSink {
      void line(Instant, NodeId, Level, std::string_view fields) override {
        deaths += fields.contains("event=role_died") ? 1 : 0;
        restarts += fields.contains("event=role_born") ? 1 : 0;
      }
      int deaths = 0;
      int restarts = 0;
    } count;
    sim::Simulator simulator{protocol, std::get<sim::Scenario>(scenario), seed, &count};
    const auto outcome = simulator.run();
    const sim::Violation found = outcome.violation.value_or(sim::Violation{});
    BOOST_TEST(!outcome.violation.has_value(), "seed " << seed << ": " << found.detail);
    BOOST_TEST(count.deaths == 3);
    BOOST_TEST(count.restarts == 3);
  }
}

BOOST_AUTO_TEST_SUITE_END()

}  // namespace kv
