/** Starts and stops a cluster on this machine. */
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { join, relative } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { Client, type ClientOptions, type NodeStatus } from '@dle/client';
import { refusalIn } from '@dle/client/internal';
import { DleError, isDleError } from '@dle/common';
import { NodeVfs, refuseOtherDatabase } from '@dle/storage/internal';
import {
  GROW_ADVICE,
  HOST,
  hasLayout,
  type Layout,
  type Member,
  membersOf,
  resolveLayout,
  saveLayout,
} from './layout.js';
import { hasNodeFolders, Leftovers, makeFolder } from './leftovers.js';
import { checkPortsAreFree, quoted, type RunningNode, startCommand, startNode } from './nodes.js';
import {
  describeProcesses,
  ownNodes,
  type RunningProcess,
  resume,
  runningLauncher,
  runningNodes,
  stopProcesses,
  updateList,
} from './processes.js';

/** Roles of nodes that have finished their start. */
const SETTLED: ReadonlySet<NodeStatus['role']> = new Set(['leader', 'follower', 'removed']);

/** Long enough for a slow machine to read a large log and hold two elections. */
const LEADER_TIMEOUT_MS = 60_000;
/**
 * How long the other nodes may take to follow the leader before the cluster is shown, in
 * milliseconds.
 */
const JOIN_TIMEOUT_MS = 5_000;
const POLL_MS = 100;

type Credentials = Pick<ClientOptions, 'token' | 'tls'>;

/** What is known about the nodes after their start. */
interface Started {
  /** Empty if the cluster needs a token, and none was given that it knows. */
  readonly statuses: readonly NodeStatus[];
  /** In that case, the result of the health check of each node that was started, by its id. */
  readonly checks?: ReadonlyMap<number, string>;
}

export interface UpOptions extends Partial<Layout> {
  /** Absolute path. */
  readonly dataDir: string;
  readonly detach: boolean | undefined;
  /** The default endpoints of `dle`. */
  readonly endpoints: readonly string[];
}

export async function stopCluster(dataDir: string): Promise<void> {
  const stopped = new Set<string>();
  while (hasLayout(dataDir)) {
    const nodes = await ownNodes(dataDir);
    const launcher = await runningLauncher(dataDir);
    if (nodes.length === 0 && launcher === undefined) break;
    for (const { name } of nodes) stopped.add(name);
    await stopProcesses(nodes);
    // `dle up` ends after its nodes. Nodes that it has just started may not hold their locks yet,
    // so look again.
    if (launcher !== undefined) resume(launcher);
    await sleep(POLL_MS);
  }
  if (hasLayout(dataDir)) updateList(dataDir);
  if (stopped.size > 0) console.log(`Stopped ${[...stopped].sort().join(', ')}.`);
  const others = await runningNodes(dataDir);
  if (others.length > 0) {
    const message = `${dataDir} is still in use by ${describeProcesses(others)}`;
    throw new DleError('DLE_LOCKED', `${message}: "dle up" stops only what it has started`);
  }
  if (stopped.size === 0) console.log(`Nothing runs on ${dataDir}.`);
}

/**
 * Starts a cluster and waits until Ctrl-C. Stops its nodes at the end, unless `detach` is set and
 * the cluster has a leader. If nodes of the cluster are already running, starts the missing ones
 * and returns: they are stopped together with the others.
 */
