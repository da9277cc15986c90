// How a LineConversation recognizes and reads the legacy dialect, whose frames begin with a length.
#include "common/dialects/line/line_conversation.h"

namespace kv::dialects {

/// Returns false while it needs more bytes.
bool LineConversation::decide_dialect() {
  dialect_ = wire::dialect_of(input_.unread());
  if (dialect_ == wire::Dialect::undecided && input_ended_) {
    dialect_ = wire::Dialect::line;
  }
  return dialect_ != wire::Dialect::undecided;
}

LineConversation::Stop LineConversation::serve_legacy_frame(const Turn& turn) {
  const ByteView unread = input_.unread();
  ByteView rest = unread;
  ByteView text;
  if (!wire::take_legacy_frame(rest, text)) {
    return await_rest(turn);
  }
  wire::parse_legacy(wire::from_frame_text(text), turn.request);
  return serve_parsed(text, unread.size() - rest.size(), turn);
}

}  // namespace kv::dialects
