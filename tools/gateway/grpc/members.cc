#include "tools/gateway/grpc/members.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "common/core/utf8.h"
#include "tools/gateway/gateway.h"

namespace kv::etcd {
namespace {

constexpr std::size_t why_bytes_max = 200;

/// In one line, since it becomes a part of our answers.
std::string words_of(const grpc::Status& status) {
  std::string words{cut_utf8(status.error_message(), why_bytes_max)};
  std::ranges::replace_if(
      words, [](unsigned char letter) { return letter < ' '; }, ' ');
  return words;
}

grpc::ChannelArguments channel_arguments() {
  grpc::ChannelArguments arguments;
  arguments.SetMaxReceiveMessageSize(Members::response_bytes_max);
  arguments.SetInt(GRPC_ARG_ENABLE_RETRIES, 0);  // only the gateway knows what may be repeated
  arguments.SetInt(GRPC_ARG_ENABLE_HTTP_PROXY, 0);
  arguments.SetInt(GRPC_ARG_ENABLE_CHANNELZ, 0);
  arguments.SetInt(GRPC_ARG_INITIAL_RECONNECT_BACKOFF_MS, 100);
  arguments.SetInt(GRPC_ARG_MAX_RECONNECT_BACKOFF_MS, 500);
  // A connection to a machine that has lost its power ends. etcd allows a ping every 5 s.
  arguments.SetInt(GRPC_ARG_KEEPALIVE_TIME_MS, 10'000);
  arguments.SetInt(GRPC_ARG_KEEPALIVE_TIMEOUT_MS, 10'000);
  return arguments;
}

}  // namespace

Members::Members(CallQueue& queue, const std::vector<host::Endpoint>& addresses,
                 const std::shared_ptr<grpc::ChannelCredentials>& credentials,
                 std::function<void()> on_status)
    : queue_(queue), on_status_(std::move(on_status)) {
  for (const host::Endpoint& endpoint : addresses) {
    const std::string address = host::to_text(endpoint);
    auto channel = grpc::CreateCustomChannel("dns:///" + address, credentials, channel_arguments());
    auto stub = std::make_unique<grpc::GenericStub>(channel);
    members_.push_back({address, std::move(channel), std::move(stub)});
  }
  judge_health();
}

void Members::after(Duration delay, std::function<void()> task) {
  queue_.after(delay, std::move(task));
}

// --- their status --------------------------------------------------------------------------------

void Members::start() {
  for (Member& member : members_) {
    ask_status(member);
  }
}

void Members::ask_status(Member& member) {
  if (is_stopped_) {
    return;
  }
  const auto hear = [this, &member](const grpc::Status& status, ByteView reply) {
    member.status = (status.ok() ? decode_status(reply) : std::nullopt).value_or(MemberStatus{});
    member.cluster = status.ok() ? member.status.cluster : member.cluster;
    member.trouble = !status.ok()                ? words_of(status)
                     : member.status.leader == 0 ? "it has no leader"
                     : member.status.is_learner  ? "it is a learner"
                                                 : "";
    judge_health();
    if (!is_stopped_) {
      on_status_();
      after(status_pause, [this, &member] { ask_status(member); });
    }
  };
  queue_.call(*member.stub, "/etcdserverpb.Maintenance/Status", {}, status_timeout,
              /*needs_leader=*/false, hear);
}

/// With members of two clusters, each answer would be a guess.
void Members::judge_health() {
  const auto known = std::ranges::find_if(members_, &Member::cluster);
  const auto stranger = std::ranges::find_if(members_, [&known](const Member& member) {
    return member.cluster != 0 && member.cluster != known->cluster;
  });
  std::string why;
  if (stranger != members_.end()) {
    why = known->address + " and " + stranger->address + " belong to different etcd clusters";
  } else if (std::ranges::none_of(members_, &std::string::empty, &Member::trouble)) {
    // One that answers tells more than one that is down.
    const Member& shown = *std::ranges::max_element(
        members_, {}, [](const Member& member) { return member.status.member != 0; });
    why = "no member of etcd can serve; " + shown.address + ": " + shown.trouble;
  }
  health_.out_since = health_.why_out.empty() ? now() : health_.out_since;
  health_.why_out = std::move(why);
  health_.is_full = std::ranges::any_of(members_, [](const Member& member) {
    return member.trouble.empty() && member.status.is_full;
  });
}

/// A call on a connection that is not ready could not be told from one that was sent.
Members::Member* Members::best_member() {
  const auto rank = [](const Member& member) {
    return std::tuple{member.trouble.empty(), member.status.term,
                      member.status.member == member.status.leader};
  };
  while (health_.why_out.empty()) {
    Member& best = *std::ranges::max_element(members_, {}, rank);
    if (best.channel->GetState(/*try_to_connect=*/false) == GRPC_CHANNEL_READY) {
      return &best;
    }
    best.trouble = "its connection has ended";
    judge_health();
  }
  return nullptr;
}

// --- calls ---------------------------------------------------------------------------------------

void Members::txn(const Txn& txn, Duration timeout, Done done) {
  call("/etcdserverpb.KV/Txn", encode_txn(txn), timeout, decode_txn, std::move(done));
}

void Members::grant(std::uint64_t lease, std::uint64_t seconds, Duration timeout, Done done) {
  call(
      "/etcdserverpb.Lease/LeaseGrant", encode_grant(lease, seconds), timeout,
      [](ByteView) { return std::optional{Response{}}; }, std::move(done));
}

void Members::call(const std::string& method, const Bytes& request, Duration timeout, Decode decode,
                   Done done) {
  Member* const member = is_stopped_ ? nullptr : best_member();
  if (member == nullptr) {
    return after(
        {}, [done = std::move(done), why = is_stopped_ ? "the gateway stops" : health_.why_out] {
          done({.status = Status::unavailable, .why = why});
        });
  }
  ++calls_;
  queue_.call(
      *member->stub, method, request, timeout, /*needs_leader=*/true,
      [this, member, decode, done = std::move(done)](const grpc::Status& status, ByteView reply) {
        std::optional<Response> response =
            status.ok() ? decode(reply) : response_of_error(*member, status);
        done(response ? std::move(*response)
                      : Response{.status = Status::unknown, .why = "etcd's answer is damaged"});
      });
}

/// Only errors that etcd raises before it proposes a call, or instead of applying it, are certain.
Response Members::response_of_error(Member& member, const grpc::Status& status) {
  const std::string words = words_of(status);
  const auto says = [&words](std::string_view part) {
    return words.find(part) != std::string::npos;
  };
  if (says("lease already exists")) {
    return {};
  }
  if (says("database space exceeded")) {  // the write that exceeds the quota may still be applied
    health_.is_full = true;
    return {.status = Status::unknown, .why = why_etcd_is_full};
  }
  if (says("too many operations")) {
    return {.status = Status::bad_request,
            .why =
                "too many operations for one transaction of etcd (its --max-txn-ops): too many "
                "keys, or too large a hash or set"};
  }
  if (says("request is too large") || says("received message larger than max")) {
    return {.status = Status::bad_request,
            .why = "the request is too large for etcd (its --max-request-bytes)"};
  }
  if (says("Received message larger than max")) {  // by us; only reads have long responses
    return {.status = Status::bad_request,
            .why = "one request reads at most 16 MiB: ask for less at once"};
  }
  if (says("user name is empty")) {
    return {.status = Status::bad_request,
            .why = "etcd asks for a user, and a gateway has no login by password"};
  }
  const grpc::StatusCode code = status.error_code();
  if (code == grpc::INVALID_ARGUMENT || code == grpc::PERMISSION_DENIED ||
      code == grpc::UNAUTHENTICATED) {
    return {.status = Status::bad_request, .why = "etcd refuses it: " + words};
  }
  if (code == grpc::UNAVAILABLE) {
    member.trouble = words;  // until its next status
    judge_health();
  }
  const bool is_not_done = words == "etcdserver: no leader" || says("too many requests") ||
                           says("lease not found") || says("required revision");
  return {.status = is_not_done ? Status::unavailable : Status::unknown, .why = "etcd: " + words};
}

}  // namespace kv::etcd
