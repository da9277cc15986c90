// Plays a lesson of phase 2: the RPC server with a pool of two threads, and its clients.
#include <fmt/format.h>
#include <sys/socket.h>

#include <array>
#include <atomic>
#include <future>
#include <thread>
#include <utility>

#include <boost/endian/conversion.hpp>

#include "common/os/clock.h"
#include "common/os/process/this_thread.h"
#include "common/wire/logfmt.h"
#include "phase2_rpc/console/rpc_transport.h"
#include "phase2_rpc/rpc_frame.h"
#include "phase2_rpc/server/access_log.h"
#include "phase2_rpc/server/kv_skeleton.h"
#include "phase2_rpc/server/program/lock_log.h"
#include "phase2_rpc/server/rpc_server.h"
#include "phase2_rpc/server/work_pool.h"
#include "server/store/backend.h"
#include "tools/lessons/sockets/socket_stage.h"

namespace kv::lessons {
namespace {

constexpr std::size_t pool_threads = 2;
constexpr std::size_t shards = 32;
constexpr std::size_t queue_max = 100;
constexpr Duration short_timeout = std::chrono::milliseconds{500};
/// From a thread's line `work` until it waits for its lock, with a wide margin.
constexpr Duration time_to_reach_lock = std::chrono::milliseconds{300};

/// One thread raises it once, and another one waits for that.
struct Signal {
  std::promise<void> promise;
  std::future<void> future = promise.get_future();

  void raise() { promise.set_value(); }
  bool wait() const { return future.wait_for(step_timeout) == std::future_status::ready; }
};

class RpcLesson {
 public:
  RpcLesson(SocketStage& stage, std::uint64_t seed);

  Result<> start();
  Result<> act(const Action& action);

 private:
  SocketStage::Connect connect_to(std::uint16_t port) const;
  Result<> delay(const std::string& request);
  Result<> release();
  Result<> hold_lock(const std::string& request);
  Result<> ask_beside_holder(const std::string& request);
  void on_lock(const ShardedStore::LockTaken& taken);

  SocketStage& stage_;
  std::atomic<bool> keeps_next_lock_{false};
  std::atomic<bool> has_met_{false};  // a thread has waited for the holder
  Signal has_lock_;
  Signal may_unlock_;
  Signal may_continue_;

  Backend backend_;
  rpc::LockLog locks_;
  rpc::AccessLog access_;
  rpc::Dispatcher dispatcher_;
  rpc::WorkPool pool_;
  rpc::RpcServer server_;

