// A conversation in Redis's protocol: MULTI, WATCH and passwords are its own; the commands are
// functions (command_table.h).
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "common/commands/command_table.h"
#include "common/commands/conversation.h"
#include "common/wire/resp.h"

namespace kv::commands {

class RespConversation final : public Conversation {
 public:
  /// Commands between MULTI and EXEC, and their bytes.
  static constexpr std::size_t queue_commands_max = batch_parts_max;
  static constexpr std::size_t queue_bytes_max = batch_bytes_max;
  static constexpr std::size_t watched_max = batch_parts_max;

  /// `server` outlives this.
  RespConversation(const Server& server, Client client, std::size_t answer_bytes_wanted);
  ~RespConversation() override;

 private:
  using Words = std::vector<std::string>;
  struct Queue {
    std::vector<Words> commands;
    std::size_t bytes = 0;
    bool spoiled = false;
    Client client;  // as it was at MULTI
  };
  /// What each key held when it was watched; nothing if it was absent.
  using Watched = std::map<std::string, std::optional<Bytes>, std::less<>>;
  enum class After : std::uint8_t { nothing, begin_queue, end_queue, watch, unwatch, reset };

  Found look(ByteView bytes, Bytes& out) override;
  std::size_t request_bytes() const override { return reader_.bytes(); }
  bool is_plain(ByteView bytes, Plain& plain) override;
  bool read_short(ByteView bytes, wire::ShortRequest& request) const override;
  void answer_short(const wire::ShortRequest& request, std::optional<ByteView> found,
                    Bytes& out) override;
  void run(ByteView bytes, Transaction& transaction, Bytes& out) override;
  bool done() override;
  void fail(const ReplyView& reply, Bytes& out) override;
  void next_request() override;

  void list_client();
  bool run_own(Call& call);
  void enqueue(const Call& call);
  void watch(Call& call);
  void undo_queue();
  void exec(Call& call);
  bool holds_as_watched(Call& call) const;

  const Server& server_;
  Client client_;
  wire::RespReader reader_;
  std::optional<Queue> queue_;
  Watched watched_;
  Watched to_watch_;              // of this run
  After after_ = After::nothing;  // what this run changes once it is done
  Steps steps_;
};

/// The error for an operation that failed, as Redis's clients expect it.
void append_resp_error(const ReplyView& reply, Bytes& out);

}  // namespace kv::commands
