#include "common/dialects/fetched_items.h"

#include <set>

#include "common/core/varint.h"
#include "common/kv/local_service.h"

namespace kv::dialects {
namespace {

/// A script's name stands for its text, and totals are only reported. So neither needs a guard. In
/// phase 3, a guard would make all runs of a script wait for one lock.
bool needs_guard(ByteView text, Question::Kind kind) {
  return kind == Question::Kind::list ||
         (kind != Question::Kind::totals && parts_of(text).space != KeySpace::script);
}

}  // namespace

// --- for a run -----------------------------------------------------------------------------------

/// Empty if it is not known.
ByteView FetchedItems::answer_to(Question::Kind kind, ByteView text) {
  Table& table = table_of(kind);
  auto entry = table.find(text);
  entry = entry != table.end() ? entry : table.emplace(text, Known{}).first;
  Known& known = entry->second;
  known.kind = kind;
  known.is_used = true;
  if (known.answer.empty() && !misses_ && moment_ > 0 && service_.local() != nullptr) {
    const Program program{.is_guarded = true, .questions = {{kind, entry->first}}};
    Command command{.verb = Verb::view};
    append_program(command.value, program);
    if (const ReplyView reply = service_.local()->execute(command); reply.status == Status::ok) {
      learn(program.questions, program_reply_of(reply.value).value_or(ProgramReply{}), nullptr);
      misses_ = bytes_ > commands::Budget::read_bytes_max;
    }
  }
  misses_ = misses_ || known.answer.empty();
  return known.answer;
}

Found FetchedItems::find(ByteView key) {
  ByteView answer = answer_to(Question::Kind::key, key);
  const std::uint64_t version = read_varint(answer).value_or(0);
  return {.stored = version % 2 == 1 ? std::optional{answer} : std::nullopt,
          .revision = version / 2};
}

void FetchedItems::list(const Scan& scan, commands::Budget& budget, Listing& listing) {
  Scan timeless = scan;
  timeless.now_ms = 0;  // the store has its own
  const ByteView answer = answer_to(Question::Kind::list, kv::command_of(timeless).value);
  budget.spend(answer.size());
  const ScanPage page = page_of(answer).value_or(ScanPage{});
  listing.next = page.next;
  listing.items += page.items;
  for (const ByteView key : page.keys) {
    write_string(listing.keys, key);
  }
}

Totals FetchedItems::totals() {
  ByteView answer = answer_to(Question::Kind::totals, {});
  Totals totals;
  Totals::each_number(
      [&answer](std::uint64_t& number) { number = read_varint(answer).value_or(0); }, totals);
  return totals;
}

void FetchedItems::foresee(ByteView key) {
  if (moment_ == 0 && !keys_.contains(key)) {
    keys_.emplace(key, Known{.kind = Question::Kind::short_key});
  }
}

// --- between runs --------------------------------------------------------------------------------

Basis FetchedItems::begin_run() {
  misses_ = false;
  for (Table* table : {&keys_, &lists_}) {
    std::erase_if(*table, [](const auto& each) { return each.second.answer.empty(); });
    for (auto& [text, known] : *table) {
      known.is_used = false;
    }
  }
  return {.now_ms = time_.now_ms(), .ahead_ms = time_.ahead_ms()};
}

Program FetchedItems::wanted() const {
  Program program{.is_guarded = true};
  for (const Table* table : {&keys_, &lists_}) {
    for (const auto& [text, known] : *table) {
      if (known.answer.empty()) {
        program.questions.push_back({known.kind, text});
      }
    }
  }
  return program;
}

void FetchedItems::each_guard(const std::function<void(const Bytes&, const Known&)>& visit) const {
  for (const Table* table : {&keys_, &lists_}) {
    for (const auto& [text, known] : *table) {
      if (known.is_used && needs_guard(text, known.kind)) {
        visit(text, known);
      }
    }
  }
}

std::vector<Question> FetchedItems::guards() const {
  std::vector<Question> questions;
  each_guard([&questions](const Bytes& text, const Known& known) {
    ByteView answer = known.answer;
    questions.push_back({known.kind, text,
                         known.kind == Question::Kind::list
                             ? version_of(page_of(answer).value_or(ScanPage{}))
                             : read_varint(answer).value_or(0)});
  });
  return questions;
}

bool FetchedItems::is_of_one_moment() const {
  std::set<std::uint64_t> moments;
  each_guard([&moments](const Bytes& text, const Known& known) {
    // No answer depends on a list of scripts.
    if (known.kind == Question::Kind::list || parts_of(text).space != KeySpace::script_list) {
      moments.insert(known.moment);
    }
  });
  return moments.size() <= 1;
}

void FetchedItems::learn(const std::vector<Question>& asked, const ProgramReply& reply,
                         const std::shared_ptr<StoreView>& /*view*/) {
  // Further fetches keep the time, because a script may name a key after it.
  const bool are_guards = !asked.empty() && asked.front().version != 0;
  if (++moment_ == 1 || are_guards) {
    time_ = {reply.now_ms, reply.ahead_ms};
  }
  ByteView answers = reply.answers;
  for (const Question& question : asked) {
    Known& known = table_of(question.kind).find(question.text)->second;
    known.moment = moment_;
    if (const ByteView answer = read_string(answers).value_or(""); !answer.empty()) {
      bytes_ += answer.size() - known.answer.size();
      known.answer = answer;
    }
  }
  for (Table* table : {&keys_, &lists_}) {
    for (auto each = table->begin(); are_guards && each != table->end();) {
      const bool is_stale =
          each->second.moment != moment_ && needs_guard(each->first, each->second.kind);
      bytes_ -= is_stale ? each->second.answer.size() : 0;
      each = is_stale ? table->erase(each) : std::next(each);
    }
  }
}

}  // namespace kv::dialects