export async function startCluster(options: UpOptions, credentials: Credentials): Promise<void> {
  // Ignore a closed pipe or terminal: the nodes must still be stopped.
  for (const output of [process.stdout, process.stderr]) {
    output.removeAllListeners('error').on('error', () => {});
  }
  const { dataDir, detach } = options;
  await refuseOtherDatabase(dataDir, 'node');
  const running = hasLayout(dataDir) ? await runningNodes(dataDir) : [];
  const isPartlyUp = running.length > 0;
  const removeFolder = makeFolder(dataDir);
  const lock = isPartlyUp ? undefined : await new NodeVfs().lock(dataDir);
  const end = listenForSignals();
  const interruption = end.signal;
  const started: RunningNode[] = [];
  let isLeftRunning = false;
  let leftovers: Leftovers | undefined;
  try {
    const layout = resolveLayout(dataDir, options, isPartlyUp);
    const members = membersOf(dataDir, layout);
    const missing = isPartlyUp ? await missingMembers(members, running, credentials) : members;
    if (missing.length === 0 && detach !== true) throw allRunning(running);
    await checkPortsAreFree(missing);
    if (!isPartlyUp) leftovers = new Leftovers(dataDir, members);
    saveLayout(dataDir, layout);
    const empty = missing.filter(({ id }) => !existsSync(join(dataDir, `node-${id}`)));
    for (const member of missing) {
      started.push(await startNode(dataDir, members, member));
      updateList(dataDir, started.at(-1));
    }
    const found = await Promise.race([
      waitForLeader(members, started, credentials, interruption),
      firstExit(dataDir, started),
    ]);
    if (!isPartlyUp) refuseStrangers(dataDir, empty, found);
    leftovers = undefined;
    isLeftRunning = detach === true || isPartlyUp;
    const processes = [...running, ...started].sort((a, b) => (a.name < b.name ? -1 : 1));
    printCluster(members, found, processes, started[0]?.http, {
      ...options,
      detach: isLeftRunning,
    });
    if (isLeftRunning) for (const node of started) node.unref();
    else {
      const ended = waitForNodes(dataDir, started, interruption);
      await Promise.race([ended, once(interruption, 'abort')]);
    }
  } catch (error) {
    // An interruption is not a failure.
    if (!interruption.aborted) throw error;
  } finally {
    // Cancel the wait that has lost the `Promise.race`.
    end.abort();
    if (!isLeftRunning && started.length > 0) {
      await stopProcesses(started);
      // Another `dle up` may have started a node of this cluster again.
      if (!isPartlyUp) await stopProcesses(await ownNodes(dataDir));
      updateList(dataDir);
    }
    leftovers?.remove();
    await lock?.release();
    removeFolder();
  }
}

/**
 * Refuses a cluster that the new nodes `empty` have not become part of. Its other nodes have the
 * data of another cluster, such as a restored one.
 */
function refuseStrangers(
  dataDir: string,
  empty: readonly Member[],
  { statuses, checks }: Started,
): void {
  const present = presentMembers(statuses);
  const isOut = (id: number) => present?.has(id) === false || checks?.get(id)?.includes('removed');
  const stranger = empty.find(({ id }) => isOut(id));
  if (stranger === undefined) return;
  const message = `${dataDir} has the data of a cluster without node ${stranger.id}: ${GROW_ADVICE}`;
  throw new DleError('DLE_INVALID_ARGUMENT', message);
}

function allRunning(running: readonly RunningProcess[]): DleError {
  const message = `the data directory is in use by ${describeProcesses(running)}`;
  const advice = 'all nodes are running; "dle up --stop" stops them';
  return new DleError('DLE_LOCKED', `${message}: ${advice}`);
}

/**
 * Returns the members that are not running. Leaves out those that were removed from the cluster: if
 * enough of them were started, they could form the old cluster again.
 */
async function missingMembers(
  members: readonly Member[],
  running: readonly RunningProcess[],
  credentials: Credentials,
): Promise<Member[]> {
  const isListed = ({ id }: Member) => running.some(({ name }) => name === `node ${id}`);
  const client = new Client({ endpoints: members.map(({ address }) => address), ...credentials });
  try {
    const statuses = await statusesOf(client, members.filter(isListed), undefined, (member) => {
      const { name, pid } = running.find((one) => one.name === `node ${member.id}`)!;
      console.log(
        `${name} (pid ${pid}) runs, but does not answer at ${member.address}. If it is paused, ` +
          `continue it with "kill -CONT ${pid}". If it hangs, end it, and run this command again.`,
      );
    });
    const present = presentMembers(statuses);
    return members.filter((member) => {
      return !isListed(member) && (present === undefined || present.has(member.id));
    });
  } finally {
    await client.close();
  }
}

