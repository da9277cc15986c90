// A conversation in memcached's text protocol, its meta commands included.
#pragma once

#include "common/dialects/command_table.h"
#include "common/dialects/conversation.h"
#include "common/dialects/parsers/memcache.h"
#include "common/store/commands/memcache_commands.h"

namespace kv::dialects {

class MemcacheConversation final : public Conversation {
 public:
  /// `server` outlives this. With a password the first command must be a `set` of any key, whose
  /// data is a user's name, a blank and the password, as memcached itself has it.
  explicit MemcacheConversation(const Server& server)
      : server_(server), trusted_(server.password.empty()) {}

  /// Of an incomplete request before the password.
  static constexpr std::size_t stranger_bytes_max = 66 * 1024;

  bool is_stranger() const override { return !trusted_; }

  Bytes memory_error(std::string_view why) const override {
    return "SERVER_ERROR out of memory: " + Bytes{why} + "\r\n";
  }

 private:
  Found look(ByteView bytes, Bytes& out) override;
  std::size_t request_bytes() const override { return reader_.bytes(); }
  void next_request() override;
  bool is_builtin(ByteView bytes) override;
  bool append_builtin(ByteView bytes, Bytes& out) override;
  void announce_writes(ByteView bytes, Owner& owner) override;
  void run(ByteView bytes, commands::Workspace& items, Bytes& out, Owner& owner) override;
  void done() override;
  void fail(const ReplyView& reply, Bytes& out) override;
  bool read_short(ByteView bytes, PlainRequest& request) const override;
  void answer_short(const PlainRequest& request, const std::optional<ByteView>& found,
                    std::uint32_t flags, Bytes& out) override;

  void run_own(commands::MemcacheCall& call);
  void refuse_value(commands::Workspace& items, Bytes& out);
  void let_in(const std::vector<ByteView>& words, ByteView data, Bytes& out);

  const Server& server_;
  MemcacheReader reader_;
  MemcacheReader::Found found_ = MemcacheReader::Found::partial;
  std::vector<ByteView> words_;  // kept for its capacity
  bool trusted_;
  bool is_silent_ = false;  // the request of this job has `noreply`
  bool leaves_ = false;
  bool is_first_ = true;
};

}  // namespace kv::dialects
