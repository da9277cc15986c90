// Tests how operations are assigned to runs that a user started by hand. In such runs a client logs
// to its default file, whichever phase it talks to.
#include "tools/logs/compare/run_finder.h"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>

#include <boost/test/unit_test.hpp>

#include "tools/logs/compare/compare_command.h"
#include "tools/logs/compare/compare_row.h"
#include "tools/logs/compare/run_words.h"

namespace kv::logs {
namespace {

/// Writes the logs of servers and of one client at a time. Each line advances the clock by 1 ms.
class ByHand {
 public:
  ByHand() { std::filesystem::remove_all(root_); }
  ByHand(const ByHand&) = delete;
  ByHand& operator=(const ByHand&) = delete;
  ~ByHand() {
    std::error_code unknown;
    std::filesystem::remove_all(root_, unknown);
  }

  /// Logs the start of a server. In phases 3 to 5, `data` is its data directory, and `records` is
  /// the number of records that it recovers.
  void start(int phase, const std::string& folder, const std::string& data = "", int records = 0) {
    server_log_ = folder + "/server-1.log";
    server_ = fmt::format("phase={}{} event=", phase, phase > 2 ? " node=1" : "");
    if (phase > 1) {
      server_says("started data=" + data);
    }
    if (phase > 2) {
      server_says(fmt::format("recovered snapshot_record=0 records={}", records));
    }
    server_says("listening tcp=0.0.0.0:1111 threads=1");
  }
  void stop() { server_says("stopped"); }
  void server_says(const std::string& event) { log(server_log_, server_ + event); }
  void cluster_says(const std::string& event) {
    log("phase5_raft/cluster.log", "phase=5 process=cluster event=" + event);
  }
  void wait(int ms) { now_ms_ += ms; }

  void new_client(const std::string& file = "phase1_sockets/tcp_client.log",
                  const std::string& door = "tcp") {
    client_log_ = file;
    client_ = fmt::format("c{}", now_ms_);
    operations_ = 0;
    client_says(fmt::format(R"(start server="{} 127.0.0.1:1111")", door));
  }
  void put(const std::string& value, const std::string& result = "ok") {
    ask("put", "value=" + value, "answer", "result=" + result);
  }
  void get(const std::string& value) {
    ask("get", "", "answer", value.empty() ? "result=not_found" : "result=ok value=" + value);
  }
  /// Logs a put that reaches no server: only the client logs it, and ends it with `event` after
  /// `ms`.
  void put_in_vain(const std::string& event, int ms) {
    const std::string op = fmt::format("op={}.{}", client_, ++operations_);
    client_says(fmt::format("request {} verb=put key=a value=lost", op));
    wait(ms);
    client_says(fmt::format("{} {} result={} us={}", event, op,
                            event == "timeout" ? "unknown" : "unavailable", ms * 1000));
  }
  void log_requests(bool logs) { logs_requests_ = logs; }

  /// Runs the comparison, and returns a text such as "phase2_rpc 3 yes; " for each row.
  std::string table(const std::string& folder = "") {
    const auto judged = tools::read_groups({root_ / folder});
    BOOST_TEST_REQUIRE(judged.has_value(), judged.error().message);
    notes_ = judged->notes;
    std::string text;
    rows_.clear();
    for (const Group& group : judged->groups) {
      const Row& row = rows_.emplace_back(row_of(group));
      const Verdict verdict = row.linearizable.verdict;
      text += fmt::format("{} {} {}; ", row.name, row.operations,
                          verdict == Verdict::yes  ? "yes"
                          : verdict == Verdict::no ? "NO"
                                                   : "?");
    }
    return text;
  }
  const Row& row() const { return rows_.at(0); }
  std::string notes() const { return fmt::format("{}", fmt::join(notes_, "\n")); }

 private:
  void ask(const std::string& verb, const std::string& value, const std::string& end,
           const std::string& result) {
    const std::string op = fmt::format("op={}.{}", client_, ++operations_);
    client_says(fmt::format("request {} verb={} key=a {}", op, verb, value));
    if (logs_requests_) {
      server_says(fmt::format("request {} transport=tcp verb={} key=a", op, verb));
    }
    client_says(fmt::format("{} {} us=1000 {}", end, op, result));
  }
  void client_says(const std::string& event) {
    log(client_log_, fmt::format("phase=1 client={} event={}", client_, event));
  }
  void log(const std::string& file, const std::string& fields) {
    std::filesystem::create_directories((root_ / file).parent_path());
    ++now_ms_;
    std::ofstream{root_ / file, std::ios::app} << fmt::format(
        "2026-11-20T12:00:{:02}.{:03}000Z info {}\n", now_ms_ / 1000, now_ms_ % 1000, fields);
  }

