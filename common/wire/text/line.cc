#include "common/wire/text/line.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <utility>

#include "common/core/check.h"
#include "common/core/number_text.h"
#include "common/wire/text/line_scan.h"

namespace kv::wire {

using namespace std::string_view_literals;

// --- bytes ---------------------------------------------------------------------------------------

bool is_key(ByteView text) {
  return !text.empty() && text.size() <= line_key_bytes_max && key_length(text) == text.size();
}

namespace {

bool holds_line_end(ByteView text) {
  return first_cr_or_lf(text) != text.size();
}

bool is_value(ByteView text) {
  return text.size() <= value_bytes_max && !holds_line_end(text);
}

/// A value that can be between blanks.
bool is_word(ByteView text) {
  return !text.empty() && is_value(text) && !text.contains(' ');
}

/// Removes the part before the first blank, and the blank, from `text`; everything if there is
/// none.
ByteView take_word(ByteView& text) {
  const std::size_t length = std::min(text.find(' '), text.size());
  const ByteView word = text.substr(0, length);
  text.remove_prefix(std::min(length + 1, text.size()));
  return word;
}

// --- IDs -----------------------------------------------------------------------------------------

bool is_id_part(std::string_view part) {
  return !part.empty() && id_part_length(part) == part.size();
}

/// As take_id_parts(), into the empty `origin`.
bool take_id(ByteView& text, Origin& origin) {
  ByteView client;
  const bool has_id = take_id_parts(text, client, origin.sequence);
  origin.client.append(client);
  return has_id;
}

void clear(Origin& origin) {
  origin.client.clear();
  origin.sequence = 0;
  origin.first_outstanding = 0;
}

/// Removes `@ID` from the front of `line`, with the following blank. False if the text after @ is
/// no valid ID; then the rest of the line remains.
bool take_origin(ByteView& line, Origin& origin) {
  clear(origin);
  if (line.empty() || line.front() != '@') [[likely]] {
    return true;
  }
  ByteView rest = line.substr(1);
  if (!take_id(rest, origin)) {
    return false;
  }
  line = rest.substr(rest.empty() ? 0 : 1);
  return true;
}

void append_id(Bytes& out, const Origin& origin) {
  if (origin.client.empty()) {
    return;
  }
  // Each append to a string costs as much as writing a short ID, so there are few of them.
  std::array<char, 24> rest;
  char* end = rest.data();
  if (origin.sequence > 0) {
    *end++ = '.';
    end = std::to_chars(end, &rest.back(), origin.sequence).ptr;
  }
  *end++ = ' ';
  out += '@';
  out += origin.client;
  out.append(rest.data(), static_cast<std::size_t>(end - rest.data()));
}

// --- requests ------------------------------------------------------------------------------------

constexpr std::size_t verb_bytes_max = 7;

struct FoldedWord {
  std::uint64_t letters = 0;
  std::size_t length = 0;
};

/// Converts the first word to a number in lower case. If the word is too long, the result equals no
/// verb. Only letters change with this bit, so no other word is mistaken for a verb.
constexpr FoldedWord fold(ByteView line) {
  FoldedWord word;
  const std::size_t end = std::min(line.size(), verb_bytes_max + 1);
  for (; word.length < end && line[word.length] != ' '; ++word.length) {
    word.letters = word.letters << 8 | (static_cast<unsigned char>(line[word.length]) | 0x20U);
  }
  return word;
}

constexpr std::string_view bad_key =
    "a bad key: it must have 1 to 250 bytes, without white space or control bytes";
constexpr std::string_view bad_value = "a bad value: it may have at most 1 MiB, and no CR or LF";

void refuse(LineRequest& request, std::string_view why) {
  request.kind = LineRequest::Kind::malformed;
  request.why = why;
  request.command.verb = Verb::get;
  request.command.key.clear();
  request.command.value.clear();
}

/// `rest` is the key.
void read_key_alone(ByteView rest, Verb verb, std::string_view usage, LineRequest& request) {
  const std::size_t length = key_length(rest);
  if (rest.empty() || (length != rest.size() && rest[length] == ' ')) {
    return refuse(request, usage);
  }
  if (length != rest.size() || length > line_key_bytes_max) {
    return refuse(request, bad_key);
  }
  request.command.verb = verb;
  request.command.key.assign(rest);
}

void read_key_and_value(ByteView rest, Verb verb, LineRequest& request) {
  const std::size_t length = key_length(rest);
  if (length == rest.size()) {
    return refuse(request, spec_of(verb).line.usage);
  }
  if (rest[length] != ' ' || length == 0 || length > line_key_bytes_max) {
    return refuse(request, bad_key);
  }
  const ByteView value = rest.substr(length + 1);
  if (!is_value(value)) {
    return refuse(request, bad_value);
  }
  request.command.verb = verb;
  request.command.key.assign(rest.substr(0, length));
  request.command.value.assign(value);
}

/// PUTFOR: how many milliseconds the value lives, then as PUT.
void read_put_for(ByteView rest, LineRequest& request) {
  const ByteView lives = take_word(rest);
  const auto lives_ms = integer_of<std::uint64_t>(lives);
  if (!lives_ms || *lives_ms == 0 || *lives_ms > lives_ms_max || key_length(rest) == rest.size()) {
    return refuse(request, "PUTFOR takes milliseconds, a key and a value: PUTFOR 60000 key value");
  }
  request.command.lives_ms = *lives_ms;
  read_key_and_value(rest, Verb::put, request);
}

void read_key_and_two_values(ByteView rest, Verb verb, LineRequest& request) {
  const ByteView key = take_word(rest);
  const ByteView old_value = take_word(rest);
  const ByteView new_value = rest;
  if (key.empty() || old_value.empty() || new_value.empty() || new_value.contains(' ')) {
    return refuse(request, spec_of(verb).line.usage);
  }
  if (!is_key(key)) {
    return refuse(request, bad_key);
  }
  if (!is_value(old_value) || !is_value(new_value)) {
    return refuse(request, bad_value);
  }
  request.command.verb = verb;
  request.command.key.assign(key);
  request.command.expected.assign(old_value);
  request.command.value.assign(new_value);
}

/// PING or EXIT: nothing may follow, not even a blank.
void read_alone(bool alone, LineRequest::Kind kind, std::string_view usage, LineRequest& request) {
  if (!alone) {
    return refuse(request, usage);
  }
  request.kind = kind;
  request.command.verb = Verb::ping;
}

void take_as(LineRequest::Kind kind, LineRequest& request) {
  if (request.kind == LineRequest::Kind::command) {
    request.kind = kind;
  }
}

/// IF: a key and its required value, in the form of PUT.
void read_guard(ByteView rest, LineRequest& request) {
  read_key_and_value(rest, Verb::put, request);
  if (request.kind == LineRequest::Kind::malformed && request.why != bad_key &&
      request.why != bad_value) {
    request.why = "IF takes a key and a value: IF key value";
  }
  take_as(LineRequest::Kind::guard, request);
}

/// IFREV: a key and the revision that an answer gave for it. IFGONE: the same if it was absent.
void read_revision_guard(ByteView rest, LineRequest::Kind kind, LineRequest& request) {
  constexpr std::string_view usage = "IFREV and IFGONE take a key and a revision: IFREV key 17";
  const ByteView key = take_word(rest);
  request.revision = integer_of<Revision>(rest).value_or(0);
  if (request.revision == 0) {
    return refuse(request, usage);
  }
  read_key_alone(key, Verb::get, usage, request);
  take_as(kind, request);
}

void read_verb(ByteView line, LineRequest& request);

/// REV, then a request whose answer begins with the revision.
void read_with_revision(ByteView rest, LineRequest& request) {
  using Kind = LineRequest::Kind;
  if (!std::exchange(request.command.wants_revision, true)) {
    read_verb(rest, request);
    const bool has_key = request.kind == Kind::command && has_one_key(request.command.verb);
    if (has_key || request.kind == Kind::exec ||
        (request.kind == Kind::malformed && !rest.empty())) {
      return;
    }
  }
  refuse(request, "REV comes before GET, PUT, PUTFOR, DELETE, CAS or EXEC: REV GET key");
}

/// The folded word of each row of verb_table, or 0.
constexpr auto folded_verbs = [] {
  std::array<std::uint64_t, verb_table.size()> words{};
  std::ranges::transform(verb_table, words.begin(),
                         [](const VerbSpec& spec) { return fold(spec.line.word).letters; });
  return words;
}();
static_assert(std::ranges::max(folded_verbs) >> (8 * verb_bytes_max) == 0,
              "a verb's word may have at most 7 letters");

void read_arguments(const VerbSpec& spec, ByteView rest, bool alone, LineRequest& request) {
  switch (spec.arguments) {
    case VerbSpec::Arguments::key:
      return read_key_alone(rest, spec.verb, spec.line.usage, request);
    case VerbSpec::Arguments::key_value:
      return read_key_and_value(rest, spec.verb, request);
    case VerbSpec::Arguments::key_old_new:
      return read_key_and_two_values(rest, spec.verb, request);
    default:  // PING is the only other verb with a word
      return read_alone(alone, LineRequest::Kind::command, spec.line.usage, request);
  }
}

/// For each byte, the error for a verb that has it.
constexpr auto errors_for_bytes = [] {
  constexpr std::string_view form =
      "an unknown verb: it has the byte 0x__, which is not visible ASCII";
  constexpr std::string_view digits = "0123456789ABCDEF";
  std::array<std::array<char, form.size()>, 256> errors{};
  for (std::size_t byte = 0; byte < errors.size(); ++byte) {
    form.copy(errors[byte].data(), form.size());
    errors[byte][form.find('_')] = digits[byte / 16];
    errors[byte][form.rfind('_')] = digits[byte % 16];
  }
  return errors;
}();

/// Users can't see these bytes in their requests, so the usual error would seem false to them.
void name_invisible_byte(ByteView line, LineRequest& request) {
  const std::size_t verb_end = std::min(line.find(' '), line.size());
  const ByteView verb_and_key = line.substr(0, line.find(' ', verb_end + 1));
  if (verb_and_key.contains('\0') || line.ends_with('\0')) {
    request.reason = FailureReason::other;
    request.why = "the line has a NUL byte (0x00): send a C string without its NUL";
    return;
  }
  for (const char each : line.substr(0, verb_end)) {
    if (const auto byte = static_cast<unsigned char>(each); byte < ' ' || byte > '~') {
      request.reason = FailureReason::other;
      request.why = std::string_view{errors_for_bytes[byte]};
      return;
    }
  }
}

void read_verb(ByteView line, LineRequest& request) {
  // The two most common requests in their usual form.
  if (line.starts_with("GET ")) {
    return read_key_alone(line.substr(4), Verb::get, spec_of(Verb::get).line.usage, request);
  }
  if (line.starts_with("PUT ")) {
    return read_key_and_value(line.substr(4), Verb::put, request);
  }
  const FoldedWord verb = fold(line);
  const bool alone = verb.length == line.size();
  const ByteView rest = alone ? ByteView{} : line.substr(verb.length + 1);
  for (std::size_t row = 0; row < folded_verbs.size() && verb.length > 0; ++row) {
    if (folded_verbs[row] == verb.letters) {
      return read_arguments(verb_table[row], rest, alone, request);
    }
  }
  switch (verb.letters) {  // the words that are no Verb
    case fold("putfor").letters:
      return read_put_for(rest, request);
    case fold("multi").letters:
      return read_alone(alone, LineRequest::Kind::multi, "MULTI takes nothing: MULTI", request);
    case fold("if").letters:
      return read_guard(rest, request);
    case fold("ifnot").letters:
      read_key_alone(rest, Verb::get, "IFNOT takes a key and nothing else: IFNOT key", request);
      return take_as(LineRequest::Kind::guard_absent, request);
    case fold("ifrev").letters:
      return read_revision_guard(rest, LineRequest::Kind::guard, request);
    case fold("ifgone").letters:
      return read_revision_guard(rest, LineRequest::Kind::guard_absent, request);
    case fold("rev").letters:
      return read_with_revision(rest, request);
    case fold("exec").letters:
      return read_alone(alone, LineRequest::Kind::exec, "EXEC takes nothing: EXEC", request);
    case fold("discard").letters:
      return read_alone(alone, LineRequest::Kind::discard, "DISCARD takes nothing: DISCARD",
                        request);
    case fold("exit").letters:
      return read_alone(alone, LineRequest::Kind::exit, "EXIT takes nothing: EXIT", request);
    default:
      request.reason = FailureReason::unknown_verb;
      return refuse(request, words_of(request.reason));
  }
}

// --- answers -------------------------------------------------------------------------------------

void append_reason(Bytes& out, std::string_view word, std::string_view why) {
  out += word;
  if (!why.empty()) {
    out += ' ';
    const std::size_t begin = out.size();
    out += why;
    std::replace_if(
        out.begin() + static_cast<std::ptrdiff_t>(begin), out.end(),
        [](char byte) { return byte == '\n' || byte == '\r'; }, ' ');
  }
  out += '\n';
}

void append_value(Bytes& out, std::string_view value) {
  if (holds_line_end(value)) [[unlikely]] {
    append_reason(out, "ERROR",
                  "the value holds CR or LF, which a line cannot carry: read it with a binary "
                  "protocol");
    return;
  }
  out.append("VALUE "sv).append(value).push_back('\n');
}

struct StatusWord {
  std::string_view word;
  Status status;
};

/// Words that a reason may follow.
constexpr StatusWord reasoned_words[] = {{"ERROR", Status::bad_request},
                                         {"ABORTED", Status::aborted},
                                         {"UNAVAILABLE", Status::unavailable},
                                         {"UNKNOWN", Status::unknown}};
constexpr StatusWord bare_words[] = {
    {"OK", Status::ok}, {"NOT_FOUND", Status::not_found}, {"CONFLICT", Status::conflict}};

bool read_bare_answer(ByteView line, Reply& reply) {
  const auto* const found = std::ranges::find(bare_words, line, &StatusWord::word);
  if (found == std::end(bare_words)) {
    return false;
  }
  reply.status = found->status;
  return true;
}

bool read_reasoned_answer(ByteView line, Reply& reply) {
  const bool alone = !line.contains(' ');
  const ByteView word = take_word(line);
  const auto* const found = std::ranges::find(reasoned_words, word, &StatusWord::word);
  if (found == std::end(reasoned_words) || alone != line.empty() || holds_line_end(line)) {
    return false;
  }
  reply.status = found->status;
  reply.why.assign(line);
  decode_reason(reply);
  return true;
}

bool origin_fits(const Origin& origin) {
  if (origin.client.empty()) {
    return origin.sequence == 0;
  }
  if (origin.sequence > 0) {
    return is_id_part(origin.client);
  }
  Origin read;
  return parse_origin(origin.client, read) && read.sequence == 0;
}

/// Unlike one value, two values may be too long for a line.
std::size_t two_values_line_bytes(const Command& command) {
  Bytes id;
  append_id(id, command.origin);
  return id.size() + spec_of(command.verb).line.word.size() + 1 + command.key.size() + 1 +
         command.expected.size() + 1 + command.value.size();
}

}  // namespace

void clear(LineRequest& request) {
  request.kind = LineRequest::Kind::malformed;
  request.reason = FailureReason::other;
  request.why = {};
  request.revision = 0;
  reset(request.command);
}

void parse_line(ByteView line, LineRequest& request) {
  clear(request);
  request.kind = LineRequest::Kind::command;
  if (!take_origin(line, request.command.origin)) {
    return refuse(request,
                  "a bad ID: @client.sequence, each 1 to 64 of A-Z a-z 0-9 _ -, then a blank");
  }
  if (line.empty()) {
    return refuse(request, "no verb: PUT, GET, DELETE, CAS, MULTI, PING or EXIT");
  }
  read_verb(line, request);
  if (request.kind == LineRequest::Kind::malformed) [[unlikely]] {
    name_invisible_byte(line, request);
  }
}

void append_line_answer(Bytes& out, const Origin& origin, Verb verb, const ReplyView& reply) {
  append_id(out, origin);
  if (reply.revision != 0) [[unlikely]] {
    out.append("REV ").append(NumberText{reply.revision}.text()).push_back(' ');
  }
  switch (reply.status) {
    case Status::ok:
      if (answers_with_value(verb)) {
        append_value(out, reply.value);
      } else {
        out += "OK\n"sv;
      }
      return;
    case Status::not_found:
      out += "NOT_FOUND\n"sv;
      return;
    case Status::conflict:
      out += "CONFLICT\n"sv;
      return;
    default:
      break;
  }
  const auto* const found = std::ranges::find(reasoned_words, reply.status, &StatusWord::status);
  check(found != std::end(reasoned_words));
  append_reason(out, found->word, reply.why);
}

void append_line_queued(Bytes& out, const Origin& origin) {
  append_id(out, origin);
  out += "QUEUED\n";
}

bool fits_line(const Command& command) {
  if (!origin_fits(command.origin)) {
    return false;
  }
  switch (spec_of(command.verb).arguments) {
    case VerbSpec::Arguments::key:
      return is_key(command.key);
    case VerbSpec::Arguments::key_value:
      return is_key(command.key) && is_value(command.value);
    case VerbSpec::Arguments::key_old_new:
      return is_key(command.key) && is_word(command.expected) && is_word(command.value) &&
             two_values_line_bytes(command) <= line_bytes_max;
    default:
      return command.verb == Verb::ping;
  }
}

void append_line_request(Bytes& out, const Command& command) {
  check(fits_line(command));
  append_id(out, command.origin);
  out += command.wants_revision && has_one_key(command.verb) ? "REV " : "";
  if (command.verb == Verb::put && command.lives_ms != 0) {
    out += "PUTFOR ";
    append_integer(out, command.lives_ms);
  } else {
    out += spec_of(command.verb).line.word;
  }
  for_each_argument(command, [&out](std::string_view, ByteView bytes) { (out += ' ') += bytes; });
  out += '\n';
}

bool parse_line_answer(ByteView line, LineAnswer& answer) {
  reset(answer.reply);
  answer.has_value = false;
  if (!take_origin(line, answer.origin)) {
    return false;
  }
  if (line.starts_with("REV ")) {
    line.remove_prefix(4);
    answer.reply.revision = integer_of<Revision>(take_word(line)).value_or(0);
    if (answer.reply.revision == 0) {
      return false;
    }
  }
  if (line.starts_with("VALUE ")) {
    const ByteView value = line.substr(6);
    answer.has_value = is_value(value);
    answer.reply.value.assign(answer.has_value ? value : ByteView{});
    return answer.has_value;
  }
  return read_bare_answer(line, answer.reply) || read_reasoned_answer(line, answer.reply);
}

bool parse_origin(std::string_view id, Origin& origin) {
  clear(origin);
  return !id.contains(' ') && take_id(id, origin);
}

void append_origin(Bytes& out, const Origin& origin) {
  out += origin.client;
  if (origin.sequence > 0) {
    char digits[24];
    out += '.';
    out.append(digits, std::to_chars(digits, digits + sizeof digits, origin.sequence).ptr);
  }
}

}  // namespace kv::wire