  std::size_t calls_ = 0;       // that have reached the server
  host::Descriptor to_client_;  // the relay's two ends
  host::Descriptor to_server_;
  std::future<void> holder_;  // the client whose call keeps the lock
};

RpcLesson::RpcLesson(SocketStage& stage, std::uint64_t seed)
    : stage_(stage),
      backend_(shards, seed, /*memory_max=*/0),
      locks_(stage.server_log()),
      access_(stage.server_log()),
      dispatcher_([] { return host::run_now(); },
                  [this](rpc::WorkPool::Work work) { return pool_.offer(std::move(work)); }),
      pool_(pool_threads, queue_max),
      server_({}, dispatcher_,
              [this](Level level, std::string_view fields) { access_.write(level, fields); }) {
  backend_.sharded->observe_locks([this](const ShardedStore::LockTaken& taken) { on_lock(taken); });
  serve_service(dispatcher_, *backend_.once, rpc::Where::pool, &access_);
  access_.attach(dispatcher_);
}

Result<> RpcLesson::start() {
  if (std::string why = server_.start(); !why.empty()) {
    return Error{std::move(why)};
  }
  access_.write(
      Level::info,
      wire::LogFields{}.add(wire::Event::listening).add("rpc", to_text(server_.address())).text());
  return {};
}

Result<> RpcLesson::act(const Action& action) {
  if (action.verb == "ask" && holder_.valid()) {
    return ask_beside_holder(action.request);
  }
  if (action.verb == "ask") {
    stage_.ask(connect_to(server_.address().port), action.request);
    return stage_.await(wire::event_field(wire::Event::answer), ++calls_);
  }
  if (action.verb == "delay") {
    return delay(action.request);
  }
  if (action.verb == "release" && to_client_.open()) {
    return release();
  }
  if (action.verb == "hold-lock" && !holder_.valid()) {
    return hold_lock(action.request);
  }
  return Error{fmt::format("phase 2 can't do '{}' here", action.verb)};
}

SocketStage::Connect RpcLesson::connect_to(std::uint16_t port) const {
  return [port, name = to_text(server_.address())](client::EventSink& events) {
    rpc::RpcClient::Options options;
    options.servers = {{.port = port}};
    return std::make_unique<rpc::RpcTransport>(options, name, events);
  };
}

// --- a call that is late -------------------------------------------------------------------------

/// Carries one frame from a socket to another.
Result<> pass_frame(const host::Descriptor& from, const host::Descriptor& to) {
  std::array<char, rpc::header_bytes + rpc::hello_bytes_max> bytes{};
  const auto receive = [&](std::size_t begin, std::size_t count) {
    return count == 0 ||
           std::cmp_equal(::recv(from.number(), &bytes.at(begin), count, MSG_WAITALL), count);
  };
  if (!receive(0, rpc::header_bytes)) {
    return Error{"the relay has received no frame"};
  }
  const std::size_t payload = boost::endian::load_little_u32(
      reinterpret_cast<const unsigned char*>(bytes.data()));  // the header's first field
  if (payload > rpc::hello_bytes_max || !receive(rpc::header_bytes, payload)) {
    return Error{"the relay can't carry this frame"};
  }
  return succeeded(::send(to.number(), bytes.data(), rpc::header_bytes + payload, MSG_NOSIGNAL),
                   "send");
}

/// The relay passes on the two hellos, and leaves the call in its socket.
Result<> RpcLesson::delay(const std::string& request) {
  const auto listener = relay_socket(SOCK_STREAM);
  auto to_server = relay_socket(SOCK_STREAM);
  const auto server = resolve(server_.address(), SOCK_STREAM, host::Purpose::connect);
  if (!listener || !to_server || !server) {
    return !listener ? listener.error() : !to_server ? to_server.error() : server.error();
  }
  to_server_ = std::move(*to_server);
  if (::listen(listener->number(), 1) != 0 ||
      ::connect(to_server_.number(), server->front().get(), server->front().length) != 0) {
    return succeeded(-1, "the relay");
  }
  const std::future<void> client = std::async(std::launch::async, [&] {
    stage_.ask(connect_to(host::address_of(listener->number()).port()), request, short_timeout);
  });
  to_client_ = host::Descriptor{::accept4(listener->number(), nullptr, nullptr, SOCK_CLOEXEC)};
  const Result<> greeted = pass_frame(to_server_, to_client_);
  return greeted ? pass_frame(to_client_, to_server_) : greeted;
}

Result<> RpcLesson::release() {
  const Result<> relayed = pass_frame(std::exchange(to_client_, {}), to_server_);
  return relayed ? stage_.await(wire::event_field(wire::Event::answer), ++calls_) : relayed;
}

// --- two threads at one lock ---------------------------------------------------------------------

Result<> RpcLesson::hold_lock(const std::string& request) {
  has_lock_ = {};
  may_unlock_ = {};
  may_continue_ = {};
  keeps_next_lock_ = true;
  holder_ = std::async(std::launch::async, [this, request] {
    stage_.ask(connect_to(server_.address().port), request);
  });
  ++calls_;
  return has_lock_.wait() ? Result<>{} : Error{"the call has taken no lock"};
}

Result<> RpcLesson::ask_beside_holder(const std::string& request) {
  const auto rival = std::async(std::launch::async, [this, request] {
    stage_.ask(connect_to(server_.address().port), request);
  });
  Result<> works = stage_.await(wire::event_field(wire::Event::work), ++calls_);
  std::this_thread::sleep_for(time_to_reach_lock);
  may_unlock_.raise();
  holder_.get();
  works = works ? stage_.await(wire::event_field(wire::Event::answer), calls_ - 1) : works;
  may_continue_.raise();
  works = works ? stage_.await(wire::event_field(wire::Event::answer), calls_) : works;
  if (works && !has_met_.exchange(false)) {
    return Error{
        "no thread has waited for the lock: the lock was removed, or this machine is very busy"};
  }
  return works;
}

/// It runs under the lock. A thread that has waited logs after the holder's answer, which the
/// holder logs without the lock.
void RpcLesson::on_lock(const ShardedStore::LockTaken& taken) {
  if (host::OperationScope::op().empty()) {
    return;
  }
  if (taken.has_waited) {
    has_met_ = may_continue_.wait();
  }
  locks_.write(taken);
  if (keeps_next_lock_.exchange(false)) {
    has_lock_.raise();
    may_unlock_.wait();
  }
}

Result<> serve_rpc_lesson(const Lesson& lesson, SocketStage& stage) {
  RpcLesson server{stage, lesson.seed};
  Result<> done = server.start();
  for (const Action& action : lesson.actions) {
    done = done ? server.act(action) : done;
  }
  return done;
}

}  // namespace

Result<LessonRun> play_rpc(const Lesson& lesson) {
  const auto stage = SocketStage::open(lesson.phase);
  if (!stage) {
    return stage.error();
  }
  if (const Result<> served = serve_rpc_lesson(lesson, **stage); !served) {
    return served.error();
  }
  return (*stage)->finish();
}

}  // namespace kv::lessons
