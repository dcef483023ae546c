// @module-tag long

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, openSync, readFileSync, symlinkSync } from 'node:fs';
import { connect } from 'node:net';
import { delimiter, join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
/**
 * Runs the examples of the manual as a reader would type them: the blocks of a page in their order,
 * in an empty folder where dle is installed, with an empty cluster.
 *
 * The test compares what a block prints with the `text` block that follows it, or with the comments
 * after its calls of `console.log`. `…` stands for any text. `<!-- not run: why -->` exempts a block.
 */
import { temporaryFolder } from '@dle/common/test-support';
import { hasRedis } from '@dle/redis/test-support';
import { freePorts } from '@dle/server/test-support';
import { ProcessCluster } from '@dle/server/testing';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';

const REPOSITORY = join(import.meta.dirname, '../../..');
const PAGES = [
  'README.md',
  'docs/open.md',
  'docs/client.md',
  'docs/values.md',
  'docs/transactions.md',
  'docs/ttl.md',
  'docs/watch.md',
  'docs/coordination.md',
  'docs/tables.md',
  'docs/jobs.md',
  'docs/replicate.md',
  'docs/store.md',
  'docs/level.md',
  'docs/commands.md',
  'docs/errors.md',
  'docs/upgrade.md',
  ...(hasRedis() ? ['docs/redis.md'] : []),
  'packages/client/README.md',
  'packages/common/README.md',
  'packages/net/README.md',
  'packages/protocol/README.md',
  'packages/storage/README.md',
  'apps/server/README.md',
  'docs/secure.md',
  'docs/monitor.md',
  'docs/recover.md',
  // Last, because it changes the members.
  'docs/operate.md',
];

/** The packages by the names that the pages import. */
const PACKAGES = {
  dle: 'apps/dle',
  '@dle/client': 'packages/client',
  '@dle/common': 'packages/common',
  '@dle/net': 'packages/net',
  '@dle/protocol': 'packages/protocol',
  '@dle/server': 'apps/server',
  '@dle/storage': 'packages/storage',
  ioredis: 'apps/server/node_modules/ioredis',
  zod: 'apps/server/node_modules/zod',
};

/** The ports in the pages: a cluster of three nodes, and nodes that the examples start. */
const CLUSTER_PORTS = ['9001', '9002', '9003'];
const FURTHER_PORTS = ['9004', '9005', '9006', '9105', '6379'];

interface Example {
  readonly line: number;
  readonly language: 'js' | 'sh';
  readonly source: string;
  readonly printed: string | undefined;
}

function examplesOf(page: string): Example[] {
  const pattern =
    /(<!-- not run: [^>]+-->\n+)?^```(js|sh)\n(.*?)^```\n(?:\n*```text\n(.*?)^```)?/gms;
  return Array.from(page.matchAll(pattern), (match) => {
    const [, exempt, language, source = '', printed] = match;
    if (exempt !== undefined) return [];
    const line = page.slice(0, match.index).split('\n').length;
    const expected = printed ?? (language === 'js' ? commentsOf(source) : undefined);
    return [{ line, language: language as Example['language'], source, printed: expected }];
  }).flat();
}

function commentsOf(source: string): string {
  const comments = source.matchAll(/console\.log\(.*\/\/ (.*)$/gm);
  return Array.from(comments, ([, comment]) => `${comment}\n`).join('');
}

function installedIn(folder: string): void {
  mkdirSync(join(folder, 'node_modules/@dle'), { recursive: true });
  for (const [name, source] of Object.entries(PACKAGES)) {
    symlinkSync(join(REPOSITORY, source), join(folder, 'node_modules', name));
  }
}

/**
 * Replaces `npx`, which would take a second for each command. dle is installed and the cluster is
 * running.
 */
const SHELL = 'npm() { :; }; npx() { [ "$1 $2" = "dle up" ] || "$@"; }\n';

/** Runs a block in its own process group, which is stopped at the end of the test. */
async function run({ language, source }: Example, folder: string, endpoints: string) {
  const output = join(folder, '.output');
  const words =
    language === 'js'
      ? ['node', '--input-type=module', '--eval', source]
      : ['bash', '-e', '-o', 'pipefail', '-c', SHELL + source];
  const file = openSync(output, 'w');
  const child = spawn(words[0]!, words.slice(1), {
    cwd: folder,
    detached: true,
    stdio: ['ignore', file, file],
    env: {
      ...process.env,
      PATH: join(REPOSITORY, 'node_modules/.bin') + delimiter + process.env.PATH,
      DLE_ENDPOINTS: endpoints,
    },
  });
  onTestFinished(() => {
    try {
      process.kill(-child.pid!, 'SIGKILL');
    } catch {
      // All processes of the block have ended.
    }
  });
  const [code] = await once(child, 'exit');
  // The block has started a server that the next block needs.
  for (const [, port] of source.matchAll(/--(?:redis-)?port (\d+)(?=.*&$)/gm))
    await isOpen(Number(port));
  return { code, printed: readFileSync(output, 'utf8') };
}

async function isOpen(port: number): Promise<void> {
  for (;;) {
    const socket = connect(port, '127.0.0.1');
    const opened = once(socket, 'connect').then(() => true);
    const isOpened = await opened.catch(() => false);
    socket.destroy();
    if (isOpened) return;
    await setTimeout(25);
  }
}

/** `dle get` adds a line break on a terminal only. */
function patternOf(printed: string): RegExp {
  const escaped = printed.trimEnd().replace(/[\\^$.*+?()[\]{}|]/g, '\\$&');
  return new RegExp(`^${escaped.replaceAll('…', '[^]*?').replaceAll('\n', '\n?')}$`);
}

let cluster: ProcessCluster;
/** Replaces the ports of the pages by those of this test. */
let ports: Map<string, number>;

beforeAll(async () => {
  cluster = await ProcessCluster.create({ redis: true });
  const others = await freePorts(FURTHER_PORTS.length);
  const all = [...cluster.servers.map((server) => server.options.port), ...others];
  ports = new Map([...CLUSTER_PORTS, ...FURTHER_PORTS].map((port, index) => [port, all[index]!]));
  cluster.startAll();
  await cluster.leader();
});
afterAll(() => cluster.destroy());

async function emptyCluster(): Promise<void> {
  const client = cluster.client();
  for await (const { key } of client.range({}, { keysOnly: true })) await client.del(key);
  await client.close();
}

it.each(PAGES)('the examples in %s work', async (name) => {
  // In one pass, because a port of this test, such as 19004, can contain one of the page.
  const named = new RegExp([...ports.keys()].join('|'), 'g');
  const original = readFileSync(join(REPOSITORY, name), 'utf8');
  // The other pages start their own node for Redis clients.
  const used = name === 'README.md' ? new Map(ports).set('6379', cluster.redisPorts[0]!) : ports;
  const page = original.replaceAll(named, (port) => `${used.get(port)}`);
  const folder = temporaryFolder(onTestFinished);
  installedIn(folder);
  await emptyCluster();

  for (const example of examplesOf(page)) {
    const { code, printed } = await run(example, folder, cluster.endpoints.join(','));
    const place = `${name}:${example.line}\n${example.source}\n${printed}`;
    expect(code, place).toBe(0);
    if (example.printed) expect(printed.trimEnd(), place).toMatch(patternOf(example.printed));
  }
});
