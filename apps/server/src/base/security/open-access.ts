import { DleError } from '@dle/common';
import { formatAddress, parseAddress } from '@dle/net';
import { isLoopback } from '@dle/net/internal';
import type { CredentialOptions } from './credentials.js';

interface ListenOptions extends CredentialOptions {
  readonly host: string;
  readonly port: number;
  readonly http: string | undefined;
  readonly insecure: boolean;
}

/**
 * Refuses settings with which a port of the node would be open to other machines. Only the settings
 * count: a node learns late of the tokens that its cluster stores, and they can be turned off.
 *
 * @throws DleError `DLE_INVALID_ARGUMENT`
 */
export function refuseOpenAccess(options: ListenOptions): void {
  const { host, port, http, tls, adminToken, adminTokenFile, insecure } = options;
  const addresses = [{ host, port }, ...(http === undefined ? [] : [parseAddress(http)])];
  const open = addresses.find((address) => !isLoopback(address.host));
  const lacking = [
    ...(tls === 'required' ? [] : ['tls to required, with certificates (tlsCert)']),
    ...((adminToken ?? adminTokenFile) ? [] : ['a token of an administrator (adminTokenFile)']),
  ];
  if (insecure || open === undefined || lacking.length === 0) return;
  const message =
    `every client that reaches ${formatAddress(open)} could read and change all data: set ` +
    `${lacking.join(' and ')}, listen on 127.0.0.1, or set insecure if the network is protected`;
  throw new DleError('DLE_INVALID_ARGUMENT', message);
}
