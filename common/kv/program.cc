#include "common/kv/program.h"

#include <algorithm>
#include <utility>

#include "common/core/buffered_append.h"
#include "common/core/hash.h"
#include "common/core/varint.h"
#include "common/kv/change.h"
#include "common/kv/items/page_bytes.h"

namespace kv {
namespace {

constexpr std::uint64_t guarded_bit = 1;
constexpr std::uint64_t ignores_reservations_bit = 2;
constexpr std::uint64_t stays_bit = 4;
constexpr std::uint64_t has_failed_bit = 8;
constexpr std::uint64_t all_keys_bit = 16;
constexpr std::uint64_t long_reservation_bit = 32;
constexpr std::uint64_t view_bit = 64;
constexpr std::uint64_t replay_bit = 128;

/// After the events: a byte for each write follows, with its step. No event begins like this.
constexpr char steps_mark = '\xff';

/// In ProgramReply::done: `ahead_ms` follows.
constexpr std::uint64_t ahead_bit = std::uint64_t{1} << 32;

constexpr std::uint64_t dialect_mask = 3;
constexpr std::uint64_t multi_bit = 4;
constexpr std::uint64_t seed_bit = 8;
constexpr unsigned database_shift = 4;

/// After the first error it reads zeros and empty strings.
class ProgramReader {
 public:
  explicit ProgramReader(ByteView bytes) : rest_(bytes) {}

  std::uint64_t number() { return kept(read_varint(rest_)); }
  ByteView text() {
    ByteView found;
    expect(take_string(rest_, found));
    return is_good_ ? found : ByteView{};
  }
  /// Of elements that take a byte at least.
  std::size_t count() {
    const std::uint64_t count = number();
    expect(count <= rest_.size());
    return is_good_ ? static_cast<std::size_t>(count) : 0;
  }
  void expect(bool truth) { is_good_ = is_good_ && truth; }
  bool is_good() const { return is_good_; }
  ByteView rest() const { return rest_; }

 private:
  template <typename T>
  T kept(const std::optional<T>& value) {
    expect(value.has_value());
    return is_good_ ? value.value_or(T{}) : T{};
  }

