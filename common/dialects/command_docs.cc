// COMMAND DOCS: the group, the summary and the arguments of each command.
#include <algorithm>
#include <array>
#include <map>
#include <span>

#include "common/dialects/command_table.h"

namespace kv::dialects {
namespace {

/// In `syntax`, capitals are typed as they are, [a] is optional, (a b) groups, `a | b` is a choice,
/// and `...` repeats what it follows.
struct CommandDoc {
  std::string_view name;
  std::string_view syntax;
  std::string_view summary;
};

struct DocGroup {
  std::string_view name;  // as in Redis
  std::span<const CommandDoc> commands;
};

constexpr auto string_docs = std::to_array<CommandDoc>({
    {"append", "key value", "Adds bytes to the end of a string."},
    {"decr", "key", "Subtracts 1 from a number."},
    {"decrby", "key amount", "Subtracts an integer from a number."},
    {"get", "key", "Reads a string."},
    {"getdel", "key", "Reads a string and deletes it."},
    {"getex",
     "key [EX seconds | PX milliseconds | EXAT unix-seconds | PXAT unix-milliseconds | "
     "PERSIST]",
     "Reads a string and sets its expiry."},
    {"getrange", "key start end", "Reads a part of a string."},
    {"getset", "key value", "Writes a string and returns the old one."},
    {"incr", "key", "Adds 1 to a number."},
    {"incrby", "key amount", "Adds an integer to a number."},
    {"incrbyfloat", "key decimal", "Adds a decimal to a number."},
    {"mget", "key...", "Reads several strings."},
    {"mset", "(key value)...", "Writes several strings."},
    {"msetnx", "(key value)...", "Writes several strings if all keys are absent."},
    {"psetex", "key milliseconds value", "Writes a string that expires."},
    {"set",
     "key value [NX | XX] [GET] [EX seconds | PX milliseconds | EXAT unix-seconds | PXAT "
     "unix-milliseconds | KEEPTTL]",
     "Writes a string."},
    {"setex", "key seconds value", "Writes a string that expires."},
    {"setnx", "key value", "Writes a string if the key is absent."},
    {"setrange", "key offset value", "Overwrites a part of a string."},
    {"strlen", "key", "Gives the length of a string."},
    {"substr", "key start end", "Reads a part of a string."},
});

constexpr auto hash_docs = std::to_array<CommandDoc>({
    {"hdel", "key field...", "Deletes fields."},
    {"hexists", "key field", "Tells whether a field exists."},
    {"hget", "key field", "Reads a field."},
    {"hgetall", "key", "Reads all fields with their values."},
    {"hincrby", "key field amount", "Adds an integer to a field."},
    {"hincrbyfloat", "key field decimal", "Adds a decimal to a field."},
    {"hkeys", "key", "Lists the fields."},
    {"hlen", "key", "Counts the fields."},
    {"hmget", "key field...", "Reads several fields."},
    {"hmset", "key (field value)...", "Writes fields."},
    {"hscan", "key cursor [MATCH pattern] [COUNT count]", "Reads a page of fields."},
    {"hset", "key (field value)...", "Writes fields, and counts the new ones."},
    {"hsetnx", "key field value", "Writes a field if it is absent."},
    {"hstrlen", "key field", "Gives the length of a field's value."},
    {"hvals", "key", "Lists the values."},
});

constexpr auto set_docs = std::to_array<CommandDoc>({
    {"sadd", "key member...", "Adds members."},
    {"scard", "key", "Counts the members."},
    {"sdiff", "key...", "Lists the members that only the first set has."},
    {"sdiffstore", "destination key...", "Stores the result of SDIFF."},
    {"sinter", "key...", "Lists the members that all sets have."},
    {"sinterstore", "destination key...", "Stores the result of SINTER."},
    {"sismember", "key member", "Tells whether a member exists."},
    {"smembers", "key", "Lists the members."},
    {"smismember", "key member...", "Tells which members exist."},
    {"smove", "source destination member", "Moves a member to another set."},
    {"spop", "key [count]", "Removes random members, and returns them."},
    {"srandmember", "key [count]", "Draws random members."},
    {"srem", "key member...", "Removes members."},
    {"sscan", "key cursor [MATCH pattern] [COUNT count]", "Reads a page of members."},
    {"sunion", "key...", "Lists the members that any set has."},
    {"sunionstore", "destination key...", "Stores the result of SUNION."},
});

constexpr auto sorted_set_docs = std::to_array<CommandDoc>({
    {"zadd", "key [NX | XX] [GT | LT] [CH] [INCR] (score member)...",
     "Adds members, or changes their scores."},
    {"zcard", "key", "Counts the members."},
    {"zcount", "key min max", "Counts the members in a range of scores."},
    {"zincrby", "key decimal member", "Adds to a member's score."},
    {"zlexcount", "key min max", "Counts the members in a range of names."},
    {"zmscore", "key member...", "Reads several scores."},
    {"zpopmax", "key [count]", "Removes the highest members, and returns them."},
    {"zpopmin", "key [count]", "Removes the lowest members, and returns them."},
    {"zrange", "key from to [BYSCORE | BYLEX] [REV] [LIMIT offset count] [WITHSCORES]",
     "Reads a range of ranks, scores or names."},
    {"zrangebylex", "key min max [LIMIT offset count]", "Reads a range of names."},
    {"zrangebyscore", "key min max [WITHSCORES] [LIMIT offset count]", "Reads a range of scores."},
    {"zrank", "key member", "Counts the members below this one."},
    {"zrem", "key member...", "Removes members."},
    {"zremrangebylex", "key min max", "Removes a range of names."},
    {"zremrangebyrank", "key start stop", "Removes a range of ranks."},
    {"zremrangebyscore", "key min max", "Removes a range of scores."},
    {"zrevrange", "key start stop [WITHSCORES]", "Reads a range of ranks, highest first."},
    {"zrevrangebylex", "key max min [LIMIT offset count]",
     "Reads a range of names, highest first."},
    {"zrevrangebyscore", "key max min [WITHSCORES] [LIMIT offset count]",
     "Reads a range of scores, highest first."},
    {"zrevrank", "key member", "Counts the members above this one."},
    {"zscan", "key cursor [MATCH pattern] [COUNT count]",
     "Reads a page of members with their scores."},
    {"zscore", "key member", "Reads a member's score."},
});

constexpr auto generic_docs = std::to_array<CommandDoc>({
    {"changes", "key [PREFIX] [AFTER position] [COUNT count] [BLOCK milliseconds]",
     "Waits for the changes of a key or a prefix."},
    {"del", "key...", "Deletes keys."},
    {"exists", "key...", "Counts the keys that exist."},
    {"expire", "key seconds [NX | XX | GT | LT]", "Sets how long a key lives."},
    {"expireat", "key unix-seconds [NX | XX | GT | LT]", "Sets when a key expires."},
    {"expiretime", "key", "Tells when a key expires, in seconds."},
    {"keys", "pattern", "Lists the keys that fit a pattern."},
    {"object", "", "Tells how a key is stored."},
    {"object|encoding", "key", "Names the nearest of Redis's encodings."},
    {"object|flags", "key", "Gives the flags that a client of memcached has stored."},
    {"object|freq", "key", "Fails: the store does not count reads."},
    {"object|idletime", "key", "Fails: the store keeps no time of the last read."},
    {"object|refcount", "key", "Gives 1: keys share no values."},
    {"persist", "key", "Removes a key's expiry."},
    {"pexpire", "key milliseconds [NX | XX | GT | LT]", "Sets how long a key lives."},
    {"pexpireat", "key unix-milliseconds [NX | XX | GT | LT]", "Sets when a key expires."},
    {"pexpiretime", "key", "Tells when a key expires, in milliseconds."},
    {"pttl", "key", "Tells how many milliseconds a key has left."},
    {"randomkey", "", "Draws a random key."},
    {"rename", "key newkey", "Renames a key."},
    {"renamenx", "key newkey", "Renames a key if the new one is absent."},
    {"revision", "key", "Gives a number that rises with every change of a key."},
    {"scan", "cursor [MATCH pattern] [COUNT count] [TYPE type]", "Reads a page of keys."},
    {"touch", "key...", "Counts the keys that exist."},
    {"ttl", "key", "Tells how many seconds a key has left."},
    {"type", "key", "Tells what a key holds."},
    {"unlink", "key...", "Deletes keys."},
});

constexpr auto pubsub_docs = std::to_array<CommandDoc>({
    {"psubscribe", "pattern...", "Subscribes to the channels that fit patterns."},
    {"publish", "channel message", "Sends a message to the subscribers at all replicas."},
    {"pubsub", "", "Tells about this server's subscriptions."},
    {"pubsub|channels", "[pattern]", "Lists the channels that have subscribers."},
    {"pubsub|numpat", "", "Counts the patterns that have subscribers."},
    {"pubsub|numsub", "[channel]...", "Counts the subscribers of channels."},
    {"punsubscribe", "[pattern]...", "Ends subscriptions to patterns."},
    {"subscribe", "channel...", "Subscribes to channels."},
    {"unsubscribe", "[channel]...", "Ends subscriptions to channels."},
});

constexpr auto transactions_docs = std::to_array<CommandDoc>({
    {"discard", "", "Drops the commands since MULTI."},
    {"exec", "", "Executes the commands since MULTI at one moment."},
    {"multi", "", "Begins a transaction."},
    {"unwatch", "", "Forgets the watched keys."},
    {"watch", "key...", "Makes EXEC fail if one of these keys changes."},
});

constexpr auto scripting_docs = std::to_array<CommandDoc>({
    {"eval", "script numkeys [key]... [arg]...", "Runs a Lua script."},
    {"eval_ro", "script numkeys [key]... [arg]...", "Runs a Lua script that only reads."},
    {"evalsha", "sha1 numkeys [key]... [arg]...", "Runs a stored script."},
    {"evalsha_ro", "sha1 numkeys [key]... [arg]...", "Runs a stored script that only reads."},
    {"script", "", "Manages the stored scripts."},
    {"script|exists", "sha1...", "Tells which scripts are stored."},
    {"script|flush", "[ASYNC | SYNC]", "Deletes all scripts."},
    {"script|kill", "", "Fails: a script ends at its limits."},
    {"script|load", "script", "Stores a script."},
});

constexpr auto connection_docs = std::to_array<CommandDoc>({
    {"auth", "[username] password", "Gives the password."},
    {"client", "", "Tells about connections, and names this one."},
    {"client|getname", "", "Gives this connection's name."},
    {"client|getredir", "", "Gives -1: tracking is off."},
    {"client|id", "", "Gives this connection's number."},
    {"client|info", "", "Describes this connection."},
    {"client|list", "[TYPE type | ID id...]", "Describes the Redis clients of this server."},
    {"client|reply", "ON", "Confirms that every request gets an answer."},
    {"client|setinfo", "(LIB-NAME name | LIB-VER version)", "Names the client's library."},
    {"client|setname", "name", "Names this connection."},
    {"client|tracking", "OFF", "Confirms that tracking is off."},
    {"client|trackinginfo", "", "Tells that tracking is off."},
    {"echo", "message", "Returns the message."},
    {"hello", "[protover [AUTH username password] [SETNAME name]]",
     "Chooses the protocol, and describes the server."},
    {"ping", "[message]", "Tests whether this server serves."},
    {"quit", "", "Closes the connection."},
    {"reset", "", "Makes the connection like a new one."},
    {"select", "index", "Chooses a database."},
});

constexpr auto server_docs = std::to_array<CommandDoc>({
    {"acl", "", "Tells about the user."},
    {"acl|whoami", "", "Gives the only user's name."},
    {"cluster", "subcommand", "Fails: every replica has all keys."},
    {"command", "", "Describes all commands."},
    {"command|count", "", "Counts the commands."},
    {"command|docs", "[name]...", "Gives the summaries and arguments of commands."},
    {"command|getkeys", "command arg...", "Finds the keys in a request."},
    {"command|info", "[name]...", "Describes commands."},
    {"command|list", "[FILTERBY (MODULE name | PATTERN pattern)]", "Lists the commands."},
    {"config", "", "Reads and changes settings."},
    {"config|get", "pattern...", "Reads settings."},
    {"config|resetstat", "", "Sets the totals of INFO to 0."},
    {"config|set", "name value", "Changes notify-keyspace-events."},
    {"dbsize", "", "Counts the keys of this database."},
    {"flushall", "[ASYNC | SYNC]", "Deletes the keys of all databases."},
    {"flushdb", "[ASYNC | SYNC]", "Deletes the keys of this database."},
    {"info", "[section]...", "Gives the server's state and statistics."},
    {"lastsave", "", "Gives the time of the server's start."},
    {"memory", "", "Tells about the store's memory."},
    {"memory|stats", "", "Gives the size of the store."},
    {"memory|usage", "key [SAMPLES count]", "Gives the size of a key with its content."},
    {"module", "", "Tells about modules."},
    {"module|list", "", "Gives an empty list."},
    {"role", "", "Tells whether this server takes writes."},
    {"time", "", "Gives the time of day by which keys expire."},
});

constexpr auto sentinel_docs = std::to_array<CommandDoc>({
    {"sentinel", "", "Helps a client to find a healthy replica."},
    {"sentinel|ckquorum", "name", "Checks that a replica takes writes."},
    {"sentinel|get-master-addr-by-name", "name", "Names a replica that takes writes."},
    {"sentinel|master", "name", "Describes a replica that takes writes."},
    {"sentinel|masters", "", "Describes a replica that takes writes, in a list."},
    {"sentinel|myid", "", "Gives this server's ID as a sentinel."},
    {"sentinel|replicas", "name", "Lists this server if it serves only reads."},
    {"sentinel|sentinels", "name", "Lists the other replicas."},
    {"sentinel|slaves", "name", "Lists this server if it serves only reads."},
});

constexpr auto doc_groups = std::to_array<DocGroup>({
    {"string", string_docs},
    {"hash", hash_docs},
    {"set", set_docs},
    {"sorted-set", sorted_set_docs},
    {"generic", generic_docs},
    {"pubsub", pubsub_docs},
    {"transactions", transactions_docs},
    {"scripting", scripting_docs},
    {"connection", connection_docs},
    {"server", server_docs},
    {"sentinel", sentinel_docs},
});

/// In the form of Redis's answer.
struct DocArgument {
  std::string name;
  std::string_view type;
  std::string_view token{};  // the word that is typed before it
  bool is_optional = false;
  bool is_repeated = false;
  std::vector<DocArgument> parts{};  // of a `block` or a `oneof`
};

std::string_view type_of_argument(std::string_view name) {
  constexpr std::array<std::string_view, 4> keys{"key", "newkey", "source", "destination"};
  constexpr std::array<std::string_view, 13> integers{
      "amount",  "count",  "cursor",   "end",     "id",    "index", "milliseconds",
      "numkeys", "offset", "protover", "seconds", "start", "stop"};
  if (std::ranges::contains(keys, name)) {
    return "key";
  }
  if (std::ranges::contains(integers, name)) {
    return "integer";
  }
  if (name.starts_with("unix-")) {
    return "unix-time";
  }
  if (name == "score" || name == "decimal") {
    return "double";
  }
  return name == "pattern" ? "pattern" : "string";
}

/// Reads CommandDoc::syntax.
class SyntaxReader {
 public:
  explicit SyntaxReader(std::string_view syntax) : rest_(syntax) {}

