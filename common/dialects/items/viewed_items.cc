#include "common/dialects/items/viewed_items.h"

#include <algorithm>
#include <utility>

#include "common/core/varint.h"

namespace kv::commands {
namespace {

/// As a guard's version: the key is absent, whenever it was erased.
constexpr std::uint64_t any_absence = UINT64_MAX - 1;

}  // namespace

// --- for a run -----------------------------------------------------------------------------------

Found ViewedItems::find(ByteView key) {
  const auto known = keys_.find(key);
  const Read* const found = known != keys_.end() ? &known->second : read(key);
  misses_ = misses_ || found == nullptr;
  return found != nullptr ? Found{found->entry.stored, found->entry.revision} : Found{};
}

/// Null if the run can't go on.
const ViewedItems::Read* ViewedItems::read(ByteView key) {
  std::optional<StoreView::Entry> entry =
      view_ && bytes_ <= bytes_max ? view_->find(key) : std::nullopt;
  if (!entry) {
    return nullptr;
  }
  // No answer depends on a list of scripts, and a script's name stands for its text.
  const KeySpace space = parts_of(key).space;
  if (space != KeySpace::script_list && (space != KeySpace::script || !entry->stored)) {
    has_met_undecided_ = has_met_undecided_ || view_->is_undecided(owner_of(key));
  }
  std::uint64_t version = Found{entry->stored, entry->revision}.version();
  if (sees_ == Sees::values) {
    const Item item = item_of(entry->stored ? ByteView{*entry->stored} : ByteView{});
    version = !entry->stored || item.is_over(now_ms_) ? any_absence : version;
    if (item.is_over(view_->facts().settled_ms)) {
      entry->stored.reset();  // so a script that only reads has nothing to erase
    } else if (item.is_over(now_ms_)) {
      has_read_expired_ = true;
    }
  }
  bytes_ += key.size() + (entry->stored ? entry->stored->size() : 0);
  return &keys_.emplace(key, Read{std::move(*entry), version}).first->second;
}

void ViewedItems::list(const Scan& scan, Budget& budget, Listing& listing) {
  Scan timeless = scan;
  timeless.now_ms = 0;  // the store has its own
  const Bytes text = kv::command_of(timeless).value;
  // A count gets more expensive with every write of others, so it is made once.
  if (const auto known = lists_.find(text); known != lists_.end() && scan.keys_most == 0) {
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
    return {.now_ms = now_ms_, .feature_level = newest_feature_level};
  }
  keys_.clear();
  lists_.clear();
  bytes_ = 0;
  if (!view_) {
    return {.now_ms = Stamp::time_unknown, .feature_level = newest_feature_level};
  }
  // An unsettled expiry makes a run write, and then others can overtake it. At the store's own time
  // there is none. That time will do if it is no earlier than the last run's.
  const StoreView::Facts& facts = view_->facts();
  const bool takes_settled =
      sees_ == Sees::values && may_have_met_expired_ && facts.settled_ms >= now_ms_;
  now_ms_ = takes_settled ? facts.settled_ms : facts.basis.now_ms;
  may_have_met_expired_ = has_expired(now_ms_);
  return {.now_ms = now_ms_, .feature_level = newest_feature_level};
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
    for (auto& [key, each] : keys_) {
      each.entry.stored.reset();
    }
  }
}

/// A run goes on after an undecided key, so that one wait is enough for all its keys.
void ViewedItems::await_undecided_keys() {
  misses_ = true;
  for (const auto& [key, each] : keys_) {
    if (const KeySpace space = parts_of(key).space;
        space == KeySpace::item || (space == KeySpace::script && !each.entry.stored)) {
      awaited_.insert(key);
    }
  }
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

/// A change of a page changes its item too. The text of a script needs no guard either: in phase 3,
/// it would make all runs of the script wait for one lock.
std::vector<Question> ViewedItems::guards() const {
  std::vector<Question> questions;
  for (const auto& [key, each] : keys_) {
    if (const KeySpace space = parts_of(key).space;
        space != KeySpace::page && space != KeySpace::script) {
      questions.push_back({Question::Kind::short_key, key, each.version});
    }
  }
  for (const auto& [scan, each] : lists_) {
    questions.push_back({Question::Kind::list, scan, each.version});
  }
  return questions;
}

void ViewedItems::learn(const std::vector<Question>& asked, const ProgramReply& reply,
                        const std::shared_ptr<StoreView>& view) {
  view_ = view;
  // A view serves expired items better: a run may write only because it has met one.
  const auto has_expired_since = [&reply](const auto& each) {
    const std::optional<Bytes>& stored = each.second.entry.stored;
    return stored && item_of(*stored).is_over(reply.now_ms);
  };
  reuses_keys_ = !view && keeps_values() && lists_.empty() && !has_read_expired_ &&
                 update_keys(asked, reply.answers) &&
                 std::ranges::none_of(keys_, has_expired_since);
  now_ms_ = reuses_keys_ ? reply.now_ms : now_ms_;
}

/// False unless some keys have changed, and nothing but their answers is needed to read them.
bool ViewedItems::update_keys(const std::vector<Question>& guards, ByteView answers) {
  bool has_changed = false;
  for (const Question& guard : guards) {
    ByteView answer = read_string(answers).value_or("");
    const auto known = keys_.find(guard.text);
    const std::optional<std::uint64_t> version = read_varint(answer);
    if (!version || known == keys_.end()) {
      continue;
    }
    if (item_of(answer).pages > 0) {
      return false;
    }
    const bool exists = *version % 2 == 1;
    known->second = {.entry = {exists ? std::optional{Bytes{answer}} : std::nullopt, *version / 2},
                     .version = exists || sees_ == Sees::revisions ? *version : any_absence};
    has_changed = true;
  }
  return has_changed;
}

}  // namespace kv::commands
