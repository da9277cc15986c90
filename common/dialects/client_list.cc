#include "common/dialects/client_list.h"

#include <algorithm>
#include <chrono>
#include <vector>

namespace kv::dialects {

std::string Client::line(Instant now) const {
  std::string text = "id=" + std::to_string(id);
  const auto word = [&text](std::string_view field, std::string_view value) {
    text.append(" ").append(field).append("=").append(value);
  };
  const auto number = [&word](std::string_view field, auto value) {
    word(field, std::to_string(value));
  };
  const auto seconds_since = [now](Instant then) {
    return std::chrono::floor<std::chrono::seconds>(now - std::min(then, now)).count();
  };
  const std::int32_t queued = activity->queued.get();
  const std::size_t queued_bytes = activity->queued_bytes.get();
  const std::size_t input_bytes = activity->input_bytes.get();
  const std::size_t output_bytes = activity->output_bytes.get();
  const std::string_view* const command = activity->command.get();
  const std::string flags =
      std::string{activity->is_subscribed() ? "P" : ""} + (queued >= 0 ? "x" : "");

  word("addr", address);
  word("laddr", reached);
  number("fd", descriptor);
  word("name", name);
  number("age", seconds_since(activity->connected_at));
  number("idle", seconds_since(activity->input_at.get()));
  word("flags", flags.empty() ? "N" : flags);
  number("db", database);
  number("sub", activity->channels.get());
  number("psub", activity->patterns.get());
  number("ssub", 0);
  number("multi", queued);
  number("qbuf", input_bytes);
  // A connection has no buffers for arguments and no fixed one for answers, and reserves no space.
  text += " qbuf-free=0 argv-mem=0";
  number("multi-mem", queued_bytes);
  text += " rbs=0 rbp=0 obl=0";
  number("oll", output_bytes > 0 ? 1 : 0);
  number("omem", output_bytes);
  number("tot-mem", input_bytes + queued_bytes + output_bytes);
  word("events", output_bytes > 0 ? "rw" : "r");
  word("cmd", command == nullptr ? "NULL" : *command);
  text += " user=default redir=-1";
  number("resp", version);
  word("lib-name", library);
  word("lib-ver", library_version);
  return text + "\n";
}

void ClientList::set(const void* conversation, const Client& client) {
  Client copy = client;
  const MutexLock lock{mutex_};
  clients_.insert_or_assign(conversation, std::move(copy));
}

void ClientList::erase(const void* conversation) {
  const MutexLock lock{mutex_};
  clients_.erase(conversation);
}

std::string ClientList::text(const std::function<bool(const Client&)>& is_wanted, Instant now,
                             std::size_t bytes_max) const {
  const MutexLock lock{mutex_};
  std::vector<const Client*> wanted;
  for (const auto& [conversation, client] : clients_) {
    if (is_wanted(client)) {
      wanted.push_back(&client);
    }
  }
  std::ranges::sort(wanted, {}, &Client::id);
  std::string text;
  for (auto next = wanted.begin(); next != wanted.end() && text.size() <= bytes_max; ++next) {
    text += (*next)->line(now);
  }
  return text;
}

}  // namespace kv::dialects
