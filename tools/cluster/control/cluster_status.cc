#include "tools/cluster/control/cluster_status.h"

#include <event2/http.h>
#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <memory>
#include <sstream>
#include <utility>

#include "common/core/text/wrapping.h"
#include "tools/cluster/replica_page.h"
#include "tools/cluster/role_finder.h"
#include "tools/remote/change_checks.h"
#include "tools/remote/status_report.h"

namespace kv::cluster {
namespace {

/// Scripts read these columns by their position, so new ones go to the end.
constexpr const char* status_columns = "{:<5} {:<9} {:>8}  {:<22} {:<22} {:<22} {:<22} ";

struct StatusRow {
  NodeId node;
  std::string columns;  // all but the role
  bool runs = false;
  bool has_page = false;  // asked only where there is no server.status: in phases 1 and 2, and etcd
  std::string_view etcd_role = "-";
};

/// One question. It exists until all answers have arrived or timed out.
struct StatusSurvey {
  host::Phase phase;
  std::vector<StatusRow> rows;
  std::string links;  // empty: there is no proxy
  remote::ClusterView view;
  Result<> asked;  // whether the replicas could be asked
  StatusDone done;
  std::size_t open = 1;

  std::string_view role_of(const StatusRow& row) const;
  void remark_on_member(NodeId node, std::vector<std::string>& remarks) const;
  std::string level_line() const;
  void one_over();
};

std::string_view StatusSurvey::role_of(const StatusRow& row) const {
  if (const remote::MemberView* const member = view.find(row.node);
      member != nullptr && member->probe.status) {
    return view.role_of(*member);
  }
  const auto is_its = [&row](const remote::Probe& probe) {
    return probe.status && probe.status->node == row.node;
  };
  if (std::ranges::any_of(view.others, is_its)) {
    return "refused";
  }
  return row.runs && !row.has_page ? "silent" : row.etcd_role;
}

void StatusSurvey::remark_on_member(NodeId node, std::vector<std::string>& remarks) const {
  const remote::MemberView* const member = view.find(node);
  if (member == nullptr || !member->probe.status) {
    return;
  }
  if (std::string volume = remote::remark_on_volume(*member); !volume.empty()) {
    remarks.push_back(std::move(volume));
  }
  for (const remote::DeadRole& role : remote::dead_roles_of(*member->probe.status)) {
    remarks.push_back(fmt::format(
        "dead: the {} of node {}. {}", role.name, node.value,
        role.is_killed ? fmt::format("`quintet ctl restart {} {}` starts it", node.value, role.name)
                       : "It has failed at random, and restarts by itself"));
  }
}

/// Empty if no replica has answered.
std::string StatusSurvey::level_line() const {
  if (const FeatureLevel supported = remote::supported_level(view).by_all;
      supported > view.feature_level) {
    return fmt::format("feature level: {0}. All replicas support {1}: `quintet ctl raise {1}`",
                       view.feature_level, supported);
  }
  return view.is_known() ? fmt::format("feature level: {}", view.feature_level) : "";
}

void StatusSurvey::one_over() {
  if (--open > 0) {
    return;
  }
  std::vector<std::string> lines{
      fmt::format(status_columns, "node", "state", "pid", "tcp", "udp", "rpc", "http") + "role"};
  std::vector<std::string> remarks;
  bool has_leader = false;
  for (const StatusRow& row : rows) {
    const std::string_view role = role_of(row);
    lines.push_back(row.columns + std::string{role});
    has_leader = has_leader || role == "leader";
    remark_on_member(row.node, remarks);
    if (role == "refused") {
      remarks.push_back(fmt::format(
          "refused: the disk of node {0} is no member's, so it serves nobody. Replace it: "
          "`quintet ctl kill {0}`, `remove {0}`, `add {0}`",
          row.node.value));
    } else if (role == "silent") {
      remarks.push_back(
          fmt::format("silent: node {} does not answer. If a signal stopped it, send it SIGCONT",
                      row.node.value));
    }
  }
  if (!asked) {
    remarks = {"the replicas can't be asked: " + asked.error().message};
  } else if (phase >= host::Phase::paxos && !has_leader) {
    remarks.emplace_back("no replica leads: an election is under way, or a majority is missing");
  }
  if (const Result<> known = view.check_known(); !known && !view.others.empty()) {
    remarks.push_back(known.error().message);  // for example after a change of the secret's file
  }
  if (!links.empty()) {
    lines.push_back(links);
  }
  if (std::string level = level_line(); !level.empty()) {
    lines.push_back(std::move(level));
  }
  lines.append_range(remarks);
  done(lines, {});
}

/// Whether the servers tell their members and roles by RPC.
bool has_views(const Plan& plan) {
  return has_peers(plan.phase) && !plan.is_etcd;
}

StatusRow status_row_of(NodeId node, const ReplicaProcess& replica) {
  const auto address = [&replica](std::string_view door) -> std::string {
    const auto found = replica.addresses().find(door);
    return found == replica.addresses().end() ? "-" : found->second;
  };
  return {.node = node,
          .columns = fmt::format(status_columns, node.value, name_of(replica.state()),
                                 replica.pid() == 0 ? "-" : std::to_string(replica.pid()),
                                 address("tcp"), address("udp"), address("rpc"), address("http")),
          .runs = replica.state() == ReplicaProcess::State::ready};
}

void ask_view(LocalCalls& calls, Duration timeout,
              std::function<void(const Result<>&, const remote::ClusterView&)> done) {
  const auto view = std::make_shared<remote::ClusterView>();
  calls.start(
      timeout,
      [view](remote::ClusterClient& client) {
        *view = client.survey();
        return Result<>{};
      },
      [view, done = std::move(done)](const Result<>& asked) { done(asked, *view); });
}

/// The cells of a line of the table, with the role moved from the end to the third place.
remote::TableRow cells_by_importance(const std::string& line) {
  std::istringstream words{line};
  remote::TableRow cells{std::istream_iterator<std::string>{words}, {}};
  if (cells.size() > 2) {
    std::rotate(cells.begin() + 2, cells.end() - 1, cells.end());
  }
  return cells;
}

}  // namespace

std::string fitted_status(const std::vector<std::string>& lines, std::size_t columns) {
  std::vector<remote::TableRow> rows;
  std::string table;
  std::string remarks;
  bool fits = true;
  for (const std::string& line : lines) {
    if (rows.empty() || (remarks.empty() && line.find_first_of("123456789") == 0)) {
      rows.push_back(cells_by_importance(line));
      table += line + "\n";
      fits = fits && line.size() <= columns;
    } else {
      remarks += line + "\n";
    }
  }
  return (fits ? table : remote::table_text(rows, columns)) + wrapped_lines(remarks, columns);
}

void ask_status(const Cluster& cluster, LocalCalls& calls, const StatusDone& done) {
  const auto survey =
      std::make_shared<StatusSurvey>(StatusSurvey{.phase = cluster.plan().phase, .done = done});
  const std::vector<NodeId> nodes = cluster.members();
  if (const FaultProxy* const links = cluster.links()) {
    survey->links =
        fmt::format("links: {} of {} cut, {} connections, {} bytes passed", links->cut_links(),
                    nodes.size() * (nodes.size() - 1), links->connections(), links->bytes_passed());
  }
  for (const NodeId node : nodes) {
    const std::size_t row_index = survey->rows.size();
    const ReplicaProcess& replica = cluster.replica(node);
    survey->rows.push_back(status_row_of(node, replica));
    if (!has_views(cluster.plan()) || !replica.addresses().contains("rpc")) {
      ++survey->open;
      ask_page(cluster.loop(), replica, "/status", status_page_timeout,
               [survey, row_index, is_etcd = cluster.plan().is_etcd](int status,
                                                                     const std::string& page) {
                 StatusRow& row = survey->rows[row_index];
                 row.has_page = status == HTTP_OK;
                 if (is_etcd && row.has_page) {
                   row.etcd_role = claim_of(page, "leader") ? "leader" : "follower";
                 }
                 survey->one_over();
               });
    }
  }
  if (!has_views(cluster.plan())) {
    return survey->one_over();
  }
  ask_view(calls, status_page_timeout,
           [survey](const Result<>& asked, const remote::ClusterView& view) {
             survey->asked = asked;
             survey->view = view;
             survey->one_over();
           });
}

void ask_status_json(const Cluster& cluster, LocalCalls& calls, const StatusDone& done) {
  if (!has_views(cluster.plan())) {
    return done({}, Error{"--json is for the clusters of phases 3 to 5"});
  }
  ask_view(calls, remote::ClusterClient::answer_timeout_default,
           [done](const Result<>& asked, const remote::ClusterView& view) {
             asked ? done({remote::status_json(view)}, remote::status_result(view))
                   : done({}, asked);
           });
}

}  // namespace kv::cluster
