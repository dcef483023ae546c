import { DleError, silentLogger } from '@dle/common';
import { PROTOCOL_RANGE, TcpClient } from '@dle/net';
import { NEWEST_CLUSTER_VERSION } from '@dle/protocol/internal';
import type { MemVfs } from '@dle/storage/testing';
import { onVirtualTime, world } from '@dle/virtual/testing';
import { expect, it } from 'vitest';
import { VirtualCluster } from '../support/virtual-cluster.js';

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

onVirtualTime();

it('a starting node accepts its members, but no node with the data of another member', async () => {
  const cluster = await VirtualCluster.start(3);
  await cluster.converged();
  const { members, cluster: name } = cluster.node(1).status();
  await cluster.stopNode(1);
  const { held, release, vfs } = holdIdentity(cluster.disks[0]!.vfs);
  const starting = cluster.startNode(1, {}, { vfs });
  await held;
  /** Connects as node `id` with this data directory. Returns the result. */
  const call = async (id: number, instance: string): Promise<string> => {
    const components = { ...world.process().components, logger: silentLogger };
    const client = new TcpClient(components, {
      addresses: [cluster.addresses[0]!],
      hello: () => {
        const who = { role: 'member', lane: 'log', cluster: name!, node: id, instance } as const;
        return { protocol: PROTOCOL_RANGE, level: NEWEST_CLUSTER_VERSION, ...who };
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
  const cluster = await VirtualCluster.start(3);
  await cluster.converged();
  await Promise.all([1, 2, 3].map((id) => cluster.stopNode(id)));
  cluster.wipe(3);
  await cluster.copyData(1, 3, 3);
  await Promise.all([1, 2].map((id) => cluster.startNode(id)));
  expect(await cluster.failureOf(3)).toMatchObject({
    code: 'DLE_DUPLICATE_ID',
    message: expect.stringContaining('belongs to node 1, but this is node 3'),
  });
  await cluster.client.put('key', 'value');
});
