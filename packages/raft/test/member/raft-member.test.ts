// @module-tag long

import { execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, truncateSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setImmediate } from 'node:timers/promises';
import { silentLogger } from '@dle/common';
import { expect, it, onTestFinished, vi } from 'vitest';
import { RaftMember, type RaftMemberOptions, type ReplicatedState } from '../../src/index.js';
import { freeAddresses } from './addresses.js';

/** A list of all commands. Its snapshot reads the live list over several turns of the event loop. */
class List implements ReplicatedState<number> {
  items: string[] = [];
  restores = 0;
  apply(command: Buffer): number {
    return this.items.push(command.toString());
  }
  async *snapshot(): AsyncGenerator<string> {
    await setImmediate();
    for (const item of this.items) yield `${item}\n`;
  }
  async restore(snapshot: Buffer): Promise<void> {
    await setImmediate();
    this.items = snapshot.toString().split('\n').slice(0, -1);
    this.restores++;
  }
}

const until = (condition: () => unknown) => vi.waitUntil(condition, { timeout: 60_000 });
const codeOf = (call: Promise<unknown>) =>
  call.then(
    () => 'no error',
    ({ code }) => code,
  );
const IMPATIENT = { requestTimeoutMs: 1_500 };

async function cluster(size: number) {
  const peers = await freeAddresses(size);
  const folder = mkdtempSync(join(tmpdir(), 'dle-member-'));
  const members: RaftMember[] = [];
  const lists: List[] = [];
  const logged: string[] = [];
  const note = (_: object, message: string) => void logged.push(message);
  const directory = (at: number) => join(folder, `${at}`);
  const closeAll = () => Promise.all(members.map((member) => member.close()));
  onTestFinished(async () => {
    await closeAll();
    rmSync(folder, { recursive: true });
  });
  async function start(at: number, options: Partial<RaftMemberOptions> = {}, changes: object = {}) {
    await members[at]?.close();
    lists[at] = Object.assign(new List(), changes);
    members[at] = await RaftMember.start({
      address: peers[at]!,
      peers,
      directory: directory(at),
      machine: lists[at],
      logger: { ...silentLogger, warn: note, error: note },
      logRetentionBytes: 1_000,
      electionTimeoutMs: 300,
      requestTimeoutMs: 60_000,
      ...options,
    });
    return members[at];
  }
  return {
    peers,
    folder,
    members,
    lists,
    logged,
    directory,
    start,
    closeAll,
    async startAll(options: Partial<RaftMemberOptions> = {}) {
      for (const at of peers.keys()) await start(at, options);
      await Promise.all(members.map((member) => member.read()));
    },
    async wipe(at: number) {
      await members[at]!.close();
      rmSync(directory(at), { recursive: true });
    },
    async leader() {
      let at = -1;
      await until(() => {
        at = members.findIndex(({ isLeader }) => isLeader);
        return at >= 0;
      });
      return at;
    },
    async items(at: number) {
      await members[at]!.read();
      return lists[at]!.items;
    },
    fill: (at: number, count: number, bytes = 0) =>
      Promise.all(
        Array.from({ length: count }, (_, n) => members[at]!.propose(`${n}`.padEnd(bytes))),
      ),
  };
}

it('a wiped member and a lagging one elect no leader that lacks commands', async () => {
  const { startAll, start, members, fill, closeAll, wipe, items } = await cluster(3);
  await startAll();
  await fill(2, 10);
  await members[2]!.close();
  await fill(0, 90);
  await closeAll();
  await wipe(0);
  const two = [await start(0, IMPATIENT), await start(2, IMPATIENT)];
  const calls = two.flatMap((member) => [member.propose('x'), member.read()]);
  expect(await Promise.all(calls.map(codeOf))).toEqual(Array(4).fill('DLE_UNAVAILABLE'));
  await startAll();
  for (const at of [0, 1, 2]) expect(await items(at)).toHaveLength(100);
});

it('two wiped members form no new cluster while the third is down', async () => {
  const { startAll, start, closeAll, wipe, peers } = await cluster(3);
  await startAll();
  await closeAll();
  for (const at of [0, 1]) await wipe(at);
  await start(1);
  await expect((await start(0, IMPATIENT)).propose('x')).rejects.toThrow(
    `${peers[2]} does not answer`,
  );
});

