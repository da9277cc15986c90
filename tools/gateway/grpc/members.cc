#include "tools/gateway/grpc/members.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "common/core/check.h"
#include "common/core/transformed.h"
#include "common/core/utf8.h"
#include "tools/gateway/gateway.h"
#include "tools/gateway/quota.h"

namespace kv::etcd {
namespace {

constexpr std::size_t why_bytes_max = 200;
constexpr const char* txn_method = "/etcdserverpb.KV/Txn";

/// In one line, since it becomes a part of our answers.
std::string words_of(const grpc::Status& status) {
  std::string words{cut_utf8(status.error_message(), why_bytes_max)};
  std::ranges::replace_if(words, [](unsigned char letter) { return letter < ' '; }, ' ');
  return words.empty() ? "gRPC error " + std::to_string(status.error_code()) : words;
}

/// etcd would refuse the same call again.
bool is_refusal(const grpc::Status& status) {
  const grpc::StatusCode code = status.error_code();
  return code == grpc::INVALID_ARGUMENT || code == grpc::PERMISSION_DENIED ||
         code == grpc::UNAUTHENTICATED;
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

ChannelList open_channels(const std::vector<host::Endpoint>& addresses,
                          const std::shared_ptr<grpc::ChannelCredentials>& credentials) {
  return transformed(addresses, [&credentials](const host::Endpoint& address) {
    return grpc::CreateCustomChannel("dns:///" + host::to_text(address), credentials,
                                     channel_arguments());
  });
}

Members::Members(CallQueue& queue, const std::vector<host::Endpoint>& addresses,
                 const ChannelList& channels, std::function<void()> on_status)
    : queue_(queue), on_status_(std::move(on_status)) {
  for (const host::Endpoint& address : addresses) {
    members_.push_back({host::to_text(address), nullptr, nullptr});
  }
  use_channels(channels);
  judge_health();
}

void Members::use_channels(const ChannelList& channels) {
  check(channels.size() == members_.size());
  for (std::size_t i = 0; i < channels.size(); ++i) {
    members_[i].channel = channels[i];
    members_[i].stub = std::make_unique<grpc::GenericStub>(channels[i]);
  }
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
  const auto on_reply = [this, &member](const grpc::Status& status, ByteView reply) {
    // etcd gives some errors of its maintenance calls no code.
    if ((is_refusal(status) || status.error_code() == grpc::UNKNOWN) && !is_stopped_) {
      return ask_header(member);
    }
    const MemberStatus said =
        (status.ok() ? decode_status(reply) : std::nullopt).value_or(MemberStatus{});
    hear(member, said,
         !status.ok()       ? words_of(status)
         : said.leader == 0 ? "it has no leader"
         : said.is_learner  ? "it is a learner"
                            : std::optional<std::string>{});
  };
  queue_.call(*member.stub, "/etcdserverpb.Maintenance/Status", {}, status_timeout,
              /*needs_leader=*/false, on_reply);
}

/// With authentication, etcd 3.6 tells its status only to root. An empty transaction needs no
/// permission, and only a voter that has a leader answers it. Alarms then show in writes alone.
void Members::ask_header(Member& member) {
  const auto on_reply = [this, &member](const grpc::Status& status, ByteView reply) {
    MemberStatus said =
        (status.ok() ? decode_header(reply) : std::nullopt).value_or(MemberStatus{});
    said.is_full = member.status.is_full;
    said.is_corrupt = member.status.is_corrupt;
    hear(member, said, status.ok() ? std::nullopt : std::optional{words_of(status)});
  };
  queue_.call(*member.stub, txn_method, {}, status_timeout, /*needs_leader=*/true, on_reply);
}

void Members::hear(Member& member, const MemberStatus& status, std::optional<std::string> trouble) {
  if (status.cluster != 0 && (!trouble || status.cluster != member.cluster)) {
    member.cluster = status.cluster;
    member.counts_until = now() + cluster_memory;
  }
  member.status = status;
  member.trouble = std::move(trouble);
  member.was_asked = true;
  judge_health();
  if (!is_stopped_) {
    on_status_();
    after(status_pause, [this, &member] { ask_status(member); });
  }
}

/// With members of two clusters, each answer would be a guess.
std::optional<std::string> Members::why_out() const {
  const Member* known = nullptr;
  for (const Member& member : members_) {
    if (!member.was_asked) {
      return member.address + " has not answered yet";
    }
    if (member.trouble && now() >= member.counts_until) {
      continue;
    }
    if (known != nullptr && known->cluster != member.cluster) {
      return known->address + " and " + member.address + " belong to different etcd clusters";
    }
    known = &member;
  }
  if (std::ranges::contains(members_, std::optional<std::string>{}, &Member::trouble)) {
    return std::nullopt;
  }
  // One that answers tells more than one that is down.
  const Member& shown = *std::ranges::max_element(
      members_, {}, [](const Member& member) { return member.status.member != 0; });
  return "no member of etcd can serve; " + shown.address + ": " + *shown.trouble;
}

void Members::judge_health() {
  health_.out_since = health_.why_out ? health_.out_since : now();
  health_.why_out = why_out();
  health_.is_full = false;
  health_.is_corrupt = false;
  for (const Member& member : members_) {
    if (!member.trouble && !health_.why_out) {
      health_.is_full = health_.is_full || member.status.is_full;
      health_.is_corrupt = health_.is_corrupt || member.status.is_corrupt;
      if (cluster_ != 0 && cluster_ != member.cluster) {
        record_replacement();
      }
      cluster_ = member.cluster;
    }
  }
}

void Members::forget_alarms() {
  for (Member& member : members_) {
    member.status.is_full = false;
    member.status.is_corrupt = false;
  }
  judge_health();
}

/// A call on a connection that is not ready could not be told from one that was sent.
Members::Member* Members::best_member() {
  const auto rank = [](const Member& member) {
    return std::tuple{!member.trouble, member.status.term,
                      member.status.member == member.status.leader};
  };
  while (!health_.why_out) {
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
  call(txn_method, encode_txn(txn), timeout, decode_txn,
       [this, is_write = is_charged(txn), least = revision_, replacements = health_.replacements,
        done = std::move(done)](Response response) {
         if (response.status == Status::ok && replacements == health_.replacements) {
           follow_revision(response.revision, least);
           if (is_write && health_.has_alarm()) {
             forget_alarms();
           }
         }
         done(std::move(response));
       });
}

/// Calls are linearizable, so only a restore gives one a revision below `least`, which was known
/// before it. A restore keeps the cluster's ID if it repeats the first token and peer addresses.
void Members::follow_revision(Revision revision, Revision least) {
  if (revision < least) {
    record_replacement();
  }
  revision_ = std::max(revision_, revision);
}

void Members::record_replacement() {
  ++health_.replacements;
  revision_ = 0;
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
        {}, [done = std::move(done), why = is_stopped_ ? "the gateway stops" : *health_.why_out] {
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
  const auto says = [&words](std::string_view part) { return words.contains(part); };
  if (says("lease already exists")) {
    return {};
  }
  if (says("database space exceeded")) {  // the write that exceeds the quota may still be applied
    health_.is_full = member.status.is_full = true;
    return Response::failure(Status::unknown, FailureReason::etcd_is_full);
  }
  if (says("corrupt cluster")) {
    health_.is_corrupt = member.status.is_corrupt = true;
    return {.status = Status::unavailable, .why = why_etcd_is_corrupt};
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
  if (is_refusal(status)) {
    return {.status = Status::bad_request, .why = "etcd refuses it: " + words};
  }
  if (status.error_code() == grpc::UNAVAILABLE) {
    member.trouble = words;  // until its next status
    judge_health();
  }
  const bool is_not_done = words == "etcdserver: no leader" || says("too many requests") ||
                           says("lease not found") || says("required revision");
  return {.status = is_not_done ? Status::unavailable : Status::unknown, .why = "etcd: " + words};
}

}  // namespace kv::etcd
