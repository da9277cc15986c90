#include "tools/cluster/control/remote_ctl.h"

#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <string_view>

#include "common/core/joined.h"
#include "common/core/transformed.h"
#include "common/os/process/standard_output.h"
#include "tools/cluster/cluster_plan.h"
#include "tools/cluster/control/ctl_words.h"
#include "tools/remote/cluster_change.h"
#include "tools/remote/status_report.h"

namespace kv::tools {
namespace {

using remote::ChangeRequest;
using remote::ChangeVerb;

struct RemoteVerb {
  std::string_view name;
  std::string_view shape;  // the arguments, for people
  std::size_t least;
  std::size_t most;
  std::optional<ChangeVerb> change;

  std::string usage() const { return std::string{name}.append(shape); }
};

constexpr RemoteVerb remote_verbs[] = {
    {"status", "", 0, 0, std::nullopt},
    {"add", " NODE HOST:PORT", 2, 2, ChangeVerb::add},
    {"remove", " NODE", 1, 1, ChangeVerb::remove},
    {"replace", " NODE [HOST:PORT]", 1, 2, ChangeVerb::replace},
    {"transfer", " NODE", 1, 1, ChangeVerb::transfer},
    {"upgrade", " [LEVEL]", 0, 1, ChangeVerb::upgrade},
    {"raise", " LEVEL", 1, 1, ChangeVerb::upgrade},
};

Result<std::string> read_member_address(const std::string& text) {
  const auto endpoint = host::read_endpoint(text);
  if (!endpoint) {
    return endpoint.error();
  }
  if (endpoint->off || endpoint->port == 0 || endpoint->host == "0.0.0.0" ||
      endpoint->host == "::") {
    return Error{"'" + text +
                 "' is not an address that the other members can call: give the new member's host "
                 "and RPC port"};
  }
  return host::to_text(*endpoint);
}

/// `words` has the right length.
Result<ChangeRequest> read_change(ChangeVerb verb, const std::vector<std::string>& words) {
  ChangeRequest request{.verb = verb};
  if (words.size() == 1) {
    return request;
  }
  const std::optional<NodeId> number = cluster::node_of(words[1]);
  if (!number) {
    return Error{fmt::format("'{}' is not a {}: give a number, such as 2", words[1],
                             verb == ChangeVerb::upgrade ? "feature level" : "node")};
  }
  (verb == ChangeVerb::upgrade ? request.level : request.node.value) = number->value;
  if (words.size() > 2) {
    const Result<std::string> address = read_member_address(words[2]);
    if (!address) {
      return address.error();
    }
    request.address = *address;
  }
  return request;
}

Result<> print_remote_status(remote::ClusterClient& client, bool json) {
  const remote::ClusterView view = client.survey();
  Result<> printed =
      host::print_now(json ? remote::status_json(view) + "\n"
                           : remote::status_text(view, host::window_columns(STDOUT_FILENO)));
  return printed ? remote::status_result(view) : printed;
}

/// Lost output does not interrupt the change.
Result<> make_remote_change(remote::ClusterClient& client, const ChangeRequest& request) {
  Result<> printed;
  const remote::PrintLine print_line = [&printed](const std::string& line) {
    if (printed) {
      printed = host::print_now(host::fitted_for(STDOUT_FILENO, line + "\n"));
    }
  };
  if (Result<> changed = remote::change_cluster(client, request, print_line).result; !changed) {
    return changed;
  }
  print_line("ok");
  return printed ? printed : Error{"the change is done, but " + printed.error().message};
}

}  // namespace

std::string list_of_remote_verbs() {
  return joined(transformed(remote_verbs, &RemoteVerb::usage), ", ");
}

Result<std::optional<ChangeRequest>> read_remote_words(const std::vector<std::string>& words) {
  if (words.empty()) {
    return Error{"say what to do: " + list_of_remote_verbs()};
  }
  const std::string& name = words.front();
  const auto* const verb = std::ranges::find(remote_verbs, name, &RemoteVerb::name);
  if (verb == std::end(remote_verbs)) {
    return Error{is_ctl_verb(name)
                     ? name + " needs the processes of a local `quintet cluster`. With --servers " +
                           "there are " + list_of_remote_verbs()
                     : "'" + name + "' is not a verb; the verbs are " + list_of_remote_verbs()};
  }
  if (words.size() - 1 < verb->least || words.size() - 1 > verb->most) {
    return Error{name + ": say " + verb->usage()};
  }
  if (!verb->change) {
    return std::optional<ChangeRequest>{};
  }
  const Result<ChangeRequest> request = read_change(*verb->change, words);
  if (!request) {
    return Error{name + ": " + request.error().message};
  }
  return std::optional{*request};
}

Result<> run_remote_ctl(const RemoteCtl& ctl) {
  remote::ClusterClient::Options options{.access = ctl.access};
  if (!ctl.change) {
    options.answer_timeout = ctl.timeout.value_or(options.answer_timeout);
  }
  const auto client = remote::ClusterClient::open(options);
  if (!client) {
    return client.error();
  }
  if (!ctl.change) {
    return print_remote_status(**client, ctl.json);
  }
  ChangeRequest request = *ctl.change;
  request.timeout = ctl.timeout;
  return make_remote_change(**client, request);
}

}  // namespace kv::tools
