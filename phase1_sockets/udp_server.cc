#include "phase1_sockets/udp_server.h"

#include <arpa/inet.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <utility>

#include "common/core/check.h"
#include "common/core/number_text.h"
#include "common/host/process/this_thread.h"
#include "common/wire/dialects/legacy.h"
#include "common/wire/logfmt.h"

namespace kv::sockets {
namespace {

/// A cache line more than 64 KiB, so that the beginnings of the buffers use different places in the
/// processor's caches.
constexpr std::size_t input_stride = 64 * 1024 + 64;
constexpr std::size_t output_bytes_max =
    1024 * 1024;  // then the answers are sent before more are collected

/// As host::to_text(), but without an allocation, since it is called for every logged request.
void append_address(std::string& text, const sockaddr_in6& address) {
  if (address.sin6_family == AF_INET) {
    sockaddr_in v4{};
    std::memcpy(&v4, &address, sizeof v4);
    const std::uint32_t host = ntohl(v4.sin_addr.s_addr);
    for (const int shift : {24, 16, 8, 0}) {
      wire::append_integer(text, host >> shift & 0xff);
      text += shift > 0 ? '.' : ':';
    }
    return wire::append_integer(text, ntohs(v4.sin_port));
  }
  char digits[INET6_ADDRSTRLEN];
  text += '[';
  text += ::inet_ntop(AF_INET6, &address.sin6_addr, digits, sizeof digits);
  text += "]:";
  wire::append_integer(text, ntohs(address.sin6_port));
}

ByteView without_line_end(ByteView datagram) {
  if (datagram.ends_with('\n')) {
    datagram.remove_suffix(1);
    if (datagram.ends_with('\r')) {
      datagram.remove_suffix(1);
    }
  }
  return datagram;
}

bool is_an_answer(ByteView text) {
  wire::LineAnswer answer;
  return wire::is_legacy_answer(text) || wire::parse_line_answer(text, answer);
}

}  // namespace

UdpServer::UdpServer(LoopContext& context, Descriptor socket, std::uint64_t id,
                     const UdpLimits& limits)
    : context_(context),
      socket_(std::move(socket)),
      id_(id),
      limits_(limits),
      input_(std::make_unique_for_overwrite<char[]>(batch_max * input_stride)),
      controls_(brings_destinations(socket_.number()) ? batch_max : 0),
      late_(*context.loop, [this](Late& late) { answer_late(late.ticket, late.reply); }) {
  for (std::size_t i = 0; i < batch_max; ++i) {
    buffers_[i] = {.iov_base = input_.get() + i * input_stride, .iov_len = 64 * 1024};
  }
  event_ = context.loop->watch<&UdpServer::again>(socket_, *this, EV_ET);
}

UdpServer::~UdpServer() {
  drained_ = nullptr;
  late_.deliver();
  check(unanswered_ == 0);
}

void UdpServer::drain(std::function<void()> done) {
  drained_ = std::move(done);
  context_.loop->again(*this);
}

// --- one turn ------------------------------------------------------------------------------------

void UdpServer::again() {
  const bool has_more = event_ && receive_batch();
  send_all();
  if (drained_ && (!has_more || ++last_batches_ == last_batches_max)) {
    event_.reset();  // the loop may end before a later request has its answer
  }
  if (has_more) {
    return context_.loop->again(*this);
  }
  if (drained_ && unanswered_ == 0) {
    std::exchange(drained_, nullptr)();
  }
}

void UdpServer::offer_room() {
  const bool controlled = !controls_.empty();
  for (std::size_t i = 0; i < batch_max; ++i) {
    headers_[i].msg_hdr = {.msg_name = &senders_[i].bytes,
                           .msg_namelen = sizeof senders_[i].bytes,
                           .msg_iov = &buffers_[i],
                           .msg_iovlen = 1,
                           .msg_control = controlled ? &controls_[i] : nullptr,
                           .msg_controllen = controlled ? sizeof controls_[i] : 0,
                           .msg_flags = 0};
  }
}

/// Whether there may be more.
bool UdpServer::receive_batch() {
  offer_room();
  const int got = ::recvmmsg(socket_.number(), headers_.data(), batch_max, MSG_DONTWAIT, nullptr);
  if (got < 0) {
    return errno == EINTR;  // other errors can't be handled at once: the next datagram wakes us
  }
  turn_began_ = context_.now_if_logged();
  for (std::size_t i = 0; i < static_cast<std::size_t>(got); ++i) {
    senders_[i].length = headers_[i].msg_hdr.msg_namelen;
    if (!controls_.empty()) {
      senders_[i].asked = source_of_answer(headers_[i].msg_hdr);
    }
    context_.counters.bytes_in.add(headers_[i].msg_len);
    serve({static_cast<const char*>(buffers_[i].iov_base), headers_[i].msg_len}, senders_[i]);
  }
  context_.counters.datagrams_in.add(static_cast<std::uint64_t>(got));
  return static_cast<std::size_t>(got) == batch_max;
}

void UdpServer::serve(ByteView datagram, const Address& from) {
  using Kind = wire::LineRequest::Kind;
  const ByteView text = without_line_end(datagram);
  const bool legacy = limits_.legacy && !text.starts_with('@');
  wire::LineRequest& request = context_.lines.request;
  if (legacy) {
    wire::parse_legacy(text, request);
  } else {
    wire::parse_line(text, request);
  }
  if (request.kind == Kind::command) [[likely]] {
    return submit(from, legacy);
  }
  if (request.kind == Kind::exit) {
    request.why = "there is nothing to exit from: UDP has no connection";
  } else if (request.kind != Kind::malformed) {
    request.why = "a batch needs a connection: ask over TCP";
  }
  refuse(datagram, from, legacy);
}

void UdpServer::submit(const Address& from, bool legacy) {
  context_.name(context_.lines.request.command);
  const Command& command = context_.lines.request.command;
  context_.counters.count(command.verb);
  ++last_number_;
  const host::OperationScope scope;
  if (context_.logs_requests) {
    context_.log.request(speaker(from), last_number_, command);
  }
  if (ReplyView reply; context_.service.try_now(command, reply)) {
    return answer(command, reply, last_number_, turn_began_, legacy, from);
  }
  if (unanswered_ == in_flight_max) {
    return answer(command, {.status = Status::unavailable, .why = "too many requests are waiting"},
                  last_number_, turn_began_, legacy, from);
  }
  submitting_from_ = &from;
  submitting_legacy_ = legacy;
  const std::uint32_t ticket = submitting_ticket_ = take_ticket();
  context_.service.gather(command, [this, ticket](const Reply& reply) { on_reply(ticket, reply); });
  if (submitting_from_ == nullptr) [[likely]] {
    free_tickets_.push_back(ticket);
    return;
  }
  Asked& asked = asked_[ticket];
  asked = {.command = {},
           .from = from,
           .number = last_number_,
           .at = turn_began_,
           .legacy = legacy,
           .waits = true};
  asked.command.verb = command.verb;
  asked.command.origin = command.origin;
  if (legacy) {
    asked.command.key = command.key;
    asked.command.value = command.value;
  }
  ++unanswered_;
  submitting_from_ = nullptr;
}

void UdpServer::refuse(ByteView datagram, const Address& from, bool legacy) {
  context_.counters.malformed.add();
  context_.log.malformed(speaker(from), datagram.size());
  if (is_an_answer(without_line_end(datagram))) {
    return;
  }
  const std::size_t begin = output_.size();
  if (legacy) {
    output_ += wire::legacy_malformed_answer;
  } else {
    wire::append_line_answer(output_, context_.lines.request.command.origin, Verb::get,
                             {.status = Status::bad_request, .why = context_.lines.request.why});
  }
  post(begin, from);
}

std::uint32_t UdpServer::take_ticket() {
  if (free_tickets_.empty()) {
    asked_.emplace_back();
    return static_cast<std::uint32_t>(asked_.size() - 1);
  }
  const std::uint32_t ticket = free_tickets_.back();
  free_tickets_.pop_back();
  return ticket;
}

// --- answers -------------------------------------------------------------------------------------

namespace {

Reply too_large(std::size_t bytes) {
  return {.status = Status::bad_request,
          .value = {},
          .why = "the answer has " + std::to_string(bytes) +
                 " bytes, too many for a datagram here: use TCP"};
}

}  // namespace

/// On the service's thread.
void UdpServer::on_reply(std::uint32_t ticket, const Reply& reply) {
  if (!context_.loop->is_here()) {
    const std::size_t bytes = reply.value.size();
    late_.put(
        {.ticket = ticket, .reply = bytes > limits_.answer_bytes_max ? too_large(bytes) : reply});
  } else if (submitting_from_ != nullptr && ticket == submitting_ticket_) [[likely]] {
    const Address& to = *submitting_from_;
    submitting_from_ = nullptr;
    answer(context_.lines.request.command, reply, last_number_, turn_began_, submitting_legacy_,
           to);
  } else {
    answer_late(ticket, reply);
  }
}

void UdpServer::answer_late(std::uint32_t ticket, const Reply& reply) {
  check(ticket < asked_.size() && asked_[ticket].waits);
  Asked& asked = asked_[ticket];
  asked.waits = false;
  answer(asked.command, reply, asked.number, asked.at, asked.legacy, asked.from);
  free_tickets_.push_back(ticket);
  --unanswered_;
  if (output_.size() > output_bytes_max) {
    send_all();
  }
  context_.loop->again(*this);
}

void UdpServer::answer(const Command& command, const ReplyView& reply, std::uint64_t number,
                       Instant at, bool legacy, const Address& to) {
  if (context_.logs_requests) {
    context_.log.answer(speaker(to), number, command, reply, at);
  }
  const std::size_t begin = output_.size();
  format(command, reply, legacy);
  const std::size_t bytes = output_.size() - begin;
  if (bytes > limits_.answer_bytes_max && reply.status != Status::bad_request) {
    output_.resize(begin);
    format(command, too_large(bytes), legacy);
  }
  post(begin, to);
}

void UdpServer::format(const Command& command, const ReplyView& reply, bool legacy) {
  if (legacy) {
    wire::append_legacy_answer(output_, command, reply);
  } else {
    wire::append_line_answer(output_, command.origin, command.verb, reply);
  }
}

void UdpServer::post(std::size_t begin, const Address& to) {
  outgoing_.push_back({.begin = begin, .bytes = output_.size() - begin, .to = to});
}

void UdpServer::send_all() {
  for (std::size_t next = 0; next < outgoing_.size();) {
    next += send_some(next);
  }
  outgoing_.clear();
  output_.clear();
}

/// Returns how many are finished, sent or not: at least one.
std::size_t UdpServer::send_some(std::size_t first) {
  const std::size_t count = std::min(batch_max, outgoing_.size() - first);
  std::array<iovec, batch_max> buffers;
  std::array<mmsghdr, batch_max> headers;
  std::array<ControlRoom, batch_max> controls;
  for (std::size_t i = 0; i < count; ++i) {
    Outgoing& one = outgoing_[first + i];
    buffers[i] = {.iov_base = output_.data() + one.begin, .iov_len = one.bytes};
    headers[i] = {.msg_hdr = {.msg_name = &one.to.bytes,
                              .msg_namelen = one.to.length,
                              .msg_iov = &buffers[i],
                              .msg_iovlen = 1,
                              .msg_control = nullptr,
                              .msg_controllen = 0,
                              .msg_flags = 0},
                  .msg_len = 0};
    if (!controls_.empty()) {
      send_from(one.to.asked, headers[i].msg_hdr, controls[i]);
    }
  }
  const int sent =
      ::sendmmsg(socket_.number(), headers.data(), static_cast<unsigned>(count), MSG_DONTWAIT);
  if (sent > 0) [[likely]] {
    context_.counters.datagrams_out.add(static_cast<std::uint64_t>(sent));
    for (std::size_t i = 0; i < static_cast<std::size_t>(sent); ++i) {
      context_.counters.bytes_out.add(outgoing_[first + i].bytes);
    }
    return static_cast<std::size_t>(sent);
  }
  // The client will retry with the same ID, so the server does not send again.
  context_.counters.answers_unsendable.add();
  wire::LogFields line;
  line.add("event", "unsendable").add("to", speaker(outgoing_[first].to).address);
  line.add("bytes", outgoing_[first].bytes).add("why", std::strerror(errno));
  context_.log.write(Level::warn, line.text());
  return 1;
}

Speaker UdpServer::speaker(const Address& address) {
  address_text_.clear();
  append_address(address_text_, address.bytes);
  return {.address = address_text_, .transport = "udp", .connection = id_};
}

}  // namespace kv::sockets
