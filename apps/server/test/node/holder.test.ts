// @module-tag long

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Client } from '@dle/client';
import { systemClock, systemRandom } from '@dle/common';
import { FairTurns, nodeSockets, type Socket } from '@dle/net';
import { DIRECTORY_ADDRESS } from '@dle/net/internal';
import { SharedDirectory, SystemFolder } from '@dle/storage/internal/sharing';
import { expect, it, onTestFinished, vi } from 'vitest';
import { startHolder } from '../../src/node/holder.js';

async function newHolder() {
  const root = mkdtempSync(join(tmpdir(), 'dle-holder-'));
  const nodeFolder = join(root, 'node-1');
  await SystemFolder.make(nodeFolder);
  const folder = new SystemFolder<Socket>(nodeFolder, (socket) => socket);
  const components = { folder, clock: systemClock, random: systemRandom };
  const shared = new SharedDirectory(components, 'application');
  const won = { shared, hold: await shared.hold(), hasHeld: false };
  const holder = await startHolder({ ...components, ...won }, { directory: root, nodeFolder });
  onTestFinished(async () => {
    await holder.leave();
    folder.close();
    rmSync(root, { recursive: true });
  });
  return shared;
}

it('the node of a program that has work of its own never rests', async () => {
  const shared = await newHolder();
  const setPaused = vi.spyOn(FairTurns.prototype, 'setPaused');
  const work = setInterval(() => {}, 1_000);
  onTestFinished(() => {
    clearInterval(work);
    setPaused.mockRestore();
  });
  const sockets = { listen: nodeSockets.listen, connect: () => shared.connect() };
  await using client = new Client({ sockets }, { endpoints: DIRECTORY_ADDRESS });
  for (const endsAt = Date.now() + 2_500; Date.now() < endsAt;) await client.put('key', 'value');
  expect(setPaused).not.toHaveBeenCalled();
});

it('the holders of many directories share one listener of the process', async () => {
  const before = process.listenerCount('beforeExit');
  for (let count = 0; count < 3; count++) await newHolder();
  expect(process.listenerCount('beforeExit')).toBe(before + 1);
});
