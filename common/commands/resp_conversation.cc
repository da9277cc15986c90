#include "common/commands/resp_conversation.h"

#include <algorithm>
#include <utility>

namespace kv::commands {
namespace {

void format_value(const ReplyView& reply, int version, Bytes& out) {
  wire::RespWriter writer{out, version};
  if (reply.status == Status::ok) {
    writer.bulk(reply.value);
  } else if (reply.status == Status::not_found) {
    writer.null();
  } else {
    append_resp_error(reply, out);
  }
}

void format_ok(const ReplyView& reply, int version, Bytes& out) {
  if (reply.status == Status::ok) {
    wire::RespWriter{out, version}.ok();
  } else {
    append_resp_error(reply, out);
  }
}

/// In any letter case.
bool is_name(ByteView word, std::string_view name) {
  return std::ranges::equal(word, name, [](char one, char other) { return (one | 0x20) == other; });
}

}  // namespace

void append_resp_error(const ReplyView& reply, Bytes& out) {
  wire::RespWriter writer{out};
  const std::string why{reply.why};
  switch (reply.status) {
    case Status::unavailable:
      return writer.error((why == why_store_is_full ? "OOM " : "CLUSTERDOWN not done: ") + why);
    case Status::aborted:
    case Status::conflict:
      return writer.error("TRYAGAIN not done: others change the same keys all the time");
    case Status::bad_request:
      return writer.error(why == why_other_kind ? wrong_type_error : "ERR " + why);
    case Status::unknown:
      return writer.error("UNKNOWN it may have been done or not: " + why);
    default:
      return writer.error("ERR " + why);
  }
}

RespConversation::RespConversation(const Server& server, Client client,
                                   std::size_t answer_bytes_wanted)
    : Conversation(answer_bytes_wanted), server_(server), client_(std::move(client)) {
  client_.trusted = server.password.empty();
  list_client();
}

RespConversation::~RespConversation() {
  server_.clients.erase(this);
}

void RespConversation::list_client() {
  if (!std::exchange(client_.is_listed, true)) {
    server_.clients.set(this, client_.line());
  }
}

// --- requests ------------------------------------------------------------------------------------

Conversation::Found RespConversation::look(ByteView bytes, Bytes& out) {
  using enum wire::RespReader::Found;
  const wire::RespLimits limits =
      client_.trusted ? wire::RespLimits{} : wire::resp_limits_of_strangers;
  const auto found = reader_.look(bytes, limits);
  if (found == broken) {
    wire::RespWriter{out}.error("ERR Protocol error: " + std::string{reader_.why()});
    return Found::broken;
  }
  if (found == partial) {
    return Found::partial;
  }
  const std::vector<ByteView>& words = reader_.words(bytes);
  return !words.empty() && is_http(words) ? Found::broken : Found::whole;
}

void RespConversation::next_request() {
  reader_.next();
  ++client_.request;
}

bool RespConversation::is_plain(ByteView bytes, Plain& plain) {
  const std::vector<ByteView>& words = reader_.words(bytes);
  if (queue_ || !client_.trusted || words.size() < 2 || words.size() > 3 || words[0].size() != 3) {
    return false;
  }
  if (!is_name(words[0], words.size() == 2 ? "get" : "set")) {
    return false;
  }
  const bool gets = words.size() == 2;
  plain.command.verb = gets ? Verb::get : Verb::put;
  plain.command.key = words[1];
  plain.command.value.clear();
  if (!gets) {
    append_stored(plain.command.value, {.value = words[2]});
  }
  plain.format = gets ? format_value : format_ok;
  plain.version = client_.version;
  plain.through_values = gets;
  return true;
}

bool RespConversation::read_short(ByteView bytes, wire::ShortRequest& request) const {
  return !queue_ && client_.trusted && reader_.bytes() == 0 &&
         wire::read_short_resp(bytes, request);
}

void RespConversation::answer_short(const wire::ShortRequest& request,
                                    std::optional<ByteView> found, Bytes& out) {
  wire::RespWriter writer{out, client_.version};
  if (!request.gets) {
    writer.ok();
  } else if (found) {
    writer.bulk(*found);
  } else {
    writer.null();
  }
}

void RespConversation::run(ByteView bytes, Transaction& transaction, Bytes& out) {
  const std::vector<ByteView>& words = reader_.words(bytes);
  after_ = After::nothing;
  if (words.empty()) {
    return;  // an empty line
  }
  wire::RespWriter writer{out, client_.version};
  steps_.more = false;
  Call call{words, transaction, writer, client_, server_, &steps_};
  const bool may = client_.trusted || call.is(0, "auth") || call.is(0, "hello") ||
                   call.is(0, "quit") || call.is(0, "reset");
  if (!may) {
    writer.error("NOAUTH Authentication required.");
  } else if (!run_own(call)) {
    commands::call(call);
  }
}

bool RespConversation::done() {
  switch (std::exchange(after_, After::nothing)) {
    case After::nothing:
      break;
    case After::begin_queue:
      queue_ = Queue{.client = client_};
      break;
    case After::watch:
      watched_.merge(to_watch_);
      break;
    case After::reset:
      client_.version = 2;
      client_.name.clear();
      client_.is_listed = false;
      client_.trusted = server_.password.empty();
      [[fallthrough]];
    case After::end_queue:
      queue_.reset();
      [[fallthrough]];
    case After::unwatch:
      watched_.clear();
      break;
  }
  if (server_.scripts != nullptr) {
    client_.scripts.apply_to(*server_.scripts);
  }
  list_client();
  if (client_.leaves) {
    finish("exit");
  }
  return !steps_.advance();
}

void RespConversation::fail(const ReplyView& reply, Bytes& out) {
  if (std::exchange(after_, After::nothing) == After::end_queue) {
    undo_queue();
    queue_.reset();
    watched_.clear();
  }
  client_.scripts = {};
  steps_ = {};
  append_resp_error(reply, out);
}

// --- MULTI and WATCH -----------------------------------------------------------------------------

/// Whether it was one of the commands that belong to the conversation, or goes into the queue.
bool RespConversation::run_own(Call& call) {
  const bool alone = call.size() == 1;
  if (call.is(0, "multi") && alone) {
    if (queue_) {
      call.out.error("ERR MULTI calls can not be nested");
    } else {
      after_ = After::begin_queue;
      call.out.ok();
    }
  } else if (call.is(0, "exec")) {
    exec(call);
  } else if (call.is(0, "discard") && alone) {
    if (queue_) {
      after_ = After::end_queue;
      call.out.ok();
    } else {
      call.out.error("ERR DISCARD without MULTI");
    }
  } else if (call.is(0, "reset") && alone) {
    after_ = After::reset;
    call.out.simple("RESET");
  } else if (call.is(0, "watch") && call.size() > 1) {
    watch(call);
  } else if (queue_ && !call.is(0, "quit")) {
    enqueue(call);
  } else if (call.is(0, "unwatch") && alone) {
    after_ = After::unwatch;
    call.out.ok();
  } else {
    return false;
  }
  return true;
}

void RespConversation::enqueue(const Call& call) {
  std::size_t bytes = 0;
  for (const ByteView word : call.words) {
    bytes += sizeof(std::string) + word.size();
  }
  const CommandInfo* const command = command_of(call.words);
  if (command == nullptr || !takes(*command, call.size())) {
    queue_->spoiled = true;
    Call again = call;
    return commands::call(again);  // it says what is wrong
  }
  if (queue_->commands.size() == queue_commands_max || queue_->bytes + bytes > queue_bytes_max) {
    queue_->spoiled = true;
    return call.out.error("ERR MULTI takes up to 1024 commands and 4194304 bytes");
  }
  queue_->bytes += bytes;
  queue_->commands.emplace_back(call.words.begin(), call.words.end());
  call.out.simple("QUEUED");
}

void RespConversation::watch(Call& call) {
  if (queue_) {
    return call.out.error("ERR WATCH inside MULTI is not allowed");
  }
  to_watch_.clear();
  std::size_t bytes = 0;
  for (const auto& [key, value] : watched_) {
    bytes += key.size() + (value ? value->size() : 0);
  }
  for (std::size_t i = 1; i < call.size(); ++i) {
    if (watched_.contains(call[i]) || to_watch_.contains(call[i])) {
      continue;
    }
    const std::optional<Item> item = call.items.get(call[i]);
    bytes += call[i].size() + (item ? item->value.size() : 0);
    if (watched_.size() + to_watch_.size() == watched_max || bytes > Budget::read_bytes_max) {
      to_watch_.clear();
      return call.out.error("ERR WATCH takes up to 1024 keys, with 16 MiB of values");
    }
    to_watch_.emplace(call[i], item ? std::optional{stored(*item)} : std::nullopt);
  }
  after_ = After::watch;
  call.out.ok();
}

/// Reads the keys again and compares them with their values at the WATCH.
bool RespConversation::holds_as_watched(Call& call) const {
  bool holds = true;
  for (const auto& [key, value] : watched_) {
    const std::optional<Item> item = call.items.get(key);
    holds = holds && (item ? value && item_of(*value) == *item : !value);
  }
  return holds;
}

/// Takes back what an earlier run of the queue has changed about the client.
void RespConversation::undo_queue() {
  if (queue_) {
    queue_->client.request = client_.request;
    client_ = queue_->client;
  }
}

void RespConversation::exec(Call& call) {
  if (call.size() > 1) {
    after_ = After::end_queue;
    return call.out.error(
        "EXECABORT Transaction discarded because of: wrong number of arguments for 'exec' command");
  }
  if (!queue_) {
    return call.out.error("ERR EXEC without MULTI");
  }
  after_ = After::end_queue;
  if (queue_->spoiled) {
    return call.out.error("EXECABORT Transaction discarded because of previous errors.");
  }
  if (!holds_as_watched(call)) {
    return call.out.null_array();
  }
  call.items.read_together();
  undo_queue();
  call.out.set_version(client_.version);
  call.out.array(queue_->commands.size());
  for (const Words& words : queue_->commands) {
    const std::vector<ByteView> views{words.begin(), words.end()};
    Call queued{views, call.items, call.out, call.client, call.server};
    if (queued.is(0, "unwatch")) {
      queued.out.ok();
    } else {
      commands::call(queued);
    }
    if (!call.items.budget().answer(call.out.out().size())) {
      return;
    }
  }
}

}  // namespace kv::commands