  ByteView rest_;
  bool is_good_ = true;
};

/// Returns the bits of the head.
std::uint64_t read_attempt(ProgramReader& reader, Attempt& attempt) {
  const std::uint64_t bits = reader.number();
  attempt.ignores_reservations = (bits & ignores_reservations_bit) != 0;
  attempt.stays = (bits & stays_bit) != 0;
  attempt.wants_all_keys = (bits & all_keys_bit) != 0;
  attempt.wants_long_reservation = (bits & long_reservation_bit) != 0;
  if ((bits & has_failed_bit) != 0) {
    attempt.since_ms = reader.number();
    attempt.id = reader.number();
    attempt.keys_to_reserve.resize(reader.count());
    for (Bytes& key : attempt.keys_to_reserve) {
      key = reader.text();
      reader.expect(!key.empty() && is_valid_entry(reservation_key(key), {}));
    }
  }
  return bits;
}

void append_steps(Bytes& out, const Changes& changes) {
  if (changes.revision > oldest_revision + 1 && !changes.writes.empty()) {
    out += steps_mark;
    for (const Changes::Write& write : changes.writes) {
      out += static_cast<char>(write.revision - oldest_revision);
    }
  }
}

/// Leaves the bytes in `changes.events`, as feature level 1 needs them.
void read_steps(Changes& changes) {
  ByteView rest = changes.events;
  const std::size_t bytes = 1 + changes.writes.size();
  for (ChangeView event; rest.size() > bytes && read_change(rest, event);) {
  }
  if (rest.size() == bytes && rest.front() == steps_mark) {
    for (std::size_t i = 0; i < changes.writes.size(); ++i) {
      changes.writes[i].revision = oldest_revision + static_cast<std::uint8_t>(rest[1 + i]);
    }
  }
}

/// The time of the run travels as a last question, about totals.
void read_questions(ProgramReader& reader, Program& program) {
  program.questions.resize(reader.count());
  for (Question& question : program.questions) {
    const std::uint64_t kind = reader.number();
    reader.expect(kind <= std::to_underlying(Question::Kind::revisions));
    question.kind = static_cast<Question::Kind>(kind);
    question.text = reader.text();
    question.version = reader.number();
  }
  if (!program.questions.empty() && program.questions.back().kind == Question::Kind::totals &&
      program.questions.back().version != 0) {
    program.run_ms = program.questions.back().version;
    program.run_ahead_ms = read_varint(program.questions.back().text).value_or(0);
    program.questions.pop_back();
  }
}

void read_guarded(ProgramReader& reader, std::uint64_t bits, Program& program) {
  read_questions(reader, program);
  if ((bits & replay_bit) != 0) {
    program.requests = reader.text();
    program.writes_hash = reader.number();
  }
  program.changes.flushed = static_cast<std::uint32_t>(reader.number());
  program.changes.writes.resize(reader.count());
  for (Changes::Write& write : program.changes.writes) {
    write.key = reader.text();
    if (reader.number() != 0) {
      write.stored = reader.text();
    }
    reader.expect(is_valid_entry(write.key, write.stored ? ByteView{*write.stored} : ""));
  }
  program.changes.events = reader.rest();
  read_steps(program.changes);
}

}  // namespace

void append_words(Bytes& out, std::span<const ByteView> words) {
  BufferedAppend to{out};
  to.varint(words.size());
  for (const ByteView word : words) {
    to.string(word);
  }
  to.finish();
}

void append_words(Bytes& out, std::span<const ByteView> words, ByteView last_word) {
  BufferedAppend to{out};
  to.varint(words.size() + 1);
  for (const ByteView word : words) {
    to.string(word);
  }
  to.string(last_word);
  to.finish();
}

bool read_words(ByteView& commands, std::vector<ByteView>& words) {
  ProgramReader reader{commands};
  words.resize(reader.count());
  for (ByteView& word : words) {
    word = reader.text();
  }
  commands = reader.rest();
  return reader.is_good() && !words.empty();
}

std::size_t count_commands(const Request& request, std::vector<ByteView>& words) {
  std::size_t count = 0;
  for (ByteView rest = request.commands; read_words(rest, words);) {
    ++count;
  }
  return count;
}

void begin_request(Bytes& out, const Request& request) {
  write_varint(out, static_cast<std::uint64_t>(request.dialect) |
                        (request.is_multi ? multi_bit : 0) | (request.seed != 0 ? seed_bit : 0) |
                        request.database << database_shift);
  if (request.seed != 0) {
    write_varint(out, request.seed);
  }
  if (request.is_multi) {
    write_varint(out, request.watched.size());
    for (const WatchedKey& watched : request.watched) {
      write_string(out, watched.key);
      write_varint(out, watched.version);
    }
  }
}

bool read_request(ByteView bytes, Request& request) {
  ProgramReader reader{bytes};
  const std::uint64_t bits = reader.number();
  reader.expect(bits >> database_shift < databases);
  request.dialect = static_cast<Dialect>(bits & dialect_mask);
  request.database = static_cast<unsigned>(bits >> database_shift);
  request.seed = (bits & seed_bit) != 0 ? reader.number() : 0;
  request.is_multi = (bits & multi_bit) != 0;
  request.watched.resize(request.is_multi ? reader.count() : 0);
  for (WatchedKey& watched : request.watched) {
    watched.key = reader.text();
    watched.version = reader.number();
  }
  request.commands = reader.rest();
  return reader.is_good();
}

void append_program(Bytes& out, const Program& program) {
  const Attempt& attempt = program.attempt;
  const bool replays = program.is_guarded && !program.requests.empty();
  write_varint(out, (program.is_guarded ? guarded_bit : 0) |
                        (attempt.ignores_reservations ? ignores_reservations_bit : 0) |
                        (attempt.stays ? stays_bit : 0) | (attempt.id != 0 ? has_failed_bit : 0) |
                        (attempt.wants_all_keys ? all_keys_bit : 0) |
                        (attempt.wants_long_reservation ? long_reservation_bit : 0) |
                        (program.wants_view ? view_bit : 0) | (replays ? replay_bit : 0));
  if (attempt.id != 0) {
    write_varint(out, attempt.since_ms);
    write_varint(out, attempt.id);
    write_varint(out, attempt.keys_to_reserve.size());
    for (const Bytes& key : attempt.keys_to_reserve) {
      write_string(out, key);
    }
  }
  if (!program.is_guarded) {
    out += program.requests;
    return;
  }
  const auto append_question = [&out](const Question& question) {
    write_varint(out, static_cast<std::uint64_t>(question.kind));
    write_string(out, question.text);
    write_varint(out, question.version);
  };
  write_varint(out, program.questions.size() + (program.run_ms != 0 ? 1 : 0));
  std::ranges::for_each(program.questions, append_question);
  if (program.run_ms != 0) {
    Bytes ahead;
    if (program.run_ahead_ms != 0) {
      write_varint(ahead, program.run_ahead_ms);
    }
    append_question({Question::Kind::totals, ahead, program.run_ms});
  }
  if (replays) {
    write_string(out, program.requests);
    write_varint(out, program.writes_hash);
  }
  write_varint(out, program.changes.flushed);
  write_varint(out, program.changes.writes.size());
  for (const Changes::Write& write : program.changes.writes) {
    write_string(out, write.key);
    write_varint(out, write.stored ? 1 : 0);
    if (write.stored) {
      write_string(out, *write.stored);
    }
  }
  out += program.changes.events;
  append_steps(out, program.changes);
}

std::optional<Program> program_of(ByteView bytes) {
  ProgramReader reader{bytes};
  Program program;
  const std::uint64_t bits = read_attempt(reader, program.attempt);
  program.is_guarded = (bits & guarded_bit) != 0;
  program.wants_view = (bits & view_bit) != 0;
  if (program.is_guarded) {
    read_guarded(reader, bits, program);
  } else {
    program.requests = reader.rest();
  }
  return reader.is_good() ? std::optional{std::move(program)} : std::nullopt;
}

std::optional<Attempt> attempt_of(ByteView bytes) {
  ProgramReader reader{bytes};
  Attempt attempt;
  read_attempt(reader, attempt);
  return reader.is_good() ? std::optional{std::move(attempt)} : std::nullopt;
}

ByteView first_attempt_requests(const Command& command) {
  const bool is_program = command.verb == Verb::view || command.verb == Verb::update;
  return is_program && command.value.starts_with('\0') ? ByteView{command.value}.substr(1)
                                                       : ByteView{};
}

bool asks_for_view(const Command& command) {
  return command.verb == Verb::view && (ProgramReader{command.value}.number() & view_bit) != 0;
}

Stamp stamp_for_execution(const Command& command, std::uint64_t store_ms) {
  Stamp stamp = command.stamp;
  if (command.verb != Verb::update || !has(stamp.feature_level, Feature::commit_at_run_time) ||
      (ProgramReader{command.value}.number() & guarded_bit) == 0) {
    return stamp;
  }
  ProgramReader reader{command.value};
  Program program;
  read_attempt(reader, program.attempt);
  read_questions(reader, program);
  if (program.run_ms > Stamp::time_unknown) {
    stamp.now_ms = std::min(stamp.now_ms, std::max(program.run_ms, store_ms));
  }
  return stamp;
}

void append_reply(Bytes& out, const ProgramReply& reply) {
  BufferedAppend to{out};
  to.varint(reply.now_ms);
  to.varint(reply.done | (reply.ahead_ms != 0 ? ahead_bit : 0));
  if (reply.ahead_ms != 0) {
    to.varint(reply.ahead_ms);
  }
  to.bytes(reply.answers);
  to.finish();
}

std::optional<ProgramReply> program_reply_of(ByteView bytes) {
  ProgramReader reader{bytes};
  ProgramReply reply{.now_ms = reader.number(), .done = reader.number(), .answers = {}};
  if ((reply.done & ahead_bit) != 0) {
    reply.done -= ahead_bit;
    reply.ahead_ms = reader.number();
  }
  reply.answers = reader.rest();
  return reader.is_good() ? std::optional{reply} : std::nullopt;
}

namespace {

Command view_of_page(const Scan& scan) {
  const Command question = command_of(scan);
  Command view{.verb = Verb::view};
  append_program(view.value, {.attempt = {.stays = true},
                              .is_guarded = true,
                              .questions = {{Question::Kind::list, question.value}}});
  return view;
}

}  // namespace

Command key_page_command(std::uint64_t from, std::size_t keys_max) {
  return view_of_page({.from = from, .keys_max = keys_max});
}

Command prefix_page_command(ByteView prefix, std::uint64_t from) {
  std::string pattern;
  for (const char byte : prefix.substr(0, key_bytes_max)) {
    pattern.append({'\\', byte});
  }
  return view_of_page({.from = from, .keys_max = Scan::matching_keys, .pattern = pattern + "*"});
}

KeyPage key_page_of(const Reply& reply, ByteView prefix) {
  ByteView answers = program_reply_of(reply.value).value_or(ProgramReply{}).answers;
  const ScanPage found = page_of(read_string(answers).value_or("")).value_or(ScanPage{});
  KeyPage page{.status = reply.status, .why = reply.why, .next = found.next};
  for (const ByteView key : found.keys) {
    if (key.starts_with(prefix)) {
      page.keys.emplace_back(key);
    }
  }
  return page;
}

std::uint64_t version_of(const ScanPage& page) {
  std::uint64_t sum = page.next + page.items;
  for (const ByteView key : page.keys) {
    sum += hash_of(key);
  }
  return 2 * sum + 1;
}

}  // namespace kv
