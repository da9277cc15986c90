#include "server/replica/peers/peer_watch.h"

#include <algorithm>
#include <utility>

#include "common/os/clock.h"

namespace kv::server {

void PeerWatch::start(const host::ReplicaHost& host, std::vector<Advice> first) {
  const Instant now = host::run_now();
  looked_at_ = now;
  judges_from_ = now + setup_.silence_max;
  ticker_.start("watch", look_interval, [this, &host, first = std::move(first)]() mutable {
    for (const Advice& advice : std::exchange(first, {})) {
      on_advice_(advice);
    }
    guard_.persist();
    look(host);
  });
}

void PeerWatch::stop() {
  if (ticker_.stop()) {
    guard_.persist();
  }
}

bool PeerWatch::may_judge(Instant now) const {
  return now - looked_at_.load() < pause_min && now >= judges_from_.load();
}

host::Outage PeerWatch::outage(const MemberList& members) const {
  if (guard_.has_stopped()) {
    return {.why = guard_.why(), .refuses = true};
  }
  const Instant now = host::run_now();
  return may_judge(now) ? outage_of(setup_, members, transport_.contacts(), now) : host::Outage{};
}

void PeerWatch::look(const host::ReplicaHost& host) {
  if (guard_.has_stopped()) {
    return report_if_new({"disk", "second_cluster", guard_.why()});
  }
  if (const auto why = host.ailments().why_distrusted) {
    return report_if_new({"data", *why, *why});
  }
  report_if_new({"data", "", "this replica's data is no longer disputed by the other replicas"});
  const Instant now = host::run_now();
  if (now - looked_at_.load() >= pause_min) {
    judges_from_ = std::max(judges_from_.load(), now + resume_grace);
  }
  looked_at_ = now;
  if (!may_judge(now)) {
    return;
  }
  for (const Advice& advice :
       advice_for(setup_, host.members(), transport_.contacts(), host.healthy(), now)) {
    report_if_new(advice);
  }
}

void PeerWatch::report_if_new(const Advice& advice) {
  if (told_.size() >= told_max) {
    told_.clear();
  }
  const auto of_subject = [&advice](const auto& told) { return told.first == advice.subject; };
  const bool is_new = advice.kind.empty() ? std::erase_if(told_, of_subject) > 0
                                          : told_.emplace(advice.subject, advice.kind).second;
  if (is_new) {
    on_advice_(advice);
  }
}

}  // namespace kv::server
