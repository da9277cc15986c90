// A request's way over UDP. It has the steps of TCP, except that there is no line to find:
//
//   1 receive ─▶ 3 parse ─▶ 4 execute ─▶ 5 answer ─▶ 6 send
//
// You can skip two extensions. controls_ chooses the address from which an answer leaves, on a
// machine with several. is_legacy marks a request in the text of the original course.
#include "phase1_sockets/udp_server.h"

#include <algorithm>
#include <cerrno>
#include <utility>

#include "common/core/check.h"
#include "common/os/process/this_thread.h"

namespace kv::sockets {

/// The event loop calls this when the socket is readable, or the server has asked for another turn.
/// It receives a batch of datagrams, executes their requests, and sends the answers.
void UdpServer::again() {
  const bool has_more = event_ && receive_batch();
  send_all();
  // drained_ is set only while the server stops.
  if (drained_ && (!has_more || ++last_batches_ == last_batches_max)) {
    event_.reset();  // Stop reading: the loop could end before we answer a new request.
  }
  if (has_more) {
    return context_.loop->again(*this);  // the other sockets get their turns first
  }
  if (drained_ && unanswered_ == 0) {
    std::exchange(drained_, nullptr)();
  }
}

// --- step 1: receive -----------------------------------------------------------------------------

/// Returns whether more datagrams may wait.
bool UdpServer::receive_batch() {
  prepare_headers();
  // recvmmsg() works like recvfrom(), but it takes many datagrams with one system call.
  const int got = ::recvmmsg(socket_.number(), headers_.data(), batch_max, MSG_DONTWAIT, nullptr);
  if (got < 0) {
    return errno == EINTR;  // after any other error, the next datagram wakes us
  }
  const Instant now = context_.log.begin_requests();
  for (std::size_t i = 0; i < static_cast<std::size_t>(got); ++i) {
    Request& request = requests_[i];
    request.at = now;
    request.from.length = headers_[i].msg_hdr.msg_namelen;
    if (!controls_.empty()) {
      request.from.local = host::source_of_answer(headers_[i].msg_hdr);
    }
    context_.counters.bytes_in.add(headers_[i].msg_len);
    serve({static_cast<const char*>(buffers_[i].iov_base), headers_[i].msg_len}, request);
  }
  context_.counters.datagrams_in.add(static_cast<std::uint64_t>(got));
  return static_cast<std::size_t>(got) == batch_max;
}

/// Tells the kernel where to put each datagram and its sender's address.
void UdpServer::prepare_headers() {
  if (!input_) {
    allocate_input();
  }
  const bool has_controls = !controls_.empty();
  for (std::size_t i = 0; i < batch_max; ++i) {
    headers_[i].msg_hdr = {.msg_name = &requests_[i].from.bytes,
                           .msg_namelen = sizeof requests_[i].from.bytes,
                           .msg_iov = &buffers_[i],
                           .msg_iovlen = 1,
                           .msg_control = has_controls ? &controls_[i] : nullptr,
                           .msg_controllen = has_controls ? sizeof controls_[i] : 0};
  }
}

// --- step 3: parse -------------------------------------------------------------------------------

/// UDP keeps message boundaries, so a datagram is exactly one request.
void UdpServer::serve(ByteView datagram, Request& request) {
  const ByteView text = wire::without_line_end(datagram);
  wire::LineRequest& parsed = context_.lines.request;
  request.is_legacy = limits_.legacy && !text.starts_with('@');
  if (request.is_legacy) {
    wire::parse_legacy(text, parsed);
  } else {
    wire::parse_line(text, parsed);
  }
  if (parsed.kind != wire::LineRequest::Kind::command) [[unlikely]] {
    return refuse(datagram, parsed, request);
  }
  execute(parsed.command, request);
}

/// Logs `event=malformed` with the length and the sender, and answers with ERROR.
void UdpServer::refuse(ByteView datagram, wire::LineRequest& parsed, const Request& request) {
  if (parsed.kind == wire::LineRequest::Kind::exit) {
    parsed.why = "there is nothing to exit from: UDP has no connection";
  } else if (parsed.kind != wire::LineRequest::Kind::malformed) {
    parsed.why = "a batch needs a connection: ask over TCP";
  }
  context_.counters.malformed.add();
  context_.log.malformed(logged_client(request.from), datagram.size());
  // If we answered an answer, two servers could send errors to each other forever.
  if (is_an_answer(wire::without_line_end(datagram))) {
    return;
  }
  const std::size_t begin = output_.size();
  if (request.is_legacy) {
    output_ += wire::legacy_malformed_answer;
  } else {
    wire::append_line_answer(output_, parsed.command.origin, Verb::get,
                             {.status = Status::bad_request, .why = parsed.why});
  }
  outgoing_.push_back({.begin = begin, .bytes = output_.size() - begin, .to = request.from});
}

// --- step 4: execute -----------------------------------------------------------------------------

void UdpServer::execute(Command& command, Request& request) {
  context_.name_for_log(command);
  context_.counters.count(command.verb);
  request.number = ++last_number_;
  const host::OperationScope scope;
  if (context_.log.logs_requests()) {
    context_.log.request(logged_client(request.from), request.number, command);
  } else {
    context_.log.skip(1);  // under load, the log has a gap
  }
  // A write with an ID may be a retry. It is executed unless the Deduplicator knows the ID.
  if (context_.local != nullptr) {
    return answer(command, context_.local->execute(command), request);
  }
  submit(command, request);  // extension: a replica's reply comes later
}

// --- step 5: answer ------------------------------------------------------------------------------

void UdpServer::answer(const Command& command, const ReplyView& reply, const Request& request) {
  if (context_.log.admits_answer(reply.status, request.at)) {
    context_.log.answer(logged_client(request.from), request.number, command, reply, request.at);
  }
  const std::size_t begin = output_.size();
  format(command, reply, request.is_legacy);
  const std::size_t bytes = output_.size() - begin;
  if (bytes > limits_.answer_bytes_max && reply.status != Status::bad_request) {
    output_.resize(begin);
    format(command, too_large(bytes), request.is_legacy);
  }
  outgoing_.push_back({.begin = begin, .bytes = output_.size() - begin, .to = request.from});
}

void UdpServer::format(const Command& command, const ReplyView& reply, bool is_legacy) {
  if (is_legacy) {
    wire::append_legacy_answer(output_, command, reply);
  } else {
    wire::append_line_answer(output_, command.origin, command.verb, reply);
  }
}

// --- step 6: send --------------------------------------------------------------------------------

void UdpServer::send_all() {
  for (std::size_t next = 0; next < outgoing_.size();) {
    next += send_some(next);
  }
  outgoing_.clear();
  output_.clear();
}

/// Sends answers from `first` on. Returns how many it has sent or dropped, which is at least one.
std::size_t UdpServer::send_some(std::size_t first) {
  const std::size_t count = std::min(batch_max, outgoing_.size() - first);
  std::array<iovec, batch_max> buffers;
  std::array<mmsghdr, batch_max> headers;
  std::array<host::ControlBuffer, batch_max> controls;
  for (std::size_t i = 0; i < count; ++i) {
    Outgoing& one = outgoing_[first + i];
    buffers[i] = {.iov_base = output_.data() + one.begin, .iov_len = one.bytes};
    headers[i] = {.msg_hdr = {.msg_name = &one.to.bytes,
                              .msg_namelen = one.to.length,
                              .msg_iov = &buffers[i],
                              .msg_iovlen = 1}};
    if (!controls_.empty()) {
      host::send_from(one.to.local, headers[i].msg_hdr, controls[i]);
    }
  }
  // sendmmsg() works like sendto(), but it takes many datagrams with one system call.
  const int sent =
      ::sendmmsg(socket_.number(), headers.data(), static_cast<unsigned>(count), MSG_DONTWAIT);
  if (sent > 0) [[likely]] {
    context_.counters.datagrams_out.add(static_cast<std::uint64_t>(sent));
    for (std::size_t i = 0; i < static_cast<std::size_t>(sent); ++i) {
      context_.counters.bytes_out.add(outgoing_[first + i].bytes);
    }
    return static_cast<std::size_t>(sent);
  }
  // UDP may lose any datagram, so we drop this answer. The client will retry with the same ID.
  report_unsendable(outgoing_[first]);
  return 1;
}

// --- the beginning and the end -------------------------------------------------------------------

UdpServer::UdpServer(LoopContext& context, host::Descriptor socket, std::uint64_t id,
                     const UdpLimits& limits)
    : context_(context),
      socket_(std::move(socket)),
      id_(id),
      limits_(limits),
      controls_(host::brings_destinations(socket_.number()) ? batch_max : 0),
      late_(*context.loop, [this](Late& late) { deliver(late); }) {
  event_ = context.loop->watch<&UdpServer::again>(socket_, *this, EV_ET);
}

UdpServer::~UdpServer() {
  drained_ = nullptr;
  late_.deliver();
  check(unanswered_ == 0);
}

void UdpServer::allocate_input() {
  input_ = std::make_unique_for_overwrite<char[]>(batch_max * input_stride);
  for (std::size_t i = 0; i < batch_max; ++i) {
    buffers_[i] = {.iov_base = input_.get() + i * input_stride, .iov_len = 64 * 1024};
  }
  shrink_.arm(large_buffer_lifetime);
}

/// Long datagrams can fill megabytes of each buffer.
void UdpServer::free_buffers_if_idle() {
  if (std::exchange(number_at_shrink_, last_number_) != last_number_ || unanswered_ > 0 ||
      !outgoing_.empty()) {
    return shrink_.arm(large_buffer_lifetime);
  }
  input_.reset();
  free_bytes(output_);
  pending_ = std::vector<Pending>{};
  free_tickets_.clear();
}

void UdpServer::drain(std::function<void()> done) {
  drained_ = std::move(done);
  context_.loop->again(*this);
}

}  // namespace kv::sockets
