import type { Logger } from '@dle/common';
import { quickNow } from '@dle/common/internal';
import type { SlowLog } from '@dle/redis';
import type { Caller } from '../../state/access/access.js';
import { sourceOf } from '../../state/access/slow-calls.js';
import {
  type CallKind,
  WAIT_CAUSES,
  type WaitCause,
  WaitCauses,
  type WaitCausesComponents,
} from './wait-causes.js';

/** A call that takes longer gets a warning in the log, beside its line in the slow log. */
export const LONG_WAIT_MS = 1_000;
/** The log gets at most one line for each cause in this time. */
const LOG_EVERY_MS = 10_000;
const MAX_LOGGED_KEY_BYTES = 128;

export interface LongWaitsComponents extends WaitCausesComponents {
  readonly logger?: Logger | undefined;
  readonly slowLog: SlowLog;
}

export interface WaitedCall {
  readonly kind: CallKind;
  readonly caller: Caller;
  readonly name: Uint8Array;
  /** Its first key, if it has one. Values are never shown. */
  readonly key: Uint8Array | undefined;
}

/** Reports the calls that have waited too long, in the log and in the slow log. */
export class LongWaits extends WaitCauses {
  readonly #components: LongWaitsComponents;
  /** The last line for each cause, and the number of calls since then. */
  readonly #logged = new Map<WaitCause, { readonly at: number; unlogged: number }>();

  constructor(components: LongWaitsComponents) {
    super(components);
    this.#components = components;
  }

  /** `cause`: by default, what the samples of the last `ms` show. */
  report(call: WaitedCall, ms: number, cause?: WaitCause): void {
    const { clock, slowLog } = this.#components;
    const { kind, caller, name, key } = call;
    const now = quickNow(clock);
    const waitedFor = cause ?? this.causeOf(kind, now - ms, now);
    if (slowLog.isSlow(ms))
      slowLog.add(ms, key ? [name, key] : [name], sourceOf(caller), waitedFor);
    if (ms <= LONG_WAIT_MS) return;
    const last = this.#logged.get(waitedFor);
    if (last !== undefined && now - last.at < LOG_EVERY_MS) last.unlogged++;
    else {
      this.#logged.set(waitedFor, { at: now, unlogged: 0 });
      this.#log(call, Math.round(ms), waitedFor, last?.unlogged ?? 0);
    }
  }

  #log({ caller, ...words }: WaitedCall, ms: number, waitedFor: WaitCause, unlogged: number): void {
    const [call, key] = [textOf(words.name), words.key && textOf(words.key)];
    // The quotes escape line breaks and the control codes of terminals.
    const what = key === undefined ? call : `${call} ${JSON.stringify(key)}`;
    const others = unlogged === 0 ? '' : ` (and ${unlogged} more since the last such line)`;
    this.#components.logger?.warn(
      { call, key, ms, waitedFor, unlogged, client: caller.address || undefined },
      `slow call: ${what} has waited ${ms} ms for ${WAIT_CAUSES[waitedFor]}${others}`,
    );
  }
}

function textOf(word: Uint8Array): string {
  return Buffer.from(word.subarray(0, MAX_LOGGED_KEY_BYTES)).toString();
}
