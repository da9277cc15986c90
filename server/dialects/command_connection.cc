#include "server/dialects/command_connection.h"

#include <utility>

#include "common/dialects/memcache_conversation.h"
#include "common/dialects/resp_conversation.h"
#include "phase1_sockets/line_connection.h"

namespace kv::server {

CommandConnection::CommandConnection(sockets::SharedByConnections& shared,
                                     sockets::ClientSocket client, DialectContext& dialects,
                                     std::unique_ptr<dialects::Conversation> conversation,
                                     std::shared_ptr<dialects::ClientActivity> activity)
    : sockets::Connection(shared, std::move(client)),
      runner_(dialects.runner),
      conversation_(std::move(conversation)),
      activity_(std::move(activity)),
      writes_(dialects.log) {
  needs_auth_ = conversation_->is_stranger();
}

sockets::Connection::State CommandConnection::feed(ByteView bytes, Bytes& out) {
  if (activity_ && !bytes.empty()) {
    activity_->input_at.set(host::run_now());
  }
  output_ = &out;
  const dialects::Conversation::State state = conversation_->feed(bytes, out, *this);
  output_ = nullptr;
  if (conversation_->quiet()) {
    writes_.on_quiet();
  }
  if (activity_) {
    activity_->input_bytes.set(held_bytes());
  }
  needs_auth_ = needs_auth_ && conversation_->is_stranger();
  switch (state) {
    case dialects::Conversation::State::need_input:
      return State::need_input;
    case dialects::Conversation::State::paused:
      return State::paused;
    case dialects::Conversation::State::full:
      return State::full;
    case dialects::Conversation::State::finished:
      break;
  }
  return State::finished;
}

void CommandConnection::on_output_size(std::size_t bytes) {
  if (activity_) {
    activity_->output_bytes.set(bytes);
  }
}

bool CommandConnection::may_continue() {
  if (requests_left_ == 0 || !has_output_space()) {
    return false;
  }
  --requests_left_;
  has_executed_ = true;
  context_.counters.commands.add();
  return true;
}

bool CommandConnection::is_idle(State state) const {
  return state == State::full && conversation_->quiet() && held_bytes() == 0 &&
         close_reason().empty() && !is_listening();
}

/// Even an immediate reply goes through the loop's inbox, because the conversation must not get it
/// during feed().
Service::Done CommandConnection::later() {
  return [this](const Reply& reply) {
    shared_.late_replies.hand_over(*this, 0, reply, sockets::ReplySpace::reserved);
  };
}

void CommandConnection::deliver(std::uint64_t, const Reply& reply, sockets::ReplySpace) {
  conversation_->answer(reply, late_output(), *this);
  if (conversation_->quiet()) {
    writes_.on_quiet();
  }
  schedule_send();
}

std::function<void()> CommandConnection::waker() {
  if (!alarm_) {
    alarm_ = std::make_shared<host::Alarm>(*context_.loop, [this] {
      alarm_at_ = never;
      schedule_feed();
    });
  }
  return [this, &loop = *context_.loop, is_alive = std::weak_ptr{alarm_}] {
    loop.post([this, is_alive] {
      if (!is_alive.expired()) {
        schedule_feed();
      }
    });
  };
}

/// The conversation calls waker() before this, so the alarm exists.
void CommandConnection::wake_at(Instant at) {
  if (std::exchange(alarm_at_, at) == at) {
    return;
  }
  alarm_->disarm();
  if (at != never) {
    alarm_->arm(at - host::run_now());
  }
}

void CommandConnection::malformed(std::size_t bytes) {
  context_.counters.malformed.add();
  context_.log.malformed(logged_client(), bytes);
}

// --- the beginning and the end -------------------------------------------------------------------

sockets::MakeConnection connection_maker(Protocol protocol, DialectContext& dialects) {
  if (protocol == Protocol::line) {
    return sockets::LineConnection::make;
  }
  if (protocol == Protocol::memcache) {
    return [&dialects](sockets::SharedByConnections& shared, sockets::ClientSocket client) {
      auto conversation = std::make_unique<dialects::MemcacheConversation>(dialects.server);
      return std::make_unique<CommandConnection>(shared, std::move(client), dialects,
                                                 std::move(conversation));
    };
  }
  return [&dialects](sockets::SharedByConnections& shared, sockets::ClientSocket client) {
    auto activity = std::make_shared<dialects::ClientActivity>(host::run_now());
    auto conversation = std::make_unique<dialects::RespConversation>(
        dialects.server,
        dialects::Client{.id = client.id,
                         .address = client.peer,
                         .reached = host::to_text(host::address_of(client.socket.number())),
                         .descriptor = client.socket.number(),
                         .activity = activity});
    return std::make_unique<CommandConnection>(shared, std::move(client), dialects,
                                               std::move(conversation), std::move(activity));
  };
}

/// Clients of the line protocol stay, because UNAVAILABLE already sends them to another server. A
/// close could only make the outcome of their next write unknown.
void dismiss_command_connections(sockets::TcpShare& share, std::uint64_t last_id) {
  share.for_each([last_id](sockets::Connection& connection) {
    const auto* const client = dynamic_cast<CommandConnection*>(&connection);
    if (connection.id() <= last_id && client != nullptr && !client->follows_sentinel()) {
      connection.closer().drain();
    }
  });
}

void cut_off_command_connections(sockets::TcpShare& share, std::uint64_t last_id) {
  share.for_each([last_id](sockets::Connection& connection) {
    if (connection.id() <= last_id && dynamic_cast<CommandConnection*>(&connection) != nullptr) {
      connection.closer().stop_executing();
    }
  });
  dismiss_command_connections(share, last_id);
}

}  // namespace kv::server
