#include "common/store/changes/change_feed.h"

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

/// The first that may have a change after `position`, or null.
const KeptRun* first_after(const std::deque<KeptRun>& runs, const Position& position) {
  const auto first = std::ranges::partition_point(
      runs, [&position](const KeptRun& kept) { return Position{kept.highest} <= position; });
  return first == runs.end() ? nullptr : &*first;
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

ChangeFeed::ChangeFeed(std::uint64_t bytes_max, std::uint64_t backlog_bytes_max)
    : bytes_max_(bytes_max),
      reader_backlogs_(Backlogs::Kind::of_readers, std::max(bytes_max, backlog_bytes_max),
                       std::max(bytes_max, full_backlogs_max * backlog_bytes_max)),
      topic_backlogs_(Backlogs::Kind::of_topics, bytes_max, bytes_max) {}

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
  skipped_ = batch.skipped.to != 0 ? batch.skipped : skipped_;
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
  batches_.push_back({end(), newest_, std::make_shared<ChangeRun>(std::move(batch.changes))});
  while ((bytes_ > bytes_max_ || batch.lacks_values) && batches_.size() > 1) {
    drop_oldest(false);
  }
  if (batch.lacks_values) {
    drop_oldest(true);
  }
}

/// It skips the number of one batch, so that every reader finds a gap.
void ChangeFeed::begin_again(Revision after) {
  if (floor_ == 0) {
    return clear(end(), after);
  }
  wake(readers_);
  clear(end() + 1, after);
}

void ChangeFeed::clear(std::uint64_t first, Revision floor) {
  batches_.clear();
  bytes_ = 0;
  first_ = first;
  floor_ = newest_ = floor;
  for (const auto& [number, reader] : readers_) {
    if (reader->own_backlog_) {
      reader_backlogs_.restart(*reader->own_backlog_, first, floor);
    }
  }
  for (RememberedList& list : remembered_) {
    for (Remembered& each : list) {
      topic_backlogs_.restart(each.backlog, first, floor);
      each.bookmark.reset();
    }
  }
}

void ChangeFeed::drop_oldest(bool lacks_values) {
  const KeptRun& oldest = batches_.front();
  const ByteView changes = oldest.run->changes();
  if (!by_name_.empty() || !by_prefix_.empty()) {
    ChangeView change;
    std::size_t offset = 0;
    for (ByteView rest = changes; read_change(rest, change);
         offset = changes.size() - rest.size()) {
      find_entries(change);
      for (const Entry* const entry : entries_) {
        pick_for_readers(entry->readers, change, offset);
      }
      pick_for_watches(change, offset, lacks_values);
    }
    reader_backlogs_.keep_picked(oldest);
    topic_backlogs_.keep_picked(oldest);
    for (const RememberedList::iterator idle : picked_idle_) {
      idle->is_picked = false;
      if (idle->backlog.complete_from > idle->left_batch) {  // its watchers have fallen behind
        forget(idle);
      }
    }
    picked_idle_.clear();
  }
  bytes_ -= changes.size() + batch_overhead_bytes;
  floor_ = std::max(floor_, oldest.highest);
  batches_.pop_front();
  ++first_;
}

void ChangeFeed::pick_for_readers(const Readers& readers, const ChangeView& change,
                                  std::size_t offset) {
  for (const auto& [number, reader] : readers) {
    const bool is_unread =
        !reader->sleeps_ &&
        (reader->batch_ < first_ || (reader->batch_ == first_ && reader->offset_ <= offset));
    if (is_unread && reader->own_backlog_ &&
        reader->batch_ >= reader->own_backlog_->complete_from && reader->needs_(change)) {
      reader_backlogs_.pick(*reader->own_backlog_, batches_.front(), offset);
    }
  }
}

