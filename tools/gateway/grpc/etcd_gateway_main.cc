// etcd_gateway: what `quintet gateway` runs. It is a Gateway on a thread of its own, as the Service
// behind the ports of phase 2.
#include <absl/synchronization/mutex.h>
#include <grpc/support/log.h>

#include <condition_variable>
#include <cstdlib>
#include <memory>
#include <thread>
#include <utility>
#include <vector>

#include "common/core/mutex.h"
#include "common/kv/command_bytes.h"
#include "common/os/process/before_main.h"
#include "common/os/process/server_process.h"
#include "common/os/process/standard_output.h"
#include "common/wire/logfmt.h"
#include "tools/gateway/flags/settings.h"
#include "tools/gateway/gateway.h"
#include "tools/gateway/grpc/channels.h"
#include "tools/gateway/grpc/members.h"
#include "tools/gateway/write_probe.h"

namespace kv::etcd {
namespace {

class EtcdService final : public Service {
 public:
  // Accepted and not answered. More are refused.
  static constexpr std::size_t commands_max = 8192;
  static constexpr std::size_t command_bytes_open_max = std::size_t{64} * 1024 * 1024;
  /// The front door cuts its clients off within this time. Until then, requests are refused.
  static constexpr Duration dismissal_time = std::chrono::seconds{1};

  EtcdService(const GatewaySettings& settings, TlsTexts tls, host::Log& log)
      : channels_(settings.members, settings.tls, std::move(tls)),
        log_(log),
        members_(queue_, settings.members, channels_.list(), [this] { publish_status(); }),
        gateway_(members_, settings.prefix, settings.timeout),
        probe_(members_, settings.prefix, settings.timeout),
        health_(probe_.health()),
        thread_([this] {
          members_.start();
          queue_.run([this] { return has_stopped_ && gateway_.is_idle(); });
        }) {}
  ~EtcdService() override { stop({}); }

  void submit(const Command& command, Done done) override {
    const std::size_t bytes = bytes_of(command);
    MutexLock lock{mutex_};
    if (is_stopping_ || open_ >= commands_max || open_bytes_ + bytes > command_bytes_open_max) {
      const char* const why =
          is_stopping_ ? "the gateway stops" : "too many requests wait for etcd";
      lock.unlock();
      return done({.status = Status::unavailable, .why = why});
    }
    ++open_;
    open_bytes_ += bytes;
    inbox_.push_back({command, std::move(done), bytes});
    if (inbox_.size() == 1) {
      queue_.post([this] { take_inbox(); });
    }
  }

  /// Answers all open commands. It cancels those that take longer.
  void stop(Duration timeout) {
    if (MutexLock lock{mutex_}; !std::exchange(is_stopping_, true)) {
      const auto deadline = std::chrono::steady_clock::now() + timeout;
      while (open_ > 0 && all_closed_.wait_until(lock, deadline) == std::cv_status::no_timeout) {
      }
      queue_.post([this] {
        has_stopped_ = true;
        gateway_.stop();
        members_.stop();
        queue_.cancel_calls();
        take_inbox();
      });
      lock.unlock();
      thread_.join();
    }
  }

  Order order() const override { return Order::none; }
  bool healthy() const override { return !health().why; }

  ServerHealth health() const {
    const MutexLock lock{mutex_};
    return health_;
  }

  void set_dismissal(std::function<void()> dismiss_clients) {
    const MutexLock lock{mutex_};
    dismiss_clients_ = std::move(dismiss_clients);
  }

  void add_metrics(std::vector<host::Metric>& metrics) const {
    const MutexLock lock{mutex_};
    metrics.append_range(metrics_);
  }

  /// Call it from one thread, before stop().
  Result<> reload_tls() {
    Result<> reloaded = channels_.reload();
    if (reloaded) {
      queue_.post([this, channels = channels_.list()] { members_.use_channels(channels); });
    }
    return reloaded;
  }

  std::optional<host::CertificateEnd> certificate_end() const {
    return channels_.certificate_end();
  }

 private:
  struct Accepted {
    Command command;
    Done done;
    std::size_t bytes = 0;
  };

  void take_inbox() {
    MutexLock lock{mutex_};
    std::vector<Accepted> all = std::exchange(inbox_, {});
    lock.unlock();
    const bool refuses = follow_replacement();
    for (Accepted& each : all) {
      auto answer = [this, bytes = each.bytes, done = std::move(each.done)](const Reply& reply) {
        close_command(bytes);
        done(reply);
      };
      if (refuses) {
        answer({.status = Status::unavailable, .why = why_etcd_was_replaced});
      } else {
        gateway_.submit(std::move(each.command), std::move(answer));
      }
    }
  }

  void close_command(std::size_t bytes) {
    const MutexLock lock{mutex_};
    open_bytes_ -= bytes;
    if (--open_ == 0) {
      all_closed_.notify_all();
    }
  }

