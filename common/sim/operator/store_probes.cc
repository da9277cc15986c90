#include "common/sim/operator/store_probes.h"

#include <algorithm>
#include <utility>

#include "common/replica/members/member_rules.h"
#include "common/sim/operator/operator_driver.h"

namespace kv::sim {
namespace {

constexpr const char* name_key = "store";
constexpr Duration probe_timeout = std::chrono::seconds{2};

}  // namespace

/// Restarts the test requests at all nodes. The new directory may hold another store, and an open
/// request could be answered by either the old or the new store.
void StoreProbes::expect_backup(NodeId node, std::optional<std::string> backup) {
  probes_.at(node.value - 1).backup = std::move(backup);
  for (Probe& probe : probes_) {
    probe = {.backup = std::move(probe.backup)};
  }
  name_.clear();
}

RequestId StoreProbes::next_id() {
  return operators_request(++requests_);
}

void StoreProbes::ask(NodeId node) {
  Probe& probe = probes_.at(node.value - 1);
  if (probe.open != RequestId{} && world_.now() < probe.gives_up_at) {
    return;
  }
  probe.open = next_id();
  probe.gives_up_at = world_.now() + probe_timeout;
  Command command;
  switch (probe.step) {
    case Step::read_name:
      command.key = name_key;
      break;
    case Step::give_name:
      command.verb = Verb::batch;
      command.guards.push_back({.key = name_key, .absent = true});
      command.writes.push_back({.key = name_key, .value = "store " + std::to_string(requests_)});
      break;
    case Step::read_backup:
      command.key = backup_key;
      break;
    case Step::write:
      command.verb = Verb::put;
      command.key = "operator" + std::to_string(node.value);
      command.value = "was here";
      break;
  }
  world_.ask(node, probe.open, command);
}

void StoreProbes::on_answer(const Told& told) {
  const auto probe = std::ranges::find(probes_, told.id, &Probe::open);
  if (probe == probes_.end()) {
    return;
  }
  probe->open = {};
  const NodeId node{static_cast<std::uint32_t>(probe - probes_.begin() + 1)};
  const Reply& reply = told.reply;
  if (reply.status != Status::ok && reply.status != Status::not_found &&
      reply.status != Status::conflict) {
    return;
  }
  switch (probe->step) {
    case Step::read_name:
      probe->step = reply.status == Status::ok ? Step::read_backup : Step::give_name;
      if (reply.status == Status::ok) {
        on_name(node, reply.value);
      }
      break;
    case Step::give_name:
      probe->step = Step::read_name;
      break;
    case Step::read_backup:
      probe->step = Step::write;
      if (probe->backup && reply.value != *probe->backup) {
        world_.fail("a_founder_serves_its_own_backup",
                    node_text(node) + " serves the data of `" + reply.value +
                        "`, but was restored from `" + *probe->backup + "`");
      }
      break;
    case Step::write:
      probe->step = Step::read_name;
      probe->has_served = true;
      break;
  }
  if (!probe->has_served) {
    ask(node);
  }
}

void StoreProbes::on_name(NodeId node, const std::string& name) {
  if (!name_.empty() && name != name_) {
    world_.fail("one_store_serves_under_one_set_of_flags",
                "two different stores serve: " + node_text(named_at_) + " serves the store named " +
                    name_ + ", and " + node_text(node) + " serves the store named " + name);
  }
  name_ = name;
  named_at_ = node;
}

}  // namespace kv::sim
