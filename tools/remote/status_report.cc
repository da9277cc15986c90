#include "tools/remote/status_report.h"

#include <fmt/format.h>

#include <algorithm>
#include <cmath>
#include <cstdlib>
#include <optional>
#include <utility>
#include <vector>

#include "common/core/text/wrapping.h"
#include "common/core/transformed.h"
#include "common/replica/members/member_rules.h"
#include "common/wire/json_object.h"
#include "tools/remote/change_checks.h"

namespace kv::remote {
namespace {

/// A metric above this limit is shown as unknown, because a double can't hold it exactly.
constexpr double count_max = 9e15;

std::optional<std::int64_t> count_at(const MemberView& member, std::string_view metric) {
  const auto value = member.probe.status ? metric_of(*member.probe.status, metric) : std::nullopt;
  return value && std::abs(*value) <= count_max ? std::optional<std::int64_t>{std::llround(*value)}
                                                : std::nullopt;
}

std::string id_text(std::uint64_t id) {
  return id == 0 ? "" : fmt::format("{:016x}", id);
}

const std::string& shown_address(const MemberView& member) {
  return member.address.empty() ? member.probe.address : member.address;
}

/// Returns the member's problem, or nothing if the member is healthy.
std::optional<std::string> problem_of(const MemberView& member) {
  if (!member.probe.status) {
    return member.probe.why_silent;
  }
  if (member.is_refused()) {
    return "its disk is not in the member list, so the cluster refuses this replica until it is "
           "added";
  }
  const std::string& why = member.probe.status->why_unhealthy;
  return why.empty() ? std::nullopt : std::optional{why};
}

/// Returns how many entries the member is behind. A replica that is cut off does not know that, so
/// its applied entries are compared with those of the other members. But these numbers are up to a
/// second old, which under load would look like lag. So for a healthy voter, the function returns
/// the voter's own metric `lag_entries`.
std::optional<std::int64_t> lag_of(const MemberView& member, const ClusterView& view) {
  std::optional<std::int64_t> lag = count_at(member, "lag_entries");
  const auto applied = count_at(member, "applied_entries");
  if (!applied || (member.votes() && !problem_of(member))) {
    return lag;
  }
  for (const MemberView& other : view.members) {
    lag = std::max(lag.value_or(0), count_at(other, "applied_entries").value_or(0) - *applied);
  }
  return lag;
}

// --- for people ----------------------------------------------------------------------------------

TableRow cells_of(const MemberView& member, const ClusterView& view) {
  const auto count = [](std::optional<std::int64_t> value) {
    return value ? std::to_string(*value) : "";
  };
  const auto size = [&member](std::string_view metric) {
    const auto value = count_at(member, metric);
    return value ? size_text(static_cast<double>(*value)) : "";
  };
  const ServerStatus* const status = member.probe.status.get();
  const char* const health = problem_of(member) ? "unhealthy" : "healthy";
  return {std::to_string(member.node.value),
          shown_address(member),
          std::string{view.role_of(member)},
          std::string{name_of(member.state)},
          status != nullptr ? health : "",
          count(lag_of(member, view)),
          count(count_at(member, "store_items")),
          size("store_bytes"),
          id_text(status != nullptr ? status->disk : member.listed_disk),
          size("disk_bytes"),
          size("disk_free_bytes"),
          status != nullptr ? status->version : "",
          count(count_at(member, "feature_level_max")),
          status != nullptr ? fmt::format("{:+}ms", member.clock_skew_ms) : ""};
}

std::string table_of(const ClusterView& view, std::size_t columns) {
  std::vector<TableRow> rows{{"node", "address", "role", "standing", "health", "lag", "keys",
                              "store", "disk", "used", "free", "version", "supports", "skew"}};
  for (const MemberView& member : view.members) {
    rows.push_back(cells_of(member, view));
  }
  return table_text(std::move(rows), columns);
}

std::string remark_on_disk(const MemberView& member, const ClusterView& view) {
  const double seconds = metric_of(*member.probe.status, "slow_sync_seconds").value_or(0);
  if (seconds <= 0) {
    return {};
  }
  const bool is_raft = view.phase == std::to_underlying(host::Phase::raft);
  const char* const timeouts = is_raft ? "--election-timeout" : "--election-min and --election-max";
  return fmt::format(
      "the disk of {} is slow: a sync takes {:.0f} ms. Put its --data on a faster disk{}\n",
      node_text(member.node), 1000 * seconds,
      view.has_leaders() ? fmt::format(". If leaders keep changing, raise {}", timeouts) : "");
}

std::string remarks_on(const MemberView& member, const ClusterView& view) {
  const std::string node = node_text(member.node);
  std::string text;
  if (!member.probe.status) {
    return member.why_missing() +
           (member.is_connected ? ". The other members still reach it\n" : "\n");
  }
  // A cluster has no ID until its first members have formed it, and can't replace a member before
  // then. So don't advise `replace`.
  if (member.is_refused() && view.id == 0) {
    text = member.why_missing() + "\n";
  } else if (member.is_refused() && member.probe.status->state == DiskMemberState::founding) {
    text = fmt::format(
        "{} waits to found another cluster, as after a restore. To keep the running cluster, start "
        "that node on an empty directory with --join, and run `replace {}`\n",
        node, member.node.value);
  } else if (member.is_refused() && member.is_member) {
    text = fmt::format("{}: run `replace {}` to make it a member on that disk\n",
                       member.why_missing(), member.node.value);
  } else if (!member.is_member) {
    text = node + (member.state == MemberState::joining ? " is being added\n" : " has left\n");
  } else if (const auto problem = problem_of(member)) {
    text = fmt::format("{} is unhealthy: {}\n", node, *problem);
  }
  text += remark_on_disk(member, view);
  if (const std::string volume = remark_on_volume(member); !volume.empty()) {
    text += volume + "\n";
  }
  for (const DeadRole& role : dead_roles_of(*member.probe.status)) {
    text += fmt::format("the {} of {} is down\n", role.name, node);
  }
  if (std::abs(member.clock_skew_ms) >= skew_remarked_ms) {
    text +=
        fmt::format("the clock of {} is {:.1f} s {} the others: synchronize the clocks with NTP\n",
                    node, static_cast<double>(std::abs(member.clock_skew_ms)) / 1000,
                    member.clock_skew_ms > 0 ? "ahead of" : "behind");
  }
  const double ahead_s = metric_of(*member.probe.status, "time_ahead_seconds").value_or(0);
  if (ahead_s * 1000 >= skew_remarked_ms) {
    text +=
        fmt::format("the store's time at {} is {:.1f} s ahead of the clocks, which were set back\n",
                    node, ahead_s);
  }
  return text;
}

std::string why_no_member(const Probe& other, const ClusterView& view) {
  if (!other.status) {
    return "it does not answer: " + other.why_silent;
  }
  return "it is " + node_text(other.status->node) +
         (view.is_foreign(*other.status) ? " of another cluster" : ", which is not a member");
}

std::string remark_on_level(const ClusterView& view) {
  if (view.id == 0) {
    // A cluster without an ID is still starting for the first time, and can't be upgraded yet.
    return {};
  }
  const SupportedLevel supported = supported_level(view);
  if (supported.by_all > view.feature_level) {
    return fmt::format(
        "all members support feature level {}: `upgrade` raises the cluster to that level\n",
        supported.by_all);
  }
  return supported.held_back_by.empty() ? "" : supported.held_back_by + "\n";
}

// --- JSON ----------------------------------------------------------------------------------------

void add_text_or_null(wire::JsonObject& json, std::string_view name, std::string_view text) {
  json.add(name, text.empty() ? std::nullopt : std::optional{text});
}

std::optional<std::int64_t> unless_zero(std::uint32_t number) {
  return number == 0 ? std::nullopt : std::optional<std::int64_t>{number};
}

wire::JsonObject json_of(const MemberView& member, const ClusterView& view) {
  const ServerStatus* const status = member.probe.status.get();
  const auto problem = problem_of(member);
  wire::JsonObject json;
  json.add("node", member.node.value);
  add_text_or_null(json, "address", shown_address(member));
  json.add("role", view.role_of(member))
      .add("standing", name_of(member.state))
      .add("answers", status != nullptr)
      .add("healthy", !problem);
  add_text_or_null(json, "why", problem.value_or(""));
  add_text_or_null(json, "version", status != nullptr ? status->version : "");
  add_text_or_null(json, "disk", id_text(status != nullptr ? status->disk : member.listed_disk));
  json.add("disk_refused", member.is_refused());
  json.add("lag_entries", lag_of(member, view));
  for (const char* const metric :
       {"applied_entries", "feature_level_max", "store_items", "store_bytes", "disk_bytes",
        "disk_free_bytes", "disk_needed_bytes", "disk_missing_bytes"}) {
    json.add(metric, count_at(member, metric));
  }
  const double skew = static_cast<double>(member.clock_skew_ms) / 1000;
  json.add("clock_skew_seconds", status != nullptr ? std::optional{skew} : std::nullopt);
  return json;
}

}  // namespace

std::string remark_on_volume(const MemberView& member) {
  const std::int64_t missing = count_at(member, "disk_missing_bytes").value_or(0);
  if (missing <= 0) {
    return {};
  }
  const std::int64_t needed = count_at(member, "disk_needed_bytes").value_or(0);
  const auto mib = [](std::int64_t bytes) { return (bytes + (1 << 20) - 1) >> 20; };
  return fmt::format(
      "the disk of {} is too small: it needs {} MiB. Add {} MiB, also to its --disk-max if it has "
      "one",
      node_text(member.node), mib(needed), mib(missing));
}

std::string table_text(std::vector<TableRow> rows, std::size_t columns) {
  constexpr std::size_t gap = 2;
  std::vector<std::size_t> widths(rows.empty() ? 0 : rows.front().size());
  for (TableRow& row : rows) {
    row.resize(widths.size());
    for (std::size_t i = 0; i < row.size(); ++i) {
      row[i] = row[i].empty() ? "-" : row[i];
      widths[i] = std::max(widths[i], row[i].size());
    }
  }
  std::string text;
  for (std::size_t begin = 1, end = 1; begin < widths.size(); begin = end) {
    std::size_t used = widths[0] + gap + widths[end++];
    while (end < widths.size() && (columns == 0 || used + gap + widths[end] <= columns)) {
      used += gap + widths[end++];
    }
    text += text.empty() ? "" : "\n";
    for (const TableRow& row : rows) {
      text += fmt::format("{:<{}}", row[0], widths[0] + gap);
      for (std::size_t i = begin; i + 1 < end; ++i) {
        text += fmt::format("{:<{}}", row[i], widths[i] + gap);
      }
      text += row[end - 1] + "\n";
    }
  }
  return text;
}

std::string status_text(const ClusterView& view, std::size_t columns) {
  if (!view.is_known()) {
    return {};
  }
  const std::string leader =
      view.leader == NodeId{} ? ", no leader" : ", " + node_text(view.leader) + " leads";
  const std::string head =
      fmt::format("cluster {}: phase {}, feature level {}{}\n", view.name, view.phase,
                  view.feature_level, view.has_leaders() ? leader : "");
  std::string remarks;
  for (const MemberView& member : view.members) {
    remarks += remarks_on(member, view);
  }
  for (const Probe& other : view.others) {
    remarks += other.address + ": " + why_no_member(other, view) + "\n";
  }
  remarks += remark_on_level(view) + (status_result(view) ? "the cluster takes writes\n" : "");
  return wrapped_lines(head, columns) + table_of(view, columns) + wrapped_lines(remarks, columns);
}

std::string status_json(const ClusterView& view) {
  const Result<> one = view.check_one_cluster();
  const Result<> writes = one ? view.check_writes() : one;
  wire::JsonObject json;
  json.add("writable", writes.has_value());
  add_text_or_null(json, "why", writes ? "" : writes.error().message);
  add_text_or_null(json, "cluster", view.name);
  add_text_or_null(json, "cluster_id", id_text(view.id));
  json.add("phase", unless_zero(view.phase));
  json.add("leader", unless_zero(view.leader.value));
  json.add("feature_level", unless_zero(view.feature_level));
  const std::vector<wire::JsonObject> members = transformed(
      view.members, [&view](const MemberView& member) { return json_of(member, view); });
  std::vector<wire::JsonObject> others;
  for (const Probe& other : view.others) {
    others.emplace_back().add("address", other.address).add("why", why_no_member(other, view));
  }
  return json.add("members", members).add("others", others).text();
}

Result<> status_result(const ClusterView& view) {
  if (Result<> one = view.check_one_cluster(); !one) {
    return one;
  }
  Result<> writes = view.check_writes();
  return writes || !view.is_known()
             ? writes
             : Error{"the cluster takes no writes: " + writes.error().message};
}

}  // namespace kv::remote
