// A Dispatcher between its calls: it is created, takes methods and interceptors, and reports on
// them.
#include <stdexcept>

#include "common/os/clock.h"
#include "phase2_rpc/callbacks.h"
#include "phase2_rpc/server/dispatcher_core.h"

namespace kv::rpc {
namespace {

[[noreturn]] void reject_method(std::uint16_t id, const std::string& why) {
  throw std::invalid_argument{"RPC method " + std::to_string(id) + " " + why};
}

}  // namespace

Dispatcher::Dispatcher(Now now, ToPool to_pool)
    : core_(new Core(now ? std::move(now) : Now{host::run_now}, std::move(to_pool)),
            [](Core* core) { core->release(); }) {}

Dispatcher::~Dispatcher() {
  core_->closed_ = true;
}

void Dispatcher::add(std::uint16_t id, std::string_view name, Safety safety, Placement placement,
                     AnyHandler handler) {
  if (id >= methods_max) {
    reject_method(id, "needs an ID below " + std::to_string(methods_max));
  }
  if (name.empty()) {
    reject_method(id, "needs a name");
  }
  Core& core = *core_;
  const MutexLock lock{core.mutex_};
  if (const Entry* const other = core.entry_of(id)) {
    reject_method(id, "exists already, as " + other->name);
  }
  core.entries_.push_back({.name = std::string{name},
                           .safety = safety,
                           .placement = placement,
                           .handler = std::move(handler),
                           .counts = std::make_unique<MethodCounts>()});
  core.entry_by_id_[id] = &core.entries_.back();
}

void Dispatcher::intercept(Before before, After after) {
  Core& core = *core_;
  const MutexLock lock{core.mutex_};
  auto& link =
      core.interceptors_.empty() ? core.first_interceptor_ : core.interceptors_.back().next;
  Core::Interceptor& added = core.interceptors_.emplace_back();
  added.before = std::move(before);
  added.after = std::move(after);
  link = &added;
}

void Dispatcher::watch_arriving(std::uint16_t id, OnArriving on_arriving) {
  Entry* const entry = core_->entry_of(id);
  if (entry == nullptr) {
    reject_method(id, "was not added");
  }
  const MutexLock lock{core_->mutex_};
  entry->on_arriving = std::make_shared<const OnArriving>(std::move(on_arriving));
}

bool Dispatcher::report_arriving(const Caller& caller, std::uint16_t method, ByteView body) const {
  std::shared_ptr<const OnArriving> on_arriving;
  if (const Entry* const entry = core_->entry_of(method)) {
    const MutexLock lock{core_->mutex_};
    on_arriving = entry->on_arriving;
  }
  if (!on_arriving || !*on_arriving) {
    return false;
  }
  run_callback("an OnArriving", [&] { (*on_arriving)(caller, body); });
  return true;
}

bool Dispatcher::comes_first(std::uint16_t method) const {
  const Entry* const entry = core_->entry_of(method);
  return entry != nullptr && entry->placement.comes_first;
}

std::vector<Dispatcher::Listed> Dispatcher::methods() const {
  std::vector<Listed> listed;
  for (std::uint16_t id = 0; id < methods_max; ++id) {
    if (const Entry* const entry = core_->entry_of(id)) {
      listed.push_back(
          {.id = id, .name = entry->name, .safety = entry->safety, .counts = entry->counts.get()});
    }
  }
  return listed;
}

std::int64_t Dispatcher::in_flight() const {
  return core_->owners_.load(std::memory_order_relaxed) - 1;
}

std::uint64_t Dispatcher::refused() const {
  return core_->refused_.load(std::memory_order_relaxed);
}

std::uint64_t Dispatcher::expired() const {
  return core_->expired_.load(std::memory_order_relaxed);
}

}  // namespace kv::rpc
