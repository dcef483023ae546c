import { Client, type ClientOptions } from '@dle/client';
import { checkClientOptions, refuseCluster } from '@dle/client/internal';
import { isDleError } from '@dle/common';
import { DIRECTORY_ADDRESS } from '@dle/net/internal';
import type { ThreadNode } from './directory-nodes.js';

/**
 * Returns the options for the client of a directory. It checks them, so that a wrong one creates no
 * directory.
 */
export function directoryOptions(options: Omit<ClientOptions, 'endpoints'>): ClientOptions {
  const all = { ...options, endpoints: DIRECTORY_ADDRESS };
  checkClientOptions(all);
  return all;
}

/**
 * Returns a client that has reached `node`, which it starts unless it runs, and closes. A read-only
 * client has opened the files instead.
 */
export async function clientOf(node: ThreadNode, options: ClientOptions): Promise<Client> {
  const { isReadOnly } = node.files;
  const client = new Client({ sockets: node, local: node, isReadOnly }, options);
  try {
    if (isReadOnly) return await node.files.open().then(() => client);
    await node.open();
    const { members } = await client.status();
    refuseCluster(
      node.directory,
      members.map(({ address }) => address),
    );
    return client;
  } catch (thrown) {
    const obstacle = isDleError(thrown, 'DLE_TIMEOUT') ? node.obstacle : undefined;
    await client.close();
    throw obstacle ?? thrown;
  }
}
