// @module-tag long

import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { refusingAddress } from '@dle/common/testing';
import type { MemberStatus } from '@dle/protocol';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { ProcessCluster, ServerProcess } from '../src/testing/index.js';
import { type CommandResult, dle } from './dle-command.js';

let cluster: ProcessCluster;
const strays: ServerProcess[] = [];

/** Starts one cluster for all tests of a block. The tests depend on their order. */
function startOnce(nodes: number): void {
  beforeAll(async () => {
    cluster = await ProcessCluster.create({ nodes });
    cluster.startAll();
    await cluster.leader();
    await cluster.converged();
  });

  afterAll(async () => {
    await Promise.all(strays.splice(0).map((stray) => stray.stop('SIGKILL')));
    await cluster.destroy();
  });
}

/** Runs `dle` with one node. Default: a follower, which must forward the request. */
async function run(words: string, at?: ServerProcess): Promise<CommandResult> {
  const leader = await cluster.leader();
  const node =
    at ?? cluster.servers.find(({ running, options }) => running && options.id !== leader);
  return dle([...words.split(' '), '--endpoints', node!.address]);
}

async function succeed(words: string, at?: ServerProcess): Promise<string> {
  const { exitCode, stdout, stderr } = await run(words, at);
  expect({ words, exitCode, stderr }).toEqual({ words, exitCode: 0, stderr: '' });
  return stdout.toString();
}

/** Returns the kind of each member according to the leader. */
async function members(): Promise<Record<number, MemberStatus['kind']>> {
  const listed = (await cluster.status(await cluster.leader()))!.members;
  return Object.fromEntries(listed.map(({ id, kind }) => [id, kind]));
}

/** Checks that the cluster accepts writes through this node. */
async function write(at: ServerProcess = cluster.server(1)): Promise<void> {
  const client = cluster.client([at.address]);
  await client.put('key', 'value').finally(() => client.close());
}

/** Returns two running followers. */
function followersOf(leader: number): [ServerProcess, ServerProcess] {
  const all = cluster.servers.filter(({ running, options }) => running && options.id !== leader);
  return all as [ServerProcess, ServerProcess];
}

/** Starts a new node, which waits to be added. */
async function newNode(): Promise<ServerProcess> {
  const { server } = await cluster.addServer();
  server.start();
  const { id } = server.options;
  await cluster.eventually('a node that waits', async () =>
    (await cluster.status(id))?.reason?.includes('dle member add') ? true : undefined,
  );
  return server;
}

describe('a cluster of three', () => {
  startOnce(3);

  it('transfers leadership to the chosen node, whichever node gets the request', async () => {
    const before = await cluster.leader();
    const target = (before % 3) + 1;
    expect(await succeed(`transfer ${target}`)).toBe(`node ${target} leads\n`);
    expect(await cluster.leader()).toBe(target);
    expect(await succeed(`transfer ${target}`)).toBe(`node ${target} leads\n`);
    const { node } = JSON.parse(await succeed('transfer --json'));
    expect(node).not.toBe(target);
    await write();
  });

  it('refuses a transfer to a node that is down or not a member', async () => {
    const leader = await cluster.leader();
    const [down, up] = cluster.servers.filter(({ options }) => options.id !== leader);
    await down!.stop();
    const silent = await run(`transfer ${down!.options.id}`, up);
    expect(silent).toMatchObject({ exitCode: 1 });
    expect(silent.stderr).toContain('DLE_TRANSFER_FAILED');
    expect((await run('transfer 9', up)).stderr).toContain('DLE_TRANSFER_FAILED');
    await write(up);
    down!.start();
    await cluster.converged();
  });

  it('refuses a change if the new node is not the expected one', async () => {
    const node = await newNode();
    const { id } = node.options;
    const client = cluster.client(cluster.endpoints.slice(0, 3));
    const alone = await ProcessCluster.create({ nodes: 1 });
    alone.startAll();
    try {
      await alone.leader();
      const [own] = alone.endpoints;
      const [member] = cluster.endpoints;
      const refused = (change: Promise<unknown>, why: string) =>
        expect(change).rejects.toMatchObject({
          code: 'DLE_CHANGE_REFUSED',
          message: expect.stringContaining(why),
        });
      const silent = await refusingAddress();
      await refused(client.addMember(9, node.address), `is node ${id}, not 9`);
      await refused(client.addMember(id, silent), `no node answers at ${silent}`);
      await refused(client.addMember(1, own!), 'is already a member');
      await refused(client.addMember(7, member!), 'is node 1, not 7');
      await refused(client.promoteMember(id), 'is not a learner');
      await refused(client.removeMember(id), 'is not a member');
      await refused(client.replaceMember(1, id, own!), `is node 1, not ${id}`);
      expect(Object.keys(await members())).toEqual(['1', '2', '3']);
    } finally {
      await client.close();
      await alone.destroy();
      await node.stop();
    }
  });

  it('adds a waiting node as a learner, which votes after it is promoted', async () => {
    await write();
    const node = await newNode();
    const { id } = node.options;
    expect(await cluster.status(id)).toMatchObject({ role: 'forming', members: [] });

    const added = JSON.parse(await succeed(`member add ${id} ${node.address} --json`));
    expect(await members()).toEqual({ 1: 'voter', 2: 'voter', 3: 'voter', [id]: 'learner' });
    await cluster.converged();
    expect((await dle(['get', 'key', '--stale', '--endpoints', node.address])).stdout).toEqual(
      Buffer.from('value'),
    );

    expect(await succeed(`member promote ${id}`)).toContain(`node ${id} is a voter`);
    expect(JSON.parse(await succeed('member list --json')).members).toHaveLength(4);
    expect(await members()).toEqual({ 1: 'voter', 2: 'voter', 3: 'voter', [id]: 'voter' });
    // Repeating a completed change succeeds.
    const again = JSON.parse(await succeed(`member add ${id} ${node.address} --json`));
    expect(again.index).toBeGreaterThan(added.index);
    await succeed(`member promote ${id}`);

    // The node keeps its role after a restart.
    expect(await node.stop()).toBe(0);
    node.start();
    await cluster.converged();
    expect((await cluster.status(id))?.members).toHaveLength(4);
  });

  it('accepts a new node that has the members as its peers', async () => {
    const { server } = await cluster.addServer();
    const { id } = server.options;
    const peers = cluster.endpoints.slice(0, 3);
    const node = new ServerProcess({ ...server.options, peers, flags: [] });
    strays.push(node);
    node.start();
    await cluster.eventually('a node that waits', async () =>
      node.log().includes(`dle member add ${id} ${node.address}`) ? true : undefined,
    );
    await succeed(`member add ${id} ${node.address}`);
    await cluster.eventually('a node that has joined', async () =>
      (await cluster.status(id))?.role === 'follower' ? true : undefined,
    );
  });

  it('refuses a wiped member with instructions, and replaces it in one step', async () => {
    await write();
    const leader = await cluster.leader();
    const wiped = cluster.server((leader % 3) + 1);
    const { id } = wiped.options;
    await wiped.stop('SIGKILL');
    rmSync(join(cluster.dataDir, `node-${id}`), { recursive: true });
    wiped.start();
    expect(await wiped.exited()).toBe(1);
    expect(wiped.log()).toContain(`dle member replace ${id} NEW_ID@HOST:PORT`);

    // The node exits with instructions instead of waiting silently.
    const waiting = new ServerProcess({ ...wiped.options, peers: [], flags: ['--join'] });
    strays.push(waiting);
    waiting.start();
    expect(await waiting.exited()).toBe(1);
    expect(waiting.log()).toContain('DLE_WIPED_MEMBER');

    const node = await newNode();
    const by = node.options.id;
    const at = cluster.server(leader);
    await succeed(`member replace ${id} ${by}@${node.address}`, at);
    const now = await members();
    expect(now).not.toHaveProperty(`${id}`);
    expect(now).toHaveProperty(`${by}`, 'voter');
    await succeed(`member replace ${id} ${by}@${node.address}`, at);
    await cluster.converged();
    expect((await dle(['get', 'key', '--stale', '--endpoints', node.address])).stdout).toEqual(
      Buffer.from('value'),
    );
  });
});

