#define _GNU_SOURCE
#include "cache-probe.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <unistd.h>

/* Alpine's C compiler comes without linux/fs.h. */
#ifndef RWF_NOWAIT
#define RWF_NOWAIT 0x00000008
#endif

/* No segment reaches this offset, so the page there is never cached. */
enum { BEYOND_THE_END = 0x70000000 };
/* Probes take at most one in this many of the descriptors that the process may open. */
enum { DESCRIPTORS_PER_PROBE = 32 };
/* An estimate if threads race. On arm64, an atomic increment needs a function that musl lacks. */
static _Atomic long probes;

int dle_is_cache_hidden(int fd) {
#ifdef __linux__
  unsigned char state = 0;
  void *page = mmap(NULL, 1, PROT_READ, MAP_PRIVATE, fd, BEYOND_THE_END);
  if (page == MAP_FAILED) return 0;
  int is_hidden = mincore(page, 1, &state) == 0 && state & 1;
  munmap(page, 1);
  return is_hidden;
#else
  (void)fd;
  return 0;
#endif
}

int dle_open_probe(int fd) {
  int probe = -1;
#ifdef __linux__
  uint8_t byte;
  if (probes >= sysconf(_SC_OPEN_MAX) / DESCRIPTORS_PER_PROBE) return -1;
  if (dle_read_if_cached(fd, &byte, 1, BEYOND_THE_END) < 0) return -1;
  probe = (int)syscall(SYS_fcntl, (long)fd, (long)F_DUPFD_CLOEXEC, 0L);
  if (probe >= 0) probes = probes + 1;
#else
  (void)fd;
#endif
  return probe;
}

void dle_close_probe(int fd) {
  if (fd < 0) return;
  close(fd);
  probes = probes - 1;
}

/*
 * Makes the system call directly, because musl has preadv2 only since 1.2.5. The kernel takes the
 * position in two halves, and a 64-bit kernel ignores the second.
 */
int32_t dle_read_if_cached(int fd, uint8_t *target, size_t length, int64_t position) {
#ifdef __linux__
  size_t done = 0;
  while (done < length) {
    struct iovec rest = {target + done, length - done};
    int64_t at = position + (off_t)done;
    long count = syscall(SYS_preadv2, (long)fd, &rest, 1L, (long)at, (long)(at >> 32), RWF_NOWAIT);
    if (count < 0 && errno != EAGAIN) return -1;
    if (count <= 0) break;
    done += (size_t)count;
  }
  return (int32_t)done;
#else
  (void)fd, (void)target, (void)length, (void)position;
  return -1;
#endif
}
