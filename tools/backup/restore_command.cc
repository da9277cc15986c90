#include "tools/backup/restore_command.h"

#include <fmt/format.h>

#include <algorithm>
#include <csignal>
#include <cstdlib>
#include <string>
#include <vector>

#include "common/os/clock.h"
#include "common/os/flags.h"
#include "common/os/process/standard_output.h"
#include "common/store/backup/restored_state.h"
#include "server/replica/operator/founding.h"
#include "server/replica/replica_flags.h"
#include "tools/backup/backup_file.h"
#include "tools/backup/restored_founder.h"

namespace kv::tools {
namespace {

constexpr const char* program = "quintet restore";
/// It leaves room for 2^48 writes below 2^53, up to which doubles hold every revision.
constexpr Revision restored_revision_max = (Revision{1} << 53) - (Revision{1} << 48);
/// The clocks of two machines may differ by so much without a warning.
constexpr std::uint64_t clock_slack_ms = 10'000;

struct Settings {
  std::string file;
  bool only_checks = false;
  std::uint32_t phase = 0;
  NodeId node{1};
  std::vector<host::Peer> peers;
  std::string data;
  std::string cluster = server::ReplicaFlags{}.cluster;
  Revision above = 0;
};

void declare(host::Flags& flags, Settings& settings) {
  flags.add_positional("FILE", settings.file, "the backup; the same at all founders");
  flags.add_switch("--check", settings.only_checks, "only checks the whole file, and describes it");
  flags.add_value(
      "--phase", "3|4|5", "",
      [&settings](std::string_view text) {
        return host::assign(settings.phase, host::read_number(text, {.least = 3, .most = 5}));
      },
      "of the new cluster; the backup may be of another one");
  flags.add("--node", settings.node.value, {.least = 1}, "this founder's number");
  flags.add("--peers", settings.peers,
            "the RPC addresses of all founders, this one among them; without it, this node is a "
            "cluster of its own");
  flags.add("--data", settings.data, "this founder's directory; it must have no data", "DIR");
  flags.add("--cluster", settings.cluster, "the name that the replicas will be started with",
            "NAME");
  flags.add("--above", settings.above, {.most = restored_revision_max - 1},
            "only after wrong clocks: all revisions will be above this one; the same at all "
            "founders");
}

/// `argc` counts the subcommand, FILE and --check.
Result<> check_settings(const Settings& settings, int argc) {
  if (settings.only_checks) {
    return argc > 3 ? Error{"--check only checks the file, so it takes no other flag"} : Result<>{};
  }
  if (settings.phase == 0 || settings.data.empty()) {
    return Error{"give --phase and --data of the new replica, or --check"};
  }
  const std::vector<host::Peer>& peers = settings.peers;
  if (!peers.empty() && !std::ranges::contains(peers, settings.node, &host::Peer::node)) {
    return Error{fmt::format("--peers: does not name --node {}", settings.node.value)};
  }
  const std::size_t most = backup::founders_max(settings.phase);
  return peers.size() > most
             ? Error{fmt::format("--peers: phase {} has at most {} members", settings.phase, most)}
             : Result<>{};
}

backup::Founder founder_of(const Settings& settings, const BackupMoment& moment) {
  backup::Founder founder{.phase = settings.phase,
                          .node = settings.node,
                          .founders = {settings.node},
                          .cluster = settings.cluster,
                          .directory = settings.data,
                          .revision = restored_revision(moment, settings.above),
                          .is_without_peers = settings.peers.empty()};
  for (const host::Peer& peer : settings.peers) {
    if (peer.node != settings.node) {
      founder.founders.push_back(peer.node);
    }
  }
  std::ranges::sort(founder.founders);
  return founder;
}

std::string what_is_missing(const wire::BackupHead& head) {
  return head.of_stopped_replica
             ? fmt::format("every write that node {} did not get before it stopped", head.node)
             : "every write after " + backup::utc_text(head.moment.time_ms);
}

std::string report_of(const backup::Founder& founder, const wire::BackupHead& head) {
  std::string text = fmt::format(
      "{} is a founder's now: node {}, of {}. {} phase{}_server with --join.\n"
      "Missing: {}, and the memory of retries. A lock from before may look held or free.\n"
      "Revisions start at {} or above.\n",
      founder.directory, founder.node.value, server::founders_line(founder.founders),
      founder.founders.size() > 1 ? "Restore the same file at the other founders, and start"
                                  : "Start",
      founder.phase, what_is_missing(head), founder.revision);
  if (founder.is_without_peers) {
    text +=
        "Without --peers, this node is a cluster of its own. For several founders, restore with "
        "--peers.\n";
  }
  if (founder.revision > epoch_at(host::wall_ms() + clock_slack_ms)) {
    text +=
        "Warning: that is ahead of this machine's clock. Unless the clock is wrong, a later "
        "restore needs --above with the highest revision that this cluster gives out.\n";
  }
  return text;
}

Result<> restore(const Settings& settings) {
  const auto summary = backup::read_backup_file(settings.file, [](ByteView /*chunk*/) {});
  if (!summary) {
    return summary.error();
  }
  const BackupMoment& moment = summary->head.moment;
  if (std::max(moment.revision >> epoch_bits, moment.time_ms) >= restored_revision_max >>
      epoch_bits) {
    return Error{settings.file + " is from after the year 2100: its revisions would pass 2^53"};
  }
  const std::string description = backup::description_of(settings.file, *summary);
  if (settings.only_checks) {
    return host::print_now(description + "The file is whole.\n");
  }
  const backup::Founder founder = founder_of(settings, moment);
  if (Result<> restored = backup::restore_founder(settings.file, *summary, founder); !restored) {
    return restored;
  }
  return host::print_now(description + report_of(founder, summary->head));
}

}  // namespace

int restore_command(int argc, const char* const* argv) {
  Settings settings;
  host::Flags flags{program,
                    "Makes a founder of a new cluster from a backup. Run it once for each founder, "
                    "in the place of --found."};
  declare(flags, settings);
  flags.finally([&] { return check_settings(settings, argc); });
  if (const auto exit_code = flags.parse(argc, argv)) {
    return *exit_code;
  }
  std::signal(SIGXFSZ, SIG_IGN);  // a limit on a file's size is an error like a full disk
  if (const Result<> restored = restore(settings); !restored) {
    host::print_error({program, ": ", restored.error().message});
    return EXIT_FAILURE;
  }
  return EXIT_SUCCESS;
}

}  // namespace kv::tools
