// Mutual TLS between real sockets: who is accepted, who is not, and one clear line for each
// refusal.
#include "common/os/sockets/tls.h"

#include <condition_variable>
#include <filesystem>
#include <fstream>
#include <mutex>
#include <thread>

#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/read.hpp>
#include <boost/asio/ssl/context.hpp>
#include <boost/asio/ssl/stream.hpp>
#include <boost/asio/write.hpp>
#include <boost/test/unit_test.hpp>

#include "common/os/clock.h"
#include "common/os/disk/whole_file.h"
#include "phase2_rpc/client/rpc_client.h"
#include "phase2_rpc/server/dispatcher.h"
#include "phase2_rpc/server/rpc_server.h"
#include "phase2_rpc/server/server_methods.h"
#include "tests/common/os/certificates.h"
#include "tests/must.h"

namespace kv::rpc {
BOOST_AUTO_TEST_SUITE(phase2_tls)

namespace {

using namespace std::chrono_literals;
using boost::asio::ip::tcp;

/// What one side logged.
class Notices {
 public:
  void take(std::string_view fields) {
    const std::lock_guard lock{mutex_};
    lines_.emplace_back(fields);
    came_.notify_all();
  }
  std::string wait_for(std::string_view text) {
    std::unique_lock lock{mutex_};
    std::string found;
    came_.wait_for(lock, 30s, [&] {
      for (const std::string& line : lines_) {
        found = !line.contains(text) ? found : line;
      }
      return !found.empty();
    });
    return found;
  }

 private:
  std::mutex mutex_;  // guards lines_
  std::condition_variable came_;
  std::vector<std::string> lines_;
};

struct World {
  explicit World(const host::TlsFiles& files, const ServerCore::Options& core = {})
      : server{{.listen = {.host = "127.0.0.1", .port = 0}, .core = core, .tls = files},
               dispatcher,
               [this](Level, std::string_view fields) { server_said.take(fields); }} {
    serve_server_methods(dispatcher, [] { return true; });
    BOOST_REQUIRE_EQUAL(server.start(), "");
  }

  Answered<Health> ask_with(const host::TlsFiles& files, Duration timeout = 30s) {
    RpcClient client{{.servers = {server.address()}, .tls = files},
                     [this](Level, std::string_view fields) { client_said.take(fields); }};
    BOOST_REQUIRE_EQUAL(client.why_unusable(), "");
    return client.call_and_wait(server_health, Nothing{}, {}, timeout);
  }

  tcp::socket connect(boost::asio::io_context& loop) const {
    tcp::socket socket{loop};
    const auto address = server.address();
    socket.connect({boost::asio::ip::make_address(address.host), address.port});
    return socket;
  }

