// A fake ClusterClient for tests. Each replica is only a ServerStatus that the test can edit, and
// time is virtual.
#pragma once

#include <algorithm>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "tools/remote/cluster_client.h"

namespace kv::remote {

/// Node N runs at "nN:1", and has the disk ID 100 + N. Node 1 leads, except in phase 3.
class FakeCluster final : public ClusterClient {
 public:
  FakeCluster(std::uint32_t phase, std::uint32_t size) : phase_(phase) {
    for (std::uint32_t node = 1; node <= size; ++node) {
      start_empty(node);
      admit(node);
    }
    lead(phase == 3 ? 0 : 1);
  }

  static std::string address_of(std::uint32_t node) { return "n" + std::to_string(node) + ":1"; }
  ServerStatus& at(std::uint32_t node) { return running.at(address_of(node)); }
  void kill(std::uint32_t node) { running.erase(address_of(node)); }

  Reply change_role(const std::string&, const server::RoleChange&) override {
    return {.status = Status::bad_request, .why = "it has no roles that end alone"};
  }

  void start_empty(std::uint32_t node) {
    running[address_of(node)] = {.version = "0.3.0",
                                 .node = {node},
                                 .phase = phase_,
                                 .cluster = "quintet",
                                 .metrics = {{"feature_level_max", "1"}},
                                 .disk = 100 + node,
                                 .state = DiskMemberState::waiting,
                                 .address = address_of(node)};
  }

  void admit(std::uint32_t node) {
    at(node).state = DiskMemberState::member;
    list_.members.push_back({{node}, at(node).disk, address_of(node)});
    publish();
  }

  void drop(std::uint32_t node) {
    std::erase_if(list_.members, [node](const auto& each) { return each.node.value == node; });
    publish();
  }

  void lead(std::uint32_t leader) {
    for (auto& [address, status] : running) {
      set(status.node.value, "plays_leader", status.node.value == leader ? "1" : "0");
    }
  }

  void set(std::uint32_t node, const std::string& metric, const std::string& value) {
    std::erase_if(at(node).metrics, [&metric](const auto& each) { return each.name == metric; });
    at(node).metrics.push_back({metric, value});
  }

  ClusterView survey() override {
    std::vector<Probe> probes;
    for (std::uint32_t node = 1; node <= 5; ++node) {
      if (running.contains(address_of(node)) || list_.find({node}) != nullptr) {
        probes.push_back(probe(address_of(node)));
      }
    }
    return view_of(probes);
  }

  Probe probe(const std::string& address) override {
    const auto found = running.find(address);
    if (found == running.end()) {
      return {.address = address, .is_given = true, .why_silent = "Connection refused"};
    }
    if (now_ < mute_until[address]) {
      now_ += answer_timeout_default;
      return {.address = address, .is_given = true, .why_silent = "no hello", .is_mute = true};
    }
    return {.address = address,
            .is_given = true,
            .status = std::make_shared<const ServerStatus>(printable(found->second)),
            .clock_ahead_ms = static_cast<std::int64_t>(found->second.wall_ms)};
  }

  /// Each call takes one second of virtual time.
  Reply change(const std::string& address, const MemberChange& change,
               const std::function<void()>& meanwhile) override {
    asked_at.push_back(address);
    asked_for.push_back(change);
    now_ += meanwhile_interval;
    meanwhile();
    return answer();
  }

  Instant now() const override { return now_; }
  bool pause(Duration duration) override {
    now_ += duration;
    return true;
  }

  std::map<std::string, ServerStatus> running;
  std::map<std::string, Instant> mute_until;
  std::function<Reply()> answer = [] { return Reply{.status = Status::ok}; };
  std::vector<std::string> asked_at;
  std::vector<MemberChange> asked_for;

 private:
  void publish() {
    ++list_.version;
    for (auto& [address, status] : running) {
      status.committed = list_;
      status.members.members.clear();
      for (const DiskOfMember& member : list_.members) {
        status.members.members.push_back({member.node, member.address, MemberState::voter});
      }
    }
  }

  std::uint32_t phase_;
  DisksOfCluster list_{.cluster = 7};
  Instant now_{};
};

}  // namespace kv::remote
