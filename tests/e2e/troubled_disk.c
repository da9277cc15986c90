/* A disk in trouble, for a server that is started with this in LD_PRELOAD: while the file that
   TROUBLE names begins with `hung` no sync ends; with `slow`, each takes 50 ms longer, and with
   `very slow` 300 ms. A number in the file is that delay in ms. With `plain`, the file system has
   no fallocate(), and the C library's slow imitation of it ends the server. */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdlib.h>
#include <unistd.h>

static const int look_again_ms = 2;
static const int slower_ms = 50;
static const int much_slower_ms = 300;

struct Trouble {
  char text[8];
};

static struct Trouble trouble(void) {
  struct Trouble found = {{0}};
  const int file = open(getenv("TROUBLE"), O_RDONLY | O_CLOEXEC);
  if (file >= 0) {
    if (read(file, found.text, sizeof found.text - 1) < 0) {
      found.text[0] = 0;
    }
    close(file);
  }
  return found;
}

static int synced_late(const char* name, int file) {
  int (*const sync_file)(int) = (int (*)(int))dlsym(RTLD_NEXT, name);
  if (trouble().text[0] == 's') {
    poll(NULL, 0, slower_ms);
  } else if (trouble().text[0] == 'v') {
    poll(NULL, 0, much_slower_ms);
  } else {
    poll(NULL, 0, atoi(trouble().text));
  }
  while (trouble().text[0] == 'h') {
    poll(NULL, 0, look_again_ms);
  }
  return sync_file(file);
}

int fallocate(int file, int mode, off_t offset, off_t bytes) {
  if (trouble().text[0] == 'p') {
    errno = EOPNOTSUPP;
    return -1;
  }
  return ((int (*)(int, int, off_t, off_t))dlsym(RTLD_NEXT, "fallocate"))(file, mode, offset, bytes);
}

int posix_fallocate(int file, off_t offset, off_t bytes) {
  if (trouble().text[0] == 'p') {
    abort();
  }
  return ((int (*)(int, off_t, off_t))dlsym(RTLD_NEXT, "posix_fallocate"))(file, offset, bytes);
}

int fdatasync(int file) { return synced_late("fdatasync", file); }
int fsync(int file) { return synced_late("fsync", file); }
