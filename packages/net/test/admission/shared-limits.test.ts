import { ManualClock } from '@dle/common/testing';
import { expect, test } from 'vitest';
import type { RpcHandler } from '../../src/index.js';
import { FrameKind } from '../../src/wire/frame.js';
import { encodeFrame } from '../support/frames.js';
import { MEMBER_HELLO, makeClient, RawPeer, startServer, until } from '../support/world.js';

const MIB = 1024 * 1024;

/** Answers with the requested number of zeros, and accepts any request. */
function zeros(): RpcHandler {
  const value = new Uint8Array(4 * MIB);
  return {
    request: ({ length }) => ({ control: {}, raw: value.subarray(0, Number(length ?? 0)) }),
  };
}

test('peers that never read stay below the shared limit and are closed first', async () => {
  const clock = new ManualClock();
  const { server, address, port, rpcs } = await startServer({
    clock,
    handler: zeros(),
    maxSharedBytes: 16 * MIB,
  });
  const client = await makeClient([address]).connect();
  const member = await makeClient([address], { hello: () => MEMBER_HELLO }).connect();
  const peers = Array.from({ length: 20 }, () => new RawPeer(port).hello());
  await Promise.all(peers.map((peer) => peer.heard(FrameKind.welcome)));
  for (const { socket } of peers) socket.pause();
  for (let id = 1; id <= 8; id++) {
    const request = encodeFrame(FrameKind.request, id, { length: 4 * MIB });
    for (const peer of peers) peer.say(request);
  }
  // The last write of a closed socket fails, and its bytes never count as sent.
  const open = () => rpcs.filter((rpc) => rpc.closedReason === undefined);
  const held = (): number => open().reduce((sum, rpc) => sum + rpc.bufferedBytes, 0);
  await until(() => held() > 12 * MIB);

  // When memory is short, small answers still succeed, and members are not limited.
  for (let round = 0; round < 100; round++) await client.request({ length: 100 });
  expect((await member.request({ length: 4 * MIB })).raw).toHaveLength(4 * MIB);
  expect(held()).toBeLessThanOrEqual(2 * 16 * MIB + MIB);

  for (let look = 0; look < 2; look++) clock.pass(2_000);
  await until(() => held() < 16 * MIB);
  await until(() => server.stats().connections < 22);
  expect((await client.request({ length: 4 * MIB })).raw).toHaveLength(4 * MIB);
});

test('incomplete requests without progress are closed to free memory for others', async () => {
  const clock = new ManualClock();
  const { server, address, port } = await startServer({
    clock,
    handler: zeros(),
    maxSharedBytes: 16 * MIB,
  });
  const client = await makeClient([address]).connect();
  const member = await makeClient([address], { hello: () => MEMBER_HELLO }).connect();
  const request = encodeFrame(FrameKind.request, 1, {}, new Uint8Array(4 * MIB));
  for (let peer = 0; peer < 10; peer++) new RawPeer(port).hello().say(request.subarray(0, -1));

  const large = new Uint8Array(4 * MIB);
  let refusal: unknown;
  while (refusal === undefined) {
    refusal = await client.request({}, large).then(
      () => undefined,
      (error) => error,
    );
  }
  expect(refusal).toMatchObject({ code: 'DLE_OVERLOADED', effect: 'none', retryable: true });
  await client.request({}, new Uint8Array(100));
  await member.request({}, large);

  for (let look = 0; look < 2; look++) clock.pass(2_000);
  await until(() => server.stats().connections < 12);
  await client.request({}, large);
});

test('slow requests of many clients leave time for other work', async () => {
  let inTurn = 0;
  let most = 0;
  let calls = 0;
  const { port } = await startServer({
    handler: {
      request: () => {
        calls++;
        most = Math.max(most, ++inTurn);
        const begin = performance.now();
        while (performance.now() - begin < 10);
        return { control: {} };
      },
    },
  });
  const watch = setInterval(() => {
    inTurn = 0;
  }, 1);
  const peers = Array.from({ length: 50 }, () => new RawPeer(port).hello());
  await Promise.all(peers.map((peer) => peer.heard(FrameKind.welcome)));
  for (const peer of peers) peer.say(encodeFrame(FrameKind.request, 1, {}));
  await until(() => calls === 50);
  clearInterval(watch);
  expect(most).toBeLessThan(10);
});

test('above the connection limit, members are accepted and clients get the reason for the refusal', async () => {
  const { address, port, server } = await startServer({ maxConnections: 2 });
  const client = await makeClient([address]).connect();
  const silent = Array.from({ length: 100 }, () => new RawPeer(port));
  await until(() => server.stats().connections === 2);
  // The oldest connections without a hello are closed.
  await Promise.any(silent.map(({ closed }) => closed));
  const member = await makeClient([address], { hello: () => MEMBER_HELLO }).connect();
  const refused = new RawPeer(port).hello();
  expect(await refused.heard(FrameKind.refusal)).toMatchObject({ code: 'DLE_OVERLOADED' });
  await member.request({});
  await client.request({});
});
