/*
 * File functions that Node's fs does not have: allocation of disk space, kernel locks, free disk
 * space, reads that do not wait, and fast small writes and checks of a path. They return errnos,
 * which TypeScript converts to errors.
 */
#define _GNU_SOURCE
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdlib.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/types.h>
#include <sys/uio.h>
#include <unistd.h>
#ifdef __linux__
#include <sys/ioctl.h>
#include <sys/syscall.h>
#include <sys/sysmacros.h>
#include <sys/vfs.h>
#endif

#include "cache-probe.h"
#include "calls.h"

#ifdef __linux__
/* Copied from linux/magic.h and linux/fs.h, because Alpine's C compiler comes without them. */
#define BTRFS_SUPER_MAGIC 0x9123683E
#define FS_NOCOW_FL 0x00800000
#define FS_IOC_GETFLAGS _IOR('f', 1, long)
#define FS_IOC_SETFLAGS _IOW('f', 2, long)
#endif

/* Reads `count` numbers. Throws an error and returns 0 if an argument is not a number. */
static int integers(napi_env env, napi_callback_info info, size_t count, int64_t *numbers) {
  napi_value arguments[3];
  size_t given = count;
  if (napi_get_cb_info(env, info, &given, arguments, NULL, NULL) != napi_ok) return 0;
  for (size_t place = 0; place < count; place++) {
    if (given > place && napi_get_value_int64(env, arguments[place], &numbers[place]) == napi_ok) {
      continue;
    }
    napi_throw_type_error(env, NULL, "an argument is not a number");
    return 0;
  }
  return 1;
}

static napi_value outcome(napi_env env, int error) {
  napi_value value;
  return napi_create_int32(env, error, &value) == napi_ok ? value : NULL;
}

/*
 * btrfs writes changed data to new blocks, so a write into allocated space could still find the
 * disk full. This flag makes btrfs overwrite the file in place. It must be set while the file is
 * empty.
 */
static void write_in_place(int fd) {
#ifdef __linux__
  struct statfs disk;
  int flags;
  if (fstatfs(fd, &disk) != 0 || disk.f_type != BTRFS_SUPER_MAGIC) return;
  if (ioctl(fd, FS_IOC_GETFLAGS, &flags) != 0) return;
  flags |= FS_NOCOW_FL;
  ioctl(fd, FS_IOC_SETFLAGS, &flags);
#else
  (void)fd;
#endif
}

/*
 * Calls fallocate directly. If the file system does not support it, posix_fallocate would write a
 * byte into each block, which is slow and could overwrite data of other writers.
 */
static int take_space(int fd, off_t position, off_t length) {
#ifdef __linux__
  while (fallocate(fd, 0, position, length) != 0) {
    if (errno != EINTR) return errno;
  }
  return 0;
#else
  /* F_PREALLOCATE of macOS has no position and does not extend the file. */
  (void)fd, (void)position, (void)length;
  return ENOTSUP;
#endif
}

/*
 * preallocate(fd, position, length), see src/native/native-binding.ts, as for all functions here.
 */
static napi_value preallocate(napi_env env, napi_callback_info info) {
  int64_t numbers[3];
  if (!integers(env, info, 3, numbers)) return NULL;
  if (numbers[1] == 0) write_in_place((int)numbers[0]);
  return outcome(env, take_space((int)numbers[0], (off_t)numbers[1], (off_t)numbers[2]));
}

static napi_value lock_as(napi_env env, napi_callback_info info, int kind) {
  int64_t fd;
  if (!integers(env, info, 1, &fd)) return NULL;
  while (flock((int)fd, kind | LOCK_NB) != 0) {
    if (errno != EINTR) return outcome(env, errno);
  }
  return outcome(env, 0);
}

/* lockFile(fd). The kernel releases the lock when the file is closed or the process ends. */
static napi_value lock_file(napi_env env, napi_callback_info info) {
  return lock_as(env, info, LOCK_EX);
}

/* shareFile(fd) */
static napi_value share_file(napi_env env, napi_callback_info info) {
  return lock_as(env, info, LOCK_SH);
}

