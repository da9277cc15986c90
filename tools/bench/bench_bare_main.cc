// The least that a replicated write costs: one fixed leader and its followers, one thread each.
//
// The leader collects its clients' PUT lines while a batch is under way. It sends the next batch to
// all followers, and everybody appends it to a file and syncs. When a majority has it, each line
// gets its OK. There is no store, no checksum, no election and no recovery.
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/epoll.h>
#include <sys/socket.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <cstdlib>
#include <memory>
#include <string>
#include <thread>
#include <unordered_map>
#include <utility>
#include <vector>

#include "common/core/bytes.h"
#include "common/core/quorum.h"
#include "common/os/disk/disk.h"
#include "common/os/flags.h"
#include "tools/bench/give_up.h"
#include "tools/load/clients/load_socket.h"

namespace {

using namespace kv::load;
using kv::Bytes;
using kv::ByteView;
using kv::host::Endpoint;
using kv::host::Purpose;

constexpr std::uint64_t file_bytes = 32 * 1024 * 1024;
constexpr int connect_attempts = 1000;
constexpr std::chrono::milliseconds connect_pause{10};

using Buffer = std::array<char, 256 * 1024>;

/// A ring in a file that has its full length already, so that a sync writes only data.
class RingFile {
 public:
  RingFile(const std::string& path, bool syncs) : syncs_(syncs) {
    must(kv::host::SystemDisk{}.open(path, kv::host::Disk::Open::create, file_),
         "cannot make a file");
    append(Bytes(file_bytes, '\0'));
  }

  void append(ByteView bytes) {
    end_ = end_ + bytes.size() > file_bytes ? 0 : end_;
    must(file_->write_at(end_, bytes), "cannot write");
    end_ += bytes.size();
    if (syncs_) {
      must(file_->sync(), "cannot sync");
    }
  }

 private:
  const bool syncs_;
  std::unique_ptr<kv::host::File> file_;
  std::uint64_t end_ = 0;
};

/// Its connections inherit TCP_NODELAY.
Descriptor listen_at(const Endpoint& endpoint) {
  const auto address = must(kv::host::resolve(endpoint, SOCK_STREAM, Purpose::listen)).front();
  Descriptor listener{socket(address.family(), SOCK_STREAM | SOCK_CLOEXEC, 0)};
  const int on = 1;
  if (setsockopt(listener.number(), SOL_SOCKET, SO_REUSEADDR, &on, sizeof on) != 0 ||
      setsockopt(listener.number(), IPPROTO_TCP, TCP_NODELAY, &on, sizeof on) != 0 ||
      bind(listener.number(), address.get(), address.length) != 0 ||
      listen(listener.number(), SOMAXCONN) != 0) {
    give_up(errno_text("cannot listen at " + to_text(address)));
  }
  return listener;
}

/// A socket whose calls wait.
Descriptor connect_to(const Endpoint& endpoint) {
  const auto address = must(kv::host::resolve(endpoint, SOCK_STREAM, Purpose::connect)).front();
  for (int attempt = 0; attempt < connect_attempts; ++attempt) {
    Descriptor follower{socket(address.family(), SOCK_STREAM | SOCK_CLOEXEC, 0)};
    const int on = 1;
    if (setsockopt(follower.number(), IPPROTO_TCP, TCP_NODELAY, &on, sizeof on) == 0 &&
        connect(follower.number(), address.get(), address.length) == 0) {
      return follower;
    }
    std::this_thread::sleep_for(connect_pause);
  }
  give_up("no follower listens at " + to_text(address));
}

/// Empty at the end of the connection.
ByteView receive(const Descriptor& socket, Buffer& buffer) {
  const ssize_t got = recv(socket.number(), buffer.data(), buffer.size(), 0);
  return {buffer.data(), static_cast<std::size_t>(std::max<ssize_t>(got, 0))};
}

/// A connection that has ended is noticed when it is read.
void send_all(const Descriptor& socket, ByteView bytes) {
  static_cast<void>(send(socket.number(), bytes.data(), bytes.size(), MSG_NOSIGNAL));
}

/// A batch ends with a zero byte. The answer is one byte for each batch.
void follow(const Descriptor& listener, RingFile& file) {
  const Descriptor leader{accept(listener.number(), nullptr, nullptr)};
  const auto buffer = std::make_unique<Buffer>();
  for (ByteView bytes; !(bytes = receive(leader, *buffer)).empty();) {
    file.append(bytes);
    send_all(leader, Bytes(static_cast<std::size_t>(std::ranges::count(bytes, '\0')), '+'));
  }
}

class Leader {
 public:
  Leader(Descriptor listener, const std::vector<Endpoint>& followers, RingFile& file)
      : listener_(std::move(listener)), file_(file) {
    for (const Endpoint& endpoint : followers) {
      followers_.push_back({connect_to(endpoint)});
      watch(followers_.back().socket);
    }
    listener_id_ = watch(listener_);
  }

