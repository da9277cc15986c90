// Tests `quintet compare` on small made-up logs, for which the exact value of each column is known.
#include <fmt/format.h>
#include <unistd.h>

#include <cmath>
#include <cstdio>
#include <filesystem>
#include <fstream>

#include <boost/test/unit_test.hpp>

#include "tools/logs/compare/compare_command.h"
#include "tools/logs/compare/compare_table.h"

namespace kv::logs {
namespace {

namespace fs = std::filesystem;

/// A temporary folder of logs that a test writes line by line. The destructor removes it.
class Logs {
 public:
  Logs() : root_{fs::temp_directory_path() / ("compare-" + std::to_string(getpid()))} {
    fs::remove_all(root_);
  }
  ~Logs() { fs::remove_all(root_); }

  void write(const std::string& file, const std::string& text) {
    fs::create_directories((root_ / file).parent_path());
    std::ofstream{root_ / file, std::ios::app} << text;
  }
  /// Appends a log line with a time of `ms` milliseconds after noon.
  void log(const std::string& file, int ms, const std::string& fields) {
    char time[64];
    std::snprintf(time, sizeof time, "2026-11-20T12:00:%02d.%03d000Z info ", ms / 1000, ms % 1000);
    write(file, time + fields + "\n");
  }
  std::string root() const { return root_; }

  std::vector<Row> rows() const {
    const auto judged = tools::read_groups({root()});
    BOOST_TEST_REQUIRE(judged.has_value(), judged.error().message);
    std::vector<Row> rows;
    for (const Group& group : judged->groups) {
      rows.push_back(row_of(group));
    }
    return rows;
  }

 private:
  fs::path root_;
};

std::string operation(const std::string& op, int call_ms, int return_ms, const std::string& result,
                      const std::string& value = "1") {
  const auto ns = [](int ms) { return std::to_string(std::int64_t{ms} * 1'000'000); };
  return R"({"client":1,"op":")" + op + R"(","key":"k","value":")" + value + R"(","call":)" +
         ns(call_ms) + R"(,"return":)" + (return_ms < 0 ? "null" : ns(return_ms)) +
         R"(,"result":")" + result + "\"}\n";
}

/// This field makes the clock of a history start at noon of the day that the logs use.
constexpr std::string_view noon = R"("wall_ns":1795176000000000000})";
std::string anchored(std::string line) {
  return line.replace(line.size() - 2, 1, "," + std::string{noon});
}

void is_exactly(double value, double wanted) {
  BOOST_TEST(std::abs(value - wanted) < 1e-9, "expected " << wanted << ", but got " << value);
}

}  // namespace

BOOST_AUTO_TEST_SUITE(tools_compare)