/* freeBytes(path) */
static napi_value free_bytes(napi_env env, napi_callback_info info) {
  napi_value path, value;
  size_t given = 1, length;
  if (napi_get_cb_info(env, info, &given, &path, NULL, NULL) != napi_ok) return NULL;
  if (given < 1 || napi_get_value_string_utf8(env, path, NULL, 0, &length) != napi_ok) {
    napi_throw_type_error(env, NULL, "an argument is not a path");
    return NULL;
  }
  char *bytes = malloc(length + 1);
  double result = -ENOMEM;
  if (bytes != NULL) {
    struct statvfs disk;
    napi_get_value_string_utf8(env, path, bytes, length + 1, &length);
    int error;
    do {
      error = statvfs(bytes, &disk) == 0 ? 0 : errno;
    } while (error == EINTR);
    /* The unit of f_bavail is f_frsize, not f_bsize. */
    result = error == 0 ? (double)disk.f_bavail * (double)disk.f_frsize : -error;
    free(bytes);
  }
  return napi_create_double(env, result, &value) == napi_ok ? value : NULL;
}

/*
 * leadsTo(path, device, inode). It asks only for the inode. Since Linux 6.13, a read of the times
 * of a file makes its next write change the inode, and a flush may then have to write that, too.
 */
static napi_value leads_to(napi_env env, napi_callback_info info) {
#if defined(SYS_statx) && defined(STATX_INO)
  napi_value arguments[3];
  size_t given = 3, length;
  /* The buffer is larger than PATH_MAX, so the kernel refuses a path that was truncated to fit. */
  char path[PATH_MAX + 8];
  uint64_t device, inode;
  bool is_exact;
  if (napi_get_cb_info(env, info, &given, arguments, NULL, NULL) != napi_ok) return NULL;
  if (napi_get_value_string_utf8(env, arguments[0], path, sizeof path, &length) != napi_ok ||
      napi_get_value_bigint_uint64(env, arguments[1], &device, &is_exact) != napi_ok ||
      napi_get_value_bigint_uint64(env, arguments[2], &inode, &is_exact) != napi_ok) {
    napi_throw_type_error(env, NULL, "the arguments are not a path and two bigints");
    return NULL;
  }
  struct statx found;
  if (syscall(SYS_statx, (long)AT_FDCWD, path, 0L, (long)STATX_INO, &found) != 0) {
    return outcome(env, -errno);
  }
  const bool is_on_device = makedev(found.stx_dev_major, found.stx_dev_minor) == device;
  return outcome(env, is_on_device && found.stx_ino == inode);
#else
  (void)info;
  return outcome(env, -ENOTSUP);
#endif
}

/* readCached(fd, target, position), see src/native/lookup.ts. */
napi_value dle_read_cached(napi_env env, napi_callback_info info) {
  napi_value arguments[3];
  uint32_t fd;
  uint8_t *target;
  size_t length;
  int64_t position;
  if (dle_begin(env, info, 3, arguments) == NULL) return NULL;
  if (!dle_number_of(env, arguments[0], &fd)) return NULL;
  if (!dle_bytes_of(env, arguments[1], &target, &length)) return NULL;
  if (napi_get_value_int64(env, arguments[2], &position) != napi_ok) return NULL;
  return dle_integer(env, dle_read_if_cached((int)fd, target, length, (off_t)position));
}

/*
 * writeAt(fd, bytes, length, position). Takes half as long as Node's fs, which matters for small
 * writes.
 */
static napi_value write_at(napi_env env, napi_callback_info info) {
  napi_value arguments[4];
  size_t given = 4;
  int32_t fd;
  uint8_t *bytes;
  size_t size;
  uint32_t length;
  int64_t position;
  if (napi_get_cb_info(env, info, &given, arguments, NULL, NULL) != napi_ok) return NULL;
  if (given < 4 || napi_get_value_int32(env, arguments[0], &fd) != napi_ok ||
      napi_get_value_uint32(env, arguments[2], &length) != napi_ok ||
      napi_get_value_int64(env, arguments[3], &position) != napi_ok) {
    napi_throw_type_error(env, NULL, "an argument is not a number");
    return NULL;
  }
  if (!dle_bytes_of(env, arguments[1], &bytes, &size)) return NULL;
  if (length > size) {
    napi_throw_range_error(env, NULL, "`length` is greater than the length of the array");
    return NULL;
  }
  ssize_t count;
  do {
    count = pwrite(fd, bytes, length, (off_t)position);
  } while (count < 0 && errno == EINTR);
  return outcome(env, count < 0 ? -errno : (int)count);
}

napi_status dle_files_init(napi_env env, napi_value exports) {
  static const dle_function functions[] = {
      {"preallocate", preallocate}, {"lockFile", lock_file},   {"shareFile", share_file},
      {"freeBytes", free_bytes},    {"writeAt", write_at},     {"leadsTo", leads_to},
  };
  return dle_export(env, exports, functions, sizeof functions / sizeof functions[0]);
}
