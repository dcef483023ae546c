import { readdirSync, readFileSync, readlinkSync, realpathSync } from 'node:fs';
import { basename } from 'node:path';

/**
 * The flags that keep a node small. Node documents all of them. `dle up` and the files in `deploy/`
 * pass the same.
 */
export const START_FLAGS = [
  // The young generation of Node 24 would grow to 128 MiB under any steady load.
  '--max-semi-space-size=8',
  // Four threads of V8 would work at once, and keep requests from the processor.
  '--v8-pool-size=1',
  // The background thread would keep 50 MB of unused buffers. The memory limit of Lua scripts
  // needs the function `gc`, too.
  '--expose-gc',
] as const;

/** The flag of an open file that `execve` closes, in /proc/self/fdinfo. */
const O_CLOEXEC = 0o2000000;

/**
 * Replaces this process by one with `START_FLAGS`. The pid and the standard streams stay. Returns
 * if the user has chosen a size of the young generation, or if the process cannot be replaced
 * without a loss.
 */
export function restartWithStartFlags(): void {
  const { execPath, execArgv, argv, env, versions } = process;
  // Node has this function from 22.15 on.
  const { execve } = process as { execve?(file: string, words: string[], env: object): never };
  if (execve === undefined || (versions.bun ?? versions.deno) !== undefined) return;
  if (env.DLE_V8_FLAGS === '0') return;
  const given = [env.NODE_OPTIONS, ...execArgv].join();
  if (/(semi.space|max.heap).size/.test(given)) return;
  const hasPoolSize = /v8.pool.size/.test(given);
  const flags = START_FLAGS.filter((flag) => !(hasPoolSize && flag.startsWith('--v8-pool-size')));
  try {
    // Another program that has imported this one must not run twice.
    if (basename(realpathSync(argv[1]!)) !== 'dle-server.js' || wouldLoseDescriptor()) return;
    execve(execPath, [process.argv0, ...flags, ...execArgv, ...argv.slice(1)], env);
  } catch {
    // The system has no /proc, or Node's permission model forbids it.
  }
}

/**
 * Whether `execve` would close more than what Node opens for itself, such as the channel to a
 * process manager, a lock, or a secret in `/dev/fd/3`. Node has both ends of its own pipes.
 */
function wouldLoseDescriptor(): boolean {
  const closed = readdirSync('/proc/self/fd').flatMap((number) => {
    try {
      const flags = /flags:\s+(\d+)/.exec(readFileSync(`/proc/self/fdinfo/${number}`, 'latin1'))!;
      const isClosed = Number(number) > 2 && (Number.parseInt(flags[1]!, 8) & O_CLOEXEC) !== 0;
      return isClosed ? [readlinkSync(`/proc/self/fd/${number}`)] : [];
    } catch {
      // This was the descriptor of the listing.
      return [];
    }
  });
  const isOwn = (target: string): boolean =>
    target.startsWith('pipe:')
      ? closed.indexOf(target) !== closed.lastIndexOf(target)
      : target.startsWith('anon_inode:') || target === '/dev/null';
  return !closed.every(isOwn);
}
