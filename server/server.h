// The start-up that the servers of all five phases share. A phase adds its own Server::Parts.
//
//   run_server()   --reload, the signals, the display of requests, the `ready` line
//     start()      the log → passwords and TLS → the phase's service → the front door → threads
//     reload()     at each SIGHUP
//     stop()       at SIGTERM or SIGINT
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <utility>

#include "server/front_door.h"

namespace kv::server {

/// One thread starts and stops it. It leaves the process alone, so a quintet::Node can have one.
class Server {
 public:
  /// What one phase adds to a server. The server calls these functions in this order.
  class Parts {
   public:
    virtual ~Parts() = default;

    virtual void add_credential_files(host::CredentialFiles& /*files*/) {}
    /// Returns the service behind the front door. The server has its credentials by now.
    virtual Result<Service*> open_service() = 0;
    /// The server adds what the shared flags say, and the credentials.
    virtual FrontDoorOptions door_options() = 0;
    /// Checks that descriptors are left for clients, and starts the phase's own ports and threads.
    /// The door's ports are bound, but they don't serve yet.
    virtual Result<> start() = 0;
    virtual void on_started() {}
    /// Follows a failure of open_service() or of a later step.
    virtual void on_start_failed(const Error& /*error*/) {}
    /// Returns the end of the `ready` line, such as ` rpc=127.0.0.1:7111`.
    virtual std::string ready_fields() const { return {}; }
    /// The door answers its last clients between these two. They also run after a failed start.
    virtual void begin_stop() {}
    virtual void finish_stop() {}
  };

  struct Options {
    host::ServerFlags flags;
    std::string log_context;  // see Log::Options::context
    /// The server has only its log when it calls this.
    std::function<Result<std::unique_ptr<Parts>>(Server&)> make_parts;
    /// Receives warnings for the operator, on any thread. The log has them too.
    std::function<void(const std::string& line)> on_warning = [](const std::string&) {};
    std::function<void(std::string_view lines)> on_log_lines{};  // see Log::Options::on_lines
  };

  explicit Server(Options options) : options_(std::move(options)) {}
  ~Server() { stop(); }

  /// Call it once. If it succeeds, all ports serve. It also fails for lack of threads or memory.
  Result<> start();
  /// Reopens the log after its rotation, and reads the certificates, the password and the secret
  /// again. If one of these three fails, none is replaced. Any thread may call it.
  Result<> reload();
  /// Stops accepting requests, answers the accepted ones, and closes all connections.
  void stop();

  void warn(const std::string& line) const { options_.on_warning(line); }
  std::string ready_line() const { return door_->ready_line() + parts_->ready_fields(); }
  host::Log& log() const { return *log_; }
  const std::shared_ptr<host::Credentials>& credentials() const { return credentials_; }
  FrontDoor& door() const { return *door_; }

 protected:
  Parts& parts() const { return *parts_; }

 private:
  Result<> run_start_steps();

  const Options options_;
  // Each of these uses those above it.
  std::unique_ptr<host::Log> log_;
  std::shared_ptr<host::Credentials> credentials_;
  std::unique_ptr<Parts> parts_;
  std::unique_ptr<FrontDoor> door_;
};

/// A server's main function, after host::prepare_server_process() and the flags. A stop may take
/// `drain_timeout` before the process ends by force (signal_watch.h). Returns the exit status.
int run_server(const std::string& program, Duration drain_timeout, Server::Options options);

}  // namespace kv::server
