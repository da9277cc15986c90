#include "common/dialects/events/channels.h"

#include "common/store/commands/glob.h"

namespace kv::dialects {

bool fits_channel(ByteView pattern, ByteView channel, commands::Budget& budget) {
  return channel.empty() ? pattern.empty() : commands::matches_glob(pattern, channel, budget);
}

std::size_t Channels::receivers(ByteView channel, commands::Budget& budget) const {
  std::size_t all = subscribers(channel);
  const auto patterns = counts_->patterns();
  for (const auto& [pattern, count] : *patterns) {
    all += fits_channel(pattern, channel, budget) ? count : 0;
  }
  return all;
}

NoticeChoice Channels::notices() const {
  const MutexLock lock{mutex_};
  return notices_;
}

void Channels::set_notices(NoticeChoice choice) {
  const MutexLock lock{mutex_};
  notices_ = choice;
}

}  // namespace kv::dialects
