import { memoryScale } from '@dle/common/internal';

const FULL_COMMAND_BYTES = 320 * 1024 * 1024;
/**
 * Size limit of a command or transaction. It allows 256 MiB, or a million keys with their values.
 */
export const MAX_COMMAND_BYTES: number = memoryScale.ofBuffers(FULL_COMMAND_BYTES);

/** Returns the advice for a command that is too large, or '' if more memory would not help. */
export function commandAdvice(size: number): string {
  if (size > FULL_COMMAND_BYTES) return '';
  return memoryScale.advice(MAX_COMMAND_BYTES, FULL_COMMAND_BYTES, size);
}