/** Returns the ids of the members in the newest answer of a node that has a leader. */
function presentMembers(statuses: readonly NodeStatus[]): ReadonlySet<number> | undefined {
  const [newest] = statuses
    .filter(({ role, leader }) => role !== 'removed' && leader !== undefined)
    .sort((a, b) => b.term - a.term || b.commit - a.commit);
  return newest && new Set(newest.members.map(({ id }) => id));
}

async function statusesOf(
  client: Client,
  members: readonly Member[],
  signal?: AbortSignal,
  onSilent?: (member: Member) => void,
): Promise<NodeStatus[]> {
  const options = { timeoutMs: 1_000, ...(signal && { signal }) };
  const answers = await Promise.allSettled(
    members.map(({ address }) => client.status(address, options)),
  );
  for (const [at, answer] of answers.entries()) {
    if (answer.status === 'rejected' && !refusalIn(answer.reason)) onSilent?.(members[at]!);
  }
  return answers.flatMap((answer) => (answer.status === 'fulfilled' ? [answer.value] : []));
}

/**
 * Returns a controller that aborts at the first signal. Further signals are ignored while the nodes
 * stop.
 */
function listenForSignals(): AbortController {
  const controller = new AbortController();
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) {
    process.on(signal, () => controller.abort());
  }
  return controller;
}

/**
 * Waits for a leader, and for a limited time until the other nodes follow it. Returns the status of
 * the nodes.
 */
async function waitForLeader(
  members: readonly Member[],
  started: readonly RunningNode[],
  credentials: Credentials,
  signal: AbortSignal,
): Promise<Started> {
  const client = new Client({ endpoints: members.map(({ address }) => address), ...credentials });
  try {
    // Any key works: the leader answers once it is ready.
    const checks = await client.get('key', { timeoutMs: LEADER_TIMEOUT_MS, signal }).then(
      () => undefined,
      (thrown: unknown) => {
        if (!isDleError(thrown, 'DLE_UNAUTHENTICATED', 'DLE_FORBIDDEN')) throw thrown;
        return waitUntilReady(started, started.length === members.length, signal);
      },
    );
    const deadline = performance.now() + JOIN_TIMEOUT_MS;
    for (;;) {
      const statuses = await statusesOf(client, members, signal);
      if (checks !== undefined && statuses.length === 0) return { statuses, checks };
      const settled = statuses.filter(({ role }) => SETTLED.has(role));
      const isComplete = settled.length === members.length;
      if (isComplete || performance.now() > deadline) return { statuses };
      await sleep(POLL_MS, undefined, { signal });
    }
  } finally {
    await client.close();
  }
}

/**
 * Waits for the health checks of the nodes, which need no token. Returns their results. If the
 * nodes are the whole cluster, one of them must become ready.
 */
async function waitUntilReady(
  nodes: readonly RunningNode[],
  isWhole: boolean,
  signal: AbortSignal,
): Promise<ReadonlyMap<number, string>> {
  for (let deadline = performance.now() + LEADER_TIMEOUT_MS; ;) {
    const checks = await Promise.all(nodes.map(checkHealth));
    const isReady = checks.includes('ready');
    if (isReady) deadline = Math.min(deadline, performance.now() + JOIN_TIMEOUT_MS);
    const isComplete = checks.every((check) => check === 'ready' || check.includes('removed'));
    if (isComplete || performance.now() > deadline) {
      if (isReady || !isWhole)
        return new Map(nodes.map(({ member }, at) => [member.id, checks[at]!]));
      const message = `no node is ready: ${checks[0]}; see ${nodes[0]!.member.logFile}`;
      throw new DleError('DLE_UNAVAILABLE', message);
    }
    await sleep(POLL_MS, undefined, { signal });
  }
}

/** Returns `ready`, or why the node is not. */
async function checkHealth({ http }: RunningNode): Promise<string> {
  try {
    const signal = AbortSignal.timeout(JOIN_TIMEOUT_MS);
    const response = await fetch(`http://${http}/readyz`, { signal });
    const reason = (await response.text()).trim();
    return response.ok ? 'ready' : reason;
  } catch {
    return 'not answering yet';
  }
}

