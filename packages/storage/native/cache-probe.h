#ifndef DLE_CACHE_PROBE_H
#define DLE_CACHE_PROBE_H

/* Asks the page cache through reads that may not wait. */
#include <stddef.h>
#include <stdint.h>

/* Linux reports all pages of a file as cached to a process that neither owns it nor may write it. */
int dle_is_cache_hidden(int fd);

/*
 * Returns a new descriptor of such a file, on which reads that may not wait find out the truth.
 * Returns -1 if descriptors are scarce, or if the file system refuses such reads, like overlayfs.
 */
int dle_open_probe(int fd);
void dle_close_probe(int fd);

/* Reads as many bytes as the page cache has. Returns -1 if the system cannot read in that way. */
int32_t dle_read_if_cached(int fd, uint8_t *target, size_t length, int64_t position);

#endif
