#include "common/commands/events/channels.h"

#include "common/core/check.h"
#include "common/kv/builtin/glob.h"

namespace kv::commands {

bool fits_channel(ByteView pattern, ByteView channel, Budget& budget) {
  return channel.empty() ? pattern.empty() : matches_glob(pattern, channel, budget);
}

void Channels::add(Subscription kind, ByteView name) {
  const MutexLock lock{mutex_};
  ++(kind == Subscription::channel ? channels_ : patterns_)[Bytes{name}];
}

void Channels::remove(Subscription kind, ByteView name) {
  const MutexLock lock{mutex_};
  Counts& counts = kind == Subscription::channel ? channels_ : patterns_;
  const auto place = counts.find(name);
  check(place != counts.end());
  if (--place->second == 0) {
    counts.erase(place);
  }
}

std::size_t Channels::receivers(ByteView channel, Budget& budget) const {
  std::size_t all = subscribers(channel);
  const MutexLock lock{mutex_};
  for (const auto& [pattern, count] : patterns_) {
    all += fits_channel(pattern, channel, budget) ? count : 0;
  }
  return all;
}

std::size_t Channels::subscribers(ByteView channel) const {
  const MutexLock lock{mutex_};
  const auto place = channels_.find(channel);
  return place == channels_.end() ? 0 : place->second;
}

std::vector<Bytes> Channels::names(Subscription kind) const {
  const MutexLock lock{mutex_};
  std::vector<Bytes> names;
  for (const auto& [name, count] : kind == Subscription::channel ? channels_ : patterns_) {
    names.push_back(name);
  }
  return names;
}

NoticeChoice Channels::notices() const {
  const MutexLock lock{mutex_};
  return notices_;
}

void Channels::set_notices(NoticeChoice choice) {
  const MutexLock lock{mutex_};
  notices_ = choice;
}

}  // namespace kv::commands
