#include "server/replica/restart/other_peers.h"

#include <fmt/format.h>

#include <algorithm>
#include <vector>

#include "server/replica/flag_mistakes.h"
#include "server/replica/replica_server_parts.h"

namespace kv::server {
namespace {

std::vector<NodeId> strangers_in(const host::ServerFlags& flags,
                                 const std::vector<NodeId>& founders, const MemberList& members) {
  std::vector<NodeId> strangers = founders_of(flags);
  std::erase_if(strangers, [&](NodeId node) {
    return node == flags.node || std::ranges::contains(founders, node) ||
           std::ranges::contains(members.members, node, &Member::node);
  });
  return strangers;
}

bool is_only_member(NodeId self, const MemberList& members) {
  return std::ranges::all_of(members.members,
                             [self](const Member& member) { return member.node == self; });
}

/// The common end of both refusals of a lone server's flags.
std::string advice_for_lone_flags(const host::ServerFlags& flags) {
  return fmt::format(
      "flags have neither --join nor another node in --peers. If its disk were not mounted, such "
      "flags would begin a second cluster. Restart node {} with --join{}",
      flags.node.value, flags.rpc.off ? ", and give it an address with --peers and --rpc" : "");
}

}  // namespace

Result<std::optional<std::string>> judge_other_peers(const host::ServerFlags& flags,
                                                     const FirstStart& first,
                                                     const MemberList& members) {
  const std::vector<NodeId> named = founders_of(flags);
  const Handshake& own = members.handshake;
  if (own.state != DiskMemberState::member && own.list.cluster == 0) {
    return Error{
        fmt::format("{} was first started with --peers of {}, but --peers now has {}: start it "
                    "with the same nodes in --peers as the first time, until this replica is a "
                    "member. Also give --join if the first start had --join. If the first start "
                    "was a mistake, delete the directory with all its data",
                    flags.data, first.line, founders_line(named))};
  }
  const bool is_alone = is_only_member(flags.node, members);
  if (flags.rpc.off && !is_alone && names_others(flags)) {
    return Error{flags.data +
                 " belongs to a cluster with other members: give this replica an address, with "
                 "--peers and --rpc"};
  }
  const std::vector<NodeId> strangers = strangers_in(flags, first.founders, members);
  // A replica that is the only member can't have missed an `add` while it was down.
  if (is_alone && !strangers.empty()) {
    return Error{
        fmt::format("{} is a cluster of its own with no other members, but --peers also names {}. "
                    "To add these nodes to that cluster, start this replica with --join, and use "
                    "`quintet ctl add`. If this replica should belong to their cluster instead, "
                    "its first start was a mistake: delete the directory with all its data",
                    flags.data, founders_line(strangers))};
  }
  return doubt_about_strangers(flags, first.founders, members);
}

std::optional<std::string> doubt_about_strangers(const host::ServerFlags& flags,
                                                 const std::vector<NodeId>& founders,
                                                 const MemberList& members) {
  const std::vector<NodeId> strangers = strangers_in(flags, founders, members);
  if (strangers.empty()) {
    return std::nullopt;
  }
  return fmt::format(
      "--peers has {}, which the member list in {} lacks. That is expected if the members changed "
      "while this replica was down. Otherwise use `quintet ctl add`, because --peers adds no "
      "member. If these nodes are running, they may belong to another cluster with other data",
      founders_line(strangers), flags.data);
}

Result<> check_flags_of_member(const host::ServerFlags& flags, const MemberList& members) {
  if (!has_lone_flags(flags) || is_only_member(flags.node, members)) {
    return {};
  }
  return Error{fmt::format("{} belongs to a cluster with other members, but this replica's {}",
                           flags.data, advice_for_lone_flags(flags))};
}

Result<> check_may_grow(const host::ServerFlags& flags, const MemberChange& change,
                        const MemberList& members) {
  const bool adds_other = change.verb == MemberVerb::add && change.node != flags.node;
  // A replica whose members can't change has no list, and gives that reason itself.
  if (!adds_other || !has_lone_flags(flags) || members.members.empty()) {
    return {};
  }
  return Error{fmt::format("node {} adds no member, because its {}. Then add node {} again",
                           flags.node.value, advice_for_lone_flags(flags), change.node.value)};
}

}  // namespace kv::server
