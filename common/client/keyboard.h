// Reads a terminal's keys, and handles job control (Ctrl-Z, fg, bg) and changes of the window size.
//
// In the kernel's line mode, lines are cut at 4,095 bytes, even if they are pasted while no program
// reads. So while a Keyboard exists, keys come one by one and without echo.
//
// Signals belong to the process, so there can be only one Keyboard at a time.
#pragma once

#include <termios.h>

#include <csignal>

namespace kv::client {

class Keyboard {
 public:
  /// `stop` becomes readable when the client should end; -1: never. Neither descriptor is closed.
  Keyboard(int terminal, int stop);
  Keyboard(const Keyboard&) = delete;
  Keyboard& operator=(const Keyboard&) = delete;
  ~Keyboard();  // restores the terminal's mode

  /// Whether the process may use the terminal. `client &` may not, nor may programs that `timeout`
  /// starts.
  bool is_ours() const;
  /// Like a read from the background: stops the process until the shell brings it to the
  /// foreground. False if the client should end, or if there is no shell.
  bool wait_until_ours() const;

  /// Switches to single keys. Call it when the terminal becomes ours, and after each change.
  /// `quoting`, for the key after Ctrl-V: even Ctrl-C and Ctrl-S arrive as bytes.
  void listen(bool quoting = false) const;

  /// Becomes readable when the screen may be wrong: the window has a new size, or the process was
  /// stopped. take_changes() tells which, and resets it.
  int changes() const;
  bool take_changes() const;

  /// The terminal's mode before; it has the editing keys.
  const termios& found() const;

 private:
  int terminal_;
  int stop_;
  struct sigaction resize_before_{};
  struct sigaction continue_before_{};
  struct sigaction suspend_before_{};
};

}  // namespace kv::client
