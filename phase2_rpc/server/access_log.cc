#include "phase2_rpc/server/access_log.h"

#include "common/core/number_text.h"
#include "common/core/varint.h"
#include "common/kv/command.h"
#include "common/os/clock.h"
#include "common/os/process/this_thread.h"
#include "common/os/request_budget.h"
#include "common/wire/fields.h"
#include "common/wire/logfmt.h"
#include "common/wire/text/line.h"
#include "phase2_rpc/kv_methods.h"

namespace kv::rpc {
namespace {

constexpr std::string_view store_prefix = "kv.";
constexpr std::size_t usual_line_bytes = 256;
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

std::string begin(wire::Event event, std::string_view to_or_from, const CallContext& context) {
  std::string line;
  line.reserve(usual_line_bytes);
  add_op(line.append(wire::event_field(event)).append(" op="), context);
  line.append(to_or_from).append(context.caller.address);
  line.append(" transport=rpc method=").append(context.method);
  if (context.method.starts_with(store_prefix)) {
    line.append(" verb=").append(context.method.substr(store_prefix.size()));
  }
  return line;
}

/// The context of a call that is answered late has no request any more, and so no key.
std::string request_line(const CallContext& context) {
  std::string line = begin(wire::Event::request, " from=", context);
  if (context.method.starts_with(store_prefix) && context.method != "kv.batch") {
    if (const auto first = wire::decode<FirstKey>(context.request)) {
      wire::append_logfmt_value(line.append(" key="),
                                ByteView{first->key}.substr(0, key_bytes_max));
    }
  }
  if (context.request.data() != nullptr) {
    add_number(line, " bytes=", context.request.size());
  }
  if (const auto lives_ms = context.method == "kv.put" ? lives_ms_of_put(context.request) : 0) {
    add_number(line, " lives_ms=", lives_ms);
  }
  add_thread(line);
  return line;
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

AccessLog::AccessLog(host::Log& log) : log_(log), budget_(log.request_budget()), writer_(log) {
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

/// Counts a call in the budget, and returns whether it is logged.
bool AccessLog::admits(Instant arrived) {
  if (!budget_.is_in_gap()) {
    if (const auto notice = budget_.on_arrival(arrived)) {
      const MutexLock lock{mutex_};
      writer_.write(Level::info, *notice);
      reviews_gap_ = true;
      woken_.notify_one();
    }
  }
  const bool logs = budget_.logs(arrived);
  logs ? budget_.spend() : budget_.skip(1);
  return logs;
}

void AccessLog::request(const CallContext& context) {
  if (is_clients(context) && admits(context.arrived)) {
    write(Level::info, request_line(context));
  }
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
  // The dispatcher refuses a stranger before its interceptors run.
  const bool is_logged = result.code == Code::unauthenticated ? admits(context.arrived)
                                                              : budget_.logs(context.arrived);
  const std::optional<Status> status = store_status_of(context, result);
  const bool has_failed = result.code != Code::ok || status >= Status::bad_request;
  if (!is_logged) {
    if (!budget_.admits_answer(has_failed, took, context.arrived + took)) {
      return;
    }
    write_aged(Level::info, request_line(context) + " late=yes", took);
  }
  std::string line = begin(wire::Event::answer, " to=", context);
  line.append(" result=").append(status ? name_of(*status) : name_of(result.code));
  add_microseconds(line, " us=", took);
  add_thread(line);
  if (has_failed) {
    add_why(line, result.code != Code::ok ? result.why : store_reason_of(context, result));
  }
  write(Level::info, line);
}

void AccessLog::write_aged(Level level, std::string_view fields, Duration age) {
  const MutexLock lock{mutex_};
  const bool held_lines = writer_.holds_lines();
  writer_.write(level, fields, age);
  if (!held_lines && writer_.holds_lines()) {
    woken_.notify_one();
  }
}

void AccessLog::flush_in_time() {
  MutexLock lock{mutex_};
  while (!closing_) {
    woken_.wait(lock, [this]() QUINTET_REQUIRES(mutex_) {
      return closing_ || reviews_gap_ || writer_.holds_lines();
    });
    woken_.wait_for(lock, host::LogWriter::flush_interval,
                    [this]() QUINTET_REQUIRES(mutex_) { return closing_; });
    if (reviews_gap_) {
      if (const auto notice = budget_.review(host::run_now(), /*is_stopping=*/closing_)) {
        writer_.write(Level::info, *notice);
      }
      reviews_gap_ = budget_.is_in_gap();
    }
    writer_.flush();
  }
}

}  // namespace kv::rpc