it('the commands of 50 callers at a follower take effect once while leaders stop', async () => {
  const { startAll, start, members, leader, items } = await cluster(3);
  await startAll({ logRetentionBytes: 2 ** 26 });
  const acknowledged: string[] = [];
  let count = 0;
  for (let round = 0; round < 3; round++) {
    const old = await leader();
    const from = count;
    let isOver = false;
    const callers = Array.from({ length: 50 }, async () => {
      while (!isOver) {
        const command = `${count++}`;
        acknowledged[Number(await members[(old + 1) % 3]!.propose(command)) - 1] = command;
      }
    });
    await until(() => count > from + 200);
    await start(old, { logRetentionBytes: 2 ** 26 });
    isOver = true;
    await Promise.all(callers);
  }
  expect(acknowledged).toHaveLength(count);
  for (const at of [0, 1, 2]) expect(await items(at)).toEqual(acknowledged);
});

it('a wiped member gets a snapshot of many chunks, although the saved ones are damaged', async () => {
  const { startAll, start, members, lists, fill, wipe, items, directory } = await cluster(3);
  await startAll();
  await fill(0, 50, 100_000);
  await until(() => members.every((member) => member.status().snapshotIndex > 20));
  await wipe(2);
  for (const at of [0, 1]) truncateSync(join(directory(at), 'snapshot'), 100);
  expect(await (await start(2)).propose('last')).toBe(51);
  expect(lists[2]!.restores).toBeGreaterThan(0);
  await start(2);
  expect((await items(2)).join() === (await items(0)).join()).toBe(true);
});

it('a snapshot that is taken under load has no later command', async () => {
  const { start, fill, items } = await cluster(1);
  let pending: Promise<unknown> | undefined;
  const member: RaftMember = await start(
    0,
    {},
    {
      async snapshot(this: List) {
        pending = member.propose('during');
        await Promise.race([pending, new Promise((resolve) => setTimeout(resolve, 200))]);
        return `${this.items.join('\n')}\n`;
      },
    },
  );
  await fill(0, 1, 2_000);
  await until(() => member.status().snapshotIndex > 0);
  await pending;
  await start(0);
  expect(await items(0)).toHaveLength(2);
});

it('a leader whose apply throws says so, and catches up with corrected code', async () => {
  const { startAll, start, members, lists, leader, logged, items } = await cluster(3);
  const onFailure = vi.fn();
  await startAll({ onFailure });
  const at = await leader();
  lists[at]!.apply = () => JSON.parse('{');
  expect(await codeOf(members[at]!.propose('x'))).toBe('DLE_OUTCOME_UNKNOWN');
  await until(() => onFailure.mock.calls.length === 1);
  expect(members[at]).toMatchObject({
    isLeader: false,
    stopped: { cause: expect.any(SyntaxError) },
  });
  expect(logged.join()).toContain('apply has failed');
  expect(await codeOf(members[at]!.read())).toBe('DLE_COPY_STOPPED');
  expect(await members[(at + 1) % 3]!.propose('y')).toBe(2);
  await start(at);
  expect(await items(at)).toEqual(['x', 'y']);
});

it('mistakes of the state machine and damaged files lose no command silently', async () => {
  const { start, fill, items, logged, directory, members } = await cluster(1);
  await start(0, {}, { snapshot: () => ({ not: 'bytes' }) });
  await fill(0, 100);
  await until(() => logged.join().includes('snapshot must return bytes'));
  await expect(start(0, {}, { apply: async () => {} }).then(() => items(0))).rejects.toThrow(
    'must be synchronous',
  );
  await start(0);
  expect(await items(0)).toHaveLength(100);
  await until(() => members[0]!.status().snapshotIndex > 0);
  // The purge needs a few flushes.
  for (let round = 0; round < 20; round++) await fill(0, 1);
  expect(await codeOf(start(0, {}, { restore: () => JSON.parse('{') }))).toBe('DLE_COPY_STOPPED');
  const peers = await freeAddresses(1);
  await expect(start(0, { address: peers[0]!, peers })).rejects.toThrow('belongs to the member');
  truncateSync(join(directory(0), 'snapshot'), 200);
  expect(await codeOf(start(0))).toBe('DLE_CORRUPT');
  rmSync(join(directory(0), 'snapshot'));
  expect(await codeOf(start(0))).toBe('DLE_CORRUPT');
});

