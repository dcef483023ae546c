import type { Client, Lock, Session } from '@dle/client';
import { latin1 } from '@dle/common/internal';
import type { Life, VirtualTime } from '@dle/virtual';

/** A period in which a client relies on something that it holds. */
export interface Tenure {
  readonly client: string;
  /** When the client got it. */
  readonly from: number;
  /** When it gave it up, or was told of its loss. `Infinity` until then. */
  until: number;
  /** Pauses of the client, which it notices only afterwards. */
  readonly pauses: readonly Pause[];
}

export interface Pause {
  readonly from: number;
  readonly until: number;
}

export interface SessionTenure extends Tenure {
  readonly id: string;
}

export interface LockTenure extends Tenure {
  readonly name: string;
  readonly token: number;
  /** The value that is stored while the lock is held, if any. */
  readonly value: string | undefined;
}

export interface ClientProcess {
  readonly name: string;
  readonly life: Life;
  readonly client: Client;
  readonly pauses: Pause[];
}

/** Records when clients rely on which sessions and locks. */
export class Tenures {
  readonly sessions: SessionTenure[] = [];
  readonly locks: LockTenure[] = [];
  readonly #time: VirtualTime;

  constructor(time: VirtualTime) {
    this.#time = time;
  }

  /** Records a new session. */
  session({ name: client, pauses }: ClientProcess, session: Session): SessionTenure {
    const tenure = { ...this.#begin(client, pauses, session.signal), id: latin1(session.id) };
    this.sessions.push(tenure);
    return this.#ending(tenure, session.signal);
  }

  /** Records a new lock. */
  lock({ name: client, pauses }: ClientProcess, lock: Lock, value?: string): LockTenure {
    const { key, token, signal } = lock;
    const begun = this.#begin(client, pauses, signal);
    const tenure = { ...begun, name: latin1(key), token, value };
    this.locks.push(tenure);
    return this.#ending(tenure, signal);
  }

  /** Ends all periods of a process that has ended. */
  ended({ name }: ClientProcess): void {
    for (const tenure of [...this.sessions, ...this.locks]) {
      if (tenure.client === name) this.end(tenure);
    }
  }

  /** Ends one period. */
  end(tenure: Tenure): void {
    tenure.until = Math.min(tenure.until, this.#time.now);
  }

  #begin(client: string, pauses: readonly Pause[], { aborted }: AbortSignal): Tenure {
    const from = this.#time.now;
    return { client, from, until: aborted ? from : Number.POSITIVE_INFINITY, pauses };
  }

  #ending<Kind extends Tenure>(tenure: Kind, signal: AbortSignal): Kind {
    signal.addEventListener('abort', () => this.end(tenure));
    return tenure;
  }
}

/** Whether the client relied on it at that time without being paused. */
export function reliesOn({ from, until, pauses }: Tenure, time: number): boolean {
  if (time < from || time >= until) return false;
  return !pauses.some((pause) => time >= pause.from && time <= pause.until);
}
