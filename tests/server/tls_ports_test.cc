// TLS on the front door's ports: the same clients, the same answers.
#include <fcntl.h>
#include <openssl/ssl.h>

#include <fstream>

#include <boost/asio/ssl/context.hpp>
#include <boost/test/unit_test.hpp>

#include "common/os/sockets/tls_pipe.h"
#include "tests/common/os/certificates.h"
#include "tests/must.h"
#include "tests/phase1_sockets/socket_client.h"
#include "tests/server/door_world.h"

namespace kv::server {
BOOST_AUTO_TEST_SUITE(phase1_tls_ports)

namespace {

struct World {
  static FrontDoorOptions options(const host::TlsFiles& files) {
    FrontDoorOptions options = on_free_ports();
    options.resp = options.memcache = options.http = options.tcp;
    options.security.tls = files;
    options.udp = host::endpoint_off;
    options.tls_ports.http = true;
    return options;
  }

  host::Certificates certificates;
  const std::string authority = certificates.authority("ours");
  DoorWorld door{options(certificates.signed_by("ours", "server"))};
};

class TlsTalk {
 public:
  TlsTalk(const host::TlsFiles& files, const host::SocketAddress& to)
      : context_(must(host::open_tls(files, host::TlsSide::client))),
        pipe_(*context_, host::TlsSide::client),
        socket_(to) {
    while (!pipe_.established() && carry()) {
    }
  }

  /// What comes, `bytes` at least unless the server closes.
  std::string ask(std::string_view request, std::size_t bytes) {
    BOOST_REQUIRE(pipe_.seal(request));
    received_.clear();
    while (received_.size() < bytes && carry()) {
    }
    return received_;
  }
  /// Says with the request that it was the last.
  std::string ask_last(std::string_view request) {
    BOOST_REQUIRE(pipe_.seal(request));
    pipe_.end_output();
    received_.clear();
    while (carry()) {
    }
    return received_;
  }
  /// Whether the server has sent close_notify.
  bool ended_properly() const { return pipe_.input_ended(); }

 private:
  bool carry() {
    Bytes out;
    pipe_.take_output(out);
    const std::string came = socket_.exchange(out, 1);
    return !came.empty() && pipe_.feed(came, received_);
  }

