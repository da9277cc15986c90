#include "common/os/flags.h"

#include <boost/test/unit_test.hpp>

#include "common/core/joined.h"
#include "common/os/process/server_flags.h"
#include "common/os/process/version.h"

namespace kv::host {
namespace {

using namespace std::chrono_literals;

struct Outcome {
  std::optional<int> exit_code;
  std::string output;
  std::string error;
};

Outcome parse(Flags& flags, std::vector<std::string> arguments) {
  Outcome outcome;
  outcome.exit_code = flags.parse(std::move(arguments), outcome.output, outcome.error);
  return outcome;
}

/// The answer of a program with every kind of flag to `arguments`.
struct Program {
  Program() {
    flags.add("--tcp", tcp, "the line protocol");
    flags.add("--timeout", timeout, "patience");
    flags.add("--memory", memory, "of the store");
    flags.add("--log-level", level, "the least level");
    flags.add("--threads", threads, {.least = 1, .most = 64}, "loops");
    flags.add("--seed", seed, "chance");
    flags.add("--name", name, "of this client", "NAME");
    flags.add("--fail", failures, "roles that die");
    flags.add("--peers", peers, "the others");
    flags.add_switch("--legacy", legacy, "the old wire");
    flags.add_choice("--sync", sync, {"always", "never"}, "the disk");
    flags.add_positional("HOST", host, "where");
    flags.add_positional("PORT", port, "where");
  }

  Outcome run(std::vector<std::string> arguments) {
    arguments.insert(arguments.begin(), {"localhost", "1111"});
    return parse(flags, std::move(arguments));
  }

