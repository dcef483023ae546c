import { isIP } from 'node:net';
import { formatAddress, parseAddress } from '@dle/net';
import { canonicalHost, isLoopback, isWildcard } from '@dle/net/internal';
import { type Channel, farEndOf, type Origin, PAGE_HEADER, targetOf } from '../channel.js';

/** Where a member serves its console. */
export interface ConsoleAddress {
  /** `host:port` at which others reach the member. */
  readonly address: string;
  /** `host:port` at which it listens for HTTP, if it does. */
  readonly http: string | undefined;
}

export interface ConsoleOriginsOptions {
  readonly own: ConsoleAddress;
  /** The other members, also those that have failed. */
  readonly others: () => readonly ConsoleAddress[];
  /** The setting `httpNames`. */
  readonly names: readonly string[];
}

/**
 * Decides which web pages may use the console, so that foreign pages cannot read or change keys.
 */
export class ConsoleOrigins {
  readonly #options: ConsoleOriginsOptions;
  readonly #names: ReadonlySet<string>;

  constructor(options: ConsoleOriginsOptions) {
    this.#options = options;
    const { own, names } = options;
    const hosts = [own.address, own.http ?? own.address].map((one) => parseAddress(one).host);
    this.#names = new Set(['localhost', ...hosts, ...names].map(canonicalHost));
  }

  /**
   * Returns the origins (`http://host:port`) to which the requesting page may fail over if its node
   * fails. A page that was opened through a tunnel or a proxy gets none, because it must keep using
   * that route.
   */
  others(request: Channel): string[] {
    const page = farEndOf(request);
    if (page === undefined || page.isSecure !== request.isEncrypted) return [];
    const { own, others } = this.#options;
    const isDirect = [own, ...others()].some((one) => isSame(originFor(page, one), page));
    if (!isDirect) return [];
    return others()
      .flatMap((other) => originFor(page, other) ?? [])
      .filter(({ host }) => isLoopback(host) === isLoopback(page.host))
      .map(formatOrigin)
      .filter((origin) => origin !== undefined);
  }

  /**
   * Returns why the node refuses the name in `Host`, if it does. This stops DNS rebinding: a
   * foreign page can point its own name at this node, but it cannot use a name of this node.
   */
  nameRefusal(request: Channel): string | undefined {
    const target = targetOf(request);
    return target === undefined ? 'the header Host is invalid' : this.#unknownName(target);
  }

  /** Returns why the page that has sent the request may not read or change data. */
  pageRefusal(request: Channel): string | undefined {
    const { origin, [PAGE_HEADER]: named } = request.headers;
    if (origin === undefined) return undefined;
    const page = farEndOf(request);
    const refusal = `pages of ${origin} may not use this console`;
    if (page === undefined) return refusal;
    if (isSame(page, targetOf(request))) return undefined;
    // The page has sent the request to its own origin, which is therefore a proxy in front of this
    // node.
    if (named === origin) return this.#unknownName(page);
    const isMember = this.#options.others().some((one) => isSame(originFor(page, one), page));
    const staysOnMachine = !isLoopback(page.host) || isLoopback(targetOf(request)?.host ?? '');
    const isTrusted = isMember && staysOnMachine && page.isSecure === request.isEncrypted;
    return isTrusted ? undefined : refusal;
  }

  #unknownName({ host }: Origin): string | undefined {
    if (isIP(host) !== 0 || this.#names.has(host)) return undefined;
    return `this node has no name ${host}: add it to --http-names, or open the console at the IP address of the node`;
  }
}

/** Returns the origin at which the browser that shows `page` can reach a console, if it can. */
function originFor(page: Origin, { address, http }: ConsoleAddress): Origin | undefined {
  if (http === undefined) return undefined;
  const { isSecure } = page;
  const { host, port } = parseAddress(http);
  const member = parseAddress(address).host;
  const published = isWildcard(host) ? member : host;
  if (!isLoopback(published)) return { isSecure, host: canonicalHost(published), port };
  // The console listens on loopback, so only a browser on its machine can reach it, under the same
  // name as the page.
  const isHere = isLoopback(member) && isLoopback(page.host);
  return isHere ? { isSecure, host: page.host, port } : undefined;
}

function isSame(one: Origin | undefined, other: Origin | undefined): boolean {
  if (one === undefined || other === undefined) return false;
  return one.isSecure === other.isSecure && one.host === other.host && one.port === other.port;
}

/** Returns the origin as a browser writes it. Undefined if a browser cannot open it. */
function formatOrigin(origin: Origin): string | undefined {
  const url = `${origin.isSecure ? 'https' : 'http'}://${formatAddress(origin)}`;
  return URL.canParse(url) ? new URL(url).origin : undefined;
}
