#include "phase2_rpc/client/client_core.h"

#include <algorithm>
#include <utility>

#include "common/core/check.h"
#include "common/wire/fields.h"
#include "phase2_rpc/callbacks.h"

namespace kv::rpc {

ClientCore::ClientCore(const Options& options, Instant now)
    : options_(options), keep_alive_(options.keep_alive, now) {
  options_.calls_in_flight_max = std::min(options_.calls_in_flight_max, CallTable::slots_max);
  const Hello hello{.calls_in_flight_max = options_.calls_in_flight_max,
                    .bytes_in_flight_max = options_.bytes_in_flight_max};
  append_frame(output_, {.type = FrameType::hello}, {}, wire::encode(hello));
}

std::optional<CallResult> ClientCore::refusal_of(const OutgoingCall& call,
                                                 std::size_t more_bytes) const {
  const std::size_t bytes = call.metadata.size() + call.body.size() + more_bytes;
  if (bytes > payload_bytes_max || call.metadata.size() > metadata_bytes_max) {
    return failure(Code::invalid_argument, Executed::no, "the request is larger than a frame");
  }
  if (leaving_) {
    return failure(Code::unavailable, Executed::no, "the server is going away");
  }
  if (calls_.size() >= options_.calls_in_flight_max) {
    return failure(Code::resource_exhausted, Executed::no, "too many calls are in flight");
  }
  // A single call above the limit may still go alone. Otherwise it could never be sent.
  const std::size_t held = std::max(calls_.bytes(), output_.size());
  if (held > 0 && held + bytes > options_.bytes_in_flight_max) {
    return failure(Code::resource_exhausted, Executed::no, "too many bytes are in flight");
  }
  return std::nullopt;
}

std::optional<CallId> ClientCore::start(Instant now, const OutgoingCall& call, Done done,
                                        CallResult& refusal) {
  if (auto refused = refusal_of(call)) {
    refusal = std::move(*refused);
    return std::nullopt;
  }
  const std::size_t bytes = call.metadata.size() + call.body.size();
  CallTable::Slot& slot = calls_.add(call.deadline, bytes, std::move(done));
  slot.number = call.number;
  append_request(now, call, 0, slot.id);
  slot.sent_at_byte = taken_bytes_ + output_.size();
  return slot.id;
}

bool ClientCore::notify(Instant now, const OutgoingCall& call, CallResult& refusal) {
  const auto append_nothing = [](Bytes&) {};
  return notify(now, call, 0, append_nothing, refusal);
}

bool ClientCore::notify(Instant now, const OutgoingCall& call, std::size_t more_bytes,
                        const std::function<void(Bytes&)>& append, CallResult& refusal) {
  if (auto refused = refusal_of(call, more_bytes)) {
    refusal = std::move(*refused);
    return false;
  }
  const std::size_t bytes = call.metadata.size() + call.body.size() + more_bytes;
  const std::size_t end = output_.size() + header_bytes + bytes;
  output_.reserve(end + header_bytes);  // a ping may follow
  append_request(now, call, frame_one_way, 0, more_bytes);
  append(output_);
  check(output_.size() == end);
  one_way_bytes_ += bytes;
  if (one_way_bytes_ >= one_way_bytes_a_ping) {
    one_way_bytes_ = 0;
    append_control(FrameType::ping, 0);
  }
  return true;
}

/// refusal_of() has checked the lengths.
void ClientCore::append_request(Instant now, const OutgoingCall& call, std::uint8_t flags,
                                CallId id, std::size_t more_bytes) {
  const std::size_t bytes = call.metadata.size() + call.body.size() + more_bytes;
  append_header(
      output_,
      {.payload_bytes = static_cast<std::uint32_t>(bytes),
       .type = FrameType::request,
       .flags = call.idempotent ? static_cast<std::uint8_t>(flags | frame_idempotent) : flags,
       .method = call.method,
       .metadata_bytes = static_cast<std::uint16_t>(call.metadata.size()),
       .timeout_us = timeout_us(now, call.deadline),
       .id = id});
  if (!call.metadata.empty()) {
    output_.append(call.metadata);
  }
  output_.append(call.body);
}

void ClientCore::swap_output(Bytes& empty) {
  check(empty.empty());
  if (output_.size() == header_bytes && calls_.size() == 0) {  // an idle connection's ping or pong
    free_bytes(empty);
    output_.shrink_to_fit();
  }
  output_.swap(empty);
  taken_bytes_before_ = std::exchange(taken_bytes_, taken_bytes_ + empty.size());
}

bool ClientCore::cancel(CallId id) {
  CallTable::Slot* const slot = calls_.find(id);
  if (slot == nullptr) {
    return false;
  }
  append_control(FrameType::cancel, id);
  calls_.end(*slot, failure(Code::cancelled, Executed::maybe, "the caller gave up"));
  return true;
}

std::vector<CallId> ClientCore::find(const std::vector<std::uint64_t>& numbers) const {
  std::vector<CallId> found;
  for (const CallTable::Slot& slot : calls_.slots()) {
    if (slot.id != 0 && std::ranges::binary_search(numbers, slot.number)) {
      found.push_back(slot.id);
    }
  }
  return found;
}

void ClientCore::append_control(FrameType type, CallId id) {
  append_frame(output_, {.type = type, .id = id}, {}, {});
}

bool ClientCore::feed(Instant now, ByteView bytes) {
  keep_alive_.heard(now);
  if (!stream_.feed(bytes, [&](const Frame& frame) { on_frame(frame); })) {
    error_ = stream_.error();
  }
  return !error_;
}

void ClientCore::on_frame(const Frame& frame) {
  if (frame.header.type != FrameType::answer) {
    free_bytes(answered_.body);  // an idle connection gets only pings and pongs
  }
  switch (frame.header.type) {
    case FrameType::answer:
      on_answer(frame);
      return;
    case FrameType::hello:
      on_hello(frame);
      return;
    case FrameType::ping:
      append_control(FrameType::pong, frame.header.id);
      return;
    case FrameType::pong:
      return;  // its arrival is all that matters
    case FrameType::go_away:
      leaving_ = true;
      return;
    case FrameType::request:
    case FrameType::cancel:
      error_ = Error{"the server sent what only a client sends"};
      return;
  }
}

void ClientCore::on_hello(const Frame& frame) {
  const auto hello = wire::decode<Hello>(frame.body);
  if (!hello || hello->calls_in_flight_max == 0) {
    error_ = Error{"the server's hello is malformed"};
    return;
  }
  const bool first = !std::exchange(greeted_, true);
  options_.calls_in_flight_max = static_cast<std::size_t>(
      std::min<std::uint64_t>(options_.calls_in_flight_max, hello->calls_in_flight_max));
  options_.bytes_in_flight_max = static_cast<std::size_t>(
      std::min<std::uint64_t>(options_.bytes_in_flight_max, hello->bytes_in_flight_max));
  for (const Hello::Feature& feature : hello->features) {
    if (feature.id == feature_memory) {
      server_memory_ = feature.value;
    }
  }
  if (!hello->nonce.empty() && (options_.prove || options_.prove_password)) {
    try {
      append_proofs(hello->nonce);
    } catch (...) {
      error_ = Error{describe_exception("the proof of the secret or password")};
      return;
    }
  }
  if (first && options_.on_greeted) {
    options_.on_greeted();
  }
}

void ClientCore::append_proofs(ByteView nonce) {
  Hello proof{.calls_in_flight_max = options_.calls_in_flight_max,
              .bytes_in_flight_max = options_.bytes_in_flight_max,
              .proof = options_.prove ? options_.prove(nonce) : Bytes{}};
  if (options_.prove_password) {
    proof.features.push_back({.id = feature_password, .value = options_.prove_password(nonce)});
  }
  append_frame(output_, {.type = FrameType::hello}, {}, wire::encode(proof));
}

void ClientCore::on_answer(const Frame& frame) {
  CallTable::Slot* const slot = calls_.match_answer(frame.header.id);
  if (slot == nullptr) {
    return;  // the call has timed out, or was cancelled
  }
  const bool ok = frame.header.code == Code::ok;
  const bool not_executed = !ok && (frame.header.flags & frame_not_executed) != 0;
  answered_.code = frame.header.code;
  answered_.executed = not_executed ? Executed::no : Executed::maybe;
  (ok ? answered_.body : answered_.why).assign(frame.body);
  (ok ? answered_.why : answered_.body).clear();
  if (!ok || answered_.reason) {  // most answers have no reason, and follow one that had none
    answered_.reason = reason_in(answered_.why);
  }
  calls_.end(*slot, std::move(answered_));
}

bool ClientCore::tick(Instant now) {
  if (now >= calls_.next_deadline()) {
    calls_.end_overdue(now, greeted_
                                ? "no answer in time"
                                : "neither an answer nor a hello in time: is it an RPC server?");
  }
  switch (keep_alive_.tick(now)) {
    case KeepAlive::Verdict::alive:
      break;
    case KeepAlive::Verdict::ping_now:
      append_control(FrameType::ping, 0);
      break;
    case KeepAlive::Verdict::dead:
      error_ = Error{"the server answers no ping"};
      break;
  }
  return !error_;
}

Instant ClientCore::wake_at() const {
  return std::min(calls_.next_deadline(), keep_alive_.wake_at());
}

void ClientCore::lost(const Error& error) {
  leaving_ = true;
  calls_.for_each([&](CallTable::Slot& slot) {
    // A server can't execute a request that it has not received whole.
    const Executed executed = slot.sent_at_byte <= taken_bytes_ ? Executed::maybe : Executed::no;
    calls_.end(slot, failure(Code::unavailable, executed, error));
  });
  output_.clear();
}

}  // namespace kv::rpc
