#include "phase3_2pc/requests/outcomes.h"

#include <algorithm>

#include "common/core/check.h"
#include "common/core/hash.h"
#include "common/core/transformed.h"
#include "common/store/sessions.h"
#include "common/wire/fields.h"

namespace kv::two_phase {
namespace {

constexpr std::size_t client_bytes_max = 2 * origin_part_bytes_max + 1;
/// The number to keep at the limit: an eighth is dropped, so that this is not necessary for every
/// operation.
constexpr std::size_t left_of(std::size_t bound) {
  return bound - std::max<std::size_t>(1, bound / 8);
}

std::uint64_t name_hash(std::string_view name) {
  return hash_of(name, 0x666f72676f747465);
}

bool refuse(Reply& reply, Status status, const char* why) {
  reply = {.status = status, .why = why};
  return true;
}

}  // namespace

bool Outcomes::refuses(const Command& command, Reply& reply) const {
  const Origin& origin = command.origin;
  check(!origin.client.empty() && changes_something(command.verb));
  if (origin.client.size() > client_bytes_max) {
    return refuse(reply, Status::bad_request, "the ID is too long");
  }
  const Table& table = table_of(origin);
  const auto found = table.clients.find(origin.client);
  if (found == table.clients.end()) {
    if (table.forgotten.empty() || !table.forgotten.contains(name_hash(origin.client))) {
      return false;
    }
    reply = Reply::failure(Status::unknown, FailureReason::session_expired);
    return true;
  }
  const Client& client = found->second;
  if (origin.sequence < client.floor) {
    return refuse(reply, Status::unknown, "its outcome is no longer kept");
  }
  const auto saved =
      std::ranges::lower_bound(client.replies, origin.sequence, {}, &Saved::sequence);
  if (saved == client.replies.end() || saved->sequence != origin.sequence) {
    return false;
  }
  if (saved->fingerprint != fingerprint_of(command)) {
    return refuse(reply, Status::bad_request, "the ID was another operation's before");
  }
  reply = {.status = saved->outcome, .revision = saved->revision};
  return true;
}

void Outcomes::save(const Origin& origin, std::uint32_t fingerprint, Status outcome,
                    std::uint64_t clock, Revision revision) {
  Table& table = origin.sequence == 0 ? single_ : numbered_;
  Client& client = client_of(table, origin);
  client.last_used = std::max(client.last_used, clock);
  raise_floor(table, client, std::min(origin.first_outstanding, origin.sequence));
  if (origin.sequence < client.floor) {
    return;  // the outcome is below the floor, so a retry is refused anyway
  }
  const auto at = std::ranges::lower_bound(client.replies, origin.sequence, {}, &Saved::sequence);
  if (at != client.replies.end() && at->sequence == origin.sequence) {
    return;  // the client used an ID twice, for different keys: either outcome is right
  }
  client.replies.insert(at, {origin.sequence, fingerprint, outcome, revision});
  ++table.replies;
  if (client.replies.size() > bounds_.replies_max) {
    raise_floor(table, client, client.replies.front().sequence + 1);
  }
  if (table.replies > bounds_.replies_in_all_max) {
    forget_idle(table, bounds_.clients_max, left_of(bounds_.replies_in_all_max));
  }
}

Outcomes::Client& Outcomes::client_of(Table& table, const Origin& origin) {
  const auto found = table.clients.find(origin.client);
  if (found != table.clients.end()) {
    return found->second;
  }
  if (table.clients.size() >= bounds_.clients_max) {
    forget_idle(table, left_of(bounds_.clients_max), bounds_.replies_in_all_max);
  }
  Client& client = table.clients[origin.client];
  client.name = origin.client;
  const std::uint64_t hash = name_hash(origin.client);
  if (const auto past = table.forgotten.find(hash); past != table.forgotten.end()) {
    // A higher sequence may have been committed before this one, and its outcome is gone.
    client.floor = std::max(origin.sequence, past->second);
    table.forgotten.erase(past);
    std::erase(table.forgotten_in_order, hash);
  }
  return client;
}

/// Forgets clients in the order of their last use, and then of their names. The order of the table
/// would differ between replicas.
void Outcomes::forget_idle(Table& table, std::size_t clients_left, std::size_t replies_left) {
  auto all = transformed(table.clients, [](const auto& entry) { return &entry.second; });
  const auto used_later = [](const Client* one, const Client* other) {
    return std::tie(one->last_used, one->name) > std::tie(other->last_used, other->name);
  };
  std::ranges::make_heap(all, used_later);
  while (table.clients.size() > clients_left || table.replies > replies_left) {
    std::ranges::pop_heap(all, used_later);
    const Client& idle = *all.back();
    const std::string name = idle.name;
    table.replies -= idle.replies.size();
    all.pop_back();
    forget(table, name_hash(name),
           idle.replies.empty() ? idle.floor : idle.replies.back().sequence + 1);
    table.clients.erase(name);
  }
}

void Outcomes::forget(Table& table, std::uint64_t hash, std::uint64_t floor) {
  if (table.forgotten_in_order.size() == bounds_.forgotten_max) {
    table.forgotten.erase(table.forgotten_in_order.front());
    table.forgotten_in_order.pop_front();
  }
  table.forgotten_in_order.push_back(hash);
  table.forgotten[hash] = floor;
}

void Outcomes::raise_floor(Table& table, Client& client, std::uint64_t floor) {
  if (floor > client.floor) {
    client.floor = floor;
    const auto kept = std::ranges::lower_bound(client.replies, floor, {}, &Saved::sequence);
    table.replies -= static_cast<std::size_t>(kept - client.replies.begin());
    client.replies.erase(client.replies.begin(), kept);
  }
}

std::uint64_t Outcomes::checksum() const {
  std::uint64_t sum = 0;
  for (const Table* table : {&numbered_, &single_}) {
    for (const auto& [name, client] : table->clients) {
      Client bare = client;
      bare.last_used = 0;
      sum += hash_of(wire::encode(bare));
    }
  }
  return sum;
}

struct Outcomes::Snapshot {
  std::vector<Client> numbered;
  std::vector<Client> single;
  std::vector<std::uint64_t> numbered_forgotten;
  std::vector<std::uint64_t> single_forgotten;
  std::vector<std::uint64_t> floors;  // of numbered_forgotten; empty in older snapshots

