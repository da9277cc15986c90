#include "tools/cluster/control/local_calls.h"

#include <future>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "common/os/process/start_failure.h"

namespace kv::cluster {
namespace {

constexpr Duration stop_look_interval = std::chrono::milliseconds{50};

remote::RemoteFlags access_of(const Plan& plan) {
  remote::RemoteFlags access;
  access.security.tls = tls_files_of(plan);
  access.secret_file = server_flag_of(plan, "--cluster-secret");
  access.password_file = server_flag_of(plan, "--password-file");
  return access;
}

}  // namespace

LocalCalls::~LocalCalls() {
  must_stop_ = true;
  for (Job& job : jobs_) {
    job.thread.join();
  }
}

void LocalCalls::start(Duration answer_timeout, Work work, Cluster::Done done) {
  if (jobs_.size() >= jobs_max) {
    return done(Error{"too many commands are under way"});
  }
  const auto job = jobs_.insert(jobs_.end(), {.work = std::move(work), .done = std::move(done)});
  const remote::ClusterClient::Options options{
      .access = access_of(cluster_.plan()),
      .answer_timeout = answer_timeout,
      .own_addresses = [this] { return ready_addresses(); },
      .must_stop = [this] { return must_stop_.load(); }};
  const auto run = [this, job, options] {
    const auto client = remote::ClusterClient::open(options);
    Result<> result = client ? job->work(**client) : client.error();
    cluster_.loop().post([this, job, result = std::move(result)] { finish(job, result); });
  };
  const Result<> started = host::try_start([&]() -> Result<> {
    job->thread = std::thread{run};
    return {};
  });
  if (!started) {
    finish(job, started);
  }
}

void LocalCalls::finish(std::list<Job>::iterator job, const Result<>& result) {
  if (job->thread.joinable()) {
    job->thread.join();
  }
  const Cluster::Done done = std::move(job->done);
  jobs_.erase(job);
  done(result);
}

/// The wait ends early only after the loop's end. So `step` never outlives what it refers to.
Result<> LocalCalls::in_loop(const std::function<void(const Cluster::Done&)>& step) {
  const auto promise = std::make_shared<std::promise<Result<>>>();
  std::future<Result<>> result = promise->get_future();
  cluster_.loop().post(
      [step, promise] { step([promise](const Result<>& ended) { promise->set_value(ended); }); });
  while (result.wait_for(stop_look_interval) != std::future_status::ready) {
    if (must_stop_) {
      return Error{"the cluster stops"};
    }
  }
  return result.get();
}

std::vector<std::string> LocalCalls::ready_addresses() {
  std::vector<std::string> addresses;
  const Result<> read = in_loop([this, &addresses](const Cluster::Done& done) {
    for (const NodeId node : cluster_.members()) {
      const ReplicaProcess& replica = cluster_.replica(node);
      const auto rpc = replica.addresses().find("rpc");
      if (replica.state() == ReplicaProcess::State::ready && rpc != replica.addresses().end()) {
        addresses.push_back(rpc->second);
      }
    }
    done({});
  });
  return read ? addresses : std::vector<std::string>{};
}

}  // namespace kv::cluster
