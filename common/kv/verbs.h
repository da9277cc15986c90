// The verbs of commands.
#pragma once

#include <cstdint>
#include <string_view>

namespace kv {

enum class Verb : std::uint8_t {
  get,
  put,
  erase,
  compare_and_set,
  batch,
  ping,
  scan,
  expire,  // erases those keys of `writes` that have expired; then it is a get of `key`, if any
  view,    // `value` is a program that only reads: see program.h
  update,  // any program
  backup,  // a read that no client's dialect has: see backup/backup_source.h
  // `value` has several commands. Only a replica's host makes them: see kv/command_group.h
  read_group,
  write_group,
};
constexpr Verb last_of(Verb) {
  return Verb::write_group;
}

constexpr std::string_view name_of(Verb verb) {
  switch (verb) {
    case Verb::get:
      return "get";
    case Verb::put:
      return "put";
    case Verb::erase:
      return "delete";
    case Verb::compare_and_set:
      return "cas";
    case Verb::batch:
      return "batch";
    case Verb::ping:
      return "ping";
    case Verb::scan:
      return "scan";
    case Verb::expire:
      return "expire";
    case Verb::view:
      return "view";
    case Verb::update:
      return "update";
    case Verb::backup:
      return "backup";
    case Verb::read_group:
      return "read_group";
    case Verb::write_group:
      return "write_group";
  }
  return "?";
}

constexpr bool changes_something(Verb verb) {
  return verb != Verb::get && verb != Verb::ping && verb != Verb::scan && verb != Verb::view &&
         verb != Verb::backup && verb != Verb::read_group;
}

}  // namespace kv