  /// Up to the end of the syntax, of a bracket, or of an alternative.
  std::vector<DocArgument> sequence() {
    std::vector<DocArgument> arguments;
    while (!rest_.empty() && rest_.find_first_of("])|") != 0) {
      arguments.push_back(argument());
      skip(" ");
    }
    return arguments;
  }

 private:
  bool skip(std::string_view text) {
    const bool is_there = rest_.starts_with(text);
    rest_.remove_prefix(is_there ? text.size() : 0);
    return is_there;
  }

  DocArgument argument() {
    const bool is_optional = skip("[");
    DocArgument read = is_optional || skip("(") ? bracket() : word();
    read.is_optional = is_optional;
    read.is_repeated = skip("...");
    return read;
  }

  DocArgument word() {
    const std::string_view text = rest_.substr(0, rest_.find_first_of(" ])."));
    rest_.remove_prefix(text.size());
    const std::string name = commands::in_small_letters(text);
    return name == text ? DocArgument{.name = name, .type = type_of_argument(name)}
                        : DocArgument{.name = name, .type = "pure-token", .token = text};
  }

  DocArgument bracket() {
    std::vector<DocArgument> choices{joined(sequence())};
    while (skip("| ")) {
      choices.push_back(joined(sequence()));
    }
    rest_.remove_prefix(1);
    return choices.size() == 1 ? choices[0]
                               : DocArgument{.name = "choice", .type = "oneof", .parts = choices};
  }

