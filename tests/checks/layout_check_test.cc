#include "tests/checks/layout_check.h"

#include <boost/test/unit_test.hpp>

#include "tests/checks/class_sizes.h"

namespace kv::tools {
namespace {

const std::string clean_header =
    "// What this is for, in a sentence.\n#pragma once\n\n#include <string>\n";

/// The rules that a tree with only this file breaks, with their lines: "purity:3 include_arrow:5".
std::string broken(const std::string& path, const std::string& content) {
  std::string rules;
  for (const Finding& finding : check_layout({{path, content}})) {
    rules += (rules.empty() ? "" : " ") + finding.rule + ":" + std::to_string(finding.line);
  }
  return rules;
}

std::string including(const std::string& header) {
  return "#include \"" + header + "\"\n";
}

/// Describes each class in `text` by its methods, private methods and fields: "A 3/1/2".
std::string counted_members(const std::string& text) {
  std::string all;
  for (const ClassSize& size : class_sizes(code_of(text))) {
    all += (all.empty() ? "" : ", ") + size.name + " " + std::to_string(size.methods) + "/" +
           std::to_string(size.private_methods) + "/" + std::to_string(size.fields);
  }
  return all;
}

/// Returns a header whose class begins in line 5.
std::string header_of_class(std::string_view name, std::size_t private_methods,
                            std::size_t fields) {
  std::string text = clean_header + "class " + std::string{name} + " {\n";
  for (std::size_t i = 0; i < private_methods; ++i) {
    text += "  void method" + std::to_string(i) + "();\n";
  }
  for (std::size_t i = 0; i < fields; ++i) {
    text += "  int field" + std::to_string(i) + "_;\n";
  }
  return text + " public:\n  void run();\n};\n";
}

}  // namespace

BOOST_AUTO_TEST_SUITE(tools_layout_check)

BOOST_AUTO_TEST_CASE(a_clean_tree_has_no_findings) {
  const std::vector<SourceFile> tree = {
      {"common/core/time.h", clean_header},
      {"common/store/store.cc",
       including("common/core/time.h") + including("common/store/store.h")},
      {"common/os/log.cc", "#include <thread>\n" + including("common/wire/text/line.h")},
      {"phase3_2pc/participant.h", clean_header + including("common/kv/replica.h")},
      {"phase3_2pc/sim/sim_main.cc", "#include <thread>\n" + including("common/os/log.h")},
      {"phase4_paxos/threads/role_threads.h",
       clean_header + "#include <mutex>\n" + including("common/os/log.h")},
      {"phase2_rpc/server_main.cc", including("server/front_door.h")},
      {"server/front_door.cc", including("phase1_sockets/tcp_server.h")},
      {"quintet/node.cc",
       including("phase5_raft/server/program.h") + including("server/replica/x.h")},
      {"tools/quintet_main.cc", including("tools/load/bench_command.h")},
      {"phase5_raft/server_main.cc",
       including("phase5_raft/server/program.h") + including("server/replica/replica_server.h")},
      {"tests/common/core/time_test.cc", including("phase5_raft/raft.h")},
      {"phase5_raft/sim/sim_protocol.cc", including("common/sim/protocol.h")},
      {"tests/run", "#!/bin/bash\n# no sleep here\n"},
  };
  for (const Finding& finding : check_layout(tree)) {
    BOOST_ERROR(to_text(finding));
  }
}

BOOST_AUTO_TEST_CASE(a_finding_is_one_line_that_says_where_what_which_rule_and_what_to_do) {
  const auto findings = check_layout({{"common/core/a.cc", "\n#include <thread>\n"}});
  BOOST_TEST_REQUIRE(findings.size() == 1U);
  BOOST_TEST(to_text(findings[0]) ==
             "common/core/a.cc:2: <thread> is a thread [purity]: let the host or the simulator "
             "hand it in");
}

BOOST_AUTO_TEST_CASE(each_arrow_that_is_not_drawn_is_found) {
  const std::pair<const char*, const char*> forbidden[] = {
      {"common/core/a.cc", "common/store/store.h"},
      {"common/kv/a.cc", "common/wire/text/line.h"},
      {"common/kv/a.cc", "common/store/store.h"},
      {"phase5_raft/a.cc", "common/replica/loop/main_loop.h"},
      {"common/wire/a.cc", "common/os/log.h"},
      {"common/os/a.cc", "common/sim/simulator.h"},
      {"common/sim/a.cc", "common/os/log.h"},
      {"common/client/a.cc", "common/os/log.h"},
      {"common/os/a.cc", "phase1_sockets/tcp_server.h"},
      {"common/sim/dialects/a.cc", "phase1_sockets/line_connection.h"},
      {"phase1_sockets/a.cc", "common/dialects/resp_conversation.h"},
      {"common/core/a.cc", "tests/checks/layout_check.h"},
      {"phase1_sockets/a.cc", "phase2_rpc/server/rpc_server.h"},
      {"phase1_sockets/server_main.cc", "phase2_rpc/server/rpc_server.h"},
      {"phase1_sockets/a.cc", "server/front_door.h"},
      {"phase2_rpc/a.cc", "phase1_sockets/tcp_server.h"},
      {"phase2_rpc/a.cc", "server/front_door.h"},
      {"phase2_rpc/server/program/a.cc", "phase1_sockets/tcp_server.h"},
      {"server/a.cc", "phase2_rpc/server/rpc_server.h"},
      {"phase2_rpc/console/a_main.cc", "phase1_sockets/client/tcp_transport.h"},
      {"phase5_raft/a.cc", "server/front_door.h"},
      {"common/client/program/a.cc", "phase1_sockets/client/tcp_transport.h"},
      {"phase2_rpc/a.cc", "server/replica/peers/peer_transport.h"},
      {"server/replica/a.cc", "common/sim/simulator.h"},
      {"phase2_rpc/server_main.cc", "phase3_2pc/messages.h"},
      {"phase3_2pc/a.cc", "common/os/log.h"},
      {"phase3_2pc/a.cc", "common/sim/simulator.h"},
      {"phase3_2pc/sim/sim_protocol.cc", "common/os/log.h"},
      {"phase4_paxos/a.cc", "phase2_rpc/client/rpc_client.h"},
      {"phase4_paxos/a.cc", "phase5_raft/raft.h"},
      {"phase3_2pc/server_main.cc", "phase4_paxos/acceptor.h"},
      {"phase5_raft/role_threads.cc", "phase3_2pc/messages.h"},
      {"common/newcomer/a.cc", "common/core/time.h"},
      {"phase5_raft/a.cc", "raft.h"},
      {"tools/a.cc", "layout_check.h"},
      {"phase5_raft/a.cc", "phase5_raft/cs3700/cs3700_replica.h"},
      {"tools/load/a.cc", "tools/logs/trace/trace.h"},
      {"tools/cluster/a.cc", "tools/load/clients/load_run.h"},
      {"tools/load/a.cc", "tools/quintet.h"},
      {"quintet/a.cc", "tests/checks/layout_check.h"},
      {"phase5_raft/a.cc", "quintet/node.h"},
      {"phase5_raft/a.cc", "phase5_raft/server/program.h"},
      {"phase5_raft/server_main.cc", "phase4_paxos/server/program.h"},
      {"phase2_rpc/server_main.cc", "server/replica/replica_server.h"},
      {"common/os/net/a.cc", "server/store/backend.h"},
  };
  for (const auto& [from, to] : forbidden) {
    BOOST_TEST(broken(from, "\n" + including(to)) == "include_arrow:2", from << " to " << to);
  }
}

BOOST_AUTO_TEST_CASE(a_file_includes_only_headers_of_the_libraries_that_its_own_uses) {
  const SourceFile table{"cmake/libraries.cmake",
                         "quintet_library(core HAS common/core/)  # USES store\n"
                         "quintet_library(changes HAS common/store/changes/ USES core FAST)\n"
                         "quintet_library(store USES changes\n  HAS common/store/)\n"};
  const std::string includes = including("common/core/time.h") + including("common/store/store.h");
  BOOST_TEST(check_layout({table, {"common/store/store_scan.cc", includes}}).empty());

  const auto findings = check_layout({table, {"common/store/changes/a.cc", includes}});
  BOOST_TEST_REQUIRE(findings.size() == 1U);
  BOOST_TEST(to_text(findings[0]) ==
             "common/store/changes/a.cc:2: includes common/store/store.h [library_arrow]: changes "
             "does not use the "
             "library store: see cmake/libraries.cmake");
}

BOOST_AUTO_TEST_CASE(a_client_that_gets_the_store_through_another_library_is_found) {
  const auto with_console_using = [](const std::string& library) {
    return "quintet_library(wire HAS common/wire/)\n"
           "quintet_library(store HAS common/kv/)\n"
           "quintet_library(console HAS common/client/ USES " +
           library +
           ")\n"
           "quintet_program(tcp_client tcp_client_main.cc USES console)\n";
  };
  BOOST_TEST(broken("cmake/libraries.cmake", with_console_using("wire")) == "");
  BOOST_TEST(broken("cmake/libraries.cmake", with_console_using("store")) == "small_program:4");
}

BOOST_AUTO_TEST_CASE(two_modules_that_include_each_other_are_found_but_not_the_parts_of_one) {
  const auto findings = check_layout({
      {"common/kv/b.h", clean_header + including("common/kv/a.h")},
      {"common/kv/a.cc", including("common/kv/a.h") + including("common/kv/b.h")},
      {"common/kv/a_state.h", clean_header + including("common/kv/a.h")},
      {"common/kv/a.h", clean_header + including("common/kv/a_state.h")},
      {"common/kv/items/z_state.h", clean_header + including("common/kv/z.h")},
      {"common/kv/z.h", clean_header + including("common/kv/items/z_state.h")},
  });
  BOOST_TEST_REQUIRE(findings.size() == 1U);
  BOOST_TEST(findings[0].rule == "no_mutual_include");
  BOOST_TEST(findings[0].path == "common/kv/a.h");
}

BOOST_AUTO_TEST_CASE(a_folder_with_too_many_files_is_found_once_and_subfolders_count_apart) {
  std::vector<SourceFile> files{{"common/kv/items/a.cc", ""}};
  const auto add = [&files](const std::string& folder, std::size_t count) {
    for (; count > 0; --count) {
      files.push_back({folder + "/f" + std::to_string(files.size()) + ".cc", ""});
    }
  };
  add("common/kv", folder_files_max);
  add("tests/common/kv", 2 * folder_files_max);
  BOOST_TEST(check_layout(files).empty());

  add("common/kv", 2);
  const auto findings = check_layout(files);
  BOOST_TEST_REQUIRE(findings.size() == 1U);
  BOOST_TEST(findings[0].rule == "folder_size");
}

BOOST_AUTO_TEST_CASE(each_impure_header_is_found_in_every_pure_place) {
  for (const char* header : {"thread",
                             "mutex",
                             "shared_mutex",
                             "condition_variable",
                             "atomic",
                             "future",
                             "random",
                             "ctime",
                             "time.h",
                             "fstream",
                             "iostream",
                             "filesystem",
                             "fcntl.h",
                             "unistd.h",
                             "csignal",
                             "poll.h",
                             "netdb.h",
                             "sys/socket.h",
                             "netinet/in.h",
                             "arpa/inet.h",
                             "event2/event.h",
                             "boost/asio.hpp",
                             "boost/asio/ip/tcp.hpp",
                             "spdlog/spdlog.h",
                             "pthread.h"}) {
    BOOST_TEST(
        broken("phase5_raft/raft.cc", "#include <" + std::string{header} + ">\n") == "purity:1",
        header);
  }
  for (const char* path : {"common/core/a.cc", "common/kv/a.cc", "common/wire/a.cc",
                           "common/sim/a.cc", "phase3_2pc/a.cc", "phase4_paxos/a.cc"}) {
    BOOST_TEST(broken(path, "#include <thread>\n") == "purity:1", path);
  }
}

BOOST_AUTO_TEST_CASE(each_impure_word_is_found) {
  for (const char* code : {"auto t = std::chrono::steady_clock::now();",
                           "auto t = system_clock::now();",
                           "std::random_device seed;",
                           "int n = rand() % 3;",
                           "srand(7);",
                           "std::thread t;",
                           "std::jthread t;",
                           "std::mutex m;",
                           "std::atomic<int> n;",
                           "thread_local int n;",
                           "std::this_thread::sleep_for(1s);",
                           "auto* f = fopen(name, mode);",
                           "std::cout << 1;",
                           "std::cerr << 1;",
                           "getenv(name);",
                           "std::printf(text);",
                           "time(nullptr);",
                           "clock_gettime(CLOCK_REALTIME, &t);",
                           "getrandom(p, 8, 0);",
                           "std::async(f);"}) {
    BOOST_TEST(broken("phase4_paxos/acceptor.cc", code) == "purity:1", code);
  }
}

BOOST_AUTO_TEST_CASE(impurity_is_no_fault_where_it_belongs) {
  const std::string code = "#include <thread>\nstd::mutex m;\nauto t = steady_clock::now();\n";
  for (const char* path :
       {"common/os/a.cc", "common/client/a.cc", "common/store/sharded_store.cc",
        "common/sim/runner.cc", "phase1_sockets/a.cc", "phase2_rpc/a.cc",
        "phase5_raft/cs3700/cs3700_main.cc", "phase4_paxos/threads/role_threads.cc", "tools/a.cc",
        "tests/common/kv/a_test.cc"}) {
    BOOST_TEST(broken(path, code).empty(), path);
  }
  BOOST_TEST(
      broken("common/core/check.h", "// A.\n#pragma once\nstd::fprintf(stderr, x);").empty());
}

BOOST_AUTO_TEST_CASE(names_in_prose_and_parts_of_other_names_are_no_fault) {
  for (const char* code :
       {"// std::thread, rand( and #include <thread>", "/* std::mutex\n std::thread */",
        "auto s = \"std::thread\";", "auto s = R\"x(std::thread \" )\" rand()x\";",
        "int operand(int);", "my_rand(3);", "auto s = \"\\\"std::thread\";", "snprintf(b, 3, f);",
        "auto c = '\"'; auto s = \"rand()\";", "int n = 1'000; auto s = \"rand() 'x'\";"}) {
    BOOST_TEST(broken("phase4_paxos/acceptor.cc", code).empty(), code);
  }
  BOOST_TEST(broken("phase4_paxos/a.cc", "auto c = '\"'; rand(); auto d = '\"';") == "purity:1");
  BOOST_TEST(broken("phase4_paxos/a.cc", "int n = 1'000; rand(); int m = 2'000;") == "purity:1");
}

BOOST_AUTO_TEST_CASE(code_keeps_its_lines_and_columns_when_prose_is_taken_out) {
  BOOST_TEST(code_of("a /* b\nc */ d // e\n\"f\" 'g' h") == "a     \n     d     \n        h");
  BOOST_TEST(code_of("\"unclosed\nx") == "         \nx");
  BOOST_TEST(code_of("R\"(unclosed") == "R          ");
}

BOOST_AUTO_TEST_CASE(a_junk_drawer_is_found_by_its_name_in_common_alone) {
  for (const char* path :
       {"common/util/a.cc", "common/core/string_utils.cc", "common/os/helper.cc",
        "common/kv/lock_manager.cc", "common/wire/misc.cc", "common/sim/base.cc"}) {
    BOOST_TEST(broken(path, "").contains("no_junk_drawer:1"), path);
  }
  BOOST_TEST(broken("common/core/database.cc", "").empty());
  BOOST_TEST(broken("phase1_sockets/base.cc", "").empty());
}

BOOST_AUTO_TEST_CASE(a_header_needs_a_sentence_and_pragma_once) {
  BOOST_TEST(broken("tools/a.h", clean_header).empty());
  BOOST_TEST(broken("tools/a.h", "#pragma once\n") == "header_opens_with_a_sentence:1");
  BOOST_TEST(broken("tools/a.h", "// no sentence\n#pragma once\n") ==
             "header_opens_with_a_sentence:1");
  BOOST_TEST(broken("tools/a.h", "// A sentence.\n#include <string>\n") == "pragma_once:2");
  BOOST_TEST(broken("tools/a.h", "// A sentence.\n//\n// More.\n\n#pragma once\n").empty());
  BOOST_TEST(broken("tools/a.h", "").contains("pragma_once"));
}

BOOST_AUTO_TEST_CASE(files_and_lines_beyond_their_size_are_found) {
  std::string lines;
  for (std::size_t i = 0; i < file_lines_max; ++i) {
    lines += "x;\n";
  }
  BOOST_TEST(broken("tools/a.cc", lines).empty());
  BOOST_TEST(broken("tools/a.cc", lines + "x;\n") == "file_size:901");
  BOOST_TEST(broken("tools/a.cc", std::string(100, 'x')).empty());
  BOOST_TEST(broken("tools/a.cc", "\n" + std::string(101, 'x')) == "line_size:2");
  std::string wide;
  for (int i = 0; i < 100; ++i) {
    wide += "é";  // two bytes, one column
  }
  BOOST_TEST(broken("tools/a.cc", wide).empty());
}

BOOST_AUTO_TEST_CASE(a_class_with_too_many_private_methods_or_fields_is_found) {
  BOOST_TEST(broken("tools/a.h", header_of_class("A", 45, 30)).empty());
  BOOST_TEST(broken("tools/a.h", header_of_class("A", 46, 30)) == "class_size:5");
  BOOST_TEST(broken("tools/a.cc", header_of_class("A", 45, 31)) == "class_size:5");
  const auto findings = check_layout({{"tools/a.h", header_of_class("A", 46, 31)}});
  BOOST_TEST_REQUIRE(findings.size() == 2U);
  BOOST_TEST(findings[0].what == "A has 46 private methods");
  BOOST_TEST(findings[1].what == "A has 31 fields");
}

BOOST_AUTO_TEST_CASE(a_listed_class_may_shrink_but_not_grow) {
  for (const LargeClass& listed : large_classes()) {
    const std::string path{listed.path};
    const std::size_t methods = std::max(listed.private_methods, private_methods_max);
    const std::size_t fields = std::max(listed.fields, fields_max);
    BOOST_TEST(broken(path, header_of_class(listed.name, methods, fields)).empty());
    BOOST_TEST(broken(path, header_of_class(listed.name, methods - 1, fields - 1)).empty());
    BOOST_TEST(broken(path, header_of_class(listed.name, methods + 1, fields)) == "class_size:5");
    BOOST_TEST(broken(path, header_of_class(listed.name, methods, fields + 1)) == "class_size:5");
    BOOST_TEST(!broken(path, header_of_class("Another", methods, fields)).empty());
    BOOST_TEST(!broken("tools/a.h", header_of_class(listed.name, methods, fields)).empty());
  }
}

BOOST_AUTO_TEST_CASE(each_form_of_a_method_counts_once) {
  for (const std::string method :
       {"void f();", "int f() const { int x; return x; }", "A() : a_{1}, b_(2), c_{3} { g(); }",
        "virtual ~A() = default;", "static std::map<int, int> f(int a = {}, int b = 1);",
        "template <class T, typename U = std::vector<T>> void f(T) {}",
        "bool operator<(const A&) const;", "void operator()(int) {}",
        "A& operator=(const A&) = delete;", "auto f() -> std::pair<int, int> { return {}; }",
        "[[nodiscard]] int f() QUINTET_REQUIRES(mutex_);"}) {
    BOOST_TEST(counted_members("class A { " + method + " int last_; };") == "A 1/1/1", method);
  }
}

BOOST_AUTO_TEST_CASE(each_form_of_a_field_counts_once) {
  for (const std::string field :
       {"int a;", "int a = f(1, 2);", "Duration a{f(1)};", "std::function<void(int, int)> a;",
        "int a QUINTET_GUARDED_BY(mutex_) = 0;", "alignas(64) std::array<int, 1 << 4> a;",
        "void (*a)(int);", "std::function<void()> a = [] { f(); };", "struct stat a {};",
        "Pair a = std::pair<int, int>{};", "enum class E : int { x, y } a;", "int a : 3;"}) {
    BOOST_TEST(counted_members("class A { " + field + " void last(); };") == "A 1/1/1", field);
  }
  BOOST_TEST(counted_members("struct A { int x = 1, y, z{2}; };") == "A 0/0/3");
}

BOOST_AUTO_TEST_CASE(types_constants_and_friends_are_not_counted) {
  for (const std::string member :
       {"using F = void(int);", "enum class E { x, y };", "struct Later;", "friend class B;",
        "friend bool operator==(A, A) { return true; }", "static constexpr int n = f(1);",
        "static_assert(sizeof(int) == 4);", "// void f();\n", "\n#define F(x) \\\n  int x;\n"}) {
    BOOST_TEST(counted_members("class A { " + member + " int last_; };") == "A 0/0/1", member);
  }
}

BOOST_AUTO_TEST_CASE(each_class_is_counted_by_itself_and_only_its_private_part_is_private) {
  BOOST_TEST(counted_members("struct A { void f(); protected: void g(); private: void h(); };") ==
             "A 3/1/0");
  BOOST_TEST(counted_members("class A final : public B<int> { struct C { int x, y; } c_; };") ==
             "A::C 0/0/2, A 0/0/1");
  BOOST_TEST(counted_members("class A::B { int x; }; class QUINTET_CAPABILITY(1) Mutex {};") ==
             "A::B 0/0/1, Mutex 0/0/0");
  BOOST_TEST(counted_members("template <class T> void f(struct stat s) { int x; } class A;") == "");
  BOOST_TEST(counted_members("enum class E { x };") == "");
  BOOST_TEST(counted_members("class Unclosed { void f(") == "Unclosed 1/1/0");
}

BOOST_AUTO_TEST_CASE(what_is_postponed_is_found_also_in_comments_and_scripts) {
  BOOST_TEST(broken("tools/a.cc",
                    "// TO"
                    "DO: later\n") == "nothing_postponed:1");
  BOOST_TEST(broken("tools/a.sh",
                    "# FIX"
                    "ME\n") == "nothing_postponed:1");
  BOOST_TEST(broken("tools/a.cc",
                    "// methodology TO"
                    "DOS\n")
                 .empty());
}

BOOST_AUTO_TEST_CASE(a_test_that_sleeps_is_found) {
  BOOST_TEST(broken("tests/a_test.cc", "std::this_thread::sleep_for(1s);") == "no_sleep:1");
  BOOST_TEST(broken("tests/a_test.cc", "usleep(3);") == "no_sleep:1");
  BOOST_TEST(broken("tests/a_test.cc", "::sleep(3);") == "no_sleep:1");
  BOOST_TEST(broken("tests/e2e/a_test.sh", "start\nsleep 1\n") == "no_sleep:2");
  BOOST_TEST(
      broken("tests/a_test.cc", "// no sleep\n BOOST_AUTO_TEST_CASE(no_sleep_here)").empty());
  BOOST_TEST(broken("tools/a.sh", "sleep 1\n").empty());
}

BOOST_AUTO_TEST_CASE(a_test_that_waits_in_a_busy_loop_is_found_and_eventually_may_pause) {
  BOOST_TEST(broken("tests/a_test.cc", "std::this_thread::yield();") == "no_busy_loop:1");
  BOOST_TEST(broken("tests/e2e/a_test.sh", "until up; do :; done\n") == "no_busy_loop:1");
  BOOST_TEST(broken("tests/e2e/a_test.py", "    time.sleep(1)\n") == "no_sleep:1");
  BOOST_TEST(broken("tests/e2e/a_test.py", "box.start(\"sleep\", \"infinity\")\n").empty());
  BOOST_TEST(broken("tests/harness/waiting.py", "time.sleep(0.05)\n").empty());
}

BOOST_AUTO_TEST_CASE(findings_come_file_by_file_in_the_order_of_their_lines) {
  const auto findings = check_layout(
      {{"common/core/b.cc", "rand();\n#include <thread>\n"}, {"common/core/a.cc", "rand();\n"}});
  BOOST_TEST_REQUIRE(findings.size() == 3U);
  BOOST_TEST(findings[0].path == "common/core/b.cc");
  BOOST_TEST(findings[1].line == 2U);
  BOOST_TEST(findings[2].path == "common/core/a.cc");
}

BOOST_AUTO_TEST_SUITE_END()

}  // namespace kv::tools
