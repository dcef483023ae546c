import { createHash } from 'node:crypto';
import type { Client } from '@dle/client';
import { isDleError } from '@dle/common';
import type { ProcessCluster } from '../../src/testing/index.js';

/** Returns the number of keys in the store of node `id`, and a digest of all records. */
export async function contentOf(cluster: ProcessCluster, id: number): Promise<string> {
  await using client = cluster.client([cluster.server(id).address]);
  return await contentAt(client);
}

/** Like `contentOf`, for the only node that `client` knows. */
export async function contentAt(client: Client): Promise<string> {
  const pairs: string[] = [];
  for await (const { key, value } of client.dump({ level: 'stale' })) {
    pairs.push(`${Buffer.from(key).toString('hex')}=${Buffer.from(value).toString('hex')}`);
  }
  const digest = createHash('sha256').update(pairs.sort().join('\n')).digest('hex');
  return `${pairs.length} keys, ${digest}`;
}

/** Puts `count` keys with values of `bytes` bytes, 200 at a time. */
export async function fill(
  client: Client,
  count: number,
  { from = 0, bytes = 5_000 }: { readonly from?: number; readonly bytes?: number } = {},
): Promise<void> {
  for (let at = from; at < from + count; at += 200) {
    const keys = Array.from({ length: Math.min(200, from + count - at) }, (_, i) => at + i);
    await Promise.all(keys.map((key) => put(client, `key ${key}`, `${key} `.padEnd(bytes, 'x'))));
  }
}

/** Retries the put if its outcome is unknown after a change of leader. */
export async function put(client: Client, key: string, value: string): Promise<void> {
  for (;;) {
    try {
      await client.put(key, value);
      return;
    } catch (thrown) {
      if (!isDleError(thrown, 'DLE_OUTCOME_UNKNOWN')) throw thrown;
    }
  }
}
