import { isIP } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { DleError } from '@dle/common';
import { Connection, type Server } from './connection.js';
import { checkServer, type Facts, factsOf, hasKeys, refusal, SourceChanged } from './survey.js';

const LOOK_MS = 100;
const SEARCH_MS = 250;
/**
 * The timeout for asking one server, so that one that hangs does not delay the search among the
 * others.
 */
const PROBE_MS = 3_000;
const REPLICA = /^ip=([^,]+),port=(\d+),.*\blag=(\d+)/;

export interface GroupOptions {
  readonly timeoutMs: number;
  readonly patienceMs: number;
  readonly finish: AbortSignal;
  readonly abort: AbortSignal;
  readonly say: (text: string) => void;
}

interface Member {
  readonly server: Server;
  readonly facts: Facts;
}

/**
 * The replication group of a source: its master and replicas. It finds the new master after a
 * failover.
 */
export class SourceGroup {
  /** The server to follow. */
  server: Server;
  readonly #named: Server;
  readonly #options: GroupOptions;
  /** All addresses that members have named, also those of members that are gone. */
  readonly #known = new Map<string, Server>();
  /**
   * The replication ids that the group has had. They distinguish a member from an unrelated server
   * at the same address.
   */
  readonly #histories = new Set<string>();
  /** The facts of the last `check` that has passed. */
  #last: Facts = new Map();
  /**
   * Whether the source was ever a master. If not, the user has chosen a replica on purpose, to
   * spare its master.
   */
  #wasMaster = false;
  #isMasterOutOfReach = false;
  readonly #closed = new AbortController();
  #watcher: Connection | undefined;

  constructor(server: Server, options: GroupOptions) {
    this.server = server;
    this.#named = server;
    this.#options = options;
    this.#known.set(addressOf(server), server);
  }

  /**
   * Checks the current facts of `server`. @throws SourceChanged if it should not be followed any
   * further
   */
  check(source: Connection, facts: Facts): void {
    this.#learn(facts);
    checkServer(source, facts);
    this.#last = facts;
    if (isMaster(facts)) this.#isMasterOutOfReach = false;
    else if (this.#wasMaster && !this.#isMasterOutOfReach) {
      throw new SourceChanged(`${source.name} has become a replica`);
    }
  }

