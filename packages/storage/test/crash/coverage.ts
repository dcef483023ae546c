import { basename } from 'node:path';
import type { MemEnd } from '../../src/testing/mem-vfs.js';

/** Events that runs should meet. A test that never meets one of them does not test it. */
const EVENTS = [
  'put',
  'delete',
  'batch',
  'clear',
  'value larger than a segment',
  'writes of one turn larger than a segment',
  'write acknowledged after a flush',
  'write acknowledged without a flush',
  'write refused, disk full',
  'write refused, I/O error',
  'write refused, poisoned',
  'write refused, closed',
  'write of unknown outcome, poisoned',
  'flush acknowledged',
  'flush failed',
  'flushed when idle',
  'read getSync',
  'read getInto',
  'read getView',
  'read has',
  'read get',
  'read getMany',
  'read of a whole snapshot',
  'all keys compared while running',
  'view kept until the process ended',
  'second open refused',
  'verified',
  'opened for the first time',
  'opened after a clean close',
  'opened after the close of a poisoned store',
  'opened after a kill',
  'saved index loaded',
  'opened after a crash',
  'opened on a full disk',
  'open failed, disk full',
  'open failed, injected fault',
  'recovered all writes',
  'recovered without the last writes',
  'recovered a write that was not acknowledged',
  'closed clean',
  'closed on a full disk',
  'closed poisoned',
  'closed during writes',
  'crashes in each operation of an opening',
  'compaction requested',
  'compaction completed',
  'compaction completed without other calls',
  'compaction aborted',
  'compaction failed, disk full',
  'compaction failed, I/O error',
  'compaction failed, poisoned',
  'compaction failed, closed',
  'compaction failed, log continues',
  'compaction started automatically',
  'compaction running at close',
  'automatic compaction ended',
  'crashes in each operation of a compaction',
  'failures in each operation of a compaction',
  'a disk that is full at each step of a compaction',
  'manifest written',
  'output installed',
  'output without a manifest, left by a crash',
  'segment of a gap, left by a crash',
  'segment of a gap kept by a snapshot',
  'gaps joined',
  'recovery with gaps',
  'recovery with a clear in the log',
  'recovery with a clear in the manifest',
  'recovery with sorted tables',
  'records dropped',
  'deletes kept',
  'deletes dropped',
  'files without live records removed without a job',
  'disk space freed',
  'sixteen sorted runs',
  'backup requested',
  'backup completed',
  'backup updated',
  'backup during compaction',
  'backup running at close',
  'backup aborted',
  'backup failed, disk full',
  'backup failed, I/O error',
  'backup failed, poisoned',
  'backup failed, closed',
  'interrupted backup refused',
  'missing backup refused',
  'backup opened as a store',
  'backup restored',
  'restore continued',
  'restore failed, disk full',
  'restore failed, I/O error',
  'repair interrupted',
  'repair of an undamaged store',
  'repair without a loss',
  'repair with all lost keys reported',
  'repair with lost ranges reported',
  'hint file of the log damaged',
  'hint file of the log removed',
  'hint file of a sorted table damaged',
  'hint file of a sorted table removed',
  'hint file cannot be created',
  'damaged hint file rebuilt',
  'snapshot kept during compactions',
  'verified during compaction',
  'verified, poisoned',
  'ended while opening',
  'ended while running',
  'ended while closing',
] as const;

export type CrashEvent = (typeof EVENTS)[number];

/** Counts how often runs met each event, and in which I/O operations processes ended. */
export class Coverage {
  readonly #events: Map<string, number> = new Map(EVENTS.map((event) => [event, 0]));
  readonly #ends = new Map<string, number>();

  count(event: CrashEvent): void {
    increase(this.#events, event, 1);
  }

  /** Counts the end of a process during an operation, which `MemVfs` names. */
  countEnd({ kind, operation, previous }: MemEnd): void {
    const what = operation === undefined ? 'no operation' : nameOf(operation);
    const isInstalling = what === 'flush directory' && previous?.startsWith('rename');
    const behind = isInstalling ? ` after ${nameOf(previous!)}` : '';
    increase(this.#ends, `${kind} in ${what}${behind}`, 1);
  }

  add(other: Coverage): void {
    for (const [event, times] of other.#events) increase(this.#events, event, times);
    for (const [end, times] of other.#ends) increase(this.#ends, end, times);
  }

  timesOf(event: CrashEvent): number {
    return this.#events.get(event)!;
  }

  /** Returns how often a process ended in `what`, by a crash or a kill. */
  endsIn(what: string): number {
    return (this.#ends.get(`crash in ${what}`) ?? 0) + (this.#ends.get(`kill in ${what}`) ?? 0);
  }

  /** Returns a line for each event. */
  describe(): string[] {
    const ends = [...this.#ends].sort(([one], [other]) => (one < other ? -1 : 1));
    return [...this.#events, ...ends].map(([what, times]) => `${`${times}`.padStart(10)}  ${what}`);
  }
}

/** Returns the operation with the kind of file instead of its name. */
function nameOf(operation: string): string {
  const [verb, path = ''] = operation.split(' ');
  const name = /manifest.*|reserve|lock|\.[a-z.]+$/.exec(basename(path))?.[0];
  return `${verb} ${name ?? 'directory'}`;
}

function increase(counts: Map<string, number>, key: string, times: number): void {
  counts.set(key, (counts.get(key) ?? 0) + times);
}
