#include "common/os/sockets/address.h"

#include <netinet/in.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include <optional>

#include <boost/test/unit_test.hpp>

#include "common/os/clock.h"
#include "common/os/process/descriptor.h"
#include "tests/must.h"
#include "tests/phase2_rpc/held_names.h"

namespace kv::host {

BOOST_AUTO_TEST_SUITE(host_address)

BOOST_AUTO_TEST_CASE(a_numeric_address_resolves_to_itself_in_both_families) {
  const auto four =
      must(resolve({.host = "127.0.0.1", .port = 80, .off = false}, SOCK_STREAM, Purpose::connect));
  BOOST_TEST_REQUIRE(four.size() == 1U);
  BOOST_TEST(to_text(four[0]) == "127.0.0.1:80");
  const auto six =
      must(resolve({.host = "::1", .port = 81, .off = false}, SOCK_DGRAM, Purpose::connect));
  BOOST_TEST_REQUIRE(six.size() == 1U);
  BOOST_TEST(to_text(six[0]) == "[::1]:81");
  BOOST_TEST(six[0].port() == 81);
}

BOOST_AUTO_TEST_CASE(localhost_has_an_address) {
  const auto found =
      must(resolve({.host = "localhost", .port = 1, .off = false}, SOCK_STREAM, Purpose::connect));
  BOOST_TEST(!found.empty());
}

BOOST_AUTO_TEST_CASE(a_name_that_is_none_is_refused_with_the_name_in_the_reason) {
  const std::string why = error_text(
      resolve({.host = "no host", .port = 1, .off = false}, SOCK_STREAM, Purpose::connect));
  BOOST_TEST(why.starts_with("cannot resolve host 'no host': "), why);
}

BOOST_AUTO_TEST_CASE(a_slow_name_is_waited_for_until_the_deadline_or_a_signal_and_no_longer) {
  using namespace std::chrono_literals;
  const Descriptor signal{eventfd(1, EFD_CLOEXEC)};
  std::optional<rpc::HeldName> held{std::in_place};
  AddressSearch search{{.host = held->name, .port = 1, .off = false}, SOCK_STREAM};
  BOOST_TEST(!search.wait(run_now() + 20ms, -1));
  BOOST_TEST(search.why() ==
             "cannot resolve host 'held.invalid': no name server has answered in time");
  BOOST_TEST(!search.wait(never, signal.number()));
  held.reset();
  BOOST_TEST(search.wait(never, -1));
  BOOST_TEST(search.addresses().empty());
  BOOST_TEST(search.why().starts_with("cannot resolve host 'held.invalid': "));
}

BOOST_AUTO_TEST_CASE(a_socket_bound_to_port_0_tells_the_port_it_got) {
  const auto addresses =
      must(resolve({.host = "127.0.0.1", .port = 0, .off = false}, SOCK_STREAM, Purpose::listen));
  const int listener = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  BOOST_TEST_REQUIRE(bind(listener, addresses.at(0).get(), addresses[0].length) == 0);
  BOOST_TEST(address_of(listener).port() != 0);
  close(listener);
  BOOST_TEST(address_of(-1).length == 0U);
}

BOOST_AUTO_TEST_CASE(a_wildcard_is_told_from_an_address) {
  const auto is_wildcard_at = [](const char* numeric) {
    const auto found =
        must(resolve({.host = numeric, .port = 1, .off = false}, SOCK_DGRAM, Purpose::listen));
    BOOST_TEST_REQUIRE(found.size() == 1U);
    return is_wildcard(found[0]);
  };
  for (const char* wildcard : {"0.0.0.0", "::", "::ffff:0.0.0.0"}) {
    BOOST_TEST(is_wildcard_at(wildcard), wildcard);
  }
  for (const char* address : {"127.0.0.1", "1.0.0.0", "::1", "::ffff:127.0.0.1"}) {
    BOOST_TEST(!is_wildcard_at(address), address);
  }
}

BOOST_AUTO_TEST_CASE(a_printed_address_is_read_as_the_same_address) {
  for (const std::string printed : {"127.0.0.1:1", "0.0.0.0:1", "[::1]:1", "[::]:1",
                                    "[::ffff:127.0.0.1]:1", "[fe80::1%lo]:1"}) {
    const Endpoint endpoint = must(read_endpoint(printed));
    BOOST_TEST(to_text(endpoint) == printed);
    const auto found = must(resolve(endpoint, SOCK_STREAM, Purpose::listen));
    BOOST_TEST_REQUIRE(found.size() == 1U);
    BOOST_TEST(to_text(found[0]) == printed);
  }
}

BOOST_AUTO_TEST_CASE(a_wildcard_or_a_mapped_loopback_address_leads_to_this_machine) {
  const auto is_here = [](const char* numeric) {
    return is_loopback(
        must(resolve({.host = numeric, .port = 1, .off = false}, SOCK_STREAM, Purpose::connect))
            .at(0));
  };
  for (const char* here : {"0.0.0.0", "::", "::ffff:0.0.0.0", "::ffff:127.0.0.2"}) {
    BOOST_TEST(is_here(here), here);
  }
  for (const char* elsewhere : {"192.0.2.127", "::ffff:192.0.2.127", "2001:db8::7f00:1"}) {
    BOOST_TEST(!is_here(elsewhere), elsewhere);
  }
}

BOOST_AUTO_TEST_SUITE_END()

}  // namespace kv::host
