#include "tools/cluster/control/member_commands.h"

#include <charconv>
#include <memory>
#include <utility>

#include "common/wire/logfmt.h"

namespace kv::cluster {
namespace {

using remote::ChangeOutcome;
using remote::ChangeRequest;
using remote::ChangeVerb;

constexpr Duration raise_timeout = std::chrono::seconds{7};

/// As in the log.
std::string_view name_of(ChangeVerb verb) {
  constexpr std::string_view names[] = {"add", "remove", "replace", "transfer", "raise"};
  return names[std::to_underlying(verb)];
}

/// The node, or the level of a raise.
std::uint32_t subject_of(const ChangeRequest& request) {
  return request.verb == ChangeVerb::upgrade ? request.level : request.node.value;
}

auto passing_result_to(const Cluster::Done& done) {
  return [done](const ChangeOutcome& outcome) { done(outcome.result); };
}

}  // namespace

Result<> MemberCommands::admit(const std::string& verb) const {
  if (!has_peers(cluster_.plan().phase)) {
    return Error{
        verb +
        ": the replicas of this phase are those that it began with; those of phases 3 to 5 can "
        "change"};
  }
  if (under_way_) {
    return Error{"another change is under way: " + std::string{name_of(under_way_->verb)} + " " +
                 std::to_string(subject_of(*under_way_))};
  }
  return {};
}

Result<NodeId> MemberCommands::admit(const std::string& verb, const std::string& who) const {
  const auto node = node_of(who, replicas_max);
  if (!node) {
    return Error{verb + ": '" + who + "' is not a node: give a number from 1 to " +
                 std::to_string(replicas_max)};
  }
  if (const Result<> admitted = admit(verb); !admitted) {
    return admitted.error();
  }
  return *node;
}

ChangeRequest MemberCommands::request_for(ChangeVerb verb, NodeId node, bool force) const {
  ChangeRequest request{.verb = verb, .node = node, .force = force};
  if (verb == ChangeVerb::add || verb == ChangeVerb::replace) {
    request.address = "127.0.0.1:" + std::to_string(port_of(cluster_.plan(), Door::rpc, node));
  }
  if (verb == ChangeVerb::add) {
    request.timeout = remote::catch_up_timeout_default;
  }
  return request;
}

void MemberCommands::add(const std::string& who, bool force, const Cluster::Done& done) {
  const Result<NodeId> admitted = admit("add", who);
  if (!admitted) {
    return done(admitted.error());
  }
  const NodeId node = *admitted;
  if (cluster_.is_member(node)) {
    return done(
        Error{text_of(node) + " is a member already; to replace its disk, remove it first"});
  }
  begin(request_for(ChangeVerb::add, node, force), {},
        [this, node, done](const ChangeOutcome& added) {
          if (added.result || !cluster_.is_member(node)) {
            return done(added.result);
          }
          take_back(node, added, done);
        });
}

/// A learner that stays in the configuration would block the next node with this number, and its
/// process can't return because its disk was renamed.
void MemberCommands::take_back(NodeId node, const ChangeOutcome& failed,
                               const Cluster::Done& done) {
  const Error failure = failed.result.error();
  const auto unseat = [this, node, done](const Error& error) {
    cluster_.unseat(node, [done, error](const Result<>&) { done(error); });
  };
  if (!failed.may_have_begun) {
    return unseat(failure);
  }
  begin(request_for(ChangeVerb::remove, node, /*force=*/false), {},
        [unseat, node, failure](const ChangeOutcome& removed) {
          if (removed.result) {
            return unseat(failure);
          }
          unseat(Error{failure.message + "; and it is not taken out again (" +
                       removed.result.error().message + "): remove " + std::to_string(node.value)});
        });
}

void MemberCommands::remove(const std::string& who, bool force, const PrintLine& print_line,
                            Cluster::Done done) {
  if (!who.empty() && who.find_first_not_of("abcdefghijklmnopqrstuvwxyz_") == std::string::npos) {
    return await_role_(who, [this, who, force, print_line, done = std::move(done)](NodeId node) {
      if (node.value == 0) {
        done(Error{"no node has the role " + who});
      } else {
        print_line(who + " is " + text_of(node));
        remove(std::to_string(node.value), force, print_line, done);
      }
    });
  }
  const Result<NodeId> admitted = admit("remove", who);
  if (!admitted) {
    return done(admitted.error());
  }
  const NodeId node = *admitted;
  begin(request_for(ChangeVerb::remove, node, force), {},
        [this, node, done = std::move(done)](const ChangeOutcome& removed) {
          if (removed.result && cluster_.is_member(node)) {
            cluster_.unseat(node, done);
          } else {
            done(removed.result);
          }
        });
}

void MemberCommands::replace(const std::string& who, bool force, const PrintLine& print_line,
                             const Cluster::Done& done) {
  const Result<NodeId> node = admit("replace", who);
  if (!node) {
    return done(node.error());
  }
  if (!cluster_.is_member(*node)) {
    return done(Error{text_of(*node) + " is no member"});
  }
  begin(request_for(ChangeVerb::replace, *node, force), print_line, passing_result_to(done));
}

void MemberCommands::transfer(const std::string& who, const Cluster::Done& done) {
  const Result<NodeId> node = admit("transfer", who);
  if (!node) {
    return done(node.error());
  }
  if (!cluster_.is_member(*node)) {
    return done(Error{text_of(*node) + " is no member"});
  }
  begin(request_for(ChangeVerb::transfer, *node, /*force=*/false), {}, passing_result_to(done));
}

void MemberCommands::raise_level(const std::string& verb, const std::string& level,
                                 const PrintLine& print_line, const Cluster::Done& done) {
  FeatureLevel number = 0;
  const char* const last = level.data() + level.size();
  if (!level.empty() && (std::from_chars(level.data(), last, number).ptr != last || number == 0)) {
    return done(Error{verb + ": '" + level + "' is not a feature level: give a number, such as 2"});
  }
  if (const Result<> admitted = admit(verb); !admitted) {
    return done(admitted);
  }
  begin({.verb = ChangeVerb::upgrade, .level = number, .timeout = raise_timeout}, print_line,
        passing_result_to(done));
}

void MemberCommands::begin(const ChangeRequest& request, const PrintLine& print_line, Ended ended) {
  under_way_ = request;
  const auto may_have_begun = std::make_shared<bool>(false);
  const PrintLine print_in_loop = [this, print_line](const std::string& line) {
    if (print_line) {
      cluster_.loop().post([print_line, line] { print_line(line); });
    }
  };
  calls_.start(
      remote::ClusterClient::answer_timeout_default,
      [=, own = processes_for(request)](remote::ClusterClient& client) {
        ChangeOutcome outcome = remote::change_cluster(client, request, print_in_loop, &own);
        *may_have_begun = outcome.may_have_begun;
        return std::move(outcome.result);
      },
      [this, request, may_have_begun, ended = std::move(ended)](const Result<>& result) {
        under_way_.reset();
        log_end(request, result);
        ended({.result = result, .may_have_begun = *may_have_begun});
      });
}

/// A member without a process here may run on another machine, so it does not count as ended. The
/// replicas may still list it, so it can be removed.
remote::OwnProcesses MemberCommands::processes_for(const ChangeRequest& request) {
  const auto ended = [this] {
    std::vector<NodeId> nodes;
    const Result<> read = calls_.in_loop([this, &nodes](const Cluster::Done& done) {
      nodes = cluster_.members();
      std::erase_if(nodes, [this](NodeId node) {
        return cluster_.replica(node).state() != ReplicaProcess::State::down;
      });
      done({});
    });
    return read ? nodes : std::vector<NodeId>{};
  };
  const auto start_node = [this, node = request.node] {
    return calls_.in_loop([this, node](const Cluster::Done& done) { start_anew(node, done); });
  };
  return {.ended = ended, .start_node = start_node, .has_node = cluster_.is_member(request.node)};
}

void MemberCommands::start_anew(NodeId node, const Cluster::Done& done) {
  if (!cluster_.is_member(node)) {
    return cluster_.seat(node, done);
  }
  cluster_.unseat(node, [this, node, done](const Result<>& left) {
    left ? cluster_.seat(node, done) : done(left);
  });
}

void MemberCommands::log_end(const ChangeRequest& request, const Result<>& result) {
  wire::LogFields fields;
  fields.add(result ? wire::Event::member_change : wire::Event::member_change_failed)
      .add("verb", name_of(request.verb))
      .add("on", subject_of(request));
  if (!result) {
    fields.add("why", result.error().message);
  }
  cluster_.log_event(result ? Level::info : Level::error, fields.text());
}

}  // namespace kv::cluster