it('a cluster of one grows, takes back its wiped founder, and removes its leader', async () => {
  const { start, peers, members, fill, wipe, items, leader } = await cluster(3);
  const alone = { peers: [peers[0]!] };
  const allVote = () =>
    until(() =>
      members.every((one) => one.status().members.filter(({ isVoter }) => isVoter).length === 3),
    );
  const founder = await start(0, alone);
  await fill(0, 100);
  expect(await codeOf(founder.removeMember(peers[0]!))).toBe('DLE_CHANGE_REFUSED');
  for (const at of [1, 2]) await start(at);
  await Promise.all(peers.map((peer) => founder.addMember(peer)));
  await allVote();
  await wipe(0);
  await start(0, { peers: peers.slice(0, 2) });
  expect(await items(0)).toHaveLength(100);
  await allVote();
  const old = await leader();
  await members[(old + 1) % 3]!.removeMember(peers[old]!);
  expect(await members[(old + 1) % 3]!.propose('x')).toBe(101);
  await expect((await start(old, IMPATIENT)).propose('y')).rejects.toThrow('is not a member');
});

it('the survivor of a lost quorum is recovered, and takes new members', async () => {
  const { startAll, start, peers, fill, wipe, closeAll, items, directory } = await cluster(2);
  await startAll();
  await fill(0, 100);
  expect(await codeOf(RaftMember.recover(directory(0)))).toBe('DLE_LOCKED');
  await closeAll();
  await wipe(1);
  expect(await codeOf(RaftMember.inspect(directory(1)))).toBe('DLE_INVALID_ARGUMENT');
  expect(await RaftMember.inspect(directory(0))).toMatchObject({
    address: peers[0],
    members: peers.toSorted(),
    freshness: expect.stringMatching(/^\d{10}\.\d{16}$/),
  });
  await RaftMember.recover(directory(0));
  const survivor = await start(0);
  await start(1);
  await survivor.addMember(peers[1]!);
  expect(await items(1)).toHaveLength(100);
});

it('a member without TLS does not listen beyond its machine, unless it is insecure', async () => {
  const { start } = await cluster(1);
  // No machine has this address, so nothing listens even if the member tries.
  const address = '192.0.2.1:7001';
  for (const place of [{ listen: address }, { address, peers: [address] }]) {
    await expect(start(0, place)).rejects.toThrow(`everyone who reaches ${address} could read`);
  }
  await expect(start(0, { listen: address, insecure: true })).rejects.toThrow('is not an address');
});

it('members with TLS refuse one with a foreign certificate or none (needs openssl)', async () => {
  const { startAll, start, folder, fill } = await cluster(3);
  const [tls, foreign] = ['own', 'foreign'].map((name) => {
    const words = `req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=${name} -addext subjectAltName=IP:127.0.0.1 -keyout key -out cert`;
    execFileSync('openssl', words.split(' '), { cwd: folder, stdio: 'ignore' });
    const cert = readFileSync(join(folder, 'cert'));
    return { cert, key: readFileSync(join(folder, 'key')), ca: cert };
  });
  await startAll({ tls });
  await fill(2, 1);
  for (const other of [undefined, { ...foreign, ca: tls!.ca }]) {
    expect(await codeOf((await start(2, { ...IMPATIENT, tls: other })).read())).toBe(
      'DLE_UNAVAILABLE',
    );
  }
});

it.each([
  { peers: [] },
  { machine: { apply() {} } },
  { id: 1 },
  { directory: undefined },
  { electionTimeoutMs: -1 },
  { tls: {} },
  { tls: null },
  { listen: 7001 },
])('refuses the option %o', async (options) => {
  const { start } = await cluster(1);
  expect(await codeOf(start(0, options as never))).toBe('DLE_INVALID_ARGUMENT');
});

it('apply may transfer the memory of its command', async () => {
  const { start } = await cluster(1);
  const apply = (command: Buffer) =>
    Buffer.from(structuredClone(command, { transfer: [command.buffer as ArrayBuffer] })).toString();
  const member = await start(0, {}, { apply });
  expect(await Promise.all([member.propose('a'), member.propose('b')])).toEqual(['a', 'b']);
});

/** Work of the application that takes at least a millisecond, and its largest count in one turn. */
function slowWork() {
  const cell = new Int32Array(new SharedArrayBuffer(4));
  let inTurn = 0;
  const work = {
    mostInTurn: 0,
    run(): void {
      if (inTurn++ === 0) void setImmediate().then(() => (inTurn = 0));
      work.mostInTurn = Math.max(work.mostInTurn, inTurn);
      Atomics.wait(cell, 0, 0, 1);
    },
  };
  return work;
}

