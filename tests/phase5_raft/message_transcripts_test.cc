// Transcripts that show Raft's messages, in the form of those of 2PC and Paxos.
#include <boost/test/unit_test.hpp>

#include "phase5_raft/replica/raft_replica.h"
#include "phase5_raft/requests/log_command.h"
#include "tests/transcripts/test_player.h"

namespace kv::raft {
namespace {

std::string text(std::uint64_t value) {
  return std::to_string(value);
}

std::string described_entries(ByteView entries) {
  std::string result;
  while (const auto entry = take_entry(entries)) {
    result += " " + text(entry->term.value) + ":";
    if (Entry command;
        entry->kind == EntryKind::command && read_log_command(entry->payload, command)) {
      result += std::string{name_of(command.command.verb)} + "(" + command.command.key + "=" +
                command.command.value + ")";
    } else {
      result += entry->kind == EntryKind::membership ? "members" : "no-op";
    }
  }
  return result;
}

/// Remembers which entries were acknowledged, because most answers are to heartbeats.
class Describer {
 public:
  explicit Describer(int followers) : followers_(followers) {}

  /// Empty for heartbeats, their answers, and messages about disks.
  std::string operator()(ByteView message) {
    const auto decoded = decode_message(message);
    const auto describe = [this](const auto& each) { return this->line(each); };
    return decoded ? std::visit(describe, *decoded) : "";
  }

 private:
  static std::string line(const RequestVote& ask) {
    return std::string{ask.pre ? "request_pre_vote" : "request_vote"} +
           " term=" + text(ask.term.value) + " last=" + text(ask.last_index.value);
  }
  static std::string line(const Vote& vote) {
    return std::string{vote.pre ? "pre_vote" : "vote"} + " term=" + text(vote.term.value) +
           (vote.granted ? " granted" : " refused");
  }
  static std::string line(const AppendEntries& append) {
    return append.entries.empty()
               ? ""
               : "append term=" + text(append.term.value) +
                     " previous=" + text(append.previous.value) +
                     " commit=" + text(append.commit.value) + described_entries(append.entries);
  }
  std::string line(const Appended& answer) {
    if (answer.matched && ++acknowledged_[answer.match.value] > followers_) {
      return "";
    }
    return std::string{answer.matched ? "appended" : "mismatch"} +
           " term=" + text(answer.term.value) + " match=" + text(answer.match.value);
  }
  static std::string line(const Forward&) { return "forward"; }
  static std::string line(const Forwarded&) { return "forwarded"; }
  static std::string line(const ReadQuery&) { return "read_query"; }
  static std::string line(const ReadGrant& grant) {
    return "read_grant index=" + text(grant.index.value);
  }
  static std::string line(const auto&) { return ""; }

  const int followers_;
  std::map<std::uint64_t, int> acknowledged_;
};

std::unique_ptr<Replica> make(NodeId self, const std::vector<NodeId>& nodes,
                              const test::Cast::Settings&) {
  RaftReplicaOptions replica_options;
  replica_options.seed = self.value;
  replica_options.log_level = Level::debug;
  return std::make_unique<RaftReplica>(self, nodes, replica_options);
}

}  // namespace

BOOST_AUTO_TEST_SUITE(phase5_message_transcripts)

BOOST_AUTO_TEST_CASE(every_transcript_is_what_happens) {
  test::play_transcripts("tests/transcripts/raft/messages",
                         {.make = make, .describe = Describer{2}});
}

BOOST_AUTO_TEST_SUITE_END()

}  // namespace kv::raft
