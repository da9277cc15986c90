#include "server/replica/diagnosis.h"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>

#include "common/core/joined.h"
#include "common/core/quorum.h"
#include "common/core/transformed.h"
#include "common/kv/failure_reason.h"
#include "common/replica/members/descent.h"
#include "common/wire/logfmt.h"

namespace kv::server {
namespace {

/// Only a refusal that lasts this long is reported, because nodes are refused briefly whenever
/// members change.
constexpr Duration refusal_reported_after = std::chrono::milliseconds{500};
/// For this time after this process resumes from a pause, a peer's message does not prove that the
/// peer is alive. The message may have waited in a socket during the pause.
constexpr Duration old_input_read_within = std::chrono::milliseconds{100};

/// Returns a text such as "replica 3" or "replicas 3, 4 and 5".
std::string replicas_text(const std::vector<NodeId>& nodes) {
  std::string text = nodes.size() == 1 ? "replica " : "replicas ";
  for (std::size_t i = 0; i < nodes.size(); ++i) {
    text += i == 0 ? "" : i + 1 == nodes.size() ? " and " : ", ";
    text += std::to_string(nodes[i].value);
  }
  return text;
}

std::string replicas_do_not(const std::vector<NodeId>& nodes, std::string_view what) {
  return fmt::format("{} {} not {}", replicas_text(nodes), nodes.size() == 1 ? "does" : "do", what);
}

bool disk_waits(const MemberList& members) {
  return members.handshake.state == DiskMemberState::waiting;
}

std::string why_program_is_too_old(const MemberList& members) {
  return why_too_old(members.feature_level, members.handshake.feature_level_max);
}

/// The voters that can't work with this replica, by reason.
struct Absences {
  std::size_t voters = 0;
  std::vector<NodeId> missing;      // voters that do not answer
  std::vector<NodeId> not_calling;  // voters that answer, but have never called this replica
  std::vector<NodeId> empty;  // voters that answer, but began on an empty directory with --join
  bool flags_suspected = false;
  bool network_suspected = false;  // a missing voter may be running behind a cut or slow link
};

/// True if the network may be the reason why the peer does not answer. Only a closed port, or a
/// refusal by the peer, proves that the network works.
bool may_be_cut_off(const PeerContact& link) {
  if (link.fault == LinkFault::unreachable) {
    return link.failure && link.failure->code != std::errc::connection_refused;
  }
  return link.fault != LinkFault::refused;
}

Absences absences_of(const ReplicaSetup& setup, const MemberList& members,
                     const PeerContacts& contacts, Instant now) {
  Absences found;
  for (const Member& member : members.members) {
    if (member.state != MemberState::voter) {
      continue;
    }
    ++found.voters;
    const auto link = std::ranges::find(contacts.links, member.node, &PeerContact::node);
    if (link == contacts.links.end()) {
      continue;
    }
    if (now - std::max(link->heard, link->polled) >= setup.silence_max) {
      found.missing.push_back(member.node);
      found.flags_suspected = found.flags_suspected || link->fault == LinkFault::refused;
      found.network_suspected = found.network_suspected || may_be_cut_off(*link);
    } else if (link->connected_since <= now - setup.silence_max &&
               !contacts.calls.contains(member.node)) {
      found.not_calling.push_back(member.node);
    } else if (const auto call = contacts.calls.find(member.node);
               call != contacts.calls.end() && call->second.has_empty_disk) {
      found.empty.push_back(member.node);
    }
  }
  std::ranges::sort(found.missing);
  std::ranges::sort(found.not_calling);
  std::ranges::sort(found.empty);
  return found;
}

std::string why_peers_do_not_call(const ReplicaSetup& setup,
                                  const std::vector<NodeId>& not_calling) {
  const std::string what = replicas_do_not(not_calling, "reach this one");
  if (!setup.address.empty()) {
    return fmt::format(
        "{}: this replica's entry in --peers is {}, but it has --rpc {}. Start it with --rpc {}",
        what, setup.address, setup.listens, setup.address);
  }
  return fmt::format("{}: their --peers and --routes must lead to {} for node {}", what,
                     setup.listens, setup.self.value);
}

std::string why_founders_are_empty(const ReplicaSetup& setup, const std::vector<NodeId>& empty) {
  const std::string remedy =
      setup.restored_from.empty()
          ? "If this cluster is new, stop each such replica, move its data directory away, and run "
            "it once with --found. If the cluster had data, restore a backup instead"
          : "Stop each such replica, move its data directory away, and restore the same file there";
  // The other founders may have recorded the lost directory's disk ID, and refuse a second one.
  return fmt::format(
      "the cluster can't begin: {} began on an empty directory with --join. {}. If such a replica "
      "has run as a founder before, the founders must begin again: stop them all, and only then "
      "take these steps at each, with an empty directory",
      replicas_text(empty), remedy);
}

/// Returns how many replicas must answer. A cluster's first start may need more than a majority.
/// Each founder (first member) votes only after a majority of the other founders has recorded its
/// disk ID (disk_identity.h).
std::size_t replicas_needed(Quorum quorum, std::size_t voters, bool founding) {
  if (quorum == Quorum::all) {
    return voters;
  }
  return founding && voters > 1 ? 1 + majority(voters - 1) : majority(voters);
}

/// Once a 2PC cluster is founded, a replica answers reads from its own data, as long as half of all
/// members grant it a lease. It counts itself.
std::size_t replicas_for_lease(std::size_t voters) {
  return (voters + 1) / 2;
}

/// Returns advice that ends a sentence, such as "start or resume replica 3".
std::string remedy_for(const Absences& absent, std::string_view whom) {
  return fmt::format("start or resume {}{}", whom,
                     absent.flags_suspected
                         ? ". A missing replica refuses this replica's connections: this "
                           "replica's standard error says why"
                     : absent.network_suspected ? ", unless the network is cut or slow"
                                                : "");
}

/// `subject` needs `needed` of the voters, and has fewer.
std::string why_quorum_lacks(const Absences& absent, std::string_view subject, std::size_t needed) {
  const std::size_t present = absent.voters - absent.missing.size();
  const std::string whom =
      absent.missing.size() == 1 ? "it" : fmt::format("{} of them", needed - present);
  return fmt::format("{}: {}. {} needs {} of {}: {}",
                     present < majority(absent.voters) ? "no majority" : "too few replicas",
                     replicas_do_not(absent.missing, "answer"), subject, needed, absent.voters,
                     remedy_for(absent, whom));
}

std::string why_too_few(Quorum quorum, const Absences& absent, std::size_t needed) {
  if (quorum == Quorum::all) {
    return fmt::format("two-phase commit needs all {} replicas: {}", needed,
                       remedy_for(absent, replicas_text(absent.missing)));
  }
  return why_quorum_lacks(
      absent, needed > majority(absent.voters) ? "The first start" : "The cluster", needed);
}

/// Returns the outage of a 2PC cluster in which some voters are missing. A read needs all of them
/// only for the cluster's first start.
host::Outage two_phase_outage(const Absences& absent, bool founding) {
  const std::string why = why_too_few(Quorum::all, absent, absent.voters);
  if (founding) {
    return {.why = why, .refuses = true, .why_for_reads = "the first start of " + why};
  }
  const std::size_t needed = replicas_for_lease(absent.voters);
  if (absent.voters - absent.missing.size() < needed) {
    return {
        .why = why, .refuses = true, .why_for_reads = why_quorum_lacks(absent, "A read", needed)};
  }
  // A read can still fail, for example while a missing coordinator keeps its key in doubt.
  return {.why = why,
          .why_for_reads = replicas_do_not(absent.missing, "answer") + ": " +
                           remedy_for(absent, absent.missing.size() == 1 ? "it" : "them")};
}

std::string explained(const Error& refusal) {
  return refusal.code != FailureReason::no_peer
             ? refusal.message
             : refusal.message +
                   ". That is normal before `quintet ctl add` has added a node, and after `quintet "
                   "ctl remove` has removed it";
}

Advice advice_for_missing(const PeerContact& link, const std::string& subject) {
  const std::string who = subject + " at " + link.address;
  const char* const flag = link.routed ? "--routes" : "--peers";
  const Error failure = link.failure.value_or(Error{"no connection yet"});
  switch (link.fault) {
    case LinkFault::unreachable:
      return {subject, "unreachable",
              fmt::format("{} does not answer ({}): start it. If it runs, its --rpc and its entry "
                          "in {} must be the same address",
                          who, failure.message, flag)};
    case LinkFault::silent:
      return {subject, "silent",
              fmt::format("{} does not answer, although its port is open. It may be starting; if "
                          "it is paused, resume "
                          "it (fg, or kill -CONT). Otherwise check the network, and that {} has "
                          "its --rpc port, and "
                          "not its --tcp port",
                          who, flag)};
    case LinkFault::foreign:
      return {subject, "foreign",
              fmt::format("{} does not answer as a replica ({}): start it if it is down. Otherwise "
                          "check that {} has its --rpc port, and give all replicas --tls-cert, "
                          "--tls-key and the same --tls-ca, or none",
                          who, failure.message, flag)};
    case LinkFault::refused:
      break;
  }
  return {subject, failure.message,
          fmt::format("{} refuses this one: {}", who, explained(failure))};
}

/// Adds at most one line for each node. Two replicas usually refuse each other, and one line is
/// enough for that.
void advise_on_peers(const ReplicaSetup& setup, const PeerContacts& contacts, Instant now,
                     std::vector<Advice>& all) {
  std::map<NodeId, Advice> lines;
  for (const PeerContact& link : contacts.links) {
    const std::string subject = replicas_text({link.node});
    if (now - link.heard >= setup.silence_max) {
      lines[link.node] = advice_for_missing(link, subject);
    } else if (link.connected_since != never) {
      lines[link.node] = {subject, "", subject + " answers now"};
    }
  }
  for (const auto& [node, call] : contacts.calls) {
    const std::string subject = replicas_text({node});
    const auto link = std::ranges::find(contacts.links, node, &PeerContact::node);
    const bool mutual = link != contacts.links.end() && link->fault == LinkFault::refused;
    if (!mutual && call.refusal && call.at - call.refused_since >= refusal_reported_after &&
        now - call.at < setup.silence_max) {
      lines[node] = {
          subject, call.refusal->message,
          "this replica refuses a connection from " + subject + ": " + explained(*call.refusal)};
    } else if (call.difference && lines.contains(node) && lines[node].kind.empty()) {
      lines[node] = {subject, *call.difference, *call.difference};
    }
  }
  for (auto& [node, line] : lines) {
    all.push_back(std::move(line));
  }
}

/// A replica with an empty disk can't know whether its cluster is running, lost, or not yet
/// founded. So the advice names first the steps that lose no data.
Advice advice_for_joiner(const ReplicaSetup& setup, const PeerContacts& contacts, Instant now) {
  for (const auto& [node, call] : contacts.calls) {
    if (!call.awaits_restore_of.empty() &&
        now - std::max(call.at, call.trouble_at) < setup.silence_max) {
      return {"disk", call.awaits_restore_of,
              fmt::format("replica {} was restored from {}, and this replica is a founder (first "
                          "member) of that restored cluster: stop this replica, move {} away, and "
                          "restore the same file here",
                          node.value, call.awaits_restore_of, setup.data)};
    }
  }
  return {
      "disk", "waits",
      fmt::format(
          "this replica was started with --join, and serves nobody until it is added: `quintet ctl "
          "--servers ... add {0} HOST:PORT` adds it. If node {0} is a member that has lost its "
          "disk, use `replace {0}` instead, or `replace {0} HOST:PORT` if its address has changed. "
          "If node {0} was removed, stop this replica. If the cluster has lost too many disks, run "
          "`quintet restore` at every founder (first member). "
          "Only for a new cluster without any data: stop this replica, delete {1}, run it once "
          "with --found, and start it again",
          setup.self.value, setup.data)};
}

Advice advice_for_disk(const ReplicaSetup& setup, const MemberList& members,
                       const PeerContacts& contacts, Instant now) {
  if (members.is_too_old()) {
    return {"disk", "too_old", why_program_is_too_old(members)};
  }
  if (!disk_waits(members)) {
    return {"disk", "", "this replica is a member now"};
  }
  if (setup.joins) {
    return advice_for_joiner(setup, contacts, now);
  }
  const std::string without_cluster =
      setup.restored_from.empty()
          ? "If the cluster has lost too many disks, run `quintet restore` at every founder (first "
            "member). If the cluster is new and has never served, stop all founders, move their "
            "data directories away, and run each once with --found"
          : fmt::format("If the restored cluster has never served, {}", restore_all_again);
  return {"disk", "refused",
          fmt::format("the cluster refuses {1} as the disk of node {0}, because its member list "
                      "does not have this data directory for that node. So this replica serves no "
                      "clients. Check --node and --data. If node {0} has lost its disk, run "
                      "`quintet ctl replace {0}`. If node {0} was removed, stop this replica. {2}",
                      setup.self.value, setup.data, without_cluster)};
}

/// Returns the other voters that have recently reported this trouble.
std::vector<NodeId> voters_with(PeerTrouble trouble, const ReplicaSetup& setup,
                                const MemberList& members, const PeerContacts& contacts,
                                Instant now) {
  std::vector<NodeId> found;
  for (const Member& member : members.members) {
    const auto call = contacts.calls.find(member.node);
    if (member.state == MemberState::voter && call != contacts.calls.end() &&
        call->second.trouble == trouble && now - call->second.trouble_at < setup.silence_max) {
      found.push_back(member.node);
    }
  }
  std::ranges::sort(found);
  return found;
}

/// Returns the other voters that have not answered since `since`, or whose connection has ended.
std::vector<NodeId> voters_unreached(const MemberList& members, const PeerContacts& contacts,
                                     Instant since) {
  std::vector<NodeId> found;
  for (const Member& member : members.members) {
    const auto link = std::ranges::find(contacts.links, member.node, &PeerContact::node);
    if (member.state == MemberState::voter && link != contacts.links.end() &&
        (link->connected_since == never || link->answered < since) && link->polled < since) {
      found.push_back(member.node);
    }
  }
  std::ranges::sort(found);
  return found;
}

std::string disks_are(const std::vector<NodeId>& nodes, std::string_view what) {
  return fmt::format(
      fmt::runtime(nodes.size() == 1 ? "the disk of {} is {}" : "the disks of {} are {}"),
      replicas_text(nodes), what);
}

}  // namespace

std::optional<std::string> why_peers_cannot_write(const ReplicaSetup& setup,
                                                  const MemberList& members,
                                                  const PeerContacts& contacts,
                                                  const OwnState& own) {
  const auto with = [&](PeerTrouble trouble) {
    return voters_with(trouble, setup, members, contacts, own.now);
  };
  const std::vector<NodeId> hung = with(PeerTrouble::disk_hangs);
  const std::vector<NodeId> unreached = voters_unreached(
      members, contacts,
      std::max(own.awake_since + old_input_read_within, own.now - setup.silence_max));
  if (setup.quorum == Quorum::majority) {
    const std::size_t voters = absences_of(setup, members, contacts, own.now).voters;
    std::vector<NodeId> useless;
    std::ranges::set_union(hung, unreached, std::back_inserter(useless));
    if (useless.empty() || voters - useless.size() >= majority(voters)) {
      return std::nullopt;
    }
    if (!hung.empty()) {
      return "no majority can write: " + disks_are(hung, "hung");
    }
    // If the replica checks its health with probes (test reads), let them decide: a probe may still
    // reach a majority through the leader.
    return setup.probes ? std::nullopt
                        : std::optional{"no majority: " + replicas_do_not(unreached, "answer")};
  }
  if (setup.quorum != Quorum::all) {
    return std::nullopt;
  }
  if (const auto full = with(PeerTrouble::disk_full); !own.serving && !full.empty()) {
    return disks_are(full, "full");
  }
  if (!hung.empty()) {
    return disks_are(hung, "hung");
  }
  if (!unreached.empty()) {
    return "two-phase commit needs all replicas: " + replicas_do_not(unreached, "answer");
  }
  const std::vector<NodeId> cut_off = with(PeerTrouble::misses_members);
  return cut_off.empty() ? std::nullopt
                         : std::optional{replicas_do_not(cut_off, "reach all the others")};
}

bool has_healthy_peer(const ReplicaSetup& setup, const MemberList& members,
                      const PeerContacts& contacts, Instant now) {
  return std::ranges::any_of(voters_with(PeerTrouble::none, setup, members, contacts, now),
                             [&](NodeId node) {
                               const PeerCall& call = contacts.calls.at(node);
                               return call.trouble_at - call.trouble_since >= setup.silence_max;
                             });
}

Result<> accept_data(const std::string& directory, const MemberList& members) {
  if (members.is_too_old() && members.handshake.disk == 0) {
    return Error{directory + " is too new: " + why_program_is_too_old(members)};
  }
  return {};
}

host::Outage outage_of(const ReplicaSetup& setup, const MemberList& members,
                       const PeerContacts& contacts, Instant now) {
  if (members.is_too_old()) {
    return {.why = why_program_is_too_old(members), .refuses = true};
  }
  if (setup.quorum == Quorum::none || disk_waits(members)) {
    return {};
  }
  const Absences absent = absences_of(setup, members, contacts, now);
  const bool founding = members.handshake.state == DiskMemberState::founding;
  const std::size_t needed = replicas_needed(setup.quorum, absent.voters, founding);
  const std::size_t present = absent.voters - absent.missing.size();
  // Peers normally can answer this replica over the connections that it opened itself. They don't
  // do so while this replica is still founding the cluster (peer_table.h). So during that time, a
  // peer that never connects to this replica does not count as present.
  if (absent.voters == 0 ||
      present - (founding ? absent.not_calling.size() + absent.empty.size() : 0) >= needed) {
    return {};
  }
  if (setup.quorum == Quorum::all && present < needed) {
    return two_phase_outage(absent, founding);
  }
  return {.why = present < needed             ? why_too_few(setup.quorum, absent, needed)
                 : absent.not_calling.empty() ? why_founders_are_empty(setup, absent.empty)
                                              : why_peers_do_not_call(setup, absent.not_calling),
          .refuses = true};
}

std::string log_fields_of(const Advice& advice) {
  wire::LogFields fields;
  fields.add(wire::Event::advice).add("why", advice.text);
  fields.add("about", advice.subject.substr(0, advice.subject.find(' ')));
  if (advice.kind.empty()) {
    fields.add("over", "yes");
  } else if (!advice.missing.empty()) {
    fields.add("missing", joined(transformed(advice.missing, &NodeId::value), ","));
  }
  return std::move(fields).text();
}

std::vector<Advice> advice_for(const ReplicaSetup& setup, const MemberList& members,
                               const PeerContacts& contacts, bool serves, Instant now) {
  std::vector<Advice> all;
  advise_on_peers(setup, contacts, now, all);
  all.push_back(advice_for_disk(setup, members, contacts, now));
  const Absences absent = absences_of(setup, members, contacts, now);
  std::optional<std::string> not_called;
  if (!absent.not_calling.empty() && !disk_waits(members)) {
    not_called = why_peers_do_not_call(setup, absent.not_calling);
    all.push_back({"callers", *not_called, *not_called});
  }
  if (serves) {
    all.push_back({"quorum", "", "enough replicas answer now: this replica serves"});
  } else if (const auto why = outage_of(setup, members, contacts, now).why;
             why && why != not_called && !members.is_too_old()) {
    all.push_back({"quorum", *why, *why, absent.missing});
  }
  return all;
}

}  // namespace kv::server
