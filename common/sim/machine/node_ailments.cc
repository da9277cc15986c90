// The effects of read bursts and of damaged memory on a node: see ailments.h.
#include <utility>

#include "common/kv/items/budget.h"
#include "common/sim/machine/ailments.h"
#include "common/sim/machine/node.h"
#include "common/store/store.h"

namespace kv::sim {
namespace {

constexpr const char* dependent_value = "changed";

}  // namespace

const Store* Node::store() const {
  return up() ? protocol_.store_of(*process_->replica) : nullptr;
}

std::optional<ByteView> Node::ailing_value() const {
  const Store* const its = store();
  return its != nullptr ? its->get(ailing_key) : std::nullopt;
}

void Node::ask_and_hang_up(Command command) {
  Ask ask{.id = {std::uint64_t{ailing_client} << request_client_shift | ++hung_up_requests_},
          .command = std::move(command)};
  accept(ask);
}

bool Node::begin_burst(std::uint32_t reads) {
  if (!ailing_value()) {
    return false;
  }
  for (std::uint32_t i = 0; i < reads; ++i) {
    ask_and_hang_up({.verb = Verb::get, .key = std::string{ailing_key}});
  }
  return true;
}

/// Charges virtual time for the reads of this turn, by making the next turn last that long.
void Node::charge_reads() {
  const Store* const its = scenario_.host.read_kib > Duration{} ? store() : nullptr;
  if (its == nullptr) {
    return;
  }
  const std::uint64_t work = its->read_work();
  const std::uint64_t kib = (work - std::min(work, std::exchange(process_->read_work, work))) *
                            commands::Budget::bytes_in_work / 1024;
  if (kib > 0) {
    const Duration length = static_cast<Duration::rep>(kib) * scenario_.host.read_kib;
    process_->reads_until = world_.now() + length;
    command_length_ = scenario_.host.read_kib;
    schedule(EventKind::run, length);
    plan_run();
  }
}

/// Flips a bit of the value of `ailing_key`, and sends a compare-and-set that expects the old
/// value. The undamaged replicas execute that write, but this replica finds a conflict. From then
/// on, its revisions differ from theirs for all keys. The fault is skipped below feature level 3,
/// where the replicas don't vote on which of them is damaged.
bool Node::damage() {
  const ByteView value = ailing_value().value_or("");
  if (value.empty() || !has(process_->core->feature_level(), Feature::data_audit)) {
    return false;
  }
  Command write{
      .verb = Verb::compare_and_set, .key = std::string{ailing_key}, .value = dependent_value};
  write.expected = value;
  write.origin = {.client = "ailing" + std::to_string(self_.value),
                  .sequence = hung_up_requests_ + 1,
                  .first_outstanding = hung_up_requests_ + 1};
  const_cast<char&>(value.back()) ^= 2;
  damaged_value_ = value;
  was_damaged_ = process_->was_damaged = true;
  dependent_write_ = std::move(write);
  repeat_dependent_write();
  return true;
}

void Node::repeat_dependent_write() {
  if (dependent_write_) {
    ask_and_hang_up(*dependent_write_);
  }
}

bool Node::has_executed_dependent_write() const {
  return ailing_value() == ByteView{dependent_value};
}

void Node::start_with_damage() {
  if (is_damaged()) {
    process_->unconfirmed_until = world_.now() + host::DataAudit::unconfirmed_max;
  }
  repeat_dependent_write();
}

bool Node::may_spread_damage() const {
  return is_damaged() && verdict() < DataVerdict::disputed &&
         world_.now() >= process_->unconfirmed_until;
}

/// True if this process's replies and changes must be kept from the Redis clients (the guests). A
/// damaged process may give these clients wrong data, which their scripts would then write to the
/// other replicas. The scenario's own clients use no revisions, so they must still get right
/// answers.
bool Node::hides_from_guests() const {
  return process_->was_damaged || is_damaged();
}

bool Node::is_damaged() const {
  return damaged_value_ && ailing_value() == ByteView{*damaged_value_};
}

DataVerdict Node::verdict() const {
  return up() ? process_->core->verdict() : DataVerdict::sound;
}

void Node::check_verdict() {
  if (is_damaged()) {
    was_damaged_ = process_->was_damaged = true;
  }
  const bool is_marked = verdict() == DataVerdict::damaged;
  const auto fail = [this](const char* invariant, const char* fault) {
    world_.fail(invariant, "node " + std::to_string(self_.value) + " " + fault);
  };
  if (is_marked && !was_damaged_) {
    fail("no_sound_replica_is_marked", "is marked as damaged, although its data was never damaged");
  } else if (is_marked && plays("leader")) {
    fail("a_damaged_replica_does_not_lead", "leads the cluster, although it is marked as damaged");
  } else if (was_marked_ && !is_marked) {
    fail("a_mark_survives_a_restart", "was marked as damaged, but has lost that mark");
  }
  was_marked_ = is_marked;
}

}  // namespace kv::sim
