// A recorded run: its clients continue whatever happens to the servers, and everything that they do
// is written to a history for `quintet check`.
//
// A client that loses its server goes to the next target and repeats the operation with the same
// ID. Without IDs, only reads are repeated. This load is slower than the others, which know all
// answers in advance, but only this one survives the crash of a server.
//
// Its clients use the console's driver, but not its transports. A transport blocks its thread, and
// it drops an answer that does not fit the verb. Here the checker must see that answer. Over RPC
// they use RpcAttempts instead of the driver.
#pragma once

#include <sys/epoll.h>

#include <cstdio>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "common/core/result.h"
#include "common/os/process/interrupts.h"
#include "phase1_sockets/client/client_driver.h"
#include "tools/load/clients/load_attempts.h"
#include "tools/load/clients/load_socket.h"
#include "tools/load/load_pacer.h"
#include "tools/load/load_plan.h"
#include "tools/load/load_trial.h"

namespace kv::load {

/// Writes the history as JSON lines. An operation with an ID has the field "id". The first one has
/// "wall_ns": the time in nanoseconds since 1970 when the history's clock was 0.
class HistoryFile {
 public:
  /// Creates the file.
  Result<> open(const std::string& path);
  void add(const checker::Operation& operation, const std::string& id);
  /// False if some of it could not be written.
  bool close();

 private:
  void flush();

  struct Closer {
    void operator()(std::FILE* file) const { std::fclose(file); }
  };
  std::unique_ptr<std::FILE, Closer> file_;
  Bytes pending_;
  bool first_ = true;
  bool failed_ = false;
};

class RecordLoad final : public Load {
 public:
  RecordLoad(const Plan& plan, Descriptor epoll, std::vector<host::SocketAddress> addresses);

  /// Only opens the history's file. The servers may start later.
  Result<> connect_all();

  Outcome fill() override { return {}; }  // has its own keys, which are absent at first
  Outcome run() override;

 private:
  enum class Step : std::uint8_t { idle, pausing, connecting, asked };

  struct Client {
    Client(const TrialMix& mix, std::uint64_t index, client::Framing framing)
        : trial(mix, index), driver(framing) {}

    Trial trial;
    sockets::ClientDriver driver;
    Step step = Step::idle;
    std::size_t target = 0;
    std::uint32_t attempts = 0;
    bool was_connected = false;
    bool stays = false;  // reads from this target only
    Moment due;          // the latency counts from here
    Moment deadline;     // of this attempt, or of the pause before the next
    Moment give_up_at;
  };
  using Index = std::uint32_t;

  void play(const Pacer::Plan& pace);
  void read_back();
  void loop(const std::function<bool(Client&, Moment)>& begin, const std::function<bool()>& more);
  void wait(Nanoseconds timeout, std::vector<epoll_event>& events);
  void begin_common(Client& client, Moment due, Moment now);
  void attempt(Client& client, Moment now);
  Result<> open_socket(Client& client);
  void send_rest(Client& client, Moment now);
  void on_ready(Client& client, std::uint32_t events);
  void receive(Client& client);
  bool take_line(Client& client, ByteView line, Moment now);
  void take_call(Client& client);
  void take_answer(Client& client, const wire::LineAnswer& answer, Moment now);
  bool hang_up(Client& client);
  void fail_attempt(Client& client, const std::string& why, Moment now);
  void pause(Client& client, Moment now);
  void move_to_next_target(Client& client);
  void finish(Client& client, Moment now);
  void count(const Client& client, Moment now);
  void on_tick(Moment now);
  void report_progress(Moment now);
  Index index_of(const Client& client) const;
  bool tcp() const { return plan_.target.transport == Transport::tcp; }

  Plan plan_;
  Descriptor epoll_;
  std::optional<sim::Interrupts> interrupts_;
  std::vector<host::SocketAddress> addresses_;
  TrialMix mix_;
  std::vector<Client> clients_;
  std::optional<RpcAttempts> rpc_;  // set if the targets speak RPC
  HistoryFile history_;
  Outcome outcome_;
  std::uint32_t busy_ = 0;
  bool interrupted_ = false;
  Moment begun_;
  Moment progress_at_;
  Moment last_end_;
};

}  // namespace kv::load
