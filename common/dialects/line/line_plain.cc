// The short way through steps 2 to 5, for `GET key` and `PUT key value` at a server's own store.
//
// It parses up to 32 such lines, and passes them to the store in one call. The answers are the same
// as on the general way, which takes every request that the store leaves out.
#include <algorithm>
#include <span>

#include "common/dialects/line/line_conversation.h"
#include "common/wire/text/line_answers.h"
#include "common/wire/text/plain_line.h"

namespace kv::dialects {
namespace {

/// The output is complete when this object is destroyed.
class PlainLineAnswers final : public PlainAnswers {
 public:
  PlainLineAnswers(Bytes& out, std::size_t bytes_enough, LineBuffer& input)
      : answers_(out), bytes_enough_(bytes_enough), input_(input) {}

  bool add(const PlainRequest& request, const std::optional<ByteView>& found,
           std::uint32_t /*flags*/) override {
    if (answers_.bytes() >= bytes_enough_) [[unlikely]] {
      return false;
    }
    input_.consume(request.bytes);
    answers_.add_id(request.id_text);
    if (!request.gets) {
      answers_.add_ok();
    } else if (found) {
      answers_.add_value(*found);
    } else {
      answers_.add_not_found();
    }
    return true;
  }

 private:
  wire::LineAnswers answers_;
  const std::size_t bytes_enough_;
  LineBuffer& input_;
};

}  // namespace

/// Returns false if it has served no request.
bool LineConversation::serve_plain_lines(const Turn& turn) {
  // A partial line would be searched again after each recv().
  if (input_.continues_line() || !queue_.empty() || batch_ != nullptr) {
    return false;
  }
  const LineOwner::ShortWay way = turn.owner.short_way();
  if (way.store == nullptr) {
    return false;
  }
  const std::size_t most = 1 + std::min<std::size_t>(look_ahead_ - 1, way.requests_more);
  const std::size_t count = wire::read_plain_lines(input_.unread(), turn.plain.first(most));
  if (count == 0) {
    return false;
  }
  PlainLineAnswers answers{turn.out, way.answer_bytes, input_};
  const std::size_t done = way.store->execute_plain(turn.plain.first(count), answers);
  // The lines behind one that the store has left out are parsed twice, so take fewer for a while.
  look_ahead_ = static_cast<std::uint8_t>(
      done < count ? 1 : std::min(2 * std::size_t{look_ahead_}, plain_requests_max));
  if (done > 0) {
    next_number_ += done;
    turn.owner.served(turn.plain.first(done));
  }
  return done > 0;
}

}  // namespace kv::dialects
