#include "phase1_sockets/loop/thread_time.h"

#include <boost/test/unit_test.hpp>

#include "tests/eventually.h"

namespace kv::sockets {
BOOST_AUTO_TEST_SUITE(sockets_thread_time)

BOOST_AUTO_TEST_CASE(it_rises_while_the_thread_works) {
  const Duration before = thread_time();
  BOOST_TEST(eventually([before] { return thread_time() > before; }));
  BOOST_TEST((thread_time() <= time_of(CLOCK_THREAD_CPUTIME_ID)));
}

BOOST_AUTO_TEST_SUITE_END()
}  // namespace kv::sockets