describe('a cluster of one', () => {
  startOnce(1);

  it('names the mistake if a voter is to be made of an unknown node', async () => {
    const { stderr } = await run('member promote 9', cluster.server(1));
    expect(stderr).toContain("node 9 is not a learner: add it first, with 'dle member add 9 ");
  });
});

describe('a cluster of five that shrinks', () => {
  startOnce(5);

  it('transfers leadership before it removes the leader', async () => {
    const leader = await cluster.leader();
    await succeed(`member remove ${leader}`);
    expect(await members()).not.toHaveProperty(`${leader}`);
    const next = await cluster.leader();
    expect(next).not.toBe(leader);
    await cluster.server(leader).stop();
    await write(cluster.server(next));
  });

  it('tells a removed member, which stays idle and cannot return', async () => {
    const leader = await cluster.leader();
    const [leaves, other] = followersOf(leader);
    const { id } = leaves.options;
    await succeed(`member remove ${id}`, other);
    await cluster.eventually('a node that knows it is removed', async () =>
      (await cluster.status(id))?.role === 'removed' ? true : undefined,
    );
    expect((await cluster.status(id))?.reason).toContain('has been removed');
    const asked = await run('get k --timeout 500ms', leaves);
    expect(asked).toMatchObject({ exitCode: 1 });
    expect(asked.stderr).toContain('DLE_MEMBER_REMOVED');
    expect(Object.keys(await members())).toHaveLength(3);

    // The node's own log says that it is removed, and its id is not reused.
    await leaves.stop();
    leaves.start();
    await cluster.eventually('a node that still knows it', async () =>
      (await cluster.status(id))?.role === 'removed' ? true : undefined,
    );
    const again = await run(`member add ${id} ${leaves.address}`, other);
    expect(again).toMatchObject({ exitCode: 1 });
    expect(again.stderr).toContain('ids are never reused');
    await leaves.stop();
  });

  it('refuses a removal that leaves too few voters up, and tells a removed member when it returns', async () => {
    const leader = await cluster.leader();
    const [down, up] = followersOf(leader);
    await down.stop();
    const refused = await run(`member remove ${up.options.id}`, up);
    expect(refused).toMatchObject({ exitCode: 1 });
    expect(refused.stderr).toContain('DLE_CHANGE_REFUSED');
    expect(refused.stderr).toContain('would lose the quorum');
    // The node that is down can be removed.
    const { id } = down.options;
    await succeed(`member remove ${id}`, up);
    await write(up);
    down.start();
    await cluster.eventually('a node that is told', async () =>
      (await cluster.status(id))?.role === 'removed' ? true : undefined,
    );
  });
});
