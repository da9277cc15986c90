#include <algorithm>
#include <set>
#include <utility>

#include <boost/test/unit_test.hpp>

#include "tests/tools/gateway/fake_etcd.h"
#include "tools/gateway/gateway.h"

namespace kv::etcd {
namespace {

bool covers(const KeyRange& range, const Bytes& key) {
  return range.end.empty() ? key == range.key : key >= range.key && key < range.end;
}

std::size_t bytes_in(const Txn& txn) {
  std::size_t bytes = 0;
  for (const Compare& compare : txn.ifs) {
    bytes += compare.keys.key.size() + compare.value.size();
  }
  for (const std::vector<Op>* const branch : {&txn.then, &txn.otherwise}) {
    for (const Op& op : *branch) {
      bytes += op.keys.key.size() + op.value.size() + bytes_in(op.txn);
    }
  }
  return bytes;
}

bool is_read_only(const Txn& txn) {
  const auto is_range = [](const Op& op) { return op.kind == Op::Kind::range; };
  return std::ranges::all_of(txn.then, is_range) && std::ranges::all_of(txn.otherwise, is_range);
}

/// etcd refuses these. A gateway must never send one.
void require_no_key_twice(const std::vector<Op>& ops) {
  std::set<Bytes> puts;
  for (const Op& op : ops) {
    BOOST_REQUIRE(op.kind == Op::Kind::txn || !op.keys.key.empty());
    BOOST_REQUIRE(op.kind != Op::Kind::put || puts.insert(op.keys.key).second);
  }
  for (const Op& op : ops) {
    const auto put = puts.lower_bound(op.keys.key);
    BOOST_REQUIRE(op.kind != Op::Kind::erase || put == puts.end() || !covers(op.keys, *put));
  }
}

}  // namespace

void FakeEtcd::after(Duration delay, std::function<void()> task) {
  tasks_.emplace(now_ + delay, std::move(task));
}

std::uint64_t FakeEtcd::wall_ms() const {
  return first_wall_ms + static_cast<std::uint64_t>(now_.time_since_epoch().count() / 1000);
}

void FakeEtcd::run(const std::function<bool()>& enough) {
  while (!tasks_.empty() && !enough()) {
    const auto task = tasks_.extract(tasks_.begin());
    now_ = task.key();
    for (const auto& [lease, end] : std::map{leases_}) {
      end <= now_ ? revoke(lease) : void();
    }
    task.mapped()();
  }
}

void FakeEtcd::pass(Duration time) {
  after(time, [] {});
  run();
}

void FakeEtcd::call(Duration timeout, std::function<Response()> apply, Done done) {
  enum Fault : std::uint64_t { refused, lost, answer_lost, late, none };
  const std::uint64_t fault = random_.chance(faults) ? random_.below(none) : none;
  const Duration there = random_.between(Duration{}, delay_max);
  const Duration back = random_.between(Duration{}, delay_max);
  if (fault == refused) {
    return after(there, [done] { done({.status = Status::unavailable, .why = "no leader"}); });
  }
  const Duration given_up = random_.between(Duration{}, timeout);
  if (fault != none) {
    after(given_up, [done] { done({.status = Status::unknown, .why = "timed out"}); });
  }
  if (fault != lost) {
    after(fault == late ? given_up + random_.between(Duration{}, timeout) : there,
          [this, apply = std::move(apply), done = std::move(done), back, fault] {
            Response response = apply();
            if (fault == none) {
              after(back, [done, response = std::move(response)] { done(response); });
            }
          });
  }
}

void FakeEtcd::grant(std::uint64_t lease, std::uint64_t seconds, Duration timeout, Done done) {
  const auto apply = [this, lease, seconds] {
    if (const std::optional<Response> alarm = alarm_for(/*grows=*/true)) {
      return *alarm;
    }
    leases_.try_emplace(lease, now_ + std::chrono::seconds{seconds});
    return Response{};
  };
  call(timeout, apply, std::move(done));
}

void FakeEtcd::txn(const Txn& txn, Duration timeout, Done done) {
  ++txns;
  const auto apply_and_notify = [this, txn] {
    Response response = apply(txn);
    on_txn();
    return response;
  };
  call(timeout, apply_and_notify, std::move(done));
}

// --- the store -----------------------------------------------------------------------------------

std::map<Bytes, const FakeEtcd::Version*> FakeEtcd::versions_in(const KeyRange& range,
                                                                Revision revision) const {
  std::map<Bytes, const Version*> found;
  for (auto key = versions_.lower_bound(range.key);
       key != versions_.end() && covers(range, key->first); ++key) {
    const auto later = std::ranges::upper_bound(key->second, revision, {}, &Version::revision);
    if (later != key->second.begin() && std::prev(later)->created != 0) {
      found[key->first] = &*std::prev(later);
    }
  }
  return found;
}

std::vector<Bytes> FakeEtcd::keys(ByteView prefix) const {
  std::vector<Bytes> keys;
  for (const auto& [key, version] :
       versions_in({Bytes{prefix}, Bytes{prefix} + '\xff'}, revision_)) {
    keys.push_back(key);
  }
  return keys;
}

bool FakeEtcd::holds(const Compare& compare, Revision revision) const {
  const auto fits = [&compare](const Version& version) {
    const bool of_values = compare.target == Compare::Target::value;
    const Revision own = compare.target == Compare::Target::mod_revision ? version.revision
                         : compare.target == Compare::Target::lease      ? version.lease
                                                                         : version.created;
    const auto order = of_values ? version.value <=> compare.value : own <=> compare.revision;
    return compare.relation == Compare::Relation::equal  ? std::is_eq(order)
           : compare.relation == Compare::Relation::less ? std::is_lt(order)
                                                         : std::is_gt(order);
  };
  const auto found = versions_in(compare.keys, revision);
  return found.empty()
             ? compare.target != Compare::Target::value && fits({})
             : std::ranges::all_of(found, [&fits](const auto& each) { return fits(*each.second); });
}

/// Of the branch that it will take. A nested transaction gets what the outer ones leave of
/// `ops_max`.
std::optional<Response> FakeEtcd::failure_of(const Txn& txn, std::size_t ops_max) const {
  require_no_key_twice(txn.then);
  require_no_key_twice(txn.otherwise);
  const std::size_t ops = std::max({txn.ifs.size(), txn.then.size(), txn.otherwise.size()});
  if (ops > ops_max) {
    return Response{.status = Status::bad_request, .why = "too many operations"};
  }
  const bool succeeds =
      std::ranges::all_of(txn.ifs, [this](const Compare& each) { return holds(each, revision_); });
  for (const Op& op : succeeds ? txn.then : txn.otherwise) {
    if (op.lease != 0 && !leases_.contains(op.lease)) {
      return Response{.status = Status::unavailable, .why = "lease not found"};
    }
    if (op.revision != 0 && op.revision < compacted_) {
      return Response{.status = Status::unavailable, .why = "compacted"};
    }
    if (auto failure =
            op.kind == Op::Kind::txn ? failure_of(op.txn, ops_max - ops) : std::nullopt) {
      return failure;
    }
  }
  return std::nullopt;
}

bool FakeEtcd::is_charged(const Txn& txn) const {
  const auto costs = [this](const Op& op) {
    return op.kind == Op::Kind::put || (is_new && is_charged(op.txn));
  };
  return std::ranges::any_of(txn.then, costs) || std::ranges::any_of(txn.otherwise, costs);
}

/// For a call that goes through the log.
std::optional<Response> FakeEtcd::alarm_for(bool grows) {
  if (own_health.is_corrupt) {
    return Response{.status = Status::unavailable, .why = why_etcd_is_corrupt};
  }
  if (grows && (own_health.is_full || used_bytes >= quota_bytes)) {
    own_health.is_full = true;
    return Response::failure(Status::unknown, FailureReason::etcd_is_full);
  }
  return std::nullopt;
}

Response FakeEtcd::apply(const Txn& txn) {
  if (bytes_in(txn) > request_bytes_max) {
    return {.status = Status::bad_request, .why = "request is too large"};
  }
  if (answer_to_writes.status != Status::ok && (refuses_reads || is_charged(txn))) {
    return answer_to_writes;
  }
  if (auto alarm = is_read_only(txn) ? std::nullopt : alarm_for(is_charged(txn))) {
    return *alarm;
  }
  if (std::optional<Response> failure = failure_of(txn, txn_ops_max)) {
    return *failure;
  }
  OpResult result = execute(txn, revision_);
  return {.revision = revision_, .result = std::move(result)};
}

OpResult FakeEtcd::execute(const Txn& txn, Revision before) {
  OpResult result{.succeeded = std::ranges::all_of(
                      txn.ifs, [&](const Compare& each) { return holds(each, before); })};
  for (const Op& op : result.succeeded ? txn.then : txn.otherwise) {
    result.results.push_back(op.kind == Op::Kind::txn     ? execute(op.txn, before)
                             : op.kind == Op::Kind::range ? read(op)
                                                          : OpResult{});
    if (op.kind == Op::Kind::put) {
      const auto old = versions_in(op.keys, revision_);
      revision_ = before + 1;
      const Revision created = old.empty() ? revision_ : old.begin()->second->created;
      used_bytes += op.keys.key.size() + op.value.size();
      versions_[op.keys.key].push_back({revision_, created, op.value, op.lease});
    } else if (op.kind == Op::Kind::erase) {
      for (const auto& [key, old] : versions_in(op.keys, revision_)) {
        versions_[key].push_back({.revision = revision_ = before + 1});
      }
    }
  }
  return result;
}

OpResult FakeEtcd::read(const Op& op) {
  OpResult result;
  for (const auto& [key, version] :
       versions_in(op.keys, op.revision != 0 ? op.revision : revision_)) {
    result.has_more = ++result.count > op.limit && op.limit != 0;
    if (!result.has_more && op.wants != Op::Wants::count) {
      const bool is_whole = op.wants == Op::Wants::values;
      result.found.push_back({key, is_whole ? version->value : "", version->revision,
                              is_whole || !is_new ? version->lease : 0});
      sent_value_bytes += result.found.back().value.size();
    }
  }
  return result;
}

void FakeEtcd::revoke(std::uint64_t lease) {
  leases_.erase(lease);
  const Revision next = revision_ + 1;
  for (auto& [key, versions] : versions_) {
    if (versions.back().lease == lease) {
      versions.push_back({.revision = revision_ = next});
    }
  }
}

void FakeEtcd::revoke_all_leases() {
  while (!leases_.empty()) {
    revoke(leases_.begin()->first);
  }
}

}  // namespace kv::etcd