it.each(['a burst', 'a restart', 'a snapshot'])(
  'slow commands let the event loop run after %s',
  async (cause) => {
    const { start, fill, items } = await cluster(1);
    const work = slowWork();
    const noSnapshot = { logRetentionBytes: 2 ** 20 };
    let endSnapshot: ((state: string) => void) | undefined;
    const slow = {
      apply(this: List, command: Buffer) {
        work.run();
        return this.items.push(command.toString());
      },
      snapshot: () => (endSnapshot ? '' : new Promise((resolve) => (endSnapshot = resolve))),
    };
    await start(0, cause === 'a snapshot' ? {} : noSnapshot, cause === 'a restart' ? {} : slow);
    await fill(0, 1, 2_000);
    if (cause === 'a snapshot') {
      await until(() => endSnapshot);
      setTimeout(endSnapshot!, 200, '');
    }
    await fill(0, 300);
    if (cause === 'a restart') await start(0, noSnapshot, slow);
    expect((await items(0)).slice(1)).toEqual(Array.from({ length: 300 }, (_, n) => `${n}`));
    expect(work.mostInTurn).toBeLessThan(50);
  },
);

it('a snapshot of many slow, small parts lets the event loop run', async () => {
  const { start, fill } = await cluster(1);
  const work = slowWork();
  function* snapshot(): Generator<string> {
    for (let count = 0; count < 300; count++) yield `${work.run()}\n`;
  }
  const member = await start(0, {}, { snapshot });
  await fill(0, 1, 2_000);
  await until(() => member.status().snapshotIndex);
  expect(work.mostInTurn).toBeLessThan(50);
});

it('a member gets no second name, whether it is new, a voter, the leader or wiped', async () => {
  const { startAll, start, wipe, members, peers, logged } = await cluster(3);
  const alias = (address: string) => address.replace('127.0.0.1', 'localhost');
  await startAll();
  await members[0]!.removeMember(peers[2]!);
  await wipe(2);
  await start(2);
  for (const address of peers) {
    await expect(members[0]!.addMember(alias(address))).rejects.toMatchObject({
      code: 'DLE_CHANGE_REFUSED',
      message: expect.stringContaining(`calls itself ${address}`),
    });
  }
  await members[0]!.addMember(peers[2]!);
  await until(() => members[2]!.status().spareVoters);
  await wipe(2);
  const address = alias(peers[2]!);
  await start(2, { ...IMPATIENT, address, listen: peers[2]!, peers: peers.with(2, address) });
  await until(() => logged.join().includes(`calls itself ${address}`));
  expect(await codeOf(members[2]!.propose('x'))).toBe('DLE_UNAVAILABLE');
  await wipe(2);
  await start(2);
  await until(() => members[2]!.status().spareVoters);
});

it('removeMember refuses a second name of a member, also of one that is down', async () => {
  const { startAll, members, peers, logged } = await cluster(3);
  await startAll();
  await members[2]!.close();
  for (const address of peers) {
    const alias = address.replace('127.0.0.1', 'localhost');
    await expect(members[0]!.removeMember(alias)).rejects.toMatchObject({
      code: 'DLE_CHANGE_REFUSED',
      message: expect.stringContaining(`calls itself ${address}`),
    });
  }
  await members[0]!.removeMember(peers[2]!);
  await members[0]!.removeMember(peers[2]!);
  expect(logged.join()).toContain(`nothing was removed: ${peers[2]}`);
});

it('opens the stored directory of a counter of release 0.4.0', async () => {
  const { start, folder, peers } = await cluster(1);
  execFileSync('tar', ['xzf', join(import.meta.dirname, 'counter-sample.tar.gz'), '-C', folder]);
  let total = 0;
  const machine = {
    apply: (command: Buffer) => (total += Number(`${command}`)),
    snapshot: () => `${total}`,
    restore: (state: Buffer) => (total = Number(`${state}`)),
  };
  const address = '127.0.0.1:23021';
  const place = { address, peers: [address], listen: peers[0]!, directory: join(folder, 'member') };
  const member = await start(0, { ...place, machine });
  expect(await member.propose('1')).toBe(500_501);
});
