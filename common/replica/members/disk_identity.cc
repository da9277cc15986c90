#include "common/replica/members/disk_identity.h"

#include <algorithm>
#include <utility>

#include "common/core/check.h"
#include "common/core/quorum.h"
#include "common/core/transformed.h"
#include "common/wire/log_events.h"

namespace kv {
namespace {

/// A replica that waits to be added queries its peers this many times less often than usual.
/// Frequent queries would not help, because only a new member list can end the wait.
constexpr int waiting_interval_factor = 3;

constexpr std::string_view lost_disk =
    "the disk is empty or an older copy, and the cluster knows this node by another disk, whose "
    "promises are missing here. Bring the node's data directory back, or add this disk as a new "
    "member: "
    "quintet ctl remove, then add";
constexpr std::string_view unknown_disk =
    "too few of the founders have their first disks to confirm that this node never had an earlier "
    "disk. Add this disk as a new member: quintet ctl remove, then add";
constexpr std::string_view removed =
    "this disk is no longer in the member list: its node was removed, or was added again with "
    "another disk. To add the node: quintet ctl add";
constexpr std::string_view waits =
    "this replica is not a member yet, and waits until it is added with quintet ctl add";

std::string log_line(wire::Event event, NodeId by, std::string_view why) {
  std::string line{wire::event_field(event)};
  if (by.value != 0) {
    line += " by=" + std::to_string(by.value);
  }
  // No escaping is needed, because no `why` contains a quote or a backslash.
  return line + " why=\"" + std::string{why} + "\"";
}

}  // namespace

const DiskOfMember* DisksOfCluster::find(NodeId node) const {
  const auto found = std::ranges::find(members, node, &DiskOfMember::node);
  return found == members.end() ? nullptr : &*found;
}

std::optional<std::string_view> refusal_between(NodeId one, const Handshake& handshake_of_one,
                                                NodeId other, const Handshake& handshake_of_other) {
  const std::uint64_t first = handshake_of_one.list.cluster;
  const std::uint64_t second = handshake_of_other.list.cluster;
  if (handshake_of_one.disk == 0 || handshake_of_other.disk == 0 || first == second) {
    return std::nullopt;
  }
  if (first != 0 && second != 0) {
    return "they belong to different clusters";
  }
  const DisksOfCluster& list = first != 0 ? handshake_of_one.list : handshake_of_other.list;
  const Handshake& stranger = first != 0 ? handshake_of_other : handshake_of_one;
  if (stranger.state == DiskMemberState::waiting) {
    // A waiting disk may join any cluster. That is safe, because it becomes a member only through a
    // member list that names it.
    return std::nullopt;
  }
  const DiskOfMember* const member = list.find(first != 0 ? other : one);
  const bool fits = member != nullptr && (member->disk == 0 || member->disk == stranger.disk);
  return fits ? std::nullopt
              : std::optional{
                    "one replica belongs to a cluster whose member list lacks the other replica's "
                    "disk"};
}

DiskIdentity::DiskIdentity(NodeId self, std::vector<NodeId> founders, Options options)
    : self_(self), founders_(std::move(founders)), options_(options) {
  check(self.value != 0);
  own_.node = self;
  own_.feature_level_max = options.feature_level_max;
  // `never` is later than any request, so this replica's own announcement always counts as recent.
  own_.heard = never;
}

// --- the start -----------------------------------------------------------------------------------

void DiskIdentity::recover(const DiskNote& note) {
  starts_[note.node] = note.start;
  if (note.disk != 0) {
    disks_[note.node] = note.disk;
  }
  if (note.node == self_) {
    state_ = note.speaks   ? DiskMemberState::member
             : note.waited ? DiskMemberState::waiting
                           : DiskMemberState::founding;
    waited_ = note.waited;
    since_ = note.since;
    history_ = note.history;
    own_.founding_level = note.founding_level;
  }
}

void DiskIdentity::start(Instant now, std::uint64_t fresh, const DisksOfCluster& list,
                         IdentityOutput& output) {
  check(fresh != 0);
  const bool is_new = disks_.try_emplace(self_, fresh).second;
  own_.disk = disk();
  if (state_ == DiskMemberState::founding && !is_founder(self_)) {
    state_ = DiskMemberState::waiting;
    waited_ = true;
  }
  const FeatureLevel offered = own_.founding_level;
  const bool is_empty_founder = is_new && !has_data_ && !waited_;
  own_.founding_level =
      std::min(is_empty_founder ? newest_feature_level : offered, options_.feature_level_max);
  DiskStart& own = starts_[self_];
  if (compares_starts()) {
    history_.add(own);
  }
  own = {.disk = disk(), .number = own.disk == disk() ? own.number + 1 : 1, .id = fresh};
  if (is_new || compares_starts() || own_.founding_level != offered) {
    record_own(output);
  }
  learn(list, output);
  if (is_member() && (!compares_starts() || others().empty())) {
    return;
  }
  silent_until_ = is_member() ? now + options_.silent_at_start : Instant{};
  ask_at_ = now;
  founds_at_ = now + options_.listen;
  if (state_ == DiskMemberState::waiting) {
    output.log_event(Level::info, log_line(wire::Event::waits, {}, waits));
  }
}

void DiskIdentity::record_own(IdentityOutput& output) const {
  output.record(note_of(self_));
}

// --- what the replicated state says --------------------------------------------------------------

bool DiskIdentity::names_this_disk(const DisksOfCluster& list) const {
  const DiskOfMember* const member = list.find(self_);
  return member != nullptr && member->disk == disk();
}

// When this member is removed, since_ becomes the version of the member list that removed it, so
// that older lists can be recognized. The replica's own state may still have an older list that
// names the disk. That older list must not make the disk a member again.
void DiskIdentity::learn(const DisksOfCluster& list, IdentityOutput& output) {
  if (list.cluster == 0 || (list.cluster == list_.cluster && list.version <= list_.version)) {
    return;
  }
  list_ = list;
  const DiskOfMember* const member = list_.find(self_);
  if (names_this_disk(list_)) {
    if (!is_member() && list_.version >= since_) {
      become_member(list_.version, output);
    }
  } else if (is_member() && list_.version > since_ && (member == nullptr || member->disk != 0)) {
    since_ = list_.version;
    begin_waiting(removed, {}, output);
  }
}

// --- what others say -----------------------------------------------------------------------------

void DiskIdentity::on_handshake(Instant now, NodeId from, const Handshake& handshake,
                                IdentityOutput& output) {
  if (handshake.disk == 0 || from == self_) {
    return;
  }
  // If all founders are needed, a member without a list only waits for the other founders.
  const bool has_begun = !options_.all_founders || handshake.list.cluster != 0;
  has_heard_member_ |= handshake.state == DiskMemberState::member && has_begun;
  on_announcement(now, from, handshake);
  on_member_list(from, handshake, output);
  remember_start(from, handshake, output);
  if (handshake.answers) {
    on_answer(now, from, handshake, output);
    compare_start(from, handshake, output);
  }
  if (handshake.asks) {
    answer(from, handshake, output);
  } else if (!handshake.answers && is_member() && compares_starts() && !compared_.contains(from)) {
    // The sender has not yet confirmed that this replica's disk is not an older copy, probably
    // because it was down. Ask it now.
    output.send(from, question());
  }
}

void DiskIdentity::on_announcement(Instant now, NodeId from, const Handshake& handshake) {
  const bool applies = handshake.state == DiskMemberState::waiting;
  (applies ? announced_ : applicants_).forget(from, handshake.disk);
  (applies ? applicants_ : announced_)
      .hear({.node = from,
             .disk = handshake.disk,
             .feature_level_max = handshake.feature_level_max,
             .address = handshake.address,
             .heard = now,
             .founding_level = handshake.founding_level});
}

void DiskIdentity::on_member_list(NodeId from, const Handshake& handshake, IdentityOutput& output) {
  const DisksOfCluster& list = handshake.list;
  if (list.cluster == 0 || (list_.cluster != 0 && list.cluster != list_.cluster)) {
    return;
  }
  const DiskOfMember* const member = list.find(self_);
  const bool names_it = names_this_disk(list);
  if (list.version > heard_.version || (names_it && list.cluster != heard_.cluster)) {
    heard_ = list;
  }
  switch (state_) {
    case DiskMemberState::waiting:
      expected_ = expected_ || (names_it && list.version >= since_);
      if (!names_it && member != nullptr && member->disk != 0) {
        log_refusal(lost_disk, from, output);
      }
      return;
    case DiskMemberState::founding:
      if (names_it) {
        record_members(from, handshake, output);
        // The member list names this disk, so the disk is one of the cluster's founders.
        become_member(0, output);
      } else if (member != nullptr && member->disk != 0) {
        begin_waiting(lost_disk, from, output);
      } else if (member == nullptr && is_founder(from)) {
        begin_waiting(removed, from, output);
      }
      return;
    case DiskMemberState::member:
      // This replica may have been removed while it was away, and it is always safe to stop voting.
      // If the replica has no member list of its own, it believes only a founder whose disk it has
      // recorded. Any other sender may belong to another cluster.
      if ((list_.cluster != 0 || first_disk_of(from) == handshake.disk) &&
          list.version > std::max(list_.version, since_) && !names_it &&
          (member == nullptr || member->disk != 0)) {
        since_ = list.version;
        begin_waiting(removed, from, output);
      }
      return;
  }
}

void DiskIdentity::answer(NodeId from, const Handshake& asked, IdentityOutput& output) {
  const DiskOfMember* const member = list_.find(from);
  Handshake told = handshake();
  told.answers = true;
  told.start = own_start();
  told.history = history_;
  told.known = start_of(from);
  if (member != nullptr && member->disk != 0) {
    told.noted = member->disk;
  } else if (may_vouch() && is_founder(from) && (member != nullptr || list_.cluster == 0)) {
    const auto known = disks_.find(from);
    if (known != disks_.end()) {
      told.noted = known->second;
    } else if (asked.state == DiskMemberState::founding) {
      disks_[from] = told.noted = asked.disk;
      output.record(note_of(from));
    }
  }
  output.send(from, told);
}

void DiskIdentity::on_answer(Instant now, NodeId from, const Handshake& answer,
                             IdentityOutput& output) {
  if (state_ != DiskMemberState::founding || !is_founder(from)) {
    return;
  }
  if (answer.noted == disk()) {
    cannot_vouch_.erase(from);
    vouchers_.insert(from);
    record_members(from, answer, output);
    return become_member_if_vouched_for(now, output);
  }
  if (answer.noted != 0) {
    return begin_waiting(lost_disk, from, output);
  }
  // The sender has an empty disk and waits to join, so it can't confirm this replica's disk ID. But
  // an operator may still make it a founder. So keep trying to found the cluster, unless a member
  // is known. If this replica gave up now, there would be no member to add it later.
  if (is_of_an_empty_disk(answer) && !has_heard_member_) {
    return;
  }
  if (!vouchers_.contains(from)) {
    cannot_vouch_.insert(from);
  }
  if (founders_.size() - 1 - cannot_vouch_.size() < vouchers_needed()) {
    begin_waiting(unknown_disk, from, output);
  }
}

// --- starts --------------------------------------------------------------------------------------

void DiskIdentity::remember_start(NodeId of, const Handshake& handshake, IdentityOutput& output) {
  const DiskStart& start = handshake.start;
  const DiskOfMember* const member = list_.find(of);
  const bool is_members = member != nullptr && member->disk != 0
                              ? member->disk == start.disk
                              : handshake.state == DiskMemberState::member;
  if (start.number == 0 || !is_members) {
    return;
  }
  DiskStart& known = starts_[of];
  if (known.disk != start.disk || (known != start && handshake.history.includes(known, start))) {
    known = start;
    output.record(note_of(of));
  }
}

// Checks whether the answer shows that this disk is an older copy. A disk that waits to be added is
// checked too: it may be a copy that was taken before the original became a member.
void DiskIdentity::compare_start(NodeId with, const Handshake& answer, IdentityOutput& output) {
  const DiskStart own = own_start();
  const DiskStart& known = answer.known;
  if (known.disk == own.disk && !history_.includes(known, own)) {
    is_older_copy_ = true;
    return;
  }
  if ((known.disk == own.disk && known.number == own.number) || answer.start.number == 0) {
    compared_.insert(with);
  }
  if (std::ranges::all_of(others(), [this](NodeId node) { return compared_.contains(node); })) {
    silent_until_ = {};
    if (is_member() && history_.trim()) {
      record_own(output);
    }
  }
}

void DiskIdentity::raise_mark(IdentityOutput& output) {
  mark_at_ = never;
  const std::vector<NodeId> nodes = others();
  if (!is_member() || nodes.empty()) {
    return;
  }
  ++starts_[self_].mark;
  record_own(output);
  for (const NodeId node : nodes) {
    output.send(node, question());
  }
}

/// Returns this replica's current start, or a start with number 0 if the protocol does not check
/// for older copies. Put the result only into messages that wait for the sync, because a start must
/// be durable before other replicas learn of it.
DiskStart DiskIdentity::own_start() const {
  return compares_starts() ? start_of(self_) : DiskStart{};
}

DiskStart DiskIdentity::start_of(NodeId node) const {
  const auto known = starts_.find(node);
  return known == starts_.end() ? DiskStart{} : known->second;
}

/// Returns the other members, or the other founders if there is no member list yet.
std::vector<NodeId> DiskIdentity::others() const {
  std::vector<NodeId> nodes = list_.cluster == 0 ? founders_ : std::vector<NodeId>{};
  for (const DiskOfMember& member : list_.members) {
    nodes.push_back(member.node);
  }
  std::erase(nodes, self_);
  return nodes;
}

// --- the first disks of founders -----------------------------------------------------------------

/// True if this replica may confirm which disk another founder had first. Only a founder that still
/// runs on its own first disk may do so. A replica on a later disk may have lost the disk IDs that
/// its node had recorded.
bool DiskIdentity::may_vouch() const {
  return is_founder(self_) && !waited_;
}

/// Called when this founder has started late, and another founder accepts it. Records the disk IDs
/// of the founders that are already members, because members no longer ask to have their IDs
/// recorded. With these IDs, this founder can recognize a later cluster that is restored with the
/// same nodes, and does not carry its old promises into that cluster.
void DiskIdentity::record_members(NodeId from, const Handshake& accepted, IdentityOutput& output) {
  const auto record_disk = [&](NodeId node, std::uint64_t disk) {
    if (disk != 0 && is_founder(node) && disks_.try_emplace(node, disk).second) {
      output.record(note_of(node));
    }
  };
  if (accepted.state == DiskMemberState::member) {
    record_disk(from, accepted.disk);
  }
  for (const DiskOfMember& member : accepted.list.members) {
    record_disk(member.node, accepted.list.cluster == 0 ? 0 : member.disk);
  }
}

/// Returns the feature level that `node` proposes for a new cluster. `disk` is 0 if the member list
/// does not name the node's disk yet. A founder that has announced nothing may support only level
/// 1, so the function assumes that level for it.
FeatureLevel DiskIdentity::offer_of(NodeId node, std::uint64_t disk) const {
  const Announcement* const said = node == self_ ? &own_ : announced_.last_of(node);
  const bool counts = is_founder(node) && said != nullptr && (disk == 0 || disk == said->disk);
  return counts ? said->founding_level : first_feature_level;
}

bool DiskIdentity::is_founder(NodeId node) const {
  return std::ranges::contains(founders_, node);
}

/// Returns how many other founders must record this disk's ID before the replica may vote. The
/// number is at least a majority of the others, so two disks of the same node would need one
/// founder in common. That founder refuses the second disk.
std::size_t DiskIdentity::vouchers_needed() const {
  const std::size_t others = founders_.size() - 1;
  return others == 0 || options_.all_founders ? others : majority(others);
}

// --- to vote, or to wait -------------------------------------------------------------------------

void DiskIdentity::become_member_if_vouched_for(Instant now, IdentityOutput& output) {
  if (state_ == DiskMemberState::founding && vouchers_.size() >= vouchers_needed() &&
      now >= founds_at_) {
    become_member(0, output);
  }
}

void DiskIdentity::become_member(std::uint64_t since, IdentityOutput& output) {
  check(since >= since_);  // an older member list must not make the disk a member again
  state_ = DiskMemberState::member;
  since_ = since;
  expected_ = false;
  ask_at_ = never;
  record_own(output);
}

void DiskIdentity::begin_waiting(std::string_view why, NodeId by, IdentityOutput& output) {
  const bool left = is_member() && why == removed;
  state_ = DiskMemberState::waiting;
  waited_ = true;
  own_.founding_level = first_feature_level;
  // Forget which founders have vouched, so that they are asked again and learn that this disk
  // waits.
  vouchers_.clear();
  silent_until_ = {};
  expected_ = false;
  ask_at_ = ask_at_ == never ? Instant{} : ask_at_;
  record_own(output);
  if (left) {
    output.log_event(Level::warn, log_line(wire::Event::removed, by, why));
  } else {
    log_refusal(why, by, output);
  }
}

void DiskIdentity::log_refusal(std::string_view why, NodeId by, IdentityOutput& output) {
  if (!std::exchange(refusal_logged_, true)) {
    output.log_event(Level::error, log_line(wire::Event::refused, by, why));
  }
}

void DiskIdentity::disown(std::uint64_t fresh, std::string_view why, IdentityOutput& output) {
  check(fresh != 0 && fresh != disk());
  disks_[self_] = starts_[self_].disk = own_.disk = fresh;
  since_ = 0;
  is_older_copy_ = false;
  begin_waiting(why.empty() ? lost_disk : why, self_, output);
}

void DiskIdentity::tick(Instant now, IdentityOutput& output) {
  if (now >= mark_at_) {
    raise_mark(output);
  }
  become_member_if_vouched_for(now, output);
  silent_until_ = now < silent_until_ ? silent_until_ : Instant{};
  if (may_vote() || now < ask_at_) {
    return;
  }
  ask_at_ =
      now + options_.ask_every * (state_ == DiskMemberState::waiting ? waiting_interval_factor : 1);
  for (const NodeId node : nodes_to_ask()) {
    output.send(node, question());
  }
}

Handshake DiskIdentity::question() const {
  Handshake question = handshake();
  question.asks = true;
  question.start = own_start();
  question.history = history_;
  return question;
}

/// Returns the nodes to send a question to. A restarted member asks the members that have not
/// answered yet. Any other replica asks the founders that have not vouched for its disk, and all
/// other known members.
std::vector<NodeId> DiskIdentity::nodes_to_ask() const {
  if (is_member()) {
    std::vector<NodeId> nodes = others();
    std::erase_if(nodes, [this](NodeId node) { return compared_.contains(node); });
    return nodes;
  }
  std::vector<NodeId> nodes = founders_;
  for (const DiskOfMember& member : newest_list().members) {
    if (!is_founder(member.node)) {
      nodes.push_back(member.node);
    }
  }
  std::erase_if(nodes, [this](NodeId node) { return node == self_ || vouchers_.contains(node); });
  return nodes;
}

Instant DiskIdentity::wake_at() const {
  if (is_member()) {
    return may_vote() ? mark_at_ : std::min(silent_until_, ask_at_);
  }
  const bool listens = state_ == DiskMemberState::founding && vouchers_.size() >= vouchers_needed();
  return listens ? std::min(founds_at_, ask_at_) : ask_at_;
}

// --- questions -----------------------------------------------------------------------------------

std::uint64_t DiskIdentity::disk() const {
  const auto own = disks_.find(self_);
  check(own != disks_.end());
  return own->second;
}

std::uint64_t DiskIdentity::first_disk_of(NodeId node) const {
  const auto known = disks_.find(node);
  return known == disks_.end() || node == self_ ? 0 : known->second;
}

const DisksOfCluster& DiskIdentity::newest_list() const {
  const bool same = list_.cluster == 0 || heard_.cluster == list_.cluster;
  return same && heard_.version > list_.version ? heard_ : list_;
}

Handshake DiskIdentity::handshake() const {
  return {.disk = has_too_new_data() ? own_.disk : disk(),
          .state = state_,
          .list = list_,
          .feature_level_max = own_.feature_level_max,
          .address = own_.address,
          .founding_level = own_.founding_level};
}

Handshake DiskIdentity::handshake_with_founders() const {
  Handshake own = handshake();
  if (own.list.cluster == 0) {
    for (const NodeId founder : founders_) {
      own.list.members.push_back({.node = founder, .disk = first_disk_of(founder), .address = {}});
    }
  }
  return own;
}

const Announcement* DiskIdentity::announcement_of(NodeId node, std::uint64_t disk) const {
  if (node == self_) {
    return disk == own_.disk ? &own_ : nullptr;
  }
  const Announcement* const said = announced_.last_of(node, disk);
  return said != nullptr ? said : applicants_.last_of(node, disk);
}

std::string_view DiskIdentity::address_of(NodeId node, std::uint64_t disk) const {
  const Announcement* const said = announcement_of(node, disk);
  return said == nullptr ? std::string_view{} : said->address;
}

bool DiskIdentity::on_feature_level(FeatureLevel level) {
  data_level_ = std::max(data_level_, level);
  return has_too_new_data();
}

// A founder without its own member list ignores the lists of others, because they may belong to
// another cluster.
FeatureLevel DiskIdentity::feature_level() const {
  const bool believes_others = list_.cluster != 0 || state_ == DiskMemberState::waiting;
  const FeatureLevel needed =
      std::max(data_level_, (believes_others ? newest_list() : list_).feature_level);
  return supports(needed) ? list_.feature_level : needed;
}

bool DiskIdentity::awaits_feature_level() const {
  return list_.cluster == 0 && state_ != DiskMemberState::waiting && !has_too_new_data() &&
         std::max(own_.founding_level, data_level_) > first_feature_level;
}

DiskNote DiskIdentity::note_of(NodeId node) const {
  const auto disk = disks_.find(node);
  const bool own = node == self_;
  return {.node = node,
          .disk = disk == disks_.end() ? 0 : disk->second,
          .start = start_of(node),
          .speaks = own && is_member(),
          .waited = own && waited_,
          .since = own ? since_ : 0,
          .history = own ? history_ : StartHistory{},
          .founding_level = own ? own_.founding_level : first_feature_level};
}

std::vector<DiskNote> DiskIdentity::notes() const {
  auto notes = transformed(disks_, [&](const auto& entry) { return note_of(entry.first); });
  for (const auto& [node, start] : starts_) {
    if (!disks_.contains(node)) {
      notes.push_back(note_of(node));
    }
  }
  return notes;
}

}  // namespace kv
