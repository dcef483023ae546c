// @module-tag long

import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { buildCommit } from '@dle/harness';
import { expect, it } from 'vitest';
import type { Client } from '../../dist/index.js';
import { holderOf, newDirectory, OBEY, opened, Program, whileStopped } from './support.js';

const PREVIOUS = '5da98910b831eb09c5bf3c23783d5a959c297f2a';

it('processes of 0.8.0 and of this release share a directory, and no read is old', async () => {
  const built = join(await buildCommit(PREVIOUS), 'apps/dle/dist/modules/index.js');
  const old = { PACKAGE: pathToFileURL(built).href };
  const directory = newDirectory();
  const oldHolder = await Program.start(directory, OBEY, old);
  const [db, readOnly] = [await opened(directory), await opened(directory, { readOnly: true })];
  let turn = 0;
  async function takeTurns(writer: (line: string) => Promise<unknown>, readers: Client[]) {
    for (const last = turn + 150; turn < last;) {
      await writer(`db.put("turn", "${++turn}")`);
      for (const reader of readers) expect(Number(await reader.get('turn'))).toBe(turn);
    }
  }
  await takeTurns(oldHolder.asker(), [db, readOnly]);
  // It does not promise readers its flush mark, so they have to ask it.
  await whileStopped(oldHolder, async () => {
    await expect(db.get('turn', { timeoutMs: 200 })).rejects.toMatchObject({ code: 'DLE_TIMEOUT' });
  });

  await db.close();
  await oldHolder.kill();
  expect(Number(await readOnly.get('turn'))).toBe(turn);
  const holder = await Program.start(directory, OBEY);
  const oldGuest = (await Program.start(directory, OBEY, old)).asker();
  const guest = await opened(directory);
  await takeTurns(oldGuest, [guest, readOnly]);

  await guest.finishUpgrade();
  await takeTurns(oldGuest, [guest, readOnly]);
  expect(await oldGuest('db.get("turn").then(Number)')).toBe(turn);
  expect(holderOf(directory)).toBe(holder.child.pid);
  await whileStopped(holder, async () => {
    for (const reader of [guest, readOnly]) expect(Number(await reader.get('turn'))).toBe(turn);
  });
}, 120_000);
