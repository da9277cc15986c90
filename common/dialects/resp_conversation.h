// A conversation in Redis's protocol: MULTI, WATCH and passwords are its own; the commands are
// functions (command_table.h).
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "common/dialects/command_table.h"
#include "common/dialects/conversation.h"
#include "common/dialects/parsers/resp.h"
#include "common/store/commands/request.h"

namespace kv::dialects {

class Listener;

class RespConversation final : public Conversation {
 public:
  /// Of the commands between MULTI and EXEC. Each word counts word_overhead_bytes more.
  static constexpr std::size_t queue_bytes_max = program_bytes_max;
  /// Of the keys that are watched, counted in the same way.
  static constexpr std::size_t watched_bytes_max = 512 * 1024;
  static constexpr std::size_t word_overhead_bytes = 16;

  /// `server` outlives this.
  RespConversation(const Server& server, Client client);
  ~RespConversation() override;

  std::size_t queued_bytes() const override {
    return Conversation::queued_bytes() + watched_bytes_ + (queue_ ? queue_->bytes : 0);
  }
  Bytes memory_error(std::string_view why) const override { return "-OOM " + Bytes{why} + "\r\n"; }
  bool is_stranger() const override { return !client_.trusted; }
  bool is_listening() const override { return listener_ != nullptr; }

 private:
  struct Queue {
    Bytes commands;  // see append_words()
    std::size_t count = 0;
    std::size_t bytes = 0;
    bool is_builtin = true;        // all of them are
    bool may_be_pipelined = true;  // the same
    bool reads_revision = false;
    bool writes = false;
    bool spoiled = false;
    Client client;  // as it was at MULTI
  };
  /// For each stored key: its version (see Found) when it was watched.
  using Watched = std::map<std::string, std::uint64_t, std::less<>>;
  enum class After : std::uint8_t { nothing, begin_queue, end_queue, watch, unwatch, reset, quit };

  Found look(ByteView bytes, Bytes& out) override;
  std::size_t request_bytes() const override { return reader_.bytes(); }
  std::size_t skip(std::size_t bytes) override { return reader_.skip(bytes); }
  void next_request() override;
  bool is_builtin(ByteView bytes) override;
  bool append_builtin(ByteView bytes, Bytes& out) override;
  void announce_writes(ByteView bytes, Owner& owner) override;
  bool is_pipelined_job(ByteView bytes) override;
  bool make_job(const Request& request, Job& job) override;
  bool may_run_ahead(ByteView bytes) override;
  void describe(ByteView bytes, Job& job) override;
  void run(ByteView bytes, commands::Workspace& items, Bytes& out, Owner& owner) override;
  void done() override;
  void fail(const ReplyView& reply, Bytes& out) override;
  bool read_short(ByteView bytes, PlainRequest& request) const override;
  void answer_short(const PlainRequest& request, const std::optional<ByteView>& found,
                    std::uint32_t flags, Bytes& out) override;
  Listening listen(Bytes& out, Owner& owner, Urgency urgency) override;

  std::uint64_t seed() const;
  bool may_be_queued(const std::vector<ByteView>& words) const;
  Request multi_request() const;
  void refuse_long_request(Bytes& out);
  void list_client();
  void publish_activity() const;
  bool is_confined() const;
  bool run_listener(DoorCall& call, Owner& owner);
  bool run_own(DoorCall& call);
  void enqueue(DoorCall& call);
  void watch(commands::Call& call);
  void end_queue();
  void undo_queue();
  void exec(DoorCall& call);

  const Server& server_;
  Client client_;
  RespReader reader_;
  const commands::CommandInfo* command_ = nullptr;  // from is_builtin() or is_pipelined_job()
  std::unique_ptr<Queue> queue_;
  std::unique_ptr<Listener> listener_;  // while the client waits for changes
  Watched watched_;
  std::size_t watched_bytes_ = 0;
  Watched to_watch_;              // of this run
  After after_ = After::nothing;  // what this run changes once it is done
};

}  // namespace kv::dialects