  /// A leading word in capitals becomes the token of the rest.
  static DocArgument joined(std::vector<DocArgument> parts) {
    std::string_view token;
    if (parts.size() > 1 && parts[0].type == "pure-token") {
      token = parts[0].token;
      parts.erase(parts.begin());
    }
    DocArgument whole = parts.size() == 1
                            ? parts[0]
                            : DocArgument{.name = "group", .type = "block", .parts = parts};
    whole.token = token.empty() ? whole.token : token;
    return whole;
  }

  std::string_view rest_;
};

void write_text_field(wire::RespWriter& out, std::string_view name, std::string_view value) {
  out.bulk(name);
  out.bulk(value);
}

void write_arguments(wire::RespWriter& out, const std::vector<DocArgument>& arguments) {
  out.bulk("arguments");
  out.array(arguments.size());
  for (const DocArgument& argument : arguments) {
    const std::size_t flags = (argument.is_optional ? 1U : 0U) + (argument.is_repeated ? 1U : 0U);
    out.map(2U + (argument.token.empty() ? 0U : 1U) + (flags == 0 ? 0U : 1U) +
            (argument.parts.empty() ? 0U : 1U));
    write_text_field(out, "name", argument.name);
    write_text_field(out, "type", argument.type);
    if (!argument.token.empty()) {
      write_text_field(out, "token", argument.token);
    }
    if (flags > 0) {
      out.bulk("flags");
      out.set(flags);
    }
    if (argument.is_optional) {
      out.simple("optional");
    }
    if (argument.is_repeated) {
      out.simple("multiple");
    }
    if (!argument.parts.empty()) {
      write_arguments(out, argument.parts);
    }
  }
}

/// To look up, parse and write the documentation takes so many units for a byte of the answer.
constexpr std::size_t work_of_a_doc_byte = 8;

struct GroupedDoc {
  std::string_view group;
  CommandDoc doc;
};

/// The command is in the table. A test makes sure that it has its row here.
GroupedDoc doc_of(std::string_view name) {
  if (name.ends_with("|help")) {
    return {doc_of(name.substr(0, name.find('|'))).group, {name, "", "Lists the subcommands."}};
  }
  for (const DocGroup& group : doc_groups) {
    const auto found = std::ranges::find(group.commands, name, &CommandDoc::name);
    if (found != group.commands.end()) {
      return {group.name, *found};
    }
  }
  return {};
}

void write_doc(wire::RespWriter& out, const commands::CommandInfo& command) {
  const auto [group, doc] = doc_of(command.name);
  const std::vector<const commands::CommandInfo*> subcommands = subcommands_of(command.name);
  out.bulk(command.name);
  out.map(2U + (doc.syntax.empty() ? 0U : 1U) + (subcommands.empty() ? 0U : 1U));
  write_text_field(out, "summary", doc.summary);
  write_text_field(out, "group", group);
  if (!doc.syntax.empty()) {
    write_arguments(out, SyntaxReader{doc.syntax}.sequence());
  }
  if (!subcommands.empty()) {
    out.bulk("subcommands");
    out.map(subcommands.size());
    for (const commands::CommandInfo* const subcommand : subcommands) {
      write_doc(out, *subcommand);
    }
  }
}

}  // namespace

void command_docs(commands::Call& call) {
  std::map<std::string_view, const commands::CommandInfo*> asked;
  for (std::size_t i = 2; i < call.size(); ++i) {
    if (const commands::CommandInfo* const command = command_named(call[i])) {
      asked.emplace(command->name, command);
    }
  }
  for (const commands::CommandInfo& command : all_commands()) {
    if (call.size() == 2 && !command.name.contains('|')) {
      asked.emplace(command.name, &command);
    }
  }
  call.out.map(asked.size());
  const std::size_t before = call.out.out().size();
  for (const auto& [name, command] : asked) {
    write_doc(call.out, *command);
  }
  call.items.budget().spend(work_of_a_doc_byte * (call.out.out().size() - before));
}

}  // namespace kv::dialects
