#include "tools/logs/compare/run_words.h"

#include <fmt/format.h>

namespace kv::logs {
namespace {

std::string times_text(std::uint64_t count) {
  return count == 1 ? "once" : std::to_string(count) + " times";
}

bool writes_stopped(const Row& row) {
  return row.majority_stood_still || 2 * row.outages_survived < row.outages_with_writes;
}

/// Returns a text such as " for 1.5 s". Between requests by hand, nobody measured such a time.
std::string duration_text(const Row& row, double seconds) {
  return row.is_by_hand || seconds < 0.05 ? "" : fmt::format(" for {:.1f} s", seconds);
}

std::string outages_text(const Row& row) {
  const std::string stopped = duration_text(row, row.without_writes_s.value_or(0));
  const std::string seen = "Every answer was right. A replica, role or link was down" +
                           duration_text(row, row.troubled_s) + ": ";
  if (row.outages_survived == row.outages_with_writes) {
    return seen + "writes went on" +
           (stopped.empty() ? "." : ", but waited" + stopped + " in all.");
  }
  if (row.outages_survived > 0) {
    return seen + fmt::format("the remaining majority wrote in {} of {} outages.",
                              row.outages_survived, row.outages_with_writes);
  }
  return seen + (stopped.empty() || row.is_opaque ? "the majority acknowledged no write meanwhile."
                                                  : "writes were impossible" + stopped + ".");
}

/// Returns the advice for a cluster that was asked to write during an outage.
Advice advice_after_outages(const Row& row) {
  const bool has_stopped = writes_stopped(row);
  const std::string no_loss = row.is_opaque ? "writes were not tried without each of its nodes"
                                            : "no write was tried while a replica was missing";
  const std::string no_crash = row.is_opaque ? "not every node crashed between a write and a read"
                                             : "no replica crashed between a write and a read";
  std::string because = outages_text(row);
  if (!has_stopped && !row.wrote_without_replica) {
    because += " But " + no_loss + ".";
  }
  if (!row.read_after_crash) {
    because += " The run does not show that data survives: " + no_crash + ".";
    return has_stopped ? Advice{"nothing yet", because, "a majority stood still, and " + no_crash}
           : row.wrote_without_replica
               ? Advice{"data that must stay writable, and can be rebuilt", because, no_crash}
               : Advice{"nothing yet", because, no_loss};
  }
  if (has_stopped || !row.wrote_without_replica) {
    return {"data that must not be lost, if writing may wait", because, has_stopped ? "" : no_loss};
  }
  return {"data that must not be lost, and must stay writable", because};
}

/// Returns the advice (which data to trust the store with) for a linearizable run. The advice
/// claims only what the run's faults have tested.
Advice advice_of_right_answers(const Row& row) {
  const std::string stopped = duration_text(row, row.without_writes_s.value_or(0));
  if (row.lacked_majority && row.outages_with_writes == 0) {
    return {"nothing yet",
            "Every answer was right. Writes were tried only while no majority of the replicas ran, "
            "or at a replica that had failed or was cut off. Then every protocol must refuse them. "
            "Stop a minority, and write at another replica.",
            "writes were tried only while no majority ran"};
  }
  if (row.troubled_s == 0 && row.outages_with_writes == 0) {
    return {"nothing yet",
            row.acceptors_failed == 0
                ? "Nothing failed while clients sent requests, so this run only shows speed and "
                  "cost. A pause by Ctrl-Z is not noticed."
                : fmt::format("Every answer was right, and acceptors failed {}. But no whole "
                              "replica and no link failed while clients sent requests.",
                              times_text(row.acceptors_failed)),
            "no replica or link failed under load"};
  }
  if (!row.has_replicas) {
    return {"data that may depend on one process",
            "Every answer was right, but there is no copy on another server that could take over" +
                (stopped.empty() ? "." : ": writes were impossible" + stopped + ".")};
  }
  if (row.outages_with_writes == 0) {
    return {
        "nothing yet",
        "Every answer was right. A replica, role or link was down, but no other replica was asked "
        "to write meanwhile.",
        "no write was tried during a fault"};
  }
  return advice_after_outages(row);
}

constexpr std::uint32_t last_phase_in_memory = 2;

bool keeps_data_in_memory(const Row& row) {
  return !row.has_replicas && row.phase <= last_phase_in_memory;
}

std::string speed_text(const Row& row, const Speed& speed, std::string_view what) {
  if (speed.answered == 0) {
    return fmt::format("no {}s", what);
  }
  return row.is_by_hand
             ? fmt::format("{} {}{}", speed.answered, what, speed.answered == 1 ? "" : "s")
             : fmt::format("{} {}s a second, 99 % within {:.1f} ms", rate_text(speed), what,
                           speed.p99_us * 1e-3);
}

}  // namespace

Advice advice_of(const Row& row) {
  switch (row.linearizable.verdict) {
    case Verdict::yes: {
      Advice advice = advice_of_right_answers(row);
      if (row.lacked_majority && row.outages_with_writes > 0) {
        advice.because +=
            " For a part of that time no majority of the replicas ran, and no protocol can write "
            "then.";
      }
      return advice;
    }
    case Verdict::no:
      if (row.went_down && keeps_data_in_memory(row)) {
        return {"caches, and data that can be rebuilt",
                "When its process was killed, it forgot what it had acknowledged."};
      }
      return {"nothing",
              "Its answers contradict each other, which no fault excuses. The proof shows these "
              "answers.",
              "its answers contradict each other"};
    case Verdict::cannot_tell:
    case Verdict::nothing_to_judge:
      break;
  }
  return {"nothing yet", "These logs don't show whether its answers were right.",
          "these logs don't show whether its answers were right"};
}

bool forgot_as_expected(const Row& row) {
  return row.linearizable.verdict == Verdict::no && row.went_down && row.phase != 0 &&
         keeps_data_in_memory(row);
}

std::string rate_text(const Speed& speed) {
  return fmt::format("{:.{}f}", speed.per_second,
                     speed.answered > 0 && speed.per_second < 10 ? 1 : 0);
}

std::string verdict_word(const Row& row) {
  const Judgement& judgement = row.linearizable;
  switch (judgement.verdict) {
    case Verdict::yes:
      return judgement.one_key_in == 1 ? "yes" : "yes 1/" + std::to_string(judgement.one_key_in);
    case Verdict::no:
      return "NO";
    case Verdict::cannot_tell:
      return "?";
    case Verdict::nothing_to_judge:
      break;
  }
  return "-";
}

std::string lesson_of(const Row& row) {
  const std::string answers = row.linearizable.verdict == Verdict::yes ? "Every answer was right"
                              : row.linearizable.verdict == Verdict::no
                                  ? "The answers contradict each other"
                                  : "The logs don't show whether the answers were right";
  return fmt::format("Acceptor threads failed {} at random, and restarted. {}.",
                     times_text(row.acceptors_failed), answers);
}

std::string figures_of(const Row& row) {
  if (row.is_sample) {
    return fmt::format("a sample of {} operations", row.operations);
  }
  std::string text =
      speed_text(row, row.writes, "write") + " · " + speed_text(row, row.reads, "read");
  if (row.messages_per_write) {
    text += fmt::format(
        " · {}{:.1f} messages{} a write", row.costs_are_bounds ? "at most " : "",
        *row.messages_per_write,
        row.syncs_per_write ? fmt::format(" and {:.1f} forced writes", *row.syncs_per_write) : "");
  }
  if (!row.is_by_hand) {
    text += fmt::format(" · stood still: writes {:.1f} s, reads {:.1f} s",
                        row.without_writes_s.value_or(0), row.without_reads_s.value_or(0));
  }
  if (row.retried > 0) {
    text += fmt::format(" · {} aborted and retried", row.retried);
  }
  const std::uint64_t refused = row.aborted + row.unavailable;
  if (refused + row.unknown > 0) {
    text += fmt::format(" · {} {}, {} ended unknown", refused,
                        row.is_by_hand ? "not done" : "refused", row.unknown);
  }
  return text;
}

}  // namespace kv::logs
