import { memoryScale } from '@dle/common/internal';

const FULL_COMMAND_BYTES = 320 * 1024 * 1024;
/** The words of a command or transaction: 256 MiB, or a million keys with their values. */
export const MAX_COMMAND_BYTES: number = memoryScale.ofBuffers(FULL_COMMAND_BYTES);

/** Ends the message for a larger one. Empty if no memory would be enough for its `size`. */
export function commandAdvice(size: number): string {
  if (size > FULL_COMMAND_BYTES) return '';
  return memoryScale.advice(MAX_COMMAND_BYTES, FULL_COMMAND_BYTES, size);
}
