// Preloaded into the nodes of trouble.sh. No sync returns while the file "hung" exists in the process's current folder.
#define _GNU_SOURCE
#include <sys/syscall.h>
#include <unistd.h>

static int sync_later(long call, int fd) {
  while (access("hung", F_OK) == 0) usleep(50000);
  return syscall(call, fd);
}

int fsync(int fd) { return sync_later(SYS_fsync, fd); }

int fdatasync(int fd) { return sync_later(SYS_fdatasync, fd); }
