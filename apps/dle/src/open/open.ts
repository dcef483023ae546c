import { type Client, type ClientOptions, connect } from '@dle/client';
import { credentialsIn } from '@dle/client/internal';
import { checkOptions, type OptionNames } from '@dle/common';
import { clientOf, directoryOptions } from './directory-client.js';
import { nodeOf } from './directory-nodes.js';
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
  const all = directoryOptions({ ...options, token });
  return clientOf(await nodeOf(found.directory, 'application', all.logger), all);
}
