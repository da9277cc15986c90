#include "common/commands/events/subscriber.h"

#include <algorithm>
#include <string>
#include <vector>

#include "common/core/number_text.h"

namespace kv::commands {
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

Bytes notice_channel(ByteView family, unsigned database, ByteView name) {
  return Bytes{family}.append(std::to_string(database)).append(database_end).append(name);
}

}  // namespace

Subscriber::~Subscriber() {
  for (const Subscription kind : {Subscription::channel, Subscription::pattern}) {
    for (const Bytes& name : names_of(kind)) {
      count_topics(kind, name, false);
    }
  }
}

// --- commands ------------------------------------------------------------------------------------

void Subscriber::subscribe(Subscription kind, Call& call) {
  std::size_t bytes = bytes_;
  bool is_long = false;
  for (std::size_t i = 1; i < call.size(); ++i) {
    bytes += names_of(kind).contains(call[i]) ? 0 : call[i].size() + name_overhead_bytes;
    is_long = is_long || call[i].size() > key_bytes_max;
  }
  if (is_long || bytes > names_bytes_max) {
    return call.out.error("ERR channels and patterns have up to 4096 bytes, and 4194304 in all");
  }
  for (std::size_t i = 1; i < call.size(); ++i) {
    if (names_of(kind).emplace(call[i]).second) {
      count_topics(kind, call[i], true);
    }
    confirm(kind == Subscription::channel ? "subscribe" : "psubscribe", call[i], call.out);
  }
}

void Subscriber::unsubscribe(Subscription kind, Call& call) {
  const std::string_view verb = kind == Subscription::channel ? "unsubscribe" : "punsubscribe";
  Names& own = names_of(kind);
  std::vector<Bytes> names{call.words.begin() + 1, call.words.end()};
  if (names.empty()) {
    names.assign(own.begin(), own.end());
  }
  if (names.empty()) {
    confirm(verb, std::nullopt, call.out);
  }
  for (const Bytes& name : names) {
    if (own.erase(name) > 0) {
      count_topics(kind, name, false);
    }
    confirm(verb, name, call.out);
  }
}

void Subscriber::count_topics(Subscription kind, ByteView name, bool comes) {
  const std::size_t bytes = name.size() + name_overhead_bytes;
  bytes_ = comes ? bytes_ + bytes : bytes_ - bytes;
  comes ? channels_.add(kind, name) : channels_.remove(kind, name);
  const std::size_t wildcard =
      kind == Subscription::pattern ? name.find_first_of("*?[\\") : ByteView::npos;
  for (const Topic& topic : topics_for(name.substr(0, wildcard), wildcard != ByteView::npos)) {
    const auto place = topics_.try_emplace({topic.name, topic.is_prefix}).first;
    if (comes && place->second++ == 0) {
      reader_.add_topic(topic);
    } else if (!comes && --place->second == 0) {
      reader_.remove_topic(topic);
      topics_.erase(place);
    }
  }
}

void Subscriber::confirm(std::string_view verb, std::optional<ByteView> name,
                         wire::RespWriter& out) const {
  out.push(3);
  out.bulk(verb);
  name ? out.bulk(*name) : out.null();
  out.integer(static_cast<std::int64_t>(size()));
}

// --- messages ------------------------------------------------------------------------------------

ChangeFeed::Reader::Found Subscriber::push(wire::RespWriter& out,
                                           const std::function<bool()>& has_room) {
  constexpr std::size_t matches_enough = 64 * 1024;  // then the thread's other clients have a turn
  const NoticeChoice choice = channels_.notices();
  std::size_t matches = 0;
  const auto outcome = reader_.read([&](const ChangeView& change) {
    Budget budget;
    if (change.kind == ChangeKind::message) {
      deliver(change.key, change.value, out, budget);
    }
    const ByteView event = name_of(change.notice);
    if (choice.by_key() && choice.wants(change.notice)) {
      deliver(notice_channel(keyspace_channels, change.database, change.key), event, out, budget);
    }
    if (choice.by_event() && choice.wants(change.notice)) {
      deliver(notice_channel(keyevent_channels, change.database, event), change.key, out, budget);
    }
    has_missed_ = has_missed_ || budget.is_refused();
    matches += patterns_.empty() ? 0 : bytes_ / name_overhead_bytes * (1 + change.key.size() / 16);
    return !has_missed_ && matches < matches_enough && has_room();
  });
  return has_missed_ ? ChangeFeed::Reader::Found::gap : outcome.found;
}

void Subscriber::deliver(ByteView channel, ByteView message, wire::RespWriter& out,
                         Budget& budget) const {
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

}  // namespace kv::commands
