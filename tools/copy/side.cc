#include "tools/copy/side.h"

#include <algorithm>
#include <thread>
#include <utility>

#include "common/core/number_text.h"
#include "common/os/clock.h"
#include "tools/copy/safe_text.h"

namespace kv::copy {
namespace {

ByteView error_word(const RespAnswer& answer) {
  return answer.is_error() ? ByteView{answer.text}.substr(0, answer.text.find(' ')) : "";
}

bool is_transient(const RespAnswer& answer) {
  const ByteView word = error_word(answer);
  return word == "CLUSTERDOWN" || word == "TRYAGAIN" || word == "UNKNOWN" || word == "LOADING" ||
         word == "BUSY" || word == "MASTERDOWN";
}

bool is_refusal(const RespAnswer& answer) {
  const ByteView word = error_word(answer);
  return answer.is_error() && word != "ERR" && word != "WRONGTYPE" && word != "EXECABORT";
}

std::int64_t run_ms() {
  return std::chrono::duration_cast<std::chrono::milliseconds>(host::run_now().time_since_epoch())
      .count();
}

}  // namespace

ServerInfo::ServerInfo(ByteView text) {
  while (!text.empty()) {
    const ByteView line = text.substr(0, text.find("\r\n"));
    text.remove_prefix(std::min(line.size() + 2, text.size()));
    if (const std::size_t colon = line.find(':'); colon != line.npos) {
      fields_.emplace(line.substr(0, colon), line.substr(colon + 1));
    }
  }
}

std::string ServerInfo::text(ByteView name) const {
  const auto found = fields_.find(name);
  return found == fields_.end() ? "" : found->second;
}

std::uint64_t ServerInfo::number(ByteView name) const {
  return wire::integer_of<std::uint64_t>(text(name)).value_or(0);
}

std::vector<std::uint32_t> ServerInfo::databases() const {
  std::vector<std::uint32_t> numbers;
  for (const auto& [name, value] : fields_) {
    if (!name.starts_with("db")) {
      continue;
    }
    if (const auto number = wire::integer_of<std::uint32_t>(ByteView{name}.substr(2))) {
      numbers.push_back(*number);
    }
  }
  return numbers;
}

Side::Side(Options options) : options_(std::move(options)), connection_(options_.timeout) {}

Result<> Side::open() {
  const bool guards_password = !options_.url.password.empty() && !options_.insecure;
  if (const auto opened = connection_.open(options_.url.endpoint, options_.tls, guards_password);
      !opened) {
    return failure(opened.error().message);
  }
  if (auto entered = log_in(); !entered) {
    return entered;
  }
  auto info = ask_info();
  if (!info) {
    return info.error();
  }
  info_ = std::move(*info);
  if (info_.number("cluster_enabled") != 0) {
    return failure(
        "is a node of a Redis Cluster, which has only a part of the keys. A cluster is "
        "not supported");
  }
  if (info_.text("redis_mode") == "sentinel" || info_.text("server_mode") == "sentinel") {
    return failure("is a Sentinel, which has no keys: give the address of its master");
  }
  if (auto learned = learn_commands_and_clock(); !learned) {
    return learned;
  }
  // That has waited for a server that was loading. Only now does INFO list all its databases.
  if (info_.number("loading") != 0) {
    if (info = ask_info(); !info) {
      return info.error();
    }
    info_ = std::move(*info);
  }
  return {};
}

Result<> Side::log_in() {
  const RedisUrl& url = options_.url;
  Requests first;
  if (url.password.empty()) {
    first.add({"PING"});
  } else if (url.user.empty()) {
    first.add({"AUTH", url.password});
  } else {
    first.add({"AUTH", url.user, url.password});
  }
  const auto answers = connection_.exchange(first);
  if (!answers) {
    return failure(answers.error().message + ". Is that its Redis port, " +
                   (url.has_tls ? "with TLS?" : "without TLS? For TLS, write rediss://"));
  }
  const RespAnswer& answer = answers->front();
  const bool needs_none =
      answer.text.contains("without any password") || answer.text.contains("no password is set");
  if (!answer.is_error() || needs_none || is_transient(answer)) {
    return {};
  }
  if (url.password.empty() || answer.is_error("DENIED") || answer.is_error("ERR max number")) {
    return refusal(answer);
  }
  // Not in the server's words: they may repeat the password.
  return failure("refuses the password or the user: check " + options_.password_flag);
}

Result<> Side::learn_commands_and_clock() {
  const auto known = ask(Requests{}
                             .add({"PEXPIRETIME", "quintet-copy:probe"})
                             .add({"HPTTL", "quintet-copy:probe", "FIELDS", "1", "field"}));
  if (!known) {
    return known.error();
  }
  has_expiry_times_ = !known->front().is_error();
  has_field_expiry_ = !known->back().is_error("ERR unknown command");

  const std::int64_t asked_ms = run_ms();
  const auto time = ask_for(RespAnswer::Kind::array, {"TIME"});
  if (!time) {
    return time.error();
  }
  const RespAnswers& parts = time->elements;
  const auto seconds = wire::integer_of<std::uint32_t>(parts.size() == 2 ? parts[0].text : "");
  const auto micros = wire::integer_of<std::uint32_t>(parts.size() == 2 ? parts[1].text : "");
  if (!seconds || !micros) {
    return unexpected("TIME", *time);
  }
  clock_error_ms_ = run_ms() - asked_ms;
  clock_ahead_ms_ = std::int64_t{*seconds} * 1000 + *micros / 1000 - run_ms();
  return {};
}

std::int64_t Side::now_ms() const {
  return run_ms() + clock_ahead_ms_;
}

Result<RespAnswers> Side::ask(const Requests& requests) {
  for (const Instant deadline = host::run_now() + options_.timeout;;) {
    auto answers = connection_.exchange(requests);
    if (!answers) {
      return failure(answers.error().message);
    }
    const auto refused = std::ranges::find_if(*answers, is_refusal);
    if (refused == answers->end()) {
      return answers;
    }
    if (!is_transient(*refused) || host::run_now() >= deadline) {
      return refusal(*refused);
    }
    std::this_thread::sleep_for(retry_pause);
  }
}

Result<RespAnswer> Side::ask_for(RespAnswer::Kind kind, std::initializer_list<ByteView> words) {
  auto answers = ask(Requests{}.add(words));
  if (!answers) {
    return answers.error();
  }
  if (answers->front().kind != kind) {
    return unexpected(*words.begin(), answers->front());
  }
  return std::move(answers->front());
}

Result<ServerInfo> Side::ask_info() {
  const auto answer = ask_for(RespAnswer::Kind::bulk, {"INFO"});
  if (!answer) {
    return answer.error();
  }
  return ServerInfo{answer->text};
}

Result<bool> Side::select(std::uint32_t database) {
  const auto answers = ask(Requests{}.add({"SELECT", std::to_string(database)}));
  if (!answers) {
    return answers.error();
  }
  const RespAnswer& answer = answers->front();
  if (answer.is_error() && !answer.text.contains("out of range")) {
    return unexpected("SELECT", answer);
  }
  return !answer.is_error();
}

Error Side::failure(const std::string& what) const {
  return {"the " + options_.role + " " + host::to_text(options_.url.endpoint) + " " + what};
}

Error Side::unexpected(ByteView command, const RespAnswer& answer) const {
  return failure("answers " + std::string{command} +
                 (answer.is_error() ? " with " + safe_text(answer.text) : " in an unknown form"));
}

Error Side::refusal(const RespAnswer& answer) const {
  if (answer.is_error("NOAUTH")) {
    return failure("needs a password: give " + options_.password_flag);
  }
  if (answer.is_error("OOM")) {
    return {failure("is full: " + safe_text(answer.text)).message,
            std::make_error_code(std::errc::no_space_on_device)};
  }
  return failure("refuses: " + safe_text(answer.text));
}

}  // namespace kv::copy
