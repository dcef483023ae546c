import type { Client } from '@dle/client';
import { isUnknownOutcome } from './unknown-outcome.js';

/** Pause between two operations of one worker, in milliseconds, so that the nodes get CPU time. */
const REST_MS = 20;

/** Clients that write and read until `stop`, with the results that they received. */
export class Load {
  /** Acknowledged writes of keys that are written once. */
  readonly written = new Map<string, string>();
  readonly problems: string[] = [];
  readonly #clients: readonly Client[];
  readonly #workers: readonly Promise<void>[];
  #stopped = false;
  #longestGapMs = 0;
  #acknowledgedAt = performance.now();

  /** `stop` closes `clients`. */
  constructor(clients: readonly Client[]) {
    this.#clients = clients;
    this.#workers = clients.map((client, number) => this.#work(client, `worker-${number}`));
  }

  /** Longest time without an acknowledged write, in milliseconds. */
  get longestGapMs(): number {
    return this.#longestGapMs;
  }

  /** Idempotent. */
  async stop(): Promise<void> {
    this.#stopped = true;
    await Promise.all(this.#workers);
    await Promise.all(this.#clients.map((client) => client.close()));
  }

  /** Increments a number and reads it back. It must never be below an acknowledged value. */
  async #work(client: Client, name: string): Promise<void> {
    let acknowledged = 0;
    for (let number = 1; !this.#stopped; number++) {
      const once = `${name}/${number}`;
      await this.#attempt(once, async () => {
        await Promise.all([client.put(once, `value ${number}`), client.put(name, `${number}`)]);
        this.written.set(once, `value ${number}`);
        acknowledged = number;
        const now = performance.now();
        this.#longestGapMs = Math.max(this.#longestGapMs, now - this.#acknowledgedAt);
        this.#acknowledgedAt = now;
      });
      await this.#attempt(`the read of ${name}`, async () => {
        const found = Number(Buffer.from((await client.get(name)) ?? []).toString());
        if (found >= acknowledged) return;
        this.problems.push(`${name} is ${found}, and ${acknowledged} was acknowledged`);
      });
      await new Promise((resolve) => setTimeout(resolve, REST_MS));
    }
  }

  async #attempt(what: string, work: () => Promise<void>): Promise<void> {
    try {
      await work();
    } catch (thrown) {
      const { code, message } = thrown as { code?: string; message: string };
      if (!isUnknownOutcome(thrown)) this.problems.push(`${what}: ${code} ${message}`);
    }
  }
}
