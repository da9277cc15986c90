#include "common/sim/dialects/line_pipelines.h"

#include <algorithm>
#include <deque>

#include "common/dialects/line/line_conversation.h"
#include "common/replica/loop/main_loop.h"

namespace kv::dialects_sim {
namespace {

using dialects::LineConversation;

constexpr int line_client_pairs = 3;
constexpr int requests_of_a_line_client = 30;
constexpr std::uint64_t line_keys = 3;

}  // namespace

/// A client with one connection to one process of a node.
class LinePipelines::Client final : public dialects::LineOwner {
 public:
  Client(LinePipelines& pipelines, NodeId node, Duration pause_max)
      : pipelines_(pipelines),
        node_(node),
        process_(pipelines.doors_.process_of(node)),
        pause_max_(pause_max),
        name_("line" + std::to_string(pipelines.clients_.size())),
        orders_all_keys_(is_connected() && process_.host->takes_groups() &&
                         has(process_.host->feature_level(), Feature::ordered_writes)) {}

  /// Sends a request, and plans the next one without waiting for the answer.
  void send(int requests_left) {
    Bytes line;
    wire::append_line_request(line, asked_.emplace_back(draw_request()));
    feed(line);
    if (Random& random = pipelines_.random_; requests_left > 1) {
      const Duration pause =
          random.chance(0.4) ? Duration{} : random.between(Duration{}, pause_max_);
      pipelines_.doors_.after(pause, [=, this] { send(requests_left - 1); });
    }
  }

  // The conversation calls the next three functions.
  bool may_continue() override { return true; }
  void malformed(std::size_t /*bytes*/) override { check(false); }
  void submit(std::uint64_t number, Command& command) override {
    const auto on_reply = [this, number](const Reply& reply) {
      if (conversation_.queue().overtakes(number)) {
        conversation_.queue().defer(number);
      } else {
        conversation_.answer(number, reply, output_);
      }
      feed({});
    };
    pipelines_.doors_.submit(node_, command, on_reply, sim::in_process_bit);
  }

 private:
  bool is_connected() const {
    return process_.host != nullptr &&
           pipelines_.doors_.process_of(node_).number == process_.number;
  }

  /// Draws the next request, which is usually of the same kind as the previous one. In a pipeline,
  /// reads wait for earlier writes and writes wait for earlier reads. So only a series of one kind
  /// has many requests in flight.
  Command draw_request() {
    Random& random = pipelines_.random_;
    reads_ = reads_ != random.chance(reads_ ? 0.2 : 0.1);
    Command command{.key = "order:" + std::to_string(random.below(line_keys)),
                    .wants_revision = true};
    if (!reads_) {
      command.verb = Verb::put;
      command.value = std::to_string(++pipelines_.last_request_);
      command.lives_ms = random.chance(0.2) ? random.between(1, 20) : 0;
      command.origin = random.chance(0.3) ? Origin{name_, ++last_sequence_} : Origin{};
    }
    return command;
  }

  void feed(ByteView bytes) {
    if (is_connected()) {
      conversation_.queue().set_order(process_.host->order());
      conversation_.feed(bytes, {}, scratch_, output_, *this);
      conversation_.queue().resubmit_deferred(
          value_bytes_max,
          [this](std::uint64_t number, Command& get, auto) { submit(number, get); });
    }
    for (wire::LineAnswer answer; !output_.empty(); asked_.pop_front()) {
      const std::size_t end = output_.find('\n');
      check(wire::parse_line_answer(ByteView{output_}.substr(0, end), answer));
      output_.erase(0, end + 1);
      judge(asked_.front(), answer.reply);
    }
  }

  void judge(const Command& request, const Reply& reply) {
    const bool writes = request.verb == Verb::put;
    if (writes && (reply.status == Status::aborted || reply.status == Status::unavailable)) {
      pipelines_.check_revision(request.value, 0);
    }
    if (reply.status != Status::ok) {
      return;
    }
    pipelines_.check_revision(writes ? request.value : reply.value, reply.revision);
    Revision& of_key = revisions_[request.key];
    const Revision before = writes && orders_all_keys_ ? highest_ : of_key;
    if (reply.revision < before + (writes ? 1 : 0)) {
      pipelines_.fail(
          "client " + name_ + "'s request " + std::string{name_of(request.verb)} + " " +
          request.key + " was answered with revision " + std::to_string(reply.revision) +
          ", which is too low after an earlier answer with revision " + std::to_string(before) +
          (writes ? "; a write must get a higher revision"
                  : "; a read must get at least that revision"));
    }
    of_key = reply.revision;
    highest_ = std::max(highest_, reply.revision);
    if (writes && conversation_.queue().unanswered() > 0) {
      pipelines_.world_.marks.emplace("a line client has pipelined;");
    }
  }

  LinePipelines& pipelines_;
  const NodeId node_;
  const Doors::Process process_;
  const Duration pause_max_;
  const std::string name_;
  const bool orders_all_keys_;
  LineConversation conversation_;
  LineConversation::Scratch scratch_;
  Bytes output_;
  std::deque<Command> asked_;
  bool reads_ = false;
  std::uint64_t last_sequence_ = 0;
  std::map<std::string, Revision> revisions_;  // the latest revision of each key
  Revision highest_ = 0;
};

/// Clients come in pairs, so that one client's reads overlap with the other client's writes. A slow
/// pair is likely to be hit by a fault, and a fast pair has many requests in flight.
LinePipelines::LinePipelines(sim::World& world, Doors& doors, std::uint32_t nodes,
                             Duration duration)
    : world_(world), doors_(doors), random_(world.random_for("lines", 0)) {
  for (int pair = 0; pair < line_client_pairs; ++pair) {
    const Duration begin = random_.between(Duration{}, duration);
    const Duration pause_max =
        random_.chance(0.5) ? std::chrono::milliseconds{2} : duration / requests_of_a_line_client;
    const auto connect = [=, this] {
      const NodeId node{static_cast<std::uint32_t>(random_.between(1, nodes))};
      clients_.push_back(std::make_unique<Client>(*this, node, pause_max));
      clients_.back()->send(requests_of_a_line_client);
    };
    doors_.after(begin, connect);
    doors_.after(begin, connect);
  }
}

LinePipelines::~LinePipelines() = default;

void LinePipelines::check_revision(const std::string& value, Revision revision) {
  if (const Revision first = revisions_.emplace(value, revision).first->second; first != revision) {
    fail("the value " + value + " was written only once, but was reported with the two revisions " +
         std::to_string(first) + " and " + std::to_string(revision) +
         " (0 means that the write was refused)");
  }
}

}  // namespace kv::dialects_sim
