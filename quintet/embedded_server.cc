#include "quintet/embedded_server.h"

#include <future>
#include <utility>

#include "common/core/transformed.h"
#include "common/os/guest/thrown.h"
#include "common/os/process/server_process.h"
#include "common/os/process/standard_output.h"
#include "common/os/process/start_failure.h"
#include "quintet/server_settings.h"

namespace quintet {
namespace {

constexpr std::size_t node_threads_max = 14;  // with the three roles of Paxos

constexpr const char* why_forked = "the node belongs to the parent process: open one after fork()";

thread_local int nested_refusals = 0;

/// Fails if `callback` throws.
kv::Result<> try_callback(const std::function<void()>& callback) {
  try {
    callback();
    return {};
  } catch (...) {
    return kv::Error{kv::host::why_callback_failed()};
  }
}

}  // namespace

// --- open and close ------------------------------------------------------------------------------

kv::Result<std::shared_ptr<EmbeddedServer>> EmbeddedServer::open(const Options& options) {
  // First of all, because a thread that finds no memory would end the whole program.
  if (const kv::Result<> memory = kv::host::ensure_memory(node_threads_max); !memory) {
    return memory.error();
  }
  kv::host::reserve_standard_descriptors();  // or what the program prints could land in the journal
  std::shared_ptr<EmbeddedServer> embedded;
  const kv::Result<> opened = kv::host::try_start([&] {
    embedded.reset(new EmbeddedServer{options});
    // On the callback thread, so that the replica's threads inherit its blocked signals.
    const auto started = std::make_shared<std::promise<kv::Result<>>>();
    embedded->post([started, &self = *embedded] {
      started->set_value(kv::host::try_start([&self] { return self.start_server(); }));
    });
    return started->get_future().get();
  });
  if (opened) {
    return embedded;
  }
  if (embedded) {
    embedded->close();
  }
  return opened.error();
}

kv::Result<> EmbeddedServer::start_server() {
  auto settings = settings_of(options_, Purpose::serve);
  if (!settings) {
    return settings.error();
  }
  settings->flags.on_advice = std::bind_front(&EmbeddedServer::on_advice, this);
  settings->flags.on_disk_failure = std::bind_front(&EmbeddedServer::on_disk_failure, this);
  auto server = std::make_unique<kv::server::ReplicaServer>(settings->program, settings->flags);
  if (kv::Result<> started = server->start(); !started) {
    return started;
  }
  const kv::MutexLock lock{server_mutex_};
  server_ = std::move(server);
  has_started_ = true;
  return {};
}

void EmbeddedServer::close() {
  const auto self = shared_from_this();
  is_closed_ = true;
  if (is_forked()) {
    forked_self_ = self;
    return;
  }
  stop_server();
  callbacks_.finish();
}

/// A second caller waits for the first. Neither waits for a callback here.
void EmbeddedServer::stop_server() {
  std::call_once(stopped_, [this] {
    kv::MutexLock lock{server_mutex_};
    const auto server = std::move(server_);
    lock.unlock();  // others get their refusals while it drains
    const kv::MutexLock after_reload{reloading_};
  });
}

// --- operations ----------------------------------------------------------------------------------

kv::Reply EmbeddedServer::wait_for(const Request& request) {
  const auto self = shared_from_this();
  return with_failure(submit(request).get());
}

std::vector<kv::Reply> EmbeddedServer::wait_for_all(const std::vector<kv::Command>& commands) {
  const auto self = shared_from_this();
  auto coming = kv::transformed(commands, [this](const auto& command) { return submit(command); });
  return kv::transformed(coming, [this](auto& reply) { return with_failure(reply.get()); });
}

std::future<kv::Reply> EmbeddedServer::submit(const Request& request) {
  // Shared, because set_value() still uses it after get() has returned.
  const auto reply = std::make_shared<std::promise<kv::Reply>>();
  submit(request, [reply](const kv::Reply& came) { reply->set_value(came); });
  return reply->get_future();
}

void EmbeddedServer::start(const Request& request, Done done) {
  const auto self = shared_from_this();
  if (!done) {
    return submit(request, [](const kv::Reply&) {});
  }
  const bool is_closed = is_closed_ || is_forked();
  if ((is_closed || callbacks_.is_full()) && nested_refusals < nested_refusals_max) {
    ++nested_refusals;
    call([&] { done(refusal()); });
    --nested_refusals;
  } else if (!is_closed) {
    submit(request, [self, done = std::move(done)](const kv::Reply& reply) mutable {
      self->post([done = std::move(done), reply = self->with_failure(reply)] { done(reply); },
                 reply.value.size());
    });
  }
}

kv::WatchReply EmbeddedServer::watch(const kv::WatchRequest& request) {
  if (is_forked()) {
    return {.status = kv::Status::bad_request, .why = why_forked};
  }
  const auto reply = std::make_shared<std::promise<kv::WatchReply>>();
  kv::MutexLock lock{server_mutex_};
  if (!server_) {
    lock.unlock();
    const kv::Reply refused = refusal();
    return {.status = refused.status, .why = refused.why};
  }
  server_->await_changes(request, [reply](const kv::WatchReply& came) { reply->set_value(came); });
  lock.unlock();
  return reply->get_future().get();
}

void EmbeddedServer::submit(const Request& request, Done done) {
  if (is_forked()) {
    return done(refusal());
  }
  kv::MutexLock lock{server_mutex_};
  const auto* const malformed = std::get_if<kv::Reply>(&request);
  if (malformed != nullptr || !server_) {
    lock.unlock();
    done(malformed != nullptr ? *malformed : refusal());
  } else if (const auto* const change = std::get_if<kv::MemberChange>(&request)) {
    server_->change_members(*change, std::move(done));
  } else {
    server_->host().submit(std::get<kv::Command>(request), std::move(done));
  }
}

kv::Reply EmbeddedServer::refusal() const {
  if (is_forked()) {
    return {.status = kv::Status::bad_request, .why = why_forked};
  }
  if (is_closed_) {  // not `unavailable`, which invites a retry
    return {.status = kv::Status::bad_request, .why = "the node is closed"};
  }
  return with_failure({.status = kv::Status::unavailable, .why = "too many callbacks wait"});
}

/// After a failure, that is the reason for every operation that did not succeed.
kv::Reply EmbeddedServer::with_failure(kv::Reply reply) const {
  if (const auto why = reply.status >= kv::Status::aborted ? failure() : std::nullopt) {
    reply.why = "the node has stopped: " + *why;
    reply.reason = kv::FailureReason::other;
  }
  return reply;
}

kv::Result<> EmbeddedServer::reload() {
  if (is_forked()) {
    return kv::Error{why_forked};
  }
  const kv::MutexLock keeps_server{reloading_};
  kv::MutexLock lock{server_mutex_};
  kv::server::ReplicaServer* const server = server_.get();
  lock.unlock();  // operations go on while it reads the files
  if (server == nullptr) {
    return kv::Error{is_closed_ ? "the node is closed" : "the node has stopped"};
  }
  return server->reload();
}

bool EmbeddedServer::healthy() const {
  if (is_forked()) {
    return false;
  }
  const kv::MutexLock lock{server_mutex_};
  return server_ && server_->door().healthy();
}

kv::MemberList EmbeddedServer::members() const {
  if (is_forked()) {
    return {};
  }
  const kv::MutexLock lock{server_mutex_};
  return server_ ? server_->host().members() : kv::MemberList{};
}

std::optional<std::string> EmbeddedServer::failure() const {
  if (is_forked()) {
    return why_forked;
  }
  const kv::MutexLock lock{failure_mutex_};
  return failure_;
}

// --- the program's code --------------------------------------------------------------------------

/// On a thread of the replica, which can't stop itself.
void EmbeddedServer::on_disk_failure(const std::string& why) {
  {
    const kv::MutexLock lock{failure_mutex_};
    if (failure_) {
      return;
    }
    failure_ = why;
  }
  post([this, why] { report_failure(why); });
}

void EmbeddedServer::report_failure(const std::string& why) {
  if (!has_started_) {
    return;  // open() reports its own failure
  }
  stop_server();
  if (options_.on_failure) {
    options_.on_failure(why);
  } else {
    kv::host::print_warning({"quintet: the node has stopped: ", why});
  }
}

void EmbeddedServer::on_advice(const std::string& line) {
  if (options_.on_warning && !callbacks_.is_full()) {  // the log has it too
    post([this, line] { options_.on_warning(line); }, line.size());
  }
}

/// An operation that races with close() can come too late for the thread.
void EmbeddedServer::post(std::function<void()> callback, std::size_t bytes) {
  CallbackThread::Job job = [self = shared_from_this(), callback = std::move(callback)] {
    self->call(callback);
  };
  if (!callbacks_.post(job, bytes)) {
    job();
  }
}

void EmbeddedServer::call(const std::function<void()>& callback) const {
  const kv::Result<> returned = try_callback(callback);
  if (returned) {
    return;
  }
  const std::string thrown = returned.error().message;
  if (!options_.on_warning || !try_callback([&] { options_.on_warning(thrown); })) {
    kv::host::print_warning({"quintet: ", thrown});
  }
}

}  // namespace quintet
