#include "common/commands/events/listener.h"

#include <algorithm>
#include <array>
#include <utility>

#include "common/core/number_text.h"

namespace kv::commands {
namespace {

constexpr std::array<std::string_view, 5> listener_commands{"changes", "subscribe", "psubscribe",
                                                            "unsubscribe", "punsubscribe"};

constexpr std::array<Option, 4> changes_options{
    {{"prefix"}, {"after", true}, {"count", true}, {"block", true}}};

void answer_watch(const WatchReply& reply, wire::RespWriter& out) {
  if (reply.status != Status::ok) {
    const char* const kind = reply.status == Status::not_found     ? "GONE "
                             : reply.status == Status::bad_request ? "ERR "
                                                                   : "CLUSTERDOWN ";
    return out.error(kind + reply.why);
  }
  out.array(2);
  out.bulk(to_text(reply.position));
  out.array(reply.changes.size());
  for (const Change& change : reply.changes) {
    out.array(4);
    out.bulk(to_text(change.position));
    out.bulk(name_of(change.kind));
    change.kind == ChangeKind::flush ? out.null() : out.bulk(change.key);
    change.kind == ChangeKind::put ? out.bulk(change.value) : out.null();
  }
}

}  // namespace

bool Listener::has_command(std::string_view name) {
  return std::ranges::find(listener_commands, name) != listener_commands.end();
}

void Listener::run(DoorCall& call, Owner& owner) {
  if (call.is(0, "changes")) {
    return begin_watch(call, owner);
  }
  const bool subscribes = call.is(0, "subscribe") || call.is(0, "psubscribe");
  // The first call of feed() locks a sharded store. So it comes before the read: the run after that
  // one holds those locks.
  ChangeFeed* const feed = owner.runner().service().feed();
  // Only a read makes sure that this replica has all earlier messages, which it must not deliver.
  if (subscribes && call.items.now_ms() == Stamp::time_unknown) {
    return;  // it runs again after the read
  }
  if (subscriber_) {
    subscriber_->push(call.out, [&call] { return call.out.out().size() < value_bytes_max; });
  } else {
    if (feed == nullptr) {
      return call.out.error("ERR this kind of server has no subscriptions");
    }
    subscriber_ = std::make_unique<Subscriber>(*feed, call.server.channels, owner.waker());
  }
  const bool is_pattern = call.is(0, "psubscribe") || call.is(0, "punsubscribe");
  const Subscription kind = is_pattern ? Subscription::pattern : Subscription::channel;
  if (subscribes) {
    subscriber_->subscribe(kind, call);
  } else {
    subscriber_->unsubscribe(kind, call);
  }
  if (subscriber_->size() == 0) {
    subscriber_.reset();
  }
}

void Listener::begin_watch(Call& call, Owner& owner) {
  if (call.options.read(call.words, 2, changes_options) != call.size()) {
    return call.out.error(syntax_error);
  }
  const std::optional<ByteView> after = call.options["after"];
  const std::optional<ByteView> block = call.options["block"];
  const auto count = wire::integer_of<std::uint32_t>(call.options["count"].value_or("1000"));
  const auto wait_ms = wire::integer_of<std::uint32_t>(block.value_or("0"));
  if (!count || !wait_ms) {
    return call.out.error(integer_error);
  }
  if (after && !position_of(*after)) {
    return call.out.error("ERR AFTER takes a position, such as 17 or 17.0");
  }
  const Duration wait = std::chrono::milliseconds{*wait_ms};
  waits_until_ = block && wait == Duration{} ? never : owner.runner().loop().now() + wait;
  watch_.emplace(owner.runner().service(),
                 WatchRequest{.key = Bytes{call[1]},
                              .is_prefix = call.options.has("prefix"),
                              .after = position_of(after.value_or("")),
                              .changes_max = *count,
                              .database = call.items.database()},
                 owner.waker());
}

Conversation::Listening Listener::listen(wire::RespWriter& out, Owner& owner,
                                         Conversation::Urgency urgency) {
  using enum Conversation::Listening;
  using Found = ChangeFeed::Reader::Found;
  // Otherwise a steady publisher would leave no room for the answer of an UNSUBSCRIBE.
  const bool yields = std::exchange(is_behind_, false) && urgency.has_input;
  const Found found = !subscriber_ ? Found::end
                      : yields     ? Found::more
                                   : subscriber_->push(out, [&owner] { return owner.has_room(); });
  if (found == Found::gap || found == Found::suspended) {
    return is_lost;
  }
  if (found == Found::more) {
    is_behind_ = !yields;
    owner.waker()();
  }
  if (!watch_) {
    return lets_go_on;
  }
  const Instant now = owner.runner().loop().now();
  const std::optional<WatchReply> reply = watch_->poll(urgency.may_wait && now < waits_until_);
  owner.wake_at(!reply && now < waits_until_ ? waits_until_ : never);
  if (!reply) {
    return blocks;
  }
  watch_.reset();
  answer_watch(*reply, out);
  return lets_go_on;
}

bool Listener::answers_as_subscriber(std::string_view name, Call& call) {
  if (name == "ping" && call.size() <= 2) {
    call.out.array(2);
    call.out.bulk("pong");
    call.out.bulk(call.size() == 2 ? call[1] : "");
    return true;
  }
  if (name.ends_with("subscribe") || name == "ping" || name == "quit" || name == "reset") {
    return false;
  }
  call.out.error("ERR Can't execute '" + std::string{name} +
                 "': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET are allowed in "
                 "this context");
  return true;
}

}  // namespace kv::commands
