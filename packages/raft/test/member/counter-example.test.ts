import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { expect, it, onTestFinished, vi } from 'vitest';
import type { MemberStatus } from '../../src/index.js';
import { installation, PACKAGE } from '../installation.js';
import { freeAddresses } from './addresses.js';

const README = readFileSync(new URL('README.md', PACKAGE), 'utf8');
const PROGRAM = readFileSync(new URL('examples/counter.mjs', PACKAGE), 'utf8');
const PATIENCE = { timeout: 90_000 };

it('the README shows the example', () => {
  expect(README).toContain(`\`\`\`js\n${PROGRAM}\`\`\``);
});

it('the counter loses nothing while its processes are killed, wiped and replaced', {
  tags: 'long',
}, async () => {
  const cwd = installation();
  writeFileSync(join(cwd, 'counter.mjs'), PROGRAM);
  const addresses = await freeAddresses(4);
  const ports = (await freeAddresses(4)).map((address) => address.split(':')[1]!);
  const readme = README.replace(/127\.0\.0\.1:700(\d)|800(\d)/g, (_, raft, http) =>
    raft ? addresses[raft - 1]! : ports[http - 1]!,
  );
  const commands = Array.from(readme.matchAll(/^node (.*) &$/gm), ([, line]) => line!.split(' '));
  commands.push(['counter.mjs', ports[3]!, ...addresses.toReversed()]);
  const running = new Map<number, ChildProcess>();
  const start = (at: number) =>
    running.set(at, spawn(process.execPath, commands[at]!, { cwd, stdio: 'ignore' }));
  const kill = async (at: number) => {
    const child = running.get(at)!;
    running.delete(at);
    expect(child.kill('SIGKILL'), `process ${at} has ended by itself`).toBe(true);
    await once(child, 'exit');
  };
  const killAll = () => Promise.all([...running.keys()].map(kill));
  const get = async (url: string) => {
    const response = await fetch(url);
    if (!response.ok) throw new Error(await response.text());
    return response.json();
  };
  const ask = (at: number, path = '') => get(`http://127.0.0.1:${ports[at]}/${path}`);
  const status = (at: number) => ask(at) as Promise<MemberStatus & { total: number }>;
  const healthy = () =>
    vi.waitFor(async () => {
      const members = [...running.keys()].map((at) => addresses[at]).sort();
      const all = await Promise.all([...running.keys()].map(status));
      for (const one of all)
        expect(one.members).toEqual(
          members.map((address) => ({
            address,
            isVoter: true,
            isReachable: true,
            isCaughtUp: true,
          })),
        );
      expect(addresses).toContain(all[0]!.leader);
      return addresses.indexOf(all[0]!.leader!);
    }, PATIENCE);
  let isLoading = true;
  onTestFinished(async () => {
    isLoading = false;
    await killAll();
  });

  [0, 1, 2].forEach(start);
  await healthy();
  const [add, read] = Array.from(readme.matchAll(/^curl (\S+)/gm), ([, url]) => url!);
  expect(await get(add!)).toBe(5);
  expect(await get(read!)).toMatchObject({ total: 5 });

  // A lost command would make the counter return a total for the second time.
  const totals: unknown[] = [];
  let unknown = 0;
  const clients = Array.from({ length: 12 }, async (_, client) => {
    while (isLoading) {
      try {
        totals.push(
          await ask(
            [...running.keys()][client % running.size] ?? 0,
            `add/${'1'.padStart(200, '0')}`,
          ),
        );
      } catch (thrown) {
        if ((thrown as { cause?: { code?: string } }).cause?.code !== 'ECONNREFUSED') unknown++;
        await setTimeout(50);
      }
    }
  });
  /** Waits for more commands than the log retains. */
  const progress = (from = totals.length) =>
    vi.waitUntil(() => totals.length > from + 200, PATIENCE);

  for (const wipes of [false, true]) {
    const leader = await healthy();
    await kill(leader);
    if (wipes) rmSync(join(cwd, `data/counter-${ports[leader]}`), { recursive: true });
    await progress();
    start(leader);
  }
  await healthy();
  start(3);
  await vi.waitFor(() => ask(1, `join/${addresses[3]}`), PATIENCE);
  await healthy();
  await kill(0);
  await vi.waitFor(() => ask(3, `leave/${addresses[0]}`), PATIENCE);
  await killAll();
  [1, 2, 3].forEach(start);
  await progress();
  isLoading = false;
  await Promise.all(clients);
  await healthy();

  expect(new Set(totals).size).toBe(totals.length);
  const all = await Promise.all([1, 2, 3].map(status));
  for (const { total, snapshotIndex } of all) {
    expect(total).toBe(all[0]!.total);
    expect(total - 5).toBeGreaterThanOrEqual(totals.length);
    expect(total - 5).toBeLessThanOrEqual(totals.length + unknown);
    expect(snapshotIndex).toBeGreaterThan(0);
  }
});
