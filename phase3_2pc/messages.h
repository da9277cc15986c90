// All messages and records of phase 3. The textbook's are in commit_messages.h and dt_log.h.
//
// messages/envelope.h says how they are encoded. docs/STORAGE.md defines the records' bytes.
#pragma once

#include "phase3_2pc/commit_messages.h"
#include "phase3_2pc/dt_log.h"
#include "phase3_2pc/messages/forwarding.h"
#include "phase3_2pc/messages/liveness.h"
#include "phase3_2pc/messages/membership.h"
