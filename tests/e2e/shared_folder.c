/* File systems as in shared folders, for a program that is started with this in LD_PRELOAD.
   LACKS says what they lack: `sockets`, `sync` (of directories) or `lock`. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

static int lacks(const char* what) { return strcmp(getenv("LACKS"), what) == 0; }

static int refuse(int error) {
  errno = error;
  return -1;
}

int bind(int socket, const struct sockaddr* address, socklen_t length) {
  const int is_file = address->sa_family == AF_UNIX && address->sa_data[0] != 0;
  return is_file && lacks("sockets") ? refuse(EOPNOTSUPP) : syscall(SYS_bind, socket, address, length);
}

int fsync(int file) {
  struct stat status;
  const int is_directory = fstat(file, &status) == 0 && S_ISDIR(status.st_mode);
  return is_directory && lacks("sync") ? refuse(EINVAL) : syscall(SYS_fsync, file);
}

int flock(int file, int how) { return lacks("lock") ? refuse(ENOLCK) : syscall(SYS_flock, file, how); }
