import { DleError } from '@dle/common';
import { formatAddress } from './address.js';

/**
 * Explains to the user why a server cannot listen at `host` and `port`. The error is retryable if
 * it is transient: at the start of a machine, an address or a name may not exist yet.
 */
export function listenError(
  error: Error & { readonly code?: string },
  host: string,
  port: number,
): DleError {
  const address = formatAddress({ host, port });
  switch (error.code) {
    case 'EADDRINUSE':
      return new DleError(
        'DLE_ADDRESS_IN_USE',
        `another process listens on ${address} already: stop it, or choose another port`,
        { cause: error, retryable: true },
      );
    case 'EADDRNOTAVAIL':
    case 'ENOTFOUND':
      return new DleError(
        'DLE_INVALID_ARGUMENT',
        `'${host}' is not an address of this machine: listen on one that is, such as 127.0.0.1`,
        { cause: error, retryable: true },
      );
    case 'EAI_AGAIN':
      return new DleError(
        'DLE_INVALID_ARGUMENT',
        `the DNS lookup of '${host}' failed: retry, or listen on an IP address`,
        { cause: error, retryable: true },
      );
    case 'EACCES':
      return new DleError(
        'DLE_INVALID_ARGUMENT',
        `this user may not listen on ${address}: choose a port from 1024 on, or run as another user`,
        { cause: error },
      );
    default:
      return DleError.from(error);
  }
}
