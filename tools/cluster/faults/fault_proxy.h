// The links between replica processes. Each pair of nodes has a port in each direction. Links can
// be cut, slowed and made to lose data, in one direction or both.
//
// `from` gets the port of (from, to) as the address of `to`. Data that `from` sends there uses the
// link (from, to); data that comes back uses the link (to, from).
//
// TCP repairs a network's faults, and these links behave the same way. A silent cut passes nothing:
// no data, no end, no reset, no new connection. Data waits, as in a kernel that keeps
// retransmitting, and arrives when the link is healed. A cut with reset closes the connections and
// refuses new ones. Lost data arrives late, after the time that TCP needs to send it again, and
// delays everything after it.
//
// The port of a node that is down refuses connections, unless a silent cut hides that. The proxy
// keeps the port meanwhile.
#pragma once

#include <cstdint>
#include <list>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "common/core/random.h"
#include "common/core/result.h"
#include "common/os/net/event_loop.h"
#include "common/os/sockets/address.h"
#include "common/sim/scenario/network.h"
#include "tools/cluster/faults/fault_target.h"

namespace kv::cluster {

class ProxyPipe;

/// Use it from its loop's thread.
class FaultProxy final : public FaultyLinks {
 public:
  static constexpr std::size_t connections_max = 4096;
  static constexpr sim::NetworkConfig calm{.delay = {}, .late_by = {}};
  static constexpr Duration resend_time = std::chrono::milliseconds{200};  // the shortest in TCP

  /// Reserves a free port for each link among nodes 1 to `nodes`. Fails if there is none.
  static Result<std::unique_ptr<FaultProxy>> open(host::EventLoop& loop, std::uint32_t nodes,
                                                  std::uint64_t seed);
  ~FaultProxy() override;

  std::uint16_t port(Link link) const;
  /// Opens a Unix socket in `folder` as a further entrance to the link. It replaces a file of that
  /// name.
  Result<> listen_in(const std::string& folder, const std::string& name, Link link);

  /// The real address of `node`. Before this call it is down.
  void set_target(NodeId node, const host::SocketAddress& address);
  /// `node` is down, until the next set_target().
  void clear_target(NodeId node);

  void cut(Link link, Cut how) override;
  void heal(Link link, Cut how) override;
  void slow(Link link, Duration delay) override;
  void hasten(Link link, Duration delay) override;
  void set_weather(const sim::NetworkConfig& weather) override { weather_ = weather; }
  sim::NetworkConfig calm_weather() const override { return calm; }
  void heal_all() override;
  bool can_repeat() const override { return false; }

  /// Whether neither kind of cut is in force.
  bool whole(Link link) const;
  std::size_t cut_links() const;
  std::uint64_t bytes_passed() const { return bytes_passed_; }
  std::size_t connections() const { return pipes_.size(); }

 private:
  friend class ProxyPipe;

  struct Line {
    std::uint32_t silent = 0;
    std::uint32_t reset = 0;
    Duration delay{};
  };
  struct Listener {
    FaultProxy* proxy;
    Link link;
    host::Descriptor socket;
    host::EventPointer event;  // null while the port refuses
    std::uint16_t port = 0;    // 0: a Unix socket, which always listens

    void take() { proxy->accept(*this); }
  };

  FaultProxy(host::EventLoop& loop, std::uint64_t seed);
  Listener& add_listener(Link link, host::Descriptor socket, std::uint16_t port);
  void adjust_ports();
  void accept(const Listener& listener);
  void refresh(Link link);
  void sweep();
  bool refused(Link link) const { return lines_.at(link).reset > 0; }
  Duration draw_delay(Link link);

  host::EventLoop& loop_;
  Random random_;
  sim::NetworkConfig weather_ = calm;
  std::map<Link, Line> lines_;
  std::vector<std::unique_ptr<Listener>> listeners_;
  std::map<NodeId, host::SocketAddress> targets_;
  std::list<std::unique_ptr<ProxyPipe>> pipes_;
  std::uint64_t bytes_passed_ = 0;
};

}  // namespace kv::cluster
