#include "common/store/changes/watch.h"

#include <algorithm>
#include <utility>

#include "common/core/varint.h"
#include "common/kv/program.h"
#include "common/store/changes/awaited_reply.h"

namespace kv {
namespace {

constexpr const char* why_history_is_gone =
    "that position is from before a restore, or older than this server's history (--history-max): "
    "read the keys again";
constexpr const char* why_position_is_unknown =
    "this store has never been at that position: read the keys again";
constexpr const char* why_no_prefixes =
    "two-phase commit has no order across keys: it watches single keys only";

WatchReply failed_watch(Status status, std::string why) {
  return {.status = status, .why = std::move(why)};
}

}  // namespace

Watch::Watch(Service& service, WatchRequest request, std::function<void()> wake)
    : service_(service), request_(std::move(request)), wake_(std::move(wake)) {
  if (ChangeFeed* const feed = refusal() ? nullptr : service.feed()) {
    reader_.emplace(*feed, topic(), [this] { wake_(); });
  }
}

Watch::~Watch() {
  if (reading_) {
    reading_->abandon();
  }
}

std::optional<std::string_view> Watch::refusal() const {
  static_assert(key_bytes_max == 4096 && watch_changes_max == 1000 && databases == 16);
  if (request_.key.size() > key_bytes_max) {
    return "the key is too long: it may have at most 4096 bytes";
  }
  if (request_.changes_max == 0 || request_.changes_max > watch_changes_max) {
    return "the count of changes must be 1 to 1000";
  }
  return request_.database < databases ? std::nullopt
                                       : std::optional{"the database number must be 0 to 15"};
}

std::optional<WatchReply> Watch::poll(bool may_wait) {
  if (!reader_) {
    return failed_watch(Status::bad_request,
                        std::string{refusal().value_or("this kind of server has no watches")});
  }
  if (!is_positioned_ && !reading_) {
    if (std::optional<WatchReply> failure = seek()) {
      return failure;
    }
  }
  if (const std::optional<Reply> reply = reading_ ? reading_->take() : std::nullopt) {
    reading_.reset();
    if (std::optional<WatchReply> failure = judge(*reply)) {
      return failure;
    }
  }
  return is_positioned_ ? collect(may_wait) : std::nullopt;
}

/// If the history lacks the position, the watch reads the store. Its reader moves to the end of the
/// history first. So the reader gets all changes that come after the read.
std::optional<WatchReply> Watch::seek() {
  const auto [found, newest, order, why] = reader_->seek(request_.after.value_or(Position{}));
  is_ordered_ = order == ChangeOrder::of_all_keys;
  is_behind_ = request_.after && (found == Found::gap || found == Found::skipped);
  if (found == Found::suspended || newest == 0) {
    return failed_watch(Status::unavailable, newest == 0 ? "this replica is starting" : why);
  }
  if (request_.is_prefix && !is_ordered_) {
    return failed_watch(Status::bad_request, why_no_prefixes);
  }
  if (found == Found::skipped && is_ordered_) {  // otherwise the store may know better
    return failed_watch(Status::not_found, why_position_is_unknown);
  }
  if (request_.is_prefix && is_behind_) {
    return fall_behind();
  }
  is_positioned_ = found == Found::more;
  newest_at_seek_ = newest;
  open_revision_ = 0;
  if (!is_positioned_) {
    const Bytes key = item_key(request_.database, request_.key);
    Command view{.verb = Verb::view};
    append_program(view.value, {.attempt = {.stays = true},
                                .is_guarded = true,
                                .questions = {{Question::Kind::revisions, key}}});
    reading_ = std::make_shared<AwaitedReply>(wake_);
    service_.submit(view, [reading = reading_](const Reply& reply) { reading->answer(reply); });
  }
  return std::nullopt;
}

std::optional<WatchReply> Watch::judge(const Reply& reply) {
  if (reply.status != Status::ok) {
    return failed_watch(Status::unavailable, reply.why);
  }
  ByteView answers = program_reply_of(reply.value).value_or(ProgramReply{}).answers;
  ByteView answer = read_string(answers).value_or("");
  const Position of_store{read_varint(answer).value_or(0)};
  const Position of_key{read_varint(answer).value_or(0)};
  const SkippedRevisions skipped{read_varint(answer).value_or(0), read_varint(answer).value_or(0)};
  const Position after = request_.after.value_or(of_key);
  if (after > of_store || skipped.contains(after.revision)) {
    return failed_watch(Status::not_found, why_position_is_unknown);
  }
  if (is_behind_ && of_key > after) {
    return fall_behind();
  }
  // Without an order of all keys, the key's next change can have a lower revision than the store.
  request_.after = is_ordered_ && (is_behind_ || !request_.after) ? of_store : after;
  is_positioned_ = true;
  return std::nullopt;
}

WatchReply Watch::fall_behind() {
  if (request_.after > Position{}) {
    reader_->ask_to_linger();
  }
  return failed_watch(Status::not_found, why_history_is_gone);
}

/// It replies when it knows whether the last change's revision has more for this watch. Only a
/// whole revision can be judged from the store, once the history is gone.
std::optional<WatchReply> Watch::collect(bool may_wait) {
  const auto outcome = reader_->read([this](const ChangeView& change) { return take(change); });
  const bool is_at_end = outcome.found == Found::end;
  if (is_at_end) {
    open_revision_ = is_ordered_ ? outcome.newest : open_revision_;
    end_revision();
  }
  const Position position = request_.after.value_or(Position{});
  const bool has_more = outcome.found == Found::more;
  const bool is_current =
      is_at_end || (has_more && is_ordered_ && position >= Position{newest_at_seek_});
  const bool is_open = has_more && position.index != Position::whole;
  if (has_enough_ || (changes_.empty() ? is_current && !may_wait : !is_open)) {
    if (is_at_end && !is_ordered_) {
      reader_->leave_bookmark(position);
    }
    return WatchReply{.position = position, .changes = std::move(changes_)};
  }
  if (!is_at_end) {
    is_positioned_ = has_more;
    wake_();
  }
  return std::nullopt;
}

/// False when the reply is complete.
bool Watch::take(const ChangeView& change) {
  if (!changes_keys(change.kind)) {
    return true;
  }
  const bool is_new = change.position > request_.after;
  const bool is_wanted = is_new && wants(change);
  const bool is_in_revision = change.position.revision == open_revision_;
  if (!is_in_revision) {
    end_revision();
  }
  const bool is_full = changes_.size() == request_.changes_max || bytes_ >= watch_bytes_enough;
  has_enough_ = is_full && (is_wanted || !is_in_revision);
  if (has_enough_) {
    return false;
  }
  if (is_wanted) {
    changes_.push_back({change.position, change.kind, Bytes{change.key}, Bytes{change.value}});
    bytes_ += change.key.size() + change.value.size();
    request_.after = change.position;
  }
  // Without an order of all keys, the revisions of other keys say nothing about this one.
  open_revision_ = is_wanted || is_ordered_ ? change.position.revision : open_revision_;
  return true;
}

void Watch::end_revision() {
  request_.after =
      std::max(request_.after.value_or(Position{}), {std::exchange(open_revision_, 0)});
}

bool Watch::wants(const ChangeView& change) const {
  return change.database == request_.database &&
         (change.kind == ChangeKind::flush ||
          (request_.is_prefix ? change.key.starts_with(request_.key) : change.key == request_.key));
}

}  // namespace kv