BOOST_AUTO_TEST_CASE(a_history_gives_the_exact_operation_counts_latencies_and_stall_times) {
  Logs logs;
  logs.write("phase5_raft/h.jsonl",
             anchored(operation("put", 1000, 1010, "ok", "a")) +
                 operation("get", 1010, 1020, "ok", "a") + operation("put", 1020, 1420, "ok", "b") +
                 operation("put", 1420, 1440, "aborted", "c") +
                 operation("delete", 1440, 1450, "unavailable") +
                 operation("put", 1450, -1, "unknown", "d") +
                 operation("get", 1460, 2000, "ok", "b") + operation("put", 2010, 3000, "ok", "e"));
  const Row row = logs.rows().at(0);
  BOOST_TEST(row.name == "phase5_raft");
  BOOST_TEST(row.seen_by_clients);
  BOOST_TEST(row.operations == 8U);
  is_exactly(row.all.per_second, 5 / 2.0);  // five answers in the 2 s from 1000 ms to 3000 ms
  BOOST_TEST(row.aborted == 1U);
  BOOST_TEST(row.unavailable == 1U);
  BOOST_TEST(row.unknown == 1U);
  // The median of the five latencies 10, 10, 400, 540 and 990 ms.
  BOOST_TEST(std::abs(row.all.p50_us / 400'000 - 1) < 0.001);
  BOOST_TEST(std::abs(row.all.p99_us / 990'000 - 1) < 0.001);
  is_exactly(row.longest_stall_s, 0.99);  // the last put waited from 2010 ms to 3000 ms
  // Clients waited for a successful write from 1020 to 1420 ms, and from 1420 to 3000 ms.
  is_exactly(*row.without_writes_s, 0.4 + 1.58);
  is_exactly(*row.without_reads_s, 0.54);  // the last get waited from 1460 ms to 2000 ms
  is_exactly(row.writes.per_second, 3 / 2.0);
  is_exactly(row.reads.per_second, 2 / 2.0);
  BOOST_TEST(std::abs(row.writes.p99_us / 990'000 - 1) < 0.001);
  BOOST_TEST(std::abs(row.reads.p99_us / 540'000 - 1) < 0.001);
  BOOST_TEST((row.linearizable.verdict == Verdict::yes));
  BOOST_TEST(!row.messages_per_write.has_value());
}

// Two of the five requests get no answer, and count as unknown.
BOOST_AUTO_TEST_CASE(a_client_log_gives_exact_statistics) {
  Logs logs;
  const std::string file = "phase1_sockets/tcp_client.log";
  logs.log(file, 0, "phase=1 client=c event=start name=c run=1");
  logs.log(file, 1000, R"(phase=1 client=c event=request op=c.1 verb=put key=k value="a b=\"1")");
  logs.log(file, 1004, "phase=1 client=c event=answer op=c.1 result=ok us=3900");
  logs.log(file, 1010, "phase=1 client=c event=request op=c.2 verb=get key=k");
  logs.log(file, 1020, R"(phase=1 client=c event=answer op=c.2 result=ok us=9000 value="a b=\"1")");
  logs.log(file, 1020, "phase=1 client=c event=request op=c.3 verb=get key=other");
  logs.log(file, 1030, "phase=1 client=c event=answer op=c.3 result=not_found us=8000");
  logs.log(file, 1030, "phase=1 client=c event=request op=c.4 verb=delete key=k");
  logs.log(file, 1500, "phase=1 client=c event=timeout op=c.4 result=unknown us=470000");
  logs.log(file, 1510, "phase=1 client=c event=request op=c.5 verb=put key=k value=x");
  const Row row = logs.rows().at(0);
  BOOST_TEST(row.operations == 5U);
  BOOST_TEST(row.unknown == 2U);
  is_exactly(row.all.per_second, 3 / 0.51);
  BOOST_TEST(std::abs(row.all.p50_us / 8000 - 1) < 0.001);
  is_exactly(row.longest_stall_s, 0.48);
  is_exactly(*row.without_writes_s, 0.48);
  BOOST_TEST((row.linearizable.verdict == Verdict::yes), row.linearizable.why);
  BOOST_TEST(!row.elections.has_value());
}

BOOST_AUTO_TEST_CASE(message_and_sync_counts_are_summed_over_all_replicas_and_their_restarts) {
  Logs logs;
  logs.write("phase4_paxos/h.jsonl", anchored(operation("put", 0, 1, "ok", "a")) +
                                         operation("put", 2, 3, "ok", "b") +
                                         operation("get", 3, 4, "ok", "b"));
  const auto totals = [&](int node, int ms, int messages, int bytes, int syncs) {
    logs.log("phase4_paxos/logs/server-" + std::to_string(node) + ".log", ms,
             fmt::format("phase=4 node={} event=totals requests=1 messages_sent={} bytes_sent=9999 "
                         "records=9 syncs=99 write_messages={} write_bytes={} write_syncs={}",
                         node, messages + 500, messages, bytes, syncs));
  };
  totals(1, 1000, 10, 1000, 3);
  totals(1, 2000, 20, 2000, 5);
  totals(1, 3000, 4, 100, 1);  // lower counts mean that the process restarted
  totals(2, 1000, 6, 300, 2);
  logs.log("phase4_paxos/logs/server-2.log", 1500,
           "phase=4 node=2 role=proposer event=prepare ballot=1.2");
  logs.log("phase4_paxos/logs/server-2.log", 1600, "phase=4 node=2 event=candidate term=2");
  logs.log("phase4_paxos/logs/server-2.log", 1700,
           "phase=4 node=2 role=participant event=prepare txn=1");
  const Row row = logs.rows().at(0);
  is_exactly(*row.messages_per_write, (20 + 4 + 6) / 2.0);
  is_exactly(*row.bytes_per_write, (2000 + 100 + 300) / 2.0);
  is_exactly(*row.syncs_per_write, (5 + 1 + 2) / 2.0);
  BOOST_TEST(*row.elections == 2U);
}

BOOST_AUTO_TEST_CASE(without_client_logs_the_operations_come_from_the_servers_logs) {
  Logs logs;
  const std::string file = "run/server-1.log";
  for (int i = 0; i < 10; ++i) {
    const std::string key = R"("a event=answer us=9")";
    logs.log(file, 100 * i,
             fmt::format("phase=1 event=request op=tcp1.{} from=1.2.3.4:5 transport=tcp verb=put "
                         "key={}",
                         i, key));
    logs.log(file, 100 * i + 1,
             fmt::format("phase=1 event=answer op=tcp1.{} to=1.2.3.4:5 transport=tcp verb=put "
                         "result=ok us=500",
                         i));
  }
  logs.log(file, 999, "phase=1 event=request op=x.1 from=1.2.3.4:5 transport=tcp verb=get key=k");
  // A request line without the field `transport` is internal to the replica. No client sent it, so
  // it does not count as an operation.
  logs.log(file, 999, "phase=1 event=request op=x.1 verb=get");
  const Row row = logs.rows().at(0);
  BOOST_TEST(!row.seen_by_clients);
  BOOST_TEST(row.operations == 11U);
  BOOST_TEST(row.unknown == 1U);
  BOOST_TEST(std::abs(row.all.p50_us / 500 - 1) < 0.001);
  // A stall counts only while a request is open, which is 1 ms at most.
  is_exactly(row.longest_stall_s, 0.001);
  BOOST_TEST((row.linearizable.verdict == Verdict::nothing_to_judge));
  fs::copy_file(logs.root() + "/" + file, logs.root() + "/run/server-1 - Copy.log");
  BOOST_TEST(logs.rows().at(0).operations == 11U);
}

BOOST_AUTO_TEST_CASE(a_run_that_is_not_linearizable_is_shown_with_the_operations_that_prove_it) {
  Logs logs;
  logs.write("phase2_rpc/h.jsonl",
             anchored(operation("put", 0, 1, "ok", "a")) + operation("get", 2, 3, "not_found"));
  const std::vector<Row> rows = logs.rows();
  BOOST_TEST((rows.at(0).linearizable.verdict == Verdict::no));
  const std::string text = to_text(rows);
  BOOST_TEST(text.contains(" NO\n"), text);
  BOOST_TEST(text.contains("-> not_found"), text);
}

BOOST_AUTO_TEST_CASE(a_log_that_has_only_the_length_of_a_value_cannot_be_judged) {
  Logs logs;
  const std::string file = "phase1_sockets/tcp_client.log";
  logs.log(file, 0, "phase=1 client=c event=request op=c.1 verb=put key=k value_bytes=300");
  logs.log(file, 1, "phase=1 client=c event=answer op=c.1 result=ok us=1");
  BOOST_TEST((logs.rows().at(0).linearizable.verdict == Verdict::cannot_tell));
}

BOOST_AUTO_TEST_CASE(if_there_are_too_many_operations_only_some_keys_are_judged) {
  Logs logs;
  std::string history = anchored(operation("put", 0, 1, "ok", "a"));
  for (int i = 1; i < 100; ++i) {
    std::string line = operation("put", 2 * i, 2 * i + 1, "ok", "v");
    history += line.replace(line.find("\"k\""), 3, "\"k" + std::to_string(i % 20) + "\"");
  }
  logs.write("phase4_paxos/h.jsonl", history);
  const auto judged = [&](std::size_t held_max) {
    Group group{"some", {}, held_max};
    const Result<> read = group.read(logs.root() + "/phase4_paxos/h.jsonl");
    BOOST_TEST(read.has_value(), read.error().message);
    group.finish();
    BOOST_TEST(group.operations().asked() == 100U);  // the statistics still count all operations
    return group.judgement();
  };
  BOOST_TEST(judged(100).one_key_in == 1U);
  BOOST_TEST((judged(40).verdict == Verdict::yes));
  BOOST_TEST(judged(40).one_key_in >= 4U);
  // Each key has about five operations, so a limit of two leaves no key to judge.
  BOOST_TEST((judged(2).verdict == Verdict::cannot_tell));
  BOOST_TEST(to_text({{.name = "some", .linearizable = judged(40)}}).contains("one key in"));
}

BOOST_AUTO_TEST_CASE(blanks_in_a_json_history_line_do_not_change_the_operation) {
  Logs logs;
  std::string own = operation("put", 1000, 1400, "ok", "a");
  own.replace(own.size() - 2, 1, R"(,"id":"c.1",)" + std::string{noon});
  std::string spaced = own;
  for (std::size_t at = 0; (at = spaced.find("\":", at)) != std::string::npos; ++at) {
    spaced.insert(at + 2, " ");
  }
  logs.write("phase1_own/h.jsonl", own);
  logs.write("phase2_spaced/h.jsonl", spaced);
  const auto judged = tools::read_groups({logs.root()});
  BOOST_TEST_REQUIRE(judged.has_value(), judged.error().message);
  for (const Group& group : judged->groups) {
    BOOST_TEST_REQUIRE(group.slow().all().size() == 1U);
    BOOST_TEST(group.slow().all()[0].op == "c.1");
    BOOST_TEST(group.slow().all()[0].call == 1'795'176'001'000'000);
    BOOST_TEST(group.slow().all()[0].latency_ns == 400'000'000U);
  }
}

// Each phase has two history files, and gets one row. The two files of phase 3 overlap in time, and
// those of phase 1 do not.
BOOST_AUTO_TEST_CASE(the_rate_of_a_run_counts_overlapping_time_only_once) {
  Logs logs;
  logs.write("phase3_2pc/a.jsonl", anchored(operation("put", 0, 1000, "ok", "a")));
  logs.write("phase3_2pc/b.jsonl", anchored(operation("get", 500, 2000, "ok", "a")));
  logs.write("phase1_sockets/a.jsonl", anchored(operation("put", 0, 1000, "ok", "a")));
  logs.write("phase1_sockets/b.jsonl", anchored(operation("get", 3000, 4000, "ok", "a")));
  const std::vector<Row> rows = logs.rows();
  BOOST_TEST_REQUIRE(rows.size() == 2U);
  BOOST_TEST(rows[0].name == "phase1_sockets");
  is_exactly(rows[0].all.per_second, 1.0);  // clients sent requests for two seconds
  BOOST_TEST(rows[1].name == "phase3_2pc");
  is_exactly(rows[1].all.per_second, 1.0);
}

BOOST_AUTO_TEST_CASE(the_time_under_faults_counts_only_while_clients_are_sending_requests) {
  Logs logs;
  logs.write("phase5_raft/h.jsonl", anchored(operation("put", 1000, 9000, "ok", "a")));
  const auto cluster = [&](int ms, const std::string& fields) {
    logs.log("phase5_raft/logs/cluster.log", ms, "phase=5 process=cluster event=" + fields);
  };
  cluster(0, "cluster_started replicas=3");
  cluster(500, "replica_ended on=1 how=SIGKILL");  // 500 ms before the first request
  cluster(2000, "fault_begins fault=partition on=0 what=halves");
  cluster(3000, "replica_ready on=1");
  cluster(4000, "fault_ends fault=partition on=0 what=halves");
  cluster(8500, "replica_ended on=2 how=SIGKILL");  // node 2 never comes back
  const Row row = logs.rows().at(0);
  is_exactly(row.troubled_s, 3 + 0.5);
  BOOST_TEST(row.went_down);
}

BOOST_AUTO_TEST_CASE(the_table_prints_the_rounded_numbers_of_a_row) {
  Row row{.name = "phase3_2pc", .operations = 1234};
  row.writes = {.answered = 9, .per_second = 456.7, .p50_us = 1500, .p99_us = 123'456};
  row.messages_per_write = 16.04;
  row.without_writes_s = 2.345;
  row.linearizable.verdict = Verdict::yes;
  const std::string text = to_text({row});
  const std::size_t begin = text.find("phase3_2pc");
  std::string line = text.substr(begin, text.find('\n', begin) - begin);
  while (line.contains("  ")) {
    line.erase(line.find("  "), 1);
  }
  BOOST_TEST(line == "phase3_2pc 1234 457 1.50 0 - 16.0 2.35 - yes");
}

BOOST_AUTO_TEST_CASE(comparing_a_missing_folder_or_a_folder_without_operations_is_an_error) {
  const auto nowhere = tools::read_groups({"/nowhere/at/all"});
  BOOST_TEST(!nowhere.has_value());
  BOOST_TEST(nowhere.error().message.contains("/nowhere/at/all"));
  Logs logs;
  logs.write("phase1_sockets/server-1.log", "no log line\n");
  BOOST_TEST(!tools::read_groups({logs.root()}).has_value());
}

BOOST_AUTO_TEST_CASE(lines_that_appear_in_both_a_rotated_log_and_its_copy_are_counted_once) {
  Logs logs;
  const std::string client = "phase=1 client=c event=";
  logs.log("run/client.log.2", 0, client + "request op=c.1 verb=put key=k value=a");
  logs.log("run/client.log.1", 10, client + "answer op=c.1 result=ok us=9900");
  logs.log("run/client.log", 20, client + "request op=c.2 verb=delete key=k");
  logs.log("run/client.log", 30, client + "answer op=c.2 result=ok us=9900");
  fs::copy_file(logs.root() + "/run/client.log", logs.root() + "/run/client - Copy.log");
  fs::rename(logs.root() + "/run/client.log.2", logs.root() + "/run/client.log.orig");
  fs::rename(logs.root() + "/run/client.log", logs.root() + "/run/CLIENT.LOG");
  const Row row = logs.rows().at(0);
  BOOST_TEST(row.operations == 2U);
  BOOST_TEST(row.unknown == 0U);
  BOOST_TEST((row.linearizable.verdict == Verdict::yes), row.linearizable.why);
  const std::string text = to_text({row});
  BOOST_TEST(text.contains(": 2 lines appear twice, as in copies"), text);
}

BOOST_AUTO_TEST_CASE(a_compressed_part_of_a_log_is_not_read_and_gets_a_note) {
  Logs logs;
  logs.log("run/client.log", 20, "phase=1 client=c event=request op=c.2 verb=delete key=k");
  logs.log("run/client.log", 30, "phase=1 client=c event=answer op=c.2 result=ok us=9900");
  logs.write("run/client.log.1.gz", "\x1f\x8b");
  const Row row = logs.rows().at(0);
  BOOST_TEST((row.linearizable.verdict == Verdict::cannot_tell));
  BOOST_TEST(row.notes.at(0).contains("client.log.1.gz is compressed"));
  fs::remove(logs.root() + "/run/client.log");
  // The note about the compressed file appears even if the run has no other file.
  BOOST_TEST(logs.rows().at(0).notes.at(0) == row.notes.at(0));
}

BOOST_AUTO_TEST_CASE(an_unreadable_file_prevents_a_verdict_only_if_it_is_a_history) {
  for (const auto& [missed, verdict] : {std::pair{"b.jsonl.gz", Verdict::cannot_tell},
                                        std::pair{"B.JSONL.GZ", Verdict::cannot_tell},
                                        std::pair{"a.jsonl.d/server.log.gz", Verdict::yes}}) {
    Logs logs;
    logs.write("phase5_raft/a.jsonl", operation("put", 1000, 1010, "ok"));
    logs.write(std::string{"phase5_raft/"} + missed, "\x1f\x8b");
    BOOST_TEST((logs.rows().at(0).linearizable.verdict == verdict), missed);
  }
}

BOOST_AUTO_TEST_CASE(unreadable_files_are_named_and_the_other_files_are_still_compared) {
  Logs logs;
  logs.write("phase1_sockets/a.jsonl", operation("put", 1000, 1010, "ok", "a"));
  fs::create_symlink("/proc/self/mem", logs.root() + "/phase1_sockets/b.jsonl");  // an I/O error
  logs.write("phase1_sockets/c.jsonl", "op,key,value\n");
  logs.write("phase1_sockets/d/d.jsonl", operation("put", 2000, 2010, "ok", "b"));
  logs.write("phase1_sockets/e.jsonl", operation("put", 3000, 3010, "ok", "c"));
  logs.write("phase2_rpc/f.jsonl", operation("put", 1000, 1010, "ok", "a"));
  fs::permissions(logs.root() + "/phase1_sockets/d", fs::perms::none);
  const bool is_root = ::geteuid() == 0;
  // Root may read files whatever their permissions, so switch to the user "nobody".
  BOOST_TEST_REQUIRE((!is_root || ::seteuid(65534) == 0));
  const std::vector<Row> rows = logs.rows();
  BOOST_TEST_REQUIRE((!is_root || ::seteuid(0) == 0));
  fs::permissions(logs.root() + "/phase1_sockets/d", fs::perms::owner_all);
  BOOST_TEST_REQUIRE(rows.size() == 2U);
  BOOST_TEST(rows[0].operations == 2U);
  BOOST_TEST((rows[0].linearizable.verdict == Verdict::cannot_tell));
  std::string text = to_text(rows);
  while (text.contains("\n  ")) {
    text.erase(text.find("\n  "), 2);  // joins wrapped lines
  }
  for (const std::string_view why :
       {"/b.jsonl: ", "/c.jsonl: line 1: no JSON object", "/d: Permission denied"}) {
    BOOST_TEST(text.contains(why), text);
  }
  BOOST_TEST((rows[1].linearizable.verdict == Verdict::yes));
}

BOOST_AUTO_TEST_CASE(a_pause_between_requests_does_not_count_as_a_stall) {
  Logs logs;
  const auto operation_at = [&logs](int second, int number) {
    const std::string op = " op=c." + std::to_string(number);
    logs.log("run/client.log", 1000 * second,
             "phase=1 client=c event=request" + op + " verb=get key=k");
    logs.log("run/client.log", 1000 * second + 1,
             "phase=1 client=c event=answer" + op + " result=not_found us=900");
  };
  operation_at(0, 1);
  operation_at(1, 2);
  operation_at(50, 3);  // 49 s after the last request; that pause is not a stall
  operation_at(51, 4);
  const Row row = logs.rows().at(0);
  is_exactly(row.longest_stall_s, 0.001);
  is_exactly(*row.without_reads_s, 0);
}

// Writes are refused for three seconds. With 100 ms between the writes, that time is an outage.
// With a second between them, the client counts as idle.
BOOST_AUTO_TEST_CASE(only_closely_spaced_refusals_count_as_an_outage) {
  for (const int pause_ms : {100, 1000}) {
    Logs logs;
    std::string history = anchored(operation("put", 0, 1, "ok", "a"));
    for (int ms = 2000; ms < 5000; ms += pause_ms) {
      history += operation("put", ms, ms + 1, "unavailable");
    }
    logs.write("run/h.jsonl", history + operation("put", 5000, 5001, "ok", "b"));
    is_exactly(*logs.rows().at(0).without_writes_s, pause_ms == 100 ? 3.001 : 0);
  }
}

BOOST_AUTO_TEST_CASE(aborted_writes_are_counted_even_if_a_retry_hides_them_from_the_client) {
  Logs logs;
  logs.write("run/h.jsonl", anchored(operation("put", 0, 9, "ok", "a")) +
                                operation("put", 10, 19, "aborted", "b"));
  const std::string answer = "phase=3 node=1 event=answer transport=tcp verb=put result=aborted";
  logs.log("run/server-1.log", 1, "phase=3 node=1 role=coordinator event=retry txn=1.1.1");
  logs.log("run/server-1.log", 2, answer);  // the client tried again
  logs.log("run/server-1.log", 18, answer);
  const Row row = logs.rows().at(0);
  BOOST_TEST(row.retried == 2U);
  BOOST_TEST(row.aborted == 1U);
}

BOOST_AUTO_TEST_CASE(a_jump_of_the_clock_does_not_count_as_an_outage) {
  for (const std::string_view first :
       {"1970-01-01T00:00:01.000000Z", "2030-01-01T00:00:01.000000Z"}) {
    Logs logs;
    logs.write("run/client.log",
               std::string{first} + " info phase=1 client=c event=request op=c.1 verb=get key=k\n");
    logs.log("run/client.log", 1, "phase=1 client=c event=answer op=c.1 result=not_found us=900");
    logs.log("run/client.log", 2, "phase=1 client=c event=request op=c.2 verb=get key=k");
    logs.log("run/client.log", 3, "phase=1 client=c event=answer op=c.2 result=not_found us=900");
    const Row row = logs.rows().at(0);
    BOOST_TEST(row.longest_stall_s < 1, first);
  }
}

BOOST_AUTO_TEST_CASE(the_wall_clock_field_may_be_in_any_line_of_a_history) {
  Logs logs;
  logs.write("run/h.jsonl",
             operation("get", 2, 3, "ok", "a") + anchored(operation("put", 0, 1, "ok", "a")));
  const Row row = logs.rows().at(0);
  BOOST_TEST((row.linearizable.verdict == Verdict::yes));
  BOOST_TEST(row.longest_stall_s < 0.003);
}

BOOST_AUTO_TEST_CASE(outages_in_a_three_day_run_are_accurate_to_250_ms) {
  OperationStats stats;
  constexpr Micros second = 1'000'000;
  constexpr Micros day = 86'400 * second;
  for (Micros at = 0; at < 3 * day; at += second / 5) {
    if (at < day || at >= day + 7 * second) {
      const Micros call = at == day + 7 * second ? day : at;
      stats.add(
          {.verb = Verb::put, .status = Status::ok, .call = call, .end = at, .latency_ns = 1});
    }
  }
  BOOST_TEST(std::abs(stats.longest_stall() - 7 * second) <= second / 4);
  BOOST_TEST(std::abs(*stats.without_writes() - 7 * second) <= second / 4);
}

BOOST_AUTO_TEST_CASE(lines_that_cannot_be_parsed_are_counted) {
  Logs logs;
  logs.write("phase1_sockets/h.jsonl", anchored(operation("put", 0, 1, "ok", "a")) + "{broken\n");
  logs.write("phase1_sockets/server-1.log", "no log line\n");
  BOOST_TEST(logs.rows().at(0).not_understood == 2U);
}

BOOST_AUTO_TEST_SUITE_END()

}  // namespace kv::logs
