// The commands of tests/transcripts/raft/*.txt. They choose who wins an election and when messages
// arrive. The results are the replicas' log lines, and the answers to requests.
#include <memory>
#include <sstream>

#include <boost/test/unit_test.hpp>

#include "tests/phase5_raft/raft_group.h"
#include "tests/transcripts/test_player.h"

namespace kv::raft {
namespace {

class SteppedRaftGroup : public test::TranscriptCluster {
 public:
  bool is_result(const std::string&) const override { return true; }

  bool obey(const std::string& line) override {
    std::istringstream words{line};
    std::string verb;
    words >> verb;
    if (verb == "nodes") {
      words >> count_;
      group_ = std::make_unique<RaftGroup>(count_);
      group_->notes().clear();
    } else if (group_ == nullptr) {
      return false;
    } else if (verb == "run") {
      std::int64_t ms = 0;
      words >> ms;
      group_->run(std::chrono::milliseconds{ms});
    } else if (verb == "deliver") {
      group_->settle();
    } else if (verb == "heal") {
      group_->heal();
    } else if (verb == "drop") {
      group_->drop_mail();
    } else if (verb == "logs") {
      show_logs();
    } else {
      std::uint32_t node = 0;
      words >> node;
      return obey_on(verb, node, words);
    }
    return true;
  }

  std::string take_results() override {
    std::string text;
    for (const NotedLine& line : group_->notes()) {
      text += "node=" + std::to_string(line.node.value) + " " + line.fields + "\n";
    }
    group_->notes().clear();
    std::erase_if(open_, [&](const Open& each) {
      const Reply* reply = group_->answer(each.request);
      if (reply == nullptr) {
        return false;
      }
      text += each.what + " -> " + std::string{name_of(reply->status)} +
              (reply->value.empty() ? "" : " " + reply->value) +
              (reply->why.empty() ? "" : ": " + reply->why) + "\n";
      return true;
    });
    for (const Open& each : open_) {
      text += each.what + " -> waits\n";
    }
    return text + std::exchange(shown_, {});
  }

 private:
  bool obey_on(const std::string& verb, std::uint32_t node, std::istringstream& words) {
    std::string key;
    std::string value;
    if (verb == "timeout") {
      group_->timeout(node);
    } else if (verb == "leader") {
      BOOST_TEST(group_->make_leader(node));
    } else if (verb == "win") {
      BOOST_TEST(group_->win(node));
      group_->drop_mail();
    } else if (verb == "cut") {
      group_->cut(node);
    } else if (verb == "unlink") {
      std::uint32_t other = 0;
      words >> other;
      group_->cut(node, other);
      group_->cut(other, node);
    } else if (verb == "crash") {
      group_->crash(node);
      std::erase_if(open_, [node](const Open& each) { return each.node == node; });
    } else if (verb == "start") {
      group_->start(node);
    } else if (verb == "hang") {
      group_->hang_disk(node);
    } else if (verb == "mend") {
      group_->mend_disk(node);
    } else if (verb == "put") {
      words >> key >> value;
      open_.push_back({group_->put(node, key, value), node, "put " + key + " " + value});
    } else if (verb == "get") {
      words >> key;
      open_.push_back({group_->get(node, key), node, "get " + key});
    } else if (verb == "change") {
      change(node, words);
    } else if (verb == "transfer") {
      std::uint32_t to = 0;
      words >> to;
      group_->step(node, [to](RaftReplica& replica, Instant now, Effects& out) {
        BOOST_TEST(replica.raft_store()->raft().transfer(now, {to}, out).has_value());
      });
    } else {
      return false;
    }
    return true;
  }

  /// change NODE VOTER… [learners NODE…]
  void change(std::uint32_t node, std::istringstream& words) {
    Membership next;
    std::vector<NodeId>* list = &next.voters;
    for (std::string word; words >> word;) {
      if (word == "learners") {
        list = &next.learners;
      } else {
        list->push_back({static_cast<std::uint32_t>(std::stoul(word))});
      }
    }
    group_->step(node, [&](RaftReplica& replica, Instant now, Effects& out) {
      const Result<> begun = replica.raft_store()->raft().change_membership(now, next, out);
      shown_ += begun ? "" : "refused: " + begun.error().message + "\n";
    });
  }

  void show_logs() {
    for (std::uint32_t node = 1; node <= count_; ++node) {
      shown_ += "node=" + std::to_string(node) +
                (group_->up(node) ? " commit=" + std::to_string(group_->raft(node).commit().value) +
                                        " terms: " + group_->terms(node)
                                  : " is down") +
                "\n";
    }
  }

  std::unique_ptr<RaftGroup> group_;
  std::uint32_t count_ = 0;
  struct Open {
    RequestId request;
    std::uint32_t node;
    std::string what;
  };
  std::vector<Open> open_;
  std::string shown_;
};

}  // namespace

BOOST_AUTO_TEST_SUITE(phase5_transcripts)

BOOST_AUTO_TEST_CASE(every_transcript_is_what_happens) {
  test::play_transcripts("tests/transcripts/raft",
                         [] { return std::make_unique<SteppedRaftGroup>(); });
}

BOOST_AUTO_TEST_SUITE_END()

}  // namespace kv::raft
