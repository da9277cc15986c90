#include "common/replica/loop/requests/admission.h"

#include <set>

#include <boost/test/unit_test.hpp>

namespace kv::host {
BOOST_AUTO_TEST_SUITE(host_admission)

namespace {

using Action = Admission::Action;
using Reason = Admission::Reason;
using Kind = RequestFacts::Kind;
using Space = storage::Journal::Space;

struct Row {
  const char* what;
  RequestFacts request;
  HostFacts host;
  Admission expected;
};

constexpr RequestFacts a_ping{.kind = Kind::ping};
constexpr RequestFacts a_read{.kind = Kind::read};
constexpr RequestFacts a_write{.kind = Kind::write};
constexpr RequestFacts a_change{.kind = Kind::member_change};
constexpr RequestFacts a_resignation{.kind = Kind::resignation};
constexpr RequestFacts reads{.kind = Kind::read, .is_group = true};
constexpr RequestFacts writes{.kind = Kind::write, .is_group = true};
constexpr RequestFacts late_read{.kind = Kind::read, .is_late = true};
constexpr RequestFacts late_write{.kind = Kind::write, .is_late = true};
constexpr RequestFacts resubmitted{.kind = Kind::write, .is_resubmitted = true};
constexpr RequestFacts surplus_write{.kind = Kind::write, .window_is_full = true};
constexpr Admission delivered{};

constexpr Row rows[] = {
    {"a write at a healthy host", a_write, {}, delivered},
    {"a group at a healthy host", writes, {}, delivered},
    {"an answered request",
     {.is_answered = true},
     {.is_paused = true},
     {Action::refuse, Reason::time_is_over}},
    {"a late read", late_read, {}, {Action::refuse, Reason::time_is_over}},
    {"a late write that need not wait", late_write, {}, delivered},

    {"a ping at a paused host",
     a_ping,
     {.is_paused = true},
     {Action::wait, Reason::host_is_paused}},
    {"a resubmission at a paused host",
     resubmitted,
     {.is_paused = true},
     {Action::wait, Reason::host_is_paused}},
    {"a read in a full turn", a_read, {.turn_is_full = true}, {Action::wait, Reason::turn_is_full}},
    {"a write during the start",
     a_write,
     {.is_starting = true},
     {Action::wait, Reason::host_is_starting}},
    {"a read during the start", a_read, {.is_starting = true}, delivered},
    {"a change during the start", a_change, {.is_starting = true}, delivered},

    {"a read before the founding",
     a_read,
     {.awaits_founders = true},
     {Action::wait, Reason::founders_have_not_agreed}},
    {"a late write before the founding",
     late_write,
     {.awaits_founders = true},
     {Action::refuse, Reason::founders_have_not_agreed}},
    {"a ping before the founding", a_ping, {.awaits_founders = true}, delivered},
    {"an outage before the founding",
     a_write,
     {.awaits_founders = true, .is_in_outage = true},
     {Action::refuse, Reason::outage}},

    {"a write without a segment",
     a_write,
     {.space = Space::wait},
     {Action::wait, Reason::disk_is_behind}},
    {"a change without a segment",
     a_change,
     {.space = Space::wait},
     {Action::wait, Reason::disk_is_behind}},
    {"a resignation without a segment", a_resignation, {.space = Space::wait}, delivered},
    {"a read without a segment", a_read, {.space = Space::wait}, delivered},
    {"a resubmission without a segment", resubmitted, {.space = Space::wait}, delivered},
    {"a write before a snapshot",
     a_write,
     {.disk_holds_writes = true},
     {Action::wait, Reason::disk_is_behind}},
    {"an outage before a snapshot",
     a_write,
     {.disk_holds_writes = true, .is_in_outage = true},
     {Action::refuse, Reason::outage}},
    {"a write on a full disk",
     a_write,
     {.space = Space::full, .disk_holds_writes = true},
     {Action::refuse, Reason::disk_is_full}},
    {"a read on a full disk", a_read, {.space = Space::full}, delivered},
    {"a read without the reserve",
     a_read,
     {.is_paused = true, .space = Space::none},
     {Action::refuse, Reason::disk_is_full}},

    {"a write beyond the window", surplus_write, {}, {Action::wait, Reason::window_is_full}},
    {"a write that has waited long for the window",
     {.kind = Kind::write, .has_waited_long = true, .window_is_full = true},
     {},
     {Action::refuse, Reason::window_is_full}},
    {"a write that has waited long for the disk",
     {.kind = Kind::write, .has_waited_long = true},
     {.space = Space::wait},
     {Action::refuse, Reason::disk_is_behind}},
    {"a change that has waited long for the disk",
     {.kind = Kind::member_change, .has_waited_long = true},
     {.space = Space::wait},
     {Action::wait, Reason::disk_is_behind}},
    {"a read beyond the window", {.kind = Kind::read, .window_is_full = true}, {}, delivered},
    {"a change beyond the window",
     {.kind = Kind::member_change, .window_is_full = true},
     {},
     delivered},
    {"a resubmission beyond the window",
     {.kind = Kind::write, .is_resubmitted = true, .window_is_full = true},
     {},
     delivered},
    {"an outage beyond the window",
     surplus_write,
     {.is_in_outage = true},
     {Action::refuse, Reason::outage}},
    {"a full disk beyond the window",
     surplus_write,
     {.space = Space::full},
     {Action::refuse, Reason::disk_is_full}},

    {"a blocked write",
     {.kind = Kind::write, .is_blocked = true},
     {},
     {Action::wait, Reason::key_is_blocked}},
    {"writes beside a reservation",
     writes,
     {.may_block_writes = true},
     {Action::split, Reason::key_is_blocked}},
    {"reads beside a reservation", reads, {.may_block_writes = true}, delivered},

    {"a group at a low feature level",
     reads,
     {.takes_groups = false},
     {Action::split, Reason::groups_are_not_taken}},
    {"a group with a retry",
     {.kind = Kind::write, .is_group = true, .has_retry = true},
     {},
     {Action::split, Reason::group_has_retry}},
    {"a group without the time",
     reads,
     {.knows_time = false},
     {Action::split, Reason::time_is_unknown}},
    {"a write without the time", a_write, {.knows_time = false}, delivered},
    {"a resubmission without the time",
     resubmitted,
     {.knows_time = false},
     {Action::refuse, Reason::time_is_unknown}},

    {"a group in an outage", writes, {.is_in_outage = true}, {Action::refuse, Reason::outage}},
    {"a read in an outage", a_read, {.is_in_outage = true}, {Action::refuse, Reason::outage}},
    {"a ping in an outage", a_ping, {.is_in_outage = true}, delivered},
    {"a change in an outage", a_change, {.is_in_outage = true}, delivered},
};

}  // namespace

BOOST_AUTO_TEST_CASE(
    decide_admission_gives_the_expected_action_and_reason_for_each_sample_request) {
  for (const Row& row : rows) {
    BOOST_TEST((decide_admission(row.request, row.host) == row.expected), row.what);
  }
}

BOOST_AUTO_TEST_CASE(the_sample_requests_cover_every_admission_reason) {
  std::set<Reason> reasons;
  for (const Row& row : rows) {
    reasons.insert(row.expected.reason);
  }
  BOOST_TEST(reasons.size() == static_cast<std::size_t>(last_of(Reason{})) + 1);
}

BOOST_AUTO_TEST_SUITE_END()
}  // namespace kv::host
