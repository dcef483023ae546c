import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { text } from 'node:stream/consumers';
import { ManualClock } from '@dle/common/testing';
import { expect, onTestFinished, test } from 'vitest';
import { reserveFor } from '../../src/admission/max-connections.js';
import {
  Admission,
  type Admitted,
  type Listener,
  nodeSockets,
  type Sockets,
} from '../../src/index.js';
import { RecordingLogger } from '../support/recording-logger.js';
import { until } from '../support/world.js';

/** Below 512 slots, the reserve has this size. */
const RESERVE = 64;

function start(maxConnections: number, on?: Sockets) {
  const clock = new ManualClock();
  const logger = new RecordingLogger();
  const admission = new Admission({ clock, logger }, { maxConnections });
  const open = async (others?: Listener['others']) => {
    const served: Admitted[] = [];
    const base = {
      name: others ?? 'clients',
      authenticateMs: 1_000,
      serve: (admitted: Admitted) => {
        served.push(admitted);
        admitted.socket.resume();
        return { isAuthenticated: () => true, timedOut: () => {} };
      },
    };
    const listening = await admission.listen(
      { host: '127.0.0.1', port: 0 },
      others ? { ...base, others } : { ...base, refusal: ({ code }) => Buffer.from(code) },
      on,
    );
    const sockets: Socket[] = [];
    onTestFinished(async () => {
      for (const socket of sockets) socket.destroy();
      await listening.close();
    });
    const stats = admission.ports.at(-1)!;
    /** These clients do not close their side when they are refused. */
    const dial = (count: number): Socket[] => {
      const address = { host: '127.0.0.1', port: listening.port, allowHalfOpen: true };
      const more = Array.from({ length: count }, () => connect(address).on('error', () => {}));
      sockets.push(...more);
      return more;
    };
    return { served, stats, dial, listening };
  };
  return { clock, logger, open };
}

test('the client of a directory leaves a descriptor with which the node watches it', async () => {
  const port = await start(4, { ...nodeSockets, isLocal: true }).open();
  port.dial(2);
  await until(() => port.served.length === 2);
  expect(await text(port.dial(1)[0]!)).toBe('DLE_OVERLOADED');
});

test('all ports share the slots, and a closed connection frees its slot', async () => {
  const { open, logger } = start(3);
  const [one, other] = [await open(), await open()];
  const [first] = one.dial(2);
  other.dial(1);
  await until(() => one.served.length + other.served.length === 3);
  expect(await text(other.dial(1)[0]!)).toBe('DLE_OVERLOADED');
  expect(other.stats.refused).toEqual({ limit: 1, tls: 0, timeout: 0 });
  expect(logger.at('warn')).toHaveLength(1);
  first!.destroy();
  await until(() => one.stats.connections === 1);
  other.dial(1);
  await until(() => other.served.length === 2);
});

test('a flood at one port stays within the reserve, and closes no member and no probe', async () => {
  const { open } = start(2);
  const [clients, members, probes] = [await open(), await open('members'), await open('probes')];
  clients.dial(2);
  await until(() => clients.served.length === 2);
  members.dial(1);
  probes.dial(1);
  await until(() => members.served.length + probes.served.length === 2);
  clients.dial(300);
  await until(() => clients.stats.refused.limit === 300);
  expect(clients.stats.connections).toBe(2 + RESERVE - 2);
  const [member, probe] = [members.served[0]!, probes.served[0]!];
  expect([member.socket.destroyed, probe.socket.destroyed]).toEqual([false, false]);
  expect(() => member.admitClient()).toThrow('already has 2 connections');
  member.admitMember();
  expect(member.hasSlot).toBe(true);
});

test('a connection that cannot be judged at its deadline is judged at the next one', async () => {
  const clock = new ManualClock();
  const admission = new Admission({ clock, logger: new RecordingLogger() });
  const verdicts = [undefined, undefined, false];
  const listening = await admission.listen(
    { host: '127.0.0.1', port: 0 },
    {
      name: 'port',
      others: 'members',
      authenticateMs: 1_000,
      serve: ({ socket }) => ({
        isAuthenticated: () => verdicts.shift(),
        timedOut: () => socket.destroy(),
      }),
    },
  );
  const socket = connect(listening.port, '127.0.0.1').resume();
  const stats = admission.ports[0]!;
  await until(() => stats.connections === 1);
  clock.pass(2_999);
  expect(stats.refused.timeout).toBe(0);
  clock.pass(1);
  expect(stats.refused.timeout).toBe(1);
  await once(socket, 'close');
  await listening.close();
});

test('idle probes give way to clients', async () => {
  const { open } = start(100);
  const [clients, probes] = [await open(), await open('probes')];
  probes.dial(150);
  await until(() => probes.served.length === 150);
  expect(probes.stats.connections).toBe(100);
  clients.dial(100);
  await until(() => clients.served.length === 100);
  expect(probes.stats.connections).toBe(RESERVE);
});

test('a refused client that does not leave is closed, and does not hold up close', async () => {
  const { open, clock } = start(0);
  const { dial, stats, listening } = await open();
  await once(dial(1)[0]!, 'data');
  clock.pass(1_000);
  await until(() => stats.connections === 0);
  await once(dial(1)[0]!, 'data');
  await listening.close();
});

test.each([256, 512, 1_024, 65_536])(
  'of %i descriptors, connections leave a node its own',
  (all) => {
    const slots = (all * 3) / 4;
    const reserve = reserveFor(slots, all);
    expect(reserve).toBeGreaterThanOrEqual(8);
    expect(all - slots - reserve).toBeGreaterThanOrEqual(Math.max(56, all * 0.15));
  },
);
