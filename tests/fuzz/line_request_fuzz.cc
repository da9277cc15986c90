// A request line. Any bytes are a request that can be written again as it was read, or have a
// reason why not. The answer is one line that a client can read.
#include <array>
#include <cstddef>
#include <cstdint>

#include "common/core/check.h"
#include "common/wire/text/line.h"
#include "common/wire/text/plain_line.h"

namespace kv::wire {
namespace {

LineRequest full() {
  return {.kind = LineRequest::Kind::exit,
          .command = {.verb = Verb::batch,
                      .origin = {.client = "c", .sequence = 3, .first_outstanding = 2},
                      .key = "k",
                      .value = "v",
                      .expected = "e",
                      .guards = {{.key = "g"}},
                      .writes = {{.key = "w"}}},
          .why = "old"};
}

void check_round_trip(ByteView line, const Command& command) {
  check(fits_line(command));
  Bytes written;
  append_line_request(written, command);
  check(written.size() ==
        line.size() + 1);  // except for the verb's case, there is only one way to write it
  LineRequest again;
  parse_line(without_line_end(written), again);
  check(again.kind == LineRequest::Kind::command && again.command == command);
}

/// `text` is a value of the store, or a reason of the service.
void check_answers(const Command& command, ByteView text) {
  for (int status = 0; status <= static_cast<int>(last_of(Status{})); ++status) {
    const Reply reply{
        .status = static_cast<Status>(status), .value = Bytes{text}, .why = Bytes{text}};
    Bytes answer;
    append_line_answer(answer, command.origin, command.verb, reply);
    check(answer.find('\n') == answer.size() - 1 && !answer.contains('\r'));
    LineAnswer read;
    check(parse_line_answer(without_line_end(answer), read));
    check(read.origin.client == command.origin.client);
    check(read.origin.sequence == command.origin.sequence);
  }
}

/// Plain lines at the start of a stream are read as if each had come alone.
void check_plain_lines(ByteView stream) {
  std::array<PlainRequest, plain_requests_max> requests;
  for (const PlainRequest& plain : std::span{requests}.first(read_plain_lines(stream, requests))) {
    check(stream.find('\n') == plain.bytes - 1);
    LineRequest alone;
    parse_line(without_line_end(stream.substr(0, plain.bytes)), alone);
    check(alone.kind == LineRequest::Kind::command);
    check(alone.command == Command{.verb = plain.gets ? Verb::get : Verb::put,
                                   .origin = {Bytes{plain.client}, plain.sequence},
                                   .key = Bytes{plain.key},
                                   .value = Bytes{plain.value}});
    Bytes answer;
    append_line_answer(answer, alone.command.origin, Verb::put, {});
    check(answer == Bytes{plain.id_text} + "OK\n");
    stream.remove_prefix(plain.bytes);
  }
}

void run(ByteView line) {
  check_plain_lines(line);
  LineRequest request;
  parse_line(line, request);
  LineRequest reused = full();
  parse_line(line, reused);
  check(reused.kind == request.kind && reused.command == request.command);
  check(reused.why == request.why);
  check((request.kind == LineRequest::Kind::malformed) != request.why.empty());
  if (request.kind == LineRequest::Kind::command) {
    check_round_trip(line, request.command);
  }
  check_answers(request.command, line);
}

}  // namespace
}  // namespace kv::wire

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* bytes, std::size_t size) {
  kv::wire::run({reinterpret_cast<const char*>(bytes), size});
  return 0;
}
