#include "tools/gateway/grpc/call_queue.h"

#include <memory>
#include <utility>

namespace kv::etcd {
namespace {

/// By the monotonic clock, so that setting the time of day ends no call.
gpr_timespec time_after(Duration delay) {
  return gpr_time_add(gpr_now(GPR_CLOCK_MONOTONIC),
                      gpr_time_from_micros(delay.count(), GPR_TIMESPAN));
}

}  // namespace

/// The queue owns it until it hands it back.
struct CallQueue::Pending {
  virtual ~Pending() = default;
  virtual void complete() = 0;
};

struct CallQueue::Call final : Pending {
  grpc::ClientContext context;
  std::unique_ptr<grpc::GenericClientAsyncResponseReader> reader;
  grpc::ByteBuffer reply;
  grpc::Status status;
  OnReply done;

  void complete() override {
    grpc::Slice bytes;
    if (status.ok() && !reply.TrySingleSlice(&bytes).ok()) {
      status = reply.DumpToSingleSlice(&bytes);
    }
    done(status, {reinterpret_cast<const char*>(bytes.begin()), bytes.size()});
  }
};

struct CallQueue::Timer final : Pending {
  grpc::Alarm alarm;
  std::function<void()> task;

  void complete() override { task(); }

  static void start(grpc::CompletionQueue& queue, gpr_timespec due, std::function<void()> task) {
    Timer* const timer = std::make_unique<Timer>().release();
    timer->task = std::move(task);
    timer->alarm.Set(&queue, due, static_cast<Pending*>(timer));
  }
};

CallQueue::~CallQueue() {
  queue_.Shutdown();
  void* tag = nullptr;
  for (bool ok = false; queue_.Next(&tag, &ok);) {
    const std::unique_ptr<Pending> dropped{static_cast<Pending*>(tag)};
  }
}

void CallQueue::run(const std::function<bool()>& is_over) {
  void* tag = nullptr;
  bool ok = false;
  while (!(calls_.empty() && timers_ == 0 && is_over()) && queue_.Next(&tag, &ok)) {
    std::unique_ptr<Pending>(static_cast<Pending*>(tag))->complete();
  }
}

void CallQueue::call(grpc::GenericStub& member, const std::string& method, const Bytes& request,
                     Duration timeout, bool needs_leader, OnReply done) {
  Call* const call = std::make_unique<Call>().release();
  calls_.insert(&call->context);
  call->done = [this, call, done = std::move(done)](const grpc::Status& status, ByteView reply) {
    calls_.erase(&call->context);
    done(status, reply);
  };
  call->context.set_deadline(time_after(timeout));
  if (needs_leader) {
    call->context.AddMetadata("hasleader", "true");
  }
  const grpc::Slice bytes{request};
  call->reader = member.PrepareUnaryCall(&call->context, method, {&bytes, 1}, &queue_);
  call->reader->StartCall();
  call->reader->Finish(&call->reply, &call->status, static_cast<Pending*>(call));
}

void CallQueue::after(Duration delay, std::function<void()> task) {
  ++timers_;
  Timer::start(queue_, time_after(delay), [this, task = std::move(task)] {
    --timers_;
    task();
  });
}

void CallQueue::post(std::function<void()> task) {
  Timer::start(queue_, gpr_time_0(GPR_CLOCK_MONOTONIC), std::move(task));
}

void CallQueue::cancel_calls() {
  for (grpc::ClientContext* const call : calls_) {
    call->TryCancel();
  }
}

}  // namespace kv::etcd
