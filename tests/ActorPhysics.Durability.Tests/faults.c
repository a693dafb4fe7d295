// Preloaded into a test process, beneath .NET, SQLite and RocksDB. Worker.cs calls the faults_* functions.
#define _GNU_SOURCE
#include <errno.h>
#include <fnmatch.h>
#include <limits.h>
#include <stdio.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

// As in Fault.cs.
enum fault { NONE, SYNC_EIO, SYNC_ENOSPC, WRITE_EIO, WRITE_ENOSPC, SHORT_WRITES, LOCK_ENOLCK, LOCK_IGNORED };

static _Atomic int fault, hits, limit, suspended_seconds;
static char pattern[PATH_MAX];

// The next `times` calls on paths that match `glob` meet the fault.
void faults_inject(int kind, const char *glob, int times) {
  fault = NONE;
  snprintf(pattern, sizeof pattern, "%s", glob);
  hits = 0;
  limit = times;
  fault = kind;
}

// Matching calls since the injection, including those beyond its limit.
int faults_hits(void) { return hits; }

void faults_suspend(int seconds) { suspended_seconds += seconds; }

static int strikes(int fd) {
  char link[32], path[PATH_MAX] = {0};
  snprintf(link, sizeof link, "/proc/self/fd/%d", fd);
  return readlink(link, path, sizeof path - 1) > 0 && fnmatch(pattern, path, 0) == 0 && hits++ < limit;
}

int fsync(int fd) {
  int kind = fault;
  if ((kind != SYNC_EIO && kind != SYNC_ENOSPC) || !strikes(fd)) return syscall(SYS_fsync, fd);
  errno = kind == SYNC_EIO ? EIO : ENOSPC;
  return -1;
}

int fdatasync(int fd) { return fsync(fd); }

// A failing write leaves a part of its bytes behind.
ssize_t pwrite64(int fd, const void *bytes, size_t count, off64_t offset) {
  int kind = fault;
  if (kind < WRITE_EIO || kind > SHORT_WRITES || !strikes(fd)) return syscall(SYS_pwrite64, fd, bytes, count, offset);
  if (kind == SHORT_WRITES) return syscall(SYS_pwrite64, fd, bytes, count > 16 ? count - count / 8 : count, offset);
  syscall(SYS_pwrite64, fd, bytes, count / 2, offset);
  errno = kind == WRITE_EIO ? EIO : ENOSPC;
  return -1;
}

ssize_t write(int fd, const void *bytes, size_t count) {
  int kind = fault;
  if (kind < WRITE_EIO || kind > SHORT_WRITES || !strikes(fd)) return syscall(SYS_write, fd, bytes, count);
  if (kind == SHORT_WRITES) return syscall(SYS_write, fd, bytes, count > 16 ? count - count / 8 : count);
  syscall(SYS_write, fd, bytes, count / 2);
  errno = kind == WRITE_EIO ? EIO : ENOSPC;
  return -1;
}

int flock(int fd, int operation) {
  int kind = fault;
  if (kind < LOCK_ENOLCK || !strikes(fd)) return syscall(SYS_flock, fd, operation);
  errno = ENOLCK;
  return kind == LOCK_IGNORED ? 0 : -1;
}

// After a suspend CLOCK_BOOTTIME has advanced and CLOCK_MONOTONIC has not.
int clock_gettime(clockid_t clock, struct timespec *time) {
  int result = syscall(SYS_clock_gettime, clock, time);
  if (result == 0 && clock == CLOCK_BOOTTIME) time->tv_sec += suspended_seconds;
  return result;
}
