// Checks every row of the table against the code that reads it. kv_skeleton_test.cc does the same
// for RPC, and request_queue_test.cc for a read of an expired item.
#include "common/kv/verbs.h"

#include <fmt/format.h>

#include <string>
#include <vector>

#include <boost/test/unit_test.hpp>

#include "common/client/console.h"
#include "common/client/wording.h"
#include "common/kv/command_group.h"
#include "common/kv/names.h"
#include "common/wire/text/line.h"
#include "phase1_sockets/client/answer_filter.h"

namespace kv {
BOOST_AUTO_TEST_SUITE(kv_verbs)

namespace {

void for_each_line_verb(auto test) {
  for (const VerbSpec& spec : verb_table) {
    if (!spec.line.word.empty()) {
      BOOST_TEST_INFO_SCOPE(spec.name);
      test(spec);
    }
  }
}

/// The command that the row's form, such as "PUT key value", stands for.
Command command_of_form(const VerbSpec& spec) {
  const bool compares = spec.arguments == VerbSpec::Arguments::key_old_new;
  const char* const value = compares ? "new" : "value";
  return {.verb = spec.verb,
          .key = has_one_key(spec.verb) ? "key" : "",
          .value = takes_value(spec.verb) ? value : "",
          .expected = compares ? "old" : ""};
}

wire::LineRequest parsed_line(std::string_view line) {
  wire::LineRequest request;
  wire::parse_line(line, request);
  return request;
}

bool filter_takes(Verb verb, const std::string& answer) {
  struct : client::EventSink {
    void event(Level, std::string_view) override {}
  } events;
  sockets::AnswerFilter filter{events};
  filter.expect({.verb = verb, .origin = {.client = "c", .sequence = 1}});
  return filter.take("@c.1 " + answer, "server").has_value();
}

}  // namespace

BOOST_AUTO_TEST_CASE(released_verbs_keep_their_numbers_names_and_methods) {
  std::string rows;
  for (std::uint8_t number = 0; number <= 12; ++number) {
    const VerbSpec& spec = spec_of(Verb{number});
    rows += std::string{spec.name} + (changes_something(spec.verb) ? "! " : " ") +
            std::to_string(spec.method.id) + ", ";
  }
  BOOST_TEST(rows ==
             "get 16, put! 17, delete! 18, cas! 19, batch! 20, ping 1, scan 21, expire! 0, view 0, "
             "update! 0, backup 0, read_group 0, write_group! 0, ");
}

BOOST_AUTO_TEST_CASE(a_name_leads_back_to_its_verb_and_only_a_verb_with_a_word_fits_a_line) {
  for (const VerbSpec& spec : verb_table) {
    BOOST_TEST((named<Verb>(spec.name) == spec.verb));
    BOOST_TEST(wire::fits_line(command_of_form(spec)) == !spec.line.word.empty());
  }
}

BOOST_AUTO_TEST_CASE(a_form_is_parsed_in_any_letter_case_and_printed_again) {
  for_each_line_verb([](const VerbSpec& spec) {
    const Command command = command_of_form(spec);
    const std::string form{spec.line.form()};
    for (const std::string& line : {form, std::string{spec.name} + form.substr(spec.name.size())}) {
      BOOST_TEST((parsed_line(line).kind == wire::LineRequest::Kind::command));
      BOOST_TEST((parsed_line(line).command == command));
    }
    Bytes written;
    wire::append_line_request(written, command);
    BOOST_TEST(written == form + "\n");
    BOOST_TEST(client::request_text(command) == form);
    BOOST_TEST(client::help_text().contains("  " + form + " "));
    BOOST_TEST(client::unknown_verb_text().contains(spec.line.word));
  });
}

BOOST_AUTO_TEST_CASE(wrong_arguments_get_the_usage_of_the_row) {
  for_each_line_verb([](const VerbSpec& spec) {
    const std::string line = std::string{spec.line.word} + (has_one_key(spec.verb) ? "" : " x");
    BOOST_TEST(parsed_line(line).why == spec.line.usage);
  });
}

BOOST_AUTO_TEST_CASE(a_verb_with_at_most_one_value_can_be_written_with_brackets_or_commas) {
  for_each_line_verb([](const VerbSpec& spec) {
    const std::string word{spec.line.word};
    const std::string arguments = takes_value(spec.verb) ? "key,value" : "key";
    for (const std::string& line :
         {fmt::format("{}({})", word, arguments), fmt::format("{},{}", word, arguments)}) {
      const Result<wire::LineRequest> request = client::request_in(line);
      BOOST_TEST((request && request->command == command_of_form(spec)) ==
                 client::has_script_form(spec.verb));
    }
  });
}

BOOST_AUTO_TEST_CASE(server_and_client_agree_on_the_answers_of_a_row) {
  for_each_line_verb([](const VerbSpec& spec) {
    const bool has_value = answers_with_value(spec.verb);
    const std::string success = has_value ? "VALUE 5" : "OK";
    const Reply reply{.value = "5"};
    Bytes written;
    wire::append_line_answer(written, {}, spec.verb, reply);
    BOOST_TEST(written == success + "\n");
    BOOST_TEST(client::answer_text(spec.verb, reply) == success);

    BOOST_TEST(filter_takes(spec.verb, "VALUE 5") == has_value);
    BOOST_TEST(filter_takes(spec.verb, "OK") == !has_value);
    BOOST_TEST(filter_takes(spec.verb, "NOT_FOUND") == (spec.answer != VerbSpec::Answer::ok));
    BOOST_TEST(filter_takes(spec.verb, "CONFLICT") ==
               (spec.answer == VerbSpec::Answer::ok_if_equal));
    BOOST_TEST(filter_takes(spec.verb, "UNAVAILABLE busy"));
  });
}

BOOST_AUTO_TEST_CASE(a_verb_of_one_key_travels_in_a_group_if_its_number_fits) {
  for_each_line_verb([](const VerbSpec& spec) {
    const Command command = command_of_form(spec);
    BOOST_TEST(may_be_grouped(command) == (has_one_key(spec.verb) && spec.verb <= Verb{15}));
    if (may_be_grouped(command)) {
      std::vector<Command> read;
      for_each_command(begin_group(command), [&](const Command& each) { read.push_back(each); });
      BOOST_TEST((read == std::vector{command}));
    }
  });
}

BOOST_AUTO_TEST_CASE(a_group_ends_at_a_number_that_no_verb_has) {
  Command group = begin_group({.verb = Verb::get, .key = "k"});
  for (std::size_t number = verb_table.size(); number <= 15; ++number) {
    group.value[1] = static_cast<char>(number);
    Command each;
    BOOST_TEST(!GroupReader(group, each).next());
  }
}

BOOST_AUTO_TEST_SUITE_END()
}  // namespace kv
