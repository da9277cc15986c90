#include "common/replica/members/disk_identity_wiring.h"

#include <algorithm>
#include <string>
#include <string_view>

#include "common/replica/members/handshake.h"

namespace kv {

/// Turns the output of one event into Effects.
class WiredDiskIdentity::Output final : public IdentityOutput {
 public:
  Output(WiredDiskIdentity& identity, Effects& out) : identity_(identity), out_(out) {}

  void record(const DiskNote& note) override { out_.records.push_back(identity_.record_of(note)); }
  void send(NodeId to, const Handshake& handshake) override {
    out_.send_after_sync(to, wire::encode_handshake(handshake));
  }
  void log_event(Level level, std::string_view fields) override {
    if (level >= identity_.log_level_) {
      out_.notes.push_back({level, std::string{fields}});
    }
  }

 private:
  WiredDiskIdentity& identity_;
  Effects& out_;
};

void WiredDiskIdentity::start(Instant now, std::uint64_t fresh, const DisksOfCluster& list,
                              Effects& out) {
  Output output{*this, out};
  DiskIdentity::start(now, fresh, list, output);
}

void WiredDiskIdentity::learn(const DisksOfCluster& list, Effects& out) {
  Output output{*this, out};
  DiskIdentity::learn(list, output);
}

void WiredDiskIdentity::on_handshake(Instant now, NodeId from, const Handshake& handshake,
                                     Effects& out) {
  Output output{*this, out};
  DiskIdentity::on_handshake(now, from, handshake, output);
}

void WiredDiskIdentity::tick(Instant now, Effects& out) {
  Output output{*this, out};
  DiskIdentity::tick(now, output);
}

void WiredDiskIdentity::disown(std::uint64_t fresh, Effects& out) {
  Output output{*this, out};
  DiskIdentity::disown(fresh, {}, output);
}

void WiredDiskIdentity::send_handshake_to(NodeId node, Effects& out) const {
  out.send_after_sync(node, wire::encode_handshake(handshake()));
}

void WiredDiskIdentity::add_missed_members(std::vector<Member>& members) const {
  for (const DiskOfMember& each : newest_list().members) {
    if (!std::ranges::contains(members, each.node, &Member::node)) {
      members.push_back({.node = each.node, .address = each.address, .state = MemberState::voter});
    }
  }
}

}  // namespace kv
