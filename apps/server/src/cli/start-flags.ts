import { readdirSync, readFileSync, readlinkSync, realpathSync, statSync } from 'node:fs';
import { basename } from 'node:path';

/**
 * The flags that keep a node small. Node documents all of them. `dle up` and the files in `deploy/`
 * pass the same.
 */
export const START_FLAGS = [
  // The young generation would grow to many times this size under any steady load.
  '--max-semi-space-size=8',
  // Four threads of V8 would work at once, and keep requests from the processor.
  '--v8-pool-size=1',
  // The background thread would keep 50 MB of unused buffers. The memory limit of Lua scripts
  // needs the function `gc`, too.
  '--expose-gc',
] as const;

/** The flag of an open file that `execve` closes, in /proc/self/fdinfo. */
const O_CLOEXEC = 0o2000000;

/** Variables that name a file which Node reads when it starts. */
const START_FILES = ['NODE_EXTRA_CA_CERTS', 'OPENSSL_CONF', 'SSL_CERT_FILE'];

/** Timeout of the trial start, which takes a few milliseconds. */
const TRIAL_MS = 5_000;

/** Returns the flags that Node was started with, as single words and in one spelling. */
function givenFlags(): string[] {
  const words = [...(process.env.NODE_OPTIONS ?? '').split(/\s+/), ...process.execArgv];
  return words.filter(Boolean).map((word) => word.replaceAll('"', '').replaceAll('_', '-'));
}

/** Whether Node was started with this flag, with any value, or with its negation. */
export function isFlagGiven(flag: string): boolean {
  const nameOf = (word: string): string => word.replace(/^--?(no-?)?|=.*/g, '');
  return givenFlags().some((word) => nameOf(word) === nameOf(flag));
}

/** Returns those of `START_FLAGS` that the process lacks, and that the user has left to it. */
export function missingStartFlags(): string[] {
  const { env, versions } = process;
  if (env.DLE_V8_FLAGS === '0' || (versions.bun ?? versions.deno) !== undefined) return [];
  const hasYoungSize = ['--min-semi-space-size', '--max-heap-size'].some(isFlagGiven);
  return START_FLAGS.filter((flag) => !isFlagGiven(flag) && !(hasYoungSize && /semi/.test(flag)));
}

/**
 * Replaces this process by one that also has the missing flags. The pid and the standard streams
 * stay. The flags only save memory, so this returns in any doubt that the new process would start
 * as this one has.
 */
export function restartWithStartFlags(): void {
  // Windows has no `execve`.
  const { execPath, execArgv, execve, argv, env } = process;
  const flags = missingStartFlags();
  if (execve === undefined || flags.length === 0) return;
  try {
    // Another program that has imported this one must not run twice.
    if (basename(realpathSync(argv[1]!)) !== 'dle-server.js') return;
    const words = [...flags, ...execArgv, ...argv.slice(1)];
    if (mayRepeatInput() || wouldLoseDescriptor() || !canStartNode(words)) return;
    execve(execPath, [process.argv0, ...words], env);
  } catch {
    // The system has no /proc or refuses `execve`, or Node's permission model forbids it.
  }
}

/**
 * Whether a second start of Node may read a pipe again, or run a preloaded module again. Only
 * switches and flags with a number name neither, apart from those that find their own file.
 */
function mayRepeatInput(): boolean {
  const isPlain = (word: string) =>
    /^--[a-z\d-]+(=[\d.]+)?$/.test(word) && !/config|env/.test(word);
  const isOnce = (path = '') => statSync(path, { throwIfNoEntry: false })?.isFile() === false;
  return !givenFlags().every(isPlain) || START_FILES.some((name) => isOnce(process.env[name]));
}

/**
 * Tries the start in a child, because the file may be another program: the dynamic loader, or a
 * Node that was installed meanwhile.
 */
function canStartNode(words: readonly string[]): boolean {
  const { spawnSync } = process.getBuiltinModule('node:child_process');
  const options = { encoding: 'utf8', timeout: TRIAL_MS, killSignal: 'SIGKILL' } as const;
  const { status, stdout } = spawnSync(process.execPath, ['--version', ...words], options);
  return status === 0 && stdout === `${process.version}\n`;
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
