// The interface through which the front door executes commands. Behind it is a store in this
// process, an RPC client or a replica.
#pragma once

#include <cstdint>
#include <functional>
#include <utility>

#include "common/kv/command.h"

namespace kv {

class ChangeFeed;
class LocalService;
class SubscriberCounts;

class Service {
 public:
  /// The service calls this exactly once for each submit(). It may do so during that call or later,
  /// on the caller's thread or one of its own. The reply is valid during this call only. Capture at
  /// most two words; more would allocate.
  using Done = std::function<void(const Reply&)>;

  Service() = default;
  Service(const Service&) = delete;
  Service& operator=(const Service&) = delete;
  virtual ~Service() = default;

  /// Executes `command`, or replies with the reason why not. Several event loops may call it at
  /// once. The command is valid during the call only: a service that answers later copies it.
  virtual void submit(const Command& command, Done done) = 0;

  /// Like submit(), but the service may wait until begin() before it starts. The same thread calls
  /// begin() when it has passed on everything that it received. So commands that arrive together
  /// start together. A local service also frees the memory of this thread's last reply in begin().
  virtual void gather(const Command& command, Done done) { submit(command, std::move(done)); }
  virtual void begin() {}

  /// In which order the commands of one thread take effect, if several wait for their replies. It
  /// does not cover commands that fail, or a read beside a write.
  enum class Order : std::uint8_t {
    kept,       // in the order of submission
    of_writes,  // plain writes do so; reads take effect in the order of their replies
    none,       // writes can overtake each other too
  };
  virtual Order order() const { return Order::kept; }
  /// The store executes new commands at this feature level, or a higher one.
  virtual FeatureLevel store_level() const { return newest_feature_level; }

  /// Returns this service if it is a server's own store, which answers at once (local_service.h).
  virtual LocalService* local() { return nullptr; }
  /// True if this is a replica that gives Reply::view to a program that asks for a view.
  virtual bool gives_views() const { return false; }

  /// The latest changes of the store; null if it has none. A server without replicas keeps them
  /// from the first call on.
  virtual ChangeFeed* feed() { return nullptr; }
  /// A replica returns where the front door counts its subscribers, so that the peers learn of
  /// them.
  virtual SubscriberCounts* subscribers() { return nullptr; }

  /// True if a write would succeed now. /healthz reports it.
  virtual bool healthy() const = 0;
};

}  // namespace kv
