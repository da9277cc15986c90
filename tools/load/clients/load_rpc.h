// RPC clients: the real client with its typed calls. Each has one connection and up to `depth`
// calls in flight. A new call starts when one ends.
#pragma once

#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "common/core/random.h"
#include "common/core/result.h"
#include "common/kv/command.h"
#include "phase2_rpc/client/rpc_client.h"
#include "phase2_rpc/kv_methods.h"
#include "tools/load/load_pacer.h"
#include "tools/load/load_plan.h"

namespace kv::load {

class RpcLoad final : public Load {
 public:
  explicit RpcLoad(const Plan& plan);
  ~RpcLoad() override;

  Result<> connect_all();
  Outcome fill() override;
  Outcome run() override;

 private:
  /// The buffers of one call in flight.
  struct Slot {
    RpcLoad* load;
    std::uint32_t client;
    std::uint64_t key = 0;
    std::uint64_t sequence = 0;
    bool get = false;
    Moment due;
    rpc::Get ask_get;  // the strings keep their capacity
    rpc::Put ask_put;
  };

  std::unique_ptr<rpc::RpcClient> make_client(std::uint32_t number) const;
  Outcome play(const Pacer::Plan& pace, std::uint32_t depth);
  void start_idle(Moment now);
  bool start_one(Slot& slot, Moment now);
  void on_done(Slot& slot, const rpc::CallResult& result, const std::optional<Reply>& reply);
  void judge(const Slot& slot, const rpc::CallResult& result, const std::optional<Reply>& reply);
  bool is_done(Moment now);
  void report_progress(Moment begun);
  Nanoseconds wait_max(Moment now) const;
  const rpc::Metadata& metadata_of(std::uint32_t client);
  void renew_session(const Slot& slot);
  ByteView value_of(std::uint64_t key) const;

  Plan plan_;
  Duration call_timeout_;
  std::string run_;  // part of every ID, so that no request looks like a retry from another run
  Bytes noise_;      // values are pieces of it
  Random random_;
  std::shared_ptr<rpc::RpcLoop> loop_;
  std::vector<std::unique_ptr<rpc::RpcClient>> clients_;
  std::vector<rpc::Metadata> metadata_;    // for each client
  std::vector<std::uint64_t> renewed_at_;  // for each client: the last sequence of its old session
  std::vector<Slot> slots_;
  std::deque<Slot*> idle_;
  Outcome outcome_;
  std::optional<Pacer> pacer_;
  Moment now_;
  Moment progress_at_;  // when the last answer came
  Moment told_at_;
  bool filling_ = false;
  std::uint64_t under_way_ = 0;
};

}  // namespace kv::load
