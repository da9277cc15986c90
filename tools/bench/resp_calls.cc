#include "tools/bench/resp_calls.h"

#include <string>
#include <utility>

#include "common/wire/text/resp_reader.h"
#include "common/wire/text/resp_writer.h"
#include "tools/load/clients/load_dialect.h"

namespace kv::load {

RespCalls::Stream RespCalls::put(ByteView key, ByteView value) {
  wire::RespWriter{output_}.bulks({"SET", key, value});
  if (replicas_ == 0) {
    return begin(1);
  }
  wire::RespWriter{output_}.bulks({"WAIT", std::to_string(replicas_), "0"});
  return begin(2);
}

RespCalls::Stream RespCalls::get(ByteView key) {
  wire::RespWriter{output_}.bulks({"GET", key});
  return begin(1);
}

RespCalls::Stream RespCalls::begin(int replies) {
  under_way_.push_back({{.stream = next_stream_, .answered = true}, replies});
  return next_stream_++;
}

bool RespCalls::receive(ByteView bytes, std::vector<Answer>& answers) {
  input_ += bytes;
  ByteView rest = input_;
  while (const std::size_t length = answer_bytes(Dialect::resp, rest, {})) {
    if (length == answer_malformed || under_way_.empty()) {
      return false;
    }
    Call& call = under_way_.front();
    take_reply(rest.substr(0, length), call.answer);
    rest.remove_prefix(length);
    if (--call.replies_missing == 0) {
      answers.push_back(std::move(call.answer));
      under_way_.pop_front();
    }
  }
  input_.erase(0, input_.size() - rest.size());
  return true;
}

void RespCalls::take_reply(ByteView reply, Answer& answer) const {
  const wire::RespPart part = wire::read_resp_part(reply);
  if (part.mark == '-') {
    answer.answered = false;
  } else if (part.mark == ':') {
    answer.answered =
        answer.answered && wire::integer_of<std::uint64_t>(part.text).value_or(0) >= replicas_;
  } else if (part.mark == '$' && part.length >= 0) {
    answer.value = part.text;
  }
}

}  // namespace kv::load
