import { DleError } from '@dle/common';
import { memoryScale } from '@dle/common/internal';

/**
 * The limits of a step: one Redis command, transaction or script. They are the same for every kind
 * of step and in every database. A step that exceeds a limit is stopped, and changes nothing.
 */
export interface StepLimits {
  readonly stepTimeoutMs: number;
  readonly maxStepKeys: number;
  /** The size of the changed keys, values and members. */
  readonly maxStepBytes: number;
  /** For simulations: a larger step is written in pieces of this size. */
  readonly pieceBytes?: number | undefined;
}

/** The defaults of a node with enough memory. */
const FULL = { maxStepKeys: 2 ** 20, maxStepBytes: 256 * 1024 * 1024 };

export const DEFAULT_STEP_LIMITS: StepLimits = {
  stepTimeoutMs: 10_000,
  maxStepKeys: memoryScale.ofHeap(FULL.maxStepKeys),
  maxStepBytes: memoryScale.ofBuffers(FULL.maxStepBytes),
};

export function tooSlow(ms: number): DleError {
  return stopped(`takes more than ${ms} ms`, 'stepTimeoutMs');
}

export function tooManyKeys(keys: number): DleError {
  return stopped(
    `changes more than ${keys} keys`,
    'maxStepKeys',
    adviceFor('maxStepKeys', keys, keys + 1),
  );
}

/**
 * Returns the error for a step above the limit `bytes`. `needed` is its size when it was stopped.
 */
export function tooManyBytes(bytes: number, needed: number): DleError {
  const advice = adviceFor('maxStepBytes', bytes, needed);
  return stopped(`writes more than ${bytes} bytes`, 'maxStepBytes', advice);
}

/** Returns advice to add memory, but only if the limit is the default, which grows with memory. */
function adviceFor(setting: keyof typeof FULL, limit: number, needed: number): string {
  if (limit !== DEFAULT_STEP_LIMITS[setting]) return '';
  return memoryScale.advice(limit, FULL[setting], needed, 'The leader');
}

function stopped(what: string, setting: keyof StepLimits, advice: string = ''): DleError {
  const message = `the call ${what}, and has changed nothing: split it, or raise the setting ${setting}`;
  return new DleError('DLE_LIMIT', message + advice);
}
