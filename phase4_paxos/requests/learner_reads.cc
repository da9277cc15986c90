#include "phase4_paxos/requests/learner_reads.h"

#include "common/kv/program.h"

namespace kv::paxos {

void LearnerReads::answer(Instant now, StateMachine& machine, bool has_open_slot,
                          RoleOutput& output) {
  for (; !waiting_.empty(); waiting_.pop_front(), commands_ = viewers_ = 0) {
    const ReadNow& reads = waiting_.front();
    ReadDone done{.number = reads.number, .has_open_slot = has_open_slot, .first = commands_};
    for (; commands_ < reads.commands.size(); ++commands_) {
      const Command& command = reads.commands[commands_];
      Reply reply;
      if (!reader_.read(now, reads.deadline.value_or(never), machine, command, reply)) {
        break;
      }
      if (viewers_ < reads.viewers.size() && asks_for_view(command)) {
        const RequestId viewer{reads.viewers[viewers_++]};
        if (reply.status != Status::unavailable) {  // the frontend passes a refusal on
          output.answer_view(viewer, std::exchange(reply, {}));
        }
      }
      done.replies.push_back(std::move(reply));
    }
    if (!done.replies.empty()) {
      output.send_before_sync(output.self(), pack(done));
    }
    if (commands_ < reads.commands.size()) {
      return;
    }
  }
}

}  // namespace kv::paxos
