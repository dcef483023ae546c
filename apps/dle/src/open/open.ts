import type { Client, ClientOptions } from '@dle/client';
import { connectWith, credentialsIn } from '@dle/client/internal';
import { checkOptions, DleError, type OptionNames } from '@dle/common';
import { clientOf, directoryOptions } from './directory-client.js';
import { nodeOf } from './directory-nodes.js';
import { parsePlace } from './place.js';

/** Options of `open`: those of `connect` without the endpoints, and `readOnly`. */
export type OpenOptions = Omit<ClientOptions, 'endpoints'> & {
  /**
   * Refuses all writes with `DLE_READ_ONLY`. A directory then needs no node and no right to write.
   * Default `false`.
   */
  readonly readOnly?: boolean | undefined;
};

const OPTIONS: OptionNames<OpenOptions> = {
  requestTimeoutMs: true,
  token: true,
  tls: true,
  logger: true,
  readOnly: true,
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
  const {
    token = fromVariables.token,
    tls = fromVariables.tls,
    readOnly = false,
    ...rest
  } = options ?? {};
  if (typeof readOnly !== 'boolean')
    throw new DleError('DLE_INVALID_ARGUMENT', 'open: readOnly must be true or false');
  if ('endpoints' in found)
    return connectWith({ isReadOnly: readOnly }, { ...rest, token, tls, ...found });
  const all = directoryOptions({ ...rest, token });
  const use = readOnly ? 'readOnly' : 'application';
  return clientOf(await nodeOf(found.directory, use, all.logger), all);
}
