#include "tests/transcripts/test_player.h"

#include <charconv>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <sstream>

#include <boost/test/unit_test.hpp>

#include "common/os/flags.h"
#include "common/wire/logfmt.h"
#include "common/wire/text/line.h"
#include "tests/common/kv/replica_cluster.h"

namespace kv::test {
namespace {

constexpr Duration link_delay = std::chrono::milliseconds{1};

/// The test cluster, and the lines that say what it does.
class NarratedCluster : public ReplicaCluster {
 public:
  NarratedCluster(const Cast& cast, std::uint32_t count, const Cast::Settings& settings)
      : ReplicaCluster(
            count, [this, &cast, settings](NodeId id) { return cast.make(id, ids(), settings); },
            {.starts_at = {}, .latency = link_delay}),
        cast_(cast) {
    on_effects = [this](NodeId id, const Effects& out) { say_effects(id, out); };
    on_delivery = [this](const Mail& mail) { say_delivery(mail); };
    for (const NodeId id : ids()) {
      boot(id);
    }
  }

  void boot(NodeId id) {
    restart(id);
    tick_if_due(id);
  }
  void revive(NodeId id, const std::string& role) {
    start_role(id, role);
    tick_if_due(id);
  }

  void request(NodeId id, const Command& command) {
    if (!up(id)) {
      return say("", "node " + std::to_string(id.value) + " is down");
    }
    origins_.push_back(command.origin);
    ask(id, command);
  }

  void cut_between(NodeId one, NodeId other) {
    cut_links.insert({one, other});
    cut_links.insert({other, one});
  }
  void heal_between(NodeId one, NodeId other) {
    cut_links.erase({one, other});
    cut_links.erase({other, one});
  }
  bool repeat(NodeId from, NodeId to, const std::string& text) {
    for (auto mail = sent.rbegin(); mail != sent.rend(); ++mail) {
      if (mail->from == from && mail->to == to && describe(mail->message) == text) {
        inject(*mail);
        return true;
      }
    }
    return false;
  }

  std::string take_lines() { return std::exchange(lines_, {}); }

 private:
  void say_delivery(const Mail& mail) {
    const std::string text = mail.from == mail.to ? "" : describe(mail.message);
    if (!text.empty()) {
      say(std::to_string(mail.from.value) + ">" + std::to_string(mail.to.value), text);
    }
  }

  void say_effects(NodeId id, const Effects& out) {
    const std::string who = "node=" + std::to_string(id.value);
    for (const LogEvent& note : out.notes) {
      say(who, note.fields);
    }
    for (const Answer& answer : out.answers) {
      wire::LogFields fields;
      Bytes op;
      wire::append_origin(op, origins_.at(answer.request.value - 1));
      fields.add(wire::Event::answer).add("op", op).add("result", name_of(answer.reply.status));
      for (const auto& [key, value] :
           {std::pair{"value", answer.reply.value}, std::pair{"why", answer.reply.why}}) {
        if (!value.empty()) {
          fields.add(key, value);
        }
      }
      say(who, fields.text());
    }
  }

  std::string describe(ByteView message) const {
    return cast_.describe ? cast_.describe(message) : std::string{};
  }

  void say(const std::string& who, const std::string& what) {
    char time[32];
    std::snprintf(time, sizeof time, "%.3f ",
                  static_cast<double>(now().time_since_epoch().count()) / 1e6);
    lines_ += time + who + (who.empty() ? "" : " ") + what + "\n";
  }

  const Cast& cast_;
  std::vector<Origin> origins_;  // of the requests, in their order
  std::string lines_;
};

std::vector<std::string> words_of(const std::string& line) {
  std::istringstream stream{line};
  std::vector<std::string> words;
  for (std::string word; stream >> word;) {
    words.push_back(word);
  }
  return words;
}

std::optional<NodeId> node_of(const std::string& word) {
  NodeId id;
  const auto [end, error] = std::from_chars(word.data(), word.data() + word.size(), id.value);
  return error == std::errc{} && end == word.data() + word.size() ? std::optional{id}
                                                                  : std::nullopt;
}

/// The client's command in `put 1 k v as c.1`. Nothing if there is none.
std::optional<Command> command_of(std::vector<std::string> words) {
  Command command;
  if (words.size() > 3 && words[words.size() - 2] == "as") {
    if (!wire::parse_origin(words.back(), command.origin)) {
      return std::nullopt;
    }
    words.resize(words.size() - 2);
  }
  const std::map<std::string, std::pair<Verb, std::size_t>> verbs{
      {"get", {Verb::get, 3}},
      {"delete", {Verb::erase, 3}},
      {"put", {Verb::put, 4}},
      {"cas", {Verb::compare_and_set, 5}}};
  const auto verb = words.empty() ? verbs.end() : verbs.find(words[0]);
  if (verb == verbs.end() || words.size() != verb->second.second) {
    return std::nullopt;
  }
  command.verb = verb->second.first;
  command.key = words[2];
  command.value = words.size() > 3 ? words.back() : "";
  command.expected = words.size() > 4 ? words[3] : "";
  return command;
}

class CastCluster : public TranscriptCluster {
 public:
  explicit CastCluster(const Cast& cast) : cast_(cast) {}

  std::string take_results() override { return cluster_ ? cluster_->take_lines() : ""; }
  bool is_result(const std::string& line) const override { return std::isdigit(line.front()) != 0; }

