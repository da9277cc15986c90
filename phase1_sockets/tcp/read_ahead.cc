#include "phase1_sockets/tcp/read_ahead.h"

#include <new>
#include <string>

#include "common/core/check.h"
#include "common/wire/logfmt.h"

namespace kv::sockets {

ReadAhead::ReadAhead(LoopContext& context, ReadAheadBudget& budget, host::Again& turn, int socket)
    : context_(context),
      budget_(budget),
      turn_(turn),
      socket_(socket),
      retry_(*context.loop, [this] { context_.loop->again(turn_); }),
      pause_check_(*context.loop, [this] { check_pause(); }) {
  claim_.wake = [&loop = *context.loop, weak = std::weak_ptr{self_}] {
    loop.post([&loop, weak] {
      if (const auto self = weak.lock()) {
        (*self)->retry_.disarm();
        loop.again((*self)->turn_);
      }
    });
  };
}

ReadAhead::~ReadAhead() {
  blocks_.clear();  // before another thread gets their space
  budget_.remove(claim_);
}

void ReadAhead::read(const std::function<ByteView()>& receive) {
  if (is_full() || is_stopped_) {
    return;
  }
  const ReadAheadBudget::Grant grant = budget_.request(claim_);
  std::list<Bytes> spare;
  if (grant != ReadAheadBudget::Grant::none) {
    spare = allocate_blocks();
    if (spare.empty()) {
      budget_.on_failed_allocation(claim_, memory_bytes());
    }
  }
  lacks_shared_space_ = spare.empty();
  if (lacks_shared_space_ || grant == ReadAheadBudget::Grant::reserve) {
    pause_check_.arm(pause_check_interval);
  }
  if (lacks_shared_space_) {
    return retry_.arm(retry_interval);
  }
  const std::size_t before = memory_bytes();
  keep(receive(), spare);
  budget_.settle(claim_, memory_bytes());
  if (grant == ReadAheadBudget::Grant::reserve) {
    on_reserve_taken(memory_bytes() - before);
  }
}

/// Returns the blocks for one recv(), or none if memory lacks. After the recv(), a failed
/// allocation would lose requests.
std::list<Bytes> ReadAhead::allocate_blocks() {
  constexpr std::size_t tls_record_bytes = 16 * 1024;  // the new bytes may complete an earlier one
  constexpr std::size_t count = (read_bytes_max + tls_record_bytes) / block_capacity + 1;
  try {
    std::list<Bytes> blocks(count);
    for (Bytes& block : blocks) {
      block.reserve(block_capacity);
    }
    return blocks;
  } catch (const std::bad_alloc&) {
    return {};
  }
}

void ReadAhead::keep(ByteView bytes, std::list<Bytes>& spare) {
  bytes_ += bytes.size();
  while (!bytes.empty()) {
    if (blocks_.empty() || blocks_.back().size() == block_capacity) {
      check(!spare.empty());
      blocks_.splice(blocks_.end(), spare, spare.begin());
    }
    const ByteView part = bytes.substr(0, block_capacity - blocks_.back().size());
    blocks_.back() += part;
    bytes.remove_prefix(part.size());
  }
}

void ReadAhead::on_reserve_taken(std::size_t bytes) {
  if (bytes > 0) {  // a few bytes now and then take no new block, and so count as a pause
    paused_for_ = {};
  }
  reserve_bytes_ += bytes;
  // A client that reads while it sends could keep the reserve for ever.
  if (reserve_bytes_ > TcpLimits::pipeline_bytes_max + read_bytes_max) {
    reserve_bytes_ = 0;
    budget_.leave_queue(claim_);
  }
}

void ReadAhead::check_pause() {
  const bool waits_for_us = !is_full() && has_unread_input();
  if (waits_for_us || paused_for_ <= budget_.allowed_pause(reserve_bytes_)) {
    paused_for_ = waits_for_us ? Duration{} : paused_for_ + pause_check_interval;
    return pause_check_.arm(pause_check_interval);
  }
  budget_.leave_queue(claim_);
}

ByteView ReadAhead::take() {
  char* const buffer = context_.input.get();
  std::size_t taken = 0;
  while (!blocks_.empty() && taken + block_bytes <= read_bytes_max) {
    taken += blocks_.front().copy(buffer + taken, block_bytes);
    blocks_.pop_front();
  }
  budget_.on_executed(claim_, memory_bytes());
  bytes_ -= taken;
  return {buffer, taken};
}

bool ReadAhead::has_unread_input() const {
  return host::unread_bytes(socket_) > 0;
}

bool ReadAhead::extends_timeout() {
  return budget_.extends_timeout(claim_, has_unread_input());
}

void ReadAhead::warn_of_limit(const LoggedClient& client) const {
  if ((!is_full() && !lacks_shared_space_) || !has_unread_input()) {
    return;
  }
  const std::string limit = is_full() ? "the limit of " +
                                            std::to_string(TcpLimits::pipeline_bytes_max >> 20) +
                                            " MiB for one connection"
                                      : "--read-ahead-max, the limit for all connections";
  wire::LogFields line;
  line.add(wire::Event::read_ahead_full).add("connection", client.connection);
  line.add("from", client.address).add("bytes", bytes_);
  line.add("why", "the client reads no answers, and its waiting requests have reached " + limit);
  context_.log.write(Level::warn, line.text());
}

}  // namespace kv::sockets
