#include "tools/load/clients/load_rpc.h"

#include <algorithm>
#include <random>
#include <utility>

#include <boost/asio/steady_timer.hpp>

#include "common/kv/session_expiry.h"
#include "common/os/process/interrupts.h"
#include "phase2_rpc/standard_methods.h"

namespace kv::load {
namespace {

constexpr std::uint32_t fill_depth = 64;
constexpr std::size_t value_starts = 4096;  // how much longer the random bytes are than a value
constexpr Nanoseconds rpc_tick = std::chrono::milliseconds{10};

/// As Workload::key(), into existing memory.
void set_key(std::string& key, std::uint64_t number) {
  key.assign("key:000000000000");
  for (std::size_t at = key.size(); number > 0; number /= 10) {
    key[--at] = static_cast<char>('0' + number % 10);
  }
}

}  // namespace

RpcLoad::RpcLoad(const Plan& plan)
    : plan_(plan),
      call_timeout_(std::chrono::duration_cast<Duration>(
                        std::chrono::duration<double>(std::min(plan.seconds, 1e6))) +
                    plan.timeout),
      run_("bench-" + std::to_string(std::random_device{}())),
      noise_(plan.mix.value_bytes + value_starts, ' '),
      random_(plan.mix.seed),
      loop_(std::make_shared<rpc::RpcLoop>(rpc::RpcLoop::Drive::caller, plan.spin)) {
  for (char& byte : noise_) {
    byte = static_cast<char>('a' + random_.below(26));
  }
}

/// The client is destroyed first, because its last callbacks use the slots.
RpcLoad::~RpcLoad() {
  clients_.clear();
}

std::unique_ptr<rpc::RpcClient> RpcLoad::make_client(std::uint32_t number) const {
  rpc::RpcClient::Options options{.servers = plan_.target.endpoints,
                                  .loop = loop_,
                                  .tls = plan_.access.security.tls,
                                  .seed = number + 1,
                                  .password = plan_.access.password};
  const std::size_t first = number % options.servers.size();
  std::rotate(options.servers.begin(), options.servers.begin() + static_cast<std::ptrdiff_t>(first),
              options.servers.end());
  return std::make_unique<rpc::RpcClient>(options, [](Level, std::string_view) {});
}

Result<> RpcLoad::connect_all() {
  Result<> reached;
  std::uint32_t answered = 0;
  for (std::uint32_t i = 0; i < plan_.clients; ++i) {
    clients_.push_back(make_client(i));
    clients_.back()->call(
        rpc::server_health, rpc::Nothing{}, {}, plan_.timeout,
        [&](rpc::Answered<rpc::Health>&& health) {
          ++answered;
          if (!health.answer) {
            reached = Error{"cannot reach " + to_text(plan_.target) + ": " + health.result.why};
          }
        });
  }
  loop_->run_until([&] { return answered == plan_.clients; });
  metadata_.resize(plan_.clients);
  renewed_at_.resize(plan_.clients);
  for (std::uint32_t i = 0; plan_.mix.with_ids && i < plan_.clients; ++i) {
    metadata_[i].origin.client = run_ + "-" + std::to_string(i);
  }
  return reached;
}

Outcome RpcLoad::fill() {
  filling_ = true;
  Outcome outcome = play({.begin = Clock::now(), .requests_max = plan_.mix.keys},
                         std::max(fill_depth, plan_.depth));
  filling_ = false;
  return outcome;
}

Outcome RpcLoad::run() {
  return play(pace_of(plan_), plan_.depth);
}

Outcome RpcLoad::play(const Pacer::Plan& pace, std::uint32_t depth) {
  const sim::Interrupts interrupts;
  boost::asio::steady_timer timer{loop_->io()};
  Moment tick_at = pace.begin;
  outcome_ = Outcome{};
  pacer_.emplace(pace);
  progress_at_ = told_at_ = pace.begin;
  slots_.clear();
  idle_.clear();
  for (std::uint32_t i = 0; i < depth; ++i) {
    for (std::uint32_t client = 0; client < plan_.clients; ++client) {
      slots_.push_back({.load = this, .client = client});
    }
  }
  for (Slot& slot : slots_) {
    idle_.push_back(&slot);
  }
  const double processor_begin = processor_seconds();
  now_ = pace.begin;
  while (true) {
    start_idle(now_);
    if (is_done(now_)) {
      break;
    }
    if (now_ >= tick_at) {
      interrupts.came() ? pacer_->stop(now_) : void();
      report_progress(pace.begin);
      tick_at = now_ + rpc_tick;
      timer.expires_at(tick_at);
      timer.async_wait([](boost::system::error_code) {});  // wakes the loop
    }
    if (pacer_->is_open_loop()) {
      loop_->run_some(std::chrono::duration_cast<Duration>(wait_max(now_)));
    } else {
      // Finished calls have started new ones already.
      loop_->run_until([&] { return under_way_ == 0 || Clock::now() >= tick_at; });
    }
    now_ = Clock::now();
  }
  outcome_.seconds = seconds_between(pace.begin, std::max(progress_at_, pace.begin));
  outcome_.busy = (processor_seconds() - processor_begin) / seconds_between(pace.begin, now_);
  outcome_.not_started = pacer_->is_open_loop() ? pacer_->due(pacer_->end()) : 0;
  return std::exchange(outcome_, Outcome{});
}

void RpcLoad::start_idle(Moment now) {
  while (!idle_.empty() && start_one(*idle_.front(), now)) {
    idle_.pop_front();
  }
}

bool RpcLoad::start_one(Slot& slot, Moment now) {
  const Pacer::Leave leave = pacer_->take(now, 1);
  if (leave.count == 0) {
    return false;
  }
  slot.due = leave.due;
  slot.key = filling_ ? leave.first : random_.below(plan_.mix.keys);
  slot.get = !filling_ && random_.below(100) < plan_.mix.gets_percent;
  ++under_way_;
  rpc::RpcClient& client = *clients_[slot.client];
  const auto done = [&slot](const rpc::Answered<Reply>& answered) {
    slot.load->on_done(slot, answered.result, answered.answer);
  };
  const rpc::Metadata& metadata = metadata_of(slot.client);
  slot.sequence = metadata.origin.sequence;
  if (slot.get) {
    set_key(slot.ask_get.key, slot.key);
    client.call(rpc::kv_get, slot.ask_get, metadata, call_timeout_, done);
  } else {
    set_key(slot.ask_put.key, slot.key);
    slot.ask_put.value = value_of(slot.key);
    client.call(rpc::kv_put, slot.ask_put, metadata, call_timeout_, done);
  }
  return true;
}

void RpcLoad::on_done(Slot& slot, const rpc::CallResult& result,
                      const std::optional<Reply>& reply) {
  const Moment now = Clock::now();
  --under_way_;
  progress_at_ = reply ? now : progress_at_;
  judge(slot, result, reply);
  outcome_.latency.record(now - slot.due);
  if (!idle_.empty() || !start_one(slot, now)) {
    idle_.push_back(&slot);  // others have waited longer
  }
}

void RpcLoad::judge(const Slot& slot, const rpc::CallResult& result,
                    const std::optional<Reply>& reply) {
  if (!reply) {
    ++outcome_.unanswered;
    outcome_.count_error(1, std::string{name_of(result.code)} + ": " + result.why);
  } else if (reply->status != Status::ok) {
    outcome_.count_error(1, std::string{name_of(reply->status)} + " " + reply->why);
    outcome_.count_status(reply->status);
    if (is_session_expired(*reply)) {
      renew_session(slot);
    }
  } else if (slot.get && reply->value != value_of(slot.key)) {
    outcome_.count_wrong_answer(reply->value, value_of(slot.key));
  } else {
    ++outcome_.ops;
  }
}

bool RpcLoad::is_done(Moment now) {
  if (pacer_->end() != Moment::max() && now - pacer_->end() > plan_.timeout) {
    for (std::uint32_t i = 0; i < plan_.clients; ++i) {
      clients_[i] = make_client(i);  // the old one ends its calls
    }
  }
  return under_way_ == 0 && pacer_->is_over(now);
}

void RpcLoad::report_progress(Moment begun) {
  if (plan_.progress && !filling_ && now_ >= told_at_ + progress_interval) {
    outcome_.seconds = seconds_between(begun, now_);
    plan_.progress(outcome_);
    told_at_ = now_;
  }
}

/// How long nothing is due.
Nanoseconds RpcLoad::wait_max(Moment now) const {
  if (pacer_->is_open_loop() && !idle_.empty() && !pacer_->is_over(now)) {
    return std::clamp<Nanoseconds>(pacer_->due_next() - now, Nanoseconds{0}, rpc_tick);
  }
  return rpc_tick;
}

const rpc::Metadata& RpcLoad::metadata_of(std::uint32_t client) {
  rpc::Metadata& metadata = metadata_[client];
  if (plan_.mix.with_ids) {
    ++metadata.origin.sequence;
  }
  return metadata;
}

/// All calls in flight get "session expired". One new session is enough for them.
void RpcLoad::renew_session(const Slot& slot) {
  if (slot.sequence > renewed_at_[slot.client]) {
    Origin& origin = metadata_[slot.client].origin;
    renewed_at_[slot.client] = origin.sequence;
    origin.client =
        run_ + "-" + std::to_string(slot.client) + "_" + std::to_string(origin.sequence);
  }
}

ByteView RpcLoad::value_of(std::uint64_t key) const {
  return ByteView{noise_}.substr(key % value_starts, plan_.mix.value_bytes);
}

}  // namespace kv::load
