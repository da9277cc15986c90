#include "tools/load/load_workload.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <random>
#include <utility>

#include "common/core/check.h"
#include "common/kv/session_expiry.h"
#include "common/wire/text/line.h"

namespace kv::load {
namespace {

constexpr std::size_t script_requests_min = 256;
constexpr std::size_t script_requests_few = 16 * 1024;
constexpr std::size_t script_requests_max = 128 * 1024;
constexpr std::size_t script_bytes_max = 64 * 1024 * 1024;

/// Enough requests that every key probably appears, but few enough for the caches.
std::size_t script_requests(const Mix& mix) {
  const std::size_t wanted =
      std::clamp<std::size_t>(2 * mix.keys, script_requests_few, script_requests_max);
  const std::size_t fitting = script_bytes_max / (mix.value_bytes + Workload::key_bytes);
  return std::max(script_requests_min, std::min(wanted, fitting));
}

}  // namespace

void Exchange::clear() {
  requests.clear();
  answers.clear();
  request_ends.clear();
  answer_ends.clear();
}

void Exchange::end_one() {
  request_ends.push_back(requests.size());
  answer_ends.push_back(answers.size());
}

namespace {

ByteView slice(const Bytes& bytes, const std::vector<std::size_t>& ends, std::size_t first,
               std::size_t count) {
  const std::size_t begin = first == 0 ? 0 : ends[first - 1];
  const std::size_t end = first + count == 0 ? 0 : ends[first + count - 1];
  return ByteView{bytes}.substr(begin, end - begin);
}

}  // namespace

ByteView Batch::request(std::size_t i) const {
  return slice(exchange->requests, exchange->request_ends, first + i, 1);
}

ByteView Batch::answer(std::size_t i) const {
  return slice(exchange->answers, exchange->answer_ends, first + i, 1);
}

ByteView Batch::requests() const {
  return slice(exchange->requests, exchange->request_ends, first, count);
}

ByteView Batch::answers() const {
  return slice(exchange->answers, exchange->answer_ends, first, count);
}

void ClientState::record_wrong_answer(ByteView answer) {
  wire::LineAnswer read;
  expired |= wire::parse_line_answer(answer.substr(0, answer.find_first_of("\r\n")), read) &&
             is_session_expired(read.reply);
}

Workload::Workload(const Mix& mix)
    : mix_(mix),
      run_(fmt::format("{:08x}", std::random_device{}())),
      noise_(mix.value_bytes + 4096, ' ') {
  check(mix.keys > 0 && mix.gets_percent <= 100);
  Random random{mix.seed};
  constexpr std::string_view alphabet = "abcdefghijklmnopqrstuvwxyz0123456789";
  for (char& byte : noise_) {
    byte = alphabet[random.below(alphabet.size())];
  }
  const std::size_t wanted = script_requests(mix);
  const KeyDraw keys{mix.keys, mix.skew};
  while (script_.count() < wanted) {
    const bool gets = random.below(100) < mix.gets_percent;
    append(script_, keys.draw(random), gets);
  }
}

ClientState Workload::client(std::uint64_t index) {
  ClientState client;
  client.id = run_ + "-" + std::to_string(index);
  client.next = (index * 7919) %
                script_.count();  // so that clients don't send the same requests at the same time
  return client;
}

Batch Workload::draw(ClientState& client, std::size_t count) const {
  check(count > 0 && count <= drawable(client));
  const Batch batch{&script_, client.next, count};
  client.next = (client.next + count) % script_.count();
  return is_made_for_each() ? mark(client, batch) : batch;
}

Batch Workload::fill(ClientState& client, std::uint64_t first, std::size_t count) const {
  client.scratch.clear();
  for (std::size_t i = 0; i < count; ++i) {
    if (is_made_for_each()) {
      begin_marked(client);
    }
    append(client.scratch, first + i, /*get=*/false);
  }
  return {&client.scratch, 0, count};
}

std::string Workload::key(std::uint64_t number) {
  std::string digits = std::to_string(number);
  digits.insert(0, key_bytes - 4 - std::min(key_bytes - 4, digits.size()), '0');
  return "key:" + digits;
}

ByteView Workload::value(std::uint64_t number) const {
  return ByteView{noise_}.substr((number * 0x9e3779b97f4a7c15 >> 32) % 4096, mix_.value_bytes);
}

void Workload::append(Exchange& out, std::uint64_t number, bool get) const {
  const std::string name = key(number);
  const Item item{name, value(number)};
  get ? append_get(mix_.dialect, item, out.requests, out.answers)
      : append_put(mix_.dialect, item, out.requests, out.answers);
  out.end_one();
}

/// Begins a request and its answer with the unique ID.
void Workload::begin_marked(ClientState& client) const {
  const std::uint64_t sequence = ++client.sequence;
  if (mix_.dialect == Dialect::memcache) {
    append_memcache_header(client.scratch.requests, static_cast<std::uint16_t>(sequence));
    append_memcache_header(client.scratch.answers, static_cast<std::uint16_t>(sequence));
    return;
  }
  if (std::exchange(client.expired, false)) [[unlikely]] {
    client.id = client.id.substr(0, client.id.find('_')) + "_" + std::to_string(++client.sessions);
  }
  std::array<char, 2 * origin_part_bytes_max> text;  // a string would allocate for each request
  check(client.id.size() <= origin_part_bytes_max);
  text[0] = '@';
  char* end = std::ranges::copy(client.id, text.data() + 1).out;
  *end++ = '.';
  end = std::to_chars(end, &text.back(), sequence).ptr;
  *end++ = ' ';
  const ByteView id{text.data(), end};
  client.scratch.requests += id;
  client.scratch.answers += id;
}

/// A server needs only about 1,000 instructions for a request, so each call here counts.
[[gnu::flatten]] Batch Workload::mark(ClientState& client, const Batch& plain) const {
  client.scratch.clear();
  for (std::size_t i = 0; i < plain.count; ++i) {
    begin_marked(client);
    client.scratch.requests += plain.request(i);
    client.scratch.answers += plain.answer(i);
    client.scratch.end_one();
  }
  return {&client.scratch, 0, plain.count};
}

}  // namespace kv::load
