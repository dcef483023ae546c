// @module-tag long

import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { temporaryFolder } from '@dle/common/test-support';
import { expect, it, onTestFinished } from 'vitest';
import { freePorts } from '../../src/testing/process-cluster.js';

/** The parsed words of one call take about 100 kB. */
const WORDS = 1_000;

/** Prints the bytes that a call leaves in the old generation, for each of two nodes. */
const PROGRAM = `
  import { once } from 'node:events';
  import { connect } from 'node:net';
  import { getHeapSpaceStatistics } from 'node:v8';
  import { createNode } from './dist/index.js';

  const [dataDir, ports] = JSON.parse(process.argv[1]);
  const peers = ports.slice(0, 2).map((port) => '127.0.0.1:' + port);
  const start = (_, at) =>
    createNode({ id: at + 1, dataDir, peers, port: ports[at], redisPort: ports[at + 2] });
  await Promise.all(peers.map(start));
  const oldBytes = () => {
    for (let time = 0; time < 2; time++) gc({ type: 'minor' });
    return getHeapSpaceStatistics().find((one) => one.space_name === 'old_space').space_used_size;
  };
  for (const port of ports.slice(2)) {
    const socket = connect(port, '127.0.0.1');
    const call = async () => {
      socket.write('DEL' + ' key'.repeat(${WORDS}) + '\\r\\n');
      return String(await once(socket, 'data'));
    };
    while ((await call()) !== ':0\\r\\n');
    const rounds = [];
    for (let round = 0; round < 9; round++) {
      const before = oldBytes();
      for (let count = 0; count < 10; count++) await call();
      rounds.push((oldBytes() - before) / 10);
    }
    console.log(String(rounds.sort((a, b) => a - b)[4]));
  }
  process.exit();`;

it('an answered Redis call needs no full garbage collection, at a leader or a follower', async () => {
  const dataDir = temporaryFolder(onTestFinished);
  const flags = ['--expose-gc', '--no-allocation-site-pretenuring', '--min-semi-space-size=16'];
  const settings = JSON.stringify([dataDir, await freePorts(4)]);
  const { stdout } = await promisify(execFile)(
    process.execPath,
    [...flags, '--input-type=module', '--eval', PROGRAM, settings],
    { cwd: join(import.meta.dirname, '../..'), timeout: 50_000 },
  );
  const bytes = stdout.trim().split('\n').map(Number);
  expect(bytes).toHaveLength(2);
  expect(Math.max(...bytes), stdout).toBeLessThan(40 * WORDS);
}, 60_000);
