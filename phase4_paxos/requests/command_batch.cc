#include "phase4_paxos/requests/command_batch.h"

#include <algorithm>

#include "common/core/check.h"
#include "common/core/varint.h"
#include "common/wire/fields.h"

namespace kv::paxos {

Bytes begin_batch(const BatchId& id) {
  Bytes batch;
  write_varint(batch, id.node.value);
  write_varint(batch, id.boot);
  write_varint(batch, id.number);
  if (id.follows_previous) {
    batch += '\0';
  }
  return batch;
}

Bytes independent_copy(ByteView batch) {
  const BatchId id = read_batch_id(batch).value_or(BatchId{});
  check(id.number != 0);
  return begin_batch({id.node, id.boot, id.number}).append(batch);
}

void append_command(Bytes& batch, const Command& command, Bytes& scratch) {
  scratch.clear();
  wire::encode_to(command, scratch);
  write_string(batch, scratch);
}

std::optional<BatchId> read_batch_id(ByteView& batch) {
  const auto node = read_varint(batch);
  const auto boot = node ? read_varint(batch) : std::nullopt;
  const auto number = boot ? read_varint(batch) : std::nullopt;
  if (!number || *node == 0 || *node > UINT32_MAX || *number == 0) {
    return std::nullopt;
  }
  const bool follows_previous = batch.starts_with('\0');  // no command has the length 0
  batch.remove_prefix(follows_previous ? 1 : 0);
  return BatchId{{static_cast<std::uint32_t>(*node)}, *boot, *number, follows_previous};
}

bool read_command(ByteView& batch, Command& command) {
  const std::optional<ByteView> bytes = batch.empty() ? std::nullopt : read_string(batch);
  if (!bytes) {
    return false;
  }
  reset(command);
  wire::FieldReader reader{*bytes};
  Command::fields(command, reader);
  return reader.good();
}

std::uint64_t count_commands(ByteView batch) {
  std::uint64_t count = 0;
  while (!batch.empty() && read_string(batch)) {
    ++count;
  }
  return count;
}

Bytes pack_change(const Reconfigure& change) {
  Bytes batch(1, '\0');
  wire::encode_to(change, batch);
  return batch;
}

std::optional<Reconfigure> unpack_change(ByteView batch) {
  if (batch.empty() || batch[0] != '\0') {
    return std::nullopt;
  }
  return wire::decode<Reconfigure>(batch.substr(1));
}

Bytes begin_value(LogTime time) {
  Bytes value;
  write_varint(value, static_cast<std::uint64_t>(time.time_since_epoch().count()));
  return value;
}

void append_batch(Bytes& value, ByteView batch) {
  write_string(value, batch);
}

std::optional<LogTime> read_time(ByteView& value) {
  const auto time = read_varint(value);
  if (!time || *time > INT64_MAX) {
    return std::nullopt;
  }
  return LogTime{Duration{static_cast<Duration::rep>(*time)}};
}

bool BatchWindows::take(const BatchId& id) {
  auto seen = std::ranges::find(windows_, id.node, &NodeWindow::node);
  if (seen == windows_.end()) {
    seen = windows_.insert(std::ranges::upper_bound(windows_, id.node, {}, &NodeWindow::node),
                           NodeWindow{.node = id.node, .boot = id.boot});
  }
  if (id.boot < seen->boot) {
    return false;
  }
  if (id.boot > seen->boot) {
    *seen = NodeWindow{.node = id.node, .boot = id.boot};
  }
  if (id.number > seen->highest) {
    const std::uint64_t first =
        std::max(seen->highest + 1, id.number < window ? 0 : id.number - window + 1);
    for (std::uint64_t number = first; number < id.number; ++number) {
      seen->set(number, false);
    }
    seen->highest = id.number;
    seen->set(id.number, true);
    return true;
  }
  if (id.number + window <= seen->highest || seen->bit(id.number)) {
    return false;
  }
  seen->set(id.number, true);
  return true;
}

const BatchWindows::NodeWindow* BatchWindows::find(NodeId node) const {
  const auto seen = std::ranges::find(windows_, node, &NodeWindow::node);
  return seen == windows_.end() ? nullptr : &*seen;
}

bool BatchWindows::taken(const BatchId& id) const {
  const NodeWindow* seen = find(id.node);
  if (seen == nullptr || id.boot > seen->boot || id.number > seen->highest) {
    return false;
  }
  return id.boot < seen->boot || id.number + window <= seen->highest || seen->bit(id.number);
}

BatchId BatchWindows::newest(NodeId node) const {
  const NodeWindow* seen = find(node);
  return seen == nullptr ? BatchId{.node = node} : BatchId{node, seen->boot, seen->highest};
}

void BatchWindows::encode_to(Bytes& out) const {
  write_varint(out, windows_.size());
  for (const NodeWindow& seen : windows_) {
    write_varint(out, seen.node.value);
    write_varint(out, seen.boot);
    write_varint(out, seen.highest);
    for (const std::uint64_t word : seen.bits) {
      write_fixed(out, word);
    }
  }
}

bool BatchWindows::decode(ByteView bytes) {
  windows_.clear();
  const auto count = read_varint(bytes);
  for (std::uint64_t i = 0; count && i < *count; ++i) {
    const auto node = read_varint(bytes);
    const auto boot = node ? read_varint(bytes) : std::nullopt;
    const auto highest = boot ? read_varint(bytes) : std::nullopt;
    if (!highest || *node > UINT32_MAX || bytes.size() < window / 8) {
      windows_.clear();
      return false;
    }
    NodeWindow& seen = windows_.emplace_back(NodeWindow{
        .node = {static_cast<std::uint32_t>(*node)}, .boot = *boot, .highest = *highest});
    for (std::uint64_t& word : seen.bits) {
      word = *read_fixed(bytes);
    }
  }
  return count.has_value() && bytes.empty();
}

}  // namespace kv::paxos
