#include "phase2_rpc/server/server_core.h"

#include <algorithm>
#include <utility>

#include "common/core/check.h"
#include "common/wire/fields.h"
#include "common/wire/link_signal.h"
#include "phase2_rpc/callbacks.h"

namespace kv::rpc {
namespace {

/// A check that is missing, or throws, accepts no proof.
bool accepts_proof(const std::function<bool(ByteView)>& verify, ByteView proof) {
  bool accepted = false;
  run_callback("the check of a proof", [&] { accepted = verify && verify(proof); });
  return accepted;
}

}  // namespace

ServerCore::ServerCore(const Options& options, Calls& calls, Instant now)
    : options_(options), calls_(calls), keep_alive_(options.keep_alive, now) {
  Hello hello{.calls_in_flight_max = options_.calls_in_flight_max,
              .bytes_in_flight_max = options_.bytes_in_flight_max,
              .nonce = options_.nonce};
  if (!options_.memory.empty()) {
    hello.features.push_back({.id = feature_memory, .value = options_.memory});
  }
  append_frame(output_, {.type = FrameType::hello}, {}, wire::encode(hello));
}

bool ServerCore::feed(Instant now, ByteView bytes) {
  if (!bytes.empty()) {
    keep_alive_.heard(now);
    fed_at_ = now;
  }
  const bool framed = stream_.feed(
      bytes, [&](const Frame& frame) { on_frame(now, frame); },
      [&] { return !error_ && calls_.may_continue(); });
  if (!framed && !error_) {
    error_ = stream_.error();
  }
  if (needs_auth()) {
    limit_unauthenticated();
  } else if (stream_.in_the_middle() && !bytes.empty() && now >= report_at_) {
    report_arriving(now);
  }
  return !error_;
}

void ServerCore::limit_unauthenticated() {
  const std::optional<Frame> frame = stream_.incomplete();
  if (frame && !error_ && frame->header.payload_bytes > unauthenticated_payload_bytes_max) {
    refuse_input(Code::unauthenticated, auth_failure_);
    error_ = Error{"the client sent a long frame without the password"};
  }
}

void ServerCore::refuse_input(Code code, std::string_view why) {
  const FrameStream dropped = std::exchange(stream_, {});
  const std::optional<Frame> frame = dropped.incomplete();
  if (frame && frame->header.type == FrameType::request &&
      (frame->header.flags & frame_one_way) == 0) {
    ++calls_refused_;
    append_answer(frame->header.id, code, Executed::no, why);
  }
}

void ServerCore::report_arriving(Instant now) {
  const std::optional<Frame> frame = stream_.incomplete();
  if (!frame || !greeted_ || error_ || frame->header.type != FrameType::request ||
      (frame->header.flags & frame_one_way) == 0) {
    return;
  }
  report_at_ = now + wire::arriving_interval;
  if (calls_.on_arriving(frame->header.method, frame->body)) {
    append_frame(output_, {.type = FrameType::pong}, {}, {});
  }
}

void ServerCore::on_frame(Instant now, const Frame& frame) {
  if (!greeted_ && frame.header.type != FrameType::hello) {
    error_ = Error{"the client did not say hello"};
    return;
  }
  switch (frame.header.type) {
    case FrameType::request:
      on_request(now, frame);
      return;
    case FrameType::hello:
      on_hello(frame);
      return;
    case FrameType::cancel:
      if (waiting_.contains(frame.header.id)) {
        calls_.on_cancel(frame.header.id);
      }
      return;
    case FrameType::ping:
      append_frame(output_, {.type = FrameType::pong, .id = frame.header.id}, {}, {});
      return;
    case FrameType::pong:
      return;  // its arrival is all that matters
    case FrameType::answer:
    case FrameType::go_away:
      error_ = Error{"the client sent what only a server sends"};
      return;
  }
}

void ServerCore::on_hello(const Frame& frame) {
  if (frame.header.payload_bytes > hello_bytes_max) {
    error_ = Error{"the client's hello is too long"};
    return;
  }
  const auto hello = wire::decode<Hello>(frame.body);
  if (!hello) {
    error_ = Error{"the client's hello is malformed"};
    return;
  }
  greeted_ = true;
  check_password(*hello);
  if (hello->proof.empty()) {
    return;
  }
  // A connection gets only one attempt, so that the secret can't be guessed.
  if (proof_seen_ || options_.nonce.empty() || !accepts_proof(options_.verify, hello->proof)) {
    error_ = error_of(FailureReason::secret_is_unknown);
    return;
  }
  proof_seen_ = true;
  trusted_ = true;
  auth_failure_ = {};
}

/// A connection gets only one attempt. It stays open after a wrong password, so that its calls
/// learn why they fail.
void ServerCore::check_password(const Hello& hello) {
  const auto proof = std::ranges::find(hello.features, feature_password, &Hello::Feature::id);
  if (proof != hello.features.end() && needs_auth() && !std::exchange(password_seen_, true)) {
    auth_failure_ = accepts_proof(options_.verify_password, proof->value) ? "" : password_is_wrong;
  }
}

bool ServerCore::is_within_limits(const FrameHeader& header) const {
  return waiting_.size() < options_.calls_in_flight_max &&
         (bytes_in_flight_ == 0 ||
          bytes_in_flight_ + header.payload_bytes <= options_.bytes_in_flight_max);
}

void ServerCore::on_request(Instant now, const Frame& frame) {
  const FrameHeader& header = frame.header;
  const bool one_way = (header.flags & frame_one_way) != 0;
  if (!one_way && (header.id == 0 || header.id >= one_way_id_min)) {
    error_ = Error{"the client used a call ID that is 0 or reserved for one-way calls"};
    return;
  }
  if (!one_way && waiting_.contains(header.id)) {
    error_ = Error{"the client used a call's id twice"};
    return;
  }
  dispatching_ = one_way ? next_one_way_++ : header.id;
  if (going_away_) {
    ++calls_refused_;
    answer(dispatching_, Code::unavailable, Executed::no, "the server is going away");
    return;
  }
  if (!is_within_limits(header)) {
    ++calls_refused_;
    answer(dispatching_, Code::resource_exhausted, Executed::no,
           "too many calls or bytes are in flight on this connection");
    return;
  }
  calls_.on_call({.id = dispatching_,
                  .method = header.method,
                  .metadata = frame.metadata,
                  .body = frame.body,
                  .arrived = fed_at_,
                  .looked_at = now,
                  .deadline = deadline_of(fed_at_, header.timeout_us),
                  .one_way = one_way,
                  .idempotent = (header.flags & frame_idempotent) != 0,
                  .trusted = trusted_,
                  .stranger_why = auth_failure_});
  if (const CallId late = std::exchange(dispatching_, 0); late != 0) {
    waiting_.emplace(late, header.payload_bytes);
    bytes_in_flight_ += header.payload_bytes;
  }
}

void ServerCore::answer(CallId id, Code code, Executed executed, ByteView body) {
  if (id == dispatching_) {
    dispatching_ = 0;
  } else {
    const auto found = waiting_.find(id);
    if (found == waiting_.end()) {
      return;
    }
    check(bytes_in_flight_ >= found->second);
    bytes_in_flight_ -= found->second;
    waiting_.erase(found);
  }
  if (id < one_way_id_min) {  // one-way calls get no answer
    append_answer(id, code, executed, body);
  }
}

void ServerCore::append_answer(CallId id, Code code, Executed executed, ByteView body) {
  if (body.size() > payload_bytes_max) {
    code = Code::internal;
    executed = Executed::maybe;
    body = "the answer is larger than a frame";
  }
  append_frame(output_,
               {.type = FrameType::answer,
                .flags = executed == Executed::no ? frame_not_executed : std::uint8_t{0},
                .code = known_code(code),
                .id = id},
               {}, body);
}

bool ServerCore::tick(Instant now) {
  switch (keep_alive_.tick(now)) {
    case KeepAlive::Verdict::alive:
      break;
    case KeepAlive::Verdict::ping_now:
      ping();
      break;
    case KeepAlive::Verdict::dead:
      error_ = Error{"the client answers no ping"};
      break;
  }
  return !error_;
}

void ServerCore::ping() {
  append_frame(output_, {.type = FrameType::ping}, {}, {});
}

void ServerCore::go_away() {
  if (!std::exchange(going_away_, true)) {
    append_frame(output_, {.type = FrameType::go_away}, {}, {});
  }
}

void ServerCore::release_buffers() {
  check(output_.empty());
  Bytes{}.swap(output_);  // an assignment would keep the memory
  if (waiting_.empty()) {
    decltype(waiting_){}.swap(waiting_);
  }
}

void ServerCore::swap_output(Bytes& empty) {
  check(empty.empty());
  output_.swap(empty);
}

}  // namespace kv::rpc
