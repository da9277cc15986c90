// TLS as bytes in memory, without sockets.
#include "common/os/sockets/tls_pipe.h"

#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cstdlib>

#include <boost/test/unit_test.hpp>

#include "tests/common/os/certificates.h"
#include "tests/must.h"

namespace kv::host {
namespace {

std::shared_ptr<boost::asio::ssl::context> context_of(const TlsFiles& files, TlsSide side) {
  return must(open_tls(files, side));
}

/// A client's and a server's end, and what each has received.
struct Pair {
  Pair(const TlsFiles& client_files, const TlsFiles& server_files)
      : client_context(context_of(client_files, TlsSide::client)),
        server_context(context_of(server_files, TlsSide::server)),
        client(*client_context, TlsSide::client),
        server(*server_context, TlsSide::server) {}

  /// Carries bytes both ways, `step` at a time, until there are no more or one end refuses them.
  bool carry(std::size_t step) {
    for (;;) {
      Bytes up;
      client.take_output(up);
      Bytes down;
      server.take_output(down);
      if (up.empty() && down.empty()) {
        return true;
      }
      carried += up + down;
      if (!feed(server, up, step, server_heard) || !feed(client, down, step, client_heard)) {
        return false;
      }
    }
  }
  static bool feed(TlsPipe& to, ByteView bytes, std::size_t step, Bytes& heard) {
    for (; !bytes.empty(); bytes.remove_prefix(std::min(step, bytes.size()))) {
      if (!to.feed(bytes.substr(0, step), heard)) {
        return false;
      }
    }
    return true;
  }

