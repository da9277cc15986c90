#include "tools/copy/large_key.h"

#include <algorithm>
#include <array>
#include <functional>
#include <optional>
#include <span>
#include <string>

#include "common/core/hash.h"
#include "common/kv/items/budget.h"
#include "common/store/commands/collections/sorted_set.h"
#include "tools/copy/key_writer.h"

namespace kv::copy {
namespace {

using Part = std::span<const Fields::value_type>;
/// An outcome ends the work on the key. Nothing: go on.
using Step = Result<std::optional<Outcome>>;
using PartVisitor = std::function<Step(Part)>;

constexpr std::size_t scan_fields_first = 16;
constexpr std::size_t scan_fields_max = 4096;

bool ends(const Step& step) {
  return !step || step->has_value();
}

std::size_t bytes_of(Part part) {
  std::size_t bytes = 0;
  for (const auto& [name, value] : part) {
    bytes += name.size() + value.size();
  }
  return bytes;
}

/// A part is one request. In a large sorted set, Quintet writes two pages for each member.
Step visit_in_parts(ItemKind kind, Part fields, const PartVisitor& visit) {
  const std::size_t overhead_bytes =
      kind == ItemKind::sorted_set ? commands::PageTree::node_bytes_max : field_overhead_bytes;
  while (!fields.empty()) {
    std::size_t count = 0;
    for (std::size_t bytes = 0; count < fields.size() && bytes < transaction_bytes_enough;) {
      bytes += bytes_of(fields.subspan(count++, 1)) + overhead_bytes;
    }
    if (Step step = visit(fields.first(count)); ends(step)) {
      return step;
    }
    fields = fields.subspan(count);
  }
  return std::nullopt;
}

/// Visits every field that the key has all the time, some perhaps twice.
Step scan_fields(Side& side, const KeyState& key, const PartVisitor& visit) {
  const ByteView scan = key.collection().scan;
  Bytes cursor = "0";
  for (std::size_t count = scan_fields_first;;) {
    auto answers =
        side.ask(Requests{}.add({scan, key.name, cursor, "COUNT", std::to_string(count)}));
    if (!answers) {
      return answers.error();
    }
    RespAnswer& answer = answers->front();
    if (answer.is_error("WRONGTYPE")) {
      return Outcome{};
    }
    if (answer.elements.size() != 2) {  // too large for us or for the server
      if (count > 1) {
        count = 1;
        continue;
      }
      if (answer.kind != RespAnswer::Kind::dropped) {
        return side.unexpected(scan, answer);
      }
      return Outcome{Outcome::Kind::left, "the server sends more than 16 MiB of it at once"};
    }
    KeyState page{.name = key.name, .type = key.type};
    take_fields(answer.elements[1], page);
    if (const auto found = find_field_expiry(side, std::array{&page}); !found) {
      return found.error();
    }
    if (page.obstacle) {
      return Outcome{Outcome::Kind::left, *page.obstacle};
    }
    if (page.content == KeyState::Content::changed) {
      return Outcome{};
    }
    cursor = answer.elements[0].text;
    if (Step step = visit_in_parts(key.collection().kind, page.fields, visit);
        ends(step) || cursor == "0") {
      return step;
    }
    const bool is_small = bytes_of(page.fields) < transaction_bytes_enough;
    count = std::clamp<std::size_t>(is_small ? 2 * count : count / 2, 1, scan_fields_max);
  }
}

class LargeKey {
 public:
  LargeKey(const Route& route, const Bytes& name, const Collection& collection)
      : route_(route),
        collection_(collection),
        staging_("quintet-copy:" + std::to_string(hash_of(name))),
        at_source_{.name = name, .type = std::string{name_of(collection.kind)}},
        at_target_{.name = name} {}

  Step copy();

 private:
  Step survey();
  Step compare();
  Step compare_part(Part part);
  Step stage_and_rename();
  Step rename();
  Step write_in_place();
  Step write_part(const Bytes& key, Part part);
  Step reread_expiry();

