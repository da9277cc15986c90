#include "phase2_rpc/server/dispatcher.h"

#include <algorithm>
#include <bit>

#include "common/core/hash.h"
#include "common/core/lasting.h"
#include "common/core/transformed.h"
#include "phase2_rpc/callbacks.h"
#include "phase2_rpc/server/dispatcher_core.h"

namespace kv::rpc {

namespace {

constexpr std::string_view deadline_passed = "the deadline passed before the handler could start";
constexpr std::string_view no_answer = "its handler ended without an answer";

/// Most calls have no metadata; they share an empty one.
const Metadata& metadata_or_none(const std::optional<Metadata>& metadata) {
  static const Lasting<Metadata> none;
  return metadata ? *metadata : *none;
}

thread_local const ReturnPath* served_path = nullptr;

/// While it exists, this thread works on a call of that connection.
class ServingScope {
 public:
  explicit ServingScope(const ReturnPath* path) : outer_(std::exchange(served_path, path)) {}
  ServingScope(const ServingScope&) = delete;
  ServingScope& operator=(const ServingScope&) = delete;
  ~ServingScope() { served_path = outer_; }

 private:
  const ReturnPath* outer_;
};

CallResult dispatcher_is_gone() {
  return failure(Code::unavailable, Executed::no, "the server is going away");
}

CallResult failed(std::string_view why) {
  return failure(Code::internal, Executed::maybe, why);
}

/// Whether the metadata, once decoded, is not much larger than it arrived.
bool is_bounded(const Metadata& metadata) {
  return metadata.entries.size() <= Metadata::entries_max &&
         metadata.origin.client.size() <= Metadata::client_bytes_max;
}

}  // namespace

struct Dispatcher::Running {
  Running(Core& its_dispatcher, const Entry& its_entry, std::optional<Metadata>&& its_metadata,
          const CallContext& seen, std::shared_ptr<ReturnPath> its_path)
      : dispatcher(its_dispatcher),
        entry(its_entry),
        metadata(std::move(its_metadata)),
        context{.arrived = seen.arrived,
                .deadline = seen.deadline,
                .metadata = metadata_or_none(metadata),
                .caller = seen.caller,
                .method = its_entry.name,
                .id = seen.id,
                .trusted = seen.trusted},
        path(std::move(its_path)) {
    dispatcher.retain();
  }
  Running(const Running&) = delete;
  Running& operator=(const Running&) = delete;
  ~Running() { dispatcher.release(); }

