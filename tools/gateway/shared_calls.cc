#include "tools/gateway/shared_calls.h"

#include <algorithm>
#include <iterator>
#include <memory>
#include <set>
#include <span>
#include <utility>

#include "tools/gateway/quota.h"

namespace kv::etcd {
namespace {

/// How far a call looks for transactions that fit, after some that don't.
constexpr std::size_t misfits_max = 16;
/// A call has one deadline, the earliest. So its parts must have about the same.
constexpr Duration deadlines_apart_max = std::chrono::milliseconds{100};

/// Its operations can stand in the shared transaction themselves.
bool is_flat(const Txn& txn) {
  return txn.ifs.empty();
}

/// Otherwise the call is the first part's own transaction.
bool needs_outer_txn(std::size_t parts, const Txn& first) {
  return parts > 1 || has_only_nested_puts(first);
}

/// What transactions name.
struct Footprint {
  std::vector<const KeyRange*> ranges;
  std::size_t bytes = 0;
  std::size_t ops = 0;  // on all levels

  void add(const Txn& txn) {
    for (const Compare& compare : txn.ifs) {
      ranges.push_back(&compare.keys);
      bytes += compare.keys.key.size() + compare.value.size();
    }
    ops += std::max({txn.ifs.size(), txn.then.size(), txn.otherwise.size()});
    for (const std::vector<Op>* const branch : {&txn.then, &txn.otherwise}) {
      for (const Op& op : *branch) {
        if (op.kind == Op::Kind::txn) {
          add(op.txn);
        } else {
          ranges.push_back(&op.keys);
        }
        bytes += op.keys.key.size() + op.keys.end.size() + op.value.size();
      }
    }
  }
};

class TakenKeys {
 public:
  bool meet(const KeyRange& range) const {
    const auto meets = [&range](const KeyRange* span) {
      return range.key < span->end && (range.key >= span->key || span->key < range.end);
    };
    const auto next = keys_.lower_bound(range.key);
    return (next != keys_.end() && (*next == range.key || *next < range.end)) ||
           std::ranges::any_of(spans_, meets);
  }

  /// It keeps the address.
  void add(const KeyRange& range) {
    if (range.end.empty()) {
      keys_.insert(range.key);
    } else {
      spans_.push_back(&range);
    }
  }

 private:
  std::set<ByteView> keys_;
  std::vector<const KeyRange*> spans_;
};

}  // namespace

void SharedCalls::txn(Txn txn, Duration timeout, Etcd::Done done) {
  const auto only_reads = [](const Op& op) { return op.kind == Op::Kind::range; };
  Queue& queue = queues_[is_flat(txn) && std::ranges::all_of(txn.then, only_reads) ? 0 : 1];
  queue.waiting.push_back({std::move(txn), etcd_.now() + timeout, std::move(done)});
  send_due(queue);
}

void SharedCalls::send_due(Queue& queue) {
  if (!queue.waiting.empty() && queue.open_calls == 0) {
    send(queue, take_parts(queue));
  }
  if (!queue.waiting.empty() && !std::exchange(queue.has_timer, true)) {
    etcd_.after(wait_max, [this, &queue] {
      queue.has_timer = false;
      while (!queue.waiting.empty()) {
        send(queue, take_parts(queue));
      }
    });
  }
}

/// The first one, and those that fit to it.
std::vector<SharedCalls::Part> SharedCalls::take_parts(Queue& queue) {
  std::list<Part> taken;  // its elements don't move
  TakenKeys keys;
  std::size_t ops = 0;
  std::size_t bytes = 0;
  std::size_t misfits = 0;
  for (auto next = queue.waiting.begin(); next != queue.waiting.end() && misfits < misfits_max;) {
    const auto part = next++;
    Footprint own;
    own.add(part->txn);
    const std::size_t outer_ops = is_flat(part->txn) ? part->txn.then.size() : 1;
    const bool is_large = own.ops > txn_ops_max - ops_max || own.bytes > bytes_max;
    const auto is_taken = [&keys](const KeyRange* range) { return keys.meet(*range); };
    if (!taken.empty() &&
        (is_large || ops + outer_ops > ops_max || bytes + own.bytes > bytes_max ||
         std::chrono::abs(part->deadline - taken.front().deadline) > deadlines_apart_max ||
         (queue.writes && std::ranges::any_of(own.ranges, is_taken)))) {
      ++misfits;
      continue;
    }
    taken.splice(taken.end(), queue.waiting, part);
    ops += is_large ? ops_max : outer_ops;
    bytes += own.bytes;
    for (const KeyRange* const range : own.ranges) {
      keys.add(*range);
    }
  }
  return {std::make_move_iterator(taken.begin()), std::make_move_iterator(taken.end())};
}

void SharedCalls::send(Queue& queue, std::vector<Part> parts) {
  const auto sent = std::make_shared<std::vector<Part>>(std::move(parts));
  const bool has_outer_txn = needs_outer_txn(sent->size(), sent->front().txn);
  Txn shared;
  for (const Part& part : has_outer_txn ? std::span{*sent} : std::span<Part>{}) {
    if (is_flat(part.txn)) {
      shared.then.append_range(part.txn.then);
    } else {
      shared.then.push_back(txn_op(part.txn));
    }
  }
  charge_nested_puts(shared);
  const Instant deadline = std::ranges::min_element(*sent, {}, &Part::deadline)->deadline;
  ++queue.open_calls;
  etcd_.txn(has_outer_txn ? shared : sent->front().txn, deadline - etcd_.now(),
            [this, &queue, sent](Response response) {
              hand_out(queue, *sent, std::move(response));
              --queue.open_calls;  // only now, so that what the answers have caused goes together
              send_due(queue);
            });
}

void SharedCalls::hand_out(Queue& queue, std::vector<Part>& parts, Response response) {
  if (!needs_outer_txn(parts.size(), parts.front().txn)) {
    return parts.front().done(std::move(response));
  }
  std::span<OpResult> rest = response.result.results;
  for (Part& part : parts) {
    const std::size_t count = is_flat(part.txn) ? part.txn.then.size() : 1;
    if (response.status == Status::bad_request && parts.size() > 1) {
      send(queue, {std::move(part)});  // etcd's limits may be lower than usual
    } else if (response.status != Status::ok) {
      part.done({response.status, response.why, response.reason});
    } else if (rest.size() < count) {
      part.done({.status = Status::unknown, .why = "etcd's answer is damaged"});
    } else {
      Response own{.revision = response.revision};
      if (is_flat(part.txn)) {
        own.result.succeeded = true;
        std::ranges::move(rest.first(count), std::back_inserter(own.result.results));
      } else {
        own.result = std::move(rest.front());
      }
      rest = rest.subspan(count);
      part.done(std::move(own));
    }
  }
}

}  // namespace kv::etcd