  /// A connection remembers the revisions of its WATCH, and a restored cluster gives the same
  /// revisions to other writes. So the connections must end. True while they do.
  bool follow_replacement() {
    if (const std::uint64_t count = members_.health().replacements; count != replacements_) {
      replacements_ = count;
      dismisses_until_ = host::run_now() + dismissal_time;
      log_event(
          Level::warn,
          wire::LogFields{}.add(wire::Event::clients_dismissed).add("why", why_etcd_was_replaced));
      const MutexLock lock{mutex_};
      if (dismiss_clients_) {
        dismiss_clients_();
      }
    }
    return host::run_now() < dismisses_until_;
  }

  void publish_status() {
    probe_.tick();
    ServerHealth health = probe_.health();
    if (follow_replacement()) {
      health = {.why = why_etcd_was_replaced, .offer = ServerHealth::Offer::nothing};
    }
    const MemberStatus& first = members_.first_status();
    const bool leads = first.leader != 0 && first.leader == first.member;
    if (leads && std::exchange(led_term_, first.term) != first.term) {
      log_event(Level::info, wire::LogFields{}.add(wire::Event::leader).add("term", first.term));
    }
    advise(health.why);
    using enum host::Metric::Kind;
    const auto real = [](std::uint64_t number) { return static_cast<double>(number); };
    const MutexLock lock{mutex_};
    health_ = std::move(health);
    metrics_ = {
        {gauge, "plays_leader", "Whether the first member of --etcd leads", {}, leads ? 1.0 : 0.0},
        {gauge, "raft_term", "The term of that member", {}, real(first.term)},
        {counter,
         "etcd_calls_total",
         "Transactions and grants of leases",
         {},
         real(members_.calls())},
        {counter,
         "etcd_conflicts_total",
         "Commits whose reads were outdated",
         {},
         real(gateway_.conflicts())}};
  }

  void advise(const std::optional<std::string>& why) {
    if (why ? has_advised_ || !probe_.is_lasting() : !has_advised_) {
      return;
    }
    has_advised_ = why.has_value();
    const std::string words = why.value_or("etcd serves again");
    log_event(has_advised_ ? Level::warn : Level::info,
              wire::LogFields{}.add(wire::Event::advice).add("why", words));
    host::print_warning({gateway_name, ": ", words});
  }

  void log_event(Level level, const wire::LogFields& fields) {
    log_.write(level, fields.text());
    log_.flush();
  }

  Channels channels_;

  // Only for its own thread.
  host::LogWriter log_;
  CallQueue queue_;
  Members members_;
  Gateway gateway_;
  WriteProbe probe_;
  std::uint64_t replacements_ = 0;
  Instant dismisses_until_{};
  std::uint64_t led_term_ = 0;
  bool has_advised_ = false;
  bool has_stopped_ = false;

  mutable Mutex mutex_;
  std::condition_variable all_closed_;
  std::vector<Accepted> inbox_ QUINTET_GUARDED_BY(mutex_);
  std::size_t open_ QUINTET_GUARDED_BY(mutex_) = 0;
  std::size_t open_bytes_ QUINTET_GUARDED_BY(mutex_) = 0;
  bool is_stopping_ QUINTET_GUARDED_BY(mutex_) = false;
  ServerHealth health_ QUINTET_GUARDED_BY(mutex_);
  std::function<void()> dismiss_clients_ QUINTET_GUARDED_BY(mutex_);
  std::vector<host::Metric> metrics_ QUINTET_GUARDED_BY(mutex_);
  std::thread thread_;
};

Result<rpc::Served> open(const GatewaySettings& settings, host::Log& log) {
  Result<TlsTexts> texts = read_tls_texts(settings.tls);
  if (!texts) {
    return texts.error();
  }
  const auto service = std::make_shared<EtcdService>(settings, std::move(*texts), log);
  host::UpstreamTls tls;
  if (settings.tls.wanted()) {
    tls = {.reload = std::bind_front(&EtcdService::reload_tls, service.get()),
           .end = std::bind_front(&EtcdService::certificate_end, service.get())};
  }
  return rpc::Served{.service = service,
                     .add_metrics = std::bind_front(&EtcdService::add_metrics, service.get()),
                     .health = std::bind_front(&EtcdService::health, service.get()),
                     .has_feed = false,
                     .stop = std::bind_front(&EtcdService::stop, service.get()),
                     .set_dismissal = std::bind_front(&EtcdService::set_dismissal, service.get()),
                     .upstream_tls = std::move(tls)};
}

}  // namespace
}  // namespace kv::etcd

int main(int argc, char** argv) {
  using namespace kv;
  host::prepare_server_process(etcd::gateway_name);
  etcd::GatewaySettings settings;
  if (const auto exit_code = etcd::parse_gateway_flags(argc, argv, settings)) {
    return *exit_code;
  }
  absl::SetMutexDeadlockDetectionMode(absl::OnDeadlockCycle::kIgnore);  // Debian's default is slow
  if (std::getenv("GRPC_VERBOSITY") == nullptr) {
    gpr_set_log_function([](gpr_log_func_args*) {});  // it would repeat each failed handshake
  }
  return rpc::run_service(
      etcd::gateway_name, "engine=etcd node=" + std::to_string(settings.node), settings.service,
      [&settings](host::Log& log, std::uint64_t) { return etcd::open(settings, log); });
}
