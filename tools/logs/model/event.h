// The names of the table of events, which nearly every reader of logs uses.
#pragma once

#include "common/wire/event_types.h"

namespace kv::logs {

using wire::Author;
using wire::Duty;
using wire::Event;
using wire::EventKind;
using wire::EventType;
using wire::OtherEnd;
using wire::Reason;

}  // namespace kv::logs
