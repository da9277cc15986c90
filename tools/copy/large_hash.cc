#include "tools/copy/large_hash.h"

#include <algorithm>
#include <array>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "common/core/hash.h"
#include "common/kv/builtin/budget.h"
#include "tools/copy/key_writer.h"

namespace kv::copy {
namespace {

using HashPart = std::span<const HashFields::value_type>;
/// An outcome ends the work on the hash. Nothing: go on.
using Step = Result<std::optional<Outcome>>;
using PartVisitor = std::function<Step(HashPart)>;

constexpr std::size_t scan_fields_first = 16;
constexpr std::size_t scan_fields_max = 4096;

bool ends(const Step& step) {
  return !step || step->has_value();
}

std::size_t bytes_of(HashPart part) {
  std::size_t bytes = 0;
  for (const auto& [name, value] : part) {
    bytes += name.size() + value.size();
  }
  return bytes;
}

Step visit_in_parts(HashPart fields, const PartVisitor& visit) {
  while (!fields.empty()) {
    std::size_t count = 0;
    for (std::size_t bytes = 0; count < fields.size() && bytes < transaction_bytes_enough;) {
      bytes += bytes_of(fields.subspan(count++, 1)) + field_overhead_bytes;
    }
    if (Step step = visit(fields.first(count)); ends(step)) {
      return step;
    }
    fields = fields.subspan(count);
  }
  return std::nullopt;
}

/// Visits every field that the hash has all the time, some perhaps twice.
Step scan_hash(Side& side, const Bytes& name, const PartVisitor& visit) {
  Bytes cursor = "0";
  for (std::size_t count = scan_fields_first;;) {
    auto answers =
        side.ask(Requests{}.add({"HSCAN", name, cursor, "COUNT", std::to_string(count)}));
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
        return side.unexpected("HSCAN", answer);
      }
      return Outcome{Outcome::Kind::left, "the server sends more than 16 MiB of it at once"};
    }
    KeyState page{.name = name};
    take_fields(answer.elements[1], page);
    if (const auto found = find_field_expiry(side, std::array{&page}); !found) {
      return found.error();
    }
    if (!page.obstacle.empty()) {
      return Outcome{Outcome::Kind::left, page.obstacle};
    }
    if (page.content == KeyState::Content::changed) {
      return Outcome{};
    }
    cursor = answer.elements[0].text;
    if (Step step = visit_in_parts(page.fields, visit); ends(step) || cursor == "0") {
      return step;
    }
    const bool is_small = bytes_of(page.fields) < transaction_bytes_enough;
    count = std::clamp<std::size_t>(is_small ? 2 * count : count / 2, 1, scan_fields_max);
  }
}

class LargeHash {
 public:
  LargeHash(const Route& route, const Bytes& name)
      : route_(route),
        staging_("quintet-copy:" + std::to_string(hash_of(name))),
        at_source_{.name = name},
        at_target_{.name = name} {}

  Step copy();

 private:
  Step survey();
  Step compare();
  Step compare_part(HashPart part);
  Step stage_and_rename();
  Step rename();
  Step write_in_place();
  Step write_part(const Bytes& key, HashPart part);
  Step reread_expiry();

  const Route& route_;
  const Bytes staging_;
  KeyState at_source_;
  KeyState at_target_;
  std::size_t bytes_ = 0;
  bool is_begun_ = false;      // the target has some of the fields, and no others
  bool replaces_ = false;      // it has something else
  bool is_too_large_ = false;  // to be renamed
  std::int64_t fields_written_ = 0;
};

Step LargeHash::copy() {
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
                   "the target can't take so large a hash at one moment; see --in-parts"};
  }
  return write_in_place();
}

/// Finds an obstacle before anything is written.
Step LargeHash::survey() {
  Step step = scan_hash(route_.source, at_source_.name, [this](HashPart part) -> Step {
    bytes_ += bytes_of(part);
    return std::nullopt;
  });
  if (ends(step)) {
    return step;
  }
  if (const auto read = read_shapes(route_.source, std::array{&at_source_}); !read) {
    return read.error();
  }
  return at_source_.is_hash() ? reread_expiry() : Outcome{};
}

Step LargeHash::reread_expiry() {
  const auto exists = read_expiry(route_.source, at_source_);
  if (!exists) {
    return exists.error();
  }
  return *exists ? std::nullopt : std::optional{Outcome{Outcome::Kind::gone}};
}

Step LargeHash::compare() {
  if (const auto read = read_shapes(route_.target, std::array{&at_target_}); !read) {
    return read.error();
  }
  if (at_target_.is_absent()) {
    return std::nullopt;
  }
  if (const auto read = read_expiry(route_.target, at_target_); !read) {
    return read.error();
  }
  if (at_target_.is_hash() && at_target_.size <= at_source_.size &&
      route_.has_same_expiry(at_source_, at_target_)) {
    Step step = scan_hash(route_.target, at_target_.name,
                          [this](HashPart part) { return compare_part(part); });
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
Step LargeHash::compare_part(HashPart part) {
  std::vector<ByteView> names;
  for (const auto& [name, value] : part) {
    names.emplace_back(name);
  }
  const auto answers = route_.source.ask(Requests{}.add({"HMGET", at_source_.name}, names));
  if (!answers) {
    return answers.error();
  }
  const auto is_equal = [](const RespAnswer& value, const HashFields::value_type& field) {
    return value.kind == RespAnswer::Kind::bulk && !value.is_cut() && value.text == field.second;
  };
  return std::ranges::equal(answers->front().elements, part, is_equal)
             ? std::nullopt
             : std::optional{Outcome::differs()};
}

Step LargeHash::stage_and_rename() {
  if (const auto cleared = route_.target.ask_for(RespAnswer::Kind::integer, {"DEL", staging_});
      !cleared) {
    return cleared.error();
  }
  Step step = scan_hash(route_.source, at_source_.name,
                        [this](HashPart part) { return write_part(staging_, part); });
  if (!ends(step)) {
    step = reread_expiry();  // a scan also ends when its hash is deleted
  }
  return ends(step) ? step : rename();
}

Step LargeHash::rename() {
  const auto staged =
      route_.target.ask(Requests{}.add({"WATCH", staging_}).add({"HLEN", staging_}));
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

Step LargeHash::write_in_place() {
  fields_written_ = 0;
  if (replaces_ && !is_begun_) {
    const auto cleared = route_.target.ask_for(RespAnswer::Kind::integer, {"DEL", at_source_.name});
    if (!cleared) {
      return cleared.error();
    }
  }
  Step step = scan_hash(route_.source, at_source_.name,
                        [this](HashPart part) { return write_part(at_source_.name, part); });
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

Step LargeHash::write_part(const Bytes& key, HashPart part) {
  Requests requests;
  requests.add({"MULTI"}).add({"HLEN", key});
  add_fields(requests, key, part);
  requests.add({"HLEN", key});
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

Result<Outcome> copy_large_hash(const Route& route, const Bytes& name) {
  const Step step = LargeHash{route, name}.copy();
  if (!step) {
    return step.error();
  }
  return step->value_or(Outcome{});
}

}  // namespace kv::copy
