#include "common/dialects/events/subscriber.h"

#include <algorithm>
#include <string>
#include <vector>

#include "common/core/number_text.h"

namespace kv::dialects {
namespace {

constexpr ByteView notice_channels = "__key";
constexpr ByteView keyspace_channels = "__keyspace@";
constexpr ByteView keyevent_channels = "__keyevent@";
constexpr ByteView database_end = "__:";

/// With these topics, a reader wakes for all channels that are `text`, or begin with it.
std::vector<Topic> topics_for(ByteView text, bool is_prefix) {
  std::vector<Topic> topics{Topic::of_channel(text, is_prefix)};
  if (!text.starts_with(notice_channels) && !(is_prefix && notice_channels.starts_with(text))) {
    return topics;
  }
  const ByteView rest =
      text.starts_with(keyspace_channels) ? text.substr(keyspace_channels.size()) : "";
  const std::size_t end = rest.find(database_end);
  const unsigned database = wire::integer_of<unsigned>(rest.substr(0, end)).value_or(databases);
  topics.push_back(
      end != ByteView::npos && database < databases
          ? Topic::of_notices(database, rest.substr(end + database_end.size()), is_prefix)
          : Topic::of_all_notices());
  return topics;
}

/// A pattern needs the topics of its text before the first wildcard.
std::vector<Topic> topics_of(Subscription kind, ByteView name) {
  const std::size_t wildcard =
      kind == Subscription::pattern ? name.find_first_of("*?[\\") : ByteView::npos;
  return topics_for(name.substr(0, wildcard), wildcard != ByteView::npos);
}

Bytes notice_channel(ByteView family, unsigned database, ByteView name) {
  return Bytes{family}.append(std::to_string(database)).append(database_end).append(name);
}

/// Calls `visit` with the channel and the text of each message that this change causes.
void for_each_message(const ChangeView& change, const NoticeChoice& choice, const auto& visit) {
  if (change.kind == ChangeKind::message) {
    visit(change.key, change.value);
  }
  const ByteView event = name_of(change.notice);
  if (choice.by_key() && choice.wants(change.notice)) {
    visit(notice_channel(keyspace_channels, change.database, change.key), event);
  }
  if (choice.by_event() && choice.wants(change.notice)) {
    visit(notice_channel(keyevent_channels, change.database, event), change.key);
  }
}

/// `verb` is "subscribe" or "unsubscribe". `left` counts the client's subscriptions afterwards.
void confirm(Subscription kind, ByteView verb, std::optional<ByteView> name, std::size_t left,
             wire::RespWriter& out) {
  out.push(3);
  out.bulk(std::string{kind == Subscription::pattern ? "p" : ""}.append(verb));
  name ? out.bulk(*name) : out.null();
  out.integer(static_cast<std::int64_t>(left));
}

}  // namespace

Subscriber::Subscriber(ChangeFeed& feed, Channels& channels, std::function<void()> wake)
    : channels_(channels),
      reader_(feed, std::move(wake), [this](const ChangeView& change) { return needs(change); }) {}

Subscriber::~Subscriber() {
  for (const Subscription kind : {Subscription::channel, Subscription::pattern}) {
    for (const Bytes& name : names_of(kind)) {
      stop_listening(kind, name);
    }
  }
}

// --- commands ------------------------------------------------------------------------------------

void Subscriber::subscribe(Subscription kind, NameList names, wire::RespWriter& out) {
  std::size_t more_bytes = 0;
  bool is_long = false;
  for (const ByteView name : names) {
    more_bytes += has(kind, name) ? 0 : name.size() + name_overhead_bytes;
    is_long = is_long || name.size() > key_bytes_max;
  }
  if (is_long || bytes_ + more_bytes > names_bytes_max) {
    return out.error("ERR channels and patterns have up to 4096 bytes, and 4194304 in all");
  }
  static_assert(SubscriberCounts::own_bytes_max == 268435456);
  if (more_bytes > 0 && !channels_.counts().has_budget_for(more_bytes)) {
    return out.error("ERR the channels and patterns of one replica have up to 268435456 bytes");
  }
  for (const ByteView name : names) {
    if (add_name(kind, name)) {
      start_listening(kind, name);
    }
    confirm(kind, "subscribe", name, size(), out);
  }
}

void Subscriber::unsubscribe(Subscription kind, NameList names, wire::RespWriter& out) {
  std::vector<Bytes> leaving{names.begin(), names.end()};
  if (leaving.empty()) {
    leaving.assign(names_of(kind).begin(), names_of(kind).end());
  }
  if (leaving.empty()) {
    confirm(kind, "unsubscribe", std::nullopt, size(), out);
  }
  for (const Bytes& name : leaving) {
    if (remove_name(kind, name)) {
      stop_listening(kind, name);
    }
    confirm(kind, "unsubscribe", name, size(), out);
  }
}

void Subscriber::confirm_none(Subscription kind, NameList names, wire::RespWriter& out) {
  if (names.empty()) {
    confirm(kind, "unsubscribe", std::nullopt, 0, out);
  }
  for (const ByteView name : names) {
    confirm(kind, "unsubscribe", name, 0, out);
  }
}

/// Returns false if the client has this subscription already.
bool Subscriber::add_name(Subscription kind, ByteView name) {
  const MutexLock lock{names_mutex_};
  return names_of(kind).emplace(name).second;
}

/// Returns false if the client has no such subscription.
bool Subscriber::remove_name(Subscription kind, ByteView name) {
  const MutexLock lock{names_mutex_};
  return names_of(kind).erase(Bytes{name}) > 0;
}

/// A subscriber that PUBLISH counts must get the message, so the topics are added first.
void Subscriber::start_listening(Subscription kind, ByteView name) {
  bytes_ += name.size() + name_overhead_bytes;
  if (is_sentinel_subscription(kind, name)) {
    ++sentinel_names_;
  }
  for (const Topic& topic : topics_of(kind, name)) {
    if (topics_[{topic.name, topic.is_prefix}]++ == 0) {
      reader_.add_topic(topic);
    }
  }
  channels_.add(kind, name);
}

/// A subscriber that PUBLISH counts must get the message, so the topics are removed last.
void Subscriber::stop_listening(Subscription kind, ByteView name) {
  bytes_ -= name.size() + name_overhead_bytes;
  if (is_sentinel_subscription(kind, name)) {
    --sentinel_names_;
  }
  channels_.remove(kind, name);
  for (const Topic& topic : topics_of(kind, name)) {
    const auto entry = topics_.try_emplace({topic.name, topic.is_prefix}).first;
    if (--entry->second == 0) {
      reader_.remove_topic(topic);
      topics_.erase(entry);
    }
  }
}

// --- messages ------------------------------------------------------------------------------------

/// On the thread of the feed's writer, for a change that fits a topic. A pattern's topic is only
/// its beginning, and notifications may be off.
bool Subscriber::needs(const ChangeView& change) const {
  const NoticeChoice choice = channels_.notices();
  const MutexLock lock{names_mutex_};
  commands::Budget budget;
  bool fits = false;
  for_each_message(change, choice, [&](ByteView channel, ByteView /*message*/) {
    fits = fits || names_.contains(channel) || patterns_.size() > writer_patterns_max ||
           std::ranges::any_of(patterns_, [&](const Bytes& pattern) {
             return fits_channel(pattern, channel, budget);
           });
  });
  return fits || budget.is_refused();
}

ChangeFeed::Reader::Found Subscriber::push(wire::RespWriter& out,
                                           const std::function<bool()>& has_output_space) {
  constexpr std::size_t matches_enough = 64 * 1024;  // then the thread's other clients have a turn
  if (switches_) {
    for (const Sentinels::Reader::Message& message : switches_->take()) {
      commands::Budget budget;
      deliver(message.channel, message.text, out, budget);
    }
  }
  const NoticeChoice choice = channels_.notices();
  std::size_t matches = 0;
  Revision last = 0;
  const auto outcome = reader_.read([&](const ChangeView& change) {
    commands::Budget budget;
    for_each_message(change, choice, [&](ByteView channel, ByteView message) {
      deliver(channel, message, out, budget);
    });
    last = change.position.revision;
    has_missed_ = has_missed_ || budget.is_refused();
    matches += patterns_.empty() ? 0 : bytes_ / name_overhead_bytes * (1 + change.key.size() / 16);
    return !has_missed_ && matches < matches_enough && has_output_space();
  });
  // A steady publisher keeps the end away. But a change above the mark came after all that the feed
  // had then, also in phase 3.
  mark_ = mark_.value_or(outcome.newest);
  has_passed_mark_ = outcome.found == ChangeFeed::Reader::Found::end || last > *mark_;
  return has_missed_ ? ChangeFeed::Reader::Found::gap : outcome.found;
}

void Subscriber::deliver(ByteView channel, ByteView message, wire::RespWriter& out,
                         commands::Budget& budget) const {
  if (names_.contains(channel)) {
    out.push(3);
    out.bulk("message");
    out.bulk(channel);
    out.bulk(message);
  }
  for (const Bytes& pattern : patterns_) {
    if (fits_channel(pattern, channel, budget) && budget.hold(channel.size() + message.size())) {
      out.push(4);
      out.bulk("pmessage");
      out.bulk(pattern);
      out.bulk(channel);
      out.bulk(message);
    }
  }
}

}  // namespace kv::dialects
