/** Starts the processes of the nodes. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, openSync, readFileSync, statSync } from 'node:fs';
import { type AddressInfo, createServer } from 'node:net';
import { fileURLToPath } from 'node:url';
import { DleError } from '@dle/common';
import { HOST, type Member } from './layout.js';
import type { RunningProcess } from './processes.js';

/** The path of `dle-server`. In the bundle, all files are in one folder. */
const SERVER = fileURLToPath(new URL('./dle-server.js', import.meta.url));
/** With these flags of Node, `dle-server` need not restart. */
const START_FLAGS = '--max-semi-space-size=8 --v8-pool-size=1 --expose-gc';

/** The console of a node listens this many ports above the node. */
const CONSOLE_OFFSET = 100;
const MAX_PORT = 65_535;

export interface RunningNode extends RunningProcess {
  readonly member: Member;
  /** The `host:port` of its console. */
  readonly http: string;
  /** Resolves when the process has ended. */
  readonly ended: Promise<{ readonly code: number | null; readonly signal: string | null }>;
  /** Returns the last line that this process has logged. */
  lastLogLine(): string;
  /** Lets this process end before the node does. */
  unref(): void;
}

/** Returns the command that starts the missing nodes of a cluster, from any directory. */
export function startCommand(dataDir: string): string {
  return `npx dle up --detach --data-dir ${quoted(dataDir)}`;
}

/** Returns a path as it is written on a command line. */
export function quoted(path: string): string {
  if (/^[\w./@:+-]+$/.test(path)) return path;
  // All shells of Windows accept double quotes, and no path there can contain one.
  return process.platform === 'win32' ? `"${path}"` : `'${path.replaceAll("'", "'\\''")}'`;
}

/** Returns the arguments of `dle-server` for one member. */
function serverArguments(
  dataDir: string,
  members: readonly Member[],
  { id, port, redisPort, redisRedeliver, redisAtMostOnce, compression }: Member,
  httpPort: number,
): string[] {
  const peers = members.filter((other) => other.id !== id).map(({ address }) => address);
  return [
    ...['--id', String(id), '--host', HOST, '--port', String(port)],
    ...(peers.length > 0 ? ['--peers', peers.join(',')] : []),
    ...['--data-dir', dataDir],
    ...['--http', String(httpPort)],
    ...(redisPort === undefined ? [] : ['--redis-port', String(redisPort)]),
    ...redisRedeliver.flatMap((prefix) => ['--redis-redeliver', prefix]),
    ...redisAtMostOnce.flatMap((prefix) => ['--redis-at-most-once', prefix]),
    ...(compression ? [] : ['--compression=false']),
  ];
}

/**
 * Returns the port for the console of the node on `port`: the same one at each start, or any free
 * one if another process listens there.
 */
async function consolePort(port: number, members: readonly Member[]): Promise<number> {
  for (const wanted of [port + CONSOLE_OFFSET, 0]) {
    if (wanted > MAX_PORT || members.some(({ redisPort }) => redisPort === wanted)) continue;
    const found = await tryPort(wanted).catch(() => undefined);
    if (found !== undefined) return found;
  }
  throw new DleError('DLE_IO', `no port of ${HOST} is free for the console`);
}

/** Starts a node in its own process group, so that Ctrl-C in the terminal reaches only `dle up`. */
export async function startNode(
  dataDir: string,
  members: readonly Member[],
  member: Member,
): Promise<RunningNode> {
  const httpPort = await consolePort(member.port, members);
  const words = serverArguments(dataDir, members, member, httpPort);
  const log = openSync(member.logFile, 'a');
  const from = statSync(member.logFile).size;
  const child = spawn(process.execPath, [SERVER, ...words], {
    stdio: ['ignore', log, log],
    detached: true,
    // Windows would open a window for it.
    windowsHide: true,
    env: {
      ...process.env,
      // The user's own flags come later, and so win.
      NODE_OPTIONS: `${START_FLAGS} ${process.env.NODE_OPTIONS ?? ''}`,
      // `dle status` shows this command if the node is down.
      DLE_START_COMMAND: startCommand(dataDir),
    },
  });
  closeSync(log);
  if (child.pid === undefined) {
    throw new DleError('DLE_INTERNAL', `node ${member.id} could not be started`);
  }
  return {
    member,
    http: `${HOST}:${httpPort}`,
    name: `node ${member.id}`,
    pid: child.pid,
    isRunning: () => child.exitCode === null && child.signalCode === null,
    ended: once(child, 'exit').then(([code, signal]) => ({ code, signal })),
    lastLogLine: () => lastLine(readFileSync(member.logFile).subarray(from).toString()),
    unref: () => child.unref(),
  };
}

/** Returns the last line of a log. Skips the Node version, which Node prints after a crash. */
export function lastLine(log: string): string {
  const lines = log.split('\n').filter((line) => line.trim() !== '' && !/^Node\.js v/.test(line));
  return lines.at(-1)?.trim() ?? '(nothing)';
}

export async function checkPortsAreFree(members: readonly Member[]): Promise<void> {
  for (const { port, redisPort } of members) {
    await checkPortIsFree(port, '--base-port');
    if (redisPort !== undefined) await checkPortIsFree(redisPort, '--redis-port');
  }
}

async function checkPortIsFree(port: number, flag: string): Promise<void> {
  const address = `${HOST}:${port}`;
  try {
    await tryPort(port);
  } catch (cause) {
    const { code } = cause as NodeJS.ErrnoException;
    const [errorCode, message] =
      code === 'EADDRINUSE'
        ? (['DLE_ADDRESS_IN_USE', `another process listens on ${address}: stop it, or`] as const)
        : (['DLE_IO', `cannot listen on ${address} (${code}):`] as const);
    throw new DleError(errorCode, `${message} choose another ${flag}`, { cause });
  }
}

/** Listens on the port for a moment, and returns its number. 0 is any free port. */
async function tryPort(port: number): Promise<number> {
  const server = createServer().listen(port, HOST);
  await once(server, 'listening');
  const { port: found } = server.address() as AddressInfo;
  await once(server.close(), 'close');
  return found;
}
