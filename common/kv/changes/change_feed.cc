#include "common/kv/changes/change_feed.h"

#include <algorithm>
#include <utility>

namespace kv {
namespace {

// The first byte of a topic's name.
constexpr char key_topics = 'k';
constexpr char notice_topics = 'n';
constexpr char channel_topics = 'c';

void set_topic_name(Bytes& name, char topics, unsigned database, ByteView key) {
  name.assign({topics, static_cast<char>(database)}).append(key);
}

Topic topic_of(char topics, unsigned database, ByteView key, bool is_prefix) {
  Topic topic{.name = {}, .is_prefix = is_prefix};
  set_topic_name(topic.name, topics, database, key);
  return topic;
}

/// A role of the replica has restarted, and applies its log again.
void drop_up_to(Revision revision, Bytes& changes) {
  ByteView kept = changes;
  ChangeView change;
  for (ByteView rest = kept; read_change(rest, change) && change.position.revision <= revision;) {
    kept = rest;
  }
  changes.erase(0, changes.size() - kept.size());
}

}  // namespace

Topic Topic::of_key(unsigned database, ByteView key, bool is_prefix) {
  return topic_of(key_topics, database, key, is_prefix);
}

Topic Topic::of_notices(unsigned database, ByteView key, bool is_prefix) {
  return topic_of(notice_topics, database, key, is_prefix);
}

Topic Topic::of_all_notices() {
  return {.name = {notice_topics}, .is_prefix = true};
}

Topic Topic::of_channel(ByteView channel, bool is_prefix) {
  return topic_of(channel_topics, 0, channel, is_prefix);
}

// --- the writer ----------------------------------------------------------------------------------

void ChangeFeed::add(std::vector<ChangeBatch>& batches) {
  if (batches.empty()) {
    return;
  }
  const MutexLock lock{mutex_};
  for (ChangeBatch& batch : batches) {
    add_one(std::move(batch));
  }
  batches.clear();
}

void ChangeFeed::add_one(ChangeBatch batch) {
  order_ = batch.order;
  const bool is_ordered = order_ == ChangeOrder::of_all_keys;
  if (batch.begins_after > (is_ordered ? newest_ : 0)) {
    begin_again(std::max(batch.begins_after, newest_));
  }
  if (is_ordered) {
    drop_up_to(newest_, batch.changes);
  }
  if (batch.changes.empty()) {
    return;
  }
  ChangeView change;
  for (ByteView rest = batch.changes; !readers_.empty() && read_change(rest, change);) {
    wake_for(change);
  }
  newest_ = std::max(newest_, batch.highest);
  bytes_ += batch.changes.size() + batch_overhead_bytes;
  batches_.push_back({std::make_shared<const Bytes>(std::move(batch.changes)), newest_});
  for (; bytes_ > bytes_max_ && batches_.size() > 1; batches_.pop_front(), ++first_) {
    bytes_ -= batches_.front().changes->size() + batch_overhead_bytes;
    floor_ = std::max(floor_, batches_.front().highest);
  }
}

/// It skips the number of one batch, so that every reader finds a gap.
void ChangeFeed::begin_again(Revision after) {
  if (floor_ != 0) {
    wake(readers_);
    first_ = end() + 1;
    batches_.clear();
    bytes_ = 0;
  }
  floor_ = newest_ = after;
}

void ChangeFeed::wake_for(const ChangeView& change) {
  if (change.kind == ChangeKind::flush) {
    return wake(readers_);
  }
  if (change.kind != ChangeKind::notice) {
    const char topics = change.kind == ChangeKind::message ? channel_topics : key_topics;
    set_topic_name(name_, topics, change.database, change.key);
    wake_for_name();
  }
  if (change.notice != Notice::none && notice_topics_ > 0) {
    set_topic_name(name_, notice_topics, change.database, change.key);
    wake_for_name();
  }
}

void ChangeFeed::wake_for_name() {
  if (const auto found = by_name_.find(name_); found != by_name_.end()) {
    wake(found->second);
  }
  for (auto length = lengths_.lower_bound(name_.size()); length != lengths_.end(); ++length) {
    name_.resize(length->first);
    if (const auto found = by_prefix_.find(name_); found != by_prefix_.end()) {
      wake(found->second);
    }
  }
}

/// They continue with the batch that comes next.
void ChangeFeed::wake(const Readers& readers) {
  for (const auto& [number, reader] : readers) {
    if (std::exchange(reader->sleeps_, false)) {
      reader->batch_ = end();
      reader->wake_();
    }
  }
}

void ChangeFeed::skip(Revision from, Revision to) {
  const MutexLock lock{mutex_};
  skipped_from_ = from;
  skipped_to_ = to;
}

void ChangeFeed::suspend(const std::string& why) {
  const MutexLock lock{mutex_};
  why_suspended_ = why;
  if (!why.empty()) {
    wake(readers_);
  }
}

bool ChangeFeed::take_interest() {
  if (!has_interest_.load(std::memory_order_relaxed)) {
    return false;
  }
  const MutexLock lock{mutex_};
  has_interest_ = !readers_.empty();
  return true;
}

// --- readers -------------------------------------------------------------------------------------

ChangeFeed::Reader::Reader(ChangeFeed& feed, std::function<void()> wake)
    : feed_(feed), wake_(std::move(wake)) {
  const MutexLock lock{feed_.mutex_};
  number_ = ++feed_.last_reader_;
  feed_.readers_.emplace(number_, this);
  feed_.has_interest_ = true;
}

ChangeFeed::Reader::~Reader() {
  const MutexLock lock{feed_.mutex_};
  feed_.readers_.erase(number_);
}

void ChangeFeed::Reader::add_topic(const Topic& topic) {
  const MutexLock lock{feed_.mutex_};
  Index& index = topic.is_prefix ? feed_.by_prefix_ : feed_.by_name_;
  const auto [place, is_new] = index.try_emplace(topic.name);
  place->second.emplace(number_, this);
  feed_.notice_topics_ += is_new && topic.name.starts_with(notice_topics) ? 1 : 0;
  if (is_new && topic.is_prefix) {
    ++feed_.lengths_[topic.name.size()];
  }
}

void ChangeFeed::Reader::remove_topic(const Topic& topic) {
  const MutexLock lock{feed_.mutex_};
  Index& index = topic.is_prefix ? feed_.by_prefix_ : feed_.by_name_;
  const auto place = index.find(topic.name);
  if (place == index.end() || place->second.erase(number_) == 0 || !place->second.empty()) {
    return;
  }
  index.erase(place);
  feed_.notice_topics_ -= topic.name.starts_with(notice_topics) ? 1 : 0;
  if (topic.is_prefix && --feed_.lengths_[topic.name.size()] == 0) {
    feed_.lengths_.erase(topic.name.size());
  }
}

ChangeFeed::Reader::Outcome ChangeFeed::Reader::seek(const Position& position) {
  const MutexLock lock{feed_.mutex_};
  const bool is_skipped =
      position.revision > feed_.skipped_from_ && position.revision < feed_.skipped_to_;
  const Found found = !feed_.why_suspended_.empty()       ? Found::suspended
                      : is_skipped                        ? Found::skipped
                      : position < Position{feed_.floor_} ? Found::gap
                      : position.revision > feed_.newest_ ? Found::later
                                                          : Found::more;
  const auto first = std::ranges::partition_point(
      feed_.batches_, [&position](const Kept& kept) { return Position{kept.highest} <= position; });
  sleeps_ = found != Found::more;
  batch_ = feed_.first_ + static_cast<std::uint64_t>(first - feed_.batches_.begin());
  offset_ = 0;
  return {found, feed_.newest_, feed_.order_, feed_.why_suspended_};
}

ChangeFeed::Reader::Outcome ChangeFeed::Reader::read(
    const std::function<bool(const ChangeView&)>& visit) {
  Outcome outcome;
  std::size_t count = 0;
  while (const std::shared_ptr<const Bytes> batch = next_batch(outcome)) {
    ByteView rest = ByteView{*batch}.substr(offset_);
    bool goes_on = true;
    for (ChangeView change; goes_on && read_change(rest, change);) {
      goes_on = visit(change) && ++count < changes_max;
    }
    const bool is_done = goes_on || rest.empty();
    offset_ = is_done ? 0 : batch->size() - rest.size();
    batch_ += is_done ? 1 : 0;
    if (!goes_on) {
      break;
    }
  }
  return outcome;
}

/// Null unless it finds more.
std::shared_ptr<const Bytes> ChangeFeed::Reader::next_batch(Outcome& outcome) {
  const MutexLock lock{feed_.mutex_};
  sleeps_ = sleeps_ || batch_ == feed_.end();
  const Found found = !feed_.why_suspended_.empty() ? Found::suspended
                      : sleeps_                     ? Found::end
                      : batch_ < feed_.first_       ? Found::gap
                                                    : Found::more;
  outcome = {found, feed_.newest_, feed_.order_, feed_.why_suspended_};
  return found == Found::more
             ? feed_.batches_[static_cast<std::size_t>(batch_ - feed_.first_)].changes
             : nullptr;
}

}  // namespace kv
