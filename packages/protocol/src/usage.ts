import { badAnswer, FieldReader } from './field-reader.js';
import type { Envelope } from './message.js';

/** The maximum length of the list `minutes`, which covers about an hour. */
const MAX_MINUTES = 100;

export interface UsageRequest {
  readonly op: 'usage';
}

/** What happened at a node in about one minute. */
export interface UsageMinute {
  readonly durationMs: number;
  /** Number of requests for data that the node has answered. */
  readonly requests: number;
  /** How many of these requests have failed or timed out. */
  readonly failures?: number | undefined;
  /** The median duration of these requests, in microseconds. */
  readonly p50Us?: number | undefined;
  /** The 99th percentile of the duration of these requests, in microseconds. */
  readonly p99Us?: number | undefined;
  /** Number of commits that the node has timed as leader. */
  readonly commits?: number | undefined;
  /** Their median duration, in microseconds. */
  readonly commitP50Us?: number | undefined;
  /** The 99th percentile of their duration, in microseconds. */
  readonly commitP99Us?: number | undefined;
  /** Number of flushes of the log. */
  readonly flushes?: number | undefined;
  /** Their median duration, in microseconds. */
  readonly flushP50Us?: number | undefined;
  /** The 99th percentile of their duration, in microseconds. */
  readonly flushP99Us?: number | undefined;
  /** Free space on the disk when the minute began. */
  readonly diskFreeBytes?: number | undefined;
}

/** The load of a node, and what it uses of its machine. */
export interface NodeUsage {
  /** Resident memory of the process. */
  readonly memoryBytes: number;
  /** Undefined if the disk does not say. */
  readonly diskFreeBytes?: number | undefined;
  /** Connections that the node has accepted at all its ports, also those of other members. */
  readonly connections: number;
  /** For how long an entry has waited for its flush, if that is a second or more. */
  readonly flushWaitMs?: number | undefined;
  /** The same for the commit of an entry, at the leader. */
  readonly commitWaitMs?: number | undefined;
  /** The last hour. The last minute is not over yet. Empty for a node without `--http`. */
  readonly minutes: readonly UsageMinute[];
}

export function usageRequest(): Envelope {
  return { control: { op: 'usage' }, raw: [] };
}

/** @throws DleError `DLE_FORMAT` */
export function parseUsage(control: unknown): NodeUsage {
  const fields = new FieldReader(control, badAnswer);
  return {
    memoryBytes: fields.integer('memoryBytes'),
    diskFreeBytes: fields.optionalInteger('diskFreeBytes'),
    connections: fields.integer('connections'),
    flushWaitMs: fields.optionalInteger('flushWaitMs'),
    commitWaitMs: fields.optionalInteger('commitWaitMs'),
    minutes: fields.maps('minutes', MAX_MINUTES).map((minute) => ({
      durationMs: minute.integer('durationMs'),
      requests: minute.integer('requests'),
      p99Us: minute.optionalInteger('p99Us'),
      failures: minute.optionalInteger('failures'),
      p50Us: minute.optionalInteger('p50Us'),
      commits: minute.optionalInteger('commits'),
      commitP50Us: minute.optionalInteger('commitP50Us'),
      commitP99Us: minute.optionalInteger('commitP99Us'),
      flushes: minute.optionalInteger('flushes'),
      flushP50Us: minute.optionalInteger('flushP50Us'),
      flushP99Us: minute.optionalInteger('flushP99Us'),
      diskFreeBytes: minute.optionalInteger('diskFreeBytes'),
    })),
  };
}