/// Call it after find_entries().
void ChangeFeed::pick_for_watches(const ChangeView& change, std::size_t offset, bool lacks_values) {
  const KeptRun& oldest = batches_.front();
  for (const Entry* const entry : entries_) {
    if (!entry->remembered) {
      continue;
    }
    Remembered& topic = **entry->remembered;
    if (lacks_values && change.kind == ChangeKind::put) {
      topic_backlogs_.restart(topic.backlog, oldest.batch + 1, oldest.highest);
    } else {
      topic_backlogs_.pick(topic.backlog, oldest, offset);
    }
    if (topic.readers == 0 && !std::exchange(topic.is_picked, true)) {
      picked_idle_.push_back(*entry->remembered);
    }
  }
  if (change.kind != ChangeKind::flush) {
    return;
  }
  set_topic_name(name_, key_topics, change.database, "");
  for (RememberedList& list : remembered_) {
    for (Remembered& each : list) {
      if (each.topic.name.starts_with(name_)) {
        topic_backlogs_.pick(each.backlog, oldest, offset);
      }
    }
  }
}

void ChangeFeed::wake_for(const ChangeView& change) {
  if (change.kind == ChangeKind::flush) {
    return wake(readers_);
  }
  find_entries(change);
  for (const Entry* const entry : entries_) {
    wake(entry->readers);
  }
}

/// They continue with the batch that comes next.
void ChangeFeed::wake(const Readers& readers) {
  for (const auto& [number, reader] : readers) {
    if (std::exchange(reader->sleeps_, false)) {
      reader->move_to(end());
      reader->wake_();
    }
  }
}

void ChangeFeed::skip(Revision from, Revision to) {
  const MutexLock lock{mutex_};
  skipped_ = {from, to};
}