  std::shared_ptr<boost::asio::ssl::context> context_;
  host::TlsPipe pipe_;
  sockets::TcpTalk socket_;
  Bytes received_;
};

}  // namespace

BOOST_AUTO_TEST_CASE(every_port_speaks_its_protocol_through_tls) {
  World world;
  const host::TlsFiles files = world.certificates.signed_by("ours", "client");
  const FrontDoor& door = *world.door.door;
  const std::string value(1'000'000, 'v');
  TlsTalk line{files, door.tcp()};
  BOOST_TEST(line.ask("PUT a " + value + "\n", 3) == "OK\n");
  BOOST_TEST((line.ask("GET a\n", value.size() + 7) == "VALUE " + value + "\n"));
  TlsTalk redis{files, door.resp()};
  std::string pipeline;
  std::string expected;
  for (int i = 1; i <= 10'000; ++i) {
    pipeline += "INCR n\r\n";
    expected += ":" + std::to_string(i) + "\r\n";
  }
  BOOST_TEST((redis.ask(pipeline, expected.size()) == expected));
  TlsTalk memcached{files, door.memcache()};
  BOOST_TEST(memcached.ask("get n\r\n", 25) == "VALUE n 0 5\r\n10000\r\nEND\r\n");
  TlsTalk http{files, door.http()};
  const std::string page = http.ask("GET /healthz HTTP/1.1\r\nHost: x\r\n\r\n", SIZE_MAX);
  BOOST_TEST(page.starts_with("HTTP/1.1 200 OK"));
  BOOST_TEST(page.ends_with("ok\n"));
}

BOOST_AUTO_TEST_CASE(who_says_that_no_more_comes_gets_all_answers) {
  World world;
  TlsTalk client{world.certificates.signed_by("ours", "client"), world.door.door->resp()};
  BOOST_TEST(client.ask("SET v " + std::string(60'000, 'v') + "\r\n", 5) == "+OK\r\n");
  std::string gets;
  for (int i = 0; i < 100; ++i) {
    gets += "GET v\r\n";
  }
  BOOST_TEST(client.ask_last(gets).size() == 100 * (60'000 + 10));
}

BOOST_AUTO_TEST_CASE(a_page_has_its_length_and_a_proper_end) {
  World world;
  const host::TlsFiles files = world.certificates.signed_by("ours", "client");
  for (const char* request : {"GET /healthz HTTP/1.0\r\n\r\n", "HEAD /healthz HTTP/1.1\r\n\r\n"}) {
    TlsTalk client{files, world.door.door->http()};
    BOOST_TEST(client.ask_last(request).contains("Content-Length: 3\r\n"));
    BOOST_TEST(client.ended_properly());
  }
}

BOOST_AUTO_TEST_CASE(a_client_resumes_its_session) {
  World world;
  const auto context =
      must(host::open_tls(world.certificates.signed_by("ours", "client"), host::TlsSide::client));
  std::unique_ptr<SSL_SESSION, host::Release<SSL_SESSION_free>> session;
  for (const int resumed : {0, 1}) {
    const sockets::TcpTalk client{world.door.door->resp()};
    BOOST_REQUIRE(::fcntl(client.number(), F_SETFL, 0) == 0);  // blocking
    const std::unique_ptr<SSL, host::Release<SSL_free>> ssl{SSL_new(context->native_handle())};
    SSL_set_fd(ssl.get(), client.number());
    SSL_set_session(ssl.get(), session.get());
    BOOST_REQUIRE(SSL_connect(ssl.get()) == 1);
    char answer[7];
    BOOST_REQUIRE(SSL_write(ssl.get(), "PING\r\n", 6) == 6);
    BOOST_TEST(SSL_read(ssl.get(), answer, sizeof answer) == 7);
    BOOST_TEST(SSL_session_reused(ssl.get()) == resumed);
    session.reset(SSL_get1_session(ssl.get()));
    SSL_shutdown(ssl.get());
  }
}

BOOST_AUTO_TEST_CASE(who_has_no_certificate_of_the_authority_is_closed_and_logged) {
  World world;
  world.certificates.authority("theirs");
  host::TlsFiles stranger = world.certificates.signed_by("theirs", "stranger");
  stranger.authority = world.authority;
  const FrontDoor& door = *world.door.door;
  BOOST_TEST(TlsTalk(stranger, door.resp()).ask("PING\r\n", SIZE_MAX) == "");
  sockets::TcpTalk plain{door.resp()};
  plain.send("PING\r\n");
  BOOST_TEST(!plain.receive_until_closed().contains("PONG"));
  TlsTalk good{world.certificates.signed_by("ours", "client"), door.resp()};
  BOOST_TEST(good.ask("PING\r\n", 7) == "+PONG\r\n");
  BOOST_TEST(world.door.stop_and_read_log().contains("event=tls_refused"));
}

BOOST_AUTO_TEST_CASE(a_handshake_that_never_comes_has_a_deadline) {
  host::Certificates certificates;
  certificates.authority("ours");
  FrontDoorOptions options = World::options(certificates.signed_by("ours", "server"));
  options.request_timeout = std::chrono::milliseconds{20};
  DoorWorld world{options};
  BOOST_TEST(sockets::TcpTalk{world.door->resp()}.receive_until_closed() == "");
}

BOOST_AUTO_TEST_CASE(credentials_without_tls_leave_the_option_security_in_effect) {
  host::Certificates certificates;
  certificates.authority("ours");
  FrontDoorOptions options = World::options(certificates.signed_by("ours", "server"));
  std::ofstream{certificates.file("password")} << "sesame";
  options.credentials = must(host::Credentials::read({.password = certificates.file("password")}));
  DoorWorld world{options};
  sockets::TcpTalk plain{world.door->resp()};
  plain.send("AUTH sesame\r\nQUIT\r\n");
  BOOST_REQUIRE(!plain.receive_until_closed().contains("OK"));
  TlsTalk talk{certificates.signed_by("ours", "client"), world.door->resp()};
  BOOST_TEST(talk.ask("GET k\r\n", 7).starts_with("-NOAUTH"));
}

BOOST_AUTO_TEST_CASE(a_door_does_not_open_with_a_setting_that_would_have_no_effect) {
  host::Certificates certificates;
  certificates.authority("ours");
  std::ofstream{certificates.file("password")} << "sesame";
  PatientService service;
  LogFile file{Level::info};
  FrontDoorOptions options = World::options({});
  const auto refusal = [&] {
    const auto door = FrontDoor::open(service, file.log(), options);
    return door ? "" : door.error().message;
  };
  BOOST_TEST(refusal().starts_with("the option tls_ports names a port"));
  options.credentials = must(host::Credentials::read(
      {.tls = certificates.signed_by("ours", "one"), .password = certificates.file("password")}));
  BOOST_TEST(refusal() == "");
  options.security.tls = certificates.signed_by("ours", "other");
  BOOST_TEST(refusal().starts_with("the options tls and credentials have different"));
  options.security.tls = certificates.signed_by("ours", "one");
  options.credentials = nullptr;
  options.udp = options.tcp;
  BOOST_TEST(refusal().starts_with("UDP can have neither"));
}

BOOST_AUTO_TEST_SUITE_END()
}  // namespace kv::server
