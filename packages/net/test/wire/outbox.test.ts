import type { Socket } from 'node:net';
import { concatBytes, silentLogger } from '@dle/common';
import { FaultLog, releaseLarge, takeLarge } from '@dle/common/internal';
import { ManualClock } from '@dle/common/testing';
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { FrameKind } from '../../src/wire/frame.js';
import { FrameParser } from '../../src/wire/frame-parser.js';
import { Outbox, POOLED_BYTES } from '../../src/wire/outbox.js';
import { SharedMemory } from '../../src/wire/shared-memory.js';

const turn = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

/**
 * Keeps references to the written data and copies it only on demand, as an operating system does.
 */
class FakeSocket {
  readonly written: Uint8Array[] = [];
  writes = 0;
  ended = false;
  destroyed = false;
  #corked = 0;
  #parts: Uint8Array[] = [];
  #callbacks: ((error?: Error | null) => void)[] = [];

  cork(): void {
    this.#corked++;
  }

  uncork(): void {
    if (--this.#corked === 0 && this.#parts.length > 0) this.writes++;
  }

  write(part: Uint8Array, callback?: (error?: Error | null) => void): void {
    if (this.#corked === 0) this.writes++;
    this.#parts.push(part);
    if (callback !== undefined) this.#callbacks.push(callback);
  }

  /** How many bytes `writeNow` accepts. */
  room = 0;

  writeNow(bytes: Uint8Array, length: number): number {
    const taken = this.untaken > 0 ? 0 : Math.min(length, this.room);
    if (taken > 0) this.writes++;
    this.written.push(new Uint8Array(bytes.subarray(0, taken)));
    return taken;
  }

  end(): void {
    this.ended = true;
  }

  /** Copies the written data and reports it as accepted. */
  take(): void {
    this.written.push(...this.#parts.map((part) => new Uint8Array(part)));
    this.#parts = [];
    for (const callback of this.#callbacks.splice(0)) callback();
  }

  get untaken(): number {
    return this.#parts.length;
  }
}

interface World {
  readonly socket: FakeSocket;
  readonly outbox: Outbox;
  readonly options: { maxBodyBytes: number; maxQueuedBytes: number };
  /** Sends everything, and returns the bodies in order. */
  readonly drain: () => Promise<string[]>;
}

function world(): World {
  const socket = new FakeSocket();
  const options = { maxBodyBytes: 4 * 1024 * 1024, maxQueuedBytes: 8 * 1024 * 1024 };
  const clock = new ManualClock();
  const faults = new FaultLog({ clock, logger: silentLogger });
  const shared = new SharedMemory({ clock, faults }, { maxBytes: 2 ** 30 });
  const memory = shared.open({ isWaiting: false, fail: () => {} });
  const outbox = new Outbox(
    { clock, socket: socket as unknown as Socket, memory, progress: () => {} },
    options,
  );
  const drain = async (): Promise<string[]> => {
    await turn();
    while (socket.untaken > 0) {
      socket.take();
      await turn();
    }
    const parser = new FrameParser(options.maxBodyBytes);
    parser.push(concatBytes(socket.written));
    const bodies: string[] = [];
    while (parser.next()) bodies.push(Buffer.from(parser.raw()).toString('latin1'));
    return bodies;
  };
  return { socket, outbox, options, drain };
}

describe('with a socket that writes at once', () => {
  test('frames arrive whole and in order, however much it accepts', async () => {
    const anyStep = fc.record({
      length: fc.oneof(fc.nat(60), fc.nat(400), fc.nat(2 * POOLED_BYTES)),
      room: fc.oneof(fc.nat(100), fc.constant(Number.POSITIVE_INFINITY)),
      after: fc.constantFrom('nothing', 'flush', 'turn', 'take'),
    });
    await fc.assert(
      fc.property(fc.array(anyStep, { maxLength: 20 }), async (steps) => {
        const { socket, outbox, drain } = world();
        const bodies = steps.map(({ length }, at) => String.fromCharCode(65 + at).repeat(length));
        for (const [at, { room, after }] of steps.entries()) {
          socket.room = room;
          outbox.put(FrameKind.response, 1, undefined, Buffer.from(bodies[at]!));
          if (after === 'flush') outbox.flush();
          else if (after === 'turn') await turn();
          else if (after === 'take') socket.take();
        }
        expect(await drain()).toEqual(bodies);
        expect(outbox).toMatchObject({
          bufferedBytes: 0,
          bufferedAnswerBytes: 0,
          handedOver: steps.length,
          takenBytes: concatBytes(socket.written).length,
        });
      }),
      { numRuns: 300 },
    );
  });

  test('a flush after each of many frames does not cost a write each', async () => {
    const { socket, outbox, drain } = world();
    socket.room = Number.POSITIVE_INFINITY;
    for (let at = 0; at < 100; at++) {
      outbox.put(FrameKind.message, 0, undefined, Uint8Array.of(at));
      outbox.flush();
    }
    expect(await drain()).toHaveLength(100);
    expect(socket.writes).toBe(3);
  });
});

test('flush writes the queued frames immediately and only once', async () => {
  const { socket, outbox, drain } = world();
  outbox.put(FrameKind.message, 0, {}, Buffer.from('first'));
  outbox.put(FrameKind.message, 0, {}, Buffer.from('second'));
  outbox.flush();
  outbox.flush();
  expect(socket.writes).toBe(1);
  expect(await drain()).toEqual(['first', 'second']);
  expect(socket.writes).toBe(1);
});

test('large amounts of data are written before the turn ends', async () => {
  const { socket, outbox, drain } = world();
  const body = 'x'.repeat(1_000);
  const bodies = Array.from({ length: 100 }, () => body);
  for (const one of bodies) outbox.put(FrameKind.message, 0, {}, Buffer.from(one));
  // Frames that are queued during the write wait for its end, whatever their size.
  expect(socket.writes).toBe(1);
  expect(await drain()).toEqual(bodies);
  expect(socket.writes).toBe(2);
});

test('the frames of one turn are sent in one write', async () => {
  const { socket, outbox, drain } = world();
  for (let index = 0; index < 100; index++) {
    outbox.put(FrameKind.message, 0, {}, Buffer.from(`${index}`));
  }
  expect(socket.writes).toBe(0);
  expect(await drain()).toEqual(Array.from({ length: 100 }, (_, index) => `${index}`));
  expect(socket.writes).toBe(1);
});

test('frames that are queued during a write are sent together afterwards', async () => {
  const { socket, outbox, drain } = world();
  outbox.put(FrameKind.message, 0, {}, Buffer.from('a'));
  await turn();
  for (const text of ['b', 'c', 'd']) {
    outbox.put(FrameKind.message, 0, {}, Buffer.from(text));
    await turn();
  }
  expect(socket.writes).toBe(1);
  expect(await drain()).toEqual(['a', 'b', 'c', 'd']);
  expect(socket.writes).toBe(2);
});

test('parts of all sizes are sent in order, and reused buffers do not corrupt them', async () => {
  const part = fc
    .tuple(
      fc.oneof(fc.nat(100), fc.nat(POOLED_BYTES + 100), fc.integer({ min: 4_000, max: 4_200 })),
      fc.nat(255),
    )
    .map(([length, fill]) => new Uint8Array(length).fill(fill));
  const frame = fc.record({
    text: fc.string({ maxLength: 20_000, size: 'max' }),
    parts: fc.array(part, { maxLength: 4 }),
    pause: fc.constantFrom('none', 'turn', 'take'),
  });
  await fc.assert(
    fc.property(fc.array(frame, { maxLength: 12 }), async (frames) => {
      const { socket, outbox, drain } = world();
      for (const { text, parts, pause } of frames) {
        outbox.put(FrameKind.message, 0, { text }, parts);
        if (pause !== 'none') await turn();
        if (pause === 'take') socket.take();
      }
      expect(await drain()).toEqual(
        frames.map(({ parts }) => Buffer.from(concatBytes(parts)).toString('latin1')),
      );
      expect(outbox.bufferedBytes).toBe(0);
    }),
    { numRuns: 100 },
  );
});

test('a large part is written without a copy, in several pieces', async () => {
  const { socket, outbox, drain } = world();
  const large = new Uint8Array(3 * 1024 * 1024).fill(9);
  outbox.put(FrameKind.message, 0, {}, large);
  await turn();
  const before = outbox.bufferedBytes;
  socket.take();
  expect(outbox.bufferedBytes).toBe(before - 1024 * 1024);
  // Callers must not change a part. The visible change proves that there is no copy.
  large[2 * 1024 * 1024] = 1;
  await drain().catch(() => {});
  const all = concatBytes(socket.written);
  expect(all[all.length - 1024 * 1024]).toBe(1);
});

describe('limits', () => {
  test('a frame that exceeds the limit of the queue fails with DLE_OVERLOADED', async () => {
    const { outbox, drain } = world();
    const raw = new Uint8Array(3 * 1024 * 1024);
    outbox.put(FrameKind.message, 0, {}, raw);
    outbox.put(FrameKind.message, 0, {}, raw);
    const buffered = outbox.bufferedBytes;
    expect(() => outbox.put(FrameKind.message, 0, {}, raw)).toThrow(
      expect.objectContaining({ code: 'DLE_OVERLOADED', effect: 'none', retryable: true }),
    );
    expect(outbox.bufferedBytes).toBe(buffered);
    expect(await drain()).toHaveLength(2);
    outbox.put(FrameKind.message, 0, {}, raw);
  });

  test('a frame above the limit is sent if the queue is empty', async () => {
    const { outbox, options, drain } = world();
    options.maxQueuedBytes = 100;
    outbox.put(FrameKind.message, 0, {}, new Uint8Array(1_000));
    expect(await drain()).toHaveLength(1);
  });

  test('a body above the limit fails with DLE_FRAME_TOO_LARGE, and nothing is queued', async () => {
    const { outbox, options, drain } = world();
    const parts = [new Uint8Array(options.maxBodyBytes), new Uint8Array(1)];
    expect(() => outbox.put(FrameKind.message, 0, {}, parts)).toThrow(
      expect.objectContaining({ code: 'DLE_FRAME_TOO_LARGE', effect: 'none', retryable: false }),
    );
    expect(await drain()).toEqual([]);
  });

  test('short responses, refusals and pings ignore the limit of the queue', () => {
    const { outbox, options } = world();
    options.maxQueuedBytes = 100;
    outbox.put(FrameKind.message, 0, {}, new Uint8Array(1_000));
    outbox.put(FrameKind.response, 1, { error: {} });
    outbox.put(FrameKind.refusal, 0, { code: 'x' });
    outbox.put(FrameKind.ping, 0);
    expect(() => outbox.put(FrameKind.response, 2, {}, new Uint8Array(10_000))).toThrow();
    expect(() => outbox.put(FrameKind.request, 2, {})).toThrow();
  });
});

test('only written frames count as sent', async () => {
  const { outbox, drain } = world();
  expect(outbox.put(FrameKind.message, 0, {})).toBe(1);
  expect(outbox.handedOver).toBe(0);
  await turn();
  expect(outbox.handedOver).toBe(1);
  expect(outbox.put(FrameKind.message, 0, {})).toBe(2);
  await turn();
  expect(outbox.handedOver).toBe(1);
  await drain();
  expect(outbox.handedOver).toBe(2);
});

test('the socket is ended after all queued frames were sent', async () => {
  const { socket, outbox, drain } = world();
  outbox.put(FrameKind.message, 0, {}, Buffer.from('a'));
  await turn();
  outbox.put(FrameKind.message, 0, {}, Buffer.from('b'));
  outbox.end();
  expect(socket.ended).toBe(false);
  expect(await drain()).toEqual(['a', 'b']);
  expect(socket.ended).toBe(true);
});

test('a large buffer is reused only when the slowest socket has taken it', async () => {
  const [quick, slow] = [world(), world()];
  const bytes = takeLarge(200_000)!.fill(65);
  for (const { outbox } of [quick, slow, slow]) outbox.put(FrameKind.message, 0, undefined, bytes);
  releaseLarge(bytes);
  await quick.drain();
  slow.socket.take();
  takeLarge(200_000)!.fill(66);
  expect((await slow.drain()).map((body) => /^A+$/.test(body))).toEqual([true, true]);
  expect(takeLarge(200_000)!.buffer === bytes.buffer).toBe(true);
});

test('a large buffer is not reused if its connection ends during the write', () => {
  const { outbox } = world();
  const bytes = takeLarge(200_000)!;
  outbox.put(FrameKind.message, 0, undefined, bytes);
  outbox.discard();
  releaseLarge(bytes);
  expect(takeLarge(200_000)!.buffer === bytes.buffer).toBe(false);
});
