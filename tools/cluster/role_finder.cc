#include "tools/cluster/role_finder.h"

#include <event2/http.h>
#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include <boost/json/parse.hpp>

#include "tools/cluster/replica_page.h"

namespace kv::cluster {
namespace {

namespace json = boost::json;

/// One search. It exists until all pages have arrived or timed out.
struct Search {
  std::string role;
  std::function<void(NodeId)> found;
  std::size_t open = 0;
  NodeId best;
  double term = -1;  // of the best answer so far

  void claimed(NodeId node, double in_term) {
    if (in_term > term) {
      best = node;
      term = in_term;
    }
  }
  void one_over() {
    if (--open == 0) {
      found(best);
    }
  }
};

/// 0 if it is missing or not a number.
double metric_in(const json::object& page, std::string_view member) {
  const json::value* const value = page.if_contains(member);
  return value != nullptr && value->is_number() ? value->to_number<double>() : 0;
}

bool names(const json::object& page, std::string_view member, std::string_view role) {
  const json::value* const value = page.if_contains(member);
  if (value == nullptr || !value->is_string()) {
    return false;
  }
  const std::string_view text = value->get_string();
  return fmt::format(" {} ", text).contains(fmt::format(" {} ", role));
}

}  // namespace

std::optional<double> claim_of(std::string_view text, std::string_view role) {
  boost::system::error_code error;
  const json::value page = json::parse({text.data(), text.size()}, error);
  if (error || !page.is_object()) {
    return std::nullopt;
  }
  const json::object& members = page.get_object();
  const bool plays = role == "follower" ? members.contains("plays_leader") &&
                                              metric_in(members, "plays_leader") == 0
                                        : metric_in(members, "plays_" + std::string{role}) != 0;
  const double term = std::max(metric_in(members, "raft_term"), metric_in(members, "paxos_round"));
  return plays || names(members, "role", role) ? std::optional{term} : std::nullopt;
}

void find_role(host::EventLoop& loop, const Cluster& cluster, const std::string& role,
               Duration timeout, std::function<void(NodeId)> found) {
  const auto search =
      std::make_shared<Search>(Search{.role = role, .found = std::move(found), .open = 1});
  for (std::uint32_t i = 1; i <= cluster.size(); ++i) {
    ++search->open;
    ask_page(loop, cluster.replica({i}), "/status", timeout,
             [search, i](int status, const std::string& body) {
               const auto claim = status == HTTP_OK ? claim_of(body, search->role) : std::nullopt;
               if (claim) {
                 search->claimed({i}, *claim);
               }
               search->one_over();
             });
  }
  search->one_over();
}

}  // namespace kv::cluster
