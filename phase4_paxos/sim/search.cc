#include "phase4_paxos/sim/search.h"

#include <algorithm>
#include <array>
#include <bit>
#include <bitset>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <unordered_set>
#include <utility>

#include "common/core/check.h"
#include "common/core/hash.h"
#include "common/core/varint.h"
#include "phase4_paxos/acceptor.h"
#include "phase4_paxos/messages.h"
#include "phase4_paxos/proposer.h"
#include "phase4_paxos/roles/role_output.h"

namespace kv::paxos {
namespace {

constexpr std::size_t messages_max = 1024;
constexpr Instant start{std::chrono::hours{1}};
constexpr Instant later{std::chrono::hours{2}};  // all timeouts have ended
constexpr NodeId mortal{3};

struct Letter {
  NodeId from;
  NodeId to;
  Bytes message;
  auto operator<=>(const Letter&) const = default;
};

/// What a message says about slot 1, if anything.
struct Saying {
  enum class Kind : std::uint8_t { nothing, proposes, accepts } kind = Kind::nothing;
  Ballot ballot;
  std::uint64_t value = 0;  // its hash
  Boots boots;
};

// Steps that are no delivery of a message:
constexpr int begins_ballot = -1;  // proposer 1; proposer 2 has the next lower number
constexpr int dies = -3;

Saying saying_of(ByteView message) {
  if (const auto accept = unpack_with_body<Accept>(message)) {
    const bool first = accept->first.slot == Slot{1};
    return {first ? Saying::Kind::proposes : Saying::Kind::nothing,
            accept->first.ballot,
            hash_of(accept->second),
            {}};
  }
  if (const auto accepted = unpack<Accepted>(message)) {
    const bool first = accepted->slots.front().first == Slot{1};
    return {first ? Saying::Kind::accepts : Saying::Kind::nothing, accepted->ballot, 0,
            accepted->boots};
  }
  return {};
}

/// A state. It only has values, so a copy is an independent state.
struct Cluster {
  Cluster(const std::vector<NodeId>& members, const PaxosOptions& options, const Boots& boots)
      : proposers{Proposer{{1}, Configurations{members}, options, 1, 1},
                  Proposer{{2}, Configurations{members}, options, 1, 2}},
        acceptors(members.size(), Acceptor{options, boots, members}) {}

  std::array<Proposer, 2> proposers;
  std::array<std::uint32_t, 2> attempts{};
  std::vector<Acceptor> acceptors;  // the last one can crash
  std::vector<Bytes> written;       // the records of the one that can crash
  std::uint32_t deaths = 0;
  std::bitset<messages_max> said;
  std::size_t index = 0;   // its index in all visited states
  std::size_t parent = 0;  // the previous state, and the step from there
  int step = 0;
};

class Search {
 public:
  explicit Search(const SearchBounds& bounds) : bounds_(bounds) {
    options_.acceptor = bounds.acceptor;
    options_.election_min = options_.election_max = options_.beat_every = Duration{};
    options_.log_level = Level::error;
  }

  SearchResult run();

 private:
  void visit(Cluster&& cluster);
  void expand(const Cluster& from);
  void begin_ballot(Cluster cluster, std::size_t which);
  void die(Cluster cluster);
  void deliver(Cluster cluster, std::size_t which);
  void hear(Cluster& cluster, const Letter& letter, RoleOutput& output);
  void propose_own(Proposer& proposer, NodeId self, RoleOutput& output) const;
  void keep(Cluster& cluster, NodeId who, RoleOutput& output, Effects& effects);
  std::uint64_t digest(const Cluster& cluster);
  void check_chosen(const Cluster& cluster);
  bool count_together(std::size_t one, std::size_t other) const;
  std::uint64_t proposed(const Cluster& cluster, const Ballot& ballot) const;
  std::string describe(const Letter& letter) const;
  void record_run(std::size_t index);

