// How a LineConversation admits its client: it refuses HTTP, and asks for the password.
#include <algorithm>
#include <optional>

#include "common/dialects/line/line_conversation.h"
#include "common/wire/text/http_request_line.h"

namespace kv::dialects {

using wire::Dialect;

namespace {

/// Returns the password in `[@ID ]AUTH password`, and nothing for any other request.
std::optional<ByteView> password_in(ByteView request) {
  if (request.starts_with('@')) {
    request.remove_prefix(std::min(request.find(' '), request.size() - 1) + 1);
  }
  constexpr ByteView verb = "auth";
  const bool is_auth = request.size() > verb.size() && request[verb.size()] == ' ' &&
                       std::ranges::equal(request.substr(0, verb.size()), verb,
                                          [](char a, char b) { return (a | 0x20) == b; });
  return is_auth ? std::optional{request.substr(verb.size() + 1)} : std::nullopt;
}

}  // namespace

bool LineConversation::begins_with_http() {
  return dialect_ == Dialect::line && input_.find_line() &&
         wire::begins_with_http_request(input_.unread());
}

/// This runs only until the first request is accepted, so later requests don't pay for it.
LineConversation::Stop LineConversation::greet(const Turn& turn) {
  if (begins_with_http()) {
    answer_before_auth({}, "this is no HTTP port", turn.out);
    return finish(Ending::http);
  }
  return authenticate(turn);
}

/// Takes one request. It accepts only AUTH and EXIT, and executes nothing.
LineConversation::Stop LineConversation::authenticate(const Turn& turn) {
  const ByteView front = input_.unread().substr(0, request_before_auth_bytes_max);
  ByteView rest = front;
  ByteView text = rest;
  bool is_whole = false;
  if (dialect_ == Dialect::legacy) {
    is_whole = wire::take_legacy_frame(rest, text);
  } else if (const std::size_t end = rest.find('\n'); end != ByteView::npos) {
    is_whole = true;
    text = wire::without_line_end(rest.substr(0, end + 1));
    rest.remove_prefix(end + 1);
  }
  if (!is_whole && front.size() < request_before_auth_bytes_max && !input_ended_) {
    return State::need_input;
  }
  input_.consume(front.size() - rest.size());
  wire::parse_line(text, turn.request);
  if (is_whole && turn.request.kind == wire::LineRequest::Kind::exit) {
    return finish(Ending::exit);
  }
  const Origin& origin = turn.request.command.origin;
  const Bytes request = dialect_ == Dialect::legacy ? wire::from_frame_text(text) : Bytes{text};
  const std::optional<ByteView> guess = is_whole ? password_in(request) : std::nullopt;
  if (guess && (*password_)(*guess)) {
    answer_before_auth(origin, std::nullopt, turn.out);
    password_ = nullptr;
    ++next_number_;
    return keep_going;
  }
  answer_before_auth(origin, guess ? wire::password_wrong_why : wire::password_needed_why,
                     turn.out);
  return guess || !is_whole ? finish(Ending::no_password) : keep_going;
}

/// Answers OK if there is no `refusal`. No earlier answer can be missing.
void LineConversation::answer_before_auth(const Origin& origin,
                                          std::optional<std::string_view> refusal,
                                          Bytes& out) const {
  // The legacy wire has no reason for a bad request.
  const Status no = dialect_ == Dialect::legacy ? Status::unavailable : Status::bad_request;
  append_answer(out, {.verb = Verb::ping, .origin = origin},
                {.status = refusal ? no : Status::ok, .why = refusal.value_or("")});
}

}  // namespace kv::dialects
