import { type ChildProcess, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { fileURLToPath } from 'node:url';

/** Whether strace is installed and may trace other processes. */
export function canTrace(): boolean {
  return spawnSync('strace', ['-qq', '-f', '-o', '/dev/null', 'true']).status === 0;
}

/** A failing system call: its name, its error, and which of its calls fail. */
export interface Fault {
  readonly call: string;
  readonly error: string;
  /**
   * In the syntax of strace: `3` is the third call, `3+` the third and all later ones, `3+5` every
   * fifth from the third on.
   */
  readonly when: string;
  /** Only calls with one of these files. */
  readonly paths?: readonly string[];
}

export interface Outcome {
  readonly lines: readonly string[];
  /** The calls that strace made fail, with the paths of their files. */
  readonly injected: readonly string[];
  readonly errors: string;
  readonly code: number | null;
  readonly signal: string | null;
}

/**
 * Runs a script of this folder. When it is ready, injects `fault` and tells the script to continue.
 * The thread pool has a single thread, because strace counts the calls of each thread separately.
 */
export async function runWithFault(
  script: string,
  parameters: readonly string[],
  { call, error, when, paths = [] }: Fault,
): Promise<Outcome> {
  const path = fileURLToPath(new URL(script, import.meta.url));
  const child = spawn(process.execPath, [path, ...parameters], {
    env: { ...process.env, UV_THREADPOOL_SIZE: '1', UV_USE_IO_URING: '0' },
  });
  const [output, errors] = [textOf(child.stdout), textOf(child.stderr)];
  const gone = once(child, 'close') as Promise<[number | null, string | null]>;
  await output.has('ready\n', gone);
  const strace = spawn('strace', [
    ...['-f', '-y', '-p', `${child.pid}`],
    ...['-e', `trace=${call}`, '-e', `inject=${call}:error=${error}:when=${when}`],
    // With this filter, strace prints each call as one line, whatever other threads do meanwhile.
    ...['-e', 'status=failed'],
    ...paths.flatMap((path) => ['-P', path]),
  ]);
  const straceGone = once(strace, 'close');
  const trace = textOf(strace.stderr);
  await trace.has('attached', straceGone);
  child.stdin.end('go\n');
  const [code, signal] = await gone;
  await straceGone;
  const injected = trace.text.split('\n').filter((line) => line.endsWith('(INJECTED)'));
  const lines = output.text.split('\n').slice(0, -1);
  return { lines, injected, errors: errors.text, code, signal };
}

/** Collects the text of a stream. */
function textOf(stream: ChildProcess['stdout']) {
  const received = {
    text: '',
    /** Resolves when the text contains `part`. Rejects if `gone` settles earlier. */
    async has(part: string, gone: Promise<unknown>): Promise<void> {
      let ended = false;
      const end = gone.then(() => {
        ended = true;
      });
      while (!received.text.includes(part)) {
        if (ended) throw new Error(`ended without "${part.trim()}": ${received.text}`);
        await Promise.race([once(stream!, 'data'), end]);
      }
    },
  };
  stream!.on('data', (data) => {
    received.text += data;
  });
  return received;
}
