import { DleError, toBytes } from '@dle/common';
import { rounds } from '@dle/common/test-support';
import type { Operation, SessionCall } from '@dle/protocol';
import { onVirtualTime } from '@dle/virtual/testing';
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { type Reply, ScriptedNode, type TestSession } from './support/scripted-node.js';

onVirtualTime();

const NAMES = ['l', 'm'];
const CLIENTS = 6;
/** The clients share two sessions. */
const SESSIONS = 2;

const client = fc.nat(CLIENTS - 1);
const event = fc.oneof(
  {
    weight: 6,
    arbitrary: fc.record({
      type: fc.constant('use' as const),
      client,
      name: fc.constantFrom(...NAMES),
    }),
  },
  { weight: 4, arbitrary: fc.record({ type: fc.constant('again' as const), client }) },
  { weight: 2, arbitrary: fc.record({ type: fc.constant('copy' as const), at: fc.nat() }) },
  {
    weight: 1,
    arbitrary: fc.record({ type: fc.constant('end' as const), session: fc.nat(SESSIONS - 1) }),
  },
  { weight: 4, arbitrary: fc.record({ type: fc.constant('commit' as const), entries: fc.nat(4) }) },
  { weight: 1, arbitrary: fc.record({ type: fc.constant('lead' as const), kept: fc.nat(4) }) },
  { weight: 1, arbitrary: fc.record({ type: fc.constant('live' as const), ms: fc.nat(12_000) }) },
  {
    weight: 1,
    arbitrary: fc.record({
      type: fc.constant('refuse' as const),
      code: fc.constantFrom(undefined, 'DLE_DISK_FULL' as const, 'DLE_OVERLOADED' as const),
    }),
  },
);
type Event = typeof event extends fc.Arbitrary<infer E> ? E : never;

/** A request to acquire or release a lock, with all its repetitions. */
interface Request {
  readonly type: 'lock' | 'release';
  readonly name: string;
  readonly call: SessionCall;
}

interface Client {
  request: Request | undefined;
  reply: Reply | undefined;
  /** Whether the client holds the lock of its last request. */
  token: number | undefined;
}

/** Simulates clients that take two locks in turn, in the same way as the client package. */
class Run {
  readonly node: ScriptedNode;
  readonly #sessions: TestSession[] = [];
  readonly #clients: Client[] = [];
  readonly #sent: Request[] = [];
  readonly #highest = new Map<string, number>();

  constructor(node: ScriptedNode) {
    this.node = node;
  }

  async begin(): Promise<void> {
    for (let at = 0; at < SESSIONS; at++) this.#sessions.push(await this.#openSession());
    for (let at = 0; at < CLIENTS; at++) this.#clients.push(newClient());
  }

  async do(one: Event): Promise<void> {
    const { node } = this;
    switch (one.type) {
      case 'use':
        this.#use(one.client, one.name);
        break;
      case 'again':
        this.#askAgain(this.#clients[one.client]!);
        break;
      case 'copy': {
        const copy = this.#sent[one.at % this.#sent.length];
        if (copy !== undefined) this.#send(copy, true);
        break;
      }
      case 'end':
        await this.#end(one.session);
        break;
      case 'commit':
        await node.commit(Math.min(node.store.appliedIndex + one.entries, node.lastIndex));
        break;
      case 'lead':
        await node.loseLead(one.kept);
        await node.lead();
        await node.commit();
        break;
      case 'live':
        await node.live(one.ms);
        break;
      case 'refuse':
        node.refusal = one.code && new DleError(one.code, 'refused', { retryable: true });
        break;
    }
    node.clock.endTurn();
    this.#notice();
  }

  /** Completes all requests. Each client gets its lock, and finally no lock is held. */
  async finish(): Promise<void> {
    const { node } = this;
    node.refusal = undefined;
    node.isQuick = true;
    await node.commit();
    const isBusy = ({ request }: Client): boolean => request !== undefined;
    for (let round = 0; this.#clients.some(isBusy); round++) {
      if (round === 100) throw new Error('a client waits for ever');
      for (const one of this.#clients) {
        if (one.token === undefined) this.#askAgain(one);
        else this.#use(this.#clients.indexOf(one), '');
      }
      await node.live(500);
      this.#notice();
    }
    const isLock = (key: string): boolean =>
      key.startsWith('\xffdlel') || key.startsWith('\xffdleo');
    expect((await node.keys(true)).filter(isLock)).toEqual([]);
    expect(await node.keys()).toEqual([]);
  }

  /** Requests a lock, or releases the one that the client holds or waits for. */
  #use(at: number, name: string): void {
    const one = this.#clients[at]!;
    if (one.request?.type === 'release') return;
    const type = one.request === undefined ? 'lock' : 'release';
    const call = this.#sessions[at % SESSIONS]!.call(at);
    one.request = { type, name: one.request?.name ?? name, call };
    one.token = undefined;
    one.reply = this.#send(one.request, false);
  }

  #askAgain(one: Client): void {
    if (one.request !== undefined && one.reply?.isSettled === true && one.token === undefined) {
      one.reply = this.#send(one.request, true);
    }
  }

  #send(request: Request, isRetry: boolean): Reply {
    this.#sent.push(request);
    const { type, name, call } = request;
    if (type === 'lock') return this.node.lock(call, name, `of ${call.slot}`);
    const release: Operation = { type, key: toBytes(name) };
    return this.node.ask([{ call, do: [release] }], isRetry);
  }

  #notice(): void {
    for (const one of this.#clients) {
      const { request, reply } = one;
      if (request === undefined || reply?.answer === undefined) continue;
      if (request.type === 'release') {
        const { refusal } = reply.outcomes[0]!.outcome;
        if (refusal === undefined) Object.assign(one, newClient());
        else expect(refusal.code).toBe('DLE_UNAVAILABLE');
      } else if (reply.token !== undefined && one.token === undefined) {
        one.token = reply.token;
        expect(one.token).toBeGreaterThan(this.#highest.get(request.name) ?? 0);
        this.#highest.set(request.name, one.token);
      }
    }
    for (const name of NAMES) {
      const holders = this.#clients.filter((one) => {
        return one.token !== undefined && one.request?.name === name;
      });
      expect(holders.length).toBeLessThanOrEqual(1);
    }
  }

  async #end(at: number): Promise<void> {
    const { node } = this;
    const { refusal } = node;
    node.refusal = undefined;
    node.isQuick = true;
    for (const [place] of this.#clients.entries()) {
      if (place % SESSIONS === at) this.#clients[place] = newClient();
    }
    await node.txn({ call: this.#sessions[at]!.call(99), do: [{ type: 'closeSession' }] });
    this.#sessions[at] = await this.#openSession();
    node.refusal = refusal;
    node.isQuick = false;
  }

  async #openSession(): Promise<TestSession> {
    this.node.isQuick = true;
    const session = await this.node.openSession(600_000);
    this.node.isQuick = false;
    return session;
  }
}

function newClient(): Client {
  return { request: undefined, reply: undefined, token: undefined };
}

it('grants each lock to one client at a time, and finally to every waiting client', async () => {
  const events = fc.array(event, { minLength: 5, maxLength: 80 });
  const property = fc.property(events, async (all) => {
    const run = new Run(await ScriptedNode.start());
    try {
      await run.begin();
      for (const one of all) await run.do(one);
      await run.finish();
    } finally {
      await run.node.close();
    }
  });
  await fc.assert(property, { numRuns: rounds(60) });
});
