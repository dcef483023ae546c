import { memoryScale } from '@dle/common/internal';

const FULL_COMMAND_BYTES = 320 * 1024 * 1024;
/** The words of a command or transaction: 256 MiB, or a million keys with their values. */
export const MAX_COMMAND_BYTES: number = memoryScale.ofBuffers(FULL_COMMAND_BYTES);
/** Ends the message for a larger one. */
export const COMMAND_ADVICE: string = memoryScale.advice(MAX_COMMAND_BYTES, FULL_COMMAND_BYTES);
