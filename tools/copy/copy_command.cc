#include "tools/copy/copy_command.h"

#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <optional>
#include <string>
#include <utility>

#include "common/core/secret_text.h"
#include "common/os/clock.h"
#include "common/os/disk/secret_file.h"
#include "common/os/flags.h"
#include "common/os/process/standard_output.h"
#include "tools/copy/copier.h"

namespace kv::tools {
namespace {

constexpr int exit_some_left = 3;
constexpr Duration progress_interval = std::chrono::seconds{5};

struct AccessFlags {
  std::string password_file;
  host::TlsFiles tls;
};

struct SideFlags {
  std::string argument;  // FROM or TO
  std::string prefix;    // of its flags
  std::string role;
  std::string password_flag = prefix + "password-file";  // for messages
  std::string url_text = {};
  copy::RedisUrl url = {};
  AccessFlags access = {};
};

struct CopyFlags {
  SideFlags from{"FROM", "--from-", "source"};
  SideFlags to{"TO", "--to-", "target"};
  AccessFlags both;
  bool replaces = false;
  bool writes_in_parts = false;
  bool insecure = false;
  std::uint32_t shown = 5;
  Duration timeout = std::chrono::seconds{15};
};

void add_access_flags(host::Flags& flags, const std::string& prefix, const std::string& whom,
                      AccessFlags& target) {
  flags.add(prefix + "password-file", target.password_file, "the password for " + whom, "FILE");
  flags.add(prefix + "tls-ca", target.tls.authority, "the authority that signed " + whom, "FILE");
  flags.add(prefix + "tls-cert", target.tls.certificate, "the certificate to show to " + whom,
            "FILE");
  flags.add(prefix + "tls-key", target.tls.key, "its private key", "FILE");
  flags.add(prefix + "tls-name", target.tls.name,
            "the name in the certificate of " + whom + "; by default the URL's host", "NAME");
}

void fill_if_empty(std::string& value, const std::string& otherwise) {
  value = value.empty() ? otherwise : value;
}

/// Reads the URL, and takes the flags for both sides where the side has none.
Result<> complete_side(SideFlags& side, const AccessFlags& both) {
  auto url = copy::read_redis_url(side.url_text);
  if (!url) {
    return Error{side.argument + ": " + url.error().message};
  }
  side.url = std::move(*url);
  AccessFlags& access = side.access;
  if (!side.url.password.empty() && !access.password_file.empty()) {
    return Error{side.argument + " has a password: leave it out, or " + side.password_flag};
  }
  if (side.url.password.empty() && access.password_file.empty() && !both.password_file.empty()) {
    access.password_file = both.password_file;
    side.password_flag = "--password-file";
  }
  if (!side.url.user.empty() && side.url.password.empty() && access.password_file.empty()) {
    return Error{side.argument + " names a user: give " + side.password_flag};
  }
  if (!side.url.has_tls) {
    return access.tls.wanted() ? Error{side.prefix + "tls-* needs rediss:// in " + side.argument}
                               : Result<>{};
  }
  fill_if_empty(access.tls.authority, both.tls.authority);
  fill_if_empty(access.tls.certificate, both.tls.certificate);
  fill_if_empty(access.tls.key, both.tls.key);
  fill_if_empty(access.tls.name, both.tls.name);
  if (access.tls.authority.empty()) {
    return Error{"rediss:// in " + side.argument + " needs " + side.prefix + "tls-ca or --tls-ca"};
  }
  if (access.tls.certificate.empty() != access.tls.key.empty()) {
    return Error{side.prefix + "tls-cert and " + side.prefix + "tls-key need each other"};
  }
  return {};
}

Result<> check_combination(const CopyFlags& given) {
  if (given.both.tls.wanted() && !given.from.url.has_tls && !given.to.url.has_tls) {
    return Error{"--tls-* needs rediss:// in FROM or TO"};
  }
  if (given.to.url.database && !given.from.url.database) {
    return Error{"TO names a database: name one in FROM too, such as /0"};
  }
  return given.timeout == Duration::zero() ? Error{"--timeout must be more than 0"} : Result<>{};
}

void add_copy_flags(host::Flags& flags, CopyFlags& given) {
  flags.add_positional("FROM", given.from.url_text,
                       "redis://[USER@]HOST[:PORT][/DB], or rediss:// for TLS; without /DB, all "
                       "databases");
  flags.add_positional("TO", given.to.url_text,
                       "the same; without /DB, a database keeps its number");
  flags.add_switch("--replace", given.replaces,
                   "overwrites keys that the target has with another value or expiry");
  flags.add_switch("--in-parts", given.writes_in_parts,
                   "also copies a key that the target can't take at one moment; its clients can "
                   "then see a part of it");
  flags.add_switch("--insecure", given.insecure, "sends a password to another machine without TLS");
  flags.add("--show", given.shown, {.most = 1'000'000},
            "how many keys to list for each reason why keys were not copied");
  flags.add("--timeout", given.timeout,
            "how long to wait for each answer, and for a server that is busy or has no leader");
  flags.show_first({"--replace", "--in-parts"});
  flags.topic("Passwords and TLS of the source");
  add_access_flags(flags, "--from-", "the source", given.from.access);
  flags.topic("Passwords and TLS of the target");
  add_access_flags(flags, "--to-", "the target", given.to.access);
  flags.topic("Passwords and TLS of both sides");
  add_access_flags(flags, "--", "both sides", given.both);
  flags.finally([&given] { return complete_side(given.from, given.both); });
  flags.finally([&given] { return complete_side(given.to, given.both); });
  flags.finally([&given] { return check_combination(given); });
}

/// As Flags::parse(), whose error may repeat a misplaced URL: this one leaves out its password.
std::optional<int> parse_discreetly(host::Flags& flags, int argc, const char* const* argv) {
  std::string output;
  std::string error;
  const auto exit_code = flags.parse({argv + 1, argv + argc}, output, error);
  const std::size_t scheme = error.find("://");
  if (scheme != error.npos && error.find(':', scheme + 1) != error.npos &&
      error.find('\'') < scheme) {
    error.replace(scheme + 3, error.npos, "...' (see --help)\n");
  }
  std::fputs(output.c_str(), stdout);
  std::fputs(error.c_str(), stderr);
  return exit_code;
}

Result<copy::Side::Options> options_of(const SideFlags& side, const CopyFlags& given) {
  copy::Side::Options options{.role = side.role,
                              .password_flag = side.password_flag,
                              .url = side.url,
                              .tls = side.access.tls,
                              .timeout = given.timeout,
                              .insecure = given.insecure};
  const auto password = host::read_secret_file(options.password_flag, side.access.password_file);
  if (!password) {
    return password.error();
  }
  fill_if_empty(options.url.password, std::string{values_of_secret(*password).front()});
  return options;
}

int fail(const Error& error, const char* advice = "") {
  std::fprintf(stderr, "quintet copy: %s%s\n", error.message.c_str(), advice);
  return EXIT_FAILURE;
}

int run_copy(const CopyFlags& given, copy::Side& source, copy::Side& target) {
  copy::CopyReport report{given.shown};
  Instant progress_due = host::run_now() + progress_interval;
  const auto show_progress = [&report, &progress_due] {
    if (const Instant now = host::run_now(); now >= progress_due) {
      progress_due = now + progress_interval;
      host::print_warning({"quintet copy: so far, ", report.counts()});
    }
  };
  copy::Copier copier{{.source = source,
                       .target = target,
                       .replaces = given.replaces,
                       .writes_in_parts = given.writes_in_parts},
                      report,
                      show_progress};
  const Result<> copied = copier.run(given.from.url.database, given.to.url.database);
  if (!copied && report.is_empty()) {
    return fail(copied.error());
  }
  const Result<> printed = host::print_now(report.text());
  if (!copied) {
    return fail(copied.error(), ". The copy is incomplete: run it again to finish it");
  }
  if (!printed) {
    return fail(printed.error());
  }
  return report.has_left_some() ? exit_some_left : EXIT_SUCCESS;
}

}  // namespace

int copy_command(int argc, const char* const* argv) {
  CopyFlags given;
  host::Flags flags{
      "quintet copy",
      "Copies strings, hashes, sets and sorted sets, with their expiry, between Quintet's --resp "
      "port and Redis or Valkey. It is no snapshot: stop the writers first. Exit status: 0 all "
      "copied, 3 some left, 1 failed."};
  add_copy_flags(flags, given);
  if (const auto exit_code = parse_discreetly(flags, argc, argv)) {
    return *exit_code;
  }
  const auto from = options_of(given.from, given);
  const auto to = options_of(given.to, given);
  if (!from || !to) {
    return fail(from ? to.error() : from.error());
  }
  copy::Side source{*from};
  copy::Side target{*to};
  for (copy::Side* side : {&source, &target}) {
    if (const auto opened = side->open(); !opened) {
      return fail(opened.error());
    }
  }
  return run_copy(given, source, target);
}

}  // namespace kv::tools
