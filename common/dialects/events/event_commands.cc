// PUBLISH and PUBSUB. listener.h has the commands that wait.

#include "common/dialects/command_table.h"

namespace kv::dialects {
namespace {

void publish(DoorCall& call) {
  call.items.publish(call[1], call[2]);
  call.out.integer(
      static_cast<std::int64_t>(call.server.channels.receivers(call[1], call.items.budget())));
}

void pubsub_channels(DoorCall& call) {
  if (call.size() > 3) {
    return call.out.error("ERR unknown subcommand or wrong number of arguments for '" +
                          std::string{call[1]} + "'. Try PUBSUB HELP.");
  }
  std::vector<Bytes> names = call.server.channels.names(Subscription::channel);
  std::erase_if(names, [&call](const Bytes& name) {
    return call.size() == 3 && !fits_channel(call[2], name, call.items.budget());
  });
  call.out.array(names.size());
  for (const Bytes& name : names) {
    call.answer(name);
  }
}

void pubsub_numsub(DoorCall& call) {
  call.out.array(2 * (call.size() - 2));
  for (std::size_t i = 2; i < call.size(); ++i) {
    call.out.bulk(call[i]);
    call.out.integer(static_cast<std::int64_t>(call.server.channels.subscribers(call[i])));
  }
}

void pubsub_numpat(DoorCall& call) {
  call.out.integer(
      static_cast<std::int64_t>(call.server.channels.names(Subscription::pattern).size()));
}

/// The conversation gives these commands to its Listener, unless they are queued.
void not_in_multi(commands::Call& call) {
  call.out.error("ERR " + commands::in_small_letters(call[0]) + " is not allowed in a MULTI");
}

}  // namespace

std::vector<commands::CommandInfo> event_commands() {
  using enum commands::Access;
  return {
      {"publish", 3, at_door<publish>, writes},
      {"pubsub", -2, nullptr, server},
      {"pubsub|channels", -2, at_door<pubsub_channels>, server},
      {"pubsub|help", 2, help, server},
      {"pubsub|numpat", 2, at_door<pubsub_numpat>, server},
      {"pubsub|numsub", -2, at_door<pubsub_numsub>, server},
      {"changes", -2, not_in_multi, connection, commands::Keys::one},
      {"subscribe", -2, not_in_multi, connection},
      {"psubscribe", -2, not_in_multi, connection},
      {"unsubscribe", -1, not_in_multi, connection},
      {"punsubscribe", -1, not_in_multi, connection},
  };
}

}  // namespace kv::dialects