  std::shared_ptr<boost::asio::ssl::context> client_context;
  std::shared_ptr<boost::asio::ssl::context> server_context;
  TlsPipe client;
  TlsPipe server;
  Bytes client_heard;
  Bytes server_heard;
  Bytes carried;
};

/// Whether `work` writes to fewer pages of memory than that. It runs in a child process, where the
/// first write to each page is a fault that the kernel counts.
bool writes_fewer_pages_than(long pages, const auto& work) {
  const auto faults = [] {
    rusage usage{};
    ::getrusage(RUSAGE_SELF, &usage);
    return usage.ru_minflt;
  };
  const pid_t child = ::fork();
  if (child == 0) {
    const long before = faults();
    const bool done = work();
    std::_Exit(done && faults() - before < pages ? 0 : 1);
  }
  int status = 0;
  BOOST_REQUIRE(child > 0 && ::waitpid(child, &status, 0) == child);
  return status == 0;
}

}  // namespace

BOOST_AUTO_TEST_SUITE(host_tls_pipe)

BOOST_AUTO_TEST_CASE(what_one_side_says_the_other_hears_however_the_network_cuts_it) {
  Certificates certificates;
  certificates.authority("ours");
  const TlsFiles one = certificates.signed_by("ours", "one");
  const TlsFiles two = certificates.signed_by("ours", "two");
  const Bytes large(100'000, 'x');
  for (const std::size_t step : {std::size_t{1}, std::size_t{7}, std::size_t{1'000'000}}) {
    Pair pair{one, two};
    BOOST_TEST(!pair.client.established());
    BOOST_REQUIRE(pair.carry(step));
    BOOST_TEST(pair.client.established());
    BOOST_TEST(pair.client.seal("a word in confidence"));
    BOOST_TEST(pair.server.seal(large));
    BOOST_REQUIRE(pair.carry(step));
    BOOST_TEST(pair.server_heard == "a word in confidence");
    BOOST_TEST((pair.client_heard == large));
    BOOST_TEST(!pair.carried.contains("confidence"));
  }
}

BOOST_AUTO_TEST_CASE(a_hello_names_the_host_and_never_an_address) {
  Certificates certificates;
  certificates.authority("ours");
  TlsFiles files = certificates.signed_by("ours", "one");
  const auto hello_has = [&files](std::string_view dialed, std::string_view name) {
    const auto context = context_of(files, TlsSide::client);
    Bytes hello;
    TlsPipe{*context, TlsSide::client, dialed}.take_output(hello);
    return hello.contains(name);
  };
  BOOST_TEST(hello_has("store.test.", "store.test"));
  BOOST_TEST(!hello_has("store.test.", "store.test."));
  BOOST_TEST(!hello_has("127.0.0.1", "127.0.0.1"));
  BOOST_TEST(!hello_has("fe80::1%lo", "fe80::1"));
  files.name = "expected.test";
  BOOST_TEST(hello_has("127.0.0.1", "expected.test"));
}

BOOST_AUTO_TEST_CASE(a_byte_that_was_changed_on_the_way_ends_the_conversation) {
  Certificates certificates;
  certificates.authority("ours");
  const TlsFiles files = certificates.signed_by("ours", "both");
  Pair pair{files, files};
  BOOST_REQUIRE(pair.carry(1000));
  BOOST_TEST(pair.client.seal("pay 100 to Alice"));
  Bytes sealed;
  pair.client.take_output(sealed);
  sealed[sealed.size() / 2] = static_cast<char>(sealed[sealed.size() / 2] ^ 1);
  BOOST_TEST(!pair.server.feed(sealed, pair.server_heard));
  BOOST_TEST(pair.server_heard.empty());
  BOOST_TEST(pair.server.why().starts_with("TLS: "), pair.server.why());
}

BOOST_AUTO_TEST_CASE(either_side_refuses_a_certificate_of_another_authority) {
  Certificates certificates;
  const std::string ours = certificates.authority("ours");
  certificates.authority("theirs");
  const TlsFiles good = certificates.signed_by("ours", "good");
  TlsFiles stranger = certificates.signed_by("theirs", "stranger");
  stranger.authority = ours;  // it would trust us
  Pair asked{stranger, good};
  BOOST_TEST(!asked.carry(1000));
  BOOST_TEST(asked.server.why().contains("verify failed"), asked.server.why());
  Pair asking{good, stranger};
  BOOST_TEST(!asking.carry(1000));
  BOOST_TEST(asking.client.why().contains("verify failed"), asking.client.why());
}

BOOST_AUTO_TEST_CASE(a_peer_is_spoken_to_only_under_the_name_that_was_asked_for) {
  Certificates certificates;
  certificates.authority("ours");
  const TlsFiles server = certificates.signed_by("ours", "replica.example");
  TlsFiles client = certificates.signed_by("ours", "client");
  client.name = "replica.example";
  Pair good{client, server};
  BOOST_TEST(good.carry(1000));
  client.name = "other.example";
  Pair wrong{client, server};
  BOOST_TEST(!wrong.carry(1000));
  BOOST_TEST(wrong.client.why().contains("verify failed: hostname mismatch"), wrong.client.why());
}

BOOST_AUTO_TEST_CASE(a_small_message_does_not_touch_the_memory_that_a_large_one_used) {
  Certificates certificates;
  certificates.authority("ours");
  const TlsFiles files = certificates.signed_by("ours", "both");
  Pair pair{files, files};
  BOOST_REQUIRE(pair.carry(1000));
  constexpr long large_bytes = 32 << 20;
  Bytes sealed;
  BOOST_REQUIRE(pair.client.seal(Bytes(large_bytes, 'x')));
  pair.client.take_output(sealed);
  BOOST_TEST(writes_fewer_pages_than(large_bytes / ::sysconf(_SC_PAGESIZE) / 2, [&] {
    Bytes small;
    const bool is_sealed = pair.client.seal("small");
    pair.client.take_output(small);
    return is_sealed && !small.empty();
  }));
}

BOOST_AUTO_TEST_CASE(the_end_of_one_direction_is_no_failure_and_is_sent_once) {
  Certificates certificates;
  certificates.authority("ours");
  const TlsFiles files = certificates.signed_by("ours", "both");
  Pair pair{files, files};
  BOOST_REQUIRE(pair.carry(1000));
  Bytes up;
  BOOST_TEST(pair.client.encrypt("question", up).has_value());
  pair.client.end_output(up);
  BOOST_TEST(pair.server.decrypt(up, pair.server_heard).has_value());
  BOOST_TEST((pair.server_heard == "question" && pair.server.input_ended()));

  Bytes again;
  pair.client.end_output(again);
  BOOST_TEST(again.empty());

  Bytes down;
  BOOST_TEST(pair.server.encrypt("answer", down).has_value());
  BOOST_TEST(pair.client.decrypt(down, pair.client_heard).has_value());
  BOOST_TEST((pair.client_heard == "answer" && !pair.client.input_ended()));
}

BOOST_AUTO_TEST_CASE(nothing_is_encrypted_before_the_handshake_or_after_a_failure) {
  Certificates certificates;
  certificates.authority("ours");
  const TlsFiles files = certificates.signed_by("ours", "both");
  Pair pair{files, files};
  Bytes out;
  BOOST_TEST(pair.server.encrypt({}, out).has_value());
  BOOST_TEST(!pair.server.encrypt("too early", out).has_value());
  BOOST_TEST(out.empty());
  BOOST_REQUIRE(pair.carry(1000));
  const Result<> damaged = pair.server.decrypt(Bytes(1000, 'x'), pair.server_heard);
  BOOST_REQUIRE(!damaged.has_value());
  BOOST_TEST(damaged.error().message.starts_with("TLS: "), damaged.error().message);
  BOOST_TEST(!pair.server.encrypt("too late", out).has_value());
  BOOST_TEST(!pair.client.decrypt(out, pair.client_heard).has_value());  // the alert
  BOOST_TEST(pair.client_heard.empty());
}

BOOST_AUTO_TEST_CASE(bytes_that_are_no_tls_are_refused) {
  Certificates certificates;
  certificates.authority("ours");
  Pair pair{certificates.signed_by("ours", "one"), certificates.signed_by("ours", "two")};
  BOOST_TEST(!pair.server.feed(Bytes(1000, 'x'), pair.server_heard));
  BOOST_TEST(pair.server_heard.empty());
  BOOST_TEST(!pair.client.feed(Bytes(1000, 'x'), pair.client_heard));
}

BOOST_AUTO_TEST_SUITE_END()

}  // namespace kv::host
