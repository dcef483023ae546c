import { isIP } from 'node:net';
import { type ConnectionOptions, checkServerIdentity, type PeerCertificate } from 'node:tls';

/** Node gives this code to a certificate for another name. */
const OTHER_NAME = 'ERR_TLS_CERT_ALTNAME_INVALID';
const NO_AUTHORITY = /^(?:DEPTH_ZERO_SELF_SIGNED|SELF_SIGNED_CERT|UNABLE_TO_(?:GET_ISSUER|VERIFY))/;

/** How the certificate of a server is checked. */
export interface Trust {
  readonly host: string;
  readonly tls?: Pick<ConnectionOptions, 'ca' | 'cert' | 'key'> | undefined;
  /** The name that its certificate must have. Default: the host. */
  readonly tlsName?: string | undefined;
  /** The option for its CA, if that is not the one of its side. */
  readonly caFlag?: string;
}

/** Returns the options of TLS. A tunnel has another address than the name in the certificate. */
export function tlsOptionsOf({ host, tls, tlsName = host }: Trust): ConnectionOptions {
  const check = (_host: string, certificate: PeerCertificate): Error | undefined => {
    // A certificate that the user has given identifies its server, whatever names it has.
    const isGiven = `${tls?.ca}`.replaceAll(/\s/g, '').includes(certificate.raw.toString('base64'));
    // Node compares only a common name that is valid in DNS, which "Redis server" is not.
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
