#include "common/os/guest/forks.h"

#include <fcntl.h>
#include <poll.h>
#include <pthread.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <new>
#include <vector>

#include "common/core/lasting.h"
#include "common/core/mutex.h"
#include "common/os/process/descriptor.h"

namespace kv::host {
namespace {

constexpr int child_timeout_ms = 1000;  // a debugger may hold the child

/// Nobody reports a close(), and the number may mean another file by now.
struct MarkedDescriptor {
  int number = -1;
  dev_t device = 0;
  ino_t inode = 0;

  /// Another thread may reuse the number during this call. That is safe, because its file has
  /// another inode. ThreadSanitizer would report fstat() as a race, so this calls fstatat().
  bool is_closed() const {
    struct stat now{};
    return ::fstatat(number, "", &now, AT_EMPTY_PATH) != 0 || now.st_dev != device ||
           now.st_ino != inode;
  }
};

/// The child closes the marked descriptors, and then its end of a pipe. The parent waits for that.
/// The mutex is held during the whole fork().
class ForkHandlers {
 public:
  ForkHandlers() {
    if (::pthread_atfork([] { get().prepare(); }, [] { get().in_parent(); },
                         [] { get().in_child(); }) != 0) {
      throw std::bad_alloc{};  // its only error
    }
  }

  static ForkHandlers& get() {
    static Lasting<ForkHandlers> handlers;
    return *handlers;
  }

  std::uint64_t generation() const { return generation_; }

  void mark(const MarkedDescriptor& descriptor) {
    const MutexLock lock{mutex_};
    forget_closed();
    marked_.push_back(descriptor);
  }

 private:
  void forget_closed() QUINTET_REQUIRES(mutex_) {
    std::erase_if(marked_, [](const MarkedDescriptor& each) { return each.is_closed(); });
  }

  void prepare() QUINTET_LOCKS_UNCHECKED {
    mutex_.lock();
    forget_closed();
    if (int ends[2]; !marked_.empty() && ::pipe2(ends, O_CLOEXEC) == 0) {
      reader_ = Descriptor{ends[0]};
      writer_ = Descriptor{ends[1]};
    }
  }

  void in_parent() QUINTET_LOCKS_UNCHECKED {
    const int error_of_fork = errno;
    writer_.close();
    pollfd end{.fd = reader_.number(), .events = POLLIN, .revents = 0};
    while (reader_.open() && ::poll(&end, 1, child_timeout_ms) < 0 && errno == EINTR) {
    }
    reader_.close();
    mutex_.unlock();
    errno = error_of_fork;
  }

  void in_child() QUINTET_LOCKS_UNCHECKED {
    ++generation_;
    forget_closed();
    for (const MarkedDescriptor& each : marked_) {
      // The number stays taken if possible, because the copy of its owner may still close it.
      if (::dup3(reader_.number(), each.number, O_CLOEXEC) < 0) {
        ::close(each.number);
      }
    }
    reader_.close();
    writer_.close();
    mutex_.unlock();
  }

  std::uint64_t generation_ = 0;  // changes only while the child has one thread
  Mutex mutex_;
  std::vector<MarkedDescriptor> marked_ QUINTET_GUARDED_BY(mutex_);
  Descriptor reader_ QUINTET_GUARDED_BY(mutex_);
  Descriptor writer_ QUINTET_GUARDED_BY(mutex_);
};

}  // namespace

std::uint64_t CreatorProcess::generation() {
  return ForkHandlers::get().generation();
}

void close_on_fork(int descriptor) {
  if (struct stat status{}; ::fstat(descriptor, &status) == 0) {
    ForkHandlers::get().mark({descriptor, status.st_dev, status.st_ino});
  }
}

}  // namespace kv::host