  /**
   * Polls the facts of `server` ten times a second, and passes them to `see`. It has its own
   * connection, so it also works while the copy waits for the target.
   */
  async watch(see: (facts: Facts, source: Connection) => Promise<void>): Promise<void> {
    const { signal } = this.#closed;
    while (!signal.aborted) {
      const { server } = this;
      const source = new Connection('source', server, this.#options.timeoutMs);
      this.#watcher = source;
      try {
        for (await source.open(); ; await sleep(LOOK_MS, undefined, { signal })) {
          const facts = await stateOf(source);
          if (server !== this.server) break;
          this.#learn(facts);
          await see(facts, source);
        }
      } catch {
        // Ignore the error. The connections that copy get it too, and report it.
        await sleep(SEARCH_MS, undefined, { signal }).catch(() => {});
      }
      source.close();
    }
  }

  close(): void {
    this.#closed.abort();
    this.#watcher?.close();
  }

  /**
   * After the loss of the source, sets `server` to a member that has the current keys.
   *
   * @throws DleError if there is none in time
   */
  async find(loss: DleError): Promise<void> {
    const giveUpAt = performance.now() + this.#options.patienceMs;
    for (let hasSaid = false; ; await this.#pause()) {
      const found = await this.#choose();
      const isLate = performance.now() > giveUpAt;
      if (found === undefined) {
        if (isLate) throw new DleError(loss.code, `${loss.message}; no server has taken its place`);
        continue;
      }
      const { server, facts } = found;
      const isSame = facts.get('run_id') === this.#last.get('run_id');
      if (isSame || hasKeys(facts) || !hasKeys(this.#last)) {
        this.server = server;
        this.#isMasterOutOfReach = !isMaster(facts);
        return;
      }
      // Do not follow a source that has come back empty: the target may now have the only copy of
      // its keys.
      const text = `the source ${addressOf(server)} has come back empty, so the target keeps its keys`;
      if (isLate || this.#options.finish.aborted) throw refusal(text);
      if (!hasSaid) this.#options.say(`${text} until the source has some again`);
      hasSaid = true;
    }
  }

  /**
   * Waits until the group has only one master, and returns whether it had to wait. For some seconds
   * after a failover by Sentinel, the old master still calls itself one, and would look like a
   * source without writes.
   *
   * @throws DleError
   */
  async waitForOneMaster(source: Connection): Promise<boolean> {
    const giveUpAt = performance.now() + this.#options.patienceMs;
    for (let hasWaited = false; ; hasWaited = true) {
      const facts = await stateOf(source);
      this.check(source, facts);
      if (!isMaster(facts)) return hasWaited;
      const near = replicasIn(facts).filter(({ lagSeconds }) => lagSeconds <= 1);
      const accounted = new Set([this.server, ...near].map(addressOf));
      const others = [...this.#known.values()].filter((one) => !accounted.has(addressOf(one)));
      const rival = (await this.#probe(others)).find(
        (other) => isMaster(other.facts) && other.facts.get('run_id') !== facts.get('run_id'),
      );
      if (rival === undefined) return hasWaited;
      const both = `${source.name} and ${addressOf(rival.server)} are both masters of the same keys`;
      if (performance.now() > giveUpAt) throw refusal(`${both}: name the one that has the writers`);
      if (!hasWaited) this.#options.say(`${both}; waiting for the end of the failover`);
      await this.#pause();
    }
  }

  async #choose(): Promise<Member | undefined> {
    const [own] = await this.#probe([this.server]);
    const isAsBefore = own?.facts.get('master_replid') === this.#last.get('master_replid');
    if (own !== undefined && (!this.#wasMaster || (isAsBefore && isMaster(own.facts)))) return own;
    const others = await this.#probe([...this.#known.values()].filter((s) => s !== this.server));
    // Prefer the master with the most replicas: a replica that has taken over wins against a master
    // that has restarted.
    const members = own === undefined ? others : [...others, own];
    const [master] = members
      .filter(({ facts }) => isMaster(facts))
      .sort((one, other) => replicasIn(other.facts).length - replicasIn(one.facts).length);
    return master ?? own;
  }

  /** Returns those servers that answer, belong to the group, and have current keys. */
  async #probe(servers: readonly Server[]): Promise<Member[]> {
    const probes = servers.map(async (server): Promise<Member[]> => {
      const source = new Connection('source', server, Math.min(this.#options.timeoutMs, PROBE_MS));
      try {
        await source.open();
        const facts = await stateOf(source);
        const ids = [facts.get('master_replid'), facts.get('master_replid2')];
        const isTrusted = server === this.server || server === this.#named;
        if (!isTrusted && !ids.some((id) => this.#histories.has(id!))) return [];
        this.#learn(facts);
        checkServer(source, facts);
        return [{ server, facts }];
      } catch (thrown) {
        if (thrown instanceof DleError) return [];
        throw thrown;
      } finally {
        source.close();
      }
    });
    return (await Promise.all(probes)).flat();
  }

  #learn(facts: Facts): void {
    const history = facts.get('master_replid');
    if (history === undefined) return;
    this.#histories.add(history);
    this.#wasMaster ||= isMaster(facts);
    if (!this.#wasMaster) return;
    const named = isMaster(facts)
      ? replicasIn(facts)
      : [{ host: facts.get('master_host')!, port: Number(facts.get('master_port')) }];
    for (const { host, port } of named) {
      // A master lists its replicas by IP address, which certificates seldom have. So expect the
      // host name that the user gave.
      const { host: name, tlsName = isIP(host) && !isIP(name) ? name : undefined } = this.#named;
      const server = { ...this.#named, host, port, path: undefined, tlsName };
      if (!this.#known.has(addressOf(server))) this.#known.set(addressOf(server), server);
    }
  }

  async #pause(): Promise<void> {
    await sleep(SEARCH_MS);
    this.#options.abort.throwIfAborted();
  }
}

export function stateOf(source: Connection): Promise<Facts> {
  return factsOf(source, 'default');
}

export function isMaster(facts: Facts): boolean {
  return facts.get('role') === 'master';
}

/**
 * Returns the replicas that an `INFO` lists. It leaves out copiers, which announce no valid port.
 */
export function replicasIn(facts: Facts): { host: string; port: number; lagSeconds: number }[] {
  return [...facts].flatMap(([name, line]) => {
    const [, host, port, lag] = (/^slave\d+$/.test(name) && REPLICA.exec(line)) || [];
    return Number(port) > 0 ? [{ host: host!, port: Number(port), lagSeconds: Number(lag) }] : [];
  });
}

function addressOf({ host, port, path }: Pick<Server, 'host' | 'port' | 'path'>): string {
  return path ?? `${host}:${port}`;
}
