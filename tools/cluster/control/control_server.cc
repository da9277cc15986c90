#include "tools/cluster/control/control_server.h"

#include <event2/buffer.h>
#include <fcntl.h>
#include <fmt/format.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstddef>
#include <cstring>
#include <fstream>
#include <iterator>
#include <sstream>

#include "common/core/check.h"

namespace kv::cluster {
namespace {

using host::Descriptor;

Descriptor open_folder(const std::string& dir) {
  return Descriptor{::open(dir.c_str(), O_PATH | O_DIRECTORY | O_CLOEXEC)};
}

/// A folder's path may be too long for a socket's address, so this one uses the descriptor.
std::string socket_file_in(const Descriptor& folder) {
  return fmt::format("/proc/self/fd/{}/{}", folder.number(), control_socket_name);
}

/// It is the same for every path that leads to the folder.
std::string abstract_socket_of(const Descriptor& folder) {
  struct stat status{};
  ::fstat(folder.number(), &status);
  return '\0' + fmt::format("quintet-control-{}-{}", status.st_dev, status.st_ino);
}

/// Binds or connects. A failure sets errno.
bool use_address(int (*use)(int, const sockaddr*, socklen_t), const Descriptor& socket,
                 const std::string& name) {
  sockaddr_un address{.sun_family = AF_UNIX, .sun_path = {}};
  const std::size_t length =
      offsetof(sockaddr_un, sun_path) + name.copy(address.sun_path, sizeof address.sun_path - 1);
  return use(socket.number(), reinterpret_cast<const sockaddr*>(&address),
             static_cast<socklen_t>(length)) == 0;
}

/// If the system does not tell, it is nobody.
ucred peer_of(const Descriptor& socket) {
  ucred peer{.pid = 0, .uid = static_cast<uid_t>(-1), .gid = 0};
  socklen_t length = sizeof peer;
  ::getsockopt(socket.number(), SOL_SOCKET, SO_PEERCRED, &peer, &length);
  return peer;
}

/// An abstract socket has no permissions, so both sides check this.
bool may_control(uid_t caller, uid_t owner) {
  return caller == owner || caller == 0;
}

}  // namespace

class ControlServer::Caller final : public ControlCall,
                                    public std::enable_shared_from_this<Caller> {
 public:
  Caller(ControlServer& server, Descriptor socket) : server_(&server), socket_(std::move(socket)) {
    bufferevent* const made = bufferevent_socket_new(server.loop_.base(), socket_.number(), 0);
    check(made != nullptr);
    buffer_.reset(made);
    bufferevent_setcb(
        made, [](bufferevent*, void* self) { static_cast<Caller*>(self)->on_input(); },
        [](bufferevent*, void* self) { static_cast<Caller*>(self)->on_sent(); },
        [](bufferevent*, short, void* self) { static_cast<Caller*>(self)->on_end_of_input(); },
        this);
    check(bufferevent_enable(made, EV_READ | EV_WRITE) == 0);
  }

  void say(std::string_view line) override {
    if (server_ != nullptr && !ended_) {
      const std::string whole = std::string{line} + "\n";
      bufferevent_write(buffer_.get(), whole.data(), whole.size());
    }
  }

  void end(const Result<>& result) override {
    if (!ended_) {
      say(result ? std::string{"ok"} : "error " + result.error().message);
      ended_ = true;
    }
  }

  void orphan() { server_ = nullptr; }

 private:
  struct BufferDeleter {
    void operator()(bufferevent* buffer) const { bufferevent_free(buffer); }
  };

  void on_input() {
    if (evbuffer_get_length(bufferevent_get_input(buffer_.get())) > request_bytes_max) {
      leave();
    }
  }

  void on_end_of_input() {
    if (handled_) {
      return leave();  // the caller has gone
    }
    handled_ = true;
    evbuffer* const input = bufferevent_get_input(buffer_.get());
    std::string all(evbuffer_get_length(input), '\0');
    evbuffer_remove(input, all.data(), all.size());
    const std::size_t end = std::min(all.find('\n'), all.size());
    std::istringstream line{all.substr(0, end)};
    server_->handle_(shared_from_this(), {.words = {std::istream_iterator<std::string>{line}, {}},
                                          .text = all.substr(std::min(end + 1, all.size()))});
  }

  void on_sent() {
    if (ended_) {
      leave();
    }
  }

  void leave() {
    if (server_ != nullptr) {
      ended_ = true;
      std::exchange(server_, nullptr)->forget(this);
    }
  }

  ControlServer* server_;
  Descriptor socket_;
  std::unique_ptr<bufferevent, BufferDeleter> buffer_;
  bool handled_ = false;
  bool ended_ = false;
};

Result<std::unique_ptr<ControlServer>> ControlServer::open(host::EventLoop& loop,
                                                           const std::string& dir, Handle handle) {
  if (connect_control(dir)) {
    return Error{"a cluster runs in " + dir + " already"};
  }
  const std::string path = dir + "/" + std::string{control_socket_name};
  ::unlink(path.c_str());  // left by a cluster that died together with its guard
  std::unique_ptr<ControlServer> server{new ControlServer{loop, path, std::move(handle)}};
  if (!server->listen_in(dir)) {
    return Error{path + ": " + std::strerror(errno)};
  }
  server->event_ = loop.watch<&ControlServer::accept>(server->socket_, *server);
  return server;
}

/// A failure sets errno.
bool ControlServer::listen_in(const std::string& dir) {
  folder_ = open_folder(dir);
  socket_ = Descriptor{::socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0)};
  if (!folder_.open() || !socket_.open()) {
    return false;
  }
  if (!use_address(::bind, socket_, socket_file_in(folder_))) {
    is_abstract_ = true;  // file systems without socket files differ in their error numbers
    if (errno == EADDRINUSE || !use_address(::bind, socket_, abstract_socket_of(folder_))) {
      return false;
    }
  }
  return ::listen(socket_.number(), SOMAXCONN) == 0;
}

