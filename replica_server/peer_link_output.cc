// How a link batches and writes messages, on the sending thread.
#include <sys/socket.h>

#include <cerrno>

#include <boost/asio/post.hpp>

#include "common/host/clock.h"
#include "common/wire/frame.h"
#include "common/wire/logfmt.h"
#include "replica_server/peer_link.h"
#include "replica_server/peer_messages.h"

namespace kv::rpc {

static_assert(peer_message_bytes_max + wire::frame_header_bytes <= payload_bytes_max);
static_assert(peer_message_bytes_max <= wire::frame_body_bytes_max);

namespace {

/// With TLS: how much is encrypted at a time, while the sender waits.
constexpr std::size_t sealed_bytes_max = 256 * 1024;

}  // namespace

void PeerLink::gather(ByteView message, std::uint64_t msg) {
  if (message.size() > peer_message_bytes_max) {
    ++dropped_;
    notice_(Level::error, wire::LogFields{}
                              .add("event", "message_too_large")
                              .add("to", peer_.node.value)
                              .add("bytes", message.size())
                              .text());
    return;
  }
  if (batch_.size() + message.size() + wire::frame_header_bytes > peer_batch_bytes_usual) {
    flush();
  }
  wire::append_frame(batch_,
                     {.from = options_.self, .to = peer_.node, .msg = msg, .body = message});
  ++batch_messages_;
}

void PeerLink::flush() {
  if (batch_messages_ == 0) {
    return;
  }
  bool sent = false;
  if (ready_) {
    const std::lock_guard lock{mutex_};
    CallResult refusal;
    sent = ready_ &&
           core_->notify(host::run_now(),
                         {.method = peer_messages_method, .metadata = {}, .body = batch_}, refusal);
    if (sent) {
      write_locked();
    }
  }
  ++(sent ? calls_ : dropped_);
  dropped_ += sent ? 0 : batch_messages_ - 1;
  batch_.clear();
  batch_messages_ = 0;
}

/// Writes as much as the socket accepts now. The loop writes the rest and handles errors.
void PeerLink::write_locked() {
  while (!waits_for_room_ && failed_.empty()) {
    if (output_begin_ == output_.size() && !refill_locked()) {
      return;
    }
    const ssize_t count = ::send(socket_.native_handle(), output_.data() + output_begin_,
                                 output_.size() - output_begin_, MSG_NOSIGNAL | MSG_DONTWAIT);
    if (count >= 0) {
      output_begin_ += static_cast<std::size_t>(count);
    } else if (errno == EAGAIN || errno == EWOULDBLOCK) {
      waits_for_room_ = true;
      boost::asio::post(loop_, [this, generation = generation_] { await_writable(generation); });
    } else if (errno != EINTR) {
      // Leave the error to read(): it also sees a TLS alert that arrived before the end.
      waits_for_room_ = true;
    }
  }
}

/// False if there is nothing to send.
bool PeerLink::refill_locked() {
  output_.clear();
  output_begin_ = 0;
  if (!tls_) {
    if (core_->has_output()) {
      core_->swap_output(output_);
    }
    return !output_.empty();
  }
  if (plain_begin_ == plain_.size() && core_->has_output() && tls_->established()) {
    plain_.clear();
    plain_begin_ = 0;
    core_->swap_output(plain_);
  }
  const ByteView next = ByteView{plain_}.substr(plain_begin_, sealed_bytes_max);
  plain_begin_ += next.size();
  if (!next.empty() && !tls_->seal(next)) {
    failed_ = tls_->why();
    boost::asio::post(loop_, [this, generation = generation_] { end_if_failed(generation); });
  }
  tls_->take_output(output_);
  return !output_.empty();
}

}  // namespace kv::rpc
