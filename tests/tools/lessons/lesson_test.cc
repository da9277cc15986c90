// tests/e2e/lessons_test.py checks what each lesson says.
#include "tools/lessons/lesson.h"

#include <boost/test/unit_test.hpp>

#include "common/core/joined.h"
#include "tools/lessons/facts.h"
#include "tools/lessons/lesson_text.h"
#include "tools/lessons/replica_states.h"

namespace kv::lessons {
namespace {

std::string mistake_in(std::string_view text) {
  const Result<Lesson> lesson = read_lesson({"phase5_raft/lessons/x.lesson", text});
  const Result<LessonRun> run = lesson ? play_raft(*lesson) : Result<LessonRun>{lesson.error()};
  return run ? "" : run.error().message;
}

std::string mismatches_in(const std::string& text, Rule rule = Rule::kept) {
  const Lesson lesson = read_lesson({"phase4/x", text}).value();
  return joined(mismatches_of(lesson, play_paxos(lesson).value(), rule), " ");
}

/// What the clients of a run got. All sentences must be true of it, and it must have no damage.
std::string course_of(const Lesson& lesson) {
  const auto play = lesson.phase == 3 ? play_two_phase : lesson.phase == 4 ? play_paxos : play_raft;
  const Result<LessonRun> run = play(lesson);
  BOOST_REQUIRE(run.has_value());
  BOOST_TEST(damage_in(*run, lesson.phase).empty());
  BOOST_TEST(joined(mismatches_of(lesson, *run, Rule::kept), " ") == "");
  std::string course = !steps_text(lesson, *run).contains("split vote") ? "" : "split; ";
  std::vector<checker::Operation> history = run->history;
  std::ranges::sort(history, {}, &checker::Operation::call);
  for (const checker::Operation& operation : history) {
    course.append(operation.value).append(" ").append(name_of(operation.result)).append("; ");
  }
  return course;
}

}  // namespace

BOOST_AUTO_TEST_SUITE(tools_lessons)

BOOST_AUTO_TEST_CASE(a_mistake_in_a_file_is_named_with_its_line) {
  const std::string file = "phase5_raft/lessons/x.lesson:";
  BOOST_TEST(mistake_in("nodes 3\n\nsya event=crash\n").starts_with(file + "3: 'sya'"));
  BOOST_TEST(mistake_in("nodes 3\n  text\n").starts_with(file + "2: only"));
  BOOST_TEST(mistake_in("lesson Why?\n").starts_with(file + "1: this line must have the form"));
  BOOST_TEST(mistake_in("lesson 1 Why?\n  So.\nat 1s crush 1\n").starts_with(file + "3: 'crush'"));
  BOOST_TEST(
      mistake_in("nodes 3\nfact chosen\n").starts_with(file + "2: a fact must have the form"));
  BOOST_TEST(mistake_in("flags --fast\n").ends_with("can't have the flags '--fast'"));
}

BOOST_AUTO_TEST_CASE(line_ends_make_no_difference_and_the_story_is_left_out) {
  const Result<Lesson> lesson =
      read_lesson({"phase4_paxos/lessons/x.lesson",
                   "nodes 3\r\nlesson 2 Why?\r\n  One\r\n  two.\r\nstory 1 T\r\nend 1s\r\n"});
  BOOST_REQUIRE(lesson.has_value());
  BOOST_TEST(lesson->question == "Why?");
  BOOST_TEST(lesson->introduction == "One two.");
  BOOST_TEST(lesson->scenario == "nodes 3\n\n\n\n\n\n");
}

BOOST_AUTO_TEST_CASE(a_sentence_whose_cue_never_comes_ends_the_steps) {
  const Result<Lesson> lesson =
      read_lesson({"phase5_raft/lessons/x.lesson",
                   "nodes 3\nend 1s\nlesson 1 Why?\nsay event=leader\n  First.\nsay event=crash\n"
                   "  Second.\nsay event=send\n  Third.\n"});
  const LessonRun run = play_raft(lesson.value()).value();
  BOOST_TEST(joined(mismatches_of(*lesson, run, Rule::kept), " ").ends_with("`event=crash`."));
  BOOST_TEST(steps_text(*lesson, run) == "\nFirst.\n");
}

BOOST_AUTO_TEST_CASE(a_value_is_chosen_although_no_node_knows_it) {
  BOOST_TEST(
      mismatches_in("lesson 1 Why?\nsay event=request\nfact chosen: none\nfact committed: none\n"
                    "nodes 3\nflags --leader none\nat 400ms ask 1 get colour\n"
                    "at 799ms cut 2 to 1\nat 799ms cut 3 to 1\n"
                    "at 800ms ask 1 put colour blue\nend 900ms\n") ==
      "phase4/x:3 says `chosen: none`, but the run has `chosen: blue`.");
}

BOOST_AUTO_TEST_CASE(a_majority_of_different_ballots_chooses_nothing) {
  const Lesson lesson = read_lesson({"phase4/x", "fact chosen: none\n"}).value();
  LessonRun run{.lines = {},
                .history = {{.verb = Verb::put, .key = "k", .value = "v", .expected = {}}}};
  const auto accept = [&run](std::uint32_t node, const char* ballot) {
    run.changes.push_back({1, node, {.log = {{1, {.text = "k = v", .ballot = ballot}}}}});
  };
  accept(1, "1.1.1");
  accept(2, "2.2.1");
  accept(3, "3.3.1");
  BOOST_TEST(mismatches_of(lesson, run, Rule::kept).empty());
  accept(1, "3.3.1");
  BOOST_TEST(mismatches_of(lesson, run, Rule::kept).size() == 1U);
}

BOOST_AUTO_TEST_CASE(a_fact_counts_only_in_its_kind_of_run_and_needs_a_known_question) {
  const std::string text = "fact-with-rule down: 1\nfact-without-rule chsen: none\nend 100ms\n";
  BOOST_TEST(mismatches_in(text) == "phase4/x:1 says `down: 1`, but the run has `down: none`.");
  BOOST_TEST(mismatches_in(text, Rule::removed) ==
             "phase4/x:2 asks `chsen`, which is not a known question.");
}

BOOST_AUTO_TEST_CASE(a_lesson_needs_no_lucky_seed) {
  const Result<std::vector<Lesson>> lessons = all_lessons();
  BOOST_REQUIRE(lessons.has_value());
  for (Lesson lesson : *lessons) {
    if (lesson.phase <= 2 || lesson.name == "duel") {
      continue;
    }
    const std::string course = course_of(lesson);
    for (lesson.seed = 10; lesson.seed < 14; ++lesson.seed) {
      BOOST_TEST_CONTEXT(lesson.name << ", seed " << lesson.seed) {
        BOOST_TEST(course_of(lesson) == course);
      }
    }
  }
}

BOOST_AUTO_TEST_SUITE_END()

}  // namespace kv::lessons
