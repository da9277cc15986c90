#include "common/store/backup/backup_source.h"

#include "common/core/varint.h"

namespace kv {

Command command_of(const BackupStep& step) {
  Command command{.verb = Verb::backup};
  write_varint(command.value, step.id);
  write_varint(command.value, step.number);
  return command;
}

std::optional<BackupStep> backup_step_of(const Command& command) {
  ByteView bytes = command.verb == Verb::backup ? ByteView{command.value} : ByteView{};
  const std::optional<std::uint64_t> id = read_varint(bytes);
  const std::optional<std::uint64_t> number = read_varint(bytes);
  if (!id || !number || *id == 0 || !bytes.empty()) {
    return std::nullopt;
  }
  return BackupStep{.id = *id, .number = *number};
}

bool begins_backup(const Command& command) {
  const std::optional<BackupStep> step = backup_step_of(command);
  return step && step->number == 0;
}

std::optional<BackupChunk> backup_chunk_of(ByteView reply) {
  BackupChunk chunk;
  bool is_whole = true;
  auto read = [&](const char* /*name*/, std::uint64_t& field) {
    const std::optional<std::uint64_t> number = read_varint(reply);
    is_whole = is_whole && number.has_value();
    field = number.value_or(0);
  };
  BackupMoment::fields(chunk.moment, read);
  if (!is_whole || reply.empty()) {
    return std::nullopt;
  }
  chunk.is_last = reply.front() != 0;
  chunk.entries = reply.substr(1);
  return chunk;
}

}  // namespace kv
