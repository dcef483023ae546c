import { expect, test } from 'vitest';
import { commonProtocol } from '../../src/index.js';
import {
  connectedPair,
  failure,
  MEMBER_HELLO,
  makeClient,
  startServer,
  WELCOME,
} from '../support/world.js';

test.each([
  [[1, 1], [1, 2], 1],
  [[1, 2], [1, 1], 1],
  [[1, 3], [2, 4], 3],
  [[2, 5], [1, 3], 3],
  [[2, 2], [2, 2], 2],
] as const)('%j and %j speak version %i', (theirs, own, common) => {
  expect(commonProtocol(theirs, own)).toBe(common);
});

test.each([
  [
    [1, 1],
    [2, 3],
    'connects speaks 1, the side that listens 2 to 3; update the side that connects',
  ],
  [[2, 3], [1, 1], 'connects speaks 2 to 3, the side that listens 1; update the side that listens'],
] as const)('%j and %j have no version in common', (theirs, own, message) => {
  expect(() => commonProtocol(theirs, own)).toThrow(message);
});

test('both sides exchange their feature levels, which the first release lacks', async () => {
  const hello = () => ({ ...MEMBER_HELLO, level: 2 });
  const both = await connectedPair({ hello: () => ({ ...WELCOME, level: 3 }) }, { hello });
  expect([both.peer.hello.level, both.rpc.welcome.level]).toEqual([2, 3]);
  const first = await connectedPair();
  expect([first.peer.hello.level, first.rpc.welcome.level]).toEqual([undefined, undefined]);
});

test('the welcome selects a protocol version that both sides support', async () => {
  const hello = () => ({ protocol: [1, 7], role: 'client', lane: 'test' }) as const;
  const { rpc } = await connectedPair({}, { hello });
  expect(rpc.welcome.protocol).toBe(1);
  const { address } = await startServer();
  const later = makeClient([address], { hello: () => ({ ...hello(), protocol: [7, 8] }) });
  const error = await failure(later.connect({ timeoutMs: 100 }));
  expect(error.message).toContain('no common protocol version');
});