/** Rejects when the first node ends, with the last line of its log. */
async function firstExit(dataDir: string, nodes: readonly RunningNode[]): Promise<never> {
  const { member, lastLogLine } = await Promise.race(
    nodes.map((node) => node.ended.then(() => node)),
  );
  // The log is removed if the cluster has no data.
  const log = hasNodeFolders(dataDir) ? `   (${member.logFile})` : '';
  const message = `node ${member.id} exited during startup: ${lastLogLine()}${log}`;
  throw new DleError('DLE_UNAVAILABLE', message);
}

/**
 * Reports nodes that end unexpectedly. Returns when `dle up --stop` has stopped all nodes, also
 * those that another `dle up` has started again.
 */
async function waitForNodes(
  dataDir: string,
  nodes: readonly RunningNode[],
  interruption: AbortSignal,
): Promise<void> {
  const command = startCommand(dataDir);
  const codes = await Promise.all(
    nodes.map(async ({ member, ended, lastLogLine }) => {
      const { code, signal } = await ended;
      if (!interruption.aborted && code !== 0) {
        const reason = signal ? `by ${signal}` : `exit ${code}, ${lastLogLine()}`;
        console.log(`node ${member.id} ended: ${reason}; start it again with\n  ${command}`);
      }
      return code;
    }),
  );
  while ((await ownNodes(dataDir)).length > 0) {
    await sleep(POLL_MS, undefined, { signal: interruption });
  }
  if (codes.every((code) => code !== 0)) {
    throw new DleError('DLE_UNAVAILABLE', 'all nodes have ended');
  }
}

function printCluster(
  members: readonly Member[],
  { statuses, checks }: Started,
  processes: readonly RunningProcess[],
  startedConsole: string | undefined,
  { dataDir, detach, endpoints }: UpOptions,
): void {
  const directory = relative('', dataDir) || '.';
  const addresses = members.map(({ address }) => address);
  const at = `${endpoints}` === `${addresses}` ? '' : ` --endpoints ${addresses[0]}`;
  // The leader may be a node that was added later.
  const present = statuses.find(({ role }) => role === 'leader' || role === 'follower');
  const http = statuses.find((status) => status.http !== undefined)?.http ?? startedConsole;
  const { redisPort } = members.find(({ id }) => id === present?.node) ?? {};
  const added = present?.members.filter(({ id }) => !members.some((member) => member.id === id));
  const size = presentMembers(statuses)?.size ?? members.length;
  const lines = [
    '',
    `A cluster of ${size} node${size === 1 ? '' : 's'}, with its data in ${directory}`,
    ...members.map(({ id, address, redisPort }) => {
      const role = statuses.find(({ node }) => node === id)?.role;
      const isRemoved = role === 'removed' || presentMembers(statuses)?.has(id) === false;
      const unknown = checks === undefined ? 'not answering yet' : (checks.get(id) ?? 'running');
      const state = isRemoved ? 'removed from the cluster' : (role ?? unknown);
      const redis = redisPort === undefined ? '' : `  Redis ${HOST}:${redisPort}`;
      return `  node ${id}  ${address}${redis}  ${state}`;
    }),
    ...(added ?? []).map(
      ({ id, address }) => `  node ${id}  ${address}  added later: start it with dle-server`,
    ),
    '',
    checks === undefined ? 'Talk to it:' : 'Talk to it, with a token in DLE_TOKEN:',
    `  npx dle put greeting hello${at}`,
    `  npx dle get greeting${at}`,
    `  npx dle status${at}`,
    ...(redisPort === undefined ? [] : [`  redis-cli -p ${redisPort} get greeting`]),
    ...(http === undefined ? [] : [`Look at it: http://${http}/`]),
    '',
    `Processes: ${describeProcesses(processes)}`,
    `Logs: ${members.map(({ logFile }) => relative('', logFile)).join(', ')}`,
    detach
      ? `Stop it: npx dle up --stop${directory === 'data' ? '' : ` --data-dir ${quoted(directory)}`}`
      : 'Ctrl-C stops it.',
  ];
  console.log(lines.join('\n'));
}
