import { DleError } from '@dle/common';

/**
 * The limits of a step: one Redis command, transaction or script. They are the same for each, and
 * in each database. A step that passes one is stopped, and changes nothing.
 */
export interface StepLimits {
  readonly stepTimeoutMs: number;
  readonly maxStepKeys: number;
  /** The size of the changed keys, values and members. */
  readonly maxStepBytes: number;
  /** For simulations: a larger step is written in pieces of this size. */
  readonly pieceBytes?: number | undefined;
}

export const DEFAULT_STEP_LIMITS: StepLimits = {
  stepTimeoutMs: 10_000,
  maxStepKeys: 2 ** 20,
  maxStepBytes: 256 * 1024 * 1024,
};

export function tooSlow(ms: number): DleError {
  return stopped(`takes more than ${ms} ms`, 'stepTimeoutMs');
}

export function tooManyKeys(keys: number): DleError {
  return stopped(`changes more than ${keys} keys`, 'maxStepKeys');
}

export function tooManyBytes(bytes: number): DleError {
  return stopped(`writes more than ${bytes} bytes`, 'maxStepBytes');
}

function stopped(what: string, setting: keyof StepLimits): DleError {
  const message = `the call ${what}, and has changed nothing: split it, or raise the setting ${setting}`;
  return new DleError('DLE_LIMIT', message);
}
