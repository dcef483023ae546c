import { mkdtempSync, readFileSync, rmdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, type TestContext, vi } from 'vitest';
import { Certificates, ProcessCluster } from '../../src/testing/index.js';
import { STEADY_ELECTION_MS } from '../support/eventually.js';
import { createCgroup, NO_CGROUP } from './cgroups.js';

/** A small write may take this long on a machine that the load and other tests keep busy. */
export const LONG_WAIT_MS = 90_000;

export interface SmallNodesOptions {
  readonly mib: number;
  readonly hasTls: boolean;
  /** Stores the data that the tests need. */
  fill(nodes: SmallNodes): Promise<void>;
}

/** Three nodes, each in a cgroup of its own. */
export class SmallNodes {
  readonly #folder = mkdtempSync(join(tmpdir(), 'dle-small-'));
  readonly #cgroups: string[] = [];
  #cluster: ProcessCluster | undefined;
  /** The certificate of the authority, if the nodes have TLS. */
  ca: string | undefined;

  get cluster(): ProcessCluster {
    return this.#cluster!;
  }

  async start(test: TestContext, { mib, hasTls, fill }: SmallNodesOptions): Promise<void> {
    while (this.#cgroups.length < 3) this.#cgroups.push(createCgroup(mib) ?? test.skip(NO_CGROUP));
    // The fourth word is the id of the node.
    const enter = 'echo $$ > "$(echo $0 | cut -d, -f$4)/cgroup.procs" && exec "$@"';
    const flags = hasTls ? this.#tls() : [];
    this.#cluster = await ProcessCluster.create({
      redis: true,
      http: true,
      flags,
      credentials: this.ca === undefined ? {} : { tls: { ca: this.ca } },
      launcher: ['sh', '-c', enter, this.#cgroups.join()],
    });
    vi.stubEnv('DLE_ELECTION_TIMEOUT_MS', `${STEADY_ELECTION_MS}`);
    this.cluster.startAll();
    vi.unstubAllEnvs();
    await this.cluster.converged(LONG_WAIT_MS);
    await fill(this);
    await this.cluster.converged(LONG_WAIT_MS);
  }

  async idOf(role: 'leader' | 'follower'): Promise<number> {
    const leader = await this.cluster.leader(LONG_WAIT_MS);
    return role === 'leader' ? leader : (leader % 3) + 1;
  }

  expectAllRunning(): void {
    const ended = this.cluster.servers.filter(({ running }) => !running);
    expect(ended.map(({ options }) => options.id)).toEqual([]);
  }

  async stop(): Promise<void> {
    await this.#cluster?.destroy();
    for (const cgroup of this.#cgroups) rmdirSync(cgroup);
    rmSync(this.#folder, { recursive: true });
  }

  #tls(): string[] {
    const certificates = new Certificates(this.#folder);
    certificates.authority();
    certificates.make('node');
    this.ca = readFileSync(certificates.path('ca.crt'), 'utf8');
    const files = Object.entries({ ca: 'ca.crt', cert: 'node.crt', key: 'node.key' });
    const flags = files.flatMap(([flag, name]) => [`--tls-${flag}`, certificates.path(name)]);
    return ['--tls', 'required', ...flags];
  }
}

/**
 * Returns a function that runs a load, and checks that all nodes have survived it. The tests of a
 * suite share the nodes until one fails.
 */
export function onSmallNodes(
  options: SmallNodesOptions,
): (test: TestContext, load: (nodes: SmallNodes) => Promise<void>) => Promise<void> {
  let nodes: SmallNodes | undefined;
  const stop = async (): Promise<void> => {
    await nodes?.stop();
    nodes = undefined;
  };
  afterAll(stop);
  return async (test, load) => {
    try {
      if (nodes === undefined) {
        nodes = new SmallNodes();
        await nodes.start(test, options);
      }
      await load(nodes);
      await nodes.cluster.converged(LONG_WAIT_MS);
      nodes.expectAllRunning();
    } catch (thrown) {
      await stop();
      throw thrown;
    }
  };
}
