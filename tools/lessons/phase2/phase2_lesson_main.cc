// `quintet lesson` with phase 2 alone. `make lesson` builds only this.
#include "tools/lessons/lesson_command.h"
#include "tools/subcommands.h"

int main(int argc, char** argv) {
  const auto lesson = [](int count, const char* const* words) {
    return kv::lessons::lesson_command({{2, kv::lessons::play_rpc}}, count, words);
  };
  return kv::tools::run_subcommand({{"lesson", lesson}}, argc, argv);
}