  Flags flags{"tcp_client", "Talks the line protocol."};
  Endpoint tcp{.host = "127.0.0.1", .port = 1111, .off = false};
  Duration timeout = 2s;
  ByteCount memory{64 * 1024 * 1024};
  Level level = Level::info;
  std::uint32_t threads = 2;
  std::optional<std::uint64_t> seed;
  std::string name = "client";
  std::vector<RoleFailure> failures;
  std::vector<Peer> peers;
  bool legacy = false;
  std::string sync = "always";
  std::string host;
  std::string port;
};

void check_refused(const std::vector<std::string>& arguments, std::string_view reason) {
  Program program;
  const Outcome outcome = program.run(arguments);
  BOOST_TEST_CONTEXT("arguments: " << (arguments.empty() ? "" : arguments.front())) {
    BOOST_TEST(outcome.exit_code.value_or(-1) == 2);
    BOOST_TEST(outcome.output.empty());
    BOOST_TEST(outcome.error == "tcp_client: " + std::string{reason} + " (see --help)\n");
  }
}

std::string endpoint_or_reason(std::string_view text) {
  const auto endpoint = read_endpoint(text);
  return endpoint ? to_text(*endpoint) : endpoint.error().message;
}

}  // namespace

BOOST_AUTO_TEST_SUITE(host_flags)

BOOST_AUTO_TEST_CASE(without_flags_the_defaults_hold) {
  Program program;
  BOOST_TEST(!program.run({}).exit_code.has_value());
  BOOST_TEST(to_text(program.tcp) == "127.0.0.1:1111");
  BOOST_TEST((program.timeout == 2s));
  BOOST_TEST(program.threads == 2U);
  BOOST_TEST(!program.seed.has_value());
  BOOST_TEST(program.host == "localhost");
  BOOST_TEST(program.port == "1111");
}

BOOST_AUTO_TEST_CASE(every_kind_of_value_is_read) {
  Program program;
  const Outcome outcome = program.run({"--tcp",
                                       "[::1]:0",
                                       "--timeout=500ms",
                                       "--memory",
                                       "2GiB",
                                       "--log-level",
                                       "warn",
                                       "--threads",
                                       "64",
                                       "--seed",
                                       "18446744073709551615",
                                       "--name",
                                       "a b",
                                       "--fail",
                                       "acceptor=5s:1s,all=1m:20ms",
                                       "--peers",
                                       "1=localhost:7111, 2=[::1]:7112",
                                       "--legacy",
                                       "--sync",
                                       "never"});
  BOOST_TEST(!outcome.exit_code.has_value(), outcome.error);
  BOOST_TEST((program.tcp == Endpoint{.host = "::1", .port = 0, .off = false}));
  BOOST_TEST((program.timeout == 500ms));
  BOOST_TEST(program.memory.value == std::uint64_t{2} << 30);
  BOOST_TEST((program.level == Level::warn));
  BOOST_TEST(program.threads == 64U);
  BOOST_TEST(program.seed.value() == UINT64_MAX);
  BOOST_TEST(program.name == "a b");
  BOOST_TEST(
      (program.failures == std::vector<RoleFailure>{{"acceptor", 5s, 1s}, {"all", 60s, 20ms}}));
  BOOST_TEST((program.peers ==
              std::vector<Peer>{{NodeId{1}, {.host = "localhost", .port = 7111, .off = false}},
                                {NodeId{2}, {.host = "::1", .port = 7112, .off = false}}}));
  BOOST_TEST(program.legacy);
  BOOST_TEST(program.sync == "never");
}

BOOST_AUTO_TEST_CASE(the_last_of_a_repeated_single_value_counts) {
  Program program;
  BOOST_TEST(!program.run({"--threads", "3", "--threads", "4"}).exit_code.has_value());
  BOOST_TEST(program.threads == 4U);
}

BOOST_AUTO_TEST_CASE(a_repeated_list_is_joined) {
  Program program;
  const Outcome outcome = program.run({"--peers", "1=a:1,2=b:2", "--fail", "raft=1s:1s",
                                       "--peers=3=[::1]:3", "--fail", "learner=1s:1s"});
  BOOST_TEST(outcome.error == "");
  BOOST_TEST(program.peers.size() == 3U);
  BOOST_TEST(program.failures.size() == 2U);
}

BOOST_AUTO_TEST_CASE(a_wrong_flag_is_one_line_that_says_which_and_why_and_exits_2) {
  check_refused({"--bogus"}, "there is no flag --bogus");
  check_refused({"--bogus=7"}, "there is no flag --bogus");
  check_refused({"-x"}, "there is no flag -x");
  check_refused({"--thread", "3"}, "there is no flag --thread");  // no guessing of prefixes
  check_refused({"more"}, "argument 'more' is one too many");
  check_refused({"--tcp", "localhost"},
                "--tcp: 'localhost' is not a port: give a number from 0 to 65535");
  check_refused({"--tcp", "localhost:65536"}, "--tcp: port 65536 is out of range, 0 to 65535");
  check_refused({"--timeout", "5"},
                "--timeout: '5' is not a duration: write 250us, 500ms, 2s, 1m or 1h");
  check_refused({"--threads", "0"}, "--threads: 0 is out of range, 1 to 64");
  check_refused({"--threads", "-1"}, "--threads: '-1' is not an integer");
  check_refused({"--threads", "2x"}, "--threads: '2x' is not an integer");
  check_refused({"--threads", "99999999999999999999"},
                "--threads: 99999999999999999999 is out of range, 1 to 64");
  check_refused({"--log-level", "loud"},
                "--log-level: 'loud' is not a log level: use debug, info, warn or error");
  check_refused({"--sync", "maybe"}, "--sync: 'maybe' is none of always|never");
  check_refused({"--memory", "1GB"},
                "--memory: '1GB' is not a number of bytes: write 4096, 64KiB, 16MiB or 2GiB");
}

BOOST_AUTO_TEST_CASE(two_dashes_end_the_flags) {
  Flags flags{"tool", "Does it."};
  std::string file;
  flags.add_positional("FILE", file, "what to read");
  BOOST_TEST(parse(flags, {"--", "--odd-name"}).error == "");
  BOOST_TEST(file == "--odd-name");
}

BOOST_AUTO_TEST_CASE(every_value_arrives_as_typed) {
  for (const std::string word :
       {"[a]", "[]", "[a,b]", "[[a]]", "[[aa]]", "{}", "%%", "++", "a,b", "a=b", " a ", "'a'",
        R"("a b")", R"-(B"(\x41)")-", "-", "-5", ""}) {
    BOOST_TEST_INFO_SCOPE("word: " << word);
    Flags flags{"tool", "Does it."};
    std::vector<std::string> values;
    const auto keep = [&values](std::string_view text) {
      values.emplace_back(text);
      return Result<>{};
    };
    flags.add_value("--apart", "TEXT", "", keep, "a value");
    flags.add_value("--joined", "TEXT", "", keep, "a value");
    flags.add_list("--list", "TEXT,...", "", keep, "a list");
    flags.add_optional("FIRST", keep, "an argument");
    std::vector<std::string> rest;
    flags.add_rest("MORE", rest, "arguments");
    const Outcome outcome = parse(flags, {"--apart", word, "--joined=" + word, "--list", word, word,
                                          word, "--", word, "--", "--apart=" + word});
    BOOST_TEST(outcome.error == "");
    BOOST_TEST(values == std::vector(4, word), boost::test_tools::per_element());
    const std::vector<std::string> expected{word, word, "--", "--apart=" + word};
    BOOST_TEST(rest == expected, boost::test_tools::per_element());
  }
}

BOOST_AUTO_TEST_CASE(a_flag_without_its_value_is_refused) {
  Program program;
  const Outcome outcome = program.run({"--tcp"});
  BOOST_TEST(outcome.exit_code.value_or(-1) == 2);
  BOOST_TEST(outcome.error.contains("--tcp"), outcome.error);
  BOOST_TEST(std::ranges::count(outcome.error, '\n') == 1);
}

BOOST_AUTO_TEST_CASE(what_an_unset_variable_leaves_is_no_value) {
  const std::string empty = "--name: its value is empty: leave the flag out to go without";
  check_refused({"--name", ""}, empty);
  check_refused({"--name="}, empty);
  check_refused({"--name=", "--legacy"}, empty);
  check_refused({"--name", "--legacy"}, "--name: its value is missing, --legacy is the next flag");
  check_refused({"--name", "--tcp=1"}, "--name: its value is missing, --tcp=1 is the next flag");
  check_refused({"--peers="}, "--peers: there is an empty part between commas");
  Program program;
  BOOST_TEST(!program.run({"--name=--legacy", "--tcp", "5"}).exit_code.has_value());
  BOOST_TEST(program.name == "--legacy");
  BOOST_TEST(!program.legacy);
  BOOST_TEST(!program.run({"--name", "a=", "--tcp", "5"}).exit_code.has_value());
  BOOST_TEST(program.name == "a=");
}

BOOST_AUTO_TEST_CASE(a_missing_argument_is_refused_by_its_name) {
  Program program;
  const Outcome outcome = parse(program.flags, {"localhost"});
  BOOST_TEST(outcome.exit_code.value_or(-1) == 2);
  BOOST_TEST(outcome.error == "tcp_client: PORT is required (see --help)\n");
}

BOOST_AUTO_TEST_CASE(a_value_with_line_ends_still_makes_one_line) {
  Program program;
  const Outcome outcome = program.run({"--log-level", "a\nb\x1b"});
  BOOST_TEST(std::ranges::count(outcome.error, '\n') == 1);
  BOOST_TEST(!outcome.error.contains('\x1b'));
}

BOOST_AUTO_TEST_CASE(help_lists_each_flag_with_its_default_and_exits_0) {
  Program program;
  const Outcome outcome = parse(program.flags, {"--help"});
  BOOST_TEST(outcome.exit_code.value_or(-1) == 0);
  BOOST_TEST(outcome.error.empty());
  for (const char* text : {"--tcp", "[HOST:]PORT", "127.0.0.1:1111", "2s", "64MiB", "HOST", "PORT",
                           "always|never", "--legacy", "--version"}) {
    BOOST_TEST(outcome.output.contains(text), text);
  }
}

BOOST_AUTO_TEST_CASE(help_has_the_common_flags_first_then_topics_and_wraps_without_losing_a_word) {
  Flags flags{"tool", "Does it.\n  " + std::string(96, 'a') + ", add NODE"};
  bool given = false;
  std::string text = "x";
  flags.add_positional("FILE", text, "what to read");
  flags.topic("Disk");
  flags.add_switch("--sync", given, std::string(60, 'b') + " 1234567 next");
  flags.topic("Ports");
  flags.add("--tcp", text, "where");
  flags.add_switch("--gone", given, "refused");
  flags.topic({});
  flags.add_switch("--plain", given, "no topic");
  flags.topic("Disk");
  flags.add("--a-flag-with-a-long-name", text, "below");
  flags.show_first({"--gone", "--tcp", "--tcp"});
  flags.refuse("--gone", "not here");
  const std::string indent(32, ' ');
  const std::vector<std::string> lines{
      "Does it.",
      "  " + std::string(96, 'a') + ",",
      "  add NODE",
      "Usage: tool [OPTIONS] FILE",
      "\nArguments:",
      "  FILE                          what to read",
      "\nCommon flags:",
      "  --tcp TEXT=x                  where",
      "\nDisk:",
      "  --sync                        " + std::string(60, 'b') + " 1234567",
      indent + "next",
      "  --a-flag-with-a-long-name TEXT=x",
      indent + "below",
      "\nOther flags:",
      "  -h,--help                     print this and exit",
      "  --version                     print the version and exit",
      "  --plain                       no topic"};
  BOOST_TEST(parse(flags, {"--help"}).output == joined(lines, "\n") + "\n");
  BOOST_TEST(parse(flags, {"file", "--gone"}).error == "tool: --gone: not here (see --help)\n");
}

BOOST_AUTO_TEST_CASE(version_says_so_and_exits_0) {
  Program program;
  const Outcome outcome = parse(program.flags, {"--version"});
  BOOST_TEST(outcome.exit_code.value_or(-1) == 0);
  BOOST_TEST(outcome.output == version_line("tcp_client") + "\n");
}

BOOST_AUTO_TEST_CASE(an_endpoint_is_a_port_a_host_and_port_or_off) {
  BOOST_TEST(endpoint_or_reason("0") == "127.0.0.1:0");
  BOOST_TEST(endpoint_or_reason("65535") == "127.0.0.1:65535");
  BOOST_TEST(endpoint_or_reason("example.org:80") == "example.org:80");
  BOOST_TEST(endpoint_or_reason("0.0.0.0:80") == "0.0.0.0:80");
  BOOST_TEST(endpoint_or_reason("[::1]:80") == "[::1]:80");
  BOOST_TEST(endpoint_or_reason("off") == "off");
}

BOOST_AUTO_TEST_CASE(what_is_no_endpoint_is_refused_with_the_reason) {
  BOOST_TEST(endpoint_or_reason("") == "'' is not a port: give a number from 0 to 65535");
  BOOST_TEST(endpoint_or_reason("host:") == "'' is not a port: give a number from 0 to 65535");
  BOOST_TEST(endpoint_or_reason(":80") == "':80' has no host before the port");
  BOOST_TEST(endpoint_or_reason("[]:80") == "'[]:80' has no host before the port");
  BOOST_TEST(endpoint_or_reason("host:http") ==
             "'http' is not a port: give a number from 0 to 65535");
  BOOST_TEST(endpoint_or_reason("host:+80") ==
             "'+80' is not a port: give a number from 0 to 65535");
  BOOST_TEST(endpoint_or_reason("-1") == "'-1' is not a port: give a number from 0 to 65535");
  BOOST_TEST(endpoint_or_reason("::1:80") == "'::1:80' is ambiguous: write IPv6 as [ADDRESS]:PORT");
  BOOST_TEST(endpoint_or_reason("[::1]") == "'[::1]' should be [IPv6]:PORT");
  BOOST_TEST(endpoint_or_reason("99999999999999999999") ==
             "port 99999999999999999999 is out of range, 0 to 65535");
  BOOST_TEST(endpoint_or_reason(std::string(256, 'h') + ":1") ==
             "the host has more than 255 bytes");
}

BOOST_AUTO_TEST_CASE(a_list_of_peers_or_failures_with_anything_wrong_is_refused_whole) {
  std::vector<Peer> peers{{NodeId{9}, {}}};
  for (const char* text : {"", "1", "0=h:1", "1=h", "1=h:0", "1=off", "1=h:1,", "1=h:1,1=h:2",
                           "1=h:1,2=h:1", "x=h:1", "1=h:1;2=h:2"}) {
    BOOST_TEST(!assign(peers, read_peers(text)), text);
  }
  BOOST_TEST(peers.size() == 1U);
  std::vector<RoleFailure> failures;
  for (const char* text : {"", "acceptor", "acceptor=5s", "king=5s:1s", "all=5:1s", "all=0s:1s",
                           "all=1s:0s", "all=1s:1s,", "all=1s:1s,all=2s:1s"}) {
    BOOST_TEST(!assign(failures, read_role_failures(text)), text);
  }
  BOOST_TEST(failures.empty());
  BOOST_TEST(read_role_failures("acceptor=5s:1s").value().size() == 1U);
  BOOST_TEST(read_role_failures("none").value().empty());
}

BOOST_AUTO_TEST_CASE(a_unit_needs_a_decimal_number_that_fits) {
  BOOST_TEST((read_duration("010s").value() == 10s));
  for (const char* text : {"s", "-1s", "0x10s", "1.5s", "1S"}) {
    BOOST_TEST(!read_duration(text), text);
  }
  for (const char* text : {"KiB", "-1", "18446744073709551616", "17179869184GiB"}) {
    BOOST_TEST(!read_bytes(text), text);
  }
}

BOOST_AUTO_TEST_CASE(a_duration_beyond_a_year_is_out_of_range) {
  Duration duration{};
  BOOST_TEST(assign(duration, read_duration("8760h")).has_value());
  BOOST_TEST(!assign(duration, read_duration("8761h")));
  BOOST_TEST(!assign(duration, read_duration("18446744073709551615h")));
  BOOST_TEST((duration == std::chrono::hours{8760}));
}

BOOST_AUTO_TEST_CASE(the_sockets_server_knows_threads_but_no_rpc_and_no_peers) {
  for (const char* flag : {"--rpc", "--peers", "--node", "--data", "--sync", "--fail"}) {
    Flags flags{"phase1_server", ""};
    ServerFlags server;
    add_server_flags(flags, Phase::sockets, server);
    const Outcome outcome = parse(flags, {flag, "1"});
    BOOST_TEST(outcome.error ==
               "phase1_server: there is no flag " + std::string{flag} + " (see --help)\n");
  }
  Flags flags{"phase1_server", ""};
  ServerFlags server;
  add_server_flags(flags, Phase::sockets, server);
  BOOST_TEST(!parse(flags, {"--threads", "4", "--udp", "off"}).exit_code.has_value());
  BOOST_TEST(server.threads == 4U);
  BOOST_TEST(server.udp.off);
  BOOST_TEST(to_text(server.tcp) == "127.0.0.1:1111");
  BOOST_TEST(server.http.off);
  BOOST_TEST(server.log == "logs/phase1_sockets/server-1.log");
}

BOOST_AUTO_TEST_CASE(a_replica_names_its_log_and_data_by_phase_and_node) {
  Flags flags{"phase4_server", ""};
  ServerFlags server;
  add_server_flags(flags, Phase::paxos, server);
  const Outcome outcome = parse(flags, {"--node", "3", "--peers", "1=a:1,3=c:1"});
  BOOST_TEST(!outcome.exit_code.has_value(), outcome.error);
  BOOST_TEST(server.log == "logs/phase4_paxos/server-3.log");
  BOOST_TEST(server.data == "data/phase4/node3");
}

BOOST_AUTO_TEST_CASE(help_lists_the_roles_of_this_server_and_no_others) {
  Flags flags{"phase4_server", ""};
  ServerFlags server;
  add_server_flags(flags, Phase::paxos, server, {"proposer", "acceptor"});
  const std::string help = parse(flags, {"--help"}).output;
  BOOST_TEST(help.contains("proposer, acceptor, all"), help);
  BOOST_TEST(!help.contains("coordinator"), help);
}

BOOST_AUTO_TEST_SUITE_END()

}  // namespace kv::host
