#include "server/replica/health/health_watch.h"

#include <algorithm>
#include <thread>
#include <utility>

#include "common/os/clock.h"
#include "common/wire/logfmt.h"

namespace kv::server {
namespace {

/// Returns how many reads and writes were served. Pings are subtracted, because they need no round
/// trip to a majority. A ping is counted on arrival, before its answer is, so the result may
/// briefly be too low but never too high.
std::uint64_t served_by(const host::ReplicaCounts& counts) {
  std::uint64_t answers = 0;
  for (const Status status : {Status::ok, Status::not_found, Status::conflict}) {
    answers += counts.answers.at(std::to_underlying(status)).read();
  }
  return answers - std::min(answers, counts.pings.read());
}

RespReport resp_report_of(const FrontDoor& door) {
  const auto bound = host::read_endpoint(host::to_text(door.resp()));
  if (door.resp().length == 0 || !bound) {
    return {};
  }
  const host::Endpoint& announced = door.announced();
  return {.host = announced.off ? bound->host : announced.host,
          .port = announced.port == 0 ? bound->port : announced.port,
          .is_announced = !announced.off};
}

/// Waits until the first connection to each peer has succeeded or failed. The peers' answers say
/// which of them accept writes, and the first Sentinel client needs to know that.
void await_first_contacts(const RpcPeerTransport& transport) {
  const auto is_pending = [](const PeerContact& link) {
    return link.connected_since == never && !link.failure;
  };
  const Instant deadline = host::run_now() + HealthWatch::first_contact_timeout;
  while (std::ranges::any_of(transport.contacts().links, is_pending) &&
         host::run_now() < deadline) {
    std::this_thread::sleep_for(std::chrono::milliseconds{1});
  }
}

}  // namespace

void HealthWatch::start(FrontDoor& door) {
  resp_ = resp_report_of(door);
  if (resp_.port != 0) {
    await_first_contacts(sources_.transport);
  }
  guide_clients(door, signs());
  probe();
  ticker_.start("health", look_interval, [this, &door] {
    probe();
    publish(door);
  });
}

void HealthWatch::stop() {
  stopping_ = true;
  if (ticker_.stop()) {
    resp_.takes_writes = false;
    sources_.send_to_peers(resp_);
  }
}

void HealthWatch::probe() {
  const host::ReplicaHost::DiskState disk = sources_.host.disk_state();
  const Instant now = host::run_now();
  {
    const MutexLock lock{mutex_};
    history_.look(now, {.served = served_by(sources_.host.counts()),
                        .durable_records = disk.durable_records + disk.segment_syncs,
                        .records_wait = disk.records_wait});
    if (!setup().probes || !history_.begin_probe(now)) {
      return;
    }
  }
  sources_.host.probe([this, now](const Reply& reply) {
    const MutexLock lock{mutex_};
    history_.on_probe(host::run_now(), now, reply);
  });
}

HealthSigns HealthWatch::signs() const {
  HealthSigns signs;
  signs.stopping = stopping_;
  signs.serving = sources_.host.healthy();
  signs.why_no_space = sources_.host.disk_state().why_no_space;
  signs.ailments = sources_.host.ailments();
  signs.members = sources_.host.members();
  signs.outage = sources_.peers.outage(signs.members);
  signs.contacts = sources_.transport.contacts();
  if (sources_.lag_gauge) {
    signs.lag_entries = static_cast<std::uint64_t>(sources_.host.gauge(*sources_.lag_gauge));
  }
  const MutexLock lock{mutex_};
  signs.now = host::run_now();
  signs.history = history_.summary(signs.now);
  return signs;
}

void HealthWatch::publish(FrontDoor& door) {
  const HealthSigns seen = signs();
  const ServerHealth health = health_of(setup(), seen);
  sources_.trouble = trouble_of(setup(), seen);
  guide_clients(door, seen);
  door.set_out(health.is_out);
  // A watch is a read, so it gets the outage's reason for reads.
  const bool has_read_reason = health.why == seen.outage.why && seen.outage.why_for_reads;
  const auto& why_no_watch = has_read_reason ? seen.outage.why_for_reads : health.why;
  sources_.host.feed()->suspend(health.is_out ? why_no_watch : std::nullopt);
  switch (dismissals_.due(seen.now, health)) {
    case Dismissals::Whom::nobody:
      return;
    case Dismissals::Whom::earlier:
      return door.dismiss_earlier_clients();
    case Dismissals::Whom::all:
      sources_.notice(Level::warn, wire::LogFields{}
                                       .add(wire::Event::clients_dismissed)
                                       .add("why", health.why.value_or(""))
                                       .text());
      return door.dismiss_clients();
  }
}

void HealthWatch::guide_clients(FrontDoor& door, const HealthSigns& seen) {
  resp_.takes_writes = door.redis_health().offer == ServerHealth::Offer::writes;
  sources_.send_to_peers(resp_);
  SentinelRules::Verdict verdict = sentinel_rules_.look(setup(), seen, resp_.takes_writes);
  // Set the view before publishing a switch, because subscribers query it at once.
  door.set_sentinel_view(std::move(verdict.view));
  for (MasterSwitch& change : verdict.switches) {
    door.publish_switch(std::move(change));
  }
}

}  // namespace kv::server
