import type { X509Certificate } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { type Clock, DleError, type Logger } from '@dle/common';
import { FaultLog } from '@dle/common/internal';
import {
  type Hello,
  type NodeTlsMaterial,
  nodeSockets,
  type PeerCertificate,
  type PeerTls,
  parseAddress,
  type Sockets,
} from '@dle/net';
import { certificateProblem, chainOf, mismatchOf, TlsSockets, textIn } from '@dle/net/internal';
import {
  CLIENT_PURPOSE,
  certificateDefect,
  checkKey,
  invalid,
  readCertificates,
  SERVER_PURPOSE,
} from './certificates.js';
import { isDoubtful, isSignedBy, isTrusted } from './trust.js';

/** The form of a valid administrator token. It must also be usable in an HTTP header. */
export const TOKEN_PATTERN: RegExp = /^\S{16,256}$/;

export type TlsMode = 'off' | 'optional' | 'required';

/** Files and settings for TLS and the tokens of administrators. */
export interface CredentialOptions {
  readonly tls: TlsMode;
  readonly tlsCert: string | undefined;
  readonly tlsKey: string | undefined;
  readonly tlsCa: string | undefined;
  readonly tlsClientCa: string | undefined;
  readonly adminToken: string | undefined;
  readonly adminTokenFile: string | undefined;
}

/** Where others reach this node, and where it reaches the other members. */
interface NodeAddress {
  readonly host: string;
  readonly advertise?: string | undefined;
  readonly peers: readonly { readonly address: string }[];
}

/** What another thread needs to connect to members. */
export interface MemberTls {
  readonly material: NodeTlsMaterial;
  /** Whether to connect without TLS to members that do not have it. */
  readonly isOptional: boolean;
}

/** The current content of the files. */
interface Material {
  readonly tls: NodeTlsMaterial | undefined;
  /** Authorities that sign the certificates of members. */
  readonly memberAuthorities: readonly X509Certificate[];
  readonly clientAuthorities: readonly X509Certificate[] | undefined;
  /** Why other nodes will refuse the certificate of this node. */
  readonly problem: string | undefined;
  /** When the certificate of this node expires, in milliseconds since 1970. */
  readonly expiresAt: number | undefined;
  readonly tokens: readonly string[];
}

/**
 * How often the files are read, in milliseconds. A file watcher would miss changes, because
 * orchestrators replace a link above the file. The interval is shorter than the minute after which
 * `FaultLog` considers an error as over.
 */
const RELOAD_MS = 45_000;
/** How many different warnings about invalid certificates are logged. */
const MAX_WARNINGS = 100;
const SUBJECT = 'the certificates and tokens';
const OWN = 'the certificate of this node';

/**
 * The certificates and tokens of a node. They are read again while the node runs. If the new files
 * are invalid, the old content stays in use.
 */
export class Credentials {
  /** Undefined if connections are not encrypted. */
  readonly sockets: Sockets | undefined;
  readonly #tls: TlsSockets | undefined;
  readonly #options: CredentialOptions & NodeAddress;
  readonly #clock: Clock;
  readonly #logger: Logger;
  readonly #faults: FaultLog;
  readonly #changed: (tokens: readonly string[]) => void;
  readonly #warnings = new Set<string>();
  #material: Material;
  #forMembers: MemberTls | undefined;
  #cancelTimer: () => void = () => {};
  #isClosed = false;

  /**
   * Reads all files. `changed` is called with the tokens of administrators at first and after each
   * change.
   *
   * @throws DleError `DLE_INVALID_ARGUMENT` if a file cannot be read or the files do not match
   */
  static async load(
    components: { readonly clock: Clock; readonly logger: Logger },
    options: CredentialOptions & NodeAddress,
    changed: (tokens: readonly string[]) => void,
  ): Promise<Credentials> {
    return new Credentials(components, options, await read(options), changed);
  }

  private constructor(
    { clock, logger }: { readonly clock: Clock; readonly logger: Logger },
    options: CredentialOptions & NodeAddress,
    material: Material,
    changed: (tokens: readonly string[]) => void,
  ) {
    this.#clock = clock;
    this.#logger = logger;
    this.#faults = new FaultLog({ clock, logger });
    this.#options = options;
    this.#material = material;
    this.#changed = changed;
    if (material.tls !== undefined) {
      this.#tls = new TlsSockets(
        material.tls,
        options.tls === 'optional' ? nodeSockets : undefined,
      );
    }
    this.sockets = this.#tls;
    this.#forMembers = memberTlsOf(material, options);
    changed(material.tokens);
    this.#checkOwnCertificate();
    if (this.#hasFiles) this.#schedule();
  }

