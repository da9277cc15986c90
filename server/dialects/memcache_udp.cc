#include "server/dialects/memcache_udp.h"

#include <cerrno>
#include <utility>

#include "common/core/check.h"

namespace kv::server {
namespace {

constexpr std::size_t header_bytes = 8;
constexpr std::size_t input_bytes_max = 64 * 1024;

std::uint16_t two_bytes_at(ByteView bytes, std::size_t at) {
  return static_cast<std::uint16_t>(static_cast<std::uint8_t>(bytes[at]) << 8 |
                                    static_cast<std::uint8_t>(bytes[at + 1]));
}

void append_two_bytes(Bytes& out, std::size_t number) {
  out.push_back(static_cast<char>(number >> 8));
  out.push_back(static_cast<char>(number));
}

}  // namespace

/// The conversation of one datagram.
class MemcacheUdp::Exchange final : public dialects::Owner {
 public:
  Exchange(MemcacheUdp& its_owner, std::uint16_t its_number)
      : owner(its_owner), number(its_number), conversation(its_owner.dialects_.server) {}

  /// Executes requests until one must wait. After its answer, call it again without a text.
  void feed(ByteView text) {
    conversation.end_input();
    conversation.feed(text, answer, *this);
    if (!has_output_space()) {
      conversation.close_input();  // the client gets only an error
    }
    if (done()) {
      writes.on_quiet();
    }
  }
  bool done() const { return conversation.quiet(); }

  dialects::Runner& runner() override { return owner.dialects_.runner; }
  Service::Done later() override {
    return [this](const Reply& reply) { owner.late_.put({.exchange = this, .reply = reply}); };
  }
  bool may_continue() override {
    owner.context_.counters.commands.add(has_output_space() ? 1 : 0);
    return has_output_space();
  }
  bool has_output_space() override { return answer.size() <= answer_bytes_max; }
  void malformed(std::size_t) override { owner.context_.counters.malformed.add(); }
  void write_begins(Verb verb, ByteView key) override { writes.write_begins(verb, key); }
  void outcome_is_unknown() override { writes.write_is_unknown(); }

  MemcacheUdp& owner;
  const std::uint16_t number;
  dialects::MemcacheConversation conversation;
  DialectLog::Client writes{owner.dialects_.log};
  Bytes answer;
  sockaddr_in6 from{};  // or a sockaddr_in, which is shorter
  socklen_t from_bytes = 0;
  host::DatagramSource local;
};

MemcacheUdp::MemcacheUdp(sockets::LoopContext& context, host::Descriptor socket,
                         DialectContext& dialects)
    : context_(context),
      socket_(std::move(socket)),
      dialects_(dialects),
      input_(std::make_unique_for_overwrite<char[]>(input_bytes_max)),
      late_(*context.loop, [this](Late& late) {
        late.exchange->conversation.answer(late.reply, late.exchange->answer, *late.exchange);
        late.exchange->feed({});
        context_.loop->again(*this);
      }) {
  event_ = context.loop->watch<&MemcacheUdp::again>(socket_, *this);
}

MemcacheUdp::~MemcacheUdp() {
  drained_ = nullptr;
  for (Exchange& exchange : exchanges_) {
    exchange.conversation.close_input();
  }
  late_.deliver();
  for (const Exchange& exchange : exchanges_) {
    check(exchange.conversation.unanswered() == 0);
  }
}

void MemcacheUdp::drain(std::function<void()> done) {
  drained_ = std::move(done);
  context_.loop->again(*this);
}

void MemcacheUdp::again() {
  bool has_more = event_ != nullptr;
  for (int i = 0; i < datagrams_per_turn && has_more; ++i) {
    has_more = receive();
  }
  send_finished();
  if (!drained_) {
    return;
  }
  if (has_more && ++last_turns_ < last_turns_max) {
    return context_.loop->again(*this);
  }
  event_.reset();  // the loop may end before a later request has its answer
  if (exchanges_.empty()) {
    std::exchange(drained_, nullptr)();
  }
}

/// Reads one datagram. Returns whether more may wait.
bool MemcacheUdp::receive() {
  iovec buffer{.iov_base = input_.get(), .iov_len = input_bytes_max};
  host::ControlBuffer control;
  sockaddr_in6 from{};
  msghdr header{.msg_name = &from,
                .msg_namelen = sizeof from,
                .msg_iov = &buffer,
                .msg_iovlen = 1,
                .msg_control = &control,
                .msg_controllen = sizeof control};
  const ssize_t got = ::recvmsg(socket_.number(), &header, MSG_DONTWAIT);
  if (got < 0) {
    return errno == EINTR;
  }
  context_.counters.datagrams_in.add();
  const ByteView datagram{input_.get(), static_cast<std::size_t>(got)};
  if (datagram.size() <= header_bytes || exchanges_.size() == in_flight_max) {
    return true;
  }
  Exchange& exchange = exchanges_.emplace_back(*this, two_bytes_at(datagram, 0));
  exchange.from = from;
  exchange.from_bytes = header.msg_namelen;
  exchange.local = host::source_of_answer(header);
  if (two_bytes_at(datagram, 4) != 1) {
    exchange.answer = "SERVER_ERROR multi-packet request not supported\r\n";
  } else {
    exchange.feed(datagram.substr(header_bytes));
  }
  return true;
}

void MemcacheUdp::send_finished() {
  for (auto next = exchanges_.begin(); next != exchanges_.end();) {
    if (next->done()) {
      send(*next);
      next = exchanges_.erase(next);
    } else {
      ++next;
    }
  }
}

void MemcacheUdp::send(const Exchange& exchange) {
  constexpr ByteView too_long = "SERVER_ERROR response too long for UDP\r\n";
  const ByteView answer = exchange.answer.size() > answer_bytes_max ? too_long : exchange.answer;
  constexpr std::size_t chunk_bytes = datagram_bytes_max - header_bytes;
  const std::size_t chunks = (answer.size() + chunk_bytes - 1) / chunk_bytes;
  for (std::size_t i = 0; i < chunks; ++i) {
    Bytes datagram;
    append_two_bytes(datagram, exchange.number);
    append_two_bytes(datagram, i);
    append_two_bytes(datagram, chunks);
    append_two_bytes(datagram, 0);
    datagram += answer.substr(i * chunk_bytes, chunk_bytes);
    iovec buffer{.iov_base = datagram.data(), .iov_len = datagram.size()};
    sockaddr_in6 to = exchange.from;
    msghdr header{
        .msg_name = &to, .msg_namelen = exchange.from_bytes, .msg_iov = &buffer, .msg_iovlen = 1};
    host::ControlBuffer control;
    if (host::brings_destinations(socket_.number())) {
      host::send_from(exchange.local, header, control);
    }
    // UDP may lose any datagram, so we drop what the kernel does not take. The client will retry.
    if (::sendmsg(socket_.number(), &header, MSG_DONTWAIT) < 0) {
      context_.counters.answers_unsendable.add();
      return;
    }
    context_.counters.datagrams_out.add();
  }
}

}  // namespace kv::server