  const Route& route_;
  const Collection& collection_;
  const Bytes staging_;
  KeyState at_source_;
  KeyState at_target_;
  std::size_t bytes_ = 0;
  bool is_begun_ = false;      // the target has some of the fields, and no others
  bool replaces_ = false;      // it has something else
  bool is_too_large_ = false;  // to be renamed
  std::int64_t fields_written_ = 0;
};

Step LargeKey::copy() {
  if (Step step = survey(); ends(step)) {
    return step;
  }
  if (Step step = compare(); ends(step)) {
    return step;
  }
  is_too_large_ = route_.target.info().is_quintet() && bytes_ > commands::Budget::held_bytes_max;
  if (!is_too_large_) {
    Step step = stage_and_rename();
    const auto cleared = route_.target.ask(Requests{}.add({"DEL", staging_}));
    if (step && !cleared) {
      return cleared.error();
    }
    if (!is_too_large_) {
      return step;
    }
  }
  if (!route_.writes_in_parts) {
    return Outcome{Outcome::Kind::left,
                   "the target can't take so large a key at one moment; see --in-parts"};
  }
  return write_in_place();
}

/// Finds an obstacle before anything is written.
Step LargeKey::survey() {
  Step step = scan_fields(route_.source, at_source_, [this](Part part) -> Step {
    bytes_ += bytes_of(part);
    const auto is_too_long = [](const auto& field) {
      return field.first.size() > commands::SortedSet::name_bytes_max;
    };
    if (collection_.kind == ItemKind::sorted_set && route_.target.info().is_quintet() &&
        std::ranges::any_of(part, is_too_long)) {
      return Outcome{Outcome::Kind::left, "a member is longer than 64 KiB"};
    }
    return std::nullopt;
  });
  if (ends(step)) {
    return step;
  }
  if (const auto read = read_shapes(route_.source, std::array{&at_source_}); !read) {
    return read.error();
  }
  return at_source_.type == name_of(collection_.kind) ? reread_expiry() : Outcome{};
}

Step LargeKey::reread_expiry() {
  const auto exists = read_expiry(route_.source, at_source_);
  if (!exists) {
    return exists.error();
  }
  return *exists ? std::nullopt : std::optional{Outcome{Outcome::Kind::gone}};
}

Step LargeKey::compare() {
  if (const auto read = read_shapes(route_.target, std::array{&at_target_}); !read) {
    return read.error();
  }
  if (at_target_.is_absent()) {
    return std::nullopt;
  }
  if (const auto read = read_expiry(route_.target, at_target_); !read) {
    return read.error();
  }
  if (at_target_.type == at_source_.type && at_target_.size <= at_source_.size &&
      route_.has_same_expiry(at_source_, at_target_)) {
    Step step =
        scan_fields(route_.target, at_target_, [this](Part part) { return compare_part(part); });
    if (!step) {
      return step;
    }
    is_begun_ = !step->has_value();
  }
  if (is_begun_ && at_target_.size == at_source_.size) {
    return Outcome{Outcome::Kind::equal};
  }
  replaces_ = true;
  const bool may_write = route_.replaces || (is_begun_ && route_.writes_in_parts);
  return may_write ? std::nullopt : std::optional{Outcome::differs()};
}

/// Whether the source has these fields of the target.
Step LargeKey::compare_part(Part part) {
  Requests requests;
  for (const auto& [name, value] : part) {
    requests.add({collection_.read_one, at_source_.name, name});
  }
  const auto answers = route_.source.ask(requests);
  if (!answers) {
    return answers.error();
  }
  const auto is_equal = [this](const RespAnswer& answer, const Fields::value_type& field) {
    return confirms(collection_, answer, field.second);
  };
  return std::ranges::equal(*answers, part, is_equal) ? std::nullopt
                                                      : std::optional{Outcome::differs()};
}

Step LargeKey::stage_and_rename() {
  if (const auto cleared = route_.target.ask_for(RespAnswer::Kind::integer, {"DEL", staging_});
      !cleared) {
    return cleared.error();
  }
  Step step = scan_fields(route_.source, at_source_,
                          [this](Part part) { return write_part(staging_, part); });
  if (!ends(step)) {
    step = reread_expiry();  // a scan also ends when its key is deleted
  }
  return ends(step) ? step : rename();
}

Step LargeKey::rename() {
  const auto staged =
      route_.target.ask(Requests{}.add({"WATCH", staging_}).add({collection_.count, staging_}));
  if (!staged) {
    return staged.error();
  }
  Requests requests;
  requests.add({"MULTI"});
  const KeyWrite write{.key = &at_source_, .replaces = replaces_};
  const bool is_whole = staged->back().number == fields_written_;
  if (is_whole) {
    add_rename(requests, route_, staging_, write);
  }
  const auto done = commit(route_.target, requests);  // also if it is empty, to end the WATCH
  if (!done) {
    return done.error();
  }
  is_too_large_ = is_whole && done->is_error() && route_.target.info().is_quintet();
  return outcome_of(write, done->elements.empty() ? *done : done->elements[1]);
}

Step LargeKey::write_in_place() {
  fields_written_ = 0;
  if (replaces_ && !is_begun_) {
    const auto cleared = route_.target.ask_for(RespAnswer::Kind::integer, {"DEL", at_source_.name});
    if (!cleared) {
      return cleared.error();
    }
  }
  Step step = scan_fields(route_.source, at_source_,
                          [this](Part part) { return write_part(at_source_.name, part); });
  if (!ends(step)) {
    step = reread_expiry();
  }
  if (!ends(step)) {
    return Outcome{replaces_ && !is_begun_ ? Outcome::Kind::replaced : Outcome::Kind::copied};
  }
  if (step) {  // no later run would finish it
    if (const auto cleared = route_.target.ask(Requests{}.add({"DEL", at_source_.name}));
        !cleared) {
      return cleared.error();
    }
  }
  return step;
}

Step LargeKey::write_part(const Bytes& key, Part part) {
  Requests requests;
  requests.add({"MULTI"}).add({collection_.count, key});
  add_fields(requests, collection_, key, part);
  requests.add({collection_.count, key});
  add_expiry(requests, key,
             key == staging_ ? route_.target.now_ms() + staging_lifetime.count()
                             : route_.expiry_at_target(at_source_));
  const auto done = commit(route_.target, requests);
  if (!done) {
    return done.error();
  }
  const RespAnswer& set = done->elements.empty() ? *done : done->elements[1];
  if (set.kind != RespAnswer::Kind::integer || done->elements.empty()) {
    return outcome_of({}, set.is_error() ? set : RespAnswer{});
  }
  if (done->elements[0].number < fields_written_) {
    return Outcome{};  // earlier parts were evicted or deleted
  }
  fields_written_ = done->elements[2].number;
  return std::nullopt;
}

}  // namespace

Result<Outcome> copy_large_key(const Route& route, const Bytes& name,
                               const Collection& collection) {
  const Step step = LargeKey{route, name, collection}.copy();
  if (!step) {
    return step.error();
  }
  return step->value_or(Outcome{});
}

}  // namespace kv::copy
