import { isIP } from 'node:net';
import { type ConnectionOptions, checkServerIdentity, type PeerCertificate } from 'node:tls';

/** Node gives this code to a certificate for another name. */
const OTHER_NAME = 'ERR_TLS_CERT_ALTNAME_INVALID';
const NO_AUTHORITY = /^(?:DEPTH_ZERO_SELF_SIGNED|SELF_SIGNED_CERT|UNABLE_TO_(?:GET_ISSUER|VERIFY))/;

/** How the certificate of a server is checked. */
export interface Trust {
  readonly host: string;
  readonly tls?: Pick<ConnectionOptions, 'ca' | 'cert' | 'key'> | undefined;
  /** The name that the certificate of the server must have. Default: the host. */
  readonly tlsName?: string | undefined;
  /**
   * The flag that errors suggest for the CA certificates. Default: `--source-ca` or `--target-ca`.
   */
  readonly caFlag?: string;
}

/**
 * Returns the TLS options for a server. `tlsName` can differ from the host, as it does through a
 * tunnel.
 */
export function tlsOptionsOf({ host, tls, tlsName = host }: Trust): ConnectionOptions {
  const check = (_host: string, certificate: PeerCertificate): Error | undefined => {
    // If the user has passed this very certificate as the CA, it is accepted whatever names it has.
    const isGiven = `${tls?.ca}`.replaceAll(/\s/g, '').includes(certificate.raw.toString('base64'));
    // Compare the common name here. Node does so only if it is a valid DNS name, which "Redis
    // server" is not.
    const isNamed = certificate.subjectaltname === undefined && certificate.subject?.CN === tlsName;
    return isGiven || isNamed ? undefined : checkServerIdentity(tlsName, certificate);
  };
  return {
    ...tls,
    ...(isIP(tlsName) === 0 && { servername: tlsName }),
    checkServerIdentity: check,
  };
}

/** Says why the certificate of a server is refused and what to do. Undefined for another error. */
export function explainCertificate(
  error: NodeJS.ErrnoException & { readonly cert?: PeerCertificate },
  side: string,
  { host, tlsName = host, caFlag = `--${side}-ca` }: Trust,
): string | undefined {
  if (NO_AUTHORITY.test(`${error.code}`)) {
    return `its certificate is not trusted (${error.message}): give its CA certificates with ${caFlag}`;
  }
  if (error.code !== OTHER_NAME) return undefined;
  const names = error.cert?.subjectaltname?.replaceAll(/DNS:|IP Address:/g, '');
  return (
    `its certificate is for ${names ?? error.cert?.subject?.CN}, and not for ${tlsName}: ` +
    `if this is the right server, give that name with --${side}-name`
  );
}
