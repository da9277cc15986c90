#include "server/server.h"

#include <utility>

#include "common/os/process/reload_requests.h"
#include "common/os/process/signal_watch.h"
#include "common/os/process/standard_output.h"
#include "common/os/process/start_failure.h"
#include "common/os/request_display.h"

namespace kv::server {

Result<> Server::start() {
  Result<> started = host::try_start([&] { return run_start_steps(); });
  if (!started && credentials_) {
    parts_->on_start_failed(started.error());
  }
  return started;
}

Result<> Server::run_start_steps() {
  auto log = host::Log::open({.path = options_.flags.log,
                              .context = options_.log_context,
                              .level = options_.flags.log_level,
                              .steps = options_.flags.log_steps,
                              .on_lines = options_.on_log_lines,
                              .hidden_from_others = options_.flags.guards_keys(),
                              .has_size_limit = true});
  if (!log) {
    return log.error();
  }
  log_ = std::move(*log);
  auto parts = options_.make_parts(*this);
  if (!parts) {
    return parts.error();
  }
  parts_ = std::move(*parts);
  host::CredentialFiles files = host::credential_files_of(options_.flags);
  parts_->add_credential_files(files);
  auto credentials = host::Credentials::read(std::move(files));
  if (!credentials) {
    return credentials.error();
  }
  credentials_ = std::move(*credentials);
  const Result<Service*> service = parts_->open_service();
  if (!service) {
    return service.error();
  }
  FrontDoorOptions door_options = parts_->door_options();
  door_options.take(options_.flags);
  door_options.credentials = credentials_;
  door_options.on_warning = options_.on_warning;
  auto door = FrontDoor::open(**service, *log_, std::move(door_options));
  if (!door) {
    return door.error();
  }
  door_ = std::move(*door);
  if (Result<> started = parts_->start(); !started) {
    return started;
  }
  door_->start();
  if (Result<> memory = host::ensure_memory(); !memory) {
    return memory;
  }
  parts_->on_started();
  return {};
}

Result<> Server::reload() {
  // A new password must take effect even if the log's folder is broken.
  const Result<> reopened = log_->reopen();
  if (const Result<> reloaded = door_->reload(); !reloaded) {
    return Error{(reopened ? "" : reopened.error().message + ". And ") +
                     "nothing was reloaded: " + reloaded.error().message,
                 reloaded.error().code};
  }
  return reopened ? reopened : Error{reopened.error().message + ". All else was reloaded"};
}

void Server::stop() {
  if (!parts_) {
    return;
  }
  parts_->begin_stop();
  if (door_) {
    door_->stop();
  }
  parts_->finish_stop();
}

int run_server(const std::string& program, Duration drain_timeout, Server::Options options) {
  if (options.flags.reload_pid != 0) {
    return host::request_reload(program, options.flags.reload_pid);
  }
  host::SignalWatch signals{program, drain_timeout};
  const host::ReloadRequests reloads;
  const host::RequestDisplay display{options.flags};
  options.on_log_lines = display.log_observer();
  if (options.flags.log != "-") {  // otherwise standard error has the log's line
    options.on_warning = [&](const std::string& line) {
      host::print_warning({program, ": ", line});
    };
  }
  const auto serve = [&]() -> Result<> {
    Server server{std::move(options)};
    if (Result<> started = server.start(); !started) {
      return started;
    }
    if (Result<> announced = host::announce_ready(server.ready_line()); !announced) {
      return announced;
    }
    display.greet();
    signals.wait([&] { reloads.serve([&server] { return server.reload(); }); });
    return {};
  };
  const Result<> served = serve();
  if (!served) {
    host::print_fitted_error({program, ": ", served.error().message});
  }
  return served ? 0 : 1;
}

}  // namespace kv::server