ControlServer::~ControlServer() {
  if (socket_.open()) {
    ::unlink(path_.c_str());
  }
  for (const auto& caller : callers_) {
    caller->orphan();
  }
}

void ControlServer::accept() {
  Descriptor socket{::accept4(socket_.number(), nullptr, nullptr, SOCK_NONBLOCK | SOCK_CLOEXEC)};
  if (socket.open() && callers_.size() < calls_max &&
      (!is_abstract_ || may_control(peer_of(socket).uid, ::geteuid()))) {
    callers_.push_back(std::make_shared<Caller>(*this, std::move(socket)));
  }
}

/// One turn later, because the caller may be inside a call.
void ControlServer::forget(const Caller* caller) {
  const auto found = std::ranges::find(callers_, caller, &std::shared_ptr<Caller>::get);
  if (found != callers_.end()) {
    loop_.post([gone = std::move(*found)] {});
    callers_.erase(found);
  }
}

Result<Descriptor> connect_control(const std::string& dir) {
  const Descriptor folder = open_folder(dir);
  Descriptor socket{::socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0)};
  if (use_address(::connect, socket, socket_file_in(folder))) {
    return socket;
  }
  if (!folder.open() || !use_address(::connect, socket, abstract_socket_of(folder))) {
    return Error{"no cluster runs in " + dir};
  }
  if (!may_control(::geteuid(), peer_of(socket).uid)) {
    return Error{"the cluster in " + dir + " belongs to another user"};
  }
  return socket;
}

pid_t suspended_process_at(const Descriptor& socket) {
  const ucred peer = peer_of(socket);
  std::string stat;
  std::getline(std::ifstream{fmt::format("/proc/{}/stat", peer.pid)}, stat);
  const std::size_t name_ends = stat.rfind(')');
  return name_ends != std::string::npos && stat.compare(name_ends, 3, ") T") == 0 ? peer.pid : 0;
}

}  // namespace kv::cluster
