// A file descriptor that closes itself, and the reserve of descriptors for important uses.
#pragma once

#include <unistd.h>

#include <utility>

namespace kv::host {

class Descriptor {
 public:
  Descriptor() = default;
  explicit Descriptor(int number) : number_(number) {}
  Descriptor(Descriptor&& other) noexcept : number_(std::exchange(other.number_, -1)) {}
  Descriptor& operator=(Descriptor&& other) noexcept {
    std::swap(number_, other.number_);
    return *this;
  }
  ~Descriptor() { close(); }

  int number() const { return number_; }
  bool open() const { return number_ >= 0; }
  int release() { return std::exchange(number_, -1); }
  void close() {
    if (open()) {
      ::close(release());
    }
  }

 private:
  int number_ = -1;
};

/// All descriptor numbers are lower than this.
int descriptors_end();

/// Whether a client's connection may keep this descriptor. The system hands out the lowest free
/// number, so a high number means that few are left. The server reserves half of the descriptors
/// beyond the first 32, but at least 4 and at most 32. Half of the reserve is for its files.
bool is_for_clients(int descriptor);

/// The same for connections from other replicas and for the HTTP pages.
bool is_for_peers(int descriptor);

}  // namespace kv::host
