// A library for LD_PRELOAD that makes the disk below the directory $FAULTY_DISK misbehave. See faulty-disk.ts.
#define _GNU_SOURCE
#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <unistd.h>

// As on a cloud volume.
#define SLOW_SYNC_US 8000

static void control_path(char *path, const char *name) {
  snprintf(path, PATH_MAX, "%s/%s", getenv("FAULTY_DISK_CONTROL"), name);
}

static int is_on_disk(const char *path) {
  const char *disk = getenv("FAULTY_DISK");
  return strncmp(path, disk, strlen(disk)) == 0;
}

// Stores the path of an open file, and returns whether the file is on the faulty disk.
static int find_path(int fd, char *path) {
  char link[64];
  snprintf(link, sizeof link, "/proc/self/fd/%d", fd);
  ssize_t length = readlink(link, path, PATH_MAX - 1);
  path[length < 0 ? 0 : length] = 0;
  return is_on_disk(path);
}

// A fault is a symbolic link in the control directory. Its target is a pattern for the paths that have the fault.
static int has_fault(const char *fault, const char *path) {
  char link[PATH_MAX], pattern[PATH_MAX] = {0};
  control_path(link, fault);
  if (readlink(link, pattern, sizeof pattern - 1) < 0 || fnmatch(pattern, path, 0) != 0) return 0;
  strcat(link, ".met");
  close(open(link, O_WRONLY | O_CREAT | O_CLOEXEC, 0600));
  return 1;
}

// Appends an operation to the file `trace`, if that exists: a line, and then the bytes that were written.
static void trace(const char *operation, const char *path, long offset, const void *data, size_t length) {
  char file[PATH_MAX], line[PATH_MAX + 64];
  control_path(file, "trace");
  int fd = open(file, O_WRONLY | O_APPEND | O_CLOEXEC);
  if (fd < 0) return;
  int line_length = snprintf(line, sizeof line, "%s %ld %zu %s\n", operation, offset, length, path);
  struct iovec parts[] = {{line, line_length}, {(void *)data, length}};
  syscall(SYS_writev, fd, parts, 2);
  close(fd);
}

static off64_t size_of(int fd) {
  struct stat status;
  return fstat(fd, &status) == 0 ? status.st_size : 0;
}

static int fail(int code) {
  errno = code;
  return -1;
}

// Only a write that makes a file longer needs space.
static int write_error(int fd, const char *path, off64_t end) {
  if (end > size_of(fd) && has_fault("quota", path)) return EDQUOT;
  return has_fault("failed-write", path) ? EIO : 0;
}

static int sync_file(long call, int fd) {
  char path[PATH_MAX];
  if (!find_path(fd, path)) return syscall(call, fd);
  // SQLite syncs the header of an empty log by itself. That sync succeeds, so that a fault meets the commit after it.
  if (size_of(fd) > 32) {
    if (has_fault("hanging-sync", path)) trace("hanging-sync", path, 0, NULL, 0);
    while (has_fault("hanging-sync", path)) usleep(10000);
    if (has_fault("failed-sync", path)) {
      trace("failed-sync", path, 0, NULL, 0);
      return fail(EIO);
    }
  }
  if (has_fault("slow-sync", path)) usleep(SLOW_SYNC_US);
  trace("sync", path, 0, NULL, 0);
  return syscall(call, fd);
}

int fsync(int fd) { return sync_file(SYS_fsync, fd); }
int fdatasync(int fd) { return sync_file(SYS_fdatasync, fd); }

ssize_t pwrite64(int fd, const void *data, size_t length, off64_t offset) {
  char path[PATH_MAX];
  if (find_path(fd, path)) {
    int code = write_error(fd, path, offset + length);
    if (code != 0) return fail(code);
    trace("write", path, offset, data, length);
  }
  return syscall(SYS_pwrite64, fd, data, length, offset);
}

ssize_t pwrite(int fd, const void *data, size_t length, off_t offset) { return pwrite64(fd, data, length, offset); }

ssize_t write(int fd, const void *data, size_t length) {
  char path[PATH_MAX];
  int code = find_path(fd, path) ? write_error(fd, path, lseek(fd, 0, SEEK_CUR) + length) : 0;
  return code != 0 ? fail(code) : syscall(SYS_write, fd, data, length);
}

int ftruncate64(int fd, off64_t length) {
  char path[PATH_MAX];
  if (find_path(fd, path)) trace("truncate", path, length, NULL, 0);
  return syscall(SYS_ftruncate, fd, length);
}

int ftruncate(int fd, off_t length) { return ftruncate64(fd, length); }

int unlink(const char *path) {
  if (is_on_disk(path)) trace("remove", path, 0, NULL, 0);
  return syscall(SYS_unlinkat, AT_FDCWD, path, 0);
}