  /** When the certificate of this node expires, in milliseconds since 1970. */
  get expiresAt(): number | undefined {
    return this.#material.expiresAt;
  }

  /**
   * The TLS settings for connections to members. It is the same object until the files change, and
   * undefined if connections are not encrypted.
   */
  get forMembers(): MemberTls | undefined {
    return this.#forMembers;
  }

  /** The token that this node uses when it is a client of other nodes. */
  get token(): string | undefined {
    return this.#material.tokens[0];
  }

  /** Reads the files again. Never rejects. */
  async reload(): Promise<void> {
    if (!this.#hasFiles) return;
    try {
      const material = await read(this.#options);
      if (this.#isClosed) return;
      const hasChanged = !isSame(material, this.#material);
      if (hasChanged && material.tls !== undefined) this.#tls?.update(material.tls);
      this.#material = material;
      if (hasChanged) {
        this.#forMembers = memberTlsOf(material, this.#options);
        this.#changed(material.tokens);
        const { expiresAt } = material;
        const until = expiresAt === undefined ? {} : { until: new Date(expiresAt).toISOString() };
        this.#logger.info(until, `${SUBJECT} have changed and are in use`);
      }
      this.#checkOwnCertificate();
      this.#faults.end(SUBJECT);
    } catch (thrown) {
      const error = DleError.from(thrown);
      this.#faults.report(SUBJECT, `the old ones stay in use: ${error.message}`, error);
    }
  }

  /**
   * Checks the certificate of an incoming connection. `host` is the host of the member that
   * connects, if this node knows it.
   *
   * @throws DleError `DLE_HELLO_REFUSED`
   */
  checkPeer(
    hello: Pick<Hello, 'role' | 'node'>,
    peer: PeerTls | undefined,
    host: string | undefined,
  ): void {
    const { tls } = this.#options;
    if (tls === 'off' || (tls === 'optional' && peer === undefined)) return;
    try {
      this.#check(hello, peer, host);
    } catch (thrown) {
      if (tls === 'required') throw thrown;
      // In the mode `optional`, the connection would be accepted without a certificate as well.
      const { role, node } = hello;
      const which = role === 'member' && node !== undefined ? `node ${node}` : `a ${role}`;
      this.#warnOnce(`${which} will be refused once TLS is required: ${(thrown as Error).message}`);
    }
  }

  #check({ role }: Pick<Hello, 'role'>, peer: PeerTls | undefined, host: string | undefined): void {
    if (peer === undefined) throw refused('this node accepts only connections with TLS');
    const { memberAuthorities, clientAuthorities } = this.#material;
    const { certificate, problem } = peer;
    if (certificate === undefined) {
      if (role === 'client' && clientAuthorities === undefined) return;
      throw refused(`this node requires a certificate from each ${role}`);
    }
    const isMember = role === 'member';
    const authorities = isMember ? memberAuthorities : (clientAuthorities ?? memberAuthorities);
    const isFor = (purpose: string): boolean => isTrusted(certificate, authorities, purpose);
    if (problem !== undefined) {
      const purposes = isMember ? [SERVER_PURPOSE] : [CLIENT_PURPOSE];
      // If clients need no certificate, a client may also present a server certificate, such as
      // that of a member.
      if (!isMember && clientAuthorities === undefined) purposes.push(SERVER_PURPOSE);
      if (!isDoubtful(problem) || !purposes.some(isFor)) {
        throw refused(`the certificate ${certificateProblem(problem)}`);
      }
    }
    if (isMember) {
      checkMember(certificate, memberAuthorities, host);
      if (host === undefined && problem !== undefined && !isFor(CLIENT_PURPOSE)) {
        this.#checkStranger(certificate);
      }
    } else if (clientAuthorities !== undefined && !isSignedBy(certificate, clientAuthorities)) {
      throw refused('the certificate is not signed by an authority for clients');
    }
  }

  /**
   * Checks the server certificate of a member that this node does not know yet. Anyone can get such
   * a certificate from a public authority, so it must be valid for one of the hosts in this node's
   * settings.
   */
  #checkStranger(certificate: PeerCertificate): void {
    const { host, advertise, peers } = this.#options;
    const addresses = [...peers.map(({ address }) => address), ...(advertise ? [advertise] : [])];
    const hosts = [host, ...addresses.map((address) => parseAddress(address).host)];
    if (hosts.some((known) => mismatchOf(known, certificate) === undefined)) return;
    throw refused(
      'the certificate is only for servers, and for none that this node knows: name the member in ' +
        'its peers, or use a certificate for servers and clients',
    );
  }

  close(): void {
    this.#isClosed = true;
    this.#cancelTimer();
    this.#faults.clear();
  }

  get #hasFiles(): boolean {
    const { tls, adminTokenFile } = this.#options;
    return tls !== 'off' || adminTokenFile !== undefined;
  }

  /**
   * Logs why other nodes will refuse this node's certificate. Otherwise only their logs would show
   * that.
   */
  #checkOwnCertificate(): void {
    const { problem } = this.#material;
    if (problem === undefined) this.#faults.end(OWN);
    else this.#faults.report(OWN, `others refuse ${OWN}: it ${problem}`);
  }