  std::filesystem::path root_ =
      std::filesystem::temp_directory_path() / fmt::format("by-hand-{}", getpid());
  int now_ms_ = 0;
  std::string server_log_;
  std::string server_;
  std::string client_log_;
  std::string client_;
  int operations_ = 0;
  bool logs_requests_ = true;
  std::vector<Row> rows_;
  std::vector<std::string> notes_;
};

}  // namespace

BOOST_FIXTURE_TEST_SUITE(tools_run_finder, ByHand)

// The server listens only for TCP. A UDP client and an RPC client call the same port number, so
// their operations can't have reached this server.
BOOST_AUTO_TEST_CASE(a_client_with_the_wrong_transport_belongs_to_no_run) {
  start(2, "phase2_rpc");
  new_client();
  put("1");
  new_client("phase1_sockets/udp_client.log", "udp");
  put_in_vain("not_sent", 500);
  new_client("phase2_rpc/rpc_client.log", "rpc");
  put_in_vain("not_sent", 500);
  new_client();
  put_in_vain("timeout", 500);  // this client calls the right port
  stop();
  BOOST_TEST(table() == "phase2_rpc 2 yes; ");
}

// One client talks to a server of phase 2, and later to a server of phase 5.
BOOST_AUTO_TEST_CASE(each_operation_counts_for_the_server_that_logged_it) {
  start(2, "phase2_rpc");
  new_client();
  put("1");
  stop();
  wait(500);
  put_in_vain("not_sent", 0);
  wait(500);
  start(5, "phase5_raft/logs", "d");
  get("");
  BOOST_TEST(table() == "phase2_rpc 2 yes; phase5_raft 1 yes; ");
  BOOST_TEST(notes().empty(), notes());
  BOOST_TEST(table("phase5_raft") == "phase5_raft 1 yes; ");
}

BOOST_AUTO_TEST_CASE(a_client_log_may_have_any_name_and_folder) {
  start(4, "phase4_paxos", "d");
  for (const std::string file : {"mine.log", "notes/server-1.log", "before/phase2_rpc/a.log"}) {
    new_client(file);
    put("1");
  }
  BOOST_TEST(table() == "phase4_paxos 3 yes; ");
}

BOOST_AUTO_TEST_CASE(servers_of_two_phases_in_one_folder_get_two_rows_in_the_table) {
  for (const int phase : {2, 1}) {
    start(phase, "mine");
    new_client();
    get("");
    put("1");
    stop();
  }
  BOOST_TEST(table() == "phase1_sockets 2 yes; phase2_rpc 2 yes; ");
}

// The servers log no requests here. So each operation is assigned by its time and by the address
// that its client called.
BOOST_AUTO_TEST_CASE(an_unlogged_operation_counts_for_the_server_that_was_listening) {
  log_requests(false);
  new_client();
  put_in_vain("not_sent", 0);
  for (const int phase : {3, 2}) {
    wait(500);
    start(phase, phase == 2 ? "phase2_rpc" : "phase3_2pc", "d");
    new_client();
    get("");
    put("1");
    stop();
  }
  BOOST_TEST(table() == "phase2_rpc 2 yes; phase3_2pc 2 yes; ");
  BOOST_TEST(notes().contains("1 operation is left out"), notes());
}

BOOST_AUTO_TEST_CASE(operations_of_a_run_that_was_moved_away_are_left_out_with_a_note) {
  start(1, "before/phase1_sockets");
  new_client();
  put("1");
  put("2");
  stop();
  start(1, "phase1_sockets");
  get("");
  BOOST_TEST(table() == "phase1_sockets 1 yes; ");
  BOOST_TEST(notes().contains("tcp_client.log: 2 operations are left out"));
}

// A client's log lies in the folder of phase 2, but was written before that folder's server
// started.
BOOST_AUTO_TEST_CASE(operations_older_than_the_servers_are_left_out) {
  log_requests(false);
  new_client("phase2_rpc/tcp_client.log");
  put("1");
  wait(1000);
  log_requests(true);
  start(2, "phase2_rpc");
  new_client();
  get("");
  BOOST_TEST(table() == "phase2_rpc 1 yes; ");
  BOOST_TEST(notes().contains("1 operation is left out"), notes());
}

// A server of phase 1 is stopped on purpose, and restarts empty. The operations before and after
// the restart are checked separately.
BOOST_AUTO_TEST_CASE(a_clean_restart_is_neither_an_outage_nor_a_data_loss) {
  start(1, "phase1_sockets");
  new_client();
  put("1");
  stop();
  put_in_vain("timeout", 2000);
  wait(1000);
  start(1, "phase1_sockets");
  wait(3000);
  get("");
  BOOST_TEST(table() == "phase1_sockets 3 yes; ");
  BOOST_TEST(row().longest_stall_s < 0.01);
  BOOST_TEST(advice_of(row()).because.starts_with("Nothing failed"));
  BOOST_TEST(notes().contains("each store is judged alone"));
}

BOOST_AUTO_TEST_CASE(a_diskless_server_that_loses_its_data_when_killed_is_recommended_for_caches) {
  start(1, "phase1_sockets");
  new_client();
  put("1");
  start(1, "phase1_sockets");
  get("");
  BOOST_TEST(table() == "phase1_sockets 2 NO; ");
  BOOST_TEST(advice_of(row()).trust.starts_with("caches"));
}

// The server alternates between two data directories. A start that recovers records continues that
// directory's history. A start without records begins a new history.
BOOST_AUTO_TEST_CASE(server_starts_on_the_same_data_are_checked_together) {
  const auto run = [this](const std::string& data, int records, const std::string& found) {
    start(5, "phase5_raft", data, records);
    new_client();
    get(found);
    put(data);
    stop();
  };
  run("one", 0, "");
  run("two", 0, "");
  run("one", 7, "one");
  run("two", 0, "");
  BOOST_TEST(table() == "phase5_raft 8 yes; ");
  run("one", 9, "");  // the first data directory again, but now it has lost a write
  BOOST_TEST(table() == "phase5_raft 10 NO; ");
}

BOOST_AUTO_TEST_CASE(a_value_written_by_a_client_without_a_log_is_not_reported_as_a_violation) {
  start(5, "phase5_raft", "d");
  new_client();
  put("1");
  server_says("request op=tcp2.1 transport=tcp verb=put key=a");
  get("2");
  BOOST_TEST(table() == "phase5_raft 2 ?; ");
}

// A replica is killed. The client then reads, has a write refused, and finally writes with success.
// At each point, the advice may recommend the cluster only for uses that the client has tested.
BOOST_AUTO_TEST_CASE(the_advice_claims_only_what_was_tested_during_a_fault) {
  const auto trust = [this] { return table().empty() ? "" : advice_of(row()).trust; };
  for (const int records : {0, 9}) {
    cluster_says("cluster_started replicas=3");
    start(5, "phase5_raft", "d", records);
    cluster_says("replica_ready on=2");
    new_client();
    put("1");
    if (records == 0) {
      stop();
      cluster_says(R"(replica_ended on=2 how="exit status 0" asked=yes)");
      cluster_says("cluster_stopped");
      wait(3000);
    }
  }
  BOOST_TEST(trust() == "nothing yet");
  BOOST_TEST(!row().went_down);
  cluster_says(R"(replica_ended on=2 how="signal 9" asked=yes)");
  get("1");
  put_in_vain("not_sent", 0);
  BOOST_TEST(trust() == "nothing yet");
  put("2", "unavailable");
  BOOST_TEST(trust().ends_with("if writing may wait"));
  put("3");
  BOOST_TEST(trust().ends_with("must stay writable"));
}

BOOST_AUTO_TEST_CASE(writes_that_fail_while_a_majority_is_down_do_not_count_against_the_protocol) {
  cluster_says("cluster_started replicas=5");
  start(5, "phase5_raft", "data/node1");
  new_client();
  put("1");
  for (const char* node : {"3", "4", "5"}) {
    cluster_says(fmt::format(R"(replica_ended on={} how="signal 9" asked=yes)", node));
  }
  wait(2000);
  put("2", "unavailable");
  wait(2000);
  BOOST_TEST(table() == "phase5_raft 2 yes; ");
  BOOST_TEST(advice_of(row()).trust == "nothing yet");
  BOOST_TEST(advice_of(row()).because.contains("no majority"));
  cluster_says("replica_ready on=3");
  wait(1000);
  put("3");
  get("3");
  table();
  BOOST_TEST(advice_of(row()).trust.ends_with("must stay writable"), advice_of(row()).trust);
  BOOST_TEST(advice_of(row()).because.contains("no majority"));
}

// A cluster fails to start. Five seconds later a single server starts in the same folder, and works
// without a fault.
BOOST_AUTO_TEST_CASE(a_failed_cluster_start_is_not_counted_as_an_outage) {
  cluster_says("cluster_started replicas=5");
  cluster_says(R"(replica_ended on=2 how="exit status 2" asked=no)");
  cluster_says("cluster_stopped");
  wait(5000);
  start(5, "phase5_raft", "data/node1");
  new_client();
  put("1");
  wait(1000);
  put("2");
  BOOST_TEST(table() == "phase5_raft 2 yes; ");
  BOOST_TEST(advice_of(row()).because.starts_with("Nothing failed"), advice_of(row()).because);
}

BOOST_AUTO_TEST_SUITE_END()

}  // namespace kv::logs
