#include <algorithm>

#include "common/core/result.h"
#include "common/dialects/command_table.h"
#include "common/dialects/lua/lua_machine.h"
#include "common/dialects/script.h"

namespace kv::dialects {
namespace {

constexpr std::size_t foreseen_keys_max = 256;

LuaMachine& machine_of_this_thread() {
  static thread_local LuaMachine machine;
  return machine;
}

/// Takes what stands before the next `end` from the front.
ByteView take_until(ByteView& text, char end) {
  const ByteView word = text.substr(0, text.find(end));
  text.remove_prefix(std::min(word.size() + 1, text.size()));
  return word;
}

/// The flags besides no-writes are about Redis's kind of cluster and its stale replicas, which
/// don't exist here.
Result<> read_script_flags(ByteView flags, Script& script) {
  constexpr std::array<ByteView, 4> known{"no-writes", "allow-stale", "no-cluster",
                                          "allow-cross-slot-keys"};
  while (!flags.empty()) {
    const ByteView flag = take_until(flags, ',');
    if (!std::ranges::contains(known, flag)) {
      return Error{"ERR Unexpected flag in script shebang: " + std::string{flag}};
    }
    script.may_write = script.may_write && flag != "no-writes";
  }
  return {};
}

/// Reads a first line such as `#!lua flags=no-writes`.
Result<> read_shebang(Script& script) {
  const std::size_t end = script.body.find('\n');
  if (end == ByteView::npos) {
    return Error{"ERR Invalid script shebang"};
  }
  ByteView line = script.body.substr(0, end);
  line.remove_suffix(line.ends_with('\r') ? 1 : 0);
  script.body.remove_prefix(end);  // the lines keep their numbers
  if (const ByteView engine = take_until(line, ' '); engine != "#!lua") {
    return Error{"ERR Unexpected engine in script shebang: " + std::string{engine}};
  }
  Result<> read;
  while (!line.empty() && read) {
    constexpr ByteView flags = "flags=";
    const ByteView option = take_until(line, ' ');
    if (option.starts_with(flags)) {
      read = read_script_flags(option.substr(flags.size()), script);
    } else if (!option.empty()) {
      read = Error{"ERR Unknown lua shebang option: " + std::string{option}};
    }
  }
  return read;
}

/// Nothing: it has answered with an error.
std::optional<Script> script_of(DoorCall& call, ByteView name, ByteView text) {
  Script script{.name = name, .body = text, .may_write = true};
  if (const Result<> read = text.starts_with("#!") ? read_shebang(script) : Result<>{}; !read) {
    call.out.error(read.error().message);
    return std::nullopt;
  }
  return script;
}

/// Only a script that compiles gets a name. False: it has answered with an error, or this run does
/// not count.
bool learn_script(DoorCall& call, ScriptSource source, const std::string& name, ByteView text) {
  if (!find_script(call.items, name)) {
    const std::optional<Script> script = script_of(call, name, text);
    if (!script || call.items.misses() || !machine_of_this_thread().compiles(call, *script)) {
      return false;
    }
  } else if (source == ScriptSource::eval) {
    return true;
  }
  keep_script(call.items, source, name, text);
  return true;
}

/// Also says that the keys will be needed. Nothing: it has answered with an error.
std::optional<std::size_t> read_key_count(DoorCall& call) {
  const std::optional<std::int64_t> count = call.integer(2);
  if (!count) {
    call.out.error(commands::integer_error);
  } else if (*count < 0) {
    call.out.error("ERR Number of keys can't be negative");
  } else if (static_cast<std::size_t>(*count) > call.size() - 3) {
    call.out.error("ERR Number of keys can't be greater than number of args");
  } else {
    const auto keys = static_cast<std::size_t>(*count);
    for (const ByteView key : std::span{call.words}.subspan(3, std::min(keys, foreseen_keys_max))) {
      call.items.foresee(key.substr(0, key_bytes_max));
    }
    return keys;
  }
  return std::nullopt;
}

void evaluate(DoorCall& call, ByteView name, ByteView text, std::size_t key_count) {
  std::optional<Script> script = script_of(call, name, text);
  if (!script) {
    return;
  }
  const bool is_read_only = call.is(0, "eval_ro") || call.is(0, "evalsha_ro");
  if (is_read_only && script->may_write && text.starts_with("#!")) {
    return call.out.error("ERR Can not execute a script with write flag using *_ro command.");
  }
  script->may_write = script->may_write && !is_read_only;
  script->key_count = key_count;
  const unsigned database = call.client.database;
  machine_of_this_thread().run(call, *script);
  call.client.database = database;  // a script's SELECT is its own
  call.items.select(database);
}

void eval(DoorCall& call) {
  const std::optional<std::size_t> key_count = read_key_count(call);
  const std::string name = sha1_of(call[1]);
  if (key_count && learn_script(call, ScriptSource::eval, name, call[1])) {
    evaluate(call, name, call[1], *key_count);
  }
}

void evalsha(DoorCall& call) {
  const std::optional<std::size_t> key_count = read_key_count(call);
  if (!key_count) {
    return;
  }
  const std::string name = commands::in_small_letters(call[1]);
  const std::optional<ByteView> text = find_script(call.items, name);
  if (!text) {
    return call.out.error("NOSCRIPT No matching script. Please use EVAL.");
  }
  evaluate(call, name, *text, *key_count);
}

void script_load(DoorCall& call) {
  if (call[2].size() > value_bytes_max) {
    return call.out.error("ERR a script of more than 1048576 bytes is not kept: use EVAL");
  }
  if (const std::string name = sha1_of(call[2]);
      learn_script(call, ScriptSource::load, name, call[2])) {
    call.out.bulk(name);
  }
}

void script_exists(DoorCall& call) {
  call.out.array(call.size() - 2);
  for (std::size_t i = 2; i < call.size(); ++i) {
    call.out.integer(find_script(call.items, commands::in_small_letters(call[i])) ? 1 : 0);
  }
}

void script_flush(DoorCall& call) {
  if (call.size() > 3) {
    return call.out.error(commands::syntax_error);
  }
  call.items.flush(all_scripts);
  call.out.ok();
}

/// A script ends by itself when its budget does.
void script_kill(DoorCall& call) {
  call.out.error("NOTBUSY No scripts in execution right now.");
}

}  // namespace

std::vector<commands::CommandInfo> script_commands() {
  using enum commands::Access;
  return {
      {"eval", -3, at_door<eval>, script, commands::Keys::counted},
      {"evalsha", -3, at_door<evalsha>, script, commands::Keys::counted},
      {"eval_ro", -3, at_door<eval>, script, commands::Keys::counted},
      {"evalsha_ro", -3, at_door<evalsha>, script, commands::Keys::counted},
      {"script", -2, nullptr, server},
      {"script|exists", -3, at_door<script_exists>, connection},
      {"script|flush", -2, at_door<script_flush>, connection, commands::Keys::none,
       commands::flush_options},
      {"script|help", 2, help, server},
      {"script|kill", 2, at_door<script_kill>, connection},
      {"script|load", 3, at_door<script_load>, connection},
  };
}

}  // namespace kv::dialects
