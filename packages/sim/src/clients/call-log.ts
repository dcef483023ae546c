import { DleError, type DleErrorCode, isDleError } from '@dle/common';
import type { Answer, Content } from '../checks/model.js';
import type { SimCluster } from '../cluster/sim-cluster.js';

/** Error codes that a call may get in addition to those caused by faults. */
const REFUSALS = [
  'DLE_CONFLICT',
  'DLE_LOCK_LOST',
  'DLE_SESSION_ENDED',
  'DLE_ABORTED',
  'DLE_CURSOR_LOST',
  'DLE_HISTORY_GONE',
] as const;

/** The outcome of a call. With `unknown`, it may take effect once at any later time, or never. */
type CallOutcome =
  | { readonly kind: 'unknown' }
  | { readonly kind: 'done'; readonly revision: number; readonly answer: Answer }
  /** The call had no effect. */
  | {
      readonly kind: 'refused';
      readonly error: DleError;
      /** The commit index when the client got the answer. */
      readonly committed: number;
    };

/** A call as its client saw it. */
export interface RecordedCall extends Content {
  readonly client: string;
  /** Time of the simulation. */
  readonly began: number;
  /**
   * The highest revision that the client knew when the call began. The call must see everything up
   * to there.
   */
  readonly least: number;
  /** Whether it may wait for its conditions, and no fault delays its answer. */
  readonly waitsUndisturbed: boolean;
  outcome: CallOutcome;
}

/** All calls of the coordinating clients, with their outcomes. */
export class CallLog {
  readonly calls: RecordedCall[] = [];
  /** Wrong answers. */
  readonly problems: string[] = [];
  readonly #cluster: SimCluster;
  #told = 0;

  constructor(cluster: SimCluster) {
    this.#cluster = cluster;
  }

  /** Runs and records a call. Resolves with its answer, if any, and never rejects. */
  async record(
    client: string,
    content: Content,
    waitsUndisturbed: boolean,
    call: () => Promise<(Answer & { readonly revision: number }) | undefined>,
  ): Promise<(Answer & { readonly revision: number }) | undefined> {
    const cluster = this.#cluster;
    const recorded: RecordedCall = {
      ...content,
      client,
      began: cluster.time.now,
      least: this.#told,
      waitsUndisturbed,
      outcome: { kind: 'unknown' },
    };
    this.calls.push(recorded);
    try {
      const done = await call();
      if (done === undefined) return undefined;
      const { revision, ...answer } = done;
      recorded.outcome = { kind: 'done', revision, answer };
      this.#told = Math.max(this.#told, revision);
      cluster.say(client, `${describe(content)} at ${revision}: ${brief(answer)}`);
      cluster.coverage.count(answer.succeeded ? 'call done' : 'call done, conditions not met');
      return { revision, ...answer };
    } catch (thrown) {
      const error = DleError.from(thrown);
      this.check(client, error);
      cluster.say(client, `${describe(content)}: ${error.code} ${error.effect} ${error.message}`);
      cluster.coverage.count(error.effect === 'none' ? 'call refused' : 'call of unknown outcome');
      if (error.effect === 'none') {
        const committed = cluster.invariants.ledger.index;
        recorded.outcome = { kind: 'refused', error, committed };
      }
      return undefined;
    }
  }

  /** Records an error that clients must not get. */
  check(client: string, error: DleError): void {
    const { code, message } = error;
    if (isDleError(error, ...EXPECTED_CODES, ...REFUSALS)) return;
    // Only a damaged record or a full disk may cost a result.
    const wasFull = this.#cluster.coverage.counts.get('fault: fillDisk')! > 0;
    if (code === 'DLE_RESULT_LOST' && (wasFull || message.includes('damaged'))) return;
    this.problems.push(`${client} got: ${error}`);
  }
}

/** Describes a call in one line, without padding in its values. */
export function describe({ conditions, whenMet, otherwise }: Content): string {
  const parts = [
    ...(conditions.length === 0 ? [] : [`if ${brief(conditions)}`]),
    `do ${brief(whenMet)}`,
    ...(otherwise.length === 0 ? [] : [`else ${brief(otherwise)}`]),
  ];
  return parts.join(' ');
}

/** Converts `content` to JSON with only the first line of each string. */
export function brief(content: unknown): string {
  return JSON.stringify(content, (_, value: unknown) =>
    typeof value === 'string' ? value.split('\n', 1)[0] : value,
  );
}

/** Errors that clients may get because of faults. */
export const EXPECTED_CODES: readonly DleErrorCode[] = [
  'DLE_TIMEOUT',
  'DLE_OUTCOME_UNKNOWN',
  'DLE_UNAVAILABLE',
  'DLE_NOT_LEADER',
  'DLE_MEMBER_REMOVED',
  'DLE_CONNECTION_LOST',
  'DLE_OVERLOADED',
  'DLE_CLOSED',
  'DLE_IO',
  'DLE_STORAGE_POISONED',
  'DLE_DISK_FULL',
];
