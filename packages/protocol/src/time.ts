import { badAnswer, FieldReader } from './field-reader.js';
import type { Envelope, Forwardable } from './message.js';

/** A member asks the leader for the time by which keys expire. */
export interface TimeRequest extends Forwardable {
  readonly op: 'time';
}

/**
 * A time of the cluster, in milliseconds. Keys with a deadline up to it have expired permanently.
 */
export interface TimeResult {
  readonly slow: number;
  readonly real: number;
  /** The time of day at the leader. */
  readonly day?: number | undefined;
  /** Whether some of the expired keys are not deleted yet. */
  readonly hasBacklog: boolean;
}

export function timeResult({ slow, real, day, hasBacklog }: TimeResult): Envelope {
  return { control: { slow: Math.floor(slow), real: Math.floor(real), day, hasBacklog }, raw: [] };
}

/** @throws DleError `DLE_FORMAT` */
export function parseTimeResult(control: unknown): TimeResult {
  const fields = new FieldReader(control, badAnswer);
  return {
    slow: fields.integer('slow'),
    real: fields.integer('real'),
    day: fields.optionalInteger('day'),
    hasBacklog: fields.flag('hasBacklog'),
  };
}
