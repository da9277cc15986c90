#include "common/store/commands/execute.h"

#include <algorithm>
#include <numeric>

#include "common/core/varint.h"
#include "common/kv/names.h"
#include "common/kv/program.h"
#include "common/store/commands/replay.h"
#include "common/store/commands/request.h"
#include "common/store/commands/reservations.h"
#include "common/store/commands/workspace.h"

namespace kv {
namespace {

using commands::Budget;
using commands::Workspace;

/// A program stops when it reaches one of these limits, and its remaining requests wait for the
/// next program. So one entry takes little time, and a slow reader holds back its long answers.
/// Where a write stops is part of its feature level.
struct ProgramLimits {
  std::size_t touched_bytes = 256 * 1024;  // found or written
  std::size_t found_bytes_max = SIZE_MAX;  // a found entry adds at most this to the touched bytes
  std::size_t answer_bytes = SIZE_MAX;
  /// Counts from level 2 on. A request can work long on a few bytes.
  std::uint64_t work = Budget::work_max / 16;
};

/// STRLEN or a refused SET NX finds a long value without reading it, and a ZADD finds and writes
/// several pages. So newer levels count little for a found entry, and limit the answers instead.
ProgramLimits limits_of(FeatureLevel level, Verb verb) {
  constexpr std::size_t answer_bytes = 256 * 1024;
  if (has(level, Feature::longer_write_programs)) {
    return {.touched_bytes = 2 * 1024 * 1024, .found_bytes_max = 64, .answer_bytes = answer_bytes};
  }
  if (has(level, Feature::longer_read_programs) && verb == Verb::view) {
    return {.found_bytes_max = 2048, .answer_bytes = answer_bytes};
  }
  return {};
}

/// A command stops before it has written this much, except in its last request, and the request
/// that reaches the memory limit completes. So with this much space the limit refuses nothing.
constexpr std::uint64_t ample_bytes = 4 * 1024 * 1024;

/// Without a limit, requests are not weighed, and may write in place. That changes where a program
/// stops, so it begins with level 5.
bool may_ignore_memory_max(const Basis& basis) {
  return basis.used_bytes + ample_bytes <= basis.memory_max &&
         has(basis.feature_level, Feature::default_memory_limit);
}

Reply refusal_for(const Budget& budget) {
  const bool is_full = budget.reason() == FailureReason::store_is_full;
  return {
      is_full ? Status::unavailable : Status::bad_request, {}, budget.refusal(), budget.reason()};
}

// --- the effects of the verbs --------------------------------------------------------------------

/// Without a stamp, values come in their stored form.
Item item_for(const Workspace& items, ByteView value) {
  return items.basis().now_ms == 0 ? item_of(value) : Item{.value = value};
}

bool holds_value(const Workspace& items, const std::optional<Item>& item, ByteView value) {
  if (item && items.basis().now_ms == 0 && has_head(value)) {
    return *item == item_of(value);
  }
  return item && item->kind == ItemKind::string && item->value == value;
}

Reply read_value(Workspace& items, ByteView key) {
  const std::optional<Item> item = items.get(key);
  if (item && item->kind != ItemKind::string) {
    return Reply::failure(Status::bad_request, FailureReason::other_kind);
  }
  return item ? Reply{.value = std::string{item->value}} : Reply{.status = Status::not_found};
}

/// The item for a value that `command` writes.
Item new_item(Workspace& items, const Command& command, ByteView value) {
  Item item = item_for(items, value);
  if (command.lives_ms != 0 && items.basis().now_ms != 0) {
    item.ends_ms =
        items.basis().time().from_utc(items.utc_ms() + std::min(command.lives_ms, lives_ms_max));
  }
  return item;
}

Status put_value(Workspace& items, const Command& command) {
  if (command.verb == Verb::compare_and_set) {
    if (const std::optional<Item> old = items.get(command.key);
        !holds_value(items, old, command.expected)) {
      return old ? Status::conflict : Status::not_found;
    }
  }
  items.put(command.key, new_item(items, command, command.value));
  return Status::ok;
}

Status erase_value(Workspace& items, ByteView key) {
  if (!items.get(key)) {
    return Status::not_found;
  }
  items.erase(key);
  return Status::ok;
}

bool holds_guard(Workspace& items, const Guard& guard) {
  if (guard.revision != 0) {
    const Found then{guard.absent ? std::nullopt : std::optional<ByteView>{""}, guard.revision};
    return items.find(item_key(0, guard.key)).is_unchanged_since(then.version());
  }
  const std::optional<Item> item = items.get(guard.key);
  return guard.absent ? !item : holds_value(items, item, guard.value);
}

Status run_batch(Workspace& items, const Command& batch) {
  if (!std::ranges::all_of(batch.guards,
                           [&items](const Guard& guard) { return holds_guard(items, guard); })) {
    return Status::conflict;
  }
  for (const Write& write : batch.writes) {
    if (write.erase) {
      erase_value(items, write.key);
    } else {
      items.put(write.key, new_item(items, batch, write.value));
    }
  }
  return Status::ok;
}

/// The read that an expire with a key ends with.
Verb read_after(const Command& expire) {
  return names_read_of_key(expire.expected) ? *named<Verb>(expire.expected) : Verb::get;
}

// The switch has no default, so that a verb without an effect does not compile.
#pragma GCC diagnostic push
#pragma GCC diagnostic error "-Wswitch"
Reply run_verb(Verb verb, Workspace& items, const Command& command) {
  switch (verb) {
    case Verb::get:
      return read_value(items, command.key);
    case Verb::put:
    case Verb::compare_and_set:
      return {.status = put_value(items, command)};
    case Verb::erase:
      return {.status = erase_value(items, command.key)};
    case Verb::batch:
      return {.status = run_batch(items, command)};
    case Verb::expire:
      for (const Write& write : command.writes) {
        items.find(write.key);
      }
      return command.key.empty() ? Reply{} : run_verb(read_after(command), items, command);
    case Verb::ping:
    case Verb::scan:
    case Verb::view:
    case Verb::update:
    case Verb::backup:
    case Verb::read_group:
    case Verb::write_group:
      break;  // Executor::execute(), the store or the state machine executes these
  }
  return {};
}
#pragma GCC diagnostic pop

Reply run_plain(Workspace& items, const Command& command, const Executor::Shortcuts* shortcuts) {
  Budget budget{items.basis().feature_level};
  items.begin(budget);
  items.notify_as(Notice::none);  // the writes tell enough
  Reply reply = run_verb(command.verb, items, command);
  if (command.wants_revision && command.verb != Verb::batch && reply.status < Status::bad_request) {
    reply.revision = items.find(item_key(0, command.key)).revision;
  } else if (command.wants_revision && reply.status == Status::ok) {
    reply.revision = items.revision();
  }
  if (!items.end()) {
    return refusal_for(budget);
  }
  if (shortcuts != nullptr) {
    items.hand_over(shortcuts->commit);
  }
  return reply;
}

// --- programs ------------------------------------------------------------------------------------

/// Returns the program, without what the command's feature level does not have.
std::optional<Program> program_in(const Command& command) {
  std::optional<Program> program = program_of(command.value);
  if (program && !has(command.stamp.feature_level, Feature::wide_reservations)) {
    program->attempt.wants_all_keys = program->attempt.wants_long_reservation = false;
  }
  if (program && program->is_guarded && !program->requests.empty() &&
      !has(command.stamp.feature_level, Feature::commits_with_commands)) {
    return std::nullopt;
  }
  return program;
}

/// Appends the answer, if the question does not have it yet. Returns whether its guard holds.
bool answer_question(Workspace& items, const Question& question, Bytes& out) {
  if (question.kind == Question::Kind::totals) {
    const Totals totals = items.totals();
    Totals::each_number([&out](std::uint64_t number) { write_varint(out, number); }, totals);
    return true;
  }
  if (question.kind == Question::Kind::list) {
    const Listing listing = items.list_stored(scan_of(question.text).value_or(Scan{}));
    begin_page(out, listing.next, listing.items, 0);
    out += listing.keys;
    if (version_of(page_of(out).value_or(ScanPage{})) == question.version) {
      out.clear();
    }
    return out.empty() || question.version == 0;
  }
  const Found found = items.find(question.text);
  if (question.kind == Question::Kind::revisions) {
    write_varint(out, std::max(items.basis().revision, found.revision));
    write_varint(out, found.revision);
    write_varint(out, items.basis().skipped.from);
    write_varint(out, items.basis().skipped.to);
    return true;
  }
  const ByteView value = found.stored.value_or("");
  if (question.version != 0 && found.is_unchanged_since(question.version)) {
    return true;
  }
  if ((question.kind == Question::Kind::key || value.size() <= Question::short_bytes_max) &&
      items.budget().read(value.size())) {
    write_varint(out, found.version());
    out += value;
  }
  return question.version == 0;
}

/// Returns whether the writes have happened.
bool run_guarded(Workspace& items, Program& program, Budget& budget, Bytes& answers) {
  items.begin(budget);
  items.now_ms();  // the front door needs the time
  bool holds = true;
  Bytes answer;
  for (const Question& question : program.questions) {
    answer.clear();
    holds = answer_question(items, question, answer) && holds;
    write_string(answers, answer);
  }
  if (!items.end() || !holds || (program.changes.empty() && program.requests.empty())) {
    return holds;
  }
  items.begin(budget);
  if (!program.requests.empty()) {
    commands::replay_writes(program, items);
  }
  items.flush(program.changes.flushed);
  if (has(items.basis().feature_level, Feature::revision_per_script)) {
    items.adopt_steps(program.changes);
  } else {
    items.adopt_events(program.changes.events);
    for (const Changes::Write& write : program.changes.writes) {
      items.write(write.key, write.stored);
    }
  }
  if (commands::violates_reservation(items, program.attempt)) {
    items.take_back();
    return false;
  }
  answers.clear();
  return items.end();
}

Reply run_scan(const Command& command, Items& items, const Basis& basis, std::uint64_t& work) {
  Scan scan = scan_of(command).value_or(Scan{});
  scan.now_ms = scan.which == Scan::Which::due ? basis.now_ms : scan.now_ms;
  scan.keys_max = std::min<std::uint64_t>(scan.keys_max, scan_keys_max);
  Budget budget{basis.feature_level};
  Listing listing;
  items.list(scan, budget, listing);
  work += budget.work();
  const Totals totals = items.totals();
  const std::uint64_t count = scan.which == Scan::Which::due
                                  ? std::reduce(totals.expiring.begin(), totals.expiring.end())
                                  : totals.items();
  Reply reply;
  begin_page(reply.value, listing.next, count, totals.memory_bytes, basis.is_full());
  reply.value += listing.keys;
  return reply;
}

// --- keys ----------------------------------------------------------------------------------------

void add_owners(const Program& program, std::vector<std::string>& keys) {
  keys.append_range(program.attempt.keys_to_reserve);
  for (const Question& question : program.questions) {
    if (question.kind != Question::Kind::totals) {
      keys.emplace_back(question.kind == Question::Kind::list ? "" : owner_of(question.text));
    }
  }
  for (const Changes::Write& write : program.changes.writes) {
    keys.emplace_back(owner_of(write.key));
  }
  if (program.changes.flushed != 0 || program.attempt.wants_all_keys) {
    keys.emplace_back();
  }
  Request request;
  std::vector<ByteView> words;
  for (ByteView rest = program.requests; const std::optional<ByteView> bytes = read_string(rest);) {
    if (read_request(*bytes, request)) {
      commands::add_keys(request, words, keys);
    }
  }
}

}  // namespace

bool Executor::write_in_place(const Shortcuts& shortcuts) {
  const Basis& basis = workspace_.basis();
  if (basis.memory_max != 0 || basis.has_reservations || !workspace_.holds_no_changes()) {
    return false;
  }
  const std::size_t touched = shortcuts.write_in_place(request_, answers_);
  if (touched > 0) {
    workspace_.count_direct_write(touched);
  }
  return touched > 0;
}

/// Returns how many requests it has executed.
std::uint64_t Executor::run_requests(const Program& program, Verb verb,
                                     const Shortcuts* shortcuts) {
  Workspace& items = workspace_;
  std::uint64_t done = 0;
  std::uint64_t work = 0;
  const ProgramLimits limits = limits_of(items.basis().feature_level, verb);
  items.limit_found_bytes(limits.found_bytes_max);
  for (ByteView rest = program.requests;
       items.touched_bytes() < limits.touched_bytes && answers_.size() < limits.answer_bytes &&
       work < limits.work;
       ++done) {
    const std::optional<ByteView> bytes = read_string(rest);
    if (!bytes || !read_request(*bytes, request_)) {
      break;
    }
    if (shortcuts != nullptr && write_in_place(*shortcuts)) {
      continue;
    }
    Budget budget{items.basis().feature_level};
    budget.depend_on_memory(/*writes=*/verb != Verb::view);
    items.begin(budget, request_.database, request_.seed);
    answer_.clear();
    commands::run_request(request_, items, words_, answer_);
    work += budget.counts_all_work() ? budget.work() : 0;
    work_ += budget.work();
    if (items.has_listed_after_writes() ||
        (!budget.is_refused() && commands::violates_reservation(items, program.attempt))) {
      items.take_back();
      break;
    }
    if (items.end()) {
      move_answer_to(answers_);
      if (shortcuts != nullptr) {
        items.hand_over(shortcuts->commit);
      }
      continue;
    }
    commands::append_failure(request_, refusal_for(budget), answers_);
    if (budget.reason() != FailureReason::store_is_full) {
      return done + 1;  // how much it has touched can differ between replicas
    }
  }
  return done;
}

Reply Executor::run_program(const Command& command, const Shortcuts* shortcuts) {
  Workspace& items = workspace_;
  std::optional<Program> program = program_in(command);
  if (!program) {
    return {.status = Status::bad_request, .why = "a malformed program"};
  }
  Budget budget{items.basis().feature_level};
  answers_.clear();
  const std::uint64_t done = !program->is_guarded ? run_requests(*program, command.verb, shortcuts)
                             : run_guarded(items, *program, budget, answers_) ? 1
                                                                              : 0;
  work_ += budget.work() + budget.nested_work();
  // The workspace may have the earlier time of the program's run.
  const bool has_run_time =
      program->run_ms != 0 && has(command.stamp.feature_level, Feature::commit_at_run_time);
  const std::uint64_t now_ms =
      std::max(items.basis().now_ms, has_run_time ? command.stamp.now_ms : 0);
  if (done > 0 || budget.is_refused()) {
    commands::free_keys(items, program->attempt);
  } else if (commands::reserve_keys(items, program->attempt, now_ms) && program->is_guarded) {
    write_string(answers_, "had its turn");  // wire bytes: see ProgramReply::answers
  }
  if (budget.is_refused()) {
    return refusal_for(budget);
  }
  Reply reply;
  append_reply(
      reply.value,
      {.now_ms = now_ms, .done = done, .answers = answers_, .ahead_ms = items.basis().ahead_ms});
  return reply;
}

Plan Executor::execute(const Command& command, const Basis& basis, const Shortcuts* shortcuts) {
  work_ = 0;
  if (command.verb == Verb::ping || command.verb == Verb::scan) {
    return {.reply = command.verb == Verb::scan ? run_scan(command, items_, basis, work_) : Reply{},
            .changes = {}};
  }
  if (may_ignore_memory_max(basis)) {
    Basis unlimited = basis;
    unlimited.memory_max = 0;
    workspace_.restart(unlimited, wants_notices_);
  } else {
    workspace_.restart(basis, wants_notices_);
  }
  const bool is_program = command.verb == Verb::view || command.verb == Verb::update;
  Plan plan{.reply = is_program ? run_program(command, shortcuts)
                                : run_plain(workspace_, command, shortcuts),
            .changes = workspace_.take_changes()};
  if (workspace_.misses()) {
    plan = {.reply = Reply::failure(Status::aborted, FailureReason::time_is_needed), .changes = {}};
  }
  drop_absent_pages(plan.changes);
  trim();
  return plan;
}

Changes Executor::execute_request(const Request& request, const Basis& basis,
                                  const CommitRequest& commit, Bytes& answers) {
  Budget budget{basis.feature_level};
  budget.depend_on_memory(/*writes=*/true);
  workspace_.restart(basis, wants_notices_);
  workspace_.begin(budget, request.database, request.seed);
  answer_.clear();
  commands::run_request(request, workspace_, words_, answer_);
  if (workspace_.end()) {
    answers += answer_;
    if (commit) {
      workspace_.hand_over(commit);
    }
  } else {
    commands::append_failure(request, refusal_for(budget), answers);
  }
  Changes rest = workspace_.take_changes();
  if (!rest.writes.empty()) {
    drop_absent_pages(rest);
  }
  trim();
  return rest;
}

/// A long first answer changes its owner instead of being copied.
void Executor::move_answer_to(Bytes& answers) {
  if (answers.empty() && answer_.size() > answers.capacity()) [[unlikely]] {
    answers.swap(answer_);
  } else {
    answers += answer_;
  }
}

/// A large field gives a hash many new pages, and most of them are empty.
void Executor::drop_absent_pages(Changes& changes) {
  std::erase_if(changes.writes, [this](const Changes::Write& write) {
    return !write.stored && parts_of(write.key).space == KeySpace::page &&
           !items_.find(write.key).stored;
  });
}

void Executor::trim() {
  constexpr std::size_t kept_bytes_max = 16 * 1024;
  workspace_.trim();
  if (answer_.capacity() + answers_.capacity() + words_.capacity() * sizeof(ByteView) +
          request_.watched.capacity() * sizeof(WatchedKey) >
      kept_bytes_max) [[unlikely]] {
    free_bytes(answer_);
    free_bytes(answers_);
    words_ = std::vector<ByteView>{};
    request_ = {};
  }
}

Plan execute(const Command& command, Items& items, const Basis& basis) {
  return Executor{items}.execute(command, basis);
}

std::vector<std::string> owners_of(const Command& command) {
  std::vector<std::string> keys;
  if (command.verb == Verb::view || command.verb == Verb::update) {
    add_owners(program_in(command).value_or(Program{}), keys);
  } else if (command.verb == Verb::scan || command.verb == Verb::backup) {
    keys.emplace_back();
  } else if (command.verb != Verb::batch && !command.key.empty()) {
    keys.push_back(item_key(0, command.key));
  }
  if (command.verb == Verb::batch) {
    for (const Guard& guard : command.guards) {
      keys.push_back(item_key(0, guard.key));
    }
  }
  for (const Write& write : command.writes) {
    if (command.verb == Verb::batch || command.verb == Verb::expire) {
      keys.push_back(command.verb == Verb::batch ? item_key(0, write.key)
                                                 : Bytes{owner_of(write.key)});
    }
  }
  std::ranges::sort(keys);
  keys.erase(std::unique(keys.begin(), keys.end()), keys.end());
  return keys;
}

}  // namespace kv
