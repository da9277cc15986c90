#include "tools/copy/copier.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdlib>
#include <ranges>
#include <set>
#include <span>
#include <string>
#include <utility>

#include "common/kv/command.h"
#include "common/os/process/server_process.h"
#include "tools/copy/key_writer.h"
#include "tools/copy/page_copier.h"
#include "tools/copy/safe_text.h"

namespace kv::copy {
namespace {

constexpr std::uint32_t usual_databases = 16;
constexpr std::int64_t probe_lifetime_ms = 60'000;

}  // namespace

Copier::Copier(const Route& route, CopyReport& report, std::function<void()> on_key)
    : route_(route), report_(report), on_key_(std::move(on_key)) {}

Result<> Copier::run(std::optional<std::uint32_t> from, std::optional<std::uint32_t> to) {
  const ServerInfo& source = route_.source.info();
  if (auto current = check_source(source); !current) {
    return current;
  }
  if (auto selected = select_named(from.value_or(0), to.value_or(from.value_or(0))); !selected) {
    return selected;
  }
  if (auto probed = probe_target(); !probed) {
    return probed;
  }
  compare_clocks();
  name_what_is_no_key();
  if (source.is_replica()) {
    report_.add_note(fmt::format(
        "the source is a replica, which last heard its master {} s before the copy began; it may "
        "lack the latest writes",
        source.number("master_last_io_seconds_ago")));
  }
  const Result<> copied = copy_databases(from, to);
  return copied ? recheck_source() : copied;
}

/// A Redis replica without its master answers from old keys, or from none before its first sync.
Result<> Copier::check_source(const ServerInfo& now) const {
  if (now.is_replica() && now.text("master_link_status") != "up") {
    return route_.source.failure(fmt::format(
        "is a replica that {} its master {}:{}, so it may lack keys. Copy from the master, or wait "
        "for master_link_status:up. If the master is lost for good, first send REPLICAOF NO ONE",
        now.number("master_sync_in_progress") != 0 ? "still syncs with" : "does not reach",
        safe_text(now.text("master_host")), now.number("master_port")));
  }
  const ServerInfo& first = route_.source.info();
  if ((first.is_replica() || now.is_replica()) &&
      first.text("master_replid") != now.text("master_replid")) {
    return route_.source.failure("has changed its master or its role during the copy");
  }
  return {};
}

Result<> Copier::recheck_source() {
  if (route_.source.info().is_quintet()) {
    return {};
  }
  const auto now = route_.source.ask_info();
  return now ? check_source(*now) : now.error();
}

Result<> Copier::copy_databases(std::optional<std::uint32_t> from,
                                std::optional<std::uint32_t> to) {
  if (from) {
    return copy_database(*from, to.value_or(*from));
  }
  std::set<std::uint32_t> numbers{std::from_range, route_.source.info().databases()};
  numbers.insert_range(std::views::iota(0U, usual_databases));
  for (const std::uint32_t number : numbers) {
    if (auto copied = copy_database(number, number); !copied) {
      return copied;
    }
  }
  return {};
}

Result<> Copier::select_named(std::uint32_t from, std::uint32_t to) {
  for (const auto& [side, number] : {std::pair{&route_.source, from}, {&route_.target, to}}) {
    const auto exists = side->select(number);
    if (!exists) {
      return exists.error();
    }
    if (!*exists) {
      return side->failure("has no database " + std::to_string(number));
    }
  }
  return {};
}

/// Addresses can't tell that two replicas have the same store, but a key that appears in both can.
Result<> Copier::probe_target() {
  const std::string probe = "quintet-copy:probe:" + std::to_string(host::seed_or_drawn({}));
  const std::string expiry = std::to_string(route_.target.now_ms() + probe_lifetime_ms);
  const auto set = route_.target.ask(Requests{}.add({"SET", probe, "", "PXAT", expiry}));
  if (!set) {  // a full target may have all keys already
    return set.error().code == std::errc::no_space_on_device ? Result<>{} : set.error();
  }
  if (set->front().is_error()) {
    return Error{route_.target.unexpected("SET with PXAT", set->front()).message +
                 ": it must be Quintet, Valkey, or Redis from 6.2 on"};
  }
  const auto seen = route_.source.ask_for(RespAnswer::Kind::integer, {"EXISTS", probe});
  const auto deleted = route_.target.ask_for(RespAnswer::Kind::integer, {"DEL", probe});
  if (!seen || !deleted) {
    return seen ? deleted.error() : seen.error();
  }
  if (seen->number != 0) {
    return Error{"the source and the target are the same store, or replicas of it"};
  }
  return {};
}

void Copier::compare_clocks() {
  const std::int64_t ahead_ms = route_.target.now_ms() - route_.source.now_ms();
  const std::int64_t error_ms = route_.target.clock_error_ms() + route_.source.clock_error_ms();
  if (std::abs(ahead_ms) > expiry_tolerance_ms + error_ms) {
    route_.clock_shift_ms = ahead_ms;
    report_.add_note(fmt::format(
        "the target's clock is {:.1f} s {} the source's; keys keep the time that they have left",
        static_cast<double>(std::abs(ahead_ms)) / 1000, ahead_ms > 0 ? "ahead of" : "behind"));
  }
}

void Copier::name_what_is_no_key() {
  const ServerInfo& info = route_.source.info();
  if (const std::uint64_t count = info.number("number_of_functions"); count > 0) {
    report_.leave(fmt::format("the source's functions ({})", count));
  }
  if (const std::uint64_t count = info.number("number_of_cached_scripts"); count > 0) {
    report_.add_note(fmt::format(
        "the source's cached scripts ({}) are not copied; clients load them again", count));
  }
  if (info.is_quintet()) {
    report_.add_note("the keys' revisions are not copied");
  }
}

Result<> Copier::copy_database(std::uint32_t from, std::uint32_t to) {
  const auto at_source = route_.source.select(from);
  if (!at_source || !*at_source) {
    return at_source ? Result<>{} : at_source.error();
  }
  const auto at_target = route_.target.select(to);
  if (!at_target) {
    return at_target.error();
  }
  for (Bytes cursor = "0";;) {
    auto page = route_.source.ask_for(RespAnswer::Kind::array,
                                      {"SCAN", cursor, "COUNT", std::to_string(page_keys)});
    if (!page) {
      return page.error();
    }
    if (page->elements.size() != 2 || page->elements[1].kind != RespAnswer::Kind::array) {
      return route_.source.unexpected("SCAN", *page);
    }
    cursor = page->elements[0].text;
    if (auto copied = copy_scanned(from, page->elements[1].elements, *at_target);
        !copied || cursor == "0") {
      return copied;
    }
  }
}

Result<> Copier::copy_scanned(std::uint32_t database, RespAnswers& keys, bool has_database) {
  static_assert(key_bytes_max == 4096, "the message names it");
  const OutcomeListener on_outcome = [this, database](const Bytes& key, const Outcome& outcome) {
    report_.count(database, key, outcome);
    on_key_();
  };
  std::vector<Bytes> names;
  for (RespAnswer& key : keys) {
    if (!has_database) {
      on_outcome(key.text, {Outcome::Kind::left, "the target has no database of that number"});
    } else if (std::cmp_greater(key.number, key_bytes_max)) {
      on_outcome(key.text, {Outcome::Kind::left, "the key is longer than 4096 bytes"});
    } else {
      names.push_back(std::move(key.text));
    }
  }
  if (names.empty()) {
    return {};
  }
  if (auto named = name_keys_with_flags(database, names); !named) {
    return named;
  }
  if (auto copied = copy_page(route_, std::move(names), on_outcome); !copied) {
    return copied;
  }
  const Result<> current = recheck_source();
  return current ? check_evictions() : current;
}

/// Redis's protocol can't write memcached's flags. A client of memcached needs them to decode the
/// value, for example if it is compressed.
Result<> Copier::name_keys_with_flags(std::uint32_t database, const std::vector<Bytes>& keys) {
  // Outside a MULTI, each request costs a replica a read of its own. This many of the longest
  // values stay well below what one MULTI may touch.
  constexpr std::size_t keys_at_once = 64;
  for (std::size_t first = 0; asks_for_flags_ && first < keys.size(); first += keys_at_once) {
    const auto some = std::span{keys}.subspan(first, std::min(keys_at_once, keys.size() - first));
    Requests requests;
    requests.add({"MULTI"});
    for (const Bytes& key : some) {
      requests.add({"OBJECT", "FLAGS", key});
    }
    const Result<RespAnswer> all = commit(route_.source, requests);
    if (!all) {
      return all.error();
    }
    if (all->is_error()) {
      report_.leave("memcached's flags, if a key has any: the source is too old to tell");
      asks_for_flags_ = false;
    }
    for (std::size_t i = 0; i < all->elements.size(); ++i) {
      const RespAnswer& flags = all->elements[i];
      if (flags.kind == RespAnswer::Kind::integer && flags.number != 0) {
        report_.leave_flags(database, some[i]);
      }
    }
  }
  return {};
}

/// A full cache accepts every write, and erases other keys for it.
Result<> Copier::check_evictions() {
  const ServerInfo& before = route_.target.info();
  if (before.text("evicted_keys").empty()) {
    return {};
  }
  const auto now = route_.target.ask_info();
  if (!now) {
    return now.error();
  }
  if (now->number("evicted_keys") > before.number("evicted_keys")) {
    return route_.target.failure(
        fmt::format("is full, and has evicted {} keys: give it more memory",
                    now->number("evicted_keys") - before.number("evicted_keys")));
  }
  return {};
}

}  // namespace kv::copy
