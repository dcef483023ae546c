import { Dice } from '@dle/common/testing';
import type { Socket, Sockets } from '@dle/net';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import type { NetworkPlan } from '../src/network/network-plan.js';
import { addressOf, VirtualNetwork } from '../src/network/virtual-network.js';
import { Life } from '../src/time/life.js';
import { VirtualTime } from '../src/time/virtual-time.js';

const PORT = 9_001;
const GOOD: NetworkPlan = {
  maxLatencyMs: 5,
  doubled: 0,
  overtaken: 0,
  lost: 0,
  cut: 0.5,
  windowBytes: 1_000,
  resendMs: 20,
  giveUpMs: 1_000,
};

/** Two processes on two hosts, with the events of both ends of their connection. */
class Pair {
  readonly time = new VirtualTime(() => {});
  readonly network: VirtualNetwork;
  readonly heard: string[] = [];
  readonly received: Uint8Array[] = [];
  readonly lives: readonly Life[];
  readonly sockets: readonly Sockets[];
  caller!: Socket;
  called: Socket | undefined;

  constructor(seed: number, plan: Partial<NetworkPlan> = {}) {
    const { time } = this;
    this.network = new VirtualNetwork({ time, dice: new Dice(seed, 0) }, { ...GOOD, ...plan });
    this.lives = [1, 2].map((number) => {
      return new Life(time, { number, rate: 1, startMs: 0, isDown: () => false });
    });
    this.sockets = this.lives.map((life) => this.network.socketsOf(life, life.number));
  }

  async open(): Promise<void> {
    const address = { host: addressOf(2), port: PORT };
    await this.sockets[1]!.listen(address, {
      arrived: (socket) => this.#watch('called', socket),
      failed: () => {},
    });
    this.caller = this.sockets[0]!.connect(address);
    this.#watch('caller', this.caller);
    await this.until(() => this.called !== undefined && this.heard.includes('caller connect'));
  }

  async until(isDone: () => boolean): Promise<void> {
    while (!isDone()) await this.time.proceed();
  }

  async pass(ms: number): Promise<void> {
    let over = false;
    this.lives[0]!.clock.setTimer(() => {
      over = true;
    }, ms);
    await this.until(() => over);
  }

  #watch(name: 'caller' | 'called', socket: Socket): void {
    if (name === 'called') this.called = socket;
    socket.on('connect', () => this.heard.push(`${name} connect`));
    socket.on('data', (chunk) => name === 'called' && this.received.push(chunk));
    socket.on('end', () => this.heard.push(`${name} end`));
    socket.on('error', (error) => this.heard.push(`${name} error ${error.message}`));
    socket.on('close', () => this.heard.push(`${name} close`));
  }
}

describe('the virtual network', () => {
  it('delivers all bytes in order, with any losses, packet sizes and windows', async () => {
    const plans = fc.record({
      lost: fc.constantFrom(0, 0.3),
      cut: fc.constantFrom(0, 0.9),
      windowBytes: fc.integer({ min: 1, max: 3_000 }),
    });
    const parts = fc.array(fc.uint8Array({ maxLength: 2_000 }), { maxLength: 10 });
    await fc.assert(
      fc.property(fc.nat(), plans, parts, async (seed, plan, written) => {
        const pair = new Pair(seed, { ...plan, giveUpMs: 1_000_000 });
        await pair.open();
        let taken = 0;
        for (const bytes of written) {
          const own = Uint8Array.from(bytes);
          pair.caller.write(own, () => {
            taken++;
            // Overwrites the sent bytes. Later deliveries must not show that.
            own.fill(0);
          });
        }
        pair.caller.end();
        await pair.until(() => pair.heard.includes('called close'));
        expect(taken).toBe(written.length);
        expect(Buffer.concat(pair.received)).toEqual(Buffer.concat(written));
        expect(pair.heard).toContain('called end');
        await pair.until(() => pair.heard.includes('caller close'));
      }),
      { numRuns: 60 },
    );
  });

  it('reports a cut link only after a timeout, and never to the other side', async () => {
    const pair = new Pair(1);
    await pair.open();
    pair.network.links.cut(1, 2);
    pair.caller.write(Uint8Array.of(1));
    await pair.pass(GOOD.giveUpMs / 2);
    expect(pair.heard).toEqual(['caller connect']);
    await pair.pass(4 * GOOD.giveUpMs);
    expect(pair.heard).toEqual(['caller connect', 'caller error ETIMEDOUT', 'caller close']);
    expect(pair.received).toEqual([]);
  });

  it('delivers delayed packets if the link is restored in time', async () => {
    const pair = new Pair(2);
    await pair.open();
    pair.network.links.cut(1, 2);
    pair.caller.write(Uint8Array.of(1, 2, 3));
    await pair.pass(100);
    expect(pair.received).toEqual([]);
    pair.network.links.heal();
    await pair.pass(GOOD.giveUpMs);
    expect(Buffer.concat(pair.received)).toEqual(Buffer.of(1, 2, 3));
    expect(pair.heard).toEqual(['caller connect']);
  });

  it('keeps sending in one direction until the window is full if only the other one is cut', async () => {
    const pair = new Pair(3);
    await pair.open();
    pair.network.links.cut(2, 1);
    pair.caller.write(new Uint8Array(3 * GOOD.windowBytes));
    await pair.pass(50);
    expect(Buffer.concat(pair.received)).toHaveLength(GOOD.windowBytes);
    await pair.pass(4 * GOOD.giveUpMs);
    expect(pair.heard).toContain('caller error ETIMEDOUT');
  });

  it('reports a killed process, but not a machine that is off', async () => {
    const killed = new Pair(4);
    await killed.open();
    killed.lives[1]!.end();
    killed.network.processEnded(killed.lives[1]!);
    await killed.pass(50);
    expect(killed.heard).toContain('caller end');
    const off = new Pair(5);
    await off.open();
    off.lives[1]!.end();
    off.network.powerOff(2);
    await off.pass(50);
    expect(off.heard).toEqual(['caller connect']);
  });

  it('resets connections to a machine that has restarted', async () => {
    const pair = new Pair(6);
    await pair.open();
    pair.lives[1]!.end();
    pair.network.powerOff(2);
    pair.network.powerOn(2);
    pair.caller.write(Uint8Array.of(1));
    await pair.pass(50);
    expect(pair.heard).toEqual(['caller connect', 'caller error ECONNRESET', 'caller close']);
  });

  it('delivers packets to a paused process after its pause', async () => {
    const pair = new Pair(7);
    await pair.open();
    pair.lives[1]!.pausedUntil = pair.time.now + 300;
    pair.caller.write(Uint8Array.of(7));
    await pair.pass(200);
    expect(pair.received).toEqual([]);
    await pair.pass(200);
    expect(pair.received).toHaveLength(1);
  });

  it('refuses connections without a listener, and a second listener', async () => {
    const pair = new Pair(8);
    const socket = pair.sockets[0]!.connect({ host: addressOf(2), port: 1 });
    const errors: string[] = [];
    socket.on('error', ({ message }) => errors.push(message));
    await pair.pass(50);
    expect(errors).toEqual(['ECONNREFUSED']);
    await pair.open();
    const again = pair.sockets[1]!.listen(
      { host: addressOf(2), port: PORT },
      {
        arrived: () => {},
        failed: () => {},
      },
    );
    await expect(again).rejects.toMatchObject({ code: 'EADDRINUSE' });
  });
});
