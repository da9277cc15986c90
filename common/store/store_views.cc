// The store's part in its views: views/store_view.h.
#include "common/core/check.h"
#include "common/kv/items/budget.h"
#include "common/kv/program.h"
#include "common/store/store.h"
#include "common/store/views/store_view.h"

namespace kv {

void Store::read(const Command& command, Reply& reply) {
  check(!changes_something(command.verb));
  if (!asks_for_view(command)) {
    apply(command, reply);
    read_work_ += reply.value.size() / commands::Budget::bytes_in_work;
    return;
  }
  const Basis now = basis(command.stamp);
  if (now.now_ms == Stamp::time_unknown) {
    reply = Reply::failure(Status::aborted, FailureReason::time_is_needed);
    return;
  }
  if (!undo_log_) {
    undo_log_ = std::make_shared<UndoLog>(*this);
  }
  StoreView::Facts facts{.basis = now, .totals = totals(), .settled_ms = time_ms_};
  facts.totals.used_bytes = now.used_bytes;  // INFO shows what counts at this feature level
  for (unsigned database = 0; database < databases; ++database) {
    facts.first_end_ms[database] = expiry_.first_after(database, 0);
    facts.first_unsettled_end_ms[database] = expiry_.first_after(database, time_ms_);
  }
  reply = {.view = std::make_shared<StoreView>(undo_log_, facts)};
}

// Clang can't follow a lock that is taken in one function and released in another.

void Store::begin_change() QUINTET_LOCKS_UNCHECKED {
  if (changes_open_++ == 0) {
    undo_log_->mutex.lock();
  }
}

/// Without views, later changes need no lock.
void Store::end_change() QUINTET_LOCKS_UNCHECKED {
  if (--changes_open_ == 0) {
    const bool has_views = undo_log_->has_views();
    undo_log_->mutex.unlock();
    if (!has_views) {
      undo_log_.reset();
    }
  }
}

void Store::save_for_views(const HashedKey& key) QUINTET_LOCKS_UNCHECKED {
  undo_log_->save({EntryTable::address_of(key), key.key}, find(key.key));
}

void Store::lose_views() {
  if (const std::shared_ptr<UndoLog> log = std::move(undo_log_)) {
    const MutexLock lock{log->mutex};
    log->lose_all();
  }
}

}  // namespace kv
