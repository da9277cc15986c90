// Turns each operation into a command or a change of members, for the EmbeddedServer.
#include "quintet/node.h"

#include <utility>

#include "common/kv/program.h"
#include "common/kv/scan.h"
#include "common/os/sockets/address.h"
#include "quintet/embedded_server.h"
#include "quintet/server_settings.h"

namespace quintet {
namespace {

using kv::Command;
using kv::MemberChange;
using kv::MemberVerb;
using kv::Verb;

Command command(Verb verb, std::string_view key, std::string_view value = {},
                std::string_view expected = {}) {
  return {.verb = verb,
          .key = std::string{key},
          .value = std::string{value},
          .expected = std::string{expected}};
}

Command read_command(std::string_view key) {
  return {.verb = Verb::get, .key = std::string{key}, .wants_revision = true};
}

EmbeddedServer::Request request_of(const Command& batch, const char* refusal) {
  if (refusal != nullptr) {
    return Reply{.status = Status::bad_request, .why = refusal};
  }
  return batch;
}

}  // namespace

// --- open and close ------------------------------------------------------------------------------

Result<std::unique_ptr<Node>> Node::open(const Options& options) {
  auto server = EmbeddedServer::open(options);
  if (!server) {
    return server.error();
  }
  return std::unique_ptr<Node>{new Node{std::move(*server)}};
}

std::unique_ptr<Node> Node::open(const Options& options, std::string& why) {
  auto opened = open(options);
  if (!opened) {
    why = opened.error().message;
    return nullptr;
  }
  return std::move(*opened);
}

Result<> Node::found(const Options& options) {
  const auto settings = settings_of(options, Purpose::found);
  return settings ? kv::server::found_replica(settings->flags.server) : settings.error();
}

Node::Node(std::shared_ptr<EmbeddedServer> server) : server_(std::move(server)) {}

Node::~Node() {
  server_->close();
}

/// If each callback closed the node and ran the remaining ones, the stack would overflow.
void Node::close() {
  if (!server_->is_inside_close()) {
    server_->close();
  }
}

Result<> Node::reload() {
  return server_->reload();
}

// --- operations that wait ------------------------------------------------------------------------

Reply Node::get(std::string_view key) {
  return server_->wait_for(command(Verb::get, key));
}
Reply Node::read(std::string_view key) {
  return server_->wait_for(read_command(key));
}
Reply Node::put(std::string_view key, std::string_view value) {
  return server_->wait_for(command(Verb::put, key, value));
}
Reply Node::put_if_absent(std::string_view key, std::string_view value) {
  return commit(Transaction{}.if_absent(key).put(key, value));
}
Reply Node::erase(std::string_view key) {
  return server_->wait_for(command(Verb::erase, key));
}
Reply Node::compare_and_set(std::string_view key, std::string_view expected,
                            std::string_view value) {
  return server_->wait_for(command(Verb::compare_and_set, key, value, expected));
}
Reply Node::commit(const Transaction& transaction) {
  return server_->wait_for(request_of(transaction.batch_, transaction.refusal_));
}

ScanPage Node::scan(const Scan& scan) {
  if (scan.keys_max == 0 || scan.keys_max > kv::scan_keys_max) {
    return {.status = Status::bad_request, .why = "keys_max must be from 1 to 1000"};
  }
  kv::KeyPage page = kv::key_page_of(
      server_->wait_for(kv::key_page_command(scan.from, scan.keys_max)), scan.prefix);
  return {page.status, std::move(page.why), std::move(page.keys),
          page.status == Status::ok ? page.next : scan.from};
}

Watch Node::watch(const WatchOptions& options) {
  return Watch{server_, options};
}

// --- operations with a callback ------------------------------------------------------------------

void Node::get(std::string_view key, Done done) {
  server_->start(command(Verb::get, key), std::move(done));
}
void Node::read(std::string_view key, Done done) {
  server_->start(read_command(key), std::move(done));
}
void Node::put(std::string_view key, std::string_view value, Done done) {
  server_->start(command(Verb::put, key, value), std::move(done));
}
void Node::put_if_absent(std::string_view key, std::string_view value, Done done) {
  commit(Transaction{}.if_absent(key).put(key, value), std::move(done));
}
void Node::erase(std::string_view key, Done done) {
  server_->start(command(Verb::erase, key), std::move(done));
}
void Node::compare_and_set(std::string_view key, std::string_view expected, std::string_view value,
                           Done done) {
  server_->start(command(Verb::compare_and_set, key, value, expected), std::move(done));
}
void Node::commit(const Transaction& transaction, Done done) {
  server_->start(request_of(transaction.batch_, transaction.refusal_), std::move(done));
}

// --- the cluster ---------------------------------------------------------------------------------

bool Node::healthy() const {
  return server_->healthy();
}

std::optional<std::string> Node::failure() const {
  return server_->failure();
}

std::optional<std::uint32_t> Node::leader() const {
  const std::uint32_t number = server_->members().leader.value;
  return number == 0 ? std::nullopt : std::optional{number};
}

std::vector<Member> Node::members() const {
  std::vector<Member> members;
  for (const kv::Member& member : server_->members().members) {
    if (member.state != kv::MemberState::joining) {
      members.push_back({.number = member.node.value,
                         .address = member.address,
                         .votes = member.state != kv::MemberState::learner});
    }
  }
  return members;
}

Reply Node::add_member(std::uint32_t number, std::string_view address) {
  const auto endpoint = kv::host::read_endpoint(address);
  if (!endpoint) {
    return {.status = Status::bad_request, .why = "address: " + endpoint.error().message};
  }
  return server_->wait_for(MemberChange{
      .verb = MemberVerb::add, .node = {number}, .address = kv::host::to_text(*endpoint)});
}
Reply Node::remove_member(std::uint32_t number) {
  return server_->wait_for(MemberChange{
      .verb = MemberVerb::remove, .node = {number}, .dead = std::vector<kv::NodeId>{}});
}
Reply Node::transfer_leadership(std::uint32_t number) {
  return server_->wait_for(MemberChange{.verb = MemberVerb::transfer, .node = {number}});
}

}  // namespace quintet
