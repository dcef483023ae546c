// @module-tag long

import type { Client } from '@dle/client';
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest';
import { ProcessCluster } from '../src/testing/index.js';
import { contentOf, fill, put } from './support/content.js';

const FLAGS = '--log-retention-bytes 64KB --segment-size 64KB'.split(' ');
/** Slow enough to interrupt a transfer, which has chunks of 256 KiB. */
const SLOWLY = '--snapshot-bytes-per-second 600KB'.split(' ');
/** Each key has a value of 5 KB. */
const KEYS = 250;

let cluster: ProcessCluster;
let client: Client;

/** Starts one cluster for all tests of a block. Each test ends with three equal nodes. */
function startOnce(flags: readonly string[]): void {
  beforeAll(async () => {
    cluster = await ProcessCluster.create({ flags });
    cluster.startAll();
    await cluster.leader();
    client = cluster.client();
  });

  afterAll(async () => {
    await client.close();
    await cluster.destroy();
  });
}

/**
 * Stops a follower and writes until the others have purged the entries that it needs. Returns its
 * id.
 */
async function leaveBehind(): Promise<number> {
  await put(client, 'before', 'it left');
  await cluster.converged();
  const leader = await cluster.leader();
  const away = leader === 1 ? 2 : 1;
  const { lastIndex } = (await cluster.status(away))!;
  await cluster.server(away).stop();
  await fill(client, KEYS);
  await cluster.eventually('a purged log', async () => {
    // A node checks whether it can purge its log only when it writes.
    await put(client, 'again', 'one write');
    const status = await cluster.status(leader);
    return (status?.firstIndex ?? 0) > lastIndex + 1 ? true : undefined;
  });
  return away;
}

async function expectEqual(): Promise<void> {
  await cluster.converged();
  const running = cluster.servers.filter((server) => server.running);
  const contents = await Promise.all(running.map(({ options }) => contentOf(cluster, options.id)));
  expect(new Set(contents).size).toBe(1);
}

/** Adds a member to an idle cluster that has purged its log. Returns its id. */
async function addMember(): Promise<number> {
  await fill(client, KEYS);
  await cluster.converged();
  const { server, advertised } = await cluster.addServer();
  const { id } = server.options;
  server.start();
  await cluster.eventually('a node that waits', async () => (await cluster.status(id)) && true);
  await client.addMember(id, advertised);
  return id;
}

/** Adds a member and waits until the transfer of a snapshot has started. Returns its id. */
async function addReceiver(): Promise<number> {
  const id = await addMember();
  await cluster.eventually('a snapshot under way', async () => {
    const { receiving } = (await cluster.status(id))?.snapshots ?? {};
    return (receiving?.doneBytes ?? 0) > 0 ? true : undefined;
  });
  return id;
}

describe('a snapshot', () => {
  startOnce(FLAGS);

  it('updates a member that was down while the log was purged, while writes continue', async () => {
    const away = await leaveBehind();
    cluster.server(away).start();
    await fill(client, 50, { from: 5_000 });
    await expectEqual();
    const status = await cluster.status(away);
    expect(status!.snapshots.received).toBeGreaterThan(0);
    // The log of the member starts after the snapshot.
    expect(status!.firstIndex).toBeGreaterThan(1);
    // The member works as before.
    const leader = await cluster.leader();
    const third = [1, 2, 3].find((id) => id !== leader && id !== away)!;
    await cluster.server(third).stop('SIGKILL');
    await put(client, 'with it', 'alone');
    cluster.server(third).start();
    await expectEqual();
  });

  it('updates a new member of an idle cluster that has purged its log', async () => {
    const id = await addMember();
    await expectEqual();
    expect(await cluster.status(id)).toMatchObject({ snapshots: { received: 1 } });
  });
});

describe('a slow snapshot', () => {
  startOnce([...FLAGS, ...SLOWLY]);

  afterEach(async () => {
    await Promise.all(cluster.servers.slice(3).map((receiver) => receiver.stop('SIGKILL')));
  });

  it('continues after the receiver was killed', async () => {
    const receiver = await addReceiver();
    await cluster.eventually('a whole segment there', async () => {
      const { receiving } = (await cluster.status(receiver))?.snapshots ?? {};
      return (receiving?.doneBytes ?? 0) > 500_000 ? true : undefined;
    });
    await cluster.server(receiver).stop('SIGKILL');
    cluster.server(receiver).start();
    await expectEqual();
    expect(cluster.server(receiver).log()).toContain('"resumed":true');
  });

  it('starts again with a new leader after the sender was killed', async () => {
    const receiver = await addReceiver();
    const leader = await cluster.leader();
    await cluster.server(leader).stop('SIGKILL');
    await fill(client, 5, { from: 9_000 });
    cluster.server(leader).start();
    await expectEqual();
    expect((await cluster.status(receiver))!.snapshots.received).toBe(1);
  });

  it('is interrupted cleanly when either side stops', async () => {
    const receiver = await addReceiver();
    const leader = await cluster.leader();
    const both = [receiver, leader].map((id) => cluster.server(id).stop());
    expect(await Promise.all(both)).toEqual([0, 0]);
    cluster.server(receiver).start();
    cluster.server(leader).start();
    await expectEqual();
  });
});
