#include "common/store/commands/request.h"

#include <algorithm>
#include <array>

#include "common/core/varint.h"
#include "common/store/commands/call.h"
#include "common/store/commands/memcache_commands.h"

namespace kv::commands {
namespace {

/// Leaves the words without the data, and returns that. Nothing if the request is damaged.
std::optional<ByteView> read_memcache(const Request& request, std::vector<ByteView>& words) {
  ByteView rest = request.commands;
  if (!read_words(rest, words) || words.size() < 2) {
    return std::nullopt;
  }
  const ByteView data = words.back();
  words.pop_back();
  return data;
}

/// A client that does not wait for the answer takes the value as replaced. So a full store erases
/// the old value instead, and no reader gets it.
void erase_if_silent(const Request& request, Workspace& items, std::vector<ByteView>& words,
                     Bytes& answer) {
  read_memcache(request, words);
  if (const std::optional<Bytes> key = silently_replaced_key(words)) {
    items.take_back();
    if (items.get(*key)) {
      items.erase(*key);
    }
    answer.clear();
    append_failure(request, ReplyView::failure(Status::unavailable, FailureReason::store_is_full),
                   answer);
  }
}

void run_memcache(const Request& request, Workspace& items, std::vector<ByteView>& words,
                  Bytes& answer) {
  const std::optional<ByteView> data = read_memcache(request, words);
  if (!data) {
    return;
  }
  const bool has_noreply = is_silent(words);
  words.resize(words.size() - (has_noreply ? 1 : 0));
  MemcacheCall call{words, *data, items, answer};
  call_memcache(call);
  if (has_noreply) {
    answer.clear();
  }
  if (has(items.basis().feature_level, Feature::silent_refusal_erases) && items.overfills())
      [[unlikely]] {
    erase_if_silent(request, items, words, answer);
  }
  items.budget().spend_from_level_2(answer.size() * work_of_an_answer_byte);
}

void run_resp(const Request& request, Workspace& items, std::vector<ByteView>& words,
              Bytes& answer) {
  wire::RespWriter out{answer, static_cast<int>(request.dialect)};
  if (!std::ranges::all_of(request.watched, [&items](const WatchedKey& watched) {
        return items.find(watched.key).is_unchanged_since(watched.version);
      })) {
    return out.null_array();
  }
  if (request.is_multi) {
    out.array(count_commands(request, words));
  }
  for (ByteView rest = request.commands;
       items.budget().answer(answer.size()) && !rest.empty() && read_words(rest, words);) {
    const std::size_t bytes_before = answer.size();
    if (const CommandInfo* const command = builtin_commands().find(words[0])) {
      Call call{words, items, out};
      run(*command, call);
    } else {
      out.error("ERR unknown command");
    }
    items.budget().spend_from_level_2((answer.size() - bytes_before) * work_of_an_answer_byte);
  }
}

/// For a command whose words from `first` on are keys. A copy of a short key takes many times its
/// size. So if they are many, this drops the repeated ones, and makes room for the others.
void prepare_many_keys(std::vector<ByteView>& words, std::ptrdiff_t first,
                       std::vector<std::string>& keys) {
  constexpr std::size_t few_words = 4096;
  if (words.size() > few_words) {
    std::sort(words.begin() + first, words.end());
    words.erase(std::unique(words.begin() + first, words.end()), words.end());
    keys.reserve(keys.size() + words.size());
  }
}

/// Calls `visit` with the stored keys of one of Redis's commands. `command` may be null.
void visit_resp_keys(const CommandInfo* command, const std::vector<ByteView>& words,
                     unsigned database, const auto& visit) {
  if (command == nullptr || command->keys == Keys::every) {
    visit(ByteView{});
    return;
  }
  const auto [first, last, step] = key_positions(command->keys);
  const std::size_t end =
      last < 0 ? words.size() : std::min(words.size(), static_cast<std::size_t>(last) + 1);
  Bytes buffer;
  for (auto i = static_cast<std::size_t>(first); i < end; i += static_cast<std::size_t>(step)) {
    visit(item_key(database, words[i].substr(0, key_bytes_max), buffer));
  }
}

}  // namespace

void run_request(const Request& request, Workspace& items, std::vector<ByteView>& words,
                 Bytes& answer) {
  (request.dialect == Dialect::memcache ? run_memcache : run_resp)(request, items, words, answer);
}

void add_keys(const Request& request, std::vector<ByteView>& words,
              std::vector<std::string>& keys) {
  if (request.dialect == Dialect::memcache) {
    if (read_memcache(request, words)) {
      if (names_many_keys(words[0])) {
        prepare_many_keys(words, 2, keys);  // gat begins with a time
      }
      add_memcache_keys(words, keys);
    }
    return;
  }
  for (const WatchedKey& watched : request.watched) {
    keys.emplace_back(watched.key);
  }
  for (ByteView rest = request.commands; read_words(rest, words);) {
    const CommandInfo* const command = builtin_commands().find(words[0]);
    if (command != nullptr && command->keys == Keys::all) {
      prepare_many_keys(words, 1, keys);
    }
    visit_resp_keys(command, words, request.database,
                    [&](ByteView key) { keys.emplace_back(key); });
  }
}

void visit_keys(const Request& request, std::vector<ByteView>& words,
                const std::function<void(ByteView)>& visit) {
  if (request.dialect == Dialect::memcache) {  // a meta command's key may have to be decoded
    std::vector<std::string> keys;
    add_keys(request, words, keys);
    std::ranges::for_each(keys, visit);
    return;
  }
  for (const WatchedKey& watched : request.watched) {
    visit(watched.key);
  }
  for (ByteView rest = request.commands; read_words(rest, words);) {
    visit_resp_keys(builtin_commands().find(words[0]), words, request.database, visit);
  }
}

void append_failure(const Request& request, const ReplyView& reply, Bytes& out) {
  if (request.dialect != Dialect::memcache) {
    return append_resp_error(reply, out);
  }
  if (std::vector<ByteView> words; !read_memcache(request, words) || !is_silent(words)) {
    append_memcache_error(reply, out);
  }
}

bool append_erasure_after(const Request& request, const ReplyView& reply, bool was_alone,
                          Bytes& requests) {
  std::vector<ByteView> words;
  if ((reply.reason != FailureReason::store_is_full &&
       reply.reason != FailureReason::etcd_is_full) ||
      request.dialect != Dialect::memcache || !read_memcache(request, words)) {
    return false;
  }
  std::optional<Bytes> key = silently_replaced_key(words);
  // A deletion needs no space, so it has failed for the other requests of its program.
  if (!was_alone && words[0] == "delete" && words.size() == 3 && is_silent(words)) {
    key = words[1];
  }
  if (key) {
    Bytes erasure;
    begin_request(erasure, {.dialect = Dialect::memcache});
    append_words(erasure, std::array<ByteView, 3>{"delete", *key, "noreply"}, {});
    write_string(requests, erasure);
  }
  return key.has_value();
}

void append_resp_error(const ReplyView& reply, Bytes& out) {
  wire::RespWriter writer{out};
  const std::string why{reply.why};
  switch (reply.status) {
    case Status::unavailable:
      return writer.error(
          (reply.reason == FailureReason::store_is_full ? "OOM " : "CLUSTERDOWN not done: ") + why);
    case Status::aborted:
    case Status::conflict:
      return writer.error("TRYAGAIN not done: " + why);
    case Status::unknown:
      return writer.error("UNKNOWN it may have been done or not: " + why);
    default:
      return writer.error("ERR " + why);
  }
}

void append_memcache_error(const ReplyView& reply, Bytes& out) {
  if (reply.status == Status::bad_request) {
    out += "CLIENT_ERROR ";
  } else if (reply.status == Status::unknown) {
    out += "SERVER_ERROR it may have been done or not: ";
  } else if (reply.reason == FailureReason::store_is_full) {
    out += "SERVER_ERROR out of memory storing object: ";
  } else {
    out += "SERVER_ERROR not done: ";
  }
  out.append(reply.why).append("\r\n");
}

}  // namespace kv::commands
