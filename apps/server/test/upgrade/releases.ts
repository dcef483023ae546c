/** Builds the released commits from the history of this clone, for the upgrade tests. */
import { renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Client, Codec } from '@dle/client';
import { buildCommit, nodeForReleases } from '@dle/harness';

/** The released commits, oldest first. */
export const RELEASES = [
  '2d7d81b',
  '3dd1630',
  'c5d1cfb',
  'ad45459',
  '2027ef1',
  '6e94230',
  'c970f60',
  'cbb4cdc',
  'c86c1dd',
  '93060cf8',
] as const;
export const FIRST_RELEASE = '2d7d81b';
/** The oldest release beside which the current one runs. */
export const OLDEST_PEER_RELEASE = '6e94230';
export type ReleaseName = (typeof RELEASES)[number];

/** Full hashes, because a short one can become ambiguous. */
const COMMITS: Readonly<Record<ReleaseName, string>> = {
  '2d7d81b': '2d7d81b3c4ce86db9191cfeb7f16d7a30e238945',
  '3dd1630': '3dd16309ed30c0d136fb13ba4daf19bd44eb2f9a',
  c5d1cfb: 'c5d1cfb828d69919c49b6fe10db6b5284b2aaed6',
  ad45459: 'ad4545944ac48b27ca0e02e55a6686099bba6d50',
  '2027ef1': '2027ef18878454633920e7f6efc0cfee5feeb0f0',
  '6e94230': '6e94230be44b8f7aee13430b55e2f5169b224495',
  c970f60: 'c970f607faf1001aaa55b889f91ce6f19849458c',
  cbb4cdc: 'cbb4cdce82fcc6b3950003709304e5fd280068b7',
  c86c1dd: 'c86c1ddc4007909b466d64e31e809c74dd92a323',
  '93060cf8': '93060cf821b3b3c6e620351a18e0081ce93cb511',
};

export interface Release {
  /** Paths of its `dle-server` and its `dle`. */
  readonly server: string;
  readonly dle: string;
  readonly Client: typeof Client;
  /** The first release has none. */
  readonly codecs: Readonly<Record<'json' | 'msgpack', () => Codec<unknown>>>;
}

/** CI builds the releases from 0.5.0 on. samples.test.ts opens the data of the older ones. */
export function tagFor(name: ReleaseName): string {
  return RELEASES.indexOf(name) < RELEASES.indexOf('cbb4cdc') ? 'release' : 'long';
}

/** Returns a release. The first call in a clone builds it, in a few seconds. */
export async function loadRelease(name: ReleaseName): Promise<Release> {
  const folder = await buildCommit(COMMITS[name]);
  const client = await import(join(folder, 'packages/client/dist/index.js'));
  return {
    server: await onSuitableNode(join(folder, 'apps/server/bin/dle-server.js')),
    dle: join(folder, 'packages/client/bin/dle.js'),
    Client: client.Client,
    codecs: client,
  };
}

/** Returns `program`, or a script that replaces its own process with it on another Node. */
async function onSuitableNode(program: string): Promise<string> {
  const node = await nodeForReleases();
  if (node === process.execPath) return program;
  const source = `
    const words = ${JSON.stringify([node, program])}.concat(process.argv.slice(2));
    process.execve(words[0], words, process.env);`;
  const script = `${program}.on-node-22.cjs`;
  // Other tests may start the script meanwhile.
  writeFileSync(`${script}.${process.pid}`, source);
  renameSync(`${script}.${process.pid}`, script);
  return script;
}
