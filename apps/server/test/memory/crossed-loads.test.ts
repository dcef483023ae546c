import { mkdtempSync, readFileSync, rmdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { testSeeds } from '@dle/common/test-support';
import { Dice } from '@dle/common/testing';
import { afterAll, describe, expect, it, type TestContext, vi } from 'vitest';
import { Certificates, ProcessCluster } from '../../src/testing/index.js';
import { STEADY_ELECTION_MS } from '../support/eventually.js';
import { createCgroup, NO_CGROUP } from './cgroups.js';
import { LOADS, type Load, SIZES, startLoad, valueOfSize } from './crossed-load.js';

const LOAD_MS = 3_000;
/** A small write may take this long on a machine that the load and other tests keep busy. */
const LONG_WAIT_MS = 90_000;
/** The long tests run so many loads for each kind of cluster. The release tier runs all. */
const SAMPLE = 2;
/** Without a limit for garbage, these kill a node of 256 MiB. They are in each sample. */
const DEADLY = [
  '100,1,large replies,fast,redis,follower',
  '100,1,large replies,gone,native,leader',
  '4000,256,large requests,fast,redis,leader',
];

/** Three nodes, each in a cgroup of its own. */
class SmallNodes {
  readonly #folder = mkdtempSync(join(tmpdir(), 'dle-crossed-'));
  readonly #cgroups: string[] = [];
  cluster: ProcessCluster | undefined;
  ca: string | undefined;

  async start(test: TestContext, mib: number, hasTls: boolean): Promise<void> {
    while (this.#cgroups.length < 3) this.#cgroups.push(createCgroup(mib) ?? test.skip(NO_CGROUP));
    // The fourth word is the id of the node.
    const enter = 'echo $$ > "$(echo $0 | cut -d, -f$4)/cgroup.procs" && exec "$@"';
    vi.stubEnv('DLE_ELECTION_TIMEOUT_MS', `${STEADY_ELECTION_MS}`);
    const flags = hasTls ? this.#tls() : [];
    this.cluster = await ProcessCluster.create({
      redis: true,
      flags,
      credentials: this.ca === undefined ? {} : { tls: { ca: this.ca } },
      launcher: ['sh', '-c', enter, this.#cgroups.join()],
    });
    this.cluster.startAll();
    vi.unstubAllEnvs();
    await this.cluster.converged(LONG_WAIT_MS);
    await using client = this.cluster.client();
    for (const size of SIZES)
      await client.put(`${size}`, valueOfSize(size), { timeoutMs: LONG_WAIT_MS });
  }

  async stop(): Promise<void> {
    await this.cluster?.destroy();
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

/** Runs the load beside a small writer at the same node. */
async function serve({ cluster, ca }: SmallNodes, load: Load): Promise<void> {
  const leader = await cluster!.leader(LONG_WAIT_MS);
  const id = load.at === 'leader' ? leader : (leader % 3) + 1;
  const { address, options } = cluster!.server(id);
  await using writer = cluster!.client([address]);
  const write = () => writer.put('small', 'value', { exactlyOnce: true, timeoutMs: LONG_WAIT_MS });
  await write();
  const over = new AbortController();
  try {
    const port = load.port === 'redis' ? cluster!.redisPorts[id - 1]! : options.port;
    await startLoad(load, { port, ca }, over.signal);
    for (const end = performance.now() + LOAD_MS; performance.now() < end; await sleep(50)) {
      await write();
    }
  } finally {
    over.abort();
  }
  await cluster!.converged(LONG_WAIT_MS);
  expect(cluster!.servers.filter(({ running }) => !running)).toEqual([]);
}

describe.for([
  { mib: 256, hasTls: false },
  { mib: 256, hasTls: true },
  { mib: 512, hasTls: false },
  { mib: 512, hasTls: true },
])('nodes in $mib MiB (TLS: $hasTls) stay alive and serve a small writer', ({ mib, hasTls }) => {
  let nodes: SmallNodes | undefined;
  const stop = async (): Promise<void> => {
    await nodes?.stop();
    nodes = undefined;
  };
  afterAll(stop);

  const dice = new Dice(testSeeds(1)[0]!, mib + Number(hasTls));
  const sample = Array.from({ length: SAMPLE }, () => dice.pick(LOADS));
  for (const load of LOADS) {
    const isDeadly = mib === 256 && !hasTls && DEADLY.includes(`${Object.values(load)}`);
    const tags = isDeadly || sample.includes(load) ? 'long' : 'release';
    it(`beside ${Object.entries(load).flat().join(' ')}`, {
      tags,
      timeout: 300_000,
    }, async (test) => {
      try {
        if (nodes === undefined) {
          nodes = new SmallNodes();
          await nodes.start(test, mib, hasTls);
        }
        await serve(nodes, load);
      } catch (thrown) {
        await stop();
        throw thrown;
      }
    });
  }
});
