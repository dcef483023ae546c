import { Client, type ClientOptions, connect } from '@dle/client';
import { checkClientOptions, credentialsIn, refuseCluster } from '@dle/client/internal';
import { checkOptions, type OptionNames, systemClock } from '@dle/common';
import { KeepAlive } from '@dle/common/internal';
import { DIRECTORY_ADDRESS } from '@dle/net/internal';
import { waitForLock } from '@dle/storage/internal';
import { DirectoryNode, LOCK_MS } from './directory-node.js';
import { parsePlace } from './place.js';

/** Options of `open`: those of `connect`, without the endpoints. */
export type OpenOptions = Omit<ClientOptions, 'endpoints'>;

const OPTIONS: OptionNames<OpenOptions> = {
  requestTimeoutMs: true,
  token: true,
  tls: true,
  logger: true,
};

/**
 * Returns a client of the database in a directory, or of the cluster `dle://host,host:port,…`. Any
 * number of processes and threads can open one directory. By default, the token and the
 * certificates come from the variables that the command `dle` reads.
 *
 * @throws DleError `DLE_INVALID_ARGUMENT`; `DLE_TIMEOUT`: no node has answered; and for a directory
 *   the errors of `createNode`
 */
export async function open(place: string | URL, options?: OpenOptions): Promise<Client> {
  checkOptions(options, OPTIONS, 'open');
  const found = parsePlace(place);
  const fromVariables = credentialsIn(process.env);
  const { token = fromVariables.token, tls = fromVariables.tls } = options ?? {};
  if ('endpoints' in found) return connect({ ...options, token, tls, ...found });
  const client = await clientOfDirectory(found.directory, { ...options, token });
  try {
    const { members } = await client.status();
    refuseCluster(
      found.directory,
      members.map(({ address }) => address),
    );
    return client;
  } catch (thrown) {
    await client.close();
    throw thrown;
  }
}

/** Returns a client of the node in `directory`, and starts that node unless it runs. */
async function clientOfDirectory(directory: string, options: OpenOptions): Promise<Client> {
  const all = { ...options, endpoints: DIRECTORY_ADDRESS };
  const node = await DirectoryNode.in(directory, checkClientOptions(all).logger);
  const keepAlive = new KeepAlive();
  try {
    await keepAlive.hold(waitForLock(() => node.elect(), systemClock, LOCK_MS));
  } finally {
    keepAlive.close();
  }
  return new Client({ sockets: node, local: node }, all);
}
