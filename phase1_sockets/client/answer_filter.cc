#include "phase1_sockets/client/answer_filter.h"

#include "common/client/line_codec.h"
#include "common/core/utf8.h"
#include "common/wire/logfmt.h"

namespace kv::sockets {
namespace {

constexpr std::size_t server_error_bytes_max = 200;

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
  newest_ = command.origin;
  awaited_ = command.origin;
  verb_ = command.verb;
  server_error_.reset();
}

std::optional<Reply> AnswerFilter::take(ByteView line, std::string_view from) {
  if (!wire::parse_line_answer(line, answer_)) {
    ignore(wire::Event::malformed, "no answer of the line protocol", line, from);
    return std::nullopt;
  }
  if (!awaited_ || !client::has_id_of(answer_, *awaited_)) {
    if (answer_.origin.client.empty()) {
      const std::string why{cut_utf8(answer_.reply.why, server_error_bytes_max)};
      server_error_ = why.empty() ? std::nullopt : std::optional{Error{why, answer_.reply.reason}};
      ignore(wire::Event::unsolicited, why.empty() ? "it has no ID" : why, line, from);
    } else {
      const bool ours = answer_.origin.client == newest_.client;
      ignore(wire::Event::unsolicited, ours ? "late or repeated" : "another client's ID", line,
             from);
    }
    return std::nullopt;
  }
  if (!answers(verb_, answer_)) {
    ignore(wire::Event::malformed, "the answer to another verb", line, from);
    return std::nullopt;
  }
  awaited_.reset();
  return answer_.reply;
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
