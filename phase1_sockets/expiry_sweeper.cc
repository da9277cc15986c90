#include "phase1_sockets/expiry_sweeper.h"

#include "common/kv/scan.h"

namespace kv::sockets {

ExpirySweeper::ExpirySweeper(EventLoop& loop, Service& items, Pace pace)
    : items_(items),
      pace_(pace),
      pages_(loop, [this](const Reply& page) { erase(page); }),
      erasures_(loop,
                [this](Status status) {
                  if (!stopped_) {
                    alarm_.arm(status == Status::ok ? Duration{1} : pace_.pause);
                  }
                }),
      alarm_(loop, [this] { ask_for_page(); }) {}

void ExpirySweeper::stop() {
  stopped_ = true;
  alarm_.disarm();
}

void ExpirySweeper::ask_for_page() {
  items_.submit(command_of({.keys_most = scan_keys_max,
                            .which = Scan::Which::due,
                            .overdue_ms = static_cast<std::uint64_t>(pace_.overdue.count())}),
                [this](const Reply& reply) { pages_.put(reply); });
}

void ExpirySweeper::erase(const Reply& page) {
  if (stopped_) {
    return;
  }
  const std::optional<ScanPage> due = page_of(page.value);
  is_store_full_ = due ? due->is_full : is_store_full_.load();
  if (!due || due->keys.empty()) {
    return alarm_.arm(pace_.pause);
  }
  Command command{.verb = Verb::expire};
  for (const ByteView key : due->keys) {
    command.writes.push_back({.key = Bytes{key}, .value = {}, .erase = true});
  }
  items_.submit(command, [this](const Reply& reply) { erasures_.put(reply.status); });
}

}  // namespace kv::sockets