  #warnOnce(message: string): void {
    if (this.#warnings.has(message) || this.#warnings.size >= MAX_WARNINGS) return;
    this.#warnings.add(message);
    this.#logger.warn({}, message);
  }

  #schedule(): void {
    this.#cancelTimer = this.#clock.setTimer(() => {
      void this.reload().then(() => {
        if (!this.#isClosed) this.#schedule();
      });
    }, RELOAD_MS);
  }
}

function memberTlsOf(
  { tls: material }: Material,
  { tls }: CredentialOptions,
): MemberTls | undefined {
  return material && { material, isOptional: tls === 'optional' };
}

function checkMember(
  certificate: PeerCertificate,
  authorities: readonly X509Certificate[],
  host: string | undefined,
): void {
  const { ext_key_usage: purposes } = certificate;
  const isForServers = purposes === undefined || purposes.includes(SERVER_PURPOSE);
  if (!isForServers || !isSignedBy(certificate, authorities)) {
    throw refused('the certificate does not belong to a member');
  }
  const mismatch = host === undefined ? undefined : mismatchOf(host, certificate);
  if (mismatch !== undefined) {
    throw refused(`the certificate does not belong to the member at ${host}: it ${mismatch}`);
  }
}

async function read(options: CredentialOptions & NodeAddress): Promise<Material> {
  const { tls, adminToken, adminTokenFile } = options;
  const lines = adminTokenFile === undefined ? '' : await textOf('adminTokenFile', adminTokenFile);
  const tokens = [adminToken ?? '', ...lines.split(/\r\n?|\n/)]
    .map((token) => token.trim())
    .filter((token) => token !== '');
  if (adminTokenFile !== undefined && tokens.length === 0) {
    throw invalid(`${adminTokenFile} has no token`);
  }
  if (tokens.some((token) => !TOKEN_PATTERN.test(token))) {
    const what = 'each line must be a token of 16 to 256 characters without spaces';
    throw invalid(`${adminTokenFile}: ${what}`);
  }
  if (tls === 'off') {
    const none = { tls: undefined, clientAuthorities: undefined, expiresAt: undefined };
    return { ...none, memberAuthorities: [], problem: undefined, tokens };
  }
  const file = (name: 'tlsCert' | 'tlsKey' | 'tlsCa'): Promise<string> => {
    const path = options[name];
    if (path !== undefined) return textOf(name, path);
    const message = `TLS needs the options tlsCert, tlsKey and tlsCa: ${name} is missing`;
    throw new DleError('DLE_INVALID_ARGUMENT', message);
  };
  const [cert, key, ca] = await Promise.all([file('tlsCert'), file('tlsKey'), file('tlsCa')]);
  const { tlsClientCa, host, advertise } = options;
  const chain = chainOf(readCertificates('tlsCert', cert), key);
  const own = chain[0]!;
  checkKey(own, key);
  const memberAuthorities = readCertificates('tlsCa', ca);
  const clientAuthorities =
    tlsClientCa === undefined
      ? undefined
      : readCertificates('tlsClientCa', await textOf('tlsClientCa', tlsClientCa));
  const where = advertise === undefined ? host : parseAddress(advertise).host;
  return {
    tls: {
      cert: chain.join(''),
      key,
      ca: memberAuthorities.map(String),
      clientCa: clientAuthorities?.map(String),
    },
    memberAuthorities,
    clientAuthorities,
    expiresAt: Date.parse(own.validTo),
    problem: certificateDefect(chain, memberAuthorities, where),
    tokens,
  };
}

async function textOf(option: string, path: string): Promise<string> {
  try {
    return textIn(await readFile(path));
  } catch (cause) {
    throw invalid(`${option}: ${(cause as Error).message}`, cause);
  }
}

function isSame(one: Material, other: Material): boolean {
  const textIn = ({ tls, tokens }: Material): string => JSON.stringify([tls, tokens]);
  return textIn(one) === textIn(other);
}

function refused(message: string): DleError {
  return new DleError('DLE_HELLO_REFUSED', message);
}
