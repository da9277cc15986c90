// Plays a lesson of phase 1: the front door with its store, UDP clients, and a relay between them.
#include <fmt/format.h>
#include <sys/socket.h>

#include <array>
#include <future>

#include "common/wire/hop_fields.h"
#include "phase1_sockets/client/udp_transport.h"
#include "server/front_door.h"
#include "server/store/backend.h"
#include "tools/lessons/sockets/socket_stage.h"

namespace kv::lessons {
namespace {

class UdpLesson {
 public:
  UdpLesson(SocketStage& stage, const host::SocketAddress& server)
      : stage_(stage), server_(server) {}

  Result<> act(const Action& action) {
    if (action.verb == "ask") {
      stage_.ask(connect_to(server_), action.request);
      return {};
    }
    if (action.verb == "lose-reply" && !waiting_.valid()) {
      return begin_relayed(action.request);
    }
    if (action.verb == "release" && waiting_.valid()) {
      Result<> relayed = relay(/*passes_reply=*/true);
      waiting_.get();
      return relayed;
    }
    return Error{fmt::format("phase 1 can't do '{}' here", action.verb)};
  }

 private:
  SocketStage::Connect connect_to(const host::SocketAddress& address) const {
    return [address, name = to_text(server_)](client::EventSink& events) {
      return std::make_unique<sockets::UdpTransport>(std::vector{address}, name, events);
    };
  }

  /// The client's repetitions wait in the relay's socket.
  Result<> begin_relayed(const std::string& request) {
    auto to_client = relay_socket(SOCK_DGRAM);
    auto to_server = relay_socket(SOCK_DGRAM);
    if (!to_client || !to_server) {
      return to_client ? to_server.error() : to_client.error();
    }
    to_client_ = std::move(*to_client);
    to_server_ = std::move(*to_server);
    waiting_ = std::async(std::launch::async, [this, request] {
      stage_.ask(connect_to(host::address_of(to_client_.number())), request);
    });
    return relay(/*passes_reply=*/false);
  }

  /// Carries one datagram to the server, and waits for the reply.
  Result<> relay(bool passes_reply) {
    std::array<char, 2048> bytes{};
    host::SocketAddress client{.length = sizeof client.storage};
    ssize_t count = ::recvfrom(to_client_.number(), bytes.data(), bytes.size(), 0,
                               reinterpret_cast<sockaddr*>(&client.storage), &client.length);
    const auto send = [&](const host::Descriptor& socket, const host::SocketAddress& to) {
      return ::sendto(socket.number(), bytes.data(), static_cast<std::size_t>(count), 0, to.get(),
                      to.length);
    };
    count = count < 0 ? count : send(to_server_, server_);
    count = count < 0 ? count : ::recv(to_server_.number(), bytes.data(), bytes.size(), 0);
    count = count < 0 || !passes_reply ? count : send(to_client_, client);
    return succeeded(count, "the relay");
  }

  SocketStage& stage_;
  host::SocketAddress server_;
  host::Descriptor to_client_;
  host::Descriptor to_server_;
  std::future<void> waiting_;  // the client behind the relay
};

Result<> serve_udp_lesson(const Lesson& lesson, SocketStage& stage) {
  const Backend backend{/*shards=*/1, lesson.seed, /*memory_max=*/0};
  backend.once->observe_repetitions([&stage](const Origin& origin) {
    host::LogWriter{stage.server_log()}.write(Level::debug, wire::repetition_fields(origin));
  });
  server::FrontDoorOptions options;
  options.udp = {};
  const auto door = server::FrontDoor::open(*backend.once, stage.server_log(), options);
  if (!door) {
    return door.error();
  }
  (*door)->start();
  UdpLesson clients{stage, (*door)->udp()};
  for (const Action& action : lesson.actions) {
    if (Result<> done = clients.act(action); !done) {
      return done;
    }
  }
  return {};
}

}  // namespace

Result<LessonRun> play_sockets(const Lesson& lesson) {
  const auto stage = SocketStage::open(lesson.phase);
  if (!stage) {
    return stage.error();
  }
  if (const Result<> served = serve_udp_lesson(lesson, **stage); !served) {
    return served.error();
  }
  return (*stage)->finish();
}

}  // namespace kv::lessons
