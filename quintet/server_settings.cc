#include "quintet/server_settings.h"

#include <algorithm>
#include <chrono>
#include <string>
#include <utility>
#include <vector>

#include "common/core/joined.h"
#include "common/os/guest/anchored_path.h"
#include "phase3_2pc/server/program.h"
#include "phase4_paxos/server/program.h"
#include "phase5_raft/server/program.h"

namespace quintet {
namespace {

/// A command line that is being written.
struct Arguments {
  void add(const char* flag, std::string value) {
    words.insert(words.end(), {flag, std::move(value)});
  }
  void add(const char* flag, std::chrono::milliseconds time) {
    add(flag, std::to_string(time.count()) + "ms");
  }
  void add_unless_empty(const char* flag, const std::string& value) {
    if (!value.empty()) {
      add(flag, value);
    }
  }
  void add_switch(const char* flag, bool is_on) {
    if (is_on) {
      words.emplace_back(flag);
    }
  }

  std::vector<std::string> words;
};

kv::server::ReplicaProgram program_of(Protocol protocol) {
  switch (protocol) {
    case Protocol::two_phase_commit:
      return two_phase_program();
    case Protocol::paxos:
      return paxos_program();
    case Protocol::raft:
      break;
  }
  return raft_program();
}

void add_addresses(Arguments& arguments, const Options& options) {
  for (const char* const port : {"--tcp", "--udp", "--http"}) {
    arguments.add(port, "off");
  }
  const auto own = options.peers.find(options.number);
  arguments.add("--rpc", own == options.peers.end() ? "0" : own->second);
  const auto text_of = [](const auto& peer) {
    return std::to_string(peer.first) + "=" + peer.second;
  };
  const std::string peers = kv::joined(kv::transformed(options.peers, text_of), ",");
  // `flags` override the other options, but the parser would join two lists.
  const bool is_overridden = std::ranges::any_of(options.flags, [](const std::string& word) {
    return word == "--peers" || word.starts_with("--peers=");
  });
  if (!is_overridden) {
    arguments.add_unless_empty("--peers", peers);
  }
}

void add_security(Arguments& arguments, const Options& options) {
  arguments.add_unless_empty("--tls-cert", options.tls.certificate);
  arguments.add_unless_empty("--tls-key", options.tls.key);
  arguments.add_unless_empty("--tls-ca", options.tls.authority);
  arguments.add_unless_empty("--tls-name", options.tls.name);
  if (options.tls.client_certificates_optional) {
    arguments.add("--tls-client-certs", "optional");
  }
  arguments.add_unless_empty("--password-file", options.password_file);
  arguments.add_unless_empty("--cluster-secret", options.secret_file);
  arguments.add_switch("--insecure", options.insecure);
}

void add_timeouts(Arguments& arguments, const Options& options) {
  arguments.add("--answer-timeout", options.timeouts.answer);
  arguments.add("--drain-timeout", options.timeouts.drain);
  if (!options.timeouts.election) {
    return;
  }
  const std::chrono::milliseconds election = *options.timeouts.election;
  if (options.protocol == Protocol::paxos) {  // in the proportions of the defaults
    arguments.add("--beat", election / 5);
    arguments.add("--election-min", election);
    arguments.add("--election-max",
                  std::clamp(election / 5, {}, std::chrono::milliseconds::max() / 9) * 9);
  } else {
    arguments.add("--election-timeout", election);
  }
}

std::vector<std::string> arguments_of(const Options& options) {
  Arguments arguments;
  arguments.add("--node", std::to_string(options.number));
  arguments.add("--data", options.data);
  arguments.add("--disk-max", std::to_string(options.disk_max));
  arguments.add("--log", "/dev/null");
  arguments.add_switch("--join", options.join);
  add_addresses(arguments, options);
  add_security(arguments, options);
  add_timeouts(arguments, options);
  arguments.words.append_range(options.flags);
  return arguments.words;
}

/// The node uses these paths again, long after its start. The log anchors its own.
void anchor_paths(kv::server::ReplicaFlags& flags) {
  kv::host::TlsFiles& tls = flags.server.security.tls;
  for (std::string* const path : {&flags.server.data, &flags.server.password_file,
                                  &flags.secret_file, &tls.certificate, &tls.key, &tls.authority}) {
    *path = kv::host::anchored(*path);
  }
}

}  // namespace

kv::Result<ServerSettings> settings_of(const Options& options, Purpose purpose) {
  if (options.timeouts.election && options.protocol == Protocol::two_phase_commit) {
    return kv::Error{"timeouts.election: two-phase commit has no elections"};
  }
  const std::vector<std::string> arguments = arguments_of(options);
  for (const std::string& word : arguments) {
    if (const std::size_t zero = word.find('\0'); zero != word.npos) {  // a path would end there
      return kv::Error{"an option has a zero byte after \"" + word.substr(0, zero) + '"'};
    }
  }
  ServerSettings settings{.program = program_of(options.protocol),
                          .flags = {.founds = purpose == Purpose::found}};
  kv::host::Flags flags{settings.program.name, settings.program.purpose};
  kv::server::declare(flags, settings.program, settings.flags);
  std::string output;  // for --help and --version, which start nothing
  std::string why;
  if (flags.parse(arguments, output, why)) {
    why += output;
    return kv::Error{why.substr(0, why.find('\n'))};
  }
  if (!settings.flags.record.empty()) {
    return kv::Error{"--record: only a server can record"};
  }
  // A single node in a program is allowed. As a server it would serve nobody.
  if (options.peers.empty() && purpose == Purpose::serve) {
    settings.flags.server.rpc = kv::host::endpoint_off;
  }
  anchor_paths(settings.flags);
  return settings;
}

}  // namespace quintet
