#include "common/commands/memcache_conversation.h"

#include <algorithm>
#include <array>
#include <utility>

#include "common/commands/memcache_commands.h"
#include "common/commands/secret.h"
#include "common/wire/number_text.h"

namespace kv::commands {
namespace {

using Read = wire::MemcacheReader::Found;

/// Whether the command can have `noreply`.
bool may_be_silent(ByteView verb) {
  constexpr std::array<ByteView, 12> verbs{"set",     "add",       "replace",   "append",
                                           "prepend", "cas",       "delete",    "incr",
                                           "decr",    "flush_all", "verbosity", "touch"};
  return std::ranges::find(verbs, verb) != verbs.end();
}

bool is_silent(const std::vector<ByteView>& words) {
  const bool is_key = words.size() == 2 && words[0] == "delete";
  return words.size() > 1 && !is_key && words.back() == "noreply" && may_be_silent(words[0]);
}

void append_failure(const ReplyView& reply, Bytes& out) {
  if (reply.status == Status::bad_request) {
    out += "CLIENT_ERROR ";
  } else if (reply.status == Status::unknown) {
    out += "SERVER_ERROR it may have been done or not: ";
  } else if (reply.why == why_store_is_full) {
    out += "SERVER_ERROR out of memory storing object: ";
  } else {
    out += "SERVER_ERROR not done: ";
  }
  out.append(reply.why).append("\r\n");
}

void format_stored(const ReplyView& reply, int, Bytes& out) {
  if (reply.status == Status::ok) {
    out += "STORED\r\n";
  } else {
    append_failure(reply, out);
  }
}

void format_silent(const ReplyView&, int, Bytes&) {}

}  // namespace

Conversation::Found MemcacheConversation::look(ByteView bytes, Bytes& out) {
  found_ = reader_.look(bytes);
  switch (found_) {
    case Read::partial:
      return Found::partial;
    case Read::binary:
      return Found::broken;  // without a word that its clients would understand
    case Read::endless:
      out += "CLIENT_ERROR line too long\r\n";
      return Found::broken;
    case Read::whole:
      return is_http(reader_.words(bytes)) ? Found::broken : Found::whole;
    default:
      return Found::whole;
  }
}

/// A valid `set`: the store's reply is its answer.
bool MemcacheConversation::is_plain(ByteView bytes, Plain& plain) {
  if (!trusted_ || found_ != Read::whole) {
    return false;
  }
  const std::vector<ByteView>& words = reader_.words(bytes);
  const bool silent = is_silent(words);
  if (words.size() != (silent ? 6U : 5U) || words[0] != "set" || !is_memcache_key(words[1]) ||
      words[3] != "0") {
    return false;
  }
  const auto flags = wire::integer_of<std::uint32_t>(words[2]);
  if (!flags || !wire::integer_of<std::uint32_t>(words[4])) {
    return false;
  }
  plain.command.verb = Verb::put;
  plain.command.key = words[1];
  plain.command.value.clear();
  append_stored(plain.command.value, {.value = reader_.data(bytes), .flags = *flags});
  plain.format = silent ? format_silent : format_stored;
  plain.through_values = false;
  return true;
}

bool MemcacheConversation::read_short(ByteView bytes, wire::ShortRequest& request) const {
  return trusted_ && reader_.is_before_request() && wire::read_short_memcache(bytes, request);
}

void MemcacheConversation::answer_short(const wire::ShortRequest& request,
                                        std::optional<ByteView> found, Bytes& out) {
  if (found) {
    append_memcache_value(out, request.key, {.value = *found}, false);
  }
  out += request.gets ? "END\r\n" : "STORED\r\n";
}

void MemcacheConversation::run(ByteView bytes, Transaction& transaction, Bytes& out) {
  steps_.more = false;
  if (found_ == Read::passed) {
    return;
  }
  words_ = reader_.words(bytes);
  silent_ = is_silent(words_) && found_ == Read::whole;
  if (silent_) {
    words_.pop_back();
  }
  if (found_ == Read::too_long) {
    out += "SERVER_ERROR object too large for cache\r\n";
  } else if (found_ == Read::bad_data) {
    out += "CLIENT_ERROR bad data chunk\r\n";
  } else if (words_.empty()) {
    out += "ERROR\r\n";
  } else if (!trusted_) {
    let_in(words_, reader_.data(bytes), out);
  } else {
    MemcacheCall call{words_, reader_.data(bytes), transaction, out, steps_};
    call_memcache(call);
    leaves_ = call.leaves;
  }
  if (silent_) {
    out.clear();
  }
}

void MemcacheConversation::let_in(const std::vector<ByteView>& words, ByteView data, Bytes& out) {
  if (words[0] != "set") {
    out += "CLIENT_ERROR unauthenticated\r\n";
    return;
  }
  const std::size_t blank = data.find(' ');
  trusted_ = blank != ByteView::npos && same_secret(data.substr(blank + 1), server_.password);
  out += trusted_ ? "STORED\r\n" : "CLIENT_ERROR authentication failure\r\n";
}

bool MemcacheConversation::done() {
  if (leaves_) {
    finish("exit");
  }
  return !steps_.advance();
}

void MemcacheConversation::fail(const ReplyView& reply, Bytes& out) {
  steps_ = {};
  if (!silent_) {
    append_failure(reply, out);
  }
}

}  // namespace kv::commands