  SearchBounds bounds_;
  PaxosOptions options_;
  const std::vector<NodeId> members_{{1}, {2}, {3}};
  SearchResult result_;
  std::vector<Letter> letters_;  // by number
  std::map<Letter, std::size_t> numbers_;
  std::unordered_set<std::uint64_t> seen_;
  std::deque<Cluster> open_;
  std::vector<Saying> sayings_;  // for each of letters_
  struct Way {
    std::size_t parent;
    int step;
  };
  std::vector<Way> ways_;
  Bytes scratch_;
};

SearchResult Search::run() {
  const Boots boots = bounds_.acceptor == AcceptorMemory::diskless ? Boots{1, 1, 1} : Boots{};
  Cluster first{members_, options_, boots};
  for (Proposer& proposer : first.proposers) {
    proposer.start(start);
    proposer.on_booted(1);
  }
  visit(std::move(first));
  while (!open_.empty() && !result_.broken && seen_.size() < bounds_.states_max) {
    const Cluster next = std::move(open_.front());
    open_.pop_front();
    expand(next);
  }
  result_.complete = open_.empty() && !result_.broken;
  result_.states = seen_.size();
  return std::move(result_);
}

void Search::visit(Cluster&& cluster) {
  ++result_.steps;
  if (!seen_.insert(digest(cluster)).second || result_.broken) {
    return;
  }
  ways_.push_back({cluster.parent, cluster.step});
  cluster.index = ways_.size() - 1;
  check_chosen(cluster);
  open_.push_back(std::move(cluster));
}

void Search::expand(const Cluster& from) {
  const auto child = [&](int step) {
    Cluster copy{from};
    copy.parent = from.index;
    copy.step = step;
    return copy;
  };
  for (std::size_t i = 0; i < from.proposers.size(); ++i) {
    if (from.attempts[i] < bounds_.attempts) {
      begin_ballot(child(begins_ballot - static_cast<int>(i)), i);
    }
  }
  if (from.deaths < bounds_.deaths && from.acceptors.back().remembers()) {
    die(child(dies));
  }
  for (std::size_t i = 0; i < letters_.size(); ++i) {
    if (from.said[i] && sayings_[i].kind != Saying::Kind::accepts) {
      deliver(child(static_cast<int>(i)), i);
    }
  }
}

// --- steps ---------------------------------------------------------------------------------------

/// A proposer may also give up the ballot that it has.
void Search::begin_ballot(Cluster cluster, std::size_t which) {
  ++cluster.attempts[which];
  const NodeId self{static_cast<std::uint32_t>(which + 1)};
  Effects effects;
  RoleOutput output{self, Level::error};
  output.begin(effects);
  Proposer& proposer = cluster.proposers[which];
  proposer.give_up(start, output);
  proposer.tick(later, output);
  keep(cluster, self, output, effects);
  visit(std::move(cluster));
}

void Search::die(Cluster cluster) {
  ++cluster.deaths;
  Effects effects;
  RoleOutput output{mortal, Level::error};
  output.begin(effects);
  Acceptor restarted{options_, {}, members_};
  if (bounds_.acceptor == AcceptorMemory::durable) {
    for (const Bytes& record : cluster.written) {
      if (const auto promised = unpack<Promised>(record)) {
        restarted.recover(*promised);
      } else if (const auto accept = unpack_with_body<Accept>(record)) {
        restarted.recover(accept->first, std::make_shared<const Bytes>(accept->second));
      }
    }
  } else if (bounds_.acceptor != AcceptorMemory::amnesia) {
    const Booted boot{1 + cluster.deaths};
    restarted.lose_memory({mortal, members_, options_, boot.boot});
    restarted.receive(later, mortal, pack(boot), output);
    restarted.tick(later, output);
  }
  cluster.acceptors.pop_back();
  cluster.acceptors.push_back(std::move(restarted));
  keep(cluster, mortal, output, effects);
  visit(std::move(cluster));
}

void Search::deliver(Cluster cluster, std::size_t which) {
  const Letter letter = letters_[which];
  Effects effects;
  RoleOutput output{letter.to, Level::error};
  output.begin(effects);
  hear(cluster, letter, output);
  keep(cluster, letter.to, output, effects);
  visit(std::move(cluster));
}

void Search::hear(Cluster& cluster, const Letter& letter, RoleOutput& output) {
  const std::size_t index = letter.to.value - 1;
  const Parts receivers = receivers_of(letter.message, letter.from == letter.to);
  if (receivers.acceptor) {
    cluster.acceptors[index].receive(later, letter.from, letter.message, output);
    cluster.acceptors[index].tick(later, output);
  }
  if (receivers.proposer && index < cluster.proposers.size()) {
    Proposer& proposer = cluster.proposers[index];
    const bool led = proposer.leading();
    proposer.receive(later, letter.from, letter.message, output);
    if (!led && proposer.leading()) {
      propose_own(proposer, letter.to, output);
    }
  }
}

/// A leader without an adopted value proposes a value of its own client.
void Search::propose_own(Proposer& proposer, NodeId self, RoleOutput& output) const {
  if (proposer.adopted_end().value > 0) {
    return;
  }
  Bytes scratch;
  Bytes batch = begin_batch({self, 1, 1});
  append_command(batch, {.verb = Verb::put, .key = "k", .value = std::to_string(self.value)},
                 scratch);
  proposer.on_forward(self, batch);
  proposer.tick(later, output);
}

/// From now on these messages can be delivered, and the acceptor that can crash will know its
/// records.
void Search::keep(Cluster& cluster, NodeId who, RoleOutput& output, Effects& effects) {
  while (auto message = output.next_local()) {
    effects.sends.push_back({who, std::move(*message), false});
  }
  for (Send& send : effects.sends) {
    const auto kind = kind_of(send.message);
    if (kind == Kind::heartbeat || kind == Kind::refused || kind == Kind::confirmed) {
      continue;  // only makes proposers give up, which they may do at any time
    }
    if (kind == Kind::written) {
      continue;  // there are no learners
    }
    const auto [known, fresh] =
        numbers_.try_emplace(Letter{who, send.to, std::move(send.message)}, letters_.size());
    if (fresh) {
      check(letters_.size() < messages_max);
      letters_.push_back(known->first);
      sayings_.push_back(saying_of(known->first.message));
    }
    cluster.said.set(known->second);
  }
  if (who == mortal) {
    std::ranges::move(effects.records, std::back_inserter(cluster.written));
  }
}

// --- what a state is -----------------------------------------------------------------------------

std::uint64_t Search::digest(const Cluster& cluster) {
  scratch_.clear();
  for (const Proposer& proposer : cluster.proposers) {
    proposer.digest_to(scratch_);
  }
  for (const Acceptor& acceptor : cluster.acceptors) {
    acceptor.digest_to(scratch_);
  }
  for (const std::uint32_t number : {cluster.attempts[0], cluster.attempts[1], cluster.deaths}) {
    write_varint(scratch_, number);
  }
  for (std::size_t i = 0; i < letters_.size(); ++i) {
    if (cluster.said[i]) {
      write_varint(scratch_, i);
    }
  }
  return hash_of(scratch_);
}

/// A value is chosen when a majority has reported that it accepted it: two acceptors whose replies
/// count together. (So no Accepted needs to be delivered: its effect is known.)
void Search::check_chosen(const Cluster& cluster) {
  std::optional<std::uint64_t> chosen;
  for (std::size_t i = 0; i < sayings_.size(); ++i) {
    if (!cluster.said[i] || sayings_[i].kind != Saying::Kind::accepts) {
      continue;
    }
    for (std::size_t k = 0; k < i; ++k) {
      if (!cluster.said[k] || !count_together(i, k)) {
        continue;
      }
      const std::uint64_t value = proposed(cluster, sayings_[i].ballot);
      if (chosen && *chosen != value && !result_.broken) {
        result_.broken = "at_most_one_value_is_chosen";
        record_run(cluster.index);
      }
      chosen = value;
    }
  }
}

bool Search::count_together(std::size_t one, std::size_t other) const {
  const Saying& first = sayings_[one];
  const Saying& second = sayings_[other];
  const std::size_t who = letters_[one].from.value - 1;
  const std::size_t whom = letters_[other].from.value - 1;
  return second.kind == Saying::Kind::accepts && first.ballot == second.ballot && who != whom &&
         (first.boots.empty() ||
          (first.boots[whom] <= second.boots[whom] && second.boots[who] <= first.boots[who]));
}

std::uint64_t Search::proposed(const Cluster& cluster, const Ballot& ballot) const {
  for (std::size_t i = 0; i < sayings_.size(); ++i) {
    if (cluster.said[i] && sayings_[i].kind == Saying::Kind::proposes &&
        sayings_[i].ballot == ballot) {
      return sayings_[i].value;
    }
  }
  return 0;
}

std::string Search::describe(const Letter& letter) const {
  static constexpr const char* names[] = {"", "Prepare", "Promise", "Accept", "Accepted"};
  const auto kind = std::size_t{static_cast<std::uint8_t>(letter.message[0])};
  std::string name = kind < std::size(names)                                     ? names[kind]
                     : letter.message[0] == static_cast<char>(Kind::recover_ask) ? "RecoverAsk"
                                                                                 : "RecoverTell";
  return name + " from " + std::to_string(letter.from.value) + " reaches " +
         std::to_string(letter.to.value);
}

void Search::record_run(std::size_t index) {
  for (; index > 0; index = ways_[index].parent) {
    const int step = ways_[index].step;
    result_.run.push_back(step == dies ? "acceptor 3 crashes and restarts"
                          : step < 0   ? "proposer " + std::to_string(-step) + " begins a ballot"
                                       : describe(letters_[static_cast<std::size_t>(step)]));
  }
  std::ranges::reverse(result_.run);
}

}  // namespace

SearchResult search(const SearchBounds& bounds) {
  return Search{bounds}.run();
}

}  // namespace kv::paxos
