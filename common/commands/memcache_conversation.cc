#include "common/commands/memcache_conversation.h"

#include <algorithm>
#include <array>
#include <functional>

#include "common/kv/builtin/request.h"
#include "common/wire/dialects/http_request_line.h"

namespace kv::commands {
namespace {

using Read = wire::MemcacheReader::Found;

/// The version whose commands and answers these are. Libraries choose their requests by it.
constexpr std::string_view memcached_version = "1.6.18";

/// stats cachedump SLAB LIMIT: all keys are in slab 1. A limit of 0 is none.
void list_keys(MemcacheCall& call) {
  const auto limit =
      call.size() == 4 ? wire::memcache_number_of<std::size_t>(call[3]) : std::nullopt;
  if (!limit) {
    return call.line(bad_format);
  }
  std::vector<ByteView> keys;
  if (call[2] == "1") {
    keys = call.items.list({.keys_most = Scan::every_key}).keys;
  }
  std::erase_if(keys, std::not_fn(is_memcache_key));
  keys.resize(*limit == 0 ? keys.size() : std::min(*limit, keys.size()));
  for (const ByteView key : keys) {
    call.line("ITEM " + std::string{key} + " [0 b; 0 s]");
  }
  call.line("END");
}

void stats(MemcacheCall& call) {
  if (call.size() > 2 && call[1] == "cachedump") {
    return list_keys(call);
  }
  constexpr std::array<ByteView, 5> topics{"items", "slabs", "sizes", "settings", "conns"};
  if (call.size() > 1 && std::ranges::find(topics, call[1]) == topics.end()) {
    return call.line(call[1] == "reset" ? "RESET" : "ERROR");
  }
  if (call.size() == 1) {
    const Totals totals = call.items.totals();
    call.line("STAT version " + std::string{memcached_version});
    call.line("STAT time " + std::to_string(call.items.now_ms() / 1000));
    call.line("STAT curr_items " + std::to_string(totals.keys[0]));
    call.line("STAT bytes " + std::to_string(totals.memory_bytes));
  }
  call.line("END");
}

}  // namespace

Conversation::Found MemcacheConversation::look(ByteView bytes, Bytes& out) {
  found_ = reader_.look(bytes);
  switch (found_) {
    case Read::partial:
      if (!trusted_ && bytes.size() > stranger_bytes_max) {
        out += "CLIENT_ERROR unauthenticated\r\n";
        return Found::broken;
      }
      return Found::partial;
    case Read::binary:
      return Found::broken;  // without a word that its clients would understand
    case Read::endless:
      out += "CLIENT_ERROR line too long\r\n";
      return Found::broken;
    case Read::whole:
      return is_http(reader_.words(bytes)) || (is_first_ && wire::begins_with_http_request(bytes))
                 ? Found::broken
                 : Found::whole;
    default:
      return Found::whole;
  }
}

void MemcacheConversation::next_request() {
  reader_.next();
  is_first_ = false;
}

bool MemcacheConversation::is_builtin(ByteView bytes) {
  if (!trusted_ || found_ != Read::whole) {
    return false;
  }
  const std::vector<ByteView>& words = reader_.words(bytes);
  return !words.empty() && is_memcache_builtin(words[0]);
}

bool MemcacheConversation::append_builtin(ByteView bytes, Bytes& out) {
  words_ = reader_.words(bytes);
  const bool writes = is_memcache_write(words_);
  words_.push_back(reader_.data(bytes));
  begin_request(out, {.dialect = Dialect::memcache});
  append_words(out, words_);
  return writes;
}

bool MemcacheConversation::read_short(ByteView bytes, wire::ShortRequest& request) const {
  return trusted_ && reader_.is_before_request() && wire::read_short_memcache(bytes, request);
}

void MemcacheConversation::answer_short(const wire::ShortRequest& request,
                                        std::optional<ByteView> found, Bytes& out) {
  if (found) {
    append_memcache_value(out, request.key, {.value = *found});
  }
  out += request.gets ? "END\r\n" : "STORED\r\n";
}

void MemcacheConversation::run(ByteView bytes, Workspace& items, Bytes& out, Owner& /*owner*/) {
  if (found_ == Read::passed) {
    return;
  }
  words_ = reader_.words(bytes);
  const bool has_noreply = found_ == Read::whole && is_silent(words_);
  words_.resize(words_.size() - (has_noreply ? 1 : 0));
  if (found_ == Read::too_long) {
    out += "SERVER_ERROR object too large for cache\r\n";
  } else if (found_ == Read::bad_data) {
    out += "CLIENT_ERROR bad data chunk\r\n";
  } else if (words_.empty()) {
    out += "ERROR\r\n";
  } else if (!trusted_) {
    let_in(words_, reader_.data(bytes), out);
  } else {
    MemcacheCall call{words_, {}, items, out};
    run_own(call);
  }
  if (has_noreply) {
    out.clear();
  }
}

/// The commands about the server and the connection.
void MemcacheConversation::run_own(MemcacheCall& call) {
  if (call[0] == "stats") {
    stats(call);
  } else if (call[0] == "version") {
    call.line("VERSION " + std::string{memcached_version});
  } else if (call[0] == "quit") {
    leaves_ = true;
  } else {
    const bool is_valid = call[0] == "verbosity" && call.size() == 2 &&
                          wire::memcache_number_of<unsigned>(call[1]).has_value();
    call.line(is_valid ? "OK" : "ERROR");
  }
}

void MemcacheConversation::let_in(const std::vector<ByteView>& words, ByteView data, Bytes& out) {
  if (words[0] != "set") {
    out += "CLIENT_ERROR unauthenticated\r\n";
    return;
  }
  const std::size_t blank = data.find(' ');
  trusted_ = blank != ByteView::npos && server_.is_password(data.substr(blank + 1));
  out += trusted_ ? "STORED\r\n" : "CLIENT_ERROR authentication failure\r\n";
}

void MemcacheConversation::done() {
  if (leaves_) {
    finish("exit");
  }
}

void MemcacheConversation::fail(const ReplyView& reply, Bytes& out) {
  append_memcache_error(reply, out);
}

}  // namespace kv::commands
