// How a link batches and writes messages, on the sending thread.
#include <boost/asio/post.hpp>

#include "common/os/clock.h"
#include "common/wire/frame.h"
#include "common/wire/logfmt.h"
#include "server/replica/peers/peer_link.h"
#include "server/replica/peers/peer_messages.h"

namespace kv::server {

static_assert(peer_message_bytes_max + wire::frame_header_bytes <= rpc::payload_bytes_max);
static_assert(peer_message_bytes_max <= wire::frame_body_bytes_max);

void PeerLink::gather(ByteView message, std::uint64_t msg) {
  if (message.size() > peer_message_bytes_max) {
    ++dropped_;
    notice_(Level::error, wire::LogFields{}
                              .add(wire::Event::message_too_large)
                              .add("to", peer_.node.value)
                              .add("bytes", message.size())
                              .text());
    return;
  }
  const std::size_t bytes = wire::frame_header_bytes + message.size();
  if (batch_bytes_ + bytes > peer_batch_bytes_usual) {
    flush();
  }
  batch_.push_back({.from = options_.self, .to = peer_.node, .msg = msg, .body = message});
  batch_bytes_ += bytes;
}

void PeerLink::flush() {
  if (!batch_.empty() && !send_frames(batch_, batch_bytes_)) {
    dropped_ += batch_.size();
  }
  batch_.clear();
  batch_bytes_ = 0;
}

void PeerLink::send_alone(ByteView message) {
  const wire::Frame frame{.from = options_.self, .to = peer_.node, .msg = 0, .body = message};
  if (!send_frames({&frame, 1}, wire::frame_header_bytes + message.size())) {
    ++dropped_;
  }
}

/// Returns false if there is no connection, or its queue is full.
bool PeerLink::send_frames(std::span<const wire::Frame> frames, std::size_t bytes) {
  if (!ready_) {
    return false;
  }
  const auto append = [frames](Bytes& out) {
    for (const wire::Frame& frame : frames) {
      wire::append_frame(out, frame);
    }
  };
  const MutexLock lock{mutex_};
  rpc::CallResult refusal;
  if (!ready_ ||
      !core_->notify(host::run_now(), {.method = peer_messages_method, .metadata = {}, .body = {}},
                     bytes, append, refusal)) {
    return false;
  }
  write_locked();
  ++calls_;
  return true;
}

/// Writes as much as the socket accepts now. The loop writes the rest and handles errors.
void PeerLink::write_locked() {
  if (waits_until_writable_ || failed_) {
    return;
  }
  const rpc::SocketStream::Sent sent = stream_->send(*core_);
  if (sent == rpc::SocketStream::Sent::would_block) {
    waits_until_writable_ = true;
    boost::asio::post(loop_, [this, generation = generation_] { await_writable(generation); });
  } else if (sent == rpc::SocketStream::Sent::failed && stream_->tls_failure()) {
    failed_ = stream_->tls_failure();
    boost::asio::post(loop_, [this, generation = generation_] { end_if_failed(generation); });
  }
  // read() handles a socket error, because read() also sees a TLS alert that arrived before the
  // error.
}

}  // namespace kv::server
