// A real etcd cluster. It asks each member for its status all the time, and sends each call to the
// leader, or else to a member that knows one.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "common/os/clock.h"
#include "common/os/sockets/address.h"
#include "tools/gateway/grpc/call_queue.h"
#include "tools/gateway/grpc/codec.h"

namespace kv::etcd {

/// One for each address, in their order.
using ChannelList = std::vector<std::shared_ptr<grpc::Channel>>;

ChannelList open_channels(const std::vector<host::Endpoint>& addresses,
                          const std::shared_ptr<grpc::ChannelCredentials>& credentials);

/// Use it from its queue's thread.
class Members final : public Etcd {
 public:
  static constexpr Duration status_pause = std::chrono::milliseconds{100};
  static constexpr Duration status_timeout = std::chrono::seconds{1};
  /// A member that can't serve still stands for its cluster for so long. So an election in one of
  /// two clusters sends no call to the other, and a cluster that is gone does not block its
  /// successor.
  static constexpr Duration cluster_memory = std::chrono::seconds{5};
  static constexpr int response_bytes_max = 64 * 1024 * 1024;

  /// Calls `on_status` whenever it has heard a member's status, or has failed to.
  Members(CallQueue& queue, const std::vector<host::Endpoint>& addresses,
          const ChannelList& channels, std::function<void()> on_status);

  void start();
  void stop() { is_stopped_ = true; }
  /// New calls take these channels. Open calls end on their old ones.
  void use_channels(const ChannelList& channels);

  /// Of the first address; empty while that does not answer.
  const MemberStatus& first_status() const { return members_.front().status; }
  /// Without those for the status.
  std::uint64_t calls() const { return calls_; }

  void txn(const Txn& txn, Duration timeout, Done done) override;
  void grant(std::uint64_t lease, std::uint64_t seconds, Duration timeout, Done done) override;
  const Health& health() const override { return health_; }
  void after(Duration delay, std::function<void()> task) override;
  Instant now() const override { return host::run_now(); }
  std::uint64_t wall_ms() const override { return host::wall_ms(); }

 private:
  struct Member {
    std::string address;
    std::shared_ptr<grpc::Channel> channel;
    std::unique_ptr<grpc::GenericStub> stub;
    MemberStatus status{};
    std::uint64_t cluster = 0;                                       // by its last answer
    std::optional<std::string> trouble = "it has not answered yet";  // nothing if it can serve
    Instant counts_until{};                                          // for its cluster
    bool was_asked = false;  // and has answered, or failed to
  };
  using Decode = std::optional<Response> (*)(ByteView);

  void ask_status(Member& member);
  void ask_header(Member& member);
  void hear(Member& member, const MemberStatus& status, std::optional<std::string> trouble);
  std::optional<std::string> why_out() const;
  void judge_health();
  void forget_alarms();
  void follow_revision(Revision revision, Revision least);
  void record_replacement();
  Member* best_member();
  void call(const std::string& method, const Bytes& request, Duration timeout, Decode decode,
            Done done);
  Response response_of_error(Member& member, const grpc::Status& status);

  CallQueue& queue_;
  std::vector<Member> members_;
  std::function<void()> on_status_;
  Health health_;
  std::uint64_t cluster_ = 0;  // that has served last
  Revision revision_ = 0;      // the highest that it has told
  std::uint64_t calls_ = 0;
  bool is_stopped_ = false;
};

}  // namespace kv::etcd
