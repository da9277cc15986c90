// Step 4 of a request over TCP: the store executes it. This file also logs requests and answers.
#include "phase1_sockets/line_connection.h"

#include <algorithm>

#include "common/os/process/this_thread.h"

namespace kv::sockets {

/// Connection::serve() passes the received bytes. The conversation calls submit() for each request.
Connection::State LineConnection::feed(ByteView bytes, Bytes& out) {
  output_ = &out;
  const State state =
      conversation_.feed(bytes, context_.log.begin_requests(), context_.lines, out, *this);
  output_ = nullptr;
  needs_auth_ = conversation_.needs_auth();
  return state;
}

// --- step 4: execute -----------------------------------------------------------------------------

void LineConnection::submit(std::uint64_t number, Command& command) {
  has_executed_ = true;
  context_.name_for_log(command);
  context_.counters.count(command.verb);
  const host::OperationScope scope;
  if (context_.log.logs_requests()) {
    context_.log.request(logged_client(), number, command);
  } else {
    context_.log.skip(1);  // under load, the log has a gap
  }
  // A write with an ID may be a retry. It is executed unless the Deduplicator knows the ID.
  if (context_.local != nullptr) {
    return answer(number, context_.local->execute(command), *output_);
  }
  submit_and_wait(number, command);  // extension: a replica's reply comes later
}

void LineConnection::answer(std::uint64_t number, const ReplyView& reply, Bytes& out) {
  const dialects::LineConversation::Asked asked = conversation_.asked(number);
  if (context_.log.admits_answer(reply.status, asked.at)) {
    context_.log.answer(logged_client(), number, asked.command, reply, asked.at);
  }
  conversation_.answer(number, reply, out);
}

/// Logs `event=malformed`, with the length and the sender.
void LineConnection::malformed(std::size_t bytes) {
  has_executed_ = true;
  context_.counters.malformed.add();
  context_.log.malformed(logged_client(), bytes);
}

// --- the limits of a turn ------------------------------------------------------------------------

bool LineConnection::may_continue() {
  // The turn ends after its share of requests, or when too much output waits (back-pressure).
  const std::size_t waiting_bytes = output_->size() + conversation_.queue().parked_bytes();
  if (requests_left_ == 0 || waiting_bytes >= output_bytes_max()) {
    return false;
  }
  --requests_left_;
  return true;
}

// --- the short way -------------------------------------------------------------------------------

/// The short way writes no log lines, so it is closed while requests are logged.
dialects::LineOwner::ShortWay LineConnection::short_way() {
  return {.store = context_.log.logs_requests() ? nullptr : context_.local,
          .requests_more = requests_left_,
          .answer_bytes = output_bytes_max()};
}

void LineConnection::served(std::span<const PlainRequest> requests) {
  const auto gets =
      static_cast<std::size_t>(std::ranges::count(requests, true, &PlainRequest::gets));
  requests_left_ -= requests.size() - 1;
  has_executed_ = true;
  context_.log.skip(requests.size());
  context_.counters.count(Verb::get, gets);
  context_.counters.count(Verb::put, requests.size() - gets);
}

// --- the beginning and the end -------------------------------------------------------------------

// An idle connection takes under 1 KiB, including libevent's data and the text of the address.
static_assert(sizeof(LineConnection) <= 640);

LineConnection::LineConnection(SharedByConnections& shared, ClientSocket client)
    : Connection(shared, std::move(client)), conversation_(shared.limits.output_bytes_max) {
  if (shared.line_password) {
    conversation_.ask_for_password(shared.line_password);
    needs_auth_ = true;
  }
}

std::string_view LineConnection::close_reason() const {
  switch (conversation_.ending()) {
    case dialects::LineConversation::Ending::exit:
      return "exit";
    case dialects::LineConversation::Ending::oversized:
      return "oversized";
    case dialects::LineConversation::Ending::http:
      return "http";
    case dialects::LineConversation::Ending::no_password:
      return "no_password";
    default:
      return {};
  }
}

}  // namespace kv::sockets
