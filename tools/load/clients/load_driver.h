// The loop of the TCP and UDP clients, and of bench_peer. It lets idle clients start a batch when
// the pacer allows it, waits for sockets, and ends when everything is answered or the time is up.
#pragma once

#include <sys/epoll.h>

#include <cstdint>
#include <deque>
#include <optional>
#include <vector>

#include "common/core/result.h"
#include "tools/load/clients/load_socket.h"
#include "tools/load/load_pacer.h"
#include "tools/load/load_plan.h"

namespace kv::load {

class Driver : public Load {
 public:
  Driver(const Plan& plan, Descriptor epoll);

  Outcome fill() final;
  Outcome run() final;

 protected:
  using ClientIndex = std::uint32_t;

  /// Sends a batch of `leave.count` requests. Later call finished() when it is answered, or ended()
  /// if it will not be.
  virtual void start(ClientIndex client, const Pacer::Leave& leave, Moment now) = 0;
  virtual void on_ready(ClientIndex client, std::uint32_t events) = 0;
  virtual void on_tick(Moment now) = 0;
  /// Gives up all batches that are under way.
  virtual void abandon() = 0;

  /// The most requests that the client's next batch of the mix can have.
  virtual std::size_t drawable(ClientIndex client) const = 0;
  /// How many requests each client may send at once when it fills the store.
  virtual std::uint32_t fill_depth() const = 0;

  /// `client` is ready for a batch.
  void idle(ClientIndex client) { idle_.push_back(client); }
  /// It is not ready until the next idle().
  void not_idle(ClientIndex client) { std::erase(idle_, client); }
  void finished(ClientIndex client, Moment now);
  void ended() { --under_way_; }
  void record(const Pacer::Leave& leave, std::uint64_t request, Moment now) {
    outcome_.latency.record(now - leave.due - static_cast<Nanoseconds::rep>(request) * leave.step);
  }
  void record_all(const Pacer::Leave& leave, Moment now);

  /// A new socket for the plan's transport, whose `events` go to on_ready().
  Result<Descriptor> connect_watched(const host::SocketAddress& address, Waiting waiting,
                                     ClientIndex client, std::uint32_t events);

  const Plan& plan() const { return plan_; }
  bool is_filling() const { return filling_; }
  Outcome& outcome() { return outcome_; }

 private:
  Outcome play(const Pacer::Plan& pace, std::uint32_t depth);
  void start_idle(Moment now);
  void report_progress(Moment now);
  bool start_one(ClientIndex client, Moment now);
  void wait(Moment now);
  bool is_done(Moment now);

  Plan plan_;
  Descriptor epoll_;
  Outcome outcome_;

  // For the current phase:
  std::optional<Pacer> pacer_;
  bool filling_ = false;
  std::uint32_t depth_ = 1;
  std::uint32_t under_way_ = 0;  // clients with a batch
  Moment progress_at_;           // when a batch was last finished
  Moment begun_;
  Moment told_at_;
  std::deque<ClientIndex> idle_;
  std::vector<epoll_event> events_;
};

}  // namespace kv::load