void ChangeFeed::suspend(std::optional<std::string> why) {
  const MutexLock lock{mutex_};
  why_suspended_ = std::move(why);
  if (why_suspended_) {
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

std::uint64_t ChangeFeed::backlog_bytes() {
  const MutexLock lock{mutex_};
  return reader_backlogs_.bytes() + topic_backlogs_.bytes();
}

// --- pauses --------------------------------------------------------------------------------------

void ChangeFeed::run_on_demand(OnDemand on_demand) {
  on_demand_ = std::move(on_demand);
  is_paused_ = true;
}

bool ChangeFeed::try_pause() {
  const MutexLock lock{mutex_};
  if (!is_paused_ && wants_switch()) {
    is_paused_ = true;
    needed_until_ms_ = lingers_until_ms_ = 0;
    linger_ms_ = linger_ms_min;
  }
  return is_paused_;
}

void ChangeFeed::resume(Revision floor) {
  const MutexLock lock{mutex_};
  if (floor != 0) {
    clear(end(), floor);
  }
  is_paused_ = false;
}

// --- topics --------------------------------------------------------------------------------------

/// Sets entries_. A flush fits none.
void ChangeFeed::find_entries(const ChangeView& change) {
  entries_.clear();
  if (change.kind != ChangeKind::notice && change.kind != ChangeKind::flush) {
    const char topics = change.kind == ChangeKind::message ? channel_topics : key_topics;
    set_topic_name(name_, topics, change.database, change.key);
    find_entries_of_name();
  }
  if (change.notice != Notice::none && notice_topics_ > 0) {
    set_topic_name(name_, notice_topics, change.database, change.key);
    find_entries_of_name();
  }
}

void ChangeFeed::find_entries_of_name() {
  if (const auto found = by_name_.find(name_); found != by_name_.end()) {
    entries_.push_back(&found->second);
  }
  for (auto length = lengths_.lower_bound(name_.size()); length != lengths_.end(); ++length) {
    name_.resize(length->first);
    if (const auto found = by_prefix_.find(name_); found != by_prefix_.end()) {
      entries_.push_back(&found->second);
    }
  }
}

ChangeFeed::Entry& ChangeFeed::entry_of(const Topic& topic) {
  const auto [entry, is_new] = (topic.is_prefix ? by_prefix_ : by_name_).try_emplace(topic.name);
  notice_topics_ += is_new && topic.name.starts_with(notice_topics) ? 1 : 0;
  if (is_new && topic.is_prefix) {
    ++lengths_[topic.name.size()];
  }
  return entry->second;
}

void ChangeFeed::erase_if_unused(const Topic& topic) {
  if (const Entry& entry = entry_of(topic); !entry.readers.empty() || entry.remembered) {
    return;
  }
  (topic.is_prefix ? by_prefix_ : by_name_).erase(topic.name);
  notice_topics_ -= topic.name.starts_with(notice_topics) ? 1 : 0;
  if (topic.is_prefix && --lengths_[topic.name.size()] == 0) {
    lengths_.erase(topic.name.size());
  }
}

/// A watch of the topic ends.
void ChangeFeed::release(RememberedList::iterator remembered) {
  if (on_demand_.now_ms) {
    remembered->left_ms = on_demand_.now_ms();
    lingers_until_ms_ = remembered->left_ms + linger_ms_;
  }
  remembered->left_batch = end();
  RememberedList& idle = idle_list(remembered->topic);
  if (--remembered->readers == 0) {
    idle.splice(idle.end(), remembered_.front(), remembered);
  }
  if (idle.size() > idle_topics_max) {
    forget(idle.begin());
  }
}

/// It must be idle.
void ChangeFeed::forget(RememberedList::iterator remembered) {
  topic_backlogs_.free_before(remembered->backlog, UINT64_MAX);
  entry_of(remembered->topic).remembered.reset();
  erase_if_unused(remembered->topic);
  idle_list(remembered->topic).erase(remembered);
}

// --- readers -------------------------------------------------------------------------------------

ChangeFeed::Reader::Reader(ChangeFeed& feed, std::function<void()> wake, Needs needs)
    : feed_(feed),
      wake_(std::move(wake)),
      needs_(std::move(needs)),
      own_backlog_(needs_ ? std::make_unique<Backlog>() : nullptr),
      backlog_(own_backlog_.get()) {
  const MutexLock lock{feed_.mutex_};
  number_ = ++feed_.last_reader_;
  feed_.readers_.emplace(number_, this);
  feed_.has_interest_ = true;
  feed_.needed_until_ms_ = UINT64_MAX;
}

ChangeFeed::Reader::Reader(ChangeFeed& feed, const Topic& topic, std::function<void()> wake)
    : Reader(feed, std::move(wake)) {
  if (feed_.is_paused_) {
    feed_.on_demand_.wake_writer();
  }
  const MutexLock lock{feed_.mutex_};
  Entry& entry = feed_.entry_of(topic);
  entry.readers.emplace(number_, this);
  RememberedList& in_use = feed_.remembered_.front();
  if (!entry.remembered) {
    entry.remembered = in_use.insert(in_use.end(), Remembered{.topic = topic});
    feed_.topic_backlogs_.restart(in_use.back().backlog, feed_.first_, feed_.floor_);
  } else if ((*entry.remembered)->readers == 0) {
    in_use.splice(in_use.end(), feed_.idle_list(topic), *entry.remembered);
  }
  remembered_ = entry.remembered;
  ++(*entry.remembered)->readers;
  backlog_ = &(*entry.remembered)->backlog;
}

ChangeFeed::Reader::~Reader() {
  const MutexLock lock{feed_.mutex_};
  feed_.readers_.erase(number_);
  if (own_backlog_) {
    feed_.reader_backlogs_.free_before(*own_backlog_, UINT64_MAX);
  }
  if (remembered_) {
    feed_.entry_of((*remembered_)->topic).readers.erase(number_);
    feed_.release(*remembered_);
  }
  if (feed_.readers_.empty()) {
    feed_.needed_until_ms_ = feed_.lingers_until_ms_;
  }
}

void ChangeFeed::Reader::add_topic(const Topic& topic) {
  const MutexLock lock{feed_.mutex_};
  feed_.entry_of(topic).readers.emplace(number_, this);
}

void ChangeFeed::Reader::remove_topic(const Topic& topic) {
  const MutexLock lock{feed_.mutex_};
  feed_.entry_of(topic).readers.erase(number_);
  feed_.erase_if_unused(topic);
}

ChangeFeed::Reader::Outcome ChangeFeed::Reader::seek(const Position& position) {
  const MutexLock lock{feed_.mutex_};
  const bool is_skipped = feed_.skipped_.contains(position.revision);
  const Found found = feed_.why_suspended_                ? Found::suspended
                      : is_skipped                        ? Found::skipped
                      : position.revision > feed_.newest_ ? Found::later
                      : seek_after(position)              ? Found::more
                                                          : Found::gap;
  sleeps_ = found != Found::more;
  return {found, feed_.newest_, feed_.order_, feed_.why_suspended_.value_or("")};
}

/// False if changes after the position may be lost.
bool ChangeFeed::Reader::seek_after(const Position& position) {
  const Remembered* const topic = remembered_ ? &**remembered_ : nullptr;
  if (topic != nullptr && topic->bookmark == position &&
      topic->bookmark_batch >= topic->backlog.complete_from) {
    move_to(topic->bookmark_batch);
    return true;
  }
  if (position < Position{topic != nullptr ? topic->backlog.floor : feed_.floor_}) {
    return false;
  }
  const KeptRun* const copy =
      topic != nullptr ? first_after(topic->backlog.runs, position) : nullptr;
  const KeptRun* const first = copy != nullptr ? copy : first_after(feed_.batches_, position);
  move_to(first != nullptr ? first->batch : feed_.end());
  offset_ = first != nullptr ? first->run->offset_after(position) : 0;
  is_in_copy_ = copy != nullptr;
  return true;
}

void ChangeFeed::Reader::leave_bookmark(const Position& position) {
  const MutexLock lock{feed_.mutex_};
  if (remembered_) {
    (*remembered_)->bookmark = position;
    (*remembered_)->bookmark_batch = sleeps_ ? feed_.end() : batch_;
  }
}

void ChangeFeed::Reader::ask_to_linger() {
  const MutexLock lock{feed_.mutex_};
  if (remembered_ && (*remembered_)->left_ms != 0) {
    const std::uint64_t wanted_ms = 2 * (feed_.on_demand_.now_ms() - (*remembered_)->left_ms);
    feed_.linger_ms_ = std::max(feed_.linger_ms_, wanted_ms <= linger_ms_max ? wanted_ms : 0);
  }
}

ChangeFeed::Reader::Outcome ChangeFeed::Reader::read(
    const std::function<bool(const ChangeView&)>& visit) {
  Outcome outcome;
  std::size_t count = 0;
  MutexLock lock{feed_.mutex_};
  for (bool goes_on = true; goes_on;) {
    const std::shared_ptr<const ChangeRun> run = next_run(outcome);
    if (!run) {
      break;
    }
    ByteView rest = run->changes().substr(offset_);
    lock.unlock();
    for (ChangeView change; goes_on && read_change(rest, change);) {
      goes_on = visit(change) && ++count < changes_max;
    }
    lock.lock();
    if (goes_on || rest.empty()) {
      move_to(batch_ + 1);
    } else {
      offset_ = run->changes().size() - rest.size();
    }
    if (own_backlog_) {
      feed_.reader_backlogs_.free_before(*own_backlog_, batch_);
    }
  }
  return outcome;
}

/// Null unless it finds more.
std::shared_ptr<const ChangeRun> ChangeFeed::Reader::next_run(Outcome& outcome) {
  const bool is_dropped = !sleeps_ && batch_ < feed_.first_;
  const bool has_gap = is_dropped && (backlog_ == nullptr || batch_ < backlog_->complete_from);
  const KeptRun* const copy = is_dropped && !has_gap ? next_in_backlog() : nullptr;
  sleeps_ = sleeps_ || batch_ == feed_.end();
  const Found found = feed_.why_suspended_ ? Found::suspended
                      : sleeps_            ? Found::end
                      : has_gap            ? Found::gap
                                           : Found::more;
  outcome = {found, feed_.newest_, feed_.order_, feed_.why_suspended_.value_or("")};
  if (found != Found::more) {
    return nullptr;
  }
  return copy != nullptr ? copy->run
                         : feed_.batches_[static_cast<std::size_t>(batch_ - feed_.first_)].run;
}

/// Moves to the next copy. If there is none, it moves to the beginning of the history.
const KeptRun* ChangeFeed::Reader::next_in_backlog() {
  const auto copy = std::ranges::lower_bound(backlog_->runs, batch_, {}, &KeptRun::batch);
  if (copy == backlog_->runs.end()) {
    move_to(feed_.first_);
    return nullptr;
  }
  if (copy->batch != batch_) {
    move_to(copy->batch);
  } else if (!is_in_copy_) {
    offset_ = copy->run->offset_of(offset_);
  }
  is_in_copy_ = true;
  return &*copy;
}

void ChangeFeed::Reader::move_to(std::uint64_t batch) {
  batch_ = batch;
  offset_ = 0;
  is_in_copy_ = false;
}

}  // namespace kv
