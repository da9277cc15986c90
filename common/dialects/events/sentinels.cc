#include "common/dialects/events/sentinels.h"

#include <algorithm>
#include <array>
#include <utility>

namespace kv::dialects {
namespace {

constexpr auto sentinel_channels = std::to_array<ByteView>(
    {"+switch-master", "+sdown", "-sdown", "+odown", "-odown", "+slave", "+sentinel",
     "+slave-reconf-done", "+replica-reconf-done", "+reset-master"});
/// Those of node-redis. The first one lacks its `+`, so that library only hears `+sdown`.
constexpr auto sentinel_patterns =
    std::to_array<ByteView>({"switch-master", "[-+]sdown", "[-+]odown"});

std::string words_of(const RespAddress& address) {
  return (address.port == 0 ? "?" : address.host) + " " + std::to_string(address.port);
}

}  // namespace

bool is_sentinel_subscription(Subscription kind, ByteView name) {
  return std::ranges::contains(sentinel_channels, name) ||
         (kind == Subscription::pattern && std::ranges::contains(sentinel_patterns, name));
}

std::optional<RespAddress> ClientVantage::address_of(const RespAddress& other) const {
  const bool is_local = reached_host.starts_with("127.") || reached_host == "::1";
  if (other.port == 0 || (other.reach == RespAddress::Reach::this_machine && !is_local)) {
    return std::nullopt;
  }
  const bool uses_reached = other.reach == RespAddress::Reach::same_host && !is_local;
  return RespAddress{.host = uses_reached ? reached_host : other.host, .port = other.port};
}

void Sentinels::set_view(SentinelView view) {
  const MutexLock lock{mutex_};
  view_ = std::move(view);
}

SentinelView Sentinels::view() const {
  const MutexLock lock{mutex_};
  return view_;
}

std::optional<RespAddress> Sentinels::pick_master(const ClientVantage& client) {
  const MutexLock lock{mutex_};
  std::vector<RespAddress> guesses;
  for (const OtherReplica& other : view_.others) {
    std::optional<RespAddress> address = client.address_of(other.address);
    if (!address || !other.takes_writes) {
      continue;
    }
    if (other.answers) {
      return address;
    }
    guesses.push_back(std::move(*address));
  }
  if (guesses.empty()) {
    return std::nullopt;
  }
  return guesses[guesses_++ % guesses.size()];
}

void Sentinels::publish(MasterSwitch change) {
  const MutexLock lock{mutex_};
  if (switches_.size() == switches_max) {
    switches_.pop_front();
  }
  switches_.push_back(std::move(change));
  ++published_;
  for (const auto& [reader, wake] : wakes_) {
    wake();
  }
}

Sentinels::Reader::Reader(Sentinels& sentinels, ClientVantage client, std::function<void()> wake)
    : sentinels_(sentinels), client_(std::move(client)) {
  const MutexLock lock{sentinels_.mutex_};
  taken_ = sentinels_.published_;
  sentinels_.wakes_.emplace(this, std::move(wake));
}

Sentinels::Reader::~Reader() {
  const MutexLock lock{sentinels_.mutex_};
  sentinels_.wakes_.erase(this);
}

std::vector<Sentinels::Reader::Message> Sentinels::Reader::take() {
  std::vector<Message> messages;
  const MutexLock lock{sentinels_.mutex_};
  const std::size_t kept = sentinels_.switches_.size();
  const std::uint64_t unread = sentinels_.published_ - std::exchange(taken_, sentinels_.published_);
  for (auto left = static_cast<std::size_t>(std::min<std::uint64_t>(unread, kept)); left > 0;
       --left) {
    const MasterSwitch& change = sentinels_.switches_[kept - left];
    const RespAddress from =
        change.from ? client_.address_of(*change.from).value_or(RespAddress{}) : client_.own;
    const std::string old = client_.service_name + " " + words_of(from);
    for (const std::optional<RespAddress>& successor : change.to) {
      if (const auto to = successor ? client_.address_of(*successor) : client_.own) {
        messages.push_back({"+sdown", "master " + old});
        messages.push_back({"+switch-master", old + " " + words_of(*to)});
        break;
      }
    }
  }
  return messages;
}

}  // namespace kv::dialects