  Notices server_said;
  Notices client_said;
  Dispatcher dispatcher{[] { return host::run_now(); },
                        [](const std::function<void()>&) { return false; }};
  RpcServer server;
};

}  // namespace

BOOST_AUTO_TEST_CASE(both_sides_of_one_authority_talk) {
  host::Certificates certificates;
  certificates.authority("ours");
  World world{certificates.signed_by("ours", "server")};
  BOOST_TEST(world.ask_with(certificates.signed_by("ours", "client")).answer.value().serving);
}

BOOST_AUTO_TEST_CASE(a_client_of_another_authority_is_refused) {
  host::Certificates certificates;
  const std::string ours = certificates.authority("ours");
  certificates.authority("theirs");
  World world{certificates.signed_by("ours", "server")};
  host::TlsFiles stranger = certificates.signed_by("theirs", "stranger");
  stranger.authority = ours;  // it would trust the server
  BOOST_TEST(!world.ask_with(stranger, 1s).answer);
  BOOST_TEST(world.server_said.wait_for("verify failed").contains("why=\"TLS: "));
}

BOOST_AUTO_TEST_CASE(an_authority_that_another_one_vouches_for_is_believed_by_itself) {
  host::Certificates certificates;
  certificates.authority("root");
  certificates.authority("department", "root");
  World world{certificates.signed_by("department", "server")};
  BOOST_TEST(world.ask_with(certificates.signed_by("department", "client")).answer.value().serving);
}

BOOST_AUTO_TEST_CASE(who_is_refused_is_told_why) {
  host::Certificates certificates;
  certificates.authority("ours");
  certificates.authority("theirs");
  const host::TlsFiles server = certificates.signed_by("ours", "server");
  World world{server};
  host::TlsFiles stranger = certificates.signed_by("theirs", "stranger");
  stranger.authority = server.authority;
  BOOST_TEST(world.ask_with(stranger, 1s).result.why.contains("unknown ca"));
  const host::TlsFiles servers_only = certificates.signed_by("ours", "servers-only", "serverAuth");
  const auto refused = world.ask_with(servers_only, 1s).result;
  BOOST_TEST(refused.why.contains("lacks client authentication"), refused.why);
}

BOOST_AUTO_TEST_CASE(a_server_of_another_authority_is_refused_by_its_client) {
  host::Certificates certificates;
  certificates.authority("ours");
  certificates.authority("theirs");
  World world{certificates.signed_by("theirs", "impostor")};
  const auto answered = world.ask_with(certificates.signed_by("ours", "client"), 1s);
  BOOST_TEST(!answered.answer);
  BOOST_TEST(answered.result.why.contains("verify failed"));
}

BOOST_AUTO_TEST_CASE(a_server_is_spoken_to_only_under_the_name_that_was_asked_for) {
  host::Certificates certificates;
  certificates.authority("ours");
  World world{certificates.signed_by("ours", "one.example")};
  host::TlsFiles client = certificates.signed_by("ours", "client");
  client.name = "one.example";
  BOOST_TEST(world.ask_with(client).answer.value().serving);
  for (const std::string other : {"two.example", "127.0.0.1"}) {
    client.name = other;
    const auto answered = world.ask_with(client, 1s);
    BOOST_TEST(!answered.answer);
    const bool is_address = other == "127.0.0.1";
    BOOST_TEST(
        answered.result.why.contains(is_address ? "IP address mismatch" : "hostname mismatch"),
        answered.result.why);
  }
}

BOOST_AUTO_TEST_CASE(a_client_without_a_certificate_is_refused) {
  namespace ssl = boost::asio::ssl;
  host::Certificates certificates;
  certificates.authority("ours");
  World world{certificates.signed_by("ours", "server")};
  boost::asio::io_context loop;
  ssl::context context{ssl::context::tls_client};
  ssl::stream<tcp::socket> nameless{world.connect(loop), context};
  boost::system::error_code error;
  nameless.handshake(ssl::stream_base::client, error);
  std::array<char, 16> bytes{};
  while (!error) {  // the client's side of TLS 1.3 ends before the server has decided
    nameless.read_some(boost::asio::buffer(bytes), error);
  }
  BOOST_TEST(world.server_said.wait_for("why=\"TLS: ").contains("did not return a certificate"));
}

namespace {

using SecureSocket = boost::asio::ssl::stream<tcp::socket>;

/// The next frame of `type`. Answers pings before it.
FrameHeader next_frame(SecureSocket& socket, FrameType type) {
  while (true) {
    std::array<char, header_bytes> head{};
    boost::asio::read(socket, boost::asio::buffer(head));
    const auto header = read_header({head.data(), head.size()});
    BOOST_REQUIRE_MESSAGE(header, header.error().message);
    Bytes payload(header->payload_bytes, ' ');
    boost::asio::read(socket, boost::asio::buffer(payload));
    if (header->type == FrameType::ping) {
      Bytes pong;
      append_frame(pong, {.type = FrameType::pong}, {}, {});
      boost::asio::write(socket, boost::asio::buffer(pong));
    }
    if (header->type == type) {
      return *header;
    }
  }
}

Bytes hello_and_health() {
  Bytes out;
  append_frame(out, {.type = FrameType::hello}, {}, wire::encode(Hello{}));
  append_frame(out, {.type = FrameType::request, .method = server_health.id, .id = 1}, {}, {});
  return out;
}

}  // namespace

BOOST_AUTO_TEST_CASE(a_client_whose_handshake_takes_longer_than_a_tick_is_served) {
  namespace ssl = boost::asio::ssl;
  host::Certificates certificates;
  certificates.authority("ours");
  World world{certificates.signed_by("ours", "server"), {.keep_alive = {.silence_max = 1ms}}};
  const auto context =
      must(host::open_tls(certificates.signed_by("ours", "client"), host::TlsSide::client));
  boost::asio::io_context loop;
  SecureSocket slow{world.connect(loop), *context};
  SecureSocket clock{world.connect(loop), *context};  // gets pings from ticks, and so shows them
  clock.handshake(ssl::stream_base::client);
  boost::asio::write(clock, boost::asio::buffer(hello_and_health()));
  for (int ticks = 0; ticks < 2; ++ticks) {
    next_frame(clock, FrameType::ping);
  }
  slow.handshake(ssl::stream_base::client);
  boost::asio::write(slow, boost::asio::buffer(hello_and_health()));
  BOOST_TEST((next_frame(slow, FrameType::answer).code == Code::ok));
}

BOOST_AUTO_TEST_CASE(plain_text_on_a_port_of_tls_is_refused) {
  host::Certificates certificates;
  certificates.authority("ours");
  World world{certificates.signed_by("ours", "server")};
  const auto answered = world.ask_with({}, 200ms);
  BOOST_TEST(!answered.answer);
  BOOST_TEST(world.server_said.wait_for("why=\"TLS: ") != "");
}

BOOST_AUTO_TEST_CASE(tls_to_a_port_of_plain_text_is_refused) {
  host::Certificates certificates;
  certificates.authority("ours");
  World world{host::TlsFiles{}};
  const auto answered = world.ask_with(certificates.signed_by("ours", "client"), 1s);
  BOOST_TEST(!answered.answer);
  BOOST_TEST(world.server_said.wait_for("event=rpc_dropped") != "");
}

BOOST_AUTO_TEST_CASE(a_file_that_cannot_be_used_is_named_in_one_line) {
  host::Certificates certificates;
  certificates.authority("ours");
  const host::TlsFiles good = certificates.signed_by("ours", "server");
  host::TlsFiles bad = good;
  bad.certificate = certificates.file("nowhere.pem");
  std::string why = host::open_tls(bad, host::TlsSide::server).error().message;
  BOOST_TEST(why.contains("nowhere.pem"));
  bad = good;
  bad.key = certificates.file("ours.key");  // of another certificate
  why = host::open_tls(bad, host::TlsSide::server).error().message;
  BOOST_TEST(why.contains("ours.key"));
  bad.key = std::filesystem::temp_directory_path();
  why = host::open_tls(bad, host::TlsSide::server).error().message;
  BOOST_TEST(why.ends_with("is a folder, not a file"), why);
  std::swap(bad.key = good.key, bad.certificate);
  why = host::open_tls(bad, host::TlsSide::server).error().message;
  BOOST_TEST(why.ends_with("server.key: has no CERTIFICATE in PEM"), why);
  bad = good;
  bad.authority.clear();
  why = host::open_tls(bad, host::TlsSide::server).error().message;
  BOOST_TEST(why.contains("--tls-ca"));
  BOOST_TEST(!why.contains('\n'));
}

BOOST_AUTO_TEST_CASE(files_that_were_saved_with_a_byte_order_mark_are_good) {
  host::Certificates certificates;
  certificates.authority("ours");
  const host::TlsFiles files = certificates.signed_by("ours", "server");
  for (const std::string& path : {files.certificate, files.key, files.authority}) {
    const Bytes pem = must(host::read_whole_file(path, 1 << 20));
    std::ofstream{path} << "\xef\xbb\xbf" << pem;
  }
  BOOST_TEST((must(host::open_tls(files, host::TlsSide::server)) != nullptr));
}

BOOST_AUTO_TEST_CASE(what_can_be_no_name_is_refused_in_one_line) {
  host::Certificates certificates;
  certificates.authority("ours");
  host::TlsFiles files = certificates.signed_by("ours", "client");
  files.name = std::string{"one\0two", 7};
  const std::string why = host::open_tls(files, host::TlsSide::client).error().message;
  BOOST_TEST(why.contains("--tls-name"), why);
}

BOOST_AUTO_TEST_CASE(without_tls_only_this_machine_is_served_unless_somebody_says_so) {
  Dispatcher dispatcher{[] { return host::run_now(); },
                        [](const std::function<void()>&) { return false; }};
  const auto ignore = [](Level, std::string_view) {};
  RpcServer::Options options{.listen = {.host = "0.0.0.0", .port = 0}};
  RpcServer refusing{options, dispatcher, ignore};
  BOOST_TEST(refusing.start().contains("--insecure"));
  options.insecure = true;
  RpcServer daring{options, dispatcher, ignore};
  BOOST_TEST(daring.start() == "");
}

BOOST_AUTO_TEST_CASE(a_server_with_a_setting_in_its_options_and_its_credentials_needs_them_equal) {
  host::Certificates certificates;
  certificates.authority("ours");
  const host::TlsFiles files = certificates.signed_by("ours", "server");
  std::ofstream{certificates.file("password")} << "sesame";
  std::ofstream{certificates.file("secret")} << "shibboleth";
  host::CredentialFiles shared{.tls = files,
                               .password = certificates.file("password"),
                               .secret = certificates.file("secret")};
  Dispatcher dispatcher{nullptr, nullptr};
  const auto start = [&](const host::TlsFiles& tls, const std::string& secret) {
    const RpcServer::Options options{.listen = {.host = "127.0.0.1", .port = 0},
                                     .tls = tls,
                                     .secret = secret,
                                     .credentials = must(host::Credentials::read(shared))};
    return RpcServer{options, dispatcher, {}}.start();
  };
  host::TlsFiles other = files;
  other.key = certificates.file("./") + std::filesystem::path{files.key}.filename().string();
  BOOST_TEST(start(other, "shibboleth") == "");
  other.authority = certificates.authority("theirs");
  BOOST_TEST(start(other, "").starts_with("the options tls and credentials have different"));
  BOOST_TEST(start({}, "other").starts_with("the options secret and credentials have different"));
  shared.tls.client_certificates_optional = true;
  BOOST_TEST(start(files, "").starts_with("the options tls and credentials have different"));
  shared.secret.clear();
  BOOST_TEST(start({}, "sesame").starts_with("the option secret is the password too"));
}

BOOST_AUTO_TEST_CASE(a_client_is_unusable_if_its_shared_context_lacks_one_of_its_settings) {
  host::Certificates certificates;
  certificates.authority("ours");
  const host::TlsFiles files = certificates.signed_by("ours", "client");
  RpcClient::Options options{.servers = {{.host = "127.0.0.1", .port = 1}},
                             .drive = RpcClient::Drive::caller,  // it connects only for a call
                             .tls = files,
                             .tls_context = must(host::open_tls(files, host::TlsSide::client))};
  const auto why_unusable = [&options] { return RpcClient{options, {}}.why_unusable(); };
  BOOST_TEST(why_unusable() == "");
  options.tls.name = "server";
  BOOST_TEST(why_unusable().starts_with("the options tls and tls_context have different"));
  options.tls = {.authority = certificates.authority("theirs")};
  BOOST_TEST(why_unusable().starts_with("the options tls and tls_context have different"));
}

BOOST_AUTO_TEST_SUITE_END()

}  // namespace kv::rpc
