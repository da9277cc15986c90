#include "phase2_rpc/server/kv_skeleton.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "common/kv/local_service.h"
#include "common/os/process/this_thread.h"
#include "common/wire/fields.h"
#include "phase2_rpc/kv_methods.h"
#include "phase2_rpc/server/access_log.h"

namespace kv::rpc {
namespace {

constexpr std::string_view key_rule = "a key must have 1 to 4096 bytes";
static_assert(key_bytes_max == 4096);

constexpr std::string_view batch_rule =
    "the batch is too large: it may have at most 1024 conditions and writes, and 4194304 bytes";
static_assert(batch_parts_max == 1024 && batch_bytes_max == 4194304);

/// A call leaves at most this much memory in its strings for the next call.
constexpr std::size_t kept_bytes_max = 16 * 1024;

/// Decodes a command, but no list with more parts than a batch may have: an element takes one byte
/// of the frame and about seventy bytes of memory.
class CommandReader {
 public:
  explicit CommandReader(ByteView bytes) : reader_(bytes) {}

  template <typename T>
  void operator()(std::string_view name, T& field) {
    reader_(name, field);
  }
  template <typename T>
  void operator()(std::string_view name, std::vector<T>& list) {
    wire::FieldReader ahead = reader_;
    too_long_ = too_long_ || ahead.read_varint() > batch_parts_max;
    if (!too_long_) {
      reader_(name, list);
    }
  }

  bool good() const { return reader_.good(); }
  bool too_long() const { return too_long_; }

 private:
  wire::FieldReader reader_;
  bool too_long_ = false;
};

/// Each thread decodes its calls into one command. Its strings keep their capacity, except after a
/// long one.
class CommandReuse {
 public:
  CommandReuse(Command& command, ByteView bytes)
      : command_(command), is_long_(bytes.size() > kept_bytes_max) {}
  CommandReuse(const CommandReuse&) = delete;
  CommandReuse& operator=(const CommandReuse&) = delete;
  ~CommandReuse() {
    if (is_long_) {
      Command empty;
      std::swap(command_, empty);  // an assignment would keep the memory of its strings
    }
  }

