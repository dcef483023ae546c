import { onVirtualTime } from '@dle/virtual/testing';
import { afterEach, expect, it } from 'vitest';
import { describeLosses, repairNode } from '../../src/cluster/backup/repair-node.js';
import { IDENTITY_NAMES } from '../../src/cluster/data/identity.js';
import { readJsonFile, writeJsonFile } from '../../src/cluster/data/json-file.js';
import { VirtualCluster, virtualDisk } from '../support/virtual-cluster.js';

onVirtualTime();

const FOLDER = '/data/node-1';

let cluster: VirtualCluster;

afterEach(() => cluster.close());

const disk = () => cluster.disks[0]!.vfs;
const repair = () => repairNode(FOLDER, {}, { ...virtualDisk(1), vfs: disk() });
const segment = () => disk().paths.findLast((path) => path.endsWith('.segment'))!;
const offsetOf = (text: string) => Buffer.from(disk().contentOf(segment())).lastIndexOf(text);

/** Stops a single node after twenty puts, and returns the revision of the last one. */
async function writeAndStop(): Promise<number> {
  cluster = await VirtualCluster.start(1);
  let revision = 0;
  for (let n = 0; n < 20; n++)
    revision = (await cluster.client.put(`key/${n}`, `value-${n}-`)).index;
  await cluster.stopNode(1);
  return revision;
}

it('changes nothing if there is no damage', async () => {
  await writeAndStop();
  const contents = () => disk().paths.map((path) => Buffer.from(disk().contentOf(path)));
  const before = contents();
  expect(await repair()).toMatchObject({ damage: [], lost: [], keptAside: undefined });
  expect(contents().every((content, at) => content.equals(before[at]!))).toBe(true);
});

it('saves the rest of a log that has lost its end, and uses no revision twice', async () => {
  const revision = await writeAndStop();
  disk().damage(segment(), disk().contentOf(segment()).fill(0, offsetOf('value-10-')));
  await expect(cluster.startNode(1)).rejects.toThrow("'dle repair /data'");
  const { lost } = await repair();
  expect(describeLosses(lost).join()).toContain(`writes from revision ${revision - 9} `);
  await cluster.startNode(1);
  expect(await cluster.client.count({ prefix: 'key/' })).toBe(10);
  expect((await cluster.client.put('next', '')).index).toBeGreaterThan(revision);
});

it('loses one record of the last write before a kill, and not its whole frame', async () => {
  cluster = await VirtualCluster.start(1);
  const { client } = cluster;
  await Promise.all(['a', 'b', 'c'].map((name) => client.put(`key/${name}`, `value-${name}-`)));
  // A kill would leave the files as they are now.
  const files = disk().paths.map((path) => [path, disk().contentOf(path)] as const);
  await cluster.stopNode(1);
  for (const [path, content] of files) disk().damage(path, content);
  disk().flipBit(segment(), offsetOf('value-b-'), 0);
  await repair();
  await cluster.startNode(1);
  expect(await client.count({ prefix: 'key/' })).toBe(2);
});

it.each([
  ['knows of them', []],
  ['is of a release that does not record them', ['wantsTokens', 'adminHashes', 'level']],
])('still requires tokens without the configuration if the identity %s', async (_, unknown) => {
  const token = 'token-of-the-administrator';
  cluster = new VirtualCluster(1);
  await cluster.startNode(1, { adminToken: token });
  await using admin = cluster.newClient({ token });
  await admin.put('key', 'value');
  await cluster.stopNode(1);
  for (const name of IDENTITY_NAMES) {
    const fields = Object.entries((await readJsonFile(disk(), FOLDER, name))!);
    const kept = fields.filter(([field]) => !(unknown as string[]).includes(field));
    await writeJsonFile(disk(), FOLDER, name, Object.fromEntries(kept));
  }
  disk().flipBit(segment(), offsetOf('wantsTokens'), 0);
  await repair();
  await cluster.startNode(1);
  await expect(cluster.client.get('key')).rejects.toMatchObject({ code: 'DLE_UNAUTHENTICATED' });
  if (unknown.length === 0) expect(String(await admin.get('key'))).toBe('value');
});

it('refuses a member of a larger cluster, also without its identity', async () => {
  cluster = await VirtualCluster.start(3);
  await cluster.client.put('key', 'the value');
  await cluster.converged();
  await cluster.stopNode(1);
  disk().flipBit(segment(), offsetOf('the value'), 0);
  await expect(repair()).rejects.toThrow('belongs to a cluster of 3 members');
  for (const name of IDENTITY_NAMES) await disk().unlink(`${FOLDER}/${name}`);
  const before = disk().paths;
  await expect(repair()).rejects.toThrow('belongs to a cluster of 3 members');
  expect(disk().paths).toEqual(before);
});
