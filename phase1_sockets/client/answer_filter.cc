#include "phase1_sockets/client/answer_filter.h"

#include "common/client/line_codec.h"
#include "common/core/utf8.h"
#include "common/kv/failure_reason.h"
#include "common/wire/logfmt.h"

namespace kv::sockets {
namespace {

/// The server's bytes may be anything, and must not control the terminal.
std::string shown(ByteView bytes) {
  constexpr std::size_t bytes_max = AnswerFilter::shown_bytes_max;
  return escaped(cut_utf8(bytes, bytes_max)) + (bytes.size() > bytes_max ? "..." : "");
}

/// Returns true if a server can give this answer to `verb`.
bool answers(Verb verb, const wire::LineAnswer& answer) {
  const Status status = answer.reply.status;
  if (answer.has_value != (answers_with_value(verb) && status == Status::ok)) {
    return false;
  }
  const VerbSpec::Answer form = spec_of(verb).answer;
  return (status != Status::conflict || form == VerbSpec::Answer::ok_if_equal) &&
         (status != Status::not_found || form != VerbSpec::Answer::ok);
}

}  // namespace

void AnswerFilter::expect(const Command& command) {
  newest_ = ids_ == Ids::sent ? command.origin : Origin{};
  awaited_ = newest_;
  unmatched_.reset();
  verb_ = command.verb;
  server_error_.reset();
}

std::optional<Reply> AnswerFilter::take(ByteView line, std::string_view from) {
  if (!wire::parse_line_answer(line, answer_)) {
    keep_unmatched(line);
    ignore(wire::Event::malformed, "no answer of the line protocol", line, from);
    return std::nullopt;
  }
  const bool has_id = !answer_.origin.client.empty();
  server_knows_ids_ = server_knows_ids_ || has_id;
  // A full server says so before it reads a request, so that line answers none.
  const bool is_turned_away = !has_id && answer_.reply.reason == FailureReason::server_is_full;
  if (!awaited_ || !client::has_id_of(answer_, *awaited_) || is_turned_away) {
    const bool ours = has_id && answer_.origin.client == newest_.client;
    if (!ours) {
      keep_unmatched(line);
    }
    if (!has_id) {
      const std::string why = shown(answer_.reply.why);
      server_error_ = why.empty() ? std::nullopt : std::optional{Error{why, answer_.reply.reason}};
      ignore(wire::Event::unsolicited, why.empty() ? "it has no ID" : why, line, from);
    } else {
      ignore(wire::Event::unsolicited, ours ? "late or repeated" : "another client's ID", line,
             from);
    }
    return std::nullopt;
  }
  if (!answers(verb_, answer_)) {
    keep_unmatched(line);
    ignore(wire::Event::malformed, "the answer to another verb", line, from);
    return std::nullopt;
  }
  awaited_.reset();
  return answer_.reply;
}

/// An empty line after a message must not hide that message.
void AnswerFilter::keep_unmatched(ByteView line) {
  if (!line.empty() || !unmatched_) {
    unmatched_ = line.substr(0, shown_bytes_max + 1);
  }
}

std::optional<AnswerFilter::Mismatch> AnswerFilter::mismatch(ByteView unfinished) const {
  if (unfinished.empty() && !unmatched_) {
    return std::nullopt;
  }
  const ByteView bytes = unfinished.empty() ? ByteView{*unmatched_} : unfinished;
  Mismatch found{.sent = "the server sent \"" + shown(bytes) + "\"",
                 .advice = "That is no answer to this request: see docs/PROTOCOL.md"};
  if (!unfinished.empty()) {
    found.sent += " without a line end";
    found.advice = "The client waits for the LF that ends each answer";
  }
  if (ids_ == Ids::sent && !server_knows_ids_ && !bytes.starts_with('@')) {
    found.advice = "That lacks the request's ID. If the server knows no IDs, use --no-ids";
  }
  return found;
}

void AnswerFilter::stop_waiting() {
  awaited_.reset();
  if (ignored_ > logged_max) {
    events_.event(Level::warn, wire::LogFields{}
                                   .add(wire::Event::ignored_more)
                                   .add("count", ignored_ - logged_max)
                                   .text());
  }
  ignored_ = 0;
}

void AnswerFilter::ignore(wire::Event event, std::string_view why, ByteView line,
                          std::string_view from) {
  if (++ignored_ > logged_max) {
    return;
  }
  wire::LogFields fields;
  fields.add(event).add("bytes", line.size()).add("from", from);
  if (event == wire::Event::unsolicited && !answer_.origin.client.empty()) {
    std::string id;
    wire::append_origin(id, answer_.origin);
    fields.add("op", id);
  }
  events_.event(Level::warn, fields.add("why", why).text());
}

}  // namespace kv::sockets