 private:
  Command& command_;
  bool is_long_;
};

/// Unmarshals an `Ask` straight into the fields of `command` that have the same names.
template <typename Ask>
CommandReader read_into(Command& command, ByteView bytes) {
  const auto clear = [](std::string_view, auto& field) {
    if constexpr (requires { field.clear(); }) {
      field.clear();
    } else {
      field = {};
    }
  };
  Ask::fields(command, clear);  // fields that this request does not have are empty
  CommandReader reader{bytes};
  Ask::fields(command, reader);
  return reader;
}

/// Marshals the reply, and passes the result to `to`.
template <typename To>
void answer(To&& to, const ReplyView& reply) {
  static thread_local CallResult result;
  result.body.clear();
  wire::encode_to(reply, result.body);
  to(result);
  if (result.body.capacity() > kept_bytes_max) {
    free_bytes(result.body);
  }
}

bool keys_are_valid(const Command& command) {
  const auto fits = [](ByteView key) { return !key.empty() && key.size() <= key_bytes_max; };
  const auto good = [fits](const auto& part) { return fits(part.key); };
  return command.verb == Verb::batch ? std::ranges::all_of(command.guards, good) &&
                                           std::ranges::all_of(command.writes, good)
                                     : fits(command.key);
}

template <typename Ask>
void serve_one(Dispatcher& dispatcher, Verb verb, Service& service, Where where, AccessLog* steps) {
  const auto handler = [&service, verb, where, steps](const CallContext& context, ByteView bytes,
                                                      Dispatcher::Asked& asked) {
    const host::OperationScope scope;
    if (steps != nullptr) [[unlikely]] {
      steps->begin_handler(context, where);
    }
    static thread_local Command command;
    const CommandReuse reuse{command, bytes};
    const auto at_once = [&asked](const CallResult& result) { asked.answer(result); };
    const CommandReader read = read_into<Ask>(command, bytes);
    if (read.too_long()) {
      answer(at_once, {.status = Status::bad_request, .why = batch_rule});
      return;
    }
    if (!read.good()) {
      asked.answer(Dispatcher::malformed());
      return;
    }
    command.verb = verb;
    command.lives_ms = std::min(command.lives_ms, lives_ms_max);  // 0 unless `Ask` has the field
    if (!keys_are_valid(command)) {
      answer(at_once, {.status = Status::bad_request, .why = key_rule});
      return;
    }
    if (const Origin& origin = context.metadata.origin; command.origin != origin) {
      command.origin = origin;
    }
    if (LocalService* const local = service.local()) {
      const ReplyView reply = local->execute(command);
      answer(at_once, reply);
      if (reply.value.size() > kept_bytes_max) {
        service.begin();  // it frees the reply
      }
      return;
    }
    // The callback holds a single pointer, because a std::function would allocate for a Respond.
    void* const call = (reads_one_key(verb) ? asked.later_or_again() : asked.later()).release();
    service.submit(command, [call, verb](const Reply& reply) {
      const Dispatcher::Respond respond = Dispatcher::Respond::adopt(call);
      if (!reads_one_key(verb) || !respond.defer_if_full(reply.value.size())) {
        answer(respond, reply);
      }
    });
  };
  const auto method = method_of<Ask>(verb);
  dispatcher.add(method.id, method.name, method.safety,
                 {.where = where, .once_by = OnceBy::handler}, Dispatcher::DirectHandler{handler});
}

void serve_scan(Dispatcher& dispatcher, Service& service, Where where, AccessLog* steps) {
  const auto handler = [&service, where, steps](const CallContext& context, ByteView bytes,
                                                Dispatcher::Asked& asked) {
    const auto scan = wire::decode<ScanRequest>(bytes);
    if (!scan) {
      return asked.answer(Dispatcher::malformed());
    }
    const host::OperationScope scope;
    if (steps != nullptr) {
      steps->begin_handler(context, where);
    }
    service.submit(prefix_page_command(scan->prefix, scan->from),
                   [prefix = scan->prefix, respond = asked.later_or_again()](const Reply& reply) {
                     if (!respond.defer_if_full(reply.value.size())) {
                       respond({.body = wire::encode(key_page_of(reply, prefix))});
                     }
                   });
  };
  dispatcher.add(kv_scan.id, kv_scan.name, kv_scan.safety, {.where = where},
                 Dispatcher::DirectHandler{handler});
}

}  // namespace

void serve_service(Dispatcher& dispatcher, Service& service, Where where, AccessLog* steps) {
  for (const VerbSpec& spec : verb_table) {
    if (spec.arguments == VerbSpec::Arguments::key) {
      serve_one<Get>(dispatcher, spec.verb, service, where, steps);
    } else if (spec.arguments == VerbSpec::Arguments::key_value) {
      serve_one<Put>(dispatcher, spec.verb, service, where, steps);
    } else if (spec.arguments == VerbSpec::Arguments::key_old_new) {
      serve_one<CompareAndSet>(dispatcher, spec.verb, service, where, steps);
    }
  }
  serve_one<Batch>(dispatcher, Verb::batch, service, where, steps);
  serve_scan(dispatcher, service, where, steps);
}

void serve_watches(Dispatcher& dispatcher, OpenWatches& watches) {
  const auto handler = [&watches](const CallContext&, ByteView bytes,
                                  const Dispatcher::Respond& respond) {
    const auto request = wire::decode<WatchRequest>(bytes);
    if (!request) {
      return respond(Dispatcher::malformed());
    }
    watches.start(
        *request, [respond](const WatchReply& reply) { respond({.body = wire::encode(reply)}); },
        [respond] { return respond.is_full(); });
  };
  dispatcher.add(kv_watch.id, kv_watch.name, kv_watch.safety, {}, Dispatcher::LateHandler{handler});
}

}  // namespace kv::rpc
