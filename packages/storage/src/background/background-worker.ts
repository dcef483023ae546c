/**
 * The background thread. It creates hint files, compacts segments, and reads and writes snapshots,
 * which would block the main thread for hundreds of milliseconds.
 */
import { constants, getPriority, setPriority } from 'node:os';
import { parentPort, workerData } from 'node:worker_threads';
import { DleError, systemClock } from '@dle/common';
import { type ChunkJob, createChunkJob } from '../chunks/chunk-jobs.js';
import { CompactionJob } from '../compaction/compaction-job.js';
import type {
  Candidates,
  CompactionHost,
  CompactionOutput,
  Moves,
} from '../compaction/compaction-order.js';
import { buildHintFile } from '../hint-files/build-hint-file.js';
import { FileModes } from '../vfs/file-system.js';
import { NodeVfs } from '../vfs/node-vfs.js';
import type {
  Answer,
  PlainError,
  Question,
  Report,
  Request,
  ThreadSettings,
} from './background-messages.js';
import { limitGarbage } from './limit-garbage.js';

/**
 * Beside a busy thread on the same core, a thread that is this much nicer still gets a quarter of
 * the time. So compaction goes on, and requests seldom wait for it.
 */
const NICER = 5;

// Only Linux has a priority for each thread. Elsewhere, the call would change the whole process.
if ((workerData as ThreadSettings).yields && process.platform === 'linux') {
  try {
    setPriority(Math.min(getPriority() + NICER, constants.priority.PRIORITY_LOW));
  } catch {
    // A sandbox may forbid it. The jobs then run at the usual priority.
  }
}

/**
 * One instance serves all jobs, because finding the file modes takes a listing of the directory.
 */
const modes = new FileModes();

const hosts = new Map<number, RemoteHost>();
const chunkJobs = new Map<number, ChunkJob>();

/**
 * The host of a job in the background thread. It sends each call to the main thread, as a question.
 */
class RemoteHost implements CompactionHost {
  stopped = false;
  readonly #job: number;
  /** Receivers of the answers, by question number. */
  readonly #open = new Map<number, (answer: Answer) => void>();
  #questions = 0;

  constructor(job: number) {
    this.#job = job;
  }

  areLive(candidates: Candidates): Promise<Uint8Array> {
    return this.#ask({ about: 'live', candidates }) as Promise<Uint8Array>;
  }

  begin(): Promise<{ id: number; slot: number }> {
    return this.#ask({ about: 'begin' }) as Promise<{ id: number; slot: number }>;
  }

  finished(output: CompactionOutput): Promise<void> {
    return this.#ask({ about: 'finished', output }) as Promise<void>;
  }

  copied(slot: number, moves: Moves): void {
    report({ type: 'copied', job: this.#job, slot, moves });
  }

  progress(bytes: number): void {
    report({ type: 'progress', job: this.#job, bytes });
    limitGarbage();
  }

  answer(number: number, answer: Answer): void {
    this.#open.get(number)?.(answer);
    this.#open.delete(number);
  }

  #ask(question: Question): Promise<unknown> {
    const number = ++this.#questions;
    return new Promise((resolve, reject) => {
      this.#open.set(number, (answer) => {
        if ('error' in answer) reject(new DleError(answer.error.code, answer.error.message));
        else resolve(answer.value);
      });
      report({ type: 'ask', job: this.#job, number, question });
    });
  }
}

function report(message: Report): void {
  parentPort?.postMessage(message);
}

async function compact({ job, held, order }: Extract<Request, { type: 'compact' }>) {
  const vfs = new NodeVfs(held, modes);
  const host = new RemoteHost(job);
  hosts.set(job, host);
  try {
    return await new CompactionJob({ vfs, clock: systemClock, host }, order).run();
  } finally {
    hosts.delete(job);
  }
}

/** The records of an exported chunk move to the main thread, which then need not copy them. */
function movedWith(result: unknown): ArrayBuffer[] {
  const { records } = (result ?? {}) as { readonly records?: unknown };
  return records instanceof Uint8Array ? [records.buffer as ArrayBuffer] : [];
}

async function settle(job: number, work: Promise<unknown>) {
  try {
    const result = await work;
    parentPort?.postMessage({ type: 'done', job, result } satisfies Report, movedWith(result));
  } catch (thrown) {
    const { code, message, details } = DleError.from(thrown);
    const error: PlainError = { code, message, details };
    report({ type: 'failed', job, error });
  }
  limitGarbage();
}

parentPort?.on('message', (request: Request) => {
  const { job } = request;
  if (request.type === 'build') {
    const { held, directory, segment } = request;
    void settle(
      job,
      buildHintFile(new NodeVfs(held, modes), directory, segment, () => undefined),
    );
  } else if (request.type === 'compact') {
    void settle(job, compact(request));
  } else if (request.type === 'open') {
    const vfs = new NodeVfs(request.held, modes);
    chunkJobs.set(job, createChunkJob({ vfs, clock: systemClock }, request.order));
  } else if (request.type === 'call') {
    void settle(job, chunkJobs.get(request.target)!.call(request.input));
  } else if (request.type === 'stop' && chunkJobs.has(job)) {
    void settle(job, chunkJobs.get(job)!.close());
    chunkJobs.delete(job);
  } else if (request.type === 'stop') {
    const host = hosts.get(job);
    if (host !== undefined) host.stopped = true;
  } else {
    hosts.get(job)?.answer(request.number, request.answer);
  }
});
