// @module-tag long

import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { isDleError } from '@dle/common';
import { expect, it, onTestFinished } from 'vitest';
import { ProcessCluster } from '../../src/testing/index.js';

const CLIENT = new URL('../../../../packages/client/dist/index.js', import.meta.url).href;

/**
 * Reads the flags until one of them says that this is the end. Prints the flags, and how often the
 * two flags of one transaction had different values.
 */
const READER = `
import { connect, utf8 } from '${CLIENT}';
const client = await connect(process.argv[2]);
const flags = await client.live('flag/', utf8);
let halves = 0;
const end = new Promise((resolve) => {
  flags.onChange(() => {
    if (flags.get('one') !== flags.get('two')) halves++;
    if (flags.has('end')) resolve();
  });
});
console.error('ready');
await end;
await flags.seen();
console.log(JSON.stringify({ halves, flags: [...flags].sort() }));
await client.close();
`;

const READERS = 3;

it('programs have the same flags after a lost leader, and after one of them was away', async () => {
  const cluster = await ProcessCluster.create();
  const directory = mkdtempSync(join(tmpdir(), 'dle-live-'));
  const readers: ChildProcess[] = [];
  onTestFinished(async () => {
    for (const reader of readers) reader.kill('SIGKILL');
    rmSync(directory, { recursive: true });
    await cluster.destroy();
  });
  cluster.startAll();
  const leader = await cluster.leader();
  const program = join(directory, 'reader.mjs');
  writeFileSync(program, READER);
  for (let count = 0; count < READERS; count++) {
    readers.push(spawn(process.execPath, [program, cluster.endpoints.join()]));
  }
  const printed = readers.map(({ stdout }) => text(stdout!));
  await Promise.all(readers.map(({ stderr }) => once(stderr!, 'data')));

  const client = cluster.client();
  let written = 0;
  const change = async (): Promise<void> => {
    const value = `${written++}`;
    const key = `flag/${written % 50}`;
    const last = written % 3 === 0 ? { del: key } : { put: key, value };
    const both = [
      { put: 'flag/one', value },
      { put: 'flag/two', value },
    ];
    // The answer may be lost with the leader.
    await client.txn({ do: [...both, last] }).catch((thrown: unknown) => {
      if (!isDleError(thrown)) throw thrown;
    });
  };
  const write = (count: number): Promise<unknown> =>
    Promise.all(Array.from({ length: count }, change));
  await write(50);
  readers[0]!.kill('SIGSTOP');
  await write(50);
  await cluster.server(leader).stop('SIGKILL');
  await write(200);
  readers[0]!.kill('SIGCONT');
  await client.put('flag/end', '');

  const flags: [string, string][] = [];
  for await (const { key, value } of client.range({ prefix: 'flag/' })) {
    flags.push([`${key}`.slice('flag/'.length), `${value}`]);
  }
  await client.close();
  const expected = `${JSON.stringify({ halves: 0, flags: flags.sort() })}\n`;
  for (const output of printed) expect((await output) === expected).toBe(true);
}, 120_000);
