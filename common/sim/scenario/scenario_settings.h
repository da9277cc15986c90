// Reads and writes the `name=value` settings in a scenario's text. Both directions use the same
// list of fields, which each struct provides.
#pragma once

#include <string>
#include <string_view>

#include "common/sim/scenario/scenario.h"
#include "common/sim/scenario/scenario_values.h"

namespace kv::sim {

/// A visitor that looks for the field `name`, and reads `value` into it.
class SettingReader {
 public:
  SettingReader(std::string_view name, std::string_view value) : name_(name), value_(value) {}

  template <typename T>
  void operator()(std::string_view name, T& field) {
    known_ += (known_.empty() ? "" : ", ") + std::string{name};
    if (name == name_) {
      found_ = true;
      example_ = text::example(value_, field);
      good_ = text::read(value_, field);
    }
  }

  void unless_zero(std::string_view name, Share& field) { (*this)(name, field); }

  bool found() const { return found_; }
  bool good() const { return good_; }
  const std::string& known() const { return known_; }
  const std::string& example() const { return example_; }

 private:
  std::string_view name_;
  std::string_view value_;
  std::string known_;
  std::string example_;
  bool found_ = false;
  bool good_ = false;
};

/// A visitor that appends every field.
class SettingWriter {
 public:
  explicit SettingWriter(std::string& out) : out_(out) {}

  template <typename Field>
  void operator()(std::string_view name, const Field& field) {
    out_ += ' ';
    out_ += name;
    out_ += '=';
    out_ += text::format(field);
  }
  void unless_zero(std::string_view name, Share field) {
    if (field != Share{}) {
      (*this)(name, field);
    }
  }

 private:
  std::string& out_;
};

/// Lists the settings that follow a fault's positional words. They depend on the fault's kind.
struct FaultSettings {
  static void fields(auto& fault, auto& visit) {
    switch (fault.kind) {
      case FaultKind::crash:
        visit("point", fault.point);
        visit("disk", fault.damage);
        visit.unless_zero("refusals", fault.refusals);
        return;
      case FaultKind::clock:
        visit("rate", fault.rate);
        visit("jump", fault.jump);
        return;
      case FaultKind::partition:
        visit("healing", fault.healing);
        visit.unless_zero("refusals", fault.refusals);
        return;
      case FaultKind::cut:
        visit.unless_zero("refusals", fault.refusals);
        return;
      case FaultKind::slow:
        visit("delay", fault.delay);
        visit("per_kib", fault.per_kib);
        return;
      case FaultKind::storm:
        NetworkConfig::fields(fault.weather, visit);
        return;
      case FaultKind::disk:
        takes_space(fault) ? visit("size", fault.size) : visit("factor", fault.factor);
        return;
      case FaultKind::busy:
        visit("command", fault.command);
        return;
      case FaultKind::burst:
        visit("reads", fault.reads);
        return;
      case FaultKind::flood:
        visit("times", fault.times);
        visit("bytes", fault.bytes);
        visit("nodes", fault.nodes);
        return;
      case FaultKind::damage:
      case FaultKind::pause:
      case FaultKind::kill:
        return;
    }
  }
};

struct PutSettings {
  static void fields(auto& asked, auto& visit) { visit("bytes", asked.padded_bytes); }
};

struct ExpectSettings {
  static void fields(auto& expect, auto& visit) {
    visit("within", *expect.answers_within);
    visit("from", expect.answers_from);
  }
};

}  // namespace kv::sim
