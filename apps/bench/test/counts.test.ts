// @module-tag long
import { readFileSync, writeFileSync } from 'node:fs';
import { Client, json } from '@dle/client';
import { DirectReads } from '@dle/client/internal';
import type { Socket } from '@dle/net';
import { DIRECTORY_ADDRESS } from '@dle/net/internal';
import { createNode } from '@dle/server';
import { startHolder } from '@dle/server/internal';
import { virtualBeatThread } from '@dle/server/test-support';
import { HOST, VirtualDirectory, VirtualFolder } from '@dle/sim';
import { DirectoryNode, type Won } from '@dle/storage/internal/sharing';
import { MemVfs } from '@dle/storage/testing';
import { addressOf, type VirtualProcess, World } from '@dle/virtual';
import { expect, it } from 'vitest';
import { CountingConnection } from '../src/counting-connection.js';
import {
  CALLERS,
  type Calls,
  clientCalls,
  makeCalls,
  PLACES,
  type Place,
  redisCalls,
} from '../src/counts/calls.js';
import { METERS, type MeterName, totalOf } from '../src/counts/meters.js';

// The counts must not depend on whether the machine has a C compiler.
process.env.DLE_NATIVE = '0';

const FILE = new URL('testdata/counts.txt', import.meta.url);
/** Bytes depend on when V8 compiles, and system calls on the kernel. */
const COUNTS: readonly MeterName[] = ['functions', 'promises'];
const MAX_GROWTH = 1.1;
const WAVES = { 1: 40, 50: 2 };
const [PORT, REDIS_PORT] = [9_001, 6_379];
const MEMBERS = 5_000;

/** A flush takes a millisecond, so that callers share it as they do on a real disk. */
function diskOf({ clock, random }: VirtualProcess['components']): MemVfs {
  return new MemVfs({ random, clock: { ...clock, defer: (done) => void clock.setTimer(done, 1) } });
}

async function inDirectory(world: World): Promise<Calls> {
  const process = world.process(HOST);
  const { clock, random } = process.components;
  const folder = new VirtualFolder(new VirtualDirectory(), process, 'the holder');
  const place = { directory: '/data', nodeFolder: '/data/node-1', role: 'application' } as const;
  const vfs = diskOf(process.components);
  const start = (won: Won<Socket>) => startHolder({ ...won, clock, random, vfs }, place);
  // The holder reads through its node.
  const files = new DirectReads({ clock, open: async () => undefined }, false);
  const node = new DirectoryNode({ folder, clock, random, start, files }, place);
  const components = { clock, random, sockets: node, local: node };
  return clientCalls(new Client(components, { endpoints: DIRECTORY_ADDRESS }), json);
}

async function inCluster(world: World, place: Place): Promise<Calls> {
  const endpoints = [1, 2, 3].map((id) => `${addressOf(id)}:${PORT}`);
  const starting = endpoints.map((own, at) => {
    const { components, thread } = world.process(at + 1);
    const peers = endpoints.filter((other) => other !== own);
    const ports = { host: addressOf(at + 1), port: PORT, redisPort: REDIS_PORT };
    const startBeatThread = virtualBeatThread(components.clock, thread);
    return createNode(
      { id: at + 1, dataDir: '/data', insecure: true, peers, ...ports },
      { ...components, vfs: diskOf(components), startBeatThread },
    );
  });
  const nodes = await Promise.all(starting);
  const { components } = world.process();
  const client = new Client(components, { endpoints });
  if (place === 'cluster') return clientCalls(client, json);
  await client.put('formed', '');
  await client.close();
  const leader = nodes.findIndex((node) => node.status().role === 'leader') + 1;
  const address = { host: addressOf(leader), port: REDIS_PORT };
  const connect = () => new CountingConnection(components.sockets.connect(address));
  const connections = Array.from({ length: CALLERS[1] }, connect);
  await world.sleep(100);
  return redisCalls(connections, MEMBERS);
}

/** Returns the counts of all processes together, by row. */
async function countIn(world: World, place: Place): Promise<Map<string, number[]>> {
  const calls = await (place === 'directory' ? inDirectory(world) : inCluster(world, place));
  const rows = new Map<string, number[]>();
  let first = 0;
  for (const name of PLACES[place]) {
    for (const callers of CALLERS) {
      const count = WAVES[callers] * callers;
      const counted = async (meter: MeterName): Promise<number> => {
        const end = await METERS[meter]();
        first += count;
        await makeCalls(calls[name]!, { first, count, callers });
        return totalOf(await end()) / count;
      };
      // The lower count of two leaves out rare work, such as for a full segment.
      const least: number[] = [];
      for (const meter of COUNTS) least.push(Math.min(await counted(meter), await counted(meter)));
      rows.set(`${place} ${name} ${callers}`, least);
    }
  }
  return rows;
}

function readRecorded(): Map<string, number[]> {
  const [, ...lines] = readFileSync(FILE, 'utf8').trim().split('\n');
  const rows = lines.map((line) => line.split(/ +/));
  return new Map(rows.map((row) => [row.slice(0, 3).join(' '), row.slice(3).map(Number)]));
}

function record(rows: Map<string, number[]>): void {
  const line = (name: string, cells: readonly string[]): string =>
    `${name.padEnd(24)}${cells.map((cell) => cell.padStart(11)).join('')}\n`;
  const cells = (counts: number[]) => counts.map((count, at) => count.toFixed(at === 1 ? 1 : 0));
  const lines = [...rows].map(([name, counts]) => line(name, cells(counts)));
  writeFileSync(FILE, [line('place call callers', COUNTS), ...lines].join(''));
}

it.for(Object.keys(PLACES) as Place[])('no count has grown by a tenth: %s', async (place) => {
  const world = new World(1);
  const rows = await world.run(() => countIn(world, place));
  if (process.env.DLE_UPDATE === '1') record(new Map([...readRecorded(), ...rows]));
  const recorded = readRecorded();
  const grown = [...rows].flatMap(([name, counts]) =>
    counts.flatMap((count, at) => {
      const before = recorded.get(name)?.[at] ?? 0;
      // The recorded value is rounded.
      if (count <= MAX_GROWTH * (before + 0.05)) return [];
      return `${name}: ${count.toFixed(1)} ${COUNTS[at]}, and ${before} before`;
    }),
  );
  expect(grown, 'if the work is needed, run this test with DLE_UPDATE=1').toEqual([]);
});
