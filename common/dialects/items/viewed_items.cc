#include "common/dialects/items/viewed_items.h"

#include <algorithm>
#include <bit>
#include <utility>

#include "common/core/varint.h"

namespace kv::dialects {
namespace {

/// A change of a page changes its item too. The text of a script needs no guard either: in phase 3,
/// it would make all runs of the script wait for one lock.
bool is_guarded(ByteView key) {
  const KeySpace space = parts_of(key).space;
  return space != KeySpace::page && space != KeySpace::script;
}

std::uint64_t version_of_guard(const ReadSet::Read& read) {
  using enum ReadSet::Read::Guard;
  if (read.guard == any_absence) {
    return UINT64_MAX - 1;  // the key is absent, whenever it was erased
  }
  return Found{read.guard == stored ? std::optional<ByteView>{""} : std::nullopt, read.revision}
      .version();
}

/// In a program, at least: its kind, the key with its length, and the version as a varint.
std::size_t bytes_of_guard(const ReadSet::Read& read) {
  const auto version_bits = static_cast<std::size_t>(std::bit_width(version_of_guard(read)));
  return is_guarded(read.key) ? 2 + read.key.size() + (version_bits + 6) / 7 : 0;
}

}  // namespace

// --- for a run -----------------------------------------------------------------------------------

Found ViewedItems::find(ByteView key) {
  std::optional<Read> found = keys_.find(key);
  if (!found) {
    found = read(key);
  }
  misses_ = misses_ || !found;
  return found ? Found{found->stored, found->revision} : Found{};
}

/// Nothing if the run can't go on.
std::optional<ViewedItems::Read> ViewedItems::read(ByteView key) {
  std::optional<Read> kept;
  if (view_ && bytes_ <= bytes_max) {
    const auto copy = [&](const Found& found) { kept = keep(key, found); };
    view_->visit(key, std::cref(copy));
  }
  return kept;
}

ViewedItems::Read ViewedItems::keep(ByteView key, const Found& found) {
  // No answer depends on a list of scripts, and a script's name stands for its text.
  const KeySpace space = parts_of(key).space;
  if (space != KeySpace::script_list && (space != KeySpace::script || !found.stored)) {
    has_met_undecided_ = has_met_undecided_ || view_->is_undecided(owner_of(key));
  }
  Read read = read_of(key, found);
  if (sees_ == Sees::values) {
    const Item item = item_of(found.stored.value_or(""));
    read.guard = item.is_over(now_ms_) ? Read::Guard::any_absence : read.guard;
    if (item.is_over(view_->facts().settled_ms)) {
      read.stored.reset();  // so a script that only reads has nothing to erase
    } else if (item.is_over(now_ms_)) {
      has_read_expired_ = true;
    }
  }
  value_bytes_ += read.stored.value_or("").size();
  bytes_ += key.size() + read.stored.value_or("").size();
  set_guard_bytes(guard_bytes() + bytes_of_guard(read));
  return keys_.add(read);
}

ViewedItems::Read ViewedItems::read_of(ByteView key, const Found& found) const {
  using enum Read::Guard;
  const Read::Guard if_absent = sees_ == Sees::values ? any_absence : erased;
  return {key, found.stored, found.revision, found.stored ? stored : if_absent};
}

void ViewedItems::list(const Scan& scan, commands::Budget& budget, Listing& listing) {
  Scan timeless = scan;
  timeless.now_ms = 0;  // the store has its own
  const Bytes text = kv::command_of(timeless).value;
  // A count gets more expensive with every write of others, so it is made once.
  if (const auto known = lists_.find(text); known != lists_.end() && scan.keys_max == 0) {
    listing.items = known->second.items;
    return;
  }
  if (!view_ || !view_->list(scan, budget, listing)) {
    misses_ = true;
    return;
  }
  has_met_undecided_ = has_met_undecided_ || view_->is_undecided({});
  Bytes page;
  begin_page(page, listing.next, listing.items, 0);
  page += listing.keys;
  if (!budget.is_refused()) {
    lists_[text] = {version_of(page_of(page).value_or(ScanPage{})), listing.items};
  }
}

bool ViewedItems::has_expired(std::uint64_t now_ms) const {
  return view_ && std::ranges::min(view_->facts().first_unsettled_end_ms) <= now_ms;
}

bool ViewedItems::has_expired_in(unsigned database, std::uint64_t now_ms) const {
  return view_ && view_->facts().first_unsettled_end_ms[database] <= now_ms;
}

Totals ViewedItems::totals() {
  misses_ = misses_ || !view_;
  return view_ ? view_->facts().totals : Totals{};
}

// --- between runs --------------------------------------------------------------------------------

Basis ViewedItems::begin_run() {
  misses_ = has_met_undecided_ = has_read_expired_ = false;
  if (reuses_keys_) {
    return {.now_ms = now_ms_, .feature_level = level_, .ahead_ms = ahead_ms_};
  }
  keys_.clear();
  lists_.clear();
  bytes_ = value_bytes_ = 0;
  set_guard_bytes(0);
  if (!view_) {
    return {.now_ms = Stamp::time_unknown, .feature_level = level_};
  }
  // An unsettled expiry makes a run write, and then others can overtake it. At the store's own time
  // there is none. That time will do if it is no earlier than the last run's.
  const StoreView::Facts& facts = view_->facts();
  // Earlier rules bind only the store, such as that a list erases all expired items.
  level_ = std::max(facts.basis.feature_level, level_of(Feature::lists_by_database));
  const bool takes_settled =
      sees_ == Sees::values && may_have_met_expired_ && facts.settled_ms >= now_ms_;
  now_ms_ = takes_settled ? facts.settled_ms : facts.basis.now_ms;
  ahead_ms_ = facts.basis.ahead_ms;
  may_have_met_expired_ = has_expired(now_ms_);
  return {.now_ms = now_ms_, .feature_level = level_, .ahead_ms = ahead_ms_};
}

void ViewedItems::end_run() {
  if (!std::exchange(view_, nullptr)) {
    return;
  }
  undecided_runs_ = has_met_undecided_ ? undecided_runs_ + 1 : 0;
  if (has_met_undecided_) {
    await_undecided_keys();
  }
  if (!keeps_values()) {
    keys_.drop_values();
  }
}

/// A run goes on after an undecided key, so that one wait is enough for all its keys.
void ViewedItems::await_undecided_keys() {
  misses_ = true;
  keys_.each([this](const Read& each) {
    const KeySpace space = parts_of(each.key).space;
    if (awaited_.size() <= awaited_keys_max &&
        (space == KeySpace::item || (space == KeySpace::script && !each.stored))) {
      awaited_.emplace(each.key);
    }
  });
  if (!lists_.empty() || undecided_runs_ >= undecided_runs_max ||
      awaited_.size() > awaited_keys_max) {
    awaited_ = {Bytes{}};
  }
}

Program ViewedItems::wanted() const {
  Program program{.is_guarded = true, .wants_view = true};
  for (const Bytes& key : awaited_) {
    program.questions.push_back({Question::Kind::key, key});
  }
  return program;
}

std::vector<Question> ViewedItems::guards() const {
  std::vector<Question> questions;
  questions.reserve(keys_.size() + lists_.size());
  keys_.each([&questions](const Read& each) {
    if (is_guarded(each.key)) {
      questions.push_back({Question::Kind::short_key, each.key, version_of_guard(each)});
    }
  });
  std::ranges::sort(questions, {}, &Question::text);
  for (const auto& [scan, each] : lists_) {
    questions.push_back({Question::Kind::list, scan, each.version});
  }
  return questions;
}

void ViewedItems::learn(const std::vector<Question>& asked, const ProgramReply& reply,
                        const std::shared_ptr<StoreView>& view) {
  view_ = view;
  // A view serves expired items better: a run may write only because it has met one.
  reuses_keys_ = !view && keeps_values() && lists_.empty() && !has_read_expired_ &&
                 update_keys(asked, reply.answers);
  keys_.each([&](const Read& each) {
    reuses_keys_ = reuses_keys_ && !item_of(each.stored.value_or("")).is_over(reply.now_ms);
  });
  now_ms_ = reuses_keys_ ? reply.now_ms : now_ms_;
}

/// False unless some keys have changed, and nothing but their answers is needed to read them.
bool ViewedItems::update_keys(const std::vector<Question>& guards, ByteView answers) {
  bool has_changed = false;
  for (const Question& guard : guards) {
    ByteView answer = read_string(answers).value_or("");
    const std::optional<Read> known = keys_.find(guard.text);
    const std::optional<std::uint64_t> version = read_varint(answer);
    if (!version || !known) {
      continue;
    }
    if (item_of(answer).pages > 0) {
      return false;
    }
    const bool exists = *version % 2 == 1;
    const Read read =
        read_of(guard.text, {exists ? std::optional{answer} : std::nullopt, *version / 2});
    keys_.erase(read.key);
    keys_.add(read);
    value_bytes_ += answer.size();  // the old value keeps its memory
    set_guard_bytes(guard_bytes() - bytes_of_guard(*known) + bytes_of_guard(read));
    has_changed = true;
  }
  return has_changed;
}

}  // namespace kv::dialects
