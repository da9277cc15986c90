// The inside of a Dispatcher. A call that is answered late keeps it alive, so a Respond or a task
// of the pool may outlive the Dispatcher.
//
// dispatcher.cc follows a call. dispatcher_setup.cc adds the methods and interceptors.
#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <list>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "common/core/mutex.h"
#include "phase2_rpc/server/dispatcher.h"

namespace kv::rpc {

struct Dispatcher::Entry {
  std::string name;
  Safety safety = Safety::never;
  Placement placement;
  AnyHandler handler;
  std::unique_ptr<MethodCounts> counts;
  std::shared_ptr<const OnArriving> on_arriving = nullptr;  // under the core's mutex
};

class Dispatcher::Core {
 public:
  Core(Now now, ToPool to_pool) : now_(std::move(now)), to_pool_(std::move(to_pool)) {}

  void retain() { owners_.fetch_add(1, std::memory_order_relaxed); }
  void release() {
    if (owners_.fetch_sub(1, std::memory_order_acq_rel) == 1) {
      delete this;
    }
  }

  void dispatch(const IncomingCall& call, const RespondTo& respond_to);
  void finish(const Entry& entry, const CallContext& context, const CallResult& result) const;
  void end(Running& call, const CallResult& result);

 private:
  friend class Dispatcher;

  struct Interceptor {
    Before before;
    After after;
    std::atomic<const Interceptor*> next{nullptr};
  };

  Entry* entry_of(std::uint16_t id) const {
    return id < methods_max ? entry_by_id_[id].load(std::memory_order_acquire) : nullptr;
  }
  static bool is_once(const Entry& entry, const CallContext& context);
  static void fail(const Respond& respond, std::string_view why);
  bool may_refuse(const Entry& entry) const;
  void refuse(const CallResult& refusal, const RespondTo& respond_to) const;
  std::optional<CallResult> refusal_of(const Entry& entry, const CallContext& context) const;
  void count_refusal(const CallResult& result) const;
  void run_inline(const Asked::InlineCall& call);
  void start(const Respond& respond, bool once);
  void submit_to_pool(const Respond& respond);
  void run_in_pool(const Respond& respond);
  bool park_while_full(const Respond& respond);
  void repeat(const Respond& respond, std::size_t reserved_bytes, bool is_open);
  void execute(const Respond& respond);

  const Now now_;
  const ToPool to_pool_;
  /// The Dispatcher is destroyed, and maybe what its callbacks use. So no callback starts any more.
  std::atomic<bool> closed_{false};

  // Calls follow these pointers without a lock. The lists own the objects, and only grow.
  std::atomic<const Interceptor*> first_interceptor_{nullptr};
  std::array<std::atomic<Entry*>, methods_max> entry_by_id_{};
  Mutex mutex_;
  std::list<Entry> entries_ QUINTET_GUARDED_BY(mutex_);
  std::list<Interceptor> interceptors_ QUINTET_GUARDED_BY(mutex_);

  std::atomic<std::int64_t> owners_{1};  // Dispatcher::core_, and each call in flight
  mutable std::atomic<std::uint64_t> refused_{0};
  mutable std::atomic<std::uint64_t> expired_{0};
  AnswerTable answers_;
};

}  // namespace kv::rpc
