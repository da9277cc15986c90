#include "common/dialects/events/listener.h"

#include <algorithm>
#include <array>
#include <utility>
#include <vector>

#include "common/core/number_text.h"
#include "common/kv/replica.h"
#include "common/store/changes/awaited_reply.h"

namespace kv::dialects {
namespace {

constexpr std::array<std::string_view, 5> listener_commands{"changes", "subscribe", "psubscribe",
                                                            "unsubscribe", "punsubscribe"};

constexpr std::string_view no_subscriptions_error = "ERR this kind of server has no subscriptions";
/// In phase 3 the first read can time out while a message is not yet known to be in doubt.
constexpr int subscribe_reads_max = 2;

constexpr std::array<commands::Option, 4> changes_options{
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

struct Listener::Request {
  enum class Verb : std::uint8_t { subscribe, unsubscribe, leave };
  enum class Step : std::uint8_t { read, deliver, answer, give_up };

  Verb verb;
  Channels& channels;
  int version;
  Instant gives_up_at;
  Subscription kind = Subscription::channel;
  std::vector<Bytes> names{};
  Bytes answer{};
  bool is_local = false;           // it concerns only Sentinel's channels
  Sentinels* sentinels = nullptr;  // for a new subscriber, as the next field
  ClientVantage vantage{};

  Step step = Step::read;
  std::shared_ptr<AwaitedReply> barrier{};
  int reads = 0;
  Instant reads_at{};  // never: one is under way
  std::unique_ptr<SubscriberCounts::Wait> peers{};
};

Listener::Listener() = default;

Listener::~Listener() {
  if (change_ && change_->barrier) {
    change_->barrier->abandon();
  }
}

bool Listener::has_command(std::string_view name) {
  return std::ranges::contains(listener_commands, name);
}

/// It may run while a store is locked, so it leaves the feed to listen().
void Listener::run(DoorCall& call, Owner& owner) {
  if (call.is(0, "changes")) {
    return begin_watch(call, owner);
  }
  if (!call.server.has_feed) {
    return call.out.error(no_subscriptions_error);
  }
  const bool subscribes = call.is(0, "subscribe") || call.is(0, "psubscribe");
  const bool is_pattern = call.is(0, "psubscribe") || call.is(0, "punsubscribe");
  const Subscription kind = is_pattern ? Subscription::pattern : Subscription::channel;
  const Subscriber::NameList names = Subscriber::NameList{call.words}.subspan(1);
  if (names.size() * Subscriber::name_overhead_bytes > Subscriber::names_bytes_max) {
    return call.out.error("ERR channels and patterns have up to 4194304 bytes, and each counts 64");
  }
  if (!changes_nothing(subscribes, kind, names)) {
    const auto is_sentinels = [kind](ByteView name) {
      return is_sentinel_subscription(kind, name);
    };
    change_ = std::make_unique<Request>(Request{
        .verb = subscribes ? Request::Verb::subscribe : Request::Verb::unsubscribe,
        .channels = call.server.channels,
        .version = call.client.version,
        .gives_up_at = owner.runner().loop().now() + step_time_max,
        .kind = kind,
        .names = std::vector<Bytes>(names.begin(), names.end()),
        .is_local = names.empty() ? follows_sentinel() : std::ranges::all_of(names, is_sentinels),
        .sentinels = &call.server.sentinels,
        .vantage = vantage_of(call)});
  } else if (!subscriber_) {
    Subscriber::confirm_none(kind, names, call.out);
  } else if (subscribes) {
    subscriber_->subscribe(kind, call);
  } else {
    subscriber_->unsubscribe(kind, call);
  }
}

bool Listener::changes_nothing(bool subscribes, Subscription kind,
                               Subscriber::NameList names) const {
  if (names.empty()) {
    return subscriptions(kind) == 0;
  }
  return std::ranges::all_of(names, [&](ByteView name) {
    return (subscriber_ && subscriber_->has(kind, name)) == subscribes;
  });
}

void Listener::leave(Bytes answer, int version, Channels& channels, Owner& owner) {
  change_ =
      std::make_unique<Request>(Request{.verb = Request::Verb::leave,
                                        .channels = channels,
                                        .version = version,
                                        .gives_up_at = owner.runner().loop().now() + step_time_max,
                                        .answer = std::move(answer),
                                        .is_local = follows_sentinel()});
}

void Listener::begin_watch(commands::Call& call, Owner& owner) {
  if (call.options.read(call.words, 2, changes_options) != call.size()) {
    return call.out.error(commands::syntax_error);
  }
  const std::optional<ByteView> after = call.options["after"];
  const std::optional<ByteView> block = call.options["block"];
  const auto count = wire::integer_of<std::uint32_t>(call.options["count"].value_or("1000"));
  const auto wait_ms = wire::integer_of<std::uint32_t>(block.value_or("0"));
  if (!count || !wait_ms) {
    return call.out.error(commands::integer_error);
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
  if (change_) {
    return resume(out, owner);
  }
  // Otherwise a steady publisher would leave no room for the next command.
  if (std::exchange(is_behind_, false) && urgency.has_input) {
    owner.waker()();
  } else if (!push(out, owner)) {
    return is_lost;
  }
  if (!watch_) {
    return lets_continue;
  }
  const Instant now = owner.runner().loop().now();
  const std::optional<WatchReply> reply = watch_->poll(urgency.may_wait && now < waits_until_);
  owner.wake_at(!reply && now < waits_until_ ? waits_until_ : never);
  if (!reply) {
    return blocks;
  }
  watch_.reset();
  answer_watch(*reply, out);
  return lets_continue;
}

/// False if the client would miss a message.
bool Listener::push(wire::RespWriter& out, Owner& owner) {
  using Found = ChangeFeed::Reader::Found;
  const Found found = subscriber_
                          ? subscriber_->push(out, [&owner] { return owner.has_output_space(); })
                          : Found::end;
  is_behind_ = found == Found::more;
  if (is_behind_) {
    owner.waker()();
  }
  if (found == Found::suspended && follows_sentinel()) {
    // The feed wakes nobody when it resumes.
    owner.wake_at(owner.runner().loop().now() + read_retry_interval);
    return true;
  }
  return found == Found::end || found == Found::more;
}

// --- a change of the subscriptions ---------------------------------------------------------------

Conversation::Listening Listener::resume(wire::RespWriter& out, Owner& owner) {
  using enum Conversation::Listening;
  using Step = Request::Step;
  Request& request = *change_;
  out.set_version(request.version);
  if (request.step == Step::read && (request.is_local || read(owner))) {
    request.step = Step::deliver;
    if (subscriber_) {
      owner.runner().service().feed();  // a local store passes its latest changes on
      subscriber_->set_mark();
    }
  }
  // Messages for a new channel must follow the answer.
  if (request.step == Step::give_up || (request.step != Step::answer && !push(out, owner))) {
    return is_lost;
  }
  if (request.step == Step::deliver &&
      (request.is_local || !subscriber_ || subscriber_->has_passed_mark())) {
    change_subscriptions(owner);
  }
  if (request.step != Step::answer) {
    return blocks;
  }
  if (request.peers) {
    const bool waits =
        !request.peers->is_over() && owner.runner().loop().now() < request.gives_up_at;
    owner.wake_at(waits ? request.gives_up_at : never);
    if (waits) {
      return blocks;
    }
  }
  out.out() += request.answer;
  change_.reset();
  return push(out, owner) ? lets_continue : is_lost;
}

/// Returns whether the barrier is passed. If it fails for good, it sets the next step.
bool Listener::read(Owner& owner) {
  Request& request = *change_;
  Service& service = owner.runner().service();
  if (service.local() != nullptr) {
    return true;
  }
  if (!request.barrier) {
    request.barrier = std::make_shared<AwaitedReply>(owner.waker());
  }
  const Instant now = owner.runner().loop().now();
  if (now >= request.reads_at) {
    request.reads_at = never;
    ++request.reads;
    Command get;
    get.key = message_barrier_key;
    service.gather(get,
                   [barrier = request.barrier](const Reply& reply) { barrier->answer(reply); });
  }
  const std::optional<Reply> reply = request.barrier->take();
  if (!reply) {
    return false;
  }
  // A new subscriber is not owed a message in doubt. bad_request: a client has put a hash there.
  const bool subscribes = request.verb == Request::Verb::subscribe;
  if (reply->status == Status::conflict ? subscribes : reply->status <= Status::bad_request) {
    return true;
  }
  if (subscribes ? request.reads >= subscribe_reads_max : now >= request.gives_up_at) {
    request.step = Request::Step::give_up;
  } else {
    request.reads_at = now + read_retry_interval;
    owner.wake_at(request.reads_at);
  }
  return false;
}

void Listener::change_subscriptions(Owner& owner) {
  Request& request = *change_;
  request.step = Request::Step::answer;
  wire::RespWriter out{request.answer, request.version};
  if (!subscriber_) {
    ChangeFeed* const feed = owner.runner().service().feed();
    if (feed == nullptr) {
      return out.error(no_subscriptions_error);
    }
    subscriber_ = std::make_unique<Subscriber>(*feed, request.channels, owner.waker());
    if (request.sentinels != nullptr) {
      subscriber_->read_switches(*request.sentinels, std::move(request.vantage), owner.waker());
    }
  }
  const std::vector<ByteView> names(request.names.begin(), request.names.end());
  if (request.verb == Request::Verb::subscribe) {
    subscriber_->subscribe(request.kind, names, out);
  } else if (request.verb == Request::Verb::unsubscribe) {
    subscriber_->unsubscribe(request.kind, names, out);
  }
  if (request.verb == Request::Verb::leave || subscriber_->size() == 0) {
    subscriber_.reset();
  }
  if (request.is_local) {
    return;
  }
  request.peers =
      std::make_unique<SubscriberCounts::Wait>(request.channels.counts(), owner.waker());
  request.gives_up_at = owner.runner().loop().now() + step_time_max;
}

bool Listener::answers_as_subscriber(std::string_view name, commands::Call& call) {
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

}  // namespace kv::dialects
