// @module-tag long

import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { buildCommit } from '@dle/harness';
import { expect, it } from 'vitest';
import type { Client } from '../../dist/index.js';
import { holderOf, newDirectory, OBEY, opened, Program, whileStopped } from './support.js';

const PREVIOUS = '5da98910b831eb09c5bf3c23783d5a959c297f2a';

async function previousRelease(): Promise<{ PACKAGE: string }> {
  const built = join(await buildCommit(PREVIOUS), 'apps/dle/dist/modules/index.js');
  return { PACKAGE: pathToFileURL(built).href };
}

/** Writes until its input ends, and prints each key and count that has been acknowledged. */
const WRITE = `let isOver = false;
  process.stdin.on('end', () => (isOver = true)).resume();
  await Promise.all([1, 2, 3, 4].map(async (caller) => {
    for (let turn = 0; !isOver; turn++) {
      const key = ['key', process.pid, caller, turn].join('/');
      try {
        await db.put(key, key);
        const { value } = await db.increment('count');
        if (String(await db.get(key)) !== key) throw new Error(key + ' is missing');
        console.log(key + ' ' + value);
      } catch (error) {
        if (error.code !== 'DLE_OUTCOME_UNKNOWN') throw error;
      }
    }
  }));
  await db.close();`;

it('a directory rolls from 0.8.0 and back under load, and loses no write', async () => {
  const old = await previousRelease();
  const directory = newDirectory();
  const all: Program[] = [];
  const running = new Set<Program>();
  const start = async (release: Record<string, string>): Promise<void> => {
    all.push(await Program.start(directory, WRITE, release));
    running.add(all.at(-1)!);
  };
  const progress = async (): Promise<void> => {
    const waits = [...running].map(async (one) => {
      const goal = one.lines.length + 40;
      const state = () => one.lines.length >= goal || one.errors;
      await expect.poll(state, { timeout: 60_000 }).toBe(true);
    });
    await Promise.all(waits);
  };
  const stop = async (program: Program, how: 'closed' | 'killed'): Promise<void> => {
    running.delete(program);
    if (how === 'killed') return program.kill();
    program.child.stdin!.end();
    expect(await program.ended, program.errors).toBe(0);
  };

  await start(old);
  await start(old);
  for (const release of [{}, old]) {
    for (const how of ['closed', 'killed'] as const) {
      await start(release);
      await progress();
      await stop([...running][0]!, how);
      await progress();
    }
  }
  for (const program of running) await stop(program, 'closed');

  const acknowledged = all.flatMap(({ lines }) => lines.slice(1).map((line) => line.split(' ')));
  const db = await opened(directory);
  const stored = new Set(
    await Array.fromAsync(db.range({ prefix: 'key/' }), (one) => `${one.value}`),
  );
  expect(acknowledged.filter(([key]) => !stored.has(key!))).toEqual([]);
  const counts = acknowledged.map(([, count]) => Number(count));
  expect(new Set(counts).size).toBe(counts.length);
  expect(Number(await db.get('count'))).toBeGreaterThanOrEqual(counts.length);
  expect(Number(await db.get('count'))).toBeLessThanOrEqual(stored.size);
}, 180_000);

it('processes of 0.8.0 and of this release share a directory, and no read is old', async () => {
  const old = await previousRelease();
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