  Core& dispatcher;
  const Entry& entry;
  const std::optional<Metadata> metadata;
  CallContext context;
  Bytes body;  // for a call that leaves the thread that read it
  const std::shared_ptr<ReturnPath> path;
  std::size_t reserved_bytes = 0;  // on `path`, for the answer to a deferred read
  bool keeps_answer = false;       // the table awaits the result of this first run
  std::atomic<bool> ended{false};
  std::atomic<std::uint32_t> owners{1};
};

void Dispatcher::Respond::operator()(const CallResult& result) const {
  if (call_ == nullptr) {
    report_failure("an answer is dropped: its call was answered, or moved to another Respond");
  } else if (!call_->ended.exchange(true, std::memory_order_acq_rel)) {
    call_->dispatcher.end(*call_, result);
  }
}

bool Dispatcher::Respond::is_full() const {
  return call_ != nullptr && call_->path != nullptr && call_->path->is_full();
}

bool Dispatcher::Respond::defer_if_full(std::size_t answer_bytes) const {
  constexpr std::size_t short_bytes = 1024;  // a deferred call would take about as much
  Running& call = *call_;
  if (answer_bytes <= std::max(short_bytes, call.reserved_bytes) || call.path->has_read_space()) {
    return false;
  }
  call.path->end_reservation(std::exchange(call.reserved_bytes, 0));
  return call.path->defer(answer_bytes, [respond = *this, answer_bytes](bool is_open) {
    respond.call_->dispatcher.repeat(respond, answer_bytes, is_open);
  });
}

void* Dispatcher::Respond::release() && {
  return std::exchange(call_, nullptr);
}

Dispatcher::Respond Dispatcher::Respond::adopt(void* released) {
  return Respond{static_cast<Running*>(released)};
}

Dispatcher::Respond::Respond(const Respond& other) : call_(other.call_) {
  if (call_ != nullptr) {
    call_->owners.fetch_add(1, std::memory_order_relaxed);
  }
}

Dispatcher::Respond::~Respond() {
  if (call_ == nullptr) {
    return;
  }
  // Usually this is the last owner, and then no other thread can interfere.
  if (call_->owners.load(std::memory_order_acquire) != 1 &&
      call_->owners.fetch_sub(1, std::memory_order_acq_rel) != 1) {
    return;
  }
  if (!call_->ended.load(std::memory_order_relaxed)) {
    call_->dispatcher.end(*call_, failure(Code::internal, Executed::maybe, no_answer));
  }
  delete call_;
}

void Dispatcher::Asked::answer(const CallResult& result) {
  if (const InlineCall* call = std::exchange(inline_call_, nullptr)) {
    call->dispatcher.finish(call->entry, call->context, result);
    call->respond_to.at_once(result);
    return;
  }
  respond_(result);
}

Dispatcher::Respond Dispatcher::Asked::later() {
  if (const InlineCall* call = std::exchange(inline_call_, nullptr)) {
    return Respond{new Running(call->dispatcher, call->entry, std::move(call->metadata),
                               call->context, call->respond_to.later())};
  }
  return std::move(respond_);
}

Dispatcher::Respond Dispatcher::Asked::later_or_again() {
  const InlineCall* const call = inline_call_;
  Respond respond = later();
  if (call != nullptr) {
    respond.call_->body = call->context.request;
  }
  return respond;
}

void Dispatcher::Asked::fail(std::string_view why) {
  if (inline_call_ != nullptr) {
    answer(failed(why));
  } else {  // the call has its answer, or gets it from its Respond
    report_failure("after a call was answered or passed on, " + std::string{why});
  }
}

Dispatcher::Asked::~Asked() {
  if (inline_call_ != nullptr) {
    answer(failure(Code::internal, Executed::maybe, no_answer));
  }
}

void MethodCounts::count(Code code, Duration took) {
  const auto us = static_cast<std::uint64_t>(std::max<Duration::rep>(took.count(), 0));
  const std::size_t bucket = std::min(static_cast<std::size_t>(std::bit_width(us)), buckets - 1);
  by_code[static_cast<std::size_t>(known_code(code))].fetch_add(1, std::memory_order_relaxed);
  latency[bucket].fetch_add(1, std::memory_order_relaxed);
  if (us > 0) {
    latency_us_sum.fetch_add(us, std::memory_order_relaxed);
  }
}

std::uint64_t MethodCounts::calls() const {
  return sum_of(by_code, [](const auto& count) { return count.load(std::memory_order_relaxed); });
}

std::optional<CallResult> Dispatcher::Core::refusal_of(const Entry& entry,
                                                       const CallContext& context) const {
  if (entry.placement.callers == Callers::trusted && !context.trusted) {
    return failure(Code::unauthenticated, Executed::no, error_of(FailureReason::secret_is_needed));
  }
  try {
    for (const Interceptor* each = first_interceptor_; each != nullptr; each = each->next) {
      if (auto refused = each->before ? each->before(context) : std::nullopt) {
        refused->executed = Executed::no;
        return refused;
      }
    }
  } catch (...) {
    return failure(Code::internal, Executed::no, describe_exception("an interceptor"));
  }
  return std::nullopt;
}

void Dispatcher::Core::finish(const Entry& entry, const CallContext& context,
                              const CallResult& result) const {
  if (closed_) {
    return;
  }
  Duration took{};
  run_callback("the dispatcher's clock", [&] { took = now_() - context.arrived; });
  entry.counts->count(result.code, took);
  count_refusal(result);
  for (const Interceptor* each = first_interceptor_; each != nullptr; each = each->next) {
    if (each->after) {
      run_callback("an interceptor", [&] { each->after(context, result, took); });
    }
  }
}

void Dispatcher::Core::count_refusal(const CallResult& result) const {
  if (result.code == Code::ok || result.executed != Executed::no) {
    return;
  }
  refused_.fetch_add(1, std::memory_order_relaxed);
  if (result.code == Code::deadline_exceeded) {
    expired_.fetch_add(1, std::memory_order_relaxed);
  }
}

/// Whether the dispatcher's own table prevents a second execution.
bool Dispatcher::Core::is_once(const Entry& entry, const CallContext& context) {
  return entry.safety == Safety::once && entry.placement.once_by == OnceBy::dispatcher &&
         !context.metadata.origin.client.empty();
}

/// Whether refusal_of() needs to be called at all.
bool Dispatcher::Core::may_refuse(const Entry& entry) const {
  return entry.placement.callers == Callers::trusted || first_interceptor_ != nullptr;
}

/// Refuses a call that did not reach a method.
void Dispatcher::Core::refuse(const CallResult& refusal, const RespondTo& respond_to) const {
  count_refusal(refusal);
  respond_to.at_once(refusal);
}

void Dispatcher::dispatch(const IncomingCall& call, const RespondTo& respond_to) {
  core_->dispatch(call, respond_to);
}

void Dispatcher::Core::dispatch(const IncomingCall& call, const RespondTo& respond_to) {
  const Entry* const found = entry_of(call.method);
  if (found == nullptr) {
    refuse(failure(Code::unimplemented, Executed::no, "this server has no such method"),
           respond_to);
    return;
  }
  const Entry& entry = *found;
  std::optional<Metadata> metadata;
  if (!call.metadata.empty()) {
    metadata = wire::decode<Metadata>(call.metadata);
    if (!metadata || !is_bounded(*metadata)) {
      refuse(malformed(), respond_to);
      return;
    }
  }
  const CallContext context{.arrived = call.arrived,
                            .deadline = call.deadline,
                            .metadata = metadata_or_none(metadata),
                            .caller = respond_to.caller(),
                            .method = entry.name,
                            .id = call.id,
                            .request = call.body,
                            .trusted = call.trusted};
  if (!call.stranger_why.empty() && entry.placement.callers != Callers::anyone) {
    const CallResult refused = failure(Code::unauthenticated, Executed::no, call.stranger_why);
    finish(entry, context, refused);
    respond_to.at_once(refused);
    return;
  }
  if (may_refuse(entry)) {
    if (const auto refused = refusal_of(entry, context)) {
      finish(entry, context, *refused);
      respond_to.at_once(*refused);
      return;
    }
  }
  if (call.looked_at >= call.deadline) {
    const CallResult late = failure(Code::deadline_exceeded, Executed::no, deadline_passed);
    finish(entry, context, late);
    respond_to.at_once(late);
    return;
  }
  const bool once = is_once(entry, context);
  if (entry.placement.where == Where::reading_thread && !once) {
    run_inline({*this, entry, metadata, context, respond_to});
    return;
  }
  const Respond respond{
      new Running(*this, entry, std::move(metadata), context, respond_to.later())};
  respond.call_->body = call.body;
  respond.call_->context.request = respond.call_->body;
  start(respond, once);
}

/// Runs the handler on the thread that read the call, without a copy of the request.
void Dispatcher::Core::run_inline(const Asked::InlineCall& call) {
  const ByteView request = call.context.request;
  if (const auto* direct = std::get_if<DirectHandler>(&call.entry.handler)) {
    Asked asked{call};
    try {
      (*direct)(call.context, request, asked);
    } catch (...) {
      asked.fail(describe_exception("its handler"));
    }
    return;
  }
  if (const auto* handler = std::get_if<Handler>(&call.entry.handler)) {
    CallResult result;
    try {
      result = (*handler)(call.context, request);
    } catch (...) {
      result = failed(describe_exception("its handler"));
    }
    finish(call.entry, call.context, result);
    call.respond_to.at_once(result);
    return;
  }
  Respond respond = Asked{call}.later();
  respond.call_->owners.store(2, std::memory_order_relaxed);  // no other thread knows it yet
  const auto& handler = std::get<LateHandler>(call.entry.handler);
  Respond for_handler{respond.call_};
  try {
    handler(respond.call_->context, request, std::move(for_handler));
  } catch (...) {
    fail(respond, describe_exception("its handler"));
  }
}

void Dispatcher::Core::start(const Respond& respond, bool once) {
  Running& call = *respond.call_;
  if (once) {
    const std::uint64_t hash =
        hash_of(call.body, std::hash<std::string_view>{}(call.context.method));
    const auto on_first_result = [this, respond](const CallResult& first) {
      const bool first_timed_out =
          first.code == Code::deadline_exceeded && first.executed == Executed::no;
      // If the first attempt expired before it ran, this retry runs in its place.
      first_timed_out ? start(respond, true) : respond(first);
    };
    if (!answers_.enter(call.context.metadata.origin, hash, on_first_result)) {
      return;  // this is a retry, and the table gives it the first run's answer
    }
    call.keeps_answer = true;
  }
  if (call.entry.placement.where == Where::reading_thread) {
    execute(respond);
  } else {
    submit_to_pool(respond);
  }
}

void Dispatcher::Core::submit_to_pool(const Respond& respond) {
  try {
    if (closed_) {
      respond(dispatcher_is_gone());
    } else if (!to_pool_) {
      respond(failure(Code::internal, Executed::no, "the server has no pool for this method"));
    } else if (!to_pool_([this, respond] { run_in_pool(respond); })) {
      respond(failure(Code::resource_exhausted, Executed::no, "the server's queue is full"));
    }
  } catch (...) {
    fail(respond, describe_exception("the server's pool"));
  }
}

void Dispatcher::Core::run_in_pool(const Respond& respond) {
  const Running& call = *respond.call_;
  // Retries may be waiting for the answer of an operation with Safety::once, so such a call
  // runs even if its caller has cancelled it.
  if (!call.keeps_answer && call.path->given_up(call.context.id)) {
    respond(
        failure(Code::cancelled, Executed::no, "the caller gave up before the handler started"));
  } else if (!call.path->is_full() || !park_while_full(respond)) {
    execute(respond);
  }
}

/// Parks the call until its connection has buffer space. Returns false if the call should run now.
/// A parked operation with Safety::once lets a retry run in its place. Otherwise the retry would
/// wait too, although it may have come over another connection.
bool Dispatcher::Core::park_while_full(const Respond& respond) {
  Running& call = *respond.call_;
  const Origin& origin = call.context.metadata.origin;
  const bool once = std::exchange(call.keeps_answer, false);
  if (once) {
    answers_.postpone(origin, respond);
  }
  const auto resume = [this, respond, once] {
    Running& parked = *respond.call_;
    if (!once || (parked.keeps_answer = answers_.resume(parked.context.metadata.origin))) {
      submit_to_pool(respond);
    }
  };
  if (call.path->park(resume)) {
    return true;
  }
  call.keeps_answer = once && answers_.resume(origin);
  return once && !call.keeps_answer;
}

void Dispatcher::Core::repeat(const Respond& respond, std::size_t reserved_bytes, bool is_open) {
  Running& call = *respond.call_;
  call.reserved_bytes = reserved_bytes;
  if (!is_open || call.path->given_up(call.context.id)) {
    respond(failure(Code::cancelled, Executed::no, "the caller gave up while its read waited"));
  } else {
    start(respond, false);
  }
}

void Dispatcher::Core::execute(const Respond& respond) {
  const Running& call = *respond.call_;
  const ServingScope serving{call.path.get()};
  try {
    if (closed_) {
      respond(dispatcher_is_gone());
    } else if (now_() >= call.context.deadline) {
      respond(failure(Code::deadline_exceeded, Executed::no, deadline_passed));
    } else if (const auto* handler = std::get_if<Handler>(&call.entry.handler)) {
      respond((*handler)(call.context, call.body));
    } else if (const auto* direct = std::get_if<DirectHandler>(&call.entry.handler)) {
      Asked asked{respond};
      (*direct)(call.context, call.body, asked);
    } else {
      std::get<LateHandler>(call.entry.handler)(call.context, call.body, respond);
    }
  } catch (...) {
    fail(respond, describe_exception("its handler"));
  }
}

/// An exception ends its call, not the server. Its text reaches the caller and the access log.
void Dispatcher::Core::fail(const Respond& respond, std::string_view why) {
  if (respond.call_->ended) {
    report_failure("after a call was answered, " + std::string{why});
  } else {
    respond(failed(why));
  }
}

void Dispatcher::Core::end(Running& call, const CallResult& result) {
  const ServingScope serving{call.path.get()};
  if (call.keeps_answer) {
    answers_.finished(call.context.metadata.origin, result);
  }
  finish(call.entry, call.context, result);
  if (call.reserved_bytes != 0) {
    call.path->end_reservation(call.reserved_bytes);  // the answer may let the next read begin
  }
  call.path->answer(call.context.id, result);
}

const ReturnPath* Dispatcher::path_served_by_this_thread() {
  return served_path;
}

}  // namespace kv::rpc
