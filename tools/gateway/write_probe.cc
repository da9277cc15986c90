#include "tools/gateway/write_probe.h"

#include <algorithm>

#include "tools/gateway/gateway.h"

namespace kv::etcd {
namespace {

/// A shorter outage may be an election.
constexpr Duration lasting_outage = std::chrono::seconds{1};

/// The range needs the permission for all keys of the store.
Txn probe_of(const std::string& prefix) {
  Bytes end = prefix;
  ++end.back();
  return {.otherwise = {{.keys = {prefix, end}, .wants = Op::Wants::count}, put_op(prefix, {})}};
}

}  // namespace

WriteProbe::WriteProbe(Etcd& etcd, const std::string& prefix, Duration timeout)
    : etcd_(etcd), probe_(probe_of(prefix)), timeout_(std::max(timeout, pause)) {}

void WriteProbe::tick() {
  const Instant now = etcd_.now();
  if (etcd_.health().why_out) {
    next_probe_ = now;
    if (has_lasting_outage()) {
      failing_since_.reset();
    }
  } else if (now >= next_probe_) {
    next_probe_ = now + pause;
    etcd_.txn(probe_, timeout_,
              [this, now](const Response& response) { on_answer(now, response); });
  }
}

void WriteProbe::on_answer(Instant sent, const Response& response) {
  if (sent < last_answered_) {
    return;  // an election has lost it, and a later probe knows better
  }
  last_answered_ = sent;
  has_succeeded_ = has_succeeded_ || response.status == Status::ok;
  why_refused_ =
      response.status == Status::bad_request ? std::optional{response.why} : std::nullopt;
  if (why_refused_) {
    probe_reads();
  }
  const bool is_explained = why_refused_ || etcd_.health().has_alarm() || has_lasting_outage();
  if (response.status == Status::ok || is_explained) {
    failing_since_.reset();
    why_failing_.reset();
    return;
  }
  failing_since_ = failing_since_.value_or(sent);
  if (etcd_.now() - *failing_since_ >= timeout_) {
    why_failing_ = "writes fail; " + response.why;
  }
}

/// The probe without its put.
void WriteProbe::probe_reads() {
  etcd_.txn({.otherwise = {probe_.otherwise.front()}}, timeout_, [this](const Response& response) {
    if (response.status == Status::ok || response.status == Status::bad_request) {
      may_read_ = response.status == Status::ok;
    }
  });
}

/// A short one explains nothing: a failed call itself takes its member out until the next status.
bool WriteProbe::has_lasting_outage() const {
  const Health& status = etcd_.health();
  return status.why_out && etcd_.now() - status.out_since > lasting_outage;
}

ServerHealth WriteProbe::health() const {
  using enum ServerHealth::Offer;
  const Health& status = etcd_.health();
  if (status.why_out) {
    return {.why = status.why_out, .offer = nothing};
  }
  if (why_refused_) {
    return {.why = why_refused_, .offer = may_read_ ? reads : nothing};
  }
  if (status.has_alarm()) {
    return {.why = status.is_corrupt ? why_etcd_is_corrupt : words_of(FailureReason::etcd_is_full),
            .offer = reads};
  }
  if (why_failing_) {
    return {.why = why_failing_, .offer = nothing};
  }
  return has_succeeded_ ? ServerHealth{}
                        : ServerHealth{.why = "etcd has not accepted a write yet", .offer = writes};
}

bool WriteProbe::is_lasting() const {
  const Health& status = etcd_.health();
  return status.why_out ? has_lasting_outage() : status.has_alarm() || why_refused_ || why_failing_;
}

}  // namespace kv::etcd
