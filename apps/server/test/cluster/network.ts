import { systemClock } from '@dle/common';
import { callerOf } from '@dle/net/test-support';
import { FaultProxy, type FaultRules } from '@dle/net/testing';

/** A fault of the connection from one member to another. */
export interface LinkFault {
  readonly from: number;
  readonly to: number;
  /** `refuse` resets all connections and refuses new ones. See `FaultRules` for the others. */
  readonly how: FaultRules | 'refuse';
}

/**
 * The network between the members: a proxy in front of each member, which distinguishes its
 * callers. Connections of clients have no faults.
 */
export class Network {
  readonly #proxies = new Map<number, FaultProxy>();
  readonly #faults = new Set<readonly LinkFault[]>();

  /** Starts a proxy in front of a member. Resolves to its address. */
  front(id: number, port: number): Promise<string> {
    const target = `127.0.0.1:${port}`;
    const proxy = new FaultProxy({ clock: systemClock }, { target, callerOf });
    this.#proxies.set(id, proxy);
    return proxy.listen();
  }

  /** Adds faults. Returns a function that removes them. */
  add(faults: readonly LinkFault[]): () => void {
    this.#faults.add(faults);
    this.#apply(faults);
    for (const { from, to, how } of faults) if (how === 'refuse') this.#cut(from, to);
    return () => {
      if (!this.#faults.delete(faults)) return;
      this.#apply(faults);
      // Bytes are missing in the stream, so the connection must be reset, as TCP does.
      for (const { from, to, how } of faults) if (how !== 'refuse' && how.drop) this.#cut(from, to);
    };
  }

  /** Resets all connections between two members. */
  #cut(one: number, other: number): void {
    this.#proxies.get(one)?.cut(`${other}`);
    this.#proxies.get(other)?.cut(`${one}`);
  }

  async close(): Promise<void> {
    await Promise.all([...this.#proxies.values()].map((proxy) => proxy.close()));
  }

  /** Applies the faults to both directions of each connection, whichever side has opened it. */
  #apply(changed: readonly LinkFault[]): void {
    for (const { from, to } of changed) {
      const rules = this.#rules(from, to);
      this.#proxies.get(to)?.toTarget(rules, `${from}`);
      this.#proxies.get(from)?.fromTarget(rules, `${to}`);
      const refusing = this.#between(from, to).some(({ how }) => how === 'refuse');
      this.#proxies.get(to)?.refuse(refusing, `${from}`);
      this.#proxies.get(from)?.refuse(refusing, `${to}`);
    }
  }

  /** Combines all faults of one direction. */
  #rules(from: number, to: number): FaultRules {
    const all = [...this.#faults].flat().filter((fault) => fault.from === from && fault.to === to);
    const rules = all.flatMap(({ how }) => (how === 'refuse' ? [] : [how]));
    return {
      hold: rules.some(({ hold }) => hold),
      drop: rules.some(({ drop }) => drop),
      delayMs: Math.max(0, ...rules.map(({ delayMs = 0 }) => delayMs)),
    };
  }

  #between(one: number, other: number): LinkFault[] {
    return [...this.#faults]
      .flat()
      .filter(({ from, to }) => [from, to].includes(one) && [from, to].includes(other));
  }
}