  [[noreturn]] void run() {
    std::array<epoll_event, 512> events{};
    while (true) {
      const int count = epoll_wait(epoll_.number(), events.data(), events.size(), -1);
      for (int i = 0; i < count; ++i) {
        on_readable(events.at(static_cast<std::size_t>(i)).data.u64);
      }
      if (is_committed()) {
        answer();
        begin_batch();
      }
    }
  }

 private:
  struct Follower {
    Descriptor socket;
    std::uint64_t batches = 0;  // on its disk
  };
  struct Client {
    Descriptor socket;
    Bytes input;  // an incomplete line
  };
  struct Caller {
    std::uint64_t client = 0;
    std::size_t lines = 0;
  };

  /// Returns the ID in its events. The followers have the first ones.
  std::uint64_t watch(const Descriptor& socket) {
    epoll_event event{.events = EPOLLIN, .data = {.u64 = next_id_}};
    if (epoll_ctl(epoll_.number(), EPOLL_CTL_ADD, socket.number(), &event) != 0) {
      give_up(errno_text("cannot watch a socket"));
    }
    return next_id_++;
  }

  void on_readable(std::uint64_t id) {
    if (id > listener_id_) {
      hear_client(id);
    } else if (id == listener_id_) {
      Descriptor socket{accept(listener_.number(), nullptr, nullptr)};
      const std::uint64_t client = watch(socket);
      clients_[client].socket = std::move(socket);
    } else if (const ByteView answers = receive(followers_[id].socket, *buffer_);
               !answers.empty()) {
      followers_[id].batches += answers.size();
    } else {
      give_up("a follower has ended");
    }
  }

  void hear_client(std::uint64_t id) {
    Client& client = clients_.at(id);
    const ByteView bytes = receive(client.socket, *buffer_);
    if (bytes.empty()) {
      clients_.erase(id);
      return;
    }
    client.input += bytes;
    const std::size_t whole = client.input.rfind('\n') + 1;
    if (whole > 0) {
      batch_.append(client.input, 0, whole);
      waiting_.push_back({id, static_cast<std::size_t>(std::ranges::count(bytes, '\n'))});
      client.input.erase(0, whole);
    }
  }

  /// The leader counts itself, because begin_batch() has written the batch to its file.
  bool is_committed() const {
    const auto others = std::ranges::count(followers_, batches_, &Follower::batches);
    return static_cast<std::size_t>(others) + 1 >= kv::majority(followers_.size() + 1);
  }

  void answer() {
    for (const Caller& caller : under_way_) {
      Bytes answers;
      for (std::size_t line = 0; line < caller.lines; ++line) {
        answers += "OK\n";
      }
      if (const auto client = clients_.find(caller.client); client != clients_.end()) {
        send_all(client->second.socket, answers);
      }
    }
    under_way_.clear();
  }

  void begin_batch() {
    if (waiting_.empty()) {
      return;
    }
    batch_ += '\0';
    for (const Follower& follower : followers_) {
      send_all(follower.socket, batch_);
    }
    file_.append(batch_);
    batch_.clear();
    ++batches_;
    std::swap(under_way_, waiting_);
  }

  const Descriptor epoll_ = make_epoll();
  const Descriptor listener_;
  RingFile& file_;
  const std::unique_ptr<Buffer> buffer_ = std::make_unique<Buffer>();
  std::vector<Follower> followers_;
  std::unordered_map<std::uint64_t, Client> clients_;
  std::uint64_t next_id_ = 0;
  std::uint64_t listener_id_ = 0;

  Bytes batch_;  // the lines of waiting_
  std::vector<Caller> waiting_;
  std::vector<Caller> under_way_;
  std::uint64_t batches_ = 0;
};

}  // namespace

int main(int argc, char** argv) {
  Endpoint tcp;
  std::vector<Endpoint> followers;
  std::string path = "bench_bare.tmp";
  std::string sync = "always";
  kv::host::Flags flags{"bench_bare",
                        "Replicates lines without a protocol: what `make bench` compares with."};
  flags.add("--tcp", tcp, "where a leader awaits clients, and a follower its leader");
  flags.add_list("--followers", "HOST:PORT,...", "",
                 kv::host::reader_of(followers, kv::host::read_endpoints),
                 "makes this process their leader");
  flags.add("--file", path, "a new file for the lines", "FILE");
  flags.add_choice("--sync", sync, {"always", "never"}, "whether it syncs each batch");
  if (const auto exit_code = flags.parse(argc, argv)) {
    return *exit_code;
  }
  RingFile file{path, sync == "always"};
  if (followers.empty()) {
    follow(listen_at(tcp), file);
    return EXIT_SUCCESS;
  }
  Leader{listen_at(tcp), followers, file}.run();
}