  bool obey(const std::string& line) override {
    const std::vector<std::string> words = words_of(line);
    if (words.size() > 1 && words[0] == "nodes") {
      return begin(words);
    }
    if (cluster_ == nullptr) {
      return false;
    }
    if (words.size() == 2 && words[0] == "tick") {
      const auto time = host::read_duration(words[1]);
      cluster_->pass(time ? *time : Duration{});
      return time.has_value();
    }
    if (words.size() == 1 && words[0] == "heal") {
      cluster_->heal();
      return true;
    }
    if (const auto command = command_of(words)) {
      const auto node = node_of(words[1]);
      return node && (cluster_->request(*node, *command), true);
    }
    return obey_fault(words);
  }

 private:
  bool obey_fault(const std::vector<std::string>& words) {
    const std::string& verb = words[0];
    const auto first = words.size() > 1 ? node_of(words[1]) : std::nullopt;
    if (words.size() == 4 && words[2] == "of" && node_of(words[3])) {
      verb == "kill" ? cluster_->kill_role(*node_of(words[3]), words[1])
                     : cluster_->revive(*node_of(words[3]), words[1]);
      return verb == "kill" || verb == "revive";
    }
    if (words.size() == 2 && first) {
      verb == "crash" ? cluster_->crash(*first) : cluster_->boot(*first);
      return verb == "crash" || verb == "start";
    }
    const auto second = words.size() > 2 ? node_of(words.back()) : std::nullopt;
    if (words.size() == 3 && first && second) {
      verb == "cut" ? cluster_->cut_between(*first, *second)
                    : cluster_->heal_between(*first, *second);
      return verb == "cut" || verb == "heal";
    }
    return words.size() > 3 && first && words[2] == "to" && obey_link(words, *first);
  }

  bool obey_link(const std::vector<std::string>& words, NodeId from) {
    const auto to = node_of(words[3]);
    if (!to) {
      return false;
    }
    if (words[0] == "repeat") {
      std::string text;
      for (std::size_t i = 4; i < words.size(); ++i) {
        text += (i > 4 ? " " : "") + words[i];
      }
      return cluster_->repeat(from, *to, text);
    }
    words[0] == "hold" ? cluster_->hold(from, *to) : cluster_->release(from, *to);
    return words[0] == "hold" || words[0] == "release";
  }

  bool begin(const std::vector<std::string>& words) {
    Cast::Settings settings;
    for (std::size_t i = 2; i < words.size(); ++i) {
      const std::size_t equals = words[i].find('=');
      if (equals == std::string::npos) {
        return false;
      }
      settings[words[i].substr(0, equals)] = words[i].substr(equals + 1);
    }
    const auto count = node_of(words[1]);
    cluster_ = count ? std::make_unique<NarratedCluster>(cast_, count->value, settings) : nullptr;
    return cluster_ != nullptr;
  }

  const Cast& cast_;
  std::unique_ptr<NarratedCluster> cluster_;
};

/// The transcript with the real results.
std::string play(const std::string& transcript, TranscriptCluster& cluster) {
  std::istringstream stream{transcript};
  std::string played;
  bool expects = false;
  for (std::string line; std::getline(stream, line);) {
    if (expects && !line.empty() && cluster.is_result(line)) {
      continue;
    }
    expects = line == "----";
    played += line + "\n";
    if (expects) {
      played += cluster.take_results();
    } else if (!line.empty() && line.front() != '#' && !cluster.obey(line)) {
      played += "0.000 this is no command that can be carried out\n";
    }
  }
  return played;
}

std::string text_of_file(const std::string& file) {
  std::ifstream stream{file};
  std::stringstream text;
  text << stream.rdbuf();
  return text.str();
}

/// The first line that differs, and its neighbours.
std::string difference(const std::string& expected, const std::string& played) {
  std::istringstream one{expected};
  std::istringstream other{played};
  std::string left;
  std::string right;
  for (int line = 1;; ++line) {
    const bool more = static_cast<bool>(std::getline(one, left));
    const bool others = static_cast<bool>(std::getline(other, right));
    if (!more || !others || left != right) {
      return "line " + std::to_string(line) + "\n  expected: " + (more ? left : "(the end)") +
             "\n  it was:   " + (others ? right : "(the end)");
    }
  }
}

}  // namespace

void play_transcripts(const std::string& folder, const Cast& cast) {
  play_transcripts(folder, [&cast] { return std::make_unique<CastCluster>(cast); });
}

void play_transcripts(const std::string& folder,
                      const std::function<std::unique_ptr<TranscriptCluster>()>& make_cluster) {
  const bool write = std::getenv("QUINTET_WRITE_TRANSCRIPTS") != nullptr;
  int played = 0;
  for (const auto& entry : std::filesystem::directory_iterator{folder}) {
    const std::string file = entry.path().string();
    if (!file.ends_with(".txt")) {
      continue;
    }
    ++played;
    const std::string expected = text_of_file(file);
    const std::string came = play(expected, *make_cluster());
    if (write) {
      std::ofstream{file} << came;
    } else if (came != expected) {
      BOOST_ERROR(file << ", " << difference(expected, came));
    }
  }
  BOOST_TEST(played > 0);
}

}  // namespace kv::test