  static void fields(auto& self, auto& visit) {
    visit("numbered", self.numbered);
    visit("single", self.single);
    visit("numbered_forgotten", self.numbered_forgotten);
    visit("single_forgotten", self.single_forgotten);
    visit("floors", self.floors);
  }
};

void Outcomes::encode_to(Bytes& out) const {
  Snapshot snapshot;
  const auto list = [](const Table& table, std::vector<Client>& clients,
                       std::vector<std::uint64_t>& forgotten) {
    for (const auto& [name, client] : table.clients) {
      clients.push_back(client);
    }
    std::ranges::sort(clients, {}, &Client::name);
    forgotten.assign(table.forgotten_in_order.begin(), table.forgotten_in_order.end());
  };
  list(numbered_, snapshot.numbered, snapshot.numbered_forgotten);
  list(single_, snapshot.single, snapshot.single_forgotten);
  for (const std::uint64_t hash : snapshot.numbered_forgotten) {
    const auto past = numbered_.forgotten.find(hash);
    snapshot.floors.push_back(past == numbered_.forgotten.end() ? 0 : past->second);
  }
  wire::encode_to(snapshot, out);
}

bool Outcomes::decode(ByteView bytes) {
  clear();
  auto snapshot = wire::decode<Snapshot>(bytes);
  if (!snapshot) {
    return false;
  }
  const auto take = [this](Table& table, std::vector<Client>& clients,
                           const std::vector<std::uint64_t>& forgotten,
                           const std::vector<std::uint64_t>& floors) {
    for (Client& client : clients) {
      std::string name = client.name;
      table.replies += client.replies.size();
      table.clients.emplace(std::move(name), std::move(client));
    }
    for (std::size_t i = 0; i < forgotten.size(); ++i) {
      forget(table, forgotten[i], i < floors.size() ? floors[i] : 0);
    }
  };
  take(numbered_, snapshot->numbered, snapshot->numbered_forgotten, snapshot->floors);
  take(single_, snapshot->single, snapshot->single_forgotten, {});
  return true;
}

std::uint64_t Outcomes::encoded_bytes() const {
  constexpr std::uint64_t client_bytes = 64;
  constexpr std::uint64_t reply_bytes = 20;
  constexpr std::uint64_t forgotten_bytes = 14;
  return clients() * client_bytes + (numbered_.replies + single_.replies) * reply_bytes +
         (numbered_.forgotten.size() + single_.forgotten.size()) * forgotten_bytes;
}

void Outcomes::clear() {
  numbered_ = {};
  single_ = {};
}

}  // namespace kv::two_phase
