// The part of a ReplicaHost's state that any thread may read. Only the *worker*, the thread that
// currently runs the host's loop (see ReplicaInbox), changes this state, after a turn.
#pragma once

#include <atomic>
#include <cstddef>
#include <utility>
#include <vector>

#include "common/core/mutex.h"
#include "common/kv/service.h"
#include "common/replica/loop/loop_environment.h"
#include "common/replica/members/members.h"

namespace kv::host {

class PublishedState {
 public:
  explicit PublishedState(std::size_t gauge_count) : gauges(gauge_count) {}

  MemberList members() const {
    const MutexLock lock{mutex_};
    return members_;
  }
  /// The worker needs no lock to read the list, because no other thread changes it.
  const MemberList& members_for_worker() const QUINTET_LOCKS_UNCHECKED { return members_; }
  void set_members(MemberList members) {
    const MutexLock lock{mutex_};
    members_ = std::move(members);
  }

  Ailments ailments() const {
    const MutexLock lock{mutex_};
    return ailments_;
  }
  /// Takes the lock only if the value has changed.
  void set_ailments(const Ailments& ailments) QUINTET_LOCKS_UNCHECKED {
    if (ailments != ailments_) {
      const MutexLock lock{mutex_};
      ailments_ = ailments;
    }
  }

  std::vector<std::atomic<double>> gauges;
  std::atomic<bool> serving{false};
  std::atomic<bool> makes_groups{false};
  std::atomic<Service::Order> order{Service::Order::none};
  std::atomic<FeatureLevel> store_level{first_feature_level};

 private:
  mutable Mutex mutex_;
  MemberList members_ QUINTET_GUARDED_BY(mutex_);
  Ailments ailments_ QUINTET_GUARDED_BY(mutex_);
};

}  // namespace kv::host
