// A whole copy: checks the two sides, and goes through the source's databases page by page.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <vector>

#include "common/core/result.h"
#include "tools/copy/copy_report.h"
#include "tools/copy/route.h"

namespace kv::copy {

class Copier {
 public:
  static constexpr int page_keys = 1000;

  /// Both sides are open. `on_key` is called after each key that `report` has counted.
  Copier(const Route& route, CopyReport& report, std::function<void()> on_key);

  /// Without `from`, it copies all databases. Without `to`, a database keeps its number. After a
  /// failure, `report` has what was done until then.
  Result<> run(std::optional<std::uint32_t> from, std::optional<std::uint32_t> to);

 private:
  Result<> select_named(std::uint32_t from, std::uint32_t to);
  Result<> check_source(const ServerInfo& now) const;
  Result<> recheck_source();
  Result<> copy_databases(std::optional<std::uint32_t> from, std::optional<std::uint32_t> to);
  void compare_clocks();
  Result<> probe_target();
  void name_what_is_no_key();
  Result<> copy_database(std::uint32_t from, std::uint32_t to);
  Result<> copy_scanned(std::uint32_t database, RespAnswers& keys, bool has_database);
  Result<> name_keys_with_flags(std::uint32_t database, const std::vector<Bytes>& keys);
  Result<> check_evictions();

  Route route_;
  CopyReport& report_;
  std::function<void()> on_key_;
  bool asks_for_flags_ = route_.source.info().is_quintet();
};

}  // namespace kv::copy
