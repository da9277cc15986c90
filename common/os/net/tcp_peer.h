// What the kernel knows about the other machine of a TCP connection: whether it is still there,
// and whether it has all that we sent.
//
// A machine that vanishes is noticed in two ways. On a silent connection the kernel sends probes.
// It sends none while bytes wait for an acknowledgement or for the peer's window, and gives up on
// those after 15 to 30 minutes. So the owner also calls has_vanished(). TCP_USER_TIMEOUT would not
// do: it also ends a client that is alive and only pauses its reading.
#pragma once

#include <chrono>
#include <cstddef>

#include "common/core/time.h"

namespace kv::host {

/// A machine that owes an acknowledgement and is silent for so long has vanished.
inline constexpr std::chrono::seconds peer_silence_max{120};
/// How often the owner of a connection calls has_vanished().
inline constexpr std::chrono::seconds vanish_check_interval{15};
/// A server that stops closes a connection when all is delivered and no input came for so long.
inline constexpr std::chrono::milliseconds stop_check_interval{25};

/// Makes the kernel probe a silent connection, and fail it after peer_silence_max. Accepted sockets
/// inherit this from their listener. False, with errno, if the kernel refuses.
bool probe_when_silent(int socket);

/// Whether the other machine has left repeated data or probes unanswered, and has been silent for
/// `silence_max`. False for a machine that is alive, even if its program never reads.
bool has_vanished(int socket, Duration silence_max = peer_silence_max);

/// After shutdown(SHUT_WR): whether the other machine has acknowledged every byte. Before that, a
/// close is unsafe: more input would cause a reset, which destroys the rest.
bool is_delivered(int socket);

/// From now on the kernel takes output only while it holds fewer than `bytes` that it could not
/// send yet. 0: as much as its buffer holds, which is megabytes.
void limit_unsent(int socket, int bytes);

/// How many bytes have arrived and were not read yet.
std::size_t unread_bytes(int socket);

/// Drops those bytes. Call it before a close that can't wait: unread input causes a reset.
void discard_unread(int socket);

}  // namespace kv::host
