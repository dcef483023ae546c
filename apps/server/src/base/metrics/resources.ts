import { readdirSync, readFileSync, statSync } from 'node:fs';
import { getHeapSpaceStatistics, getHeapStatistics } from 'node:v8';
import { memoryScale } from '@dle/common/internal';
import type { Admission } from '@dle/net';
import { maxDescriptors } from '@dle/net/internal';
import type { LogStoreStats } from '@dle/storage';
import { nativeBinding } from '@dle/storage/internal';
import type { MetricsText } from './instruments.js';

const DESCRIPTORS = '/proc/self/fd';

/** Writes the metrics of connections, file descriptors and memory, each with its limit. */
export function writeResources(
  text: MetricsText,
  admission: Admission,
  store: LogStoreStats | undefined,
): void {
  const { ports, maxConnections, memory, idleBytes } = admission;
  text.describe('connections', 'gauge', 'Open connections that this node has accepted, by port.');
  for (const { name, connections } of ports) {
    text.sample('connections', connections, `port="${name}"`);
  }
  text.describe('connections_refused_total', 'counter', 'Refused connections, by port and reason.');
  for (const { name, refused } of ports) {
    for (const [reason, count] of Object.entries(refused)) {
      text.sample('connections_refused_total', count, `port="${name}",reason="${reason}"`);
    }
  }
  const heap = getHeapStatistics();
  const gauges = [
    ['connections_limit', 'Limit for the connections of all ports.', maxConnections],
    ['open_file_descriptors', 'Open file descriptors of the process.', ifKnown(openDescriptors)],
    ['file_descriptors_limit', 'Limit for the file descriptors.', ifKnown(maxDescriptors)],
    ['resident_memory_bytes', 'Resident memory of the process.', ifKnown(process.memoryUsage.rss)],
    ['memory_limit_bytes', 'Memory of the machine or container.', memoryScale.memory.bytes],
    ['heap_bytes', 'Used memory of the JavaScript heap.', heap.used_heap_size],
    [
      'heap_limit_bytes',
      'Heap size at which the process runs out of memory.',
      heap.heap_size_limit,
    ],
    ['heap_young_bytes', 'Resident memory of the young generation of the heap.', youngBytes()],
    [
      'client_memory_bytes',
      'Memory for the connections, requests and responses of clients.',
      idleBytes + memory.usedBytes,
    ],
    [
      'client_memory_limit_bytes',
      'Limit for that memory with the present connections.',
      idleBytes + memory.maxBytes,
    ],
  ] as const;
  for (const [name, help, value] of gauges) text.metric('gauge', name, help, value);
  writeMemoryUses(text, heap.total_physical_size, store);
  const refusals = 'Requests refused and connections closed because clients used too much memory.';
  text.metric('counter', 'client_memory_refusals_total', refusals, memory.refusals);
}

function youngBytes(): number {
  return getHeapSpaceStatistics()
    .filter(({ space_name }) => space_name.startsWith('new_'))
    .reduce((sum, space) => sum + space.physical_space_size, 0);
}

function writeMemoryUses(text: MetricsText, heap: number, store: LogStoreStats | undefined): void {
  const { indexBytes = 0, sortedKeyBytes = 0 } = store ?? {};
  const binding = nativeBinding();
  const allBuffers = ifKnown(() => process.memoryUsage().arrayBuffers) ?? 0;
  const allocated = binding?.allocatedBytes();
  // The addon maps the memory of the index. Without it, the index consists of buffers.
  const listedBuffers = sortedKeyBytes + (binding === undefined ? indexBytes : 0);
  const known = {
    key_index: indexBytes,
    sorted_keys: sortedKeyBytes,
    heap,
    buffers: Math.max(0, allBuffers - listedBuffers),
    ...(allocated !== undefined && { native: Math.max(0, allocated - allBuffers) }),
  };
  const knownBytes = Object.values(known).reduce((sum, bytes) => sum + bytes);
  const resident = residentBytes();
  const rest = resident && {
    other: Math.max(0, resident.own - knownBytes),
    mapped_files: resident.files,
  };
  const help =
    'Resident memory by use: key_index, sorted_keys (their cache), heap (with Lua), buffers, ' +
    'native (other memory from malloc, with glibc), other (heaps of threads, free memory), and ' +
    'mapped_files, which the system takes back when it needs memory.';
  text.describe('memory_bytes', 'gauge', help);
  for (const [use, bytes] of Object.entries({ ...known, ...rest }))
    text.sample('memory_bytes', bytes, `use="${use}"`);
}

/** Returns the resident memory with and without a file behind it, if /proc tells. */
function residentBytes(): { readonly own: number; readonly files: number } | undefined {
  try {
    const status = readFileSync('/proc/self/status', 'latin1');
    const [, own, files] = /RssAnon:\s+(\d+) kB\s+RssFile:\s+(\d+)/.exec(status)!;
    return { own: Number(own) * 1024, files: Number(files) * 1024 };
  } catch {
    return undefined;
  }
}

/**
 * Returns the number of open file descriptors. Since Linux 6.2, that is the size of their
 * directory. Listing them takes much longer.
 */
function openDescriptors(): number {
  return statSync(DESCRIPTORS).size || readdirSync(DESCRIPTORS).length - 1;
}

/**
 * Returns a measurement from /proc, or undefined if it fails. Only Linux has these files, and
 * reading them needs a free descriptor.
 */
function ifKnown(measure: () => number | undefined): number | undefined {
  try {
    const value = measure();
    return Number.isFinite(value) ? value : undefined;
  } catch {
    return undefined;
  }
}
