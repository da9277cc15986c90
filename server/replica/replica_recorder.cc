#include "server/replica/replica_recorder.h"

#include <fcntl.h>
#include <unistd.h>

#include <cerrno>
#include <csignal>
#include <cstdio>
#include <cstring>
#include <filesystem>
#include <utility>

#include "common/os/clock.h"
#include "common/os/disk/whole_file.h"
#include "common/os/process/descriptor.h"
#include "common/os/process/standard_output.h"
#include "common/replica/threads/replica_recording.h"

namespace kv::server {
namespace {

/// Each chunk is written to the kernel before the recorded call is made. So it survives if the
/// process dies during the call.
class RecordingFile {
 public:
  explicit RecordingFile(const std::string& path)
      : file_(::open(path.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600)), path_(path) {
    if (!file_.open()) {
      give_up();
    }
  }

  void write(ByteView chunk) {
    while (file_.open() && !chunk.empty()) {
      const ssize_t written = ::write(file_.number(), chunk.data(), chunk.size());
      if (written < 0 && errno != EINTR) {
        give_up();
      }
      chunk.remove_prefix(static_cast<std::size_t>(written > 0 ? written : 0));
    }
  }

 private:
  void give_up() {
    host::print_warning(
        {"--record: ", path_, ": ", std::strerror(errno), "; nothing more is recorded"});
    file_.close();
  }

  host::Descriptor file_;
  std::string path_;
};

const Replica& unwrapped(const Replica& replica) {
  const auto* const recorder = dynamic_cast<const host::RecordingReplica*>(&replica);
  // NOLINTNEXTLINE(bugprone-return-const-ref-from-parameter): a replica is never a temporary
  return recorder != nullptr ? recorder->inner() : replica;
}

std::string path_for(const std::string& folder, NodeId node) {
  const auto now = host::wall_now().time_since_epoch().count();
  return folder + "/node" + std::to_string(node.value) + "-" + std::to_string(now) + ".recording";
}

host::RecordingHead head_of(const std::string& program, const std::vector<std::string>& arguments,
                            const ReplicaSettings& settings) {
  return {.program = program,
          .arguments = arguments,
          .self = settings.self,
          .nodes = settings.nodes,
          .seed = settings.seed,
          .log_level = static_cast<std::uint32_t>(settings.log_level),
          .address = settings.address,
          .feature_level_max = settings.feature_level_max};
}

void print_note(Instant now, const LogEvent& note) {
  const auto micros = now.time_since_epoch().count();
  const std::string_view level = name_of(note.level);
  std::printf("%lld.%06lld %.*s %s\n", static_cast<long long>(micros / 1'000'000),
              static_cast<long long>(micros % 1'000'000), static_cast<int>(level.size()),
              level.data(), note.fields.c_str());
}

int fail(const ReplicaProgram& program, const std::string& why) {
  std::fprintf(stderr, "%s: --replay: %s\n", program.name.c_str(), why.c_str());
  return 1;
}

}  // namespace

ReplicaProgram recording_program(ReplicaProgram program, std::string folder,
                                 std::vector<std::string> arguments) {
  program.make = [make = std::move(program.make), name = program.name, folder = std::move(folder),
                  arguments = std::move(arguments)](const ReplicaSettings& settings) {
    std::error_code failure;
    std::filesystem::create_directories(folder, failure);  // opening the file reports any failure
    const auto file = std::make_shared<RecordingFile>(path_for(folder, settings.self));
    const host::RecordingSink sink = [file](ByteView chunk) { file->write(chunk); };
    write_head(head_of(name, arguments, settings), sink);
    ReplicaSettings recorded = settings;
    recorded.recorded = true;
    return std::make_unique<host::RecordingReplica>(make(recorded), sink);
  };
  for (host::ReplicaGauge& gauge : program.gauges) {
    gauge.read = [read = std::move(gauge.read)](const Replica& replica) {
      return read(unwrapped(replica));
    };
  }
  if (program.serving) {
    program.serving = [serving = std::move(program.serving)](const Replica& replica) {
      return serving(unwrapped(replica));
    };
  }
  return program;
}

int replay_recording(const ReplicaProgram& program, const ReplayFlags& flags) {
  const Result<Bytes> bytes = host::read_whole_file(flags.file, SIZE_MAX);
  if (!bytes) {
    return fail(program, flags.file + " " + bytes.error().message);
  }
  ByteView recording = *bytes;
  const auto head = host::read_head(recording);
  if (!head || head->program != program.name) {
    return fail(program, flags.file + (head ? " was recorded by " + head->program +
                                                  ", and only that program can replay it"
                                            : " is not a recording that this version can replay"));
  }
  const auto replica = program.make({.self = head->self,
                                     .nodes = head->nodes,
                                     .seed = head->seed,
                                     .log_level = static_cast<Level>(head->log_level),
                                     .recorded = true,
                                     .syncs = flags.syncs,
                                     .address = head->address,
                                     .feature_level_max = head->feature_level_max});
  const host::ReplayOutcome outcome = host::replay(recording, *replica,
                                                   {.until = flags.until,
                                                    .before_last =
                                                        [&flags] {
                                                          if (flags.trap) {
                                                            std::raise(SIGTRAP);
                                                          }
                                                        },
                                                    .on_note = print_note});
  if (outcome.divergence) {
    return fail(program, *outcome.divergence);
  }
  if (!flags.until.empty() && !outcome.reached) {
    return fail(program, "the recording has no request " + flags.until +
                             ": check the operation ID in --until, or use the recording of the "
                             "replica that got the request");
  }
  std::fprintf(stderr, "%llu calls, all with the same effects%s\n",
               static_cast<unsigned long long>(outcome.calls),
               outcome.cut_short
                   ? "; the recording ends within a call, so that last call was not compared"
                   : "");
  return host::exit_when_printed(program.name, 0);
}

}  // namespace kv::server
