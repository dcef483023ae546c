import { onVirtualTime } from '@dle/virtual/testing';
import { expect, expectTypeOf, it, onTestFinished, vi } from 'vitest';
import type { ClientState } from '../../src/index.js';
import { eventually, startCoordinating } from '../support/coordinating-node.js';

onVirtualTime();

it('the client reports the leader, a lost connection and a new one', async () => {
  const { client, node } = await startCoordinating();
  const told: ClientState[] = [];
  const stop = client.on('state', (state) => told.push(state));
  await Promise.all([client.get('a'), client.get('b')]);
  await client.get('a');
  await eventually(() => told.length > 0);
  expect(told).toEqual([{ state: 'connected', leader: node.address }]);
  await node.stop();
  await eventually(() => told.length > 1);
  expect(told[1]).toMatchObject({ state: 'disconnected', reason: { code: 'DLE_CONNECTION_LOST' } });
  await node.restart();
  await eventually(() => told.length > 2);
  expect(told[2]).toEqual({ state: 'connected', leader: node.address });
  stop();
  await client.close();
  expect(told).toHaveLength(3);
});

it('the client reports a lost session, but not a closed one', async () => {
  const { client, coordination } = await startCoordinating();
  const told: ClientState[] = [];
  client.on('state', (state) => told.push(state));
  await (await client.session()).close();
  const session = await client.session();
  coordination.sessions.clear();
  const lost = await eventually(() => told.find(({ state }) => state === 'sessionLost'));
  if (lost.state === 'sessionLost') expectTypeOf(lost.reason.code).toExtend<string>();
  expect(lost).toMatchObject({ session, reason: { code: 'DLE_SESSION_ENDED' } });
});

it('an error of a listener becomes a warning, and the other listeners are called', async () => {
  const warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => {});
  onTestFinished(() => warn.mockRestore());
  const { client } = await startCoordinating();
  const told: string[] = [];
  client.on('state', () => {
    throw new Error('at once');
  });
  client.on('state', () => Promise.reject(new Error('later')));
  client.on('state', ({ state }) => told.push(state));
  await client.get('a');
  await eventually(() => warn.mock.calls.length === 2);
  expect(told).toEqual(['connected']);
  const details = warn.mock.calls.map(([, options]) => (options as { detail: string }).detail);
  expect(details.join()).toMatch(/at once[\s\S]*later/);
  expect(() => client.on('error' as never, () => {})).toThrow("on('state'");
});
