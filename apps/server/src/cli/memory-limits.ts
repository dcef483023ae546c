import { BASE_BYTES, memoryScale } from '@dle/common/internal';
import { DEFAULT_MAX_SHARED_BYTES } from '@dle/net/internal';
import { MAX_COMMAND_BYTES, MAX_REPLY_BYTES } from '@dle/redis/internal';
import type { StepLimits } from '../base/shared/step-limits.js';

/** Returns a sentence with the limits that follow the memory of this process. */
export function describeLimits({ maxStepBytes, maxStepKeys }: StepLimits): string {
  const { bytes, heapBytes } = memoryScale.memory;
  return (
    `with ${mib(bytes)} of memory and a heap of ${mib(heapBytes)}, all clients may hold ` +
    `${mib(DEFAULT_MAX_SHARED_BYTES)}, a Redis command may have ${mib(MAX_COMMAND_BYTES)} and its ` +
    `reply ${mib(MAX_REPLY_BYTES)}, and it may write ${mib(maxStepBytes)} and ${maxStepKeys} keys`
  );
}

/** Returns a warning if the process has less memory than the smallest limits need. */
export function memoryWarnings(): string[] {
  const { bytes } = memoryScale.memory;
  if (bytes >= BASE_BYTES) return [];
  const risk = 'with less, its clients can make the system kill it';
  return [`this node has ${mib(bytes)} of memory, and needs at least ${mib(BASE_BYTES)}: ${risk}`];
}

function mib(bytes: number): string {
  return `${Math.round(bytes / 1024 ** 2)} MiB`;
}
