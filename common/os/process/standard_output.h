// Makes sure that printed output arrives. On a full disk it may not, and a script that checks the
// exit status must not take an empty file for a result.
#pragma once

#include <chrono>
#include <cstddef>
#include <initializer_list>
#include <string>
#include <string_view>

#include "common/core/result.h"
#include "common/core/time.h"

namespace kv::host {

/// A narrower window counts as this wide, so that an indented line still has space for words.
inline constexpr std::size_t window_columns_min = 40;

/// The width of the terminal at this descriptor. 0: it is no terminal, or its width is unknown.
std::size_t window_columns(int descriptor);

/// The lines, wrapped for the terminal at this descriptor. For a pipe or a file they are unchanged.
/// An indented line continues with `indent` blanks.
std::string fitted_for(int descriptor, std::string_view lines, std::size_t indent = 4);

/// The message for a failed write; `error` is an error number.
std::string why_output_lost(int error);

/// Prints and flushes. It fails if not everything was written, and the caller reports that. (A
/// script that waits for a `ready` line which is lost would wait forever.)
Result<> print_now(std::string_view text);

inline constexpr Duration error_timeout = std::chrono::seconds{1};

/// Prints the parts as one line on standard error, in one piece of at most PIPE_BUF bytes. Control
/// characters are replaced. Drops the line if there is no buffer space within `timeout`, because a
/// reader that has stopped must not stop a server. Needs no memory, and raises no SIGPIPE.
void print_error(std::initializer_list<std::string_view> parts, Duration timeout = error_timeout);

/// As print_error(), but a terminal gets the line wrapped. It needs memory.
void print_fitted_error(std::initializer_list<std::string_view> parts);

/// For a program that serves nobody: prints `program: text` on standard error, wrapped for a
/// terminal. It takes a text of any length, and waits for a slow reader.
void print_message(std::string_view program, std::string_view text);

/// As print_error(), for trouble that the program survives. It never waits for buffer space.
void print_warning(std::initializer_list<std::string_view> parts);

/// Warnings between these two calls are printed at the second one, up to PIPE_BUF bytes. So a start
/// that fails prints only its reason.
void hold_warnings();
void release_warnings();

/// The exit status of a program that has printed everything. It is `exit_code`, or `exit_lost` if
/// that is 0 and standard output did not take everything. Then it also prints one line on standard
/// error, only once.
int exit_when_printed(const std::string& program, int exit_code, int exit_lost = 1);

}  // namespace kv::host
