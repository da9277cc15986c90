#include "phase2_rpc/server/access_log.h"

#include <functional>

#include "common/core/number_text.h"
#include "common/core/varint.h"
#include "common/kv/command.h"
#include "common/os/clock.h"
#include "common/os/process/this_thread.h"
#include "common/wire/fields.h"
#include "common/wire/logfmt.h"
#include "common/wire/text/line.h"
#include "phase2_rpc/kv_methods.h"

namespace kv::rpc {
namespace {

constexpr std::string_view store_prefix = "kv.";
constexpr std::size_t op_bytes_max = 2 * origin_part_bytes_max + 1;  // for the client's part

// The first field of a store's request and of its answer. An encoded struct may be read only up to
// any field.
struct FirstKey {
  std::string key;
  static void fields(auto& self, auto& visit) { visit("key", self.key); }
};
struct FirstStatus {
  Status status = Status::ok;
  static void fields(auto& self, auto& visit) { visit("status", self.status); }
};
/// The start of the answer to a scan or a watch, which has no value before its reason.
struct StatusAndWhy {
  Status status = Status::ok;
  std::string why;
  static void fields(auto& self, auto& visit) {
    visit("status", self.status);
    visit("why", self.why);
  }
};

/// Skips the key and the value of an encoded Put, which wire::decode() would copy.
std::uint64_t lives_ms_of_put(ByteView request) {
  const bool has_key = read_string(request).has_value();
  return has_key && read_string(request) ? read_varint(request).value_or(0) : 0;
}

void add_number(std::string& line, std::string_view name, std::uint64_t value) {
  wire::append_integer(line.append(name), value);
}

void add_microseconds(std::string& line, std::string_view name, Duration time) {
  add_number(line, name, static_cast<std::uint64_t>(std::max<Duration::rep>(time.count(), 0)));
}

void add_thread(std::string& line) {
  line.append(" thread=").append(host::logged_thread_name());
}

void add_op(std::string& line, const CallContext& context) {
  if (!context.metadata.op.empty()) {
    wire::append_logfmt_value(line, ByteView{context.metadata.op}.substr(0, op_bytes_max));
  } else if (!context.metadata.origin.client.empty()) {
    std::string origin;
    wire::append_origin(origin, context.metadata.origin);
    wire::append_logfmt_value(line, ByteView{origin}.substr(0, op_bytes_max));
  } else {
    add_number(line, "rpc", context.caller.connection);
    add_number(line, ".", context.id);
  }
}

void begin(std::string& line, wire::Event event, std::string_view to_or_from,
           const CallContext& context) {
  add_op(line.assign(wire::event_field(event)).append(" op="), context);
  line.append(to_or_from).append(context.caller.address);
  line.append(" transport=rpc method=").append(context.method);
  if (context.method.starts_with(store_prefix)) {
    line.append(" verb=").append(context.method.substr(store_prefix.size()));
  }
}

/// Returns nothing if the call has failed, or is not one of the store's.
std::optional<Status> store_status_of(const CallContext& context, const CallResult& result) {
  if (result.code != Code::ok || !context.method.starts_with(store_prefix)) {
    return std::nullopt;
  }
  return wire::decode<FirstStatus>(result.body).transform([](auto first) { return first.status; });
}

std::string store_reason_of(const CallContext& context, const CallResult& result) {
  if (context.method == kv_scan.name || context.method == kv_watch.name) {
    return wire::decode<StatusAndWhy>(result.body).value_or(StatusAndWhy{}).why;
  }
  return wire::decode<Reply>(result.body).value_or(Reply{}).why;
}

void add_why(std::string& line, std::string_view why) {
  if (!why.empty()) {
    wire::append_logfmt_value(line.append(" why="), why);
  }
}

}  // namespace

AccessLog::AccessLog(host::Log& log) : log_(log) {
  for (auto& pen : pens_) {
    pen = std::make_unique<Pen>(log);
  }
  flusher_ = std::thread{[this] { flush_in_time(); }};
}

AccessLog::~AccessLog() {
  {
    const MutexLock lock{mutex_};
    closing_ = true;
  }
  woken_.notify_all();
  flusher_.join();
}

void AccessLog::attach(Dispatcher& dispatcher) {
  if (!log_.wants(Level::info)) {
    return;
  }
  dispatcher.intercept(
      [this](const CallContext& context) -> std::optional<CallResult> {
        request(context);
        return std::nullopt;
      },
      [this](const CallContext& context, const CallResult& result, Duration took) {
        answer(context, result, took);
      });
}

/// Calls of peers are not logged here: replicas log their own messages.
bool AccessLog::is_clients(const CallContext& context) {
  return !context.trusted && !context.method.starts_with("peer.");
}

AccessLog::Pen& AccessLog::my_pen() {
  return *pens_[std::hash<std::thread::id>{}(std::this_thread::get_id()) % pen_count];
}

void AccessLog::write(Level level, std::string_view fields) {
  if (!log_.wants(level)) {
    return;
  }
  Pen& pen = my_pen();
  const MutexLock lock{pen.mutex};
  pen.line.assign(fields);
  end_line(pen, level);
}

void AccessLog::request(const CallContext& context) {
  if (!is_clients(context)) {
    return;
  }
  // By its connection, so that the answer follows the request, whichever thread runs the call.
  Pen& pen = *pens_[context.caller.connection % pen_count];
  const MutexLock lock{pen.mutex};
  begin(pen.line, wire::Event::request, " from=", context);
  if (context.method.starts_with(store_prefix) && context.method != "kv.batch") {
    if (const auto first = wire::decode<FirstKey>(context.request)) {
      pen.line += " key=";
      wire::append_logfmt_value(pen.line, ByteView{first->key}.substr(0, key_bytes_max));
    }
  }
  add_number(pen.line, " bytes=", context.request.size());
  if (const auto lives_ms = context.method == "kv.put" ? lives_ms_of_put(context.request) : 0) {
    add_number(pen.line, " lives_ms=", lives_ms);
  }
  add_thread(pen.line);
  end_line(pen, Level::info);
}

void AccessLog::begin_handler(const CallContext& context, Where where) {
  if (!is_clients(context)) {
    return;
  }
  std::string op;
  add_op(op, context);
  host::OperationScope::name(op);
  if (where == Where::pool) {
    std::string line = std::string{wire::event_field(wire::Event::work)} + " op=" + op;
    add_thread(line);
    add_microseconds(line, " queued_us=", host::run_now() - context.arrived);
    write(Level::debug, line);
  }
}

void AccessLog::answer(const CallContext& context, const CallResult& result, Duration took) {
  if (!is_clients(context)) {
    return;
  }
  Pen& pen = *pens_[context.caller.connection % pen_count];
  const MutexLock lock{pen.mutex};
  begin(pen.line, wire::Event::answer, " to=", context);
  const std::optional<Status> status = store_status_of(context, result);
  pen.line.append(" result=").append(status ? name_of(*status) : name_of(result.code));
  add_microseconds(pen.line, " us=", took);
  add_thread(pen.line);
  if (result.code != Code::ok) [[unlikely]] {
    add_why(pen.line, result.why);
  } else if (status >= Status::bad_request) [[unlikely]] {
    add_why(pen.line, store_reason_of(context, result));
  }
  end_line(pen, Level::info);
}

void AccessLog::end_line(Pen& pen, Level level) {
  pen.writer.write(level, pen.line);
  if (pen.writer.holds_lines() && !lines_wait_.exchange(true)) {
    {
      const MutexLock lock{mutex_};
    }  // so that the flushing thread is not between its check and its sleep
    woken_.notify_one();
  }
}

void AccessLog::flush_in_time() {
  MutexLock lock{mutex_};
  while (!closing_) {
    woken_.wait(lock, [this]() QUINTET_REQUIRES(mutex_) { return closing_ || lines_wait_.load(); });
    woken_.wait_for(lock, host::LogWriter::flush_interval,
                    [this]() QUINTET_REQUIRES(mutex_) { return closing_; });
    lines_wait_ = false;
    lock.unlock();
    for (const auto& pen : pens_) {
      const MutexLock pen_lock{pen->mutex};
      pen->writer.flush();
    }
    lock.lock();
  }
}

}  // namespace kv::rpc
