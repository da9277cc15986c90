// What bursts of reads and damaged memory do to a node: see ailments.h.
#include <utility>

#include "common/kv/items/budget.h"
#include "common/sim/machine/ailments.h"
#include "common/sim/machine/node.h"
#include "common/store/store.h"

namespace kv::sim {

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

/// The reads of this turn take their time in the next one, which is long for that.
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

/// The sound replicas execute the write, and this one finds a conflict.
bool Node::damage() {
  const ByteView value = ailing_value().value_or("");
  if (value.empty()) {
    return false;
  }
  Command write{.verb = Verb::compare_and_set, .key = std::string{ailing_key}, .value = "changed"};
  write.expected = value;
  write.origin = {.client = "ailing" + std::to_string(self_.value),
                  .sequence = hung_up_requests_ + 1,
                  .first_outstanding = hung_up_requests_ + 1};
  const_cast<char&>(value.back()) ^= 2;
  damaged_value_ = value;
  dependent_write_ = write;
  ask_and_hang_up(std::move(write));
  return true;
}

bool Node::is_damaged() const {
  return damaged_value_ && ailing_value() == ByteView{*damaged_value_};
}

DataVerdict Node::verdict() const {
  return up() ? process_->core->verdict() : DataVerdict::sound;
}

void Node::check_verdict() {
  const bool is_marked = verdict() == DataVerdict::damaged;
  const char* const broken = is_marked && !damaged_value_   ? "no_sound_replica_is_marked"
                             : is_marked && plays("leader") ? "a_damaged_replica_does_not_lead"
                             : was_marked_ && !is_marked    ? "a_mark_survives_a_restart"
                                                            : nullptr;
  was_marked_ = is_marked;
  if (broken != nullptr) {
    world_.fail(broken, "node " + std::to_string(self_.value));
  }
}

}  // namespace kv::sim
