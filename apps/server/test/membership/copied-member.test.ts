// @module-tag long

import { cpSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { DleError, silentLogger, systemClock, systemRandom } from '@dle/common';
import { PROTOCOL_RANGE, TcpClient } from '@dle/net';
import { NEWEST_LEVEL } from '@dle/protocol';
import type { MemVfs } from '@dle/storage/testing';
import { expect, it, onTestFinished } from 'vitest';
import { ProcessCluster } from '../../src/testing/index.js';
import { MemoryCluster } from '../support/memory-cluster.js';

/** Wraps `vfs` so that the identity file is not written until `release` is called. */
function holdIdentity(vfs: MemVfs): { vfs: MemVfs; held: Promise<void>; release: () => void } {
  let release = (): void => {};
  let hold = (): void => {};
  const released = new Promise<void>((resolve) => {
    release = resolve;
  });
  const held = new Promise<void>((resolve) => {
    hold = resolve;
  });
  const rename = async (from: string, to: string): Promise<void> => {
    if (to.endsWith('identity')) {
      hold();
      await released;
    }
    return vfs.rename(from, to);
  };
  const disk = new Proxy(vfs, {
    get: (target, name) => {
      if (name === 'rename') return rename;
      const found: unknown = Reflect.get(target, name, target);
      return typeof found === 'function' ? found.bind(target) : found;
    },
  });
  return { vfs: disk, held, release };
}

it('a starting node accepts its members, but no node with the data of another member', async () => {
  const cluster = await MemoryCluster.start(3);
  onTestFinished(() => cluster.close());
  await cluster.converged();
  const { members, cluster: name } = cluster.node(1).status();
  await cluster.stopNode(1);
  const { held, release, vfs } = holdIdentity(cluster.disks[0]!.vfs);
  onTestFinished(release);
  const starting = cluster.startNode(1, undefined, vfs);
  await held;
  /** Connects as node `id` with this data directory. Returns the result. */
  const call = async (id: number, instance: string): Promise<string> => {
    const components = { clock: systemClock, random: systemRandom, logger: silentLogger };
    const client = new TcpClient(components, {
      addresses: [cluster.addresses[0]!],
      hello: () => {
        const who = { role: 'member', lane: 'log', cluster: name!, node: id, instance } as const;
        return { protocol: PROTOCOL_RANGE, level: NEWEST_LEVEL, ...who };
      },
    });
    try {
      for (;;) {
        const rpc = await client.connect({ timeoutMs: 100 }).catch(() => undefined);
        if (rpc !== undefined) return `let in by node ${rpc.welcome.node}`;
        const refusal = client.lastError?.cause;
        if (refusal instanceof DleError) return refusal.code;
      }
    } finally {
      await client.close();
    }
  };
  const [, second, third] = members.map(({ instance }) => instance);
  expect(await call(3, third!)).toBe('let in by node 1');
  expect(await call(3, second!)).toBe('DLE_WIPED_MEMBER');
  expect(await call(4, second!)).toBe('DLE_DUPLICATE_ID');
  expect(await call(4, 'its own')).toBe('let in by node 1');
  release();
  await starting;
  await cluster.converged();
});

it('a node with the data of another member stops and names that member', async () => {
  const cluster = await ProcessCluster.create();
  onTestFinished(() => cluster.destroy());
  cluster.startAll();
  await cluster.leader();
  await cluster.converged();
  await cluster.stopAll();
  const [first, third] = [1, 3].map((id) => join(cluster.dataDir, `node-${id}`));
  rmSync(third!, { recursive: true });
  cpSync(first!, third!, { recursive: true });
  cluster.startAll();
  expect(await cluster.server(3).exited()).toBe(1);
  expect(cluster.server(3).log()).toContain('DLE_DUPLICATE_ID');
  expect(cluster.server(3).log()).toContain('belongs to node 1, but this is node 3');
  const client = cluster.client();
  await client.put('key', 'value').finally(() => client.close());
});
