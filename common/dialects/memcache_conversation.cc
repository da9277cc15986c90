#include "common/dialects/memcache_conversation.h"

#include <algorithm>
#include <array>
#include <functional>
#include <span>

#include "common/store/commands/request.h"
#include "common/wire/text/http_request_line.h"

namespace kv::dialects {
namespace {

using Read = MemcacheReader::Found;

/// The version whose commands and answers these are. Libraries choose their requests by it.
constexpr std::string_view memcached_version = "1.6.18";

/// So much of a long line's list of words stays allocated for the next request.
constexpr std::size_t idle_words_max = 256;

/// Whether a command that takes `noreply` has too few or too many words for any of its forms.
/// memcached then answers ERROR before it looks for `noreply`.
bool has_wrong_word_count(const std::vector<ByteView>& words) {
  struct Form {
    ByteView verb;
    std::size_t words_min;
    std::size_t words_max;
  };
  static constexpr std::array<Form, 12> forms{{{"set", 5, 6},
                                               {"add", 5, 6},
                                               {"replace", 5, 6},
                                               {"append", 5, 6},
                                               {"prepend", 5, 6},
                                               {"cas", 6, 7},
                                               {"incr", 3, 4},
                                               {"decr", 3, 4},
                                               {"touch", 3, 4},
                                               {"delete", 2, 4},
                                               {"flush_all", 1, 3},
                                               {"verbosity", 2, 3}}};
  const auto form = std::ranges::find(forms, words[0], &Form::verb);
  return form != forms.end() && (words.size() < form->words_min || words.size() > form->words_max);
}

bool is_flag_of_meta_set(ByteView flag) {
  const ByteView token = flag.substr(1);
  switch (flag.front()) {
    case 'C':
      return wire::memcache_number_of<std::uint64_t>(token).has_value();
    case 'F':
      return wire::memcache_number_of<std::uint32_t>(token).has_value();
    case 'T':
      return wire::memcache_number_of(token).has_value();
    case 'M':
      return token.find_first_of("SEARPsearp") == 0;
    default:
      return flag.find_first_of("bcIkOqs") == 0;
  }
}

/// The key of a valid `set`, or of a valid `ms` in any mode. Nothing for other commands with data.
std::optional<Bytes> key_of_set(const std::vector<ByteView>& words) {
  if (!commands::is_memcache_key(words[1])) {
    return std::nullopt;
  }
  if (words[0] != "ms") {
    const bool is_set = words[0] == "set" && words.size() > 3 &&
                        wire::memcache_number_of<std::uint32_t>(words[2]) &&
                        wire::memcache_number_of(words[3]);
    return is_set ? std::optional{Bytes{words[1]}} : std::nullopt;
  }
  std::string letters;
  for (const ByteView flag : std::span{words}.subspan(3)) {
    if (!is_flag_of_meta_set(flag) || letters.contains(flag.front())) {
      return std::nullopt;
    }
    letters += flag.front();
  }
  return commands::meta_key_of(words);
}

/// stats cachedump SLAB LIMIT: all keys are in slab 1. A limit of 0 is none.
void list_keys(commands::MemcacheCall& call) {
  const auto limit =
      call.size() == 4 ? wire::memcache_number_of<std::size_t>(call[3]) : std::nullopt;
  if (!limit) {
    return call.line(commands::bad_format);
  }
  std::vector<ByteView> keys;
  if (call[2] == "1") {
    keys = call.items.list({.keys_max = Scan::every_key}).keys;
  }
  std::erase_if(keys, std::not_fn(commands::is_memcache_key));
  keys.resize(*limit == 0 ? keys.size() : std::min(*limit, keys.size()));
  for (const ByteView key : keys) {
    call.line("ITEM " + std::string{key} + " [0 b; 0 s]");
  }
  call.line("END");
}

void stats(commands::MemcacheCall& call) {
  if (call.size() > 2 && call[1] == "cachedump") {
    return list_keys(call);
  }
  constexpr std::array<ByteView, 5> topics{"items", "slabs", "sizes", "settings", "conns"};
  if (call.size() > 1 && !std::ranges::contains(topics, call[1])) {
    return call.line(call[1] == "reset" ? "RESET" : "ERROR");
  }
  if (call.size() == 1) {
    const Totals totals = call.items.totals();
    call.line("STAT version " + std::string{memcached_version});
    call.line("STAT time " + std::to_string(call.items.utc_ms() / 1000));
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
  is_first_ = is_silent_ = false;
  if (words_.capacity() > idle_words_max) [[unlikely]] {
    words_ = std::vector<ByteView>{};
  }
}

bool MemcacheConversation::is_builtin(ByteView bytes) {
  if (!trusted_ || found_ != Read::whole) {
    return false;
  }
  const std::vector<ByteView>& words = reader_.words(bytes);
  return !words.empty() && commands::is_memcache_builtin(words[0]) && !has_wrong_word_count(words);
}

bool MemcacheConversation::append_builtin(ByteView bytes, Bytes& out) {
  const std::vector<ByteView>& words = reader_.words(bytes);
  begin_request(out, {.dialect = Dialect::memcache});
  append_words(out, words, reader_.data(bytes));
  return commands::is_memcache_write(words);
}

/// A value that is too long removes the old one: see refuse_value().
void MemcacheConversation::announce_writes(ByteView bytes, Owner& owner) {
  if (!trusted_ || (found_ != Read::whole && found_ != Read::too_long)) {
    return;
  }
  const std::vector<ByteView>& words = reader_.words(bytes);
  if (words.empty() || !commands::is_memcache_write(words) ||
      !commands::is_memcache_builtin(words[0])) {
    return;
  }
  if (words[0].starts_with("gat")) {  // its keys can be too many to copy
    for (std::size_t i = 2; i < words.size(); ++i) {
      owner.write_begins(Verb::update, words[i]);
    }
    return;
  }
  const bool only_erases =
      found_ == Read::too_long || words[0] == "delete" || words[0] == "flush_all";
  const bool only_stores = words[0] == "set" && words.size() > 3 && words[3] == "0";
  std::vector<std::string> keys;
  commands::add_memcache_keys(words, keys);
  for (const std::string& key : keys) {
    owner.write_begins(only_erases ? Verb::erase : only_stores ? Verb::put : Verb::update, key);
  }
}

bool MemcacheConversation::read_short(ByteView bytes, PlainRequest& request) const {
  return trusted_ && reader_.is_before_request() && read_short_memcache(bytes, request);
}

void MemcacheConversation::answer_short(const PlainRequest& request,
                                        const std::optional<ByteView>& found, std::uint32_t flags,
                                        Bytes& out) {
  if (found) {
    commands::append_memcache_value(out, request.key, {.value = *found, .flags = flags});
  }
  out += request.gets ? "END\r\n" : "STORED\r\n";
}

void MemcacheConversation::run(ByteView bytes, commands::Workspace& items, Bytes& out,
                               Owner& /*owner*/) {
  if (found_ == Read::passed) {
    return;
  }
  if (found_ == Read::too_many_keys) {
    out += "CLIENT_ERROR line too long: a get takes up to " +
           std::to_string(memcache_get_line_bytes_max) + " bytes\r\n";
    return;
  }
  words_ = reader_.words(bytes);
  if (words_.empty() || (trusted_ && has_wrong_word_count(words_))) {
    out += "ERROR\r\n";
    return;
  }
  is_silent_ = commands::is_silent(words_);
  words_.resize(words_.size() - (is_silent_ ? 1 : 0));
  if (found_ == Read::too_long) {
    refuse_value(items, out);
  } else if (found_ == Read::bad_length) {
    out.append(commands::bad_format).append("\r\n");
  } else if (found_ == Read::bad_data) {
    out += "CLIENT_ERROR bad data chunk\r\n";
  } else if (!trusted_) {
    let_in(words_, reader_.data(bytes), out);
  } else {
    commands::MemcacheCall call{words_, {}, items, out};
    run_own(call);
  }
  if (is_silent_) {
    out.clear();
  }
}

/// The client wanted to replace the old value, so readers must not get that any more.
void MemcacheConversation::refuse_value(commands::Workspace& items, Bytes& out) {
  const std::optional<Bytes> key = trusted_ ? key_of_set(words_) : std::nullopt;
  if (key && items.get(*key)) {
    items.erase(*key);
  }
  out += "SERVER_ERROR object too large for cache\r\n";
}

/// The commands about the server and the connection.
void MemcacheConversation::run_own(commands::MemcacheCall& call) {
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
  if (!is_silent_) {
    commands::append_memcache_error(reply, out);
  }
}

}  // namespace kv::dialects
