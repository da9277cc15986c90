#include "tools/cluster/own_clients.h"

#include <fmt/format.h>

#include <algorithm>
#include <cctype>
#include <utility>

#include "common/core/joined.h"
#include "tools/logs/files/log_lines.h"
#include "tools/logs/model/step.h"

namespace kv::cluster {
namespace {

/// What our clients put behind their name in an ID: the time of their start, and five letters.
constexpr std::string_view run_pattern = "-000000-xxxxx";

/// "ann-120000-x9qap" of "ann-120000-x9qap.7". Empty for the IDs of other programs.
std::string client_in(std::string_view op) {
  const auto fits = [](unsigned char seen, char wanted) {
    return wanted == '0'   ? std::isdigit(seen) != 0
           : wanted == 'x' ? std::isalnum(seen) != 0
                           : seen == '-';
  };
  const auto* const run =
      std::find_end(op.begin(), op.end(), run_pattern.begin(), run_pattern.end(), fits);
  return run == op.end() ? "" : std::string{op.begin(), run + run_pattern.size()};
}

std::string name_in(const std::string& client) {
  return client.substr(0, client.size() - run_pattern.size());
}

}  // namespace

OwnClients::OwnClients(const Plan& plan)
    : phase_field_(fmt::format("phase={}", static_cast<int>(plan.phase))) {
  for (std::uint32_t node = 1; node <= plan.replicas; ++node) {
    for (const Door door : {Door::tcp, Door::udp, Door::rpc}) {
      ports_.insert(std::to_string(port_of(plan, door, {node})));
    }
  }
}

OwnClients::Client& OwnClients::client_of(const std::string& id) {
  if (!clients_.contains(id)) {
    client_ids_.push_back(id);
  }
  if (client_ids_.size() > remembered_max) {
    clients_.erase(client_ids_.front());
    std::erase_if(latest_, [this](const auto& each) { return each.second == client_ids_.front(); });
    client_ids_.pop_front();
  }
  return clients_[id];
}

/// As in `server="tcp 127.0.0.1:1111,localhost:1112"`, or `to=127.0.0.1:1111`.
bool OwnClients::names_our_address(std::string_view fields) const {
  std::string addresses = logs::text_in(fields, "server") + " " + logs::text_in(fields, "to");
  std::ranges::replace(addresses, ',', ' ');
  for (std::string_view rest = addresses; !rest.empty();) {
    std::string_view address = logs::take_item(rest, ' ');
    const std::string_view host = logs::take_item(address, ':');
    if ((host == "127.0.0.1" || host == "localhost") && ports_.contains(address)) {
      return true;
    }
  }
  return false;
}

void OwnClients::adopt(const std::string& id) {
  if (!std::exchange(client_of(id).is_ours, true)) {
    std::erase_if(undecided_, [&](const Line& line) {
      if (line.client == id) {
        lines_.push_back(line.text);
      }
      return line.client == id;
    });
  }
}

void OwnClients::add_client_line(std::string_view line) {
  const std::string_view fields = logs::fields_of(line);
  const logs::LineHead head = logs::head_of(fields);
  const std::string name{head.name};
  std::string id =
      client_in(head.id == logs::Event::start ? name + "-" + logs::text_in(head.rest, "run")
                                              : logs::text_in(head.rest, "op"));
  if (const auto latest = latest_.find(name); id.empty() && latest != latest_.end()) {
    id = latest->second;
  }
  if (id.empty() || !fields.starts_with("phase=")) {
    return;  // no line of a client, or of one that has done nothing since this run began
  }
  Client& client = client_of(id);
  client.has_lines = true;
  latest_[name] = id;
  awaited_.erase(id);
  if (!client.is_ours && names_our_address(head.rest)) {
    adopt(id);
  }
  std::string text = fmt::format("{}{}{}\n", line.substr(0, line.size() - fields.size()),
                                 phase_field_, fields.substr(fields.find(' ')));
  if (client.is_ours) {
    has_operation_ |= head.id == logs::Event::request;
    lines_.push_back(std::move(text));
    return;
  }
  undecided_.push_back({id, std::move(text)});
  if (undecided_.size() > remembered_max) {
    undecided_.pop_front();
  }
}

void OwnClients::add_server_line(std::string_view line, logs::Micros now) {
  const logs::LineHead head = logs::head_of(logs::fields_of(line));
  has_operation_ |= head.id == logs::Event::request || head.id == logs::Event::dialect_write;
  const std::string id =
      head.id == logs::Event::request ? client_in(logs::text_in(head.rest, "op")) : "";
  if (id.empty()) {
    return;
  }
  if (const Client& client = client_of(id); !client.is_ours && !client.has_lines) {
    awaited_[id] = now;
  }
  adopt(id);
}

std::string OwnClients::take_lines() {
  std::ranges::stable_sort(lines_, {},
                           [](std::string_view line) { return line.substr(0, line.find(' ')); });
  return joined(std::exchange(lines_, {}), "");
}

std::vector<std::string> OwnClients::take_missing(logs::Micros now) {
  std::vector<std::string> names;
  std::erase_if(awaited_, [&](const auto& each) {
    const bool is_overdue = now - each.second >= first_line_timeout;
    if (is_overdue) {
      names.push_back(name_in(each.first));
    }
    return is_overdue;
  });
  return names;
}

}  // namespace kv::cluster
