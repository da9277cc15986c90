#include "common/dialects/resp_conversation.h"

#include <algorithm>
#include <utility>

#include "common/core/hash.h"
#include "common/dialects/events/listener.h"
#include "common/dialects/jobs/door_request.h"
#include "common/wire/text/http_request_line.h"

namespace kv::dialects {
namespace {

// For ClientActivity::command, where no CommandInfo is at hand.
constexpr std::string_view name_of_get = "get";
constexpr std::string_view name_of_set = "set";
constexpr std::string_view name_of_exec = "exec";

/// In any letter case.
bool is_name(ByteView word, std::string_view name) {
  return std::ranges::equal(word, name, [](char one, char other) { return (one | 0x20) == other; });
}

/// A script may write keys that it does not declare.
void announce_command(const std::vector<ByteView>& words, bool is_in_database_0, Owner& owner) {
  const commands::CommandInfo* const command = command_of(words);
  if (command == nullptr || !commands::takes(*command, words.size())) {
    return;
  }
  if (command->access == commands::Access::script && !command->name.ends_with("_ro")) {
    return owner.write_begins(Verb::update, {});
  }
  if (command->access != commands::Access::writes || command->keys == commands::Keys::none ||
      (!is_in_database_0 && command->name != "flushall")) {
    return;
  }
  if (command->keys == commands::Keys::every) {
    return owner.write_begins(Verb::erase, {});
  }
  const bool only_stores = command->name == "mset" || (command->name == "set" && words.size() == 3);
  const Verb verb = only_stores ? Verb::put : command->name == "del" ? Verb::erase : Verb::update;
  const auto [first, last, step] = commands::key_positions(command->keys);
  for (int i = first; i < std::ssize(words) && (last < 0 || i <= last); i += step) {
    owner.write_begins(verb, words[static_cast<std::size_t>(i)]);
  }
}

}  // namespace

RespConversation::RespConversation(const Server& server, Client client)
    : server_(server), client_(std::move(client)) {
  client_.trusted = server.password.empty();
  list_client();
}

RespConversation::~RespConversation() {
  server_.clients.erase(this);
}

void RespConversation::list_client() {
  if (!std::exchange(client_.is_listed, true)) {
    server_.clients.set(this, client_);
  }
}

void RespConversation::publish_activity() const {
  const auto subscriptions = [this](Subscription kind) {
    return static_cast<std::uint32_t>(listener_ ? listener_->subscriptions(kind) : 0);
  };
  ClientActivity& activity = *client_.activity;
  activity.queued.set(queue_ ? static_cast<std::int32_t>(queue_->count) : -1);
  activity.queued_bytes.set(queue_ ? static_cast<std::uint32_t>(queue_->bytes) : 0);
  activity.channels.set(subscriptions(Subscription::channel));
  activity.patterns.set(subscriptions(Subscription::pattern));
  activity.follows_sentinel.set(listener_ && listener_->follows_sentinel());
}

// --- requests ------------------------------------------------------------------------------------

Conversation::Found RespConversation::look(ByteView bytes, Bytes& out) {
  using enum RespReader::Found;
  const RespLimits limits = client_.trusted ? resp_limits_of_clients : resp_limits_of_strangers;
  const auto found = reader_.look(bytes, limits);
  if (found == broken) {
    wire::RespWriter{out}.error("ERR Protocol error: " + std::string{reader_.why()});
    return Found::broken;
  }
  if (found == partial) {
    return Found::partial;
  }
  const bool is_first = client_.request == 0 && !reader_.is_too_long();
  return is_http(reader_.words(bytes)) || (is_first && wire::begins_with_http_request(bytes))
             ? Found::broken
             : Found::whole;
}

void RespConversation::next_request() {
  reader_.next();
  ++client_.request;
}

/// The same in each run of a request, and another one for the next.
std::uint64_t RespConversation::seed() const {
  return hash_of(client_.address, client_.id << 32 ^ client_.request);
}

void RespConversation::refuse_long_request(Bytes& out) {
  static_assert(resp_limits_of_clients.bytes == 33554432);
  wire::RespWriter{out}.error("ERR a request has up to 33554432 bytes (32 MiB)");
  if (queue_) {
    queue_->spoiled = true;
  }
}

// --- what waits in the conversation's queue ------------------------------------------------------

bool RespConversation::may_be_queued(const std::vector<ByteView>& words) const {
  if (!client_.trusted || words.empty() || reader_.bytes() > program_bytes_max || is_confined()) {
    return false;
  }
  return !queue_ || (words.size() == 1 && is_name(words[0], "exec") && !queue_->spoiled);
}

bool RespConversation::is_builtin(ByteView bytes) {
  const std::vector<ByteView>& words = reader_.words(bytes);
  if (!may_be_queued(words)) {
    return false;
  }
  if (queue_) {
    return queue_->is_builtin;
  }
  command_ = commands::builtin_commands().find(words[0]);
  return command_ != nullptr && commands::takes(*command_, words.size());
}

bool RespConversation::is_pipelined_job(ByteView bytes) {
  const std::vector<ByteView>& words = reader_.words(bytes);
  if (!may_be_queued(words)) {
    return false;
  }
  if (queue_) {
    return queue_->may_be_pipelined;
  }
  command_ = command_of(words);
  return command_ != nullptr && commands::takes(*command_, words.size()) &&
         runs_like_script(*command_);
}

/// MULTI and the commands behind it only fill the transaction's queue.
bool RespConversation::may_run_ahead(ByteView bytes) {
  const std::vector<ByteView>& words = reader_.words(bytes);
  const auto is = [&words](std::string_view name) { return is_name(words[0], name); };
  return !words.empty() && (queue_ ? !is("exec") && !is("quit") && !is("reset") : is("multi"));
}

bool RespConversation::append_builtin(ByteView bytes, Bytes& out) {
  if (!queue_) {
    const commands::CommandInfo& command = *command_;
    client_.activity->command.set(&command.name);
    const bool may_draw = command.keys == commands::Keys::every ||
                          command.keys == commands::Keys::a_set ||
                          command.access == commands::Access::script;
    begin_request(out, {.dialect = static_cast<Dialect>(client_.version),
                        .database = client_.database,
                        .seed = may_draw ? seed() : 0});
    append_words(out, reader_.words(bytes));
    return command.access == commands::Access::writes;
  }
  client_.activity->command.set(&name_of_exec);
  begin_request(out, multi_request());
  out += queue_->commands;
  const bool writes = queue_->writes;
  end_queue();
  return writes;
}

void RespConversation::announce_writes(ByteView bytes, Owner& owner) {
  const std::vector<ByteView>& words = reader_.words(bytes);
  if (!client_.trusted || words.empty()) {
    return;
  }
  if (!queue_) {
    return announce_command(words, client_.database == 0, owner);
  }
  if (is_name(words[0], "exec")) {
    std::vector<ByteView> queued;
    for (ByteView rest = queue_->commands; read_words(rest, queued);) {
      announce_command(queued, true, owner);  // the transaction may select database 0
    }
  }
}

bool RespConversation::make_job(const Request& request, Job& job) {
  job.run = [this, request](commands::Workspace& items, Bytes& answer) {
    run_at_door(request, items, answer, client_, server_);
  };
  return describe_request(request, job);
}

bool RespConversation::read_short(ByteView bytes, PlainRequest& request) const {
  return !queue_ && !listener_ && client_.trusted && client_.database == 0 &&
         !reader_.has_begun() && read_short_resp(bytes, request);
}

void RespConversation::answer_short(const PlainRequest& request,
                                    const std::optional<ByteView>& found, std::uint32_t /*flags*/,
                                    Bytes& out) {
  wire::RespWriter writer{out, client_.version};
  client_.activity->command.set(request.gets ? &name_of_get : &name_of_set);
  if (!request.gets) {
    writer.ok();
  } else if (found) {
    writer.bulk(*found);
  } else {
    writer.null();
  }
}

// --- what runs here ------------------------------------------------------------------------------

void RespConversation::describe(ByteView bytes, Job& job) {
  const std::vector<ByteView>& words = reader_.words(bytes);
  job.database = client_.database;
  job.seed = seed();
  if (queue_) {
    job.may_share = !queue_->reads_revision;
    return;
  }
  const commands::CommandInfo* const command = words.size() < 3 ? nullptr : command_of(words);
  if (command != nullptr && client_.trusted && !is_confined()) {
    job.may_share = runs_like_script(*command);
    job.is_long_command = commands::builtin_commands().find(words[0]) != nullptr &&
                          commands::takes(*command, words.size());
    // Matching patterns can take long, so it must not happen under a lock of the store.
    job.only_publishes =
        command->name == "publish" && server_.channels.counts().patterns()->empty();
    describe_command(*command, words, job);
  }
}

void RespConversation::run(ByteView bytes, commands::Workspace& items, Bytes& out, Owner& owner) {
  const std::vector<ByteView>& words = reader_.words(bytes);
  after_ = After::nothing;
  if (reader_.is_too_long()) {
    return refuse_long_request(out);
  }
  if (words.empty()) {
    return;  // an empty line
  }
  const commands::CommandInfo* const command = command_of(words);
  client_.activity->command.set(command == nullptr ? nullptr : &command->name);
  wire::RespWriter writer{out, client_.version};
  DoorCall call{{words, items, writer}, client_, server_};
  const bool may = client_.trusted || call.is(0, "auth") || call.is(0, "hello") ||
                   call.is(0, "quit") || call.is(0, "reset");
  if (!may) {
    writer.error("NOAUTH Authentication required.");
  } else if (!run_listener(call, owner) && !run_own(call)) {
    dialects::call(call);
  }
  if (listener_ && (after_ == After::reset || (client_.leaves && call.is(0, "quit")))) {
    listener_->leave(std::exchange(out, {}), client_.version, server_.channels, owner);
    after_ = client_.leaves ? After::quit : after_;
  }
}

void RespConversation::done() {
  switch (std::exchange(after_, After::nothing)) {
    case After::nothing:
      break;
    case After::quit:
      return;  // listen() finishes it
    case After::begin_queue:
      queue_ = std::make_unique<Queue>(Queue{.client = client_});
      break;
    case After::watch:
      for (const auto& [key, version] : to_watch_) {
        watched_bytes_ += key.size() + word_overhead_bytes;
      }
      watched_.merge(to_watch_);
      break;
    case After::reset:
      client_.version = 2;
      client_.database = 0;
      client_.name.clear();
      client_.is_listed = false;
      client_.trusted = server_.password.empty();
      [[fallthrough]];
    case After::end_queue:
    case After::unwatch:
      end_queue();
      break;
  }
  list_client();
  publish_activity();
  if (client_.leaves) {
    finish("exit");
  }
}

void RespConversation::fail(const ReplyView& reply, Bytes& out) {
  if (std::exchange(after_, After::nothing) == After::end_queue) {
    undo_queue();
    end_queue();
  }
  commands::append_resp_error(reply, out);
}

// --- waiting for changes -------------------------------------------------------------------------

bool RespConversation::is_confined() const {
  return listener_ && listener_->is_subscribed() && client_.version == 2;
}

/// Whether the request was the listener's. Those read no key, so they never lose a conflict.
bool RespConversation::run_listener(DoorCall& call, Owner& owner) {
  const commands::CommandInfo* const command = queue_ ? nullptr : command_of(call.words);
  if (command == nullptr || !commands::takes(*command, call.size())) {
    return false;
  }
  if (is_confined() && Listener::answers_as_subscriber(command->name, call)) {
    return true;
  }
  if (!Listener::has_command(command->name)) {
    return false;
  }
  if (!listener_) {
    listener_ = std::make_unique<Listener>();
  }
  listener_->run(call, owner);
  return true;
}

Conversation::Listening RespConversation::listen(Bytes& out, Owner& owner, Urgency urgency) {
  wire::RespWriter writer{out, client_.version};
  const Listening listening = listener_->listen(writer, owner, urgency);
  if (listener_->is_idle() || listening == Listening::is_lost) {
    listener_.reset();
  }
  publish_activity();
  if (client_.leaves && !listener_) {
    finish("exit");
  }
  return listening;
}

// --- MULTI and WATCH -----------------------------------------------------------------------------

/// Whether it was one of the commands that belong to the conversation, or goes into the queue.
bool RespConversation::run_own(DoorCall& call) {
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

void RespConversation::enqueue(DoorCall& call) {
  Queue& queue = *queue_;
  std::size_t bytes = 0;
  for (const ByteView word : call.words) {
    bytes += word_overhead_bytes + word.size();
  }
  const commands::CommandInfo* const command = command_of(call.words);
  if (command == nullptr || !commands::takes(*command, call.size())) {
    queue.spoiled = true;
    return dialects::call(call);  // it says what is wrong
  }
  if (queue.bytes + bytes > queue_bytes_max) {
    queue.spoiled = true;
    return call.out.error("ERR MULTI takes up to 4194304 bytes");
  }
  ++queue.count;
  queue.bytes += bytes;
  queue.is_builtin =
      queue.is_builtin && commands::builtin_commands().find(command->name) != nullptr;
  queue.may_be_pipelined = queue.may_be_pipelined && may_be_pipelined(*command);
  queue.reads_revision = queue.reads_revision || reads_revision(*command);
  queue.writes = queue.writes || command->access == commands::Access::writes;
  append_words(queue.commands, call.words);
  call.out.simple("QUEUED");
}

void RespConversation::watch(commands::Call& call) {
  if (queue_) {
    return call.out.error("ERR WATCH inside MULTI is not allowed");
  }
  to_watch_.clear();
  std::size_t bytes = watched_bytes_;
  for (std::size_t i = 1; i < call.size(); ++i) {
    const Bytes key = item_key(call.items.database(), call[i]);
    if (watched_.contains(key) || to_watch_.contains(key)) {
      continue;
    }
    bytes += key.size() + word_overhead_bytes;
    if (bytes > watched_bytes_max || call[i].size() > key_bytes_max) {
      to_watch_.clear();
      return call.out.error("ERR WATCH takes keys of up to 4096 bytes, and 524288 bytes in all");
    }
    to_watch_.emplace(key, call.items.find(key).version());
  }
  after_ = After::watch;
  call.out.ok();
}

/// Also forgets what is watched.
void RespConversation::end_queue() {
  queue_.reset();
  watched_.clear();
  watched_bytes_ = 0;
  publish_activity();
}

/// Takes back what an earlier run of the queue has changed about the client.
void RespConversation::undo_queue() {
  if (queue_) {
    queue_->client.request = client_.request;
    client_ = queue_->client;
  }
}

/// For a queue with a command that the store does not execute.
void RespConversation::exec(DoorCall& call) {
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
  undo_queue();
  run_at_door(multi_request(), call.items, call.out.out(), client_, server_);
}

Request RespConversation::multi_request() const {
  Request request{.dialect = static_cast<Dialect>(client_.version),
                  .database = client_.database,
                  .seed = seed(),
                  .is_multi = true,
                  .commands = queue_->commands};
  for (const auto& [key, version] : watched_) {
    request.watched.push_back({key, version});
  }
  return request;
}

}  // namespace kv::dialects
