#include "common/dialects/jobs/door_request.h"

#include <algorithm>

#include "common/core/hash.h"
#include "common/core/number_text.h"

namespace kv::dialects {
namespace {

/// The Runner learns further keys from a job's writes.
constexpr std::size_t described_keys_max = 256;

/// The changes of earlier jobs of this run have no revisions yet.
bool is_unchanged(const WatchedKey& watched, commands::Workspace& items) {
  items.find(watched.key);  // erases it if it has expired
  return !items.has_changed(watched.key) &&
         items.peek(watched.key).is_unchanged_since(watched.version);
}

}  // namespace

bool may_be_pipelined(const commands::CommandInfo& command) {
  if (command.access == commands::Access::server ||
      command.access == commands::Access::connection) {
    return command.name == "ping" || command.name == "echo" || command.name == "time";
  }
  return !reads_revision(command);
}

void describe_command(const commands::CommandInfo& command, const std::vector<ByteView>& words,
                      Job& job) {
  std::size_t first = 1;
  std::size_t count = command.access == commands::Access::writes ? 1 : 0;
  job.is_eval = command.access == commands::Access::script && words.size() >= 3;
  if (job.is_eval) {
    job.script = hash_of(words[1]);
    first = 3;
    count = wire::integer_of<std::size_t>(words[2]).value_or(0);
  }
  count = std::min({count, words.size() - first, described_keys_max - job.keys.size()});
  for (const ByteView key : std::span{words}.subspan(first, count)) {
    job.keys.push_back(item_key(job.database, key.substr(0, key_bytes_max)));
  }
}

bool describe_request(const Request& request, Job& job) {
  job.database = request.database;
  job.seed = request.seed;
  job.may_share = true;
  std::vector<ByteView> words;
  for (ByteView rest = request.commands; read_words(rest, words);) {
    const commands::CommandInfo& command = *command_of(words);
    if (job.is_builtin && (command.keys == commands::Keys::every || reads_revision(command))) {
      return false;
    }
    describe_command(command, words, job);
  }
  job.is_eval = job.is_eval && !request.is_multi;
  return true;
}

void run_at_door(const Request& request, commands::Workspace& items, Bytes& answer, Client& client,
                 const Server& server) {
  wire::RespWriter out{answer, static_cast<int>(request.dialect)};
  bool holds = true;
  for (const WatchedKey& watched : request.watched) {  // all of them, so that one fetch is enough
    holds = is_unchanged(watched, items) && holds;
  }
  if (!holds) {
    return out.null_array();
  }
  std::vector<ByteView> words;
  if (request.is_multi) {
    out.array(count_commands(request, words));
  }
  for (ByteView rest = request.commands;
       items.budget().answer(answer.size()) && read_words(rest, words);) {
    DoorCall each{{words, items, out}, client, server};
    if (each.is(0, "unwatch")) {
      out.ok();
    } else {
      call(each);
    }
  }
}

}  // namespace kv::dialects
