import type { DleErrorCode, ErrorDetails } from '@dle/common';
import type { ChunkOrder } from '../chunks/chunk-jobs.js';
import type {
  Candidates,
  CompactionOrder,
  CompactionOutput,
  Moves,
} from '../compaction/compaction-order.js';
import type { SegmentInfo } from '../hint-files/read-log-segment.js';
import type { HeldDirectory } from '../vfs/held-directory.js';

/**
 * Messages to the background thread. `job` is unique among all stores. `held` is the directory that
 * the main thread has locked.
 */
export type Request =
  | {
      readonly type: 'build';
      readonly job: number;
      readonly held: HeldDirectory | undefined;
      readonly directory: string;
      readonly segment: SegmentInfo;
    }
  | {
      readonly type: 'compact';
      readonly job: number;
      readonly held: HeldDirectory | undefined;
      readonly order: CompactionOrder;
    }
  /** Opens a `ChunkJob`. It is done when `stop` has closed it. */
  | {
      readonly type: 'open';
      readonly job: number;
      readonly held: HeldDirectory | undefined;
      readonly order: ChunkOrder;
    }
  /** Calls the `ChunkJob` with the number `target`. */
  | {
      readonly type: 'call';
      readonly job: number;
      readonly target: number;
      readonly input: unknown;
    }
  | { readonly type: 'stop'; readonly job: number }
  | {
      readonly type: 'answer';
      readonly job: number;
      readonly number: number;
      readonly answer: Answer;
    };

/**
 * Messages from the background thread. A job can have several open questions, which are answered in
 * any order.
 */
export type Report =
  | {
      readonly type: 'done';
      readonly job: number;
      readonly result: unknown;
    }
  | { readonly type: 'failed'; readonly job: number; readonly error: PlainError }
  | { readonly type: 'copied'; readonly job: number; readonly slot: number; readonly moves: Moves }
  | { readonly type: 'progress'; readonly job: number; readonly bytes: number }
  | {
      readonly type: 'ask';
      readonly job: number;
      /** Number of the question in its job. */
      readonly number: number;
      readonly question: Question;
    };

export type Question =
  | { readonly about: 'live'; readonly candidates: Candidates }
  | { readonly about: 'begin' }
  | { readonly about: 'finished'; readonly output: CompactionOutput };

/** The result of a question, or its error. */
export type Answer = { readonly value: unknown } | { readonly error: PlainError };

/** A `DleError` in a form that can be sent to another thread. */
export interface PlainError {
  readonly code: DleErrorCode;
  readonly message: string;
  readonly details: ErrorDetails | undefined;
}

/** What the background thread is started with. */
export interface ThreadSettings {
  /** Whether it lets other threads have the processor first. */
  readonly yields: boolean;
}
