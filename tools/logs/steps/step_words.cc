#include "tools/logs/steps/step_words.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <utility>
#include <variant>

#include "common/core/utf8.h"

namespace kv::logs {
namespace {

constexpr std::uint32_t without_leader = 40;  // a pseudo phase number for Paxos with --leader none

struct StepWords {
  std::uint32_t phase = 0;  // 0: the words apply in every phase
  std::variant<Fact, MessageKind> step;
  std::string_view name{};  // empty: the claim's own name is used
  std::string_view remark{};
  std::string_view source{};
  /// If set, the row applies only to claims with this fate, reason or transport. The first matching
  /// row is used.
  std::variant<std::monostate, Fate, Reason, std::string_view> only_with{};
};

using Sent = MessageKind;

// Each row has the short name of a kind of step, and then a remark that explains it. A message
// keeps its name from the log, unless its content matters more, as in "vote no" or "commit". A
// remark must be true for every step that matches its row, so it names no slot or ballot.
constexpr StepWords all_words[] = {
    // The steps of a single server, as in phase1_sockets and phase2_rpc.
    {0, Fact::connect, "connect", "the server accepts a TCP connection"},
    {0, Fact::stub, "stub", "a function call becomes a message"},
    {0, Fact::request, "request", "the event loop reads a line from the socket", "", "tcp"},
    {0, Fact::request, "datagram", "no connection: it may get lost", "", "udp"},
    {0, Fact::request, "call", "the skeleton turns the message into a call", "", "rpc"},
    {0, Fact::request, "request"},
    {0, Fact::resend, "resend", "with the same ID, so that it is executed only once"},
    {0, Fact::work, "worker", "a thread of the pool runs it"},
    {0, Fact::lock, "lock", "it had to wait, because another thread held it", "", Fate::waited},
    {0, Fact::lock, "lock", "one thread at a time uses this part of the store"},
    {0, Fact::store, "store", "in memory; meanwhile another write changes the key", "",
     Fate::overwritten},
    {0, Fact::store, "store", "in memory only: a crash loses it"},
    {0, Fact::erase, "erase", "in memory; meanwhile another write changes the key", "",
     Fate::overwritten},
    {0, Fact::erase, "erase", "in memory only"},
    {3, Fact::read, "read", "from its own memory: it has voted on every write"},
    {0, Fact::read, "read", "from its own memory"},
    {0, Fact::repetition, "repetition", "it was done earlier, so it is not executed again"},
    {0, Fact::skips, "not executed", "the write's ID is too old, or was used for another request"},
    {0, Fact::answer, "", "too late: its client has stopped waiting", "", Fate::abandoned},
    {0, Fact::answer, "", "a line on the same connection", "", "tcp"},
    {0, Fact::answer, "", "a datagram to the sender's address", "", "udp"},
    {2, Fact::answer, "", "the stub returns it to its caller", "", Fate::received},
    {0, Fact::answer, "", "the skeleton sends the result back", "", "rpc"},

    // Two-phase commit.
    {3, Sent::forward, "", "to the key's coordinator"},
    {3, Sent::vote_request, "", "lock the key, and vote", "2PC, phase 1"},
    {3, Sent::vote_yes, "vote yes", "now only the coordinator may decide"},
    {3, Sent::vote_no, "vote no", "another write has locked the key", "", Reason::busy},
    {3, Sent::vote_no, "vote no", "it has already told others that the transaction aborts", "",
     Reason::refused},
    {3, Sent::vote_no, "vote no", "its copy of the key differs from the coordinator's", "",
     Reason::diverged},
    {3, Sent::vote_no, "vote no", "the client has stopped waiting", "", Reason::withdrawn},
    {3, Sent::vote_no, "vote no", "its disk is full", "", Reason::no_room},
    {3, Sent::vote_no, "vote no"},
    {3, Fact::silent, "no vote", "a commit needs the vote of every replica"},
    {3, Fact::inquires, "inquire", "blocked with the key locked, they ask for the decision"},
    {3, Fact::decision, "decide", "commit: all have voted yes", "2PC, the commit point"},
    {3, Fact::abort, "decide", "abort: the yes of a replica is missing"},
    {3, Sent::commit, "commit", "apply it, and unlock the key", "2PC, phase 2"},
    {3, Sent::abort, "abort", "drop the write, and unlock the key", "2PC, phase 2"},
    {3, Sent::ack, "", "the coordinator may forget the transaction"},
    {3, Fact::no_ack, "no ack",
     "in 2PC the abort is final. Quintet says UNKNOWN because members can be removed: a replica "
     "that remains alone with its yes would commit"},
    {3, Fact::blocked, "blocked", "after a yes, the key stays locked until the decision comes"},
    {3, Fact::commits_at_last, "commit",
     "the decision has come: apply the write, and unlock the key"},
    {3, Fact::aborts_at_last, "abort", "the decision has come: drop the write, and unlock the key"},
    {3, Sent::members_proposal, "", "proposes a list of members"},
    {3, Sent::members_promise, "", "each member that stays must agree"},
    {3, Sent::members_news, "", "the member list is now in force"},

    // Paxos.
    {without_leader, Sent::heartbeat, "heartbeat", "is my ballot still the highest?"},
    {without_leader, Fact::confirmation, "still highest", "a majority has confirmed it"},
    {without_leader, Fact::steps_down, "gives up", "it has heard of a higher ballot", "",
     Reason::higher_round},
    {without_leader, Fact::steps_down, "gives up", "an acceptor has refused its ballot", "",
     Reason::refused},
    {without_leader, Fact::steps_down, "gives up", "its ballot has failed"},
    {4, Sent::prepare, "", "ignore lower ballots from now", "Paxos 2.2, phase 1 (a)"},
    {4, Sent::promise, "", "with what they have accepted", "Paxos 2.2, phase 1 (b)"},
    {4, Sent::refused, "", "it has promised a higher ballot", "", Reason::higher_round},
    {4, Sent::refused, "", "the acceptor still follows another leader"},
    {4, Sent::long_promise, "", "keep waiting: a large promise is still being sent"},
    {4, Fact::wins, "wins", "a majority has promised"},
    {4, Fact::adopts, "adopts", "it must propose the value of an earlier ballot again",
     "Paxos 2.2, P2c"},
    {4, Sent::accept, "", "a majority promised this ballot earlier, in a prepare",
     "Paxos 2.2, phase 2 (a)"},
    {4, Sent::accepted, "", "they know of no higher ballot", "Paxos 2.2, phase 2 (b)"},
    {4, Fact::decision, "chosen", "a majority has accepted the value", "Paxos 2.2"},
    {4, Fact::unnoticed, "chosen",
     "a majority has accepted the value, though its proposer does not see that in this ballot"},
    {4, Fact::news, "chosen", "", "Paxos 2.3"},
    {4, Fact::apply, "apply", "a later message says that it is chosen", "Paxos 2.3"},
    {4, Fact::shares, "group", "the commands share one slot, and are applied in order"},
    {4, Fact::steps_down, "steps down", "it has heard of a higher ballot", "",
     Reason::higher_round},
    {4, Fact::steps_down, "steps down", "an acceptor has refused its ballot", "", Reason::refused},
    {4, Sent::read_query, "", "up to which slot must I have applied?"},
    {4, Sent::learn, "", "what was chosen in the slots that I lack?"},
    {4, Sent::learned, "", "the chosen values that the sender has"},
    {4, Sent::snapshot_ask, "", "the values that I lack are gone: send a snapshot"},
    {4, Sent::recover_ask, "", "I have lost my memory: what have you promised?"},
    {4, Sent::recover_tell, "", "its promised ballot, and the values it has accepted"},

    // Raft.
    {5, Sent::pre_vote, "pre_vote", "I hear no leader: would I win?", "Raft thesis 9.6"},
    {5, Sent::pre_vote_granted, "pre_vote yes"},
    {5, Sent::pre_vote_refused, "pre_vote no",
     "the voter is already in that term, or in a later one", "", Reason::old_term},
    {5, Sent::pre_vote_refused, "pre_vote no", "its own log is newer", "Raft 5.4", Reason::old_log},
    {5, Sent::pre_vote_refused, "pre_vote no"},
    {5, Sent::request_vote, "", "vote for me if my log is up to date", "Raft 5.2, 5.4"},
    {5, Sent::vote_granted, "vote yes", "their only vote in this term", "Raft 5.2"},
    {5, Sent::vote_refused, "vote no", "the candidate's term is over", "Raft 5.1",
     Reason::old_term},
    {5, Sent::vote_refused, "vote no", "its own log is newer", "Raft 5.4", Reason::old_log},
    {5, Sent::vote_refused, "vote no", "it has voted already in this term", "Raft 5.2",
     Reason::has_voted},
    {5, Sent::vote_refused, "vote no", "this term has a leader", "Raft 5.2", Reason::has_leader},
    {5, Sent::vote_refused, "vote no"},
    {5, Fact::split_vote, "split vote",
     "no candidate has a majority, so a timeout starts a new election", "Raft 5.2"},
    {5, Fact::wins, "wins", "its term begins with an empty entry", "Raft 8"},
    {5, Sent::timeout_now, "", "take over: start an election now", "Raft thesis 3.10"},
    {5, Sent::append_entries, "", "append it if the entry before it matches", "Raft 5.3"},
    {5, Sent::appended, "", "their logs match the leader's", "Raft 5.3"},
    {5, Sent::append_refused, "mismatch", "the leader must go back in its log", "Raft 5.3",
     Reason::mismatch},
    {5, Sent::append_refused, "refused", "the request came from an earlier term", "Raft 5.1",
     Reason::old_term},
    {5, Sent::append_refused, "refused"},
    {5, Fact::truncates, "deletes", "uncommitted, and in conflict with the leader's log",
     "Raft 5.3"},
    {5, Fact::decision, "commit", "a majority has the entry in its log", "Raft 5.3"},
    {5, Fact::apply, "apply", "a later message says that it is committed", "Raft 5.3"},
    {5, Fact::shares, "group", "the commands share one entry, and are applied in order"},
    {5, Fact::steps_down, "steps down", "it has heard of a later term", "Raft 5.1",
     Reason::higher_round},
    {5, Sent::read_query, "", "how far must I have applied the log?", "Raft thesis 6.4"},
    {5, Sent::install_snapshot, "", "a snapshot chunk: the log entries are gone", "Raft 7"},

    // Steps that occur in several protocols.
    {0, Sent::forward, "", "to the leader"},
    {5, Sent::forward_reply, "", "says whether the write is committed or refused"},
    {0, Sent::forward_reply, "", "the result of the forwarded request, or its refusal"},
    {0, Fact::own_copy, "own copy", "while the others write theirs"},
    {0, Fact::silent, "no answer", "a majority is enough", "", Fate::enough},
    {0, Fact::silent, "no answer", "the other replicas are too few for a majority", "",
     Fate::too_few},
    {0, Fact::silent, "no answer"},
    {0, Fact::failed, "failed", "down for now; it answers again after its restart"},
    {0, Fact::steps_down, "steps down", "it no longer hears from a majority", "",
     Reason::no_majority},
    {0, Fact::steps_down, "steps down", "its own disk hangs", "", Reason::own_disk_hangs},
    {0, Fact::steps_down, "steps down", "it is no longer a member of the cluster", "",
     Reason::no_member},
    {0, Fact::steps_down, "steps down"},
    {0, Sent::heartbeat, "heartbeat", "am I still the leader?"},
    {0, Sent::confirmed, "confirmed", "yes, from memory: no disk"},
    {0, Fact::confirmation, "still leads", "a majority has confirmed it"},
    {0, Sent::read_grant, "", "this far"},
    {0, Sent::snapshot_chunk, "", "a chunk of a snapshot of the store"},
};

constexpr std::array<PhaseWords, 6> all_phase_words{{
    {"A run", "leader"},
    {"Phase 1: sockets. One server.", "server"},
    {"Phase 2: RPC. One server with a pool of threads.", "server"},
    {"Phase 3: two-phase commit. Each key has a coordinator.", "coordinator"},
    {"Phase 4: Paxos. Each replica has an acceptor and a learner.", "leader"},
    {"Phase 5: Raft. The replicas elect a leader.", "leader"},
}};

/// Returns the first row of `all_words` that matches the claim. Rows for a particular transport
/// match only in phases 1 and 2, because the later phases teach replication, not transports.
const StepWords& words_for(const Claim& claim, const Scene& scene) {
  static constexpr StepWords none;
  using Key = decltype(StepWords::step);
  const Key step = claim.fact == Fact::message ? Key{claim.message} : Key{claim.fact};
  const decltype(StepWords::only_with) met[] = {
      {}, claim.fate, claim.reason, scene.phase <= 2 ? std::string_view{claim.transport} : ""};
  const auto* const found = std::ranges::find_if(all_words, [&](const StepWords& each) {
    return each.step == step && std::ranges::contains(met, each.only_with) &&
           (each.phase == 0 || each.phase == scene.phase ||
            (each.phase == without_leader && scene.is_leaderless));
  });
  return found == std::end(all_words) ? none : *found;
}

/// Returns "slot 2" or "index 5 to 7", or an empty string if the claim has no slot or index.
std::string slot_or_index_text(const Claim& claim, const Scene& scene) {
  const std::string_view noun = scene.phase == 4 ? "slot" : "index";
  return claim.last == 0 ? ""
         : claim.first == 0 || claim.first == claim.last
             ? fmt::format("{} {}", noun, claim.last)
             : fmt::format("{} {} to {}", noun, claim.first, claim.last);
}

std::string round_text(const Claim& claim, const Scene& scene) {
  return (scene.phase == 3 ? "transaction " : scene.phase == 4 ? "ballot " : "term ") + claim.round;
}

std::string facts_of_message(const Claim& claim, const Scene& scene) {
  switch (claim.message) {
    case Sent::accept:
    case Sent::append_entries:
      return position_text(claim, scene);
    case Sent::vote_request:
    case Sent::prepare:
    case Sent::promise:
    case Sent::refused:
    case Sent::pre_vote:
    case Sent::request_vote:
      return round_text(claim, scene);
    case Sent::read_grant:
      return slot_or_index_text(claim, scene);
    default:
      return {};
  }
}

std::string facts_of(const Claim& claim, const Scene& scene) {
  const std::string share = fmt::format("{} of {}", claim.count, claim.voters);
  switch (claim.fact) {
    case Fact::message:
      return facts_of_message(claim, scene);
    case Fact::decision:
    case Fact::unnoticed:
      return claim.count == 0 ? ""
                              : share + (claim.nodes.contains(claim.from) ? ", with itself" : "");
    case Fact::wins:
    case Fact::split_vote:
    case Fact::commits_at_last:
    case Fact::aborts_at_last:
      return round_text(claim, scene);
    case Fact::shares:
      return fmt::format("{} commands in {}", claim.count, slot_or_index_text(claim, scene));
    case Fact::adopts:
      return slot_or_index_text(claim, scene) +
             (claim.text.empty() ? "" : ", from ballot " + claim.text);
    case Fact::failed:
      return "its " + std::string{name_of(claim.sender)} +
             (claim.sender == Role::raft ? " role" : "");
    case Fact::blocked:
      return "key " + escaped_word(claim.text);
    case Fact::news:
    case Fact::repetition:
    case Fact::skips:
    case Fact::truncates:
      return slot_or_index_text(claim, scene);
    case Fact::stub:
    case Fact::request:
    case Fact::work:
    case Fact::lock:
      return scene.phase <= 2 ? claim.text : "";
    default:
      return {};
  }
}

/// Identifies one attempt of a write: its slot or log index, or its transaction.
using Try = std::pair<std::uint64_t, std::string_view>;

/// Returns the attempt that a claim is about. It is empty if the claim is about no attempt, or
/// about a range of entries.
Try try_of(const Claim& claim, const Scene& scene) {
  if (scene.phase == 3) {
    return {0, claim.fact == Fact::blocked ? std::string_view{} : claim.round};
  }
  const bool is_about_one = claim.fact != Fact::apply && claim.fact != Fact::truncates &&
                            claim.message != Sent::read_grant &&
                            claim.message != Sent::append_refused &&
                            claim.message != Sent::confirmed && claim.message != Sent::heartbeat &&
                            (claim.message != Sent::append_entries || claim.first == claim.last);
  return {is_about_one ? claim.last : 0, {}};
}

/// Returns the attempts of a scene in their order. An operation may need several.
std::vector<Try> tries_in(const Scene& scene) {
  std::vector<Try> tries;
  for (const Claim& claim : scene.claims) {
    const Try each = try_of(claim, scene);
    const bool is_aside = claim.message == Sent::append_entries || claim.fact == Fact::adopts;
    if (each != Try{} && !is_aside && !std::ranges::contains(tries, each)) {
      tries.push_back(each);
    }
  }
  return tries;
}

}  // namespace

std::string as_typed(std::string_view bytes) {
  return bytes.empty() ? "\"\"" : escaped(bytes);
}

std::string position_text(const Claim& claim, const Scene& scene) {
  const std::string position = slot_or_index_text(claim, scene);
  return claim.round.empty() ? position
                             : position + (position.empty() ? "" : ", ") + round_text(claim, scene);
}

SceneRow row_of(const Claim& claim, const Scene& scene) {
  const StepWords& words = words_for(claim, scene);
  SceneRow row{.at = claim.at,
               .from = claim.fact == Fact::split_vote ? claim.nodes : NodeSet{claim.from},
               .to = claim.to ? NodeSet{*claim.to} : NodeSet{},
               .sender = claim.sender,
               .receiver = claim.receiver,
               .name = words.name.empty() ? claim.name : std::string{words.name},
               .facts = facts_of(claim, scene),
               .remark = (claim.on_disk ? "on disk; " : "") + std::string{words.remark},
               .source = words.source,
               .round = scene.kind == Scene::Kind::operation ? claim.round : "",
               .is_late = claim.fate == Fate::late,
               .messages = claim.cost,
               .resent = std::max(claim.cost, 1U) - 1,
               .claims = {claim}};
  if (claim.fate == Fate::lost) {
    row.remark = "it has not arrived";
    row.source = {};
  } else if (claim.fact == Fact::own_copy) {
    row.remark = (claim.on_disk ? "on disk, " : "in memory, ") + std::string{words.remark};
  } else if (claim.fact == Fact::news) {
    row.remark = claim.message == Sent::accept ? "in the next accept" : "in a heartbeat";
  } else if (claim.fact == Fact::answer && claim.name == "VALUE") {
    row.name += claim.value ? " " + as_typed(*claim.value) : " …";
  } else if ((claim.fact == Fact::answer || claim.fact == Fact::gives_up) && !claim.text.empty()) {
    row.remark = escaped(claim.text);
  } else if (claim.fact == Fact::answer && claim.name == "CONFLICT" && row.remark.empty()) {
    row.remark = "the comparison has failed, so nothing has changed";
  }
  return row;
}

std::vector<SceneRow> rows_of(const Scene& scene) {
  const std::vector<Try> tries = tries_in(scene);
  std::vector<SceneRow> rows;
  for (const Claim& claim : scene.claims) {
    SceneRow row = row_of(claim, scene);
    const auto own = std::ranges::find(tries, try_of(claim, scene));
    // Name the slot, index or transaction in each row, unless the operation has a single attempt.
    if (own != tries.end() && (tries.size() > 1 || scene.kind != Scene::Kind::operation)) {
      const std::string about = scene.phase == 3 ? round_text(claim, scene)
                                                 : slot_or_index_text({.last = claim.last}, scene);
      const bool is_said = row.facts.contains(scene.phase == 3   ? "transaction "
                                              : scene.phase == 4 ? "slot "
                                                                 : "index ");
      row.facts = is_said ? row.facts : about + (row.facts.empty() ? "" : ", ") + row.facts;
      row.attempt = scene.kind == Scene::Kind::operation
                        ? static_cast<std::uint32_t>(own - tries.begin()) + 1
                        : 0;
    }
    add_row(rows, std::move(row));
  }
  return rows;
}

std::vector<SceneRow> rows_without_facts(const Scene& scene) {
  std::vector<SceneRow> rows;
  for (SceneRow& row : rows_of(scene)) {
    row.facts.clear();
    row.is_late = false;
    add_row(rows, std::move(row));
  }
  return rows;
}

std::string sentence_of(const Claim& claim) {
  const std::string who = claim.from == 0 ? "a client" : fmt::format("node {}", claim.from);
  const std::string why = claim.text.empty() ? "" : ": " + escaped(claim.text);
  switch (claim.fact) {
    case Fact::leads:
      return who + " is the leader";
    case Fact::takes_effect:
      return fmt::format("{} {} now, although its client has no OK", claim.text,
                         claim.fate == Fate::conditional ? "is executed" : "takes effect");
    case Fact::malformed:
      return fmt::format("{} gets a malformed packet{}, and {}{}", who,
                         claim.count < 2 ? "" : fmt::format(" of {} bytes", claim.count),
                         claim.from == 0 ? "ignores it" : "executes nothing of it", why);
    default:
      return who + " ignores an answer" + why;
  }
}

std::string note_of(const Step& step) {
  const std::string note{step.author == Author::server ? type_of(step).note : ""};
  return note.empty() || step.rest.empty() ? note : note + ": " + escaped(step.rest);
}

const PhaseWords& phase_words(std::uint32_t phase) {
  return all_phase_words[phase < all_phase_words.size() ? phase : 0];
}

}  // namespace kv::logs
